//! Measures three nodes with a distant bucket under the mixed load of a large company: at its peak, during background work, while S3 is down,
//! and by their requests to S3.

mod advisories;
mod agent;
mod background;
mod filling;
mod plan;
mod progress;
mod relay;
mod request;
mod site;
mod tally;
mod upstream;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use cratekeeper_bench::synthetic::company::catalog::{Catalog, Checksums, File};

use super::Effort;
use super::report::{Demand, Row};
use background::Background;
use plan::{Planner, Session};
use progress::progress;
use relay::{CAUSED_BY_LOAD, FILES};
use request::Kind;
use site::{Past, Site};
use tally::Tally;

const MIB: f64 = 1024.0 * 1024.0;
const HOUR: Duration = Duration::from_secs(3600);
/// Limits the connections. Only a cluster that has long missed its goal reaches it.
const CONCURRENT_MAX: usize = 3_000;
/// While requests to S3 are counted, the load waits for a slow program.
const COUNTED_CONCURRENT_MAX: usize = 32;

#[derive(Clone, Copy)]
struct Scale {
    catalog: Catalog,
    lock_files: usize,
    /// Size of the new layers of an image.
    image_bytes: usize,
    peak_seconds: u64,
    /// Duration of the peak with background work.
    busy_seconds: u64,
    outage_seconds: u64,
    /// Number of images that the audited team owns.
    team_images: usize,
    /// Memory limit of each node.
    memory_mib: u32,
}

impl Scale {
    const FULL: Scale = Scale {
        catalog: Catalog::FULL,
        lock_files: 36,
        image_bytes: 50_000_000,
        peak_seconds: 120,
        busy_seconds: 60,
        outage_seconds: 600,
        team_images: 50,
        memory_mib: 1536,
    };
    const QUICK: Scale = Scale {
        catalog: Catalog::QUICK,
        lock_files: 24,
        image_bytes: 50_000_000,
        peak_seconds: 60,
        busy_seconds: 60,
        outage_seconds: 30,
        team_images: 5,
        memory_mib: 512,
    };
    const TINY: Scale = Scale {
        catalog: Catalog::TINY,
        lock_files: 12,
        image_bytes: 1_000_000,
        peak_seconds: 5,
        busy_seconds: 5,
        outage_seconds: 5,
        team_images: 1,
        memory_mib: 512,
    };

    fn of(effort: &Effort) -> Scale {
        match (effort.is_tiny, effort.is_quick) {
            (true, _) => Scale::TINY,
            (false, true) => Scale::QUICK,
            (false, false) => Scale::FULL,
        }
    }
}

struct Scenario {
    scale: Scale,
    past: Past,
    /// The files that each node has sent before the peak.
    in_use: BTreeSet<File>,
    peak: Vec<Session>,
    span: Duration,
    busy: Vec<Session>,
    outage: Vec<Session>,
}

impl Scenario {
    fn new(scale: Scale, outage_span: Duration) -> anyhow::Result<Scenario> {
        progress("planning the load");
        let (catalog, span) = (scale.catalog, Duration::from_secs(scale.peak_seconds));
        let mut planner = Planner::new(catalog, scale.lock_files, scale.image_bytes);
        let in_use = planner.files.clone();
        let peak = planner.peak(span)?;
        let busy = planner.peak(Duration::from_secs(scale.busy_seconds))?;
        // No node can read what only the outage requests.
        let stored =
            Vec::from_iter(planner.files.iter().copied().filter(|it| !it.version.is_new()));
        let outage = planner.peak(outage_span)?;

        let (count, mib) = (stored.len(), stored.iter().map(|it| it.bytes()).sum::<usize>() >> 20);
        progress(&format!("the load needs {count} stored files with {mib} MiB"));
        let past = Past {
            catalog,
            checksums: Arc::new(Checksums::of(planner.files.iter().copied())),
            stored,
            uploads: planner.first_uploads(),
            warm_up: planner.warm_up(),
        };
        Ok(Scenario { scale, past, in_use, peak, span, busy, outage })
    }
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scale = Scale::of(effort);
    let outage_span = Duration::from_secs(effort.outage_seconds.unwrap_or(scale.outage_seconds));
    let scenario = Scenario::new(scale, outage_span)?;
    let site =
        Box::pin(Site::start(&effort.cratekeeper, &scenario.past, Some(scale.memory_mib))).await?;

