//! Measures downloads of tarballs, cargo itself and very many connections, compared with nginx serving the same files.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::future::try_join_all;
use http::Method;
use sha2::{Digest, Sha256};

use super::Effort;
use super::client::Connection;
use super::garage::Garage;
use super::load::{LOAD, RepeatedRequest, SERVER, wrk};
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::process::output;
use super::report::{Demand, Row};
use cratekeeper_bench::package::frame;
use cratekeeper_bench::synthetic::{Synthetic, token};

const LARGE: usize = 10 << 20;
const LARGE_PATH: &str = "/api/v1/crates/large/1.0.0/download";
const CONCURRENT_DOWNLOADS: usize = 64;
const DEPENDENCIES_FETCHED: usize = 500;
const MANY: usize = 1_000;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let synthetic = Synthetic::write(&scratch.join("backup"), 100)?;
    let setup =
        Setup { nodes: 1, backup: Some(&synthetic.backup), cpus: SERVER, ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let certificate = Certificate::write(scratch)?;
    let root = scratch.join("root");
    std::fs::create_dir_all(&root)?;
    let garage = Garage::start(scratch, LOAD).await?;
    let nginx = Nginx::start(scratch, &root, &certificate, Some(garage.web), SERVER).await?;
    let mut rows = downloads(effort, scratch, &nodes, &nginx, &root).await?;
    rows.extend(stored_downloads(effort, scratch, &garage, &nginx).await?);
    rows.push(fetch(effort, scratch, &nodes, &nginx, &root).await?);
    rows.extend(many_connections(effort, scratch, &nodes)?);
    Ok(rows)
}

async fn downloads(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    nginx: &Nginx,
    root: &Path,
) -> anyhow::Result<Vec<Row>> {
    let bytes = publish_large(nodes).await?;
    std::fs::write(root.join("large.crate"), &bytes)?;
    let rounds = race(effort, scratch, nodes, nginx, "/large.crate")?;
    let rate = Row::paired(
        "download of 10 MiB from a directory, 4 at once",
        "/s",
        "nginx",
        &rounds,
        Demand::AtLeast(0.8),
    );
    Ok(vec![rate, memory_of_transfers(nodes, LARGE_PATH, "a directory").await?])
}

/// Measures downloads from an object store, which shares a processor with the load. nginx forwards what it reads from the store
/// without checking it.
async fn stored_downloads(
    effort: &Effort,
    scratch: &Path,
    garage: &Garage,
    nginx: &Nginx,
) -> anyhow::Result<Vec<Row>> {
    let setup =
        Setup { nodes: 1, cpus: SERVER, tarballs: Some(garage.tarballs()?), ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("stored"), &setup).await?;
    let name = hex::encode(Sha256::digest(publish_large(&nodes).await?));
    let theirs = format!("/stored/{}/{name}.crate", &name[..2]);
    let rounds = race(effort, scratch, &nodes, nginx, &theirs)?;
    let rate = Row::paired(
        "download of 10 MiB from S3, 4 at once",
        "/s",
        "nginx before the same S3",
        &rounds,
        Demand::AtLeast(0.8),
    );
    Ok(vec![rate, memory_of_transfers(&nodes, LARGE_PATH, "S3").await?])
}

/// Publishes the large tarball at `LARGE_PATH` and returns its bytes.
async fn publish_large(nodes: &Nodes) -> anyhow::Result<Bytes> {
    let mut client = nodes.client(0).await?;
    let body = frame("large", "1.0.0", LARGE)?;
    client.ok(Method::PUT, "/api/v1/crates/new", body).await?;
    client.get(LARGE_PATH).await
}

/// Measures downloads of the large tarball per second, alternately from a node and from nginx.
fn race(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    nginx: &Nginx,
    theirs: &str,
) -> anyhow::Result<Vec<(f64, f64)>> {
    let rate = |address, path: &str, span: Duration| {
        let asked = RepeatedRequest::with_token(path, &[]);
        // wrk does not count the downloads that a round leaves unfinished.
        anyhow::Ok(wrk(address, &[asked], 4, 3 * span, LOAD, scratch)?.rate)
    };
    effort.compare_rates(
        |span| rate(nodes.nodes[0].http, LARGE_PATH, span),
        |span| rate(nginx.http, theirs, span),
    )
}

/// Measures the memory that unfinished downloads use while their clients have stopped reading.
pub(crate) async fn memory_of_transfers(
    nodes: &Nodes,
    path: &str,
    from: &str,
) -> anyhow::Result<Row> {
    let process = nodes.nodes[0].process()?;
    let (before, _) = process.memory()?;
    let standing = (0..CONCURRENT_DOWNLOADS).map(async |_| {
        let mut stream = tokio::net::TcpStream::connect(nodes.nodes[0].http).await?;
        let head = format!(
            "GET {path} HTTP/1.1\r\nhost: registry\r\nauthorization: {}\r\n\r\n",
            token().as_str()
        );
        tokio::io::AsyncWriteExt::write_all(&mut stream, head.as_bytes()).await?;
        stream.readable().await?;
        anyhow::Ok(stream)
    });
    let standing = try_join_all(standing).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let (during, _) = process.memory()?;
    drop(standing);
    #[expect(clippy::cast_precision_loss, reason = "a small number")]
    let each = (during - before).max(0.0) / CONCURRENT_DOWNLOADS as f64 / 1024.0;
    Ok(Row::alone(
        format!("memory of a transfer from {from} under way, of {CONCURRENT_DOWNLOADS}"),
        " KiB",
        &[each],
        Demand::AtMost(256.0),
    ))
}

