//! Compares a mirror with the registry that it mirrors, and with our own crates. That registry is nginx, 40 ms away.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use cratekeeper_domain::{Checksum, index_path};
use futures::future::try_join_all;
use http::Method;
use tokio::net::TcpListener;
use toml::Table;

use super::Effort;
use super::distance::forward;
use super::load::{SERVER, h2load, read_rate};
use super::nginx::{Certificate, Nginx};
use super::node::{Node, Nodes, Setup};
use super::process::disk_usage;
use super::report::{Demand, Row};
use super::transfers::Fetcher;
use cratekeeper_bench::package::{frame, tarball};
use cratekeeper_bench::synthetic::token;

const ROUND_TRIP: Duration = Duration::from_millis(40);
const FETCHED: usize = 500;
/// Crates whose index files are read at full speed.
const READ: usize = 100;
/// Crates of which the mirror has only the index files, each with as many versions as those that popular projects need.
const INDEXED: usize = 3_000;
const VERSIONS: usize = 60;
const CLIENTS: usize = 16;
const MIB: f64 = 1024.0 * 1024.0;
/// The path of the mirror in its registry.
const MIRROR: &str = "/upstream/measured";

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let certificate = Certificate::write(scratch)?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let far = format!("https://{}", listener.local_addr()?);
    let root = scratch.join("root");
    let dependencies = write_registry(&root, &far)?;
    let nginx = Nginx::start(scratch, &root, &certificate, None, None).await?;
    tokio::spawn(forward(listener, nginx.https, ROUND_TRIP));
    let trusted = certificate.certificate.display();
    let upstreams = format!("[measured]\nindex = 'sparse+{far}/index/'\nca_file = '{trusted}'\n");
    let upstreams: Table = toml::from_str(&upstreams)?;

    let secure = Setup {
        nodes: 1,
        certificate: Some(&certificate),
        upstreams: Some(upstreams.clone()),
        ..Setup::default()
    };
    let direct = Fetcher::new(scratch, &format!("sparse+{far}/index/"), &dependencies)?;
    let mut rows = vec![cold(effort, scratch, &secure, &direct, &dependencies).await?];
    let plain = Setup { nodes: 1, cpus: SERVER, upstreams: Some(upstreams), ..Setup::default() };
    let place = scratch.join("plain");
    let nodes = Nodes::start(&effort.cratekeeper, &place, &plain).await?;
    let own_dependencies = publish_own(&nodes).await?;
    drop(nodes);
    let nodes = Nodes::start(&effort.cratekeeper, &place, &secure).await?;
    let fetched = [&*dependencies, &*own_dependencies];
    rows.push(warm(effort, scratch, &nodes, fetched)?);
    drop(nodes);
    let mut nodes = Nodes::start(&effort.cratekeeper, &place, &plain).await?;
    rows.push(index(effort, scratch, &nodes)?);
    rows.extend(growth(&mut nodes).await?);
    Ok(rows)
}

/// Measures cargo with a mirror that has nothing yet, and without a mirror. Both use HTTP/2, because cargo opens only two connections.
async fn cold(
    effort: &Effort,
    scratch: &Path,
    setup: &Setup<'_>,
    direct: &Fetcher,
    dependencies: &str,
) -> anyhow::Result<Row> {
    let place = scratch.join("cold");
    let mut nodes = Nodes::start(&effort.cratekeeper, &place, setup).await?;
    let http = nodes.nodes[0].http;
    let index = format!("sparse+https://{http}{MIRROR}/index/");
    let mirrored = Fetcher::new(scratch, &index, dependencies)?;
    let mut rounds = Vec::new();
    for round in 0..effort.rounds {
        let node = &mut nodes.nodes[0];
        node.kill();
        // Some file systems take longer to create files for a few seconds after others were deleted.
        for used in [node.data.clone(), place.join("tarballs")] {
            std::fs::rename(&used, used.with_extension(round.to_string()))?;
        }
        node.start()?;
        node.ready().await?;
        // The mirror is empty, but its registry has been in use: the first TLS connection of a process takes longer.
        let used = ["/index/config.json".to_owned()];
        h2load(http, &used, token().as_str(), Duration::from_secs(1), None, scratch)?;
        rounds.push((mirrored.seconds()?, direct.seconds()?));
    }
    Ok(Row::paired(
        format!("cold `cargo fetch --locked` of {FETCHED} crates through an empty mirror"),
        "s",
        "the registry itself, 40 ms away",
        &rounds,
        Demand::AtMost(1.2),
    ))
}

/// Publishes crates here. Returns the dependencies of a project that needs them.
async fn publish_own(nodes: &Nodes) -> anyhow::Result<String> {
    let mut client = nodes.client(0).await?;
    let mut dependencies = String::new();
    for number in 0..FETCHED {
        let name = own(number);
        let body = frame(&name, "1.0.0", noise_bytes(number))?;
        client.ok(Method::PUT, "/api/v1/crates/new", body).await?;
        dependencies.push_str(&dependency(&name));
    }
    Ok(dependencies)
}

/// Measures cargo with crates that the mirror has, and with crates that were published here. Both use HTTP/2: without it, cargo needs a
/// third of its time to read the URLs of waiting requests again and again, and those of a mirror are longer.
fn warm(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    [dependencies, own_dependencies]: [&str; 2],
) -> anyhow::Result<Row> {
    let http = nodes.nodes[0].http;
    let fetcher = |mirror: &str, dependencies: &str| {
        let index = format!("sparse+https://{http}{mirror}/index/");
        Fetcher::new(scratch, &index, dependencies)
    };
    let mirrored = fetcher(MIRROR, dependencies)?;
    let private = fetcher("", own_dependencies)?;
    // This fills the mirror.
    mirrored.seconds()?;
    let mut rounds = Vec::new();
    // Nearly all of the time is cargo's own, and it varies. So there are more rounds, and neither side is always the first.
    for _ in 0..effort.rounds {
        rounds.push((mirrored.seconds()?, private.seconds()?));
        let ours = private.seconds()?;
        rounds.push((mirrored.seconds()?, ours));
    }
    Ok(Row::paired(
        format!("`cargo fetch --locked` of {FETCHED} mirrored crates"),
        "s",
        "our own crates",
        &rounds,
        Demand::AtMost(1.05),
    ))
}