    let mut rows = peak(&site, &scenario).await?;
    rows.extend(busy_peak(&site, &scenario, &effort.cratekeeper).await?);
    if !outage_span.is_zero() {
        rows.extend(outage(&site, &scenario, outage_span).await?);
    }
    Ok(rows)
}

async fn peak(site: &Site, scenario: &Scenario) -> anyhow::Result<Vec<Row>> {
    progress(&format!("the peak begins, for {:?}", scenario.span));
    let (before, began) = (processor_time(site)?, Instant::now());
    let tally = Tally::new(site.send(&scenario.peak, CONCURRENT_MAX).await?);
    let cores = (processor_time(site)? - before).div_duration_f64(began.elapsed());
    let counts = site.relay.take_counts();
    progress("the peak has ended");

    let rate = tally.count(Kind::is_download) / scenario.span.as_secs_f64();
    let reads = counts.get(&(FILES.to_owned(), "GET")).copied().unwrap_or(0);
    let hits = 1.0 - f64::from(reads) / tally.count(|kind| kind.is_download() || kind.is_pull());
    let mut rows = vec![
        Row::alone("peak: downloads", " /s", &[rate], Demand::Nothing),
        Row::alone("peak: failed requests", "", &[tally.failures(|_| true)], Demand::AtMost(0.0)),
        Row::alone(
            "peak: p99 latency of all requests",
            " ms",
            &[tally.percentile_ms(99, |_| true)],
            Demand::Nothing,
        ),
    ];
    rows.extend(tally.rows_by_kind("peak"));
    rows.extend([
        Row::alone("peak: files sent without S3", " %", &[100.0 * hits], Demand::Nothing),
        Row::alone(
            "peak: CPU time of all nodes",
            " % of a core",
            &[100.0 * cores],
            Demand::Nothing,
        ),
        tally.slowest_page("peak"),
        memory(site, scenario, "peak")?,
    ]);
    Ok(rows)
}

async fn busy_peak(site: &Site, scenario: &Scenario, binary: &Path) -> anyhow::Result<Vec<Row>> {
    background::create_team(&site.nodes, binary, scenario.scale.team_images).await?;
    let span = Duration::from_secs(scenario.scale.busy_seconds);
    progress(&format!("the peak with background work begins, for {span:?}"));
    let work = Background::start(&site.nodes, binary, span)?;
    let tally = Tally::new(site.send(&scenario.busy, CONCURRENT_MAX).await?);

    let what = "peak with background work";
    let (failures, p99) = (tally.failures(|_| true), tally.percentile_ms(99, |_| true));
    let mut rows = vec![
        Row::alone(format!("{what}: failed requests"), "", &[failures], Demand::AtMost(0.0)),
        Row::alone(format!("{what}: p99 latency of all requests"), " ms", &[p99], Demand::Nothing),
        tally.slowest_page(what),
    ];
    rows.extend(work.finish(what)?);
    rows.push(memory(site, scenario, what)?);
    Ok(rows)
}