/// Measures the downloads of cargo at the beginning of a build.
async fn fetch(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    nginx: &Nginx,
    root: &Path,
) -> anyhow::Result<Row> {
    let mut client = nodes.client(0).await?;
    let mut dependencies = String::new();
    for number in 0..DEPENDENCIES_FETCHED {
        let name = format!("fetched-{number}");
        let body = frame(&name, "1.0.0", 8 * 1024 + number * 64)?;
        client.ok(Method::PUT, "/api/v1/crates/new", body).await?;
        copy(&mut client, root, &name).await?;
        dependencies
            .push_str(&format!("{name} = {{ version = \"1\", registry = \"measured\" }}\n"));
    }
    let http = nginx.http;
    let config = format!(
        "{{\"dl\": \"http://{http}/files/{{crate}}-{{version}}.crate\", \"api\": \"http://{http}\"}}"
    );
    std::fs::write(root.join("index/config.json"), config)?;
    let places =
        [nodes.nodes[0].http, http].map(|address| format!("sparse+http://{address}/index/"));
    let [ours, theirs] = places.each_ref().map(|index| Fetcher::new(scratch, index, &dependencies));
    let (ours, theirs) = (ours?, theirs?);
    let mut rounds = Vec::new();
    for _ in 0..effort.rounds {
        rounds.push((ours.seconds()?, theirs.seconds()?));
    }
    Ok(Row::paired(
        format!("cold `cargo fetch --locked` of {DEPENDENCIES_FETCHED} crates"),
        "s",
        "nginx",
        &rounds,
        Demand::AtMost(1.05),
    ))
}

async fn copy(client: &mut Connection, root: &Path, name: &str) -> anyhow::Result<()> {
    let index = format!("/index/{}", cratekeeper_domain::index_path(name));
    for (path, file) in [
        (index.clone(), index),
        (format!("/api/v1/crates/{name}/1.0.0/download"), format!("/files/{name}-1.0.0.crate")),
    ] {
        let bytes = client.get(&path).await?;
        let file = root.join(file.trim_start_matches('/'));
        std::fs::create_dir_all(file.parent().context("it has a directory")?)?;
        std::fs::write(file, bytes)?;
    }
    Ok(())
}

/// Fetches the dependencies of a project into memory, starting with an empty cache each time.
pub(crate) struct Fetcher {
    project: PathBuf,
    home: tempfile::TempDir,
    /// Number of dependencies.
    crates: usize,
    /// Trusted for TLS.
    certificate: PathBuf,
}

impl Fetcher {
    /// `dependencies` has one line for each crate from the registry `measured`, whose index is at `index`.
    pub(crate) fn new(scratch: &Path, index: &str, dependencies: &str) -> anyhow::Result<Fetcher> {
        let project = tempfile::tempdir_in(scratch)?.keep();
        std::fs::create_dir_all(project.join("src"))?;
        std::fs::write(project.join("src/lib.rs"), "")?;
        let manifest = format!(
            "[package]\nname = \"project\"\nversion = \"0.0.0\"\nedition = \"2021\"\n\n[dependencies]\n{dependencies}\n[workspace]\n"
        );
        std::fs::write(project.join("Cargo.toml"), manifest)?;
        let home = tempfile::tempdir_in("/dev/shm")?;
        let config = format!(
            "[registries.measured]\nindex = \"{index}\"\ncredential-provider = \"cargo:token\"\n"
        );
        std::fs::write(home.path().join("config.toml"), config)?;
        let fetcher = Fetcher {
            project,
            home,
            crates: dependencies.lines().count(),
            certificate: scratch.join("certificate.pem"),
        };
        output(&mut fetcher.cargo(&["generate-lockfile"]))?;
        Ok(fetcher)
    }

    fn cargo(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("cargo");
        command
            .args(arguments)
            .current_dir(&self.project)
            .env("CARGO_HOME", self.home.path())
            .env("CARGO_REGISTRIES_MEASURED_TOKEN", token().as_str())
            .env("CARGO_HTTP_CAINFO", &self.certificate);
        command
    }

    pub(crate) fn seconds(&self) -> anyhow::Result<f64> {
        let _ = std::fs::remove_dir_all(self.home.path().join("registry"));
        let began = Instant::now();
        output(&mut self.cargo(&["fetch", "--locked"]))?;
        let took = began.elapsed();
        let cache = self.home.path().join("registry/cache");
        let registry =
            std::fs::read_dir(&cache)?.next().context("cargo keeps what it fetched")??;
        let fetched = std::fs::read_dir(registry.path())?.count();
        ensure!(fetched == self.crates, "{fetched} crates were fetched");
        Ok(took.as_secs_f64())
    }
}

fn many_connections(effort: &Effort, scratch: &Path, nodes: &Nodes) -> anyhow::Result<Vec<Row>> {
    let process = nodes.nodes[0].process()?;
    let (before, _) = process.memory()?;
    let asked: Vec<RepeatedRequest> =
        (1..100).map(|number| RepeatedRequest::with_token(&Synthetic::path(number), &[])).collect();
    // `wrk` fails if any request fails.
    let read = wrk(nodes.nodes[0].http, &asked, MANY, effort.span, LOAD, scratch)?;
    let (after, _) = process.memory()?;
    Ok(vec![
        Row::alone(
            format!("index GET over {MANY} connections, none failed"),
            "/s",
            &[read.rate],
            Demand::Nothing,
        ),
        Row::alone(
            format!("memory grown by {MANY} busy connections"),
            " MiB",
            &[(after - before).max(0.0) / f64::from(1 << 20)],
            Demand::AtMost(100.0),
        ),
    ])
}
