//! Compares Cratekeeper with its baselines and prints ratios. Both sides are measured alternately in one run, so that any
//! disturbance affects both. See `benches/README.md`.

mod audit;
mod bucket;
mod chart;
mod client;
mod company;
mod distance;
mod downloads;
mod etcd;
mod files;
mod full_size;
mod garage;
mod go;
mod growth;
mod haproxy;
mod hits;
mod images;
mod index;
mod issuer;
mod journal;
mod kellnr;
mod load;
mod local_advisories;
mod maven;
mod mirror;
mod nginx;
mod node;
mod npm;
mod packages;
mod peer_tls;
mod prefetch;
mod private;
mod process;
mod recall;
mod report;
mod rules;
mod search;
mod storage;
mod summary;
mod table;
mod transfers;
mod writes;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Parser, ValueEnum};

use cratekeeper_bench::synthetic::company::Size;
use node::Node;
use report::{Row, progress};
use table::Table;

/// What to measure, and for how long.
#[derive(Debug, Parser)]
struct Arguments {
    /// Use less data, and fewer rounds of slow measurements.
    #[arg(long)]
    quick: bool,
    /// Like `--quick`, with one or two rounds and little data. This only shows that the benchmark works.
    #[arg(long)]
    tiny: bool,
    /// In the part `recall`, send only this many of today's downloads through HTTP, and generate the others.
    #[arg(long, value_name = "NUMBER")]
    downloads: Option<usize>,
    /// In the part `company`, keep S3 down for this long. With 0, it stays up.
    #[arg(long, value_name = "SECONDS")]
    outage: Option<u64>,
    /// Write the results into the performance page and the README of this repository. Other parts keep their rows.
    #[arg(long, value_name = "DIRECTORY")]
    write: Option<PathBuf>,
    /// Measure nothing, and write the saved output of earlier runs.
    #[arg(long, value_name = "FILE", requires = "write", conflicts_with = "parts")]
    from: Option<PathBuf>,
    /// Describe the binaries in the results, as in "commit 19da04aa, profile dist".
    #[arg(long, value_name = "TEXT", default_value = "unknown build")]
    build: String,
    /// Measure this binary.
    #[arg(long, value_name = "FILE", required_unless_present = "from")]
    cratekeeper: Option<PathBuf>,
    /// Also measure this binary of an older release, in the parts that compare releases.
    #[arg(long, value_name = "FILE")]
    previous: Option<PathBuf>,
    /// Measure only these parts; by default all.
    #[arg(value_enum)]
    parts: Vec<Part>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Reading index files of one node.
    Index,
    /// Small index files and crates of a registry that requires a token.
    Private,
    /// Reads and publishes on one node, compared with Kellnr.
    Kellnr,
    /// Small changes of 64 clients on three nodes.
    Changes,
    /// Publishes on three nodes, and small changes under other conditions.
    Writes,
    /// Tarballs, cargo itself, many connections.
    Transfers,
    /// Downloads from the cache of one node with a bucket.
    Hits,
    /// Real clients of five formats at three nodes with a bucket.
    Bucket,
    /// A new node fills its disk cache with 20,000 crates.
    Prefetch,
    /// Downloads and searches of packages with very many versions.
    Growth,
    /// Usage and daily runs of retention with a million versions.
    Storage,
    /// Audits and recalls with 10,000 SBOMs.
    Audit,
    /// The audit of one image, compared with osv-scanner.
    Scanner,
    /// Pushes and pulls of container images.
    Images,
    /// Pulls of public images through the mirror.
    Pulls,
    /// Documents about packages of other languages.
    Packages,
    /// Downloads of file packages during publishes, and of many packages.
    Downloads,
    /// A mirror of a registry that is far away.
    Mirror,
    /// A mirror of public npm packages, with real npm.
    Npm,
    /// A mirror of public Maven artifacts, with real Maven.
    Maven,
    /// A mirror of public Go modules, with the real `go`.
    Go,
    /// A mirror of Debian, with the real apt, and a file of 5 GiB.
    Files,
    /// Twenty jobs that request one new index of 40 MiB.
    Changing,
    /// Records of downloads and recalls in a company of 3,000 people and 2,000 projects.
    Recall,
    /// Three nodes with a distant bucket at the peak of such a company, during background work, and while S3 is down.
    Company,
    /// The requests to S3 that this load causes.
    S3Requests,
    /// A registry of the public one's size.
    FullSize,
    /// Searches in a registry of 10,000 crates, and in one of the public one's size.
    Search,
}

/// The size of the measurements.
#[derive(Debug, Clone)]
pub(crate) struct Effort {
    pub(crate) is_quick: bool,
    /// Implies `is_quick`.
    pub(crate) is_tiny: bool,
    pub(crate) rounds: usize,
    /// Duration of one measurement of one side.
    pub(crate) span: Duration,
    /// Number of crates in the registry that represents the public one.
    pub(crate) full_size_crates: usize,
    /// Size of the company for recalls.
    pub(crate) company: Size,
    /// Number of its downloads that use HTTP. `None` is a whole day.
    pub(crate) downloads: Option<usize>,
    /// How long S3 is down, if not for the default time.
    pub(crate) outage_seconds: Option<u64>,
    pub(crate) cratekeeper: PathBuf,
    /// The binary of an older release.
    pub(crate) previous: Option<PathBuf>,
}

impl Effort {
    fn new(arguments: &Arguments, cratekeeper: PathBuf) -> Effort {
        let is_quick = arguments.quick || arguments.tiny;
        let (rounds, seconds, crates, company) = match (arguments.tiny, is_quick) {
            (true, _) => (1, 1, 25_000, Size::TINY),
            (false, true) => (3, 2, 25_000, Size::QUICK),
            (false, false) => (5, 5, 250_000, Size::FULL),
        };
        Effort {
            is_quick,
            is_tiny: arguments.tiny,
            company,
            downloads: arguments.downloads,
            outage_seconds: arguments.outage,
            rounds,
            span: Duration::from_secs(seconds),
            full_size_crates: crates,
            cratekeeper,
            previous: arguments.previous.clone(),
        }
    }

