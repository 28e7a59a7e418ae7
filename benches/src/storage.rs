//! Measures `usage` and two daily runs of retention in a registry with a million versions. libfaketime lets the node live through the days before.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde_json::Value;
use time::{Date, OffsetDateTime};

use super::Effort;
use super::client::Connection;
use super::load::{percentile, read_paced};
use super::node::{Nodes, Setup};
use super::process::output;
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::backlog::{Backlog, DOWNLOAD, NEWEST_DAYS_AGO, RULES, VERSIONS};

/// A reader downloads a file at this interval.
const PAUSE: Duration = Duration::from_millis(5);
const ROUND: Duration = Duration::from_secs(1);
/// After its start, a node reads 90 days of downloads, and checks its disk.
const START: Duration = Duration::from_secs(45);
const WAIT_MAX: Duration = Duration::from_secs(900);
/// The node records downloads for 90 days, and must have added them to its last uses by then.
const STEP_DAYS: i64 = 50;
/// From a mark to its deletion.
const WAITING_DAYS: i64 = 8;

struct Registry<'a> {
    backlog: Backlog<'a>,
    nodes: Nodes,
    /// The script that starts the node.
    launcher: &'a Path,
    binary: &'a Path,
    days_ago: i64,
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let packages = match (effort.is_tiny, effort.is_quick) {
        (true, _) => 50,
        (false, true) => 1_000,
        (false, false) => 10_000,
    };
    let directory = tempfile::tempdir()?;
    let [backup, home, launcher, rules] =
        ["backup", "nodes", "launcher", "rules.toml"].map(|it| directory.path().join(it));
    let backlog = Backlog {
        packages,
        store: &home.join("tarballs"),
        today: OffsetDateTime::now_utc().date(),
    };
    backlog.write_history(&backup)?;

    let days_ago = NEWEST_DAYS_AGO - 1;
    write_launcher(&launcher, &effort.cratekeeper, days_ago)?;
    let setup = Setup {
        nodes: 1,
        backup: Some(&backup),
        formats: &["npm", "maven", "image"],
        ..Setup::default()
    };
    let mut registry = Registry {
        nodes: Nodes::start(&launcher, &home, &setup).await?,
        backlog,
        launcher: &launcher,
        binary: &effort.cratekeeper,
        days_ago,
    };

    registry.stop_until(STEP_DAYS)?;
    registry.start().await?;
    registry.wait_for_last_uses().await?;
    std::fs::write(&rules, RULES)?;
    output(registry.command(&["retention", "apply"]).arg(&rules))?;

    let size = format!("{packages} packages with {} versions", packages * VERSIONS);
    let mut rows = Vec::new();
    for (days_ago, what) in [(WAITING_DAYS, "the first daily run"), (0, "a later daily run")] {
        rows.extend(registry.daily_run(days_ago, &format!("{what}, {size}")).await?);
    }
    rows.push(registry.usage(&size)?);
    Ok(rows)
}

fn write_launcher(path: &Path, binary: &Path, days_ago: i64) -> anyhow::Result<()> {
    let clock = match days_ago {
        0 => String::new(),
        _ => format!(
            "export LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1' FAKETIME=-{days_ago}d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0\n"
        ),
    };
    let script = format!("#!/bin/sh\n{clock}exec '{}' \"$@\"\n", binary.display());
    std::fs::write(path, script)?;
    Ok(std::fs::set_permissions(path, PermissionsExt::from_mode(0o755))?)
}