async fn outage(site: &Site, scenario: &Scenario, span: Duration) -> anyhow::Result<Vec<Row>> {
    progress(&format!("S3 goes down, for {span:?}"));
    site.relay.go_down();
    let tally = Tally::new(site.send(&scenario.outage, CONCURRENT_MAX).await?);
    progress("the outage has ended");

    // Without S3, a node asks the upstream. That would hide a file that its cache has not served.
    let downloads = site.upstream.take_downloads();
    let fetched = downloads.iter().filter(|it| scenario.in_use.contains(it)).count() as f64;
    let is_cached = |kind| matches!(kind, Kind::Download | Kind::Pull);
    let (what, none) = (format!("S3 down for {} s", span.as_secs()), Demand::AtMost(0.0));
    let mut rows = vec![
        Row::alone(
            format!("{what}: failed requests for cached files"),
            "",
            &[tally.failures(is_cached)],
            none,
        ),
        Row::alone(format!("{what}: cached files fetched from the upstream"), "", &[fetched], none),
    ];
    rows.extend(tally.rows_by_kind(&what));
    rows.push(memory(site, scenario, &what)?);
    Ok(rows)
}

fn processor_time(site: &Site) -> anyhow::Result<Duration> {
    site.processes()?.iter().map(|it| it.processor_time()).sum()
}

/// The greatest value since the start counts.
fn memory(site: &Site, scenario: &Scenario, what: &str) -> anyhow::Result<Row> {
    let mut peaks = Vec::new();
    for process in site.processes()? {
        peaks.push(process.memory()?.1 / MIB);
    }
    let text = format!("{what}: peak RSS of the largest node, of {peaks:.0?}");
    let largest = peaks.into_iter().fold(0.0, f64::max);
    Ok(Row::alone(text, " MiB", &[largest], Demand::AtMost(scenario.scale.memory_mib.into())))
}

/// Counts the requests to S3 in an hour of the peak, and compares them with the previous release if there is one.
pub(crate) async fn count_requests(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    // A larger registry would change no count.
    let scale = if effort.is_tiny { Scale::TINY } else { Scale::QUICK };
    let scenario = Scenario::new(Scale { busy_seconds: 0, ..scale }, Duration::ZERO)?;
    let ours = hourly_requests(&effort.cratekeeper, &scenario).await?;
    let theirs = match &effort.previous {
        Some(previous) => Some(hourly_requests(previous, &scenario).await?),
        None => None,
    };

    let row = |what: &str, count: &dyn Fn(&BTreeMap<String, f64>) -> f64| {
        let text = format!("requests to S3 in the second hour: {what}");
        match &theirs {
            Some(theirs) => {
                let counts = [(count(&ours), count(theirs))];
                Row::paired(text, "", "previous release", &counts, Demand::Nothing)
            }
            None => Row::alone(text, "", &[count(&ours)], Demand::Nothing),
        }
    };
    let mut rows = vec![row("all", &|counts| counts.values().sum())];
    for what in BTreeSet::from_iter(ours.keys().chain(theirs.iter().flat_map(BTreeMap::keys))) {
        rows.push(row(what, &|counts| counts.get(what).copied().unwrap_or(0.0)));
    }
    Ok(rows)
}

/// Extrapolates what the load causes by its planned time, and periodic requests by the time that has passed. So speed changes neither.
async fn hourly_requests(
    binary: &Path,
    scenario: &Scenario,
) -> anyhow::Result<BTreeMap<String, f64>> {
    let site = Box::pin(Site::start(binary, &scenario.past, None)).await?;
    progress(&format!("counting the requests of {}", binary.display()));
    let began = Instant::now();
    let tally = Tally::new(site.send(&scenario.peak, COUNTED_CONCURRENT_MAX).await?);
    let (counts, elapsed) = (site.relay.take_counts(), began.elapsed());
    let (failures, requests) = (tally.failures(|_| true), tally.count(|_| true));
    ensure!(
        failures <= requests / 1000.0,
        "cannot count: {failures} of {requests} requests have failed"
    );

    let hourly = counts.into_iter().map(|((kind, method), count)| {
        let span = if CAUSED_BY_LOAD.contains(&kind.as_str()) { scenario.span } else { elapsed };
        (format!("{method} of {kind}"), f64::from(count) * HOUR.div_duration_f64(span))
    });
    Ok(hourly.collect())
}