    /// Returns the number of rounds in which two rates are compared, and the duration of each side. Many short rounds are more exact than a
    /// few long ones, because the speed of a shared machine changes within seconds.
    pub(crate) fn short_rounds(&self) -> (usize, Duration) {
        (if self.is_tiny { 2 } else { 16 }, Duration::from_secs(1))
    }

    /// Measures two rates in short rounds.
    pub(crate) fn compare_rates(
        &self,
        ours: impl Fn(Duration) -> anyhow::Result<f64>,
        theirs: impl Fn(Duration) -> anyhow::Result<f64>,
    ) -> anyhow::Result<Vec<(f64, f64)>> {
        let (rounds, span) = self.short_rounds();
        Effort::alternate_for(rounds / 2, || ours(span), || theirs(span))
    }

    /// Like [`Effort::compare_rates`], once both sides have filled their caches, and the node's background work no longer slows them down.
    pub(crate) async fn race(
        &self,
        node: &Node,
        ours: impl Fn(SocketAddr, Duration) -> anyhow::Result<f64>,
        theirs: impl Fn(Duration) -> anyhow::Result<f64>,
    ) -> anyhow::Result<Vec<(f64, f64)>> {
        let (_, span) = self.short_rounds();
        ours(node.http, span)?;
        theirs(span)?;
        node.process()?.idle().await?;

        progress(&format!("the node has the PID {}", node.process()?.id()));
        self.compare_rates(|span| ours(node.http, span), theirs)
    }

    /// Times a client against both sides. Nearly all of its time is its own, and varies by a tenth. So there are many rounds, and neither
    /// side is always the first.
    pub(crate) fn alternate(
        &self,
        ours: impl Fn() -> anyhow::Result<f64>,
        theirs: impl Fn() -> anyhow::Result<f64>,
    ) -> anyhow::Result<Vec<(f64, f64)>> {
        Effort::alternate_for(2 * self.rounds, ours, theirs)
    }

    /// Like [`Effort::alternate`], with this many pairs of rounds.
    pub(crate) fn alternate_for(
        pairs: usize,
        ours: impl Fn() -> anyhow::Result<f64>,
        theirs: impl Fn() -> anyhow::Result<f64>,
    ) -> anyhow::Result<Vec<(f64, f64)>> {
        let mut rounds = Vec::new();
        for _ in 0..pairs {
            rounds.push((ours()?, theirs()?));
            let other = theirs()?;
            rounds.push((ours()?, other));
        }
        Ok(rounds)
    }
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    if let (Some(saved), Some(repository)) = (&arguments.from, &arguments.write) {
        return Table::parse(&std::fs::read_to_string(saved)?).write(repository);
    }

    let binary = arguments.cratekeeper.clone().context("--cratekeeper is required")?;
    let effort = Effort::new(&arguments, binary);
    let parts = if arguments.parts.is_empty() {
        Part::value_variants().to_vec()
    } else {
        arguments.parts.clone()
    };
    let size = match (effort.is_tiny, effort.is_quick) {
        (true, _) => " --tiny",
        (false, true) => " --quick",
        (false, false) => "",
    };
    let conditions = table::conditions(&arguments.build)?;

    let mut failed = Vec::new();
    for part in parts {
        let value = part.to_possible_value().context("a part has a name")?;
        let name = format!("{}{size}", value.get_name());
        let result = Box::pin(run(part, &effort)).await.and_then(|rows| {
            let table = Table::of_part(name.clone(), &conditions, &rows);
            table.print();
            arguments.write.as_deref().map_or(Ok(()), |repository| table.write(repository))
        });
        if let Err(error) = result {
            progress(&format!("`{name}` has failed: {error:#}"));
            failed.push(name);
        }
    }
    ensure!(failed.is_empty(), "these parts have failed: {}", failed.join(", "));
    Ok(())
}

async fn run(part: Part, effort: &Effort) -> anyhow::Result<Vec<Row>> {
    match part {
        Part::Index => index::measure(effort).await,
        Part::Private => private::measure(effort).await,
        Part::Kellnr => kellnr::measure(effort).await,
        Part::Changes => writes::measure_changes(effort).await,
        Part::Writes => writes::measure(effort).await,
        Part::Transfers => transfers::measure(effort).await,
        Part::Hits => hits::measure(effort).await,
        Part::Bucket => bucket::measure(effort).await,
        Part::Prefetch => prefetch::measure(effort).await,
        Part::Growth => growth::measure(effort).await,
        Part::Storage => storage::measure(effort).await,
        Part::Audit => audit::measure(effort).await,
        Part::Scanner => audit::compare_with_scanner(effort).await,
        Part::Images => images::measure(effort).await,
        Part::Pulls => images::cache::measure(effort).await,
        Part::Packages => packages::measure(effort).await,
        Part::Downloads => downloads::measure(effort).await,
        Part::Mirror => mirror::measure(effort).await,
        Part::Npm => npm::measure(effort).await,
        Part::Maven => maven::measure(effort).await,
        Part::Go => go::measure(effort).await,
        Part::Changing => files::index::measure(effort).await,
        Part::Files => files::measure(effort).await,
        Part::Recall => recall::measure(effort).await,
        Part::Company => company::measure(effort).await,
        Part::S3Requests => company::count_requests(effort).await,
        Part::FullSize => full_size::measure(effort).await,
        Part::Search => search::measure(effort).await,
    }
}