impl Registry<'_> {
    fn day(&self, days_ago: i64) -> Date {
        self.backlog.today - time::Duration::days(days_ago)
    }

    /// Stops the node, and prepares its start on a later day.
    fn stop_until(&mut self, days_ago: i64) -> anyhow::Result<()> {
        self.nodes.nodes[0].stop()?;
        std::fs::create_dir_all(self.backlog.store.join("downloads"))?;
        // Otherwise, the node knows that it was off, and these days do not count.
        std::fs::write(self.backlog.store.join("downloads/stops"), "")?;
        for between in days_ago + 1..=self.days_ago {
            self.backlog.write_downloads(self.day(between))?;
        }
        self.days_ago = days_ago;
        write_launcher(self.launcher, self.binary, days_ago)
    }

    async fn start(&mut self) -> anyhow::Result<()> {
        self.nodes.nodes[0].start()?;
        self.nodes.nodes[0].ready().await.map(drop)
    }

    fn last_uses(&self) -> PathBuf {
        self.backlog.store.join("downloads/last-uses")
    }

    /// Starts the node on a later day, but lets it read its last uses only when it is idle. Returns when the run begins, with the
    /// baseline before that.
    async fn begin_run(&mut self, days_ago: i64) -> anyhow::Result<(Vec<Duration>, f64)> {
        let (path, aside) = (self.last_uses(), self.launcher.with_file_name("last-uses"));
        self.stop_until(days_ago)?;
        std::fs::rename(&path, &aside)?;
        std::fs::create_dir(&path)?;
        self.start().await?;
        tokio::time::sleep(START).await;
        let before = self.baseline().await?;

        let (began, old) = (Instant::now(), aside.metadata()?.ino());
        std::fs::remove_dir(&path)?;
        std::fs::rename(&aside, &path)?;
        while path.metadata()?.ino() == old {
            ensure!(began.elapsed() < WAIT_MAX, "the node stores no last uses");
            tokio::time::sleep(PAUSE).await;
        }
        Ok(before)
    }

    async fn wait_for_last_uses(&self) -> anyhow::Result<()> {
        let began = Instant::now();
        while !self.last_uses().exists() {
            ensure!(began.elapsed() < WAIT_MAX, "the node stores no last uses");
            tokio::time::sleep(ROUND).await;
        }
        Ok(())
    }

    /// Returns the times of some downloads without a run, and the CPU seconds that they need per second.
    async fn baseline(&self) -> anyhow::Result<(Vec<Duration>, f64)> {
        let process = self.nodes.nodes[0].process()?;
        process.idle_within(WAIT_MAX).await?;
        let (began, before, mut times) = (Instant::now(), process.processor_time()?, Vec::new());
        for _ in 0..5 {
            times.extend(self.download(ROUND).await?);
            self.changes_today().await?;
        }
        let used = process.processor_time()?.saturating_sub(before);
        Ok((times, used.div_duration_f64(began.elapsed())))
    }

    async fn daily_run(&mut self, days_ago: i64, what: &str) -> anyhow::Result<Vec<Row>> {
        let (mut without, rate_before) = self.begin_run(days_ago).await?;
        let process = self.nodes.nodes[0].process()?;
        let (before, memory) = (process.processor_time()?, process.reset_peak_memory()?);
        let (began, mut during) = (Instant::now(), Vec::new());
        let [marked, deleted] = loop {
            ensure!(began.elapsed() < WAIT_MAX, "the run does not end");
            during.extend(self.download(ROUND).await?);
            if let Some(changes) = self.changes_today().await? {
                break changes;
            }
        };
        // In a tiny registry, the first run leaves nothing to mark.
        let expected = if days_ago == 0 { deleted } else { marked };
        ensure!(expected > 0.0, "{what} has marked {marked} versions, and deleted {deleted}");
        let seconds = process.processor_time()?.saturating_sub(before).as_secs_f64();
        let elapsed = began.elapsed().as_secs_f64();
        let growth = (process.memory()?.1 - memory) / f64::from(1 << 20);

        let (after, rate_after) = self.baseline().await?;
        without.extend(after);
        // Work in the background can only raise a rate.
        let net = seconds - elapsed * rate_before.min(rate_after);
        let latency = |percent, demand| {
            let both = [&during, &without].map(|it| percentile(it.clone(), percent));
            let title = format!("p{percent} latency of downloads during {what}");
            Row::paired(title, "ms", "without it", &[both.into()], demand)
        };
        let title = format!("CPU time of {what}, {marked} marked, {deleted} deleted");
        let net_title = format!("CPU time of {what}, less that of the concurrent downloads");
        Ok(vec![
            Row::alone(title, " s", &[seconds], Demand::Nothing),
            Row::alone(net_title, " s", &[net], Demand::Nothing),
            Row::alone(format!("memory for {what}"), " MiB", &[growth], Demand::AtMost(200.0)),
            latency(50, Demand::AtMost(1.1)),
            latency(99, Demand::Nothing),
        ])
    }

    async fn download(&self, span: Duration) -> anyhow::Result<Vec<Duration>> {
        let (reader, paths) = (self.nodes.client(0).await?, vec![DOWNLOAD.to_owned()]);
        read_paced(vec![reader], Arc::new(paths), PAUSE, span).await
    }

    /// Returns the numbers of marks and deletions, once the run of the node's day is completed. A request to the API would start a forecast.
    async fn changes_today(&self) -> anyhow::Result<Option<[f64; 2]>> {
        let mut ops = Connection::open(self.nodes.nodes[0].ops, "").await?;
        let text = String::from_utf8(ops.get("/metrics").await?.into())?;
        let metric = |name: &str| {
            let line = text.lines().find(|line| line.starts_with(name))?;
            line.rsplit(' ').next()?.parse::<f64>().ok()
        };
        let midnight = self.day(self.days_ago).midnight().assume_utc();
        let last_run = metric("cratekeeper_retention_last_run_timestamp_seconds");
        let is_today = last_run >= Some(f64::from(u32::try_from(midnight.unix_timestamp())?));
        let count = |outcome: &str| {
            metric(&format!(r#"cratekeeper_retention_releases_total{{outcome="{outcome}""#))
        };
        Ok(is_today.then(|| ["marked", "removed"].map(|it| count(it).unwrap_or_default())))
    }

    fn usage(&self, size: &str) -> anyhow::Result<Row> {
        let mut seconds = Vec::new();
        for _ in 0..5 {
            let began = Instant::now();
            let answer: Value =
                serde_json::from_str(&output(&mut self.command(&["usage", "--json"]))?)?;
            seconds.push(began.elapsed().as_secs_f64());
            let count = &answer["package_count"];
            ensure!(*count == self.backlog.packages, "`usage` knows {count} packages");
        }
        let title = format!("`cratekeeper usage`, {size}");
        Ok(Row::alone(title, " s", &seconds, Demand::Nothing))
    }

    fn command(&self, arguments: &[&str]) -> Command {
        self.nodes.command(self.binary, arguments)
    }
}
