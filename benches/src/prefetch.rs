//! Measures how a new node fills its disk cache with all crates. The baseline is a new node that does not prefetch.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::future::try_join_all;
use http::Method;
use tokio::time::sleep;

use super::Effort;
use super::client::Connection;
use super::garage::Garage;
use super::node::{Node, Nodes, Setup};
use super::report::{Demand, Row, progress};
use cratekeeper_bench::package::frame;

const CRATES: usize = 20_000;
const PUBLISHERS: usize = 8;
const CACHE_BYTES: u64 = 4 << 30;
const MIB: f64 = 1024.0 * 1024.0;
const FILLED_WITHIN: Duration = Duration::from_secs(900);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CACHED: &str = "cratekeeper_prefetch_cached_crates";

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let garage = Garage::start(directory.path(), None).await?;
    let place = directory.path().join("nodes");
    let nodes = Nodes::start(&effort.cratekeeper, &place, &setup(&garage, false)?).await?;
    let crates = if effort.is_tiny { 200 } else { CRATES };
    let (rounds, noise_bytes) = if effort.is_quick { (1, 0) } else { (3, 46 * 1024) };
    progress(&format!("publishing {crates} crates"));
    publish(&nodes, crates, noise_bytes).await?;

    let (mut memory, mut seconds, mut refetched) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..rounds {
        // Both run for the same time, and their peaks exclude the join.
        let baseline =
            nodes.add_reader(&format!("baseline-{round}"), setup(&garage, false)?).await?;
        baseline.process()?.reset_peak_memory()?;
        let mut node = nodes.add_reader(&format!("new-{round}"), setup(&garage, true)?).await?;
        node.process()?.reset_peak_memory()?;
        seconds.push(filled(&node, crates).await?.as_secs_f64());
        memory.push((node.process()?.memory()?.1 / MIB, baseline.process()?.memory()?.1 / MIB));
        ensure!(fetches(&node).await? >= crates as f64, "the fetches were not counted");

        node.stop()?;
        node.start()?;
        node.ready().await?;
        filled(&node, crates).await?;
        sleep(effort.span).await;
        refetched.push(fetches(&node).await?);
    }

    let more = Vec::from_iter(memory.iter().map(|(ours, theirs)| ours - theirs));
    Ok(vec![
        Row::alone(
            format!("a new node prefetches {crates} crates"),
            " s",
            &seconds,
            Demand::Nothing,
        ),
        Row::paired("its peak memory", "MiB", "without prefetching", &memory, Demand::Nothing),
        Row::alone("its additional memory", " MiB", &more, Demand::AtMost(50.0)),
        Row::alone(
            "crates that it fetches again after a restart",
            "",
            &refetched,
            Demand::AtMost(0.0),
        ),
    ])
}

fn setup(garage: &Garage, prefetches: bool) -> anyhow::Result<Setup<'static>> {
    let cache = format!("[cache]\nbytes_max = {CACHE_BYTES}\nprefetch_crates = {prefetches}");
    Ok(Setup {
        nodes: 1,
        tarballs: Some(garage.tarballs()?),
        settings: Some(toml::from_str(&cache)?),
        ..Setup::default()
    })
}

async fn publish(nodes: &Nodes, crates: usize, noise_bytes: usize) -> anyhow::Result<()> {
    let publishers = (0..PUBLISHERS).map(async |first| {
        let mut client = nodes.client(0).await?;
        for number in (first..crates).step_by(PUBLISHERS) {
            let body = frame(&format!("private-{number}"), "1.0.0", noise_bytes)?;
            client.ok(Method::PUT, "/api/v1/crates/new", body).await?;
        }
        anyhow::Ok(())
    });
    try_join_all(publishers).await.map(drop)
}

/// Waits until the node has all crates. Returns how long that took.
async fn filled(node: &Node, crates: usize) -> anyhow::Result<Duration> {
    let began = Instant::now();
    while sum(node, CACHED, "").await? < crates as f64 {
        ensure!(began.elapsed() < FILLED_WITHIN, "the node has not fetched all crates");
        sleep(POLL_INTERVAL).await;
    }
    Ok(began.elapsed())
}

async fn fetches(node: &Node) -> anyhow::Result<f64> {
    sum(node, "cratekeeper_tarball_store_requests_total", r#"operation="find""#).await
}

/// Adds up the series of a metric that have this label.
async fn sum(node: &Node, name: &str, label: &str) -> anyhow::Result<f64> {
    let mut ops = Connection::open(node.ops, "").await?;
    let text = String::from_utf8(ops.get("/metrics").await?.into())?;
    let series = text.lines().filter(|line| line.starts_with(name) && line.contains(label));
    let values = series.filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok());
    Ok(f64::from(values.sum::<u32>()))
}