fn index(effort: &Effort, scratch: &Path, nodes: &Nodes) -> anyhow::Result<Row> {
    let secret = token();
    let rate = |mirror: &str, name: fn(usize) -> String, span| {
        let path = |number| format!("{mirror}/index/{}", index_path(&name(number)));
        let paths = Vec::from_iter((0..READ).map(path));
        let headers = [("authorization", secret.as_str()), ("accept-encoding", "gzip")];
        read_rate(nodes.nodes[0].http, &paths, &headers, span, scratch)
    };
    let rounds =
        effort.compare_rates(|span| rate(MIRROR, fetched, span), |span| rate("", own, span))?;
    Ok(Row::paired(
        "index GET of mirrored crates",
        "/s",
        "our own crates",
        &rounds,
        Demand::AtLeast(0.95),
    ))
}

/// Measures what a node needs for the index files of many mirrored crates.
async fn growth(nodes: &mut Nodes) -> anyhow::Result<Vec<Row>> {
    // A node that has just started has neither free memory nor space in its files that the crates could use without growth.
    restart(&mut nodes.nodes[0]).await?;
    let node = &nodes.nodes[0];
    let (memory, disk) = (node.process()?.memory()?.0, disk_usage(&node.data)?);
    let reading = (0..CLIENTS).map(async |client| {
        let mut connection = nodes.client(0).await?;
        for number in (client..INDEXED).step_by(CLIENTS) {
            let path = format!("{MIRROR}/index/{}", index_path(&indexed(number)));
            connection.get(&path).await?;
        }
        anyhow::Ok(())
    });
    try_join_all(reading).await?;
    let memory = (node.process()?.memory()?.0 - memory).max(0.0) / MIB;
    restart(&mut nodes.nodes[0]).await?;
    let disk = (disk_usage(&nodes.nodes[0].data)? - disk).max(0.0) / MIB;
    Ok(vec![
        Row::alone(
            format!("memory grown by {INDEXED} mirrored crates"),
            " MiB",
            &[memory],
            Demand::AtMost(64.0),
        ),
        Row::alone(
            format!("disk of {INDEXED} mirrored crates, without tarballs"),
            " MiB",
            &[disk],
            Demand::AtMost(50.0),
        ),
    ])
}

async fn restart(node: &mut Node) -> anyhow::Result<()> {
    node.kill();
    node.start()?;
    node.ready().await.map(drop)
}

fn fetched(number: usize) -> String {
    format!("fetched-{number}")
}

/// The names are as long as the others, because cargo needs more time for longer names.
fn own(number: usize) -> String {
    format!("private-{number}")
}

fn indexed(number: usize) -> String {
    format!("indexed-{number}")
}

/// A line for the manifest of a project.
fn dependency(name: &str) -> String {
    format!("{name} = {{ version = \"1\", registry = \"measured\" }}\n")
}

fn noise_bytes(number: usize) -> usize {
    8 * 1024 + number * 64
}

/// Writes the files of a registry that clients reach at `url`. Returns the dependencies of a project that needs some of its crates.
fn write_registry(root: &Path, url: &str) -> anyhow::Result<String> {
    let mut dependencies = String::new();
    for number in 0..FETCHED {
        let name = fetched(number);
        let tarball = tarball(&name, "1.0.0", noise_bytes(number))?;
        let line = index_line(&name, 1, "", &Checksum::of(&tarball));
        write(root, &format!("files/{name}-1.0.0.crate"), &tarball)?;
        write_index_file(root, &name, &line)?;
        dependencies.push_str(&dependency(&name));
    }
    let needed = ["serde", "tokio", "tracing", "bytes"]
        .map(|needed| {
            let rest = r#""optional":false,"default_features":true,"target":null,"kind":"normal""#;
            format!(r#"{{"name":"{needed}","req":"^1.0","features":[],{rest}}}"#)
        })
        .join(",");
    for number in 0..INDEXED {
        let name = indexed(number);
        let lines = (0..VERSIONS).map(|version| {
            let checksum = Checksum::of(format!("{name} {version}").as_bytes());
            index_line(&name, version, &needed, &checksum)
        });
        write_index_file(root, &name, &lines.collect::<String>())?;
    }
    let config = format!(r#"{{"dl": "{url}/files/{{crate}}-{{version}}.crate"}}"#);
    write(root, "index/config.json", config.as_bytes())?;
    Ok(dependencies)
}

fn index_line(name: &str, version: usize, needed: &str, checksum: &Checksum) -> String {
    let start = format!(r#"{{"name":"{name}","vers":"{version}.0.0","deps":[{needed}]"#);
    format!("{start},\"cksum\":\"{checksum}\",\"features\":{{}},\"yanked\":false}}\n")
}

fn write_index_file(root: &Path, name: &str, lines: &str) -> anyhow::Result<()> {
    let path = format!("index/{}", index_path(name));
    write(root, &path, lines.as_bytes())
}

fn write(root: &Path, path: &str, content: &[u8]) -> anyhow::Result<()> {
    let file = root.join(path);
    std::fs::create_dir_all(file.parent().context("it has a directory")?)?;
    std::fs::write(file, content)?;
    Ok(())
}
