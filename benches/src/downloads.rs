//! Measures whether downloads of file packages get slower during publishes, or with the number of packages in use.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use bytes::Bytes;
use futures::future::try_join_all;
use http::{Method, StatusCode};

use super::Effort;
use super::client::Connection;
use super::load::{percentile, read_paced};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::Synthetic;

const CLIENTS: usize = 4;
const LARGE: &str = "large";
const LARGE_FILES: usize = 4_000;
/// Ends of the names of the files of a version.
const ENDINGS: [&str; 4] = [".jar", "-sources.jar", "-javadoc.jar", "-tests.jar"];
const DOWNLOAD_INTERVAL: Duration = Duration::from_millis(40);
const PUBLISH_INTERVAL: Duration = Duration::from_millis(100);

const MANY_PACKAGES: usize = 10_000;
const FEW_PACKAGES: usize = 100;
const VERSIONS: usize = 10;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let mut rows = during_publishes(effort).await?;
    rows.push(of_many_packages(effort).await?);
    Ok(rows)
}

fn one_node() -> Setup<'static> {
    Setup { nodes: 1, formats: &["maven"], ..Setup::default() }
}

async fn clients(nodes: &Nodes) -> anyhow::Result<Vec<Connection>> {
    try_join_all((0..CLIENTS).map(|number| nodes.client(number))).await
}

/// The baseline has as many publishes, but to a small package.
async fn during_publishes(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let nodes = Nodes::start(&effort.cratekeeper, scratch.path(), &one_node()).await?;
    let filling = clients(&nodes).await?.into_iter().enumerate();
    try_join_all(filling.map(async |(first, mut client)| {
        for file in (first..LARGE_FILES).step_by(CLIENTS) {
            deploy(&mut client, LARGE, file).await?;
        }
        anyhow::Ok(())
    }))
    .await?;

    let (rounds, span) = effort.short_rounds();
    let publishes = usize::try_from(span.as_millis() / PUBLISH_INTERVAL.as_millis())?;
    let (mut slowest, mut medians) = (Vec::new(), Vec::new());
    for round in 0..rounds {
        let first = LARGE_FILES + round * publishes;
        let files = first..first + publishes;
        let ours = downloads_during(&nodes, LARGE, files.clone(), span).await?;
        let baseline = downloads_during(&nodes, &format!("small{round}"), files, span).await?;
        medians.push((percentile(ours.clone(), 50), percentile(baseline.clone(), 50)));
        slowest.push((percentile(ours, 100), percentile(baseline, 100)));
    }
    let delays: Vec<f64> = slowest.iter().map(|(ours, other)| ours - other).collect();
    let paired = |which: &str, rounds: &[(f64, f64)]| {
        let what = format!("{which} download of a package with 4000 files, during publishes to it");
        Row::paired(what, "ms", "to another one", rounds, Demand::Nothing)
    };
    Ok(vec![
        paired("median", &medians),
        paired("slowest", &slowest),
        Row::alone(
            "delay of the slowest download by these publishes",
            " ms",
            &delays,
            Demand::Nothing,
        ),
    ])
}

/// Returns how long downloads of the large package take while these files of an artifact are published.
async fn downloads_during(
    nodes: &Nodes,
    artifact: &str,
    files: Range<usize>,
    span: Duration,
) -> anyhow::Result<Vec<Duration>> {
    let mut paths: Vec<String> = (0..LARGE_FILES).map(|file| path(LARGE, file)).collect();
    fastrand::shuffle(&mut paths);
    let (readers, mut publisher) = (clients(nodes).await?, nodes.client(0).await?);
    let publishing = async {
        let mut ticks = tokio::time::interval(PUBLISH_INTERVAL);
        for file in files {
            ticks.tick().await;
            deploy(&mut publisher, artifact, file).await?;
        }
        Ok(())
    };
    let reading = read_paced(readers, Arc::new(paths), DOWNLOAD_INTERVAL, span);
    let (took, ()) = tokio::try_join!(reading, publishing)?;
    Ok(took)
}

fn path(artifact: &str, file: usize) -> String {
    let (version, ending) = (file / ENDINGS.len(), ENDINGS[file % ENDINGS.len()]);
    format!("/maven/com/acme/{artifact}/1.{version}/{artifact}-1.{version}{ending}")
}

async fn deploy(client: &mut Connection, artifact: &str, file: usize) -> anyhow::Result<()> {
    let path = path(artifact, file);
    let content = Bytes::from(format!("{path:1024}"));
    let (answer, body) = client.send(Method::PUT, &path, content).await?;
    let (status, text) = (answer.status, String::from_utf8_lossy(&body));
    ensure!(status == StatusCode::CREATED, "{path}: {status} {text}");
    Ok(())
}

/// Both sides use the same node, and differ only in how many of its packages clients ask for.
async fn of_many_packages(effort: &Effort) -> anyhow::Result<Row> {
    let scratch = tempfile::tempdir()?;
    let (backup, home) = (scratch.path().join("backup"), scratch.path().join("nodes"));
    Synthetic::write_artifacts(&backup, MANY_PACKAGES, VERSIONS)?;
    Synthetic::store_artifacts(&home.join("tarballs"))?;
    let setup = Setup { backup: Some(&backup), ..one_node() };
    let nodes = Nodes::start(&effort.cratekeeper, &home, &setup).await?;
    let mut clients = clients(&nodes).await?;
    let (mut many, mut few) = (Active::new(MANY_PACKAGES), Active::new(FEW_PACKAGES));
    // So the node has seen each package before the first round.
    while many.downloads < MANY_PACKAGES {
        many.download(&mut clients).await?;
    }
    let (rounds, span) = effort.short_rounds();
    let mut costs = Vec::new();
    for _ in 0..rounds {
        let ours = many.cost(&nodes, &mut clients, span).await?;
        costs.push((ours, few.cost(&nodes, &mut clients, span).await?));
    }
    Ok(Row::paired(
        "CPU time of a download, 10000 active packages",
        "µs",
        "100 active packages",
        &costs,
        Demand::AtMost(1.0),
    ))
}

/// Packages whose newest versions clients download in turn. So a cache that is too small for all of them never helps.
struct Active {
    packages: usize,
    downloads: usize,
}

impl Active {
    fn new(packages: usize) -> Active {
        Active { packages, downloads: 0 }
    }

    /// Lets each client download the next package.
    async fn download(&mut self, clients: &mut [Connection]) -> anyhow::Result<()> {
        let (packages, first) = (self.packages, self.downloads);
        self.downloads += clients.len();
        let downloading = clients.iter_mut().zip(first..).map(async |(client, nth)| {
            let path = Synthetic::artifact_path(nth % packages, VERSIONS - 1);
            client.get(&path).await
        });
        try_join_all(downloading).await?;
        Ok(())
    }

    /// Returns the microseconds of processor time that the node needs for each download.
    async fn cost(
        &mut self,
        nodes: &Nodes,
        clients: &mut [Connection],
        span: Duration,
    ) -> anyhow::Result<f64> {
        let node = nodes.nodes[0].process()?;
        let (began, first, before) = (Instant::now(), self.downloads, node.processor_time()?);
        while began.elapsed() < span {
            self.download(clients).await?;
        }
        let used = node.processor_time()? - before;
        Ok(used.as_secs_f64() * 1e6 / (self.downloads - first) as f64)
    }
}
