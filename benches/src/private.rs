//! Compares the small index files and crates of a private registry with nginx serving the same files. The node requires a token, and stores
//! crates in a directory. Each server runs on one core, and the load on another.

use std::path::Path;
use std::time::Duration;

use futures::future::try_join_all;
use http::Method;

use super::Effort;
use super::client::{Connection, download_all};
use super::load::{LOAD, SERVER, h2load, read_rate};
use super::nginx::{Certificate, Nginx};
use super::node::{Node, Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::package::frame;
use cratekeeper_bench::public_files::PublicFiles;
use cratekeeper_bench::synthetic::token;

pub(crate) const INDEX: &str = "small index files with a token, HTTP/1.1";
const INDEX_WITH_TLS: &str = "small index files with a token, TLS and HTTP/2";
pub(crate) const DOWNLOADS: &str = "crates of 50 KiB with a token, HTTP/1.1";
pub(crate) const DOWNLOADS_WITH_TLS: &str = "crates of 50 KiB with a token, TLS and HTTP/2";
const MIRRORED: &str = "mirrored crates of 50 KiB with a token, HTTP/1.1";
const MIRRORED_WITH_TLS: &str = "mirrored crates of 50 KiB with a token, TLS and HTTP/2";
const LONG_TAIL: &str = "crates that need ten times the memory cache";

const CRATES: usize = 100;
/// Ten times the 64 MiB in which a node keeps popular files.
const LONG_TAIL_CRATES: usize = 13_200;
/// The manifest and the headers of the archive add about 4 KiB.
const NOISE_BYTES: usize = 46 * 1024 + 512;
const PUBLISHERS: usize = 32;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (certificate, root) = (Certificate::write(scratch)?, scratch.join("root"));
    let nginx = Nginx::start(scratch, &root, &certificate, None, SERVER).await?;
    let files = PublicFiles { root, url: format!("https://{}", nginx.https) };
    let mirrored = write_upstream(&files)?;

    let upstreams = Some(files.upstreams(&["crate"], &certificate.certificate));
    let mut setup = Setup { nodes: 1, cpus: SERVER, upstreams, ..Setup::default() };
    let place = scratch.join("nodes");
    let mut plain = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    let mut client = plain.client(0).await?;
    let names = publish_crates(&mut client).await?;
    let (index, crates) = (index_paths("/index", &names), download_paths("/api/v1/crates", &names));
    for path in index.iter().chain(&crates).chain(&mirrored) {
        files.write(path.trim_start_matches('/'), client.get(path).await?)?;
    }

    // nginx gets the token, too, and ignores it.
    let secret = token().as_str().to_owned();
    let row = |what, rounds: &[_], least| {
        Row::paired(what, "/s", "nginx", rounds, Demand::AtLeast(least))
    };
    let mut rows = Vec::new();
    for (what, paths, least) in
        [(INDEX, &index, 1.0), (DOWNLOADS, &crates, 0.6), (MIRRORED, &mirrored, 0.6)]
    {
        let rate =
            |address, span| read_rate(address, paths, &[("authorization", &secret)], span, scratch);
        let rounds = effort.race(&plain.nodes[0], rate, |span| rate(nginx.http, span)).await?;
        rows.push(row(what, &rounds, least));
    }

    if let Some(binary) = &effort.previous {
        let previous = Nodes::start(binary, &scratch.join("previous"), &setup).await?;
        let nodes = [&plain.nodes[0], &previous.nodes[0]];
        rows.push(compare_mirrors(effort, scratch, nodes, &mirrored).await?);
    }

    plain.nodes[0].stop()?;
    setup.certificate = Some(&certificate);
    let secure = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    for (what, paths, least) in [
        (INDEX_WITH_TLS, &index, 1.2),
        (DOWNLOADS_WITH_TLS, &crates, 1.0),
        (MIRRORED_WITH_TLS, &mirrored, 1.0),
    ] {
        let rate = |address, span| h2load(address, paths, &secret, span, LOAD, scratch);
        let rounds = effort.race(&secure.nodes[0], rate, |span| rate(nginx.https, span)).await?;
        rows.push(row(what, &rounds, least));
    }

    drop(secure);
    rows.push(long_tail(effort, scratch).await?);
    Ok(rows)
}

/// Compares downloads of mirrored crates with those from the previous release.
async fn compare_mirrors(
    effort: &Effort,
    scratch: &Path,
    [current, previous]: [&Node; 2],
    paths: &[String],
) -> anyhow::Result<Row> {
    download_all(previous.http, paths).await?;
    previous.process()?.idle().await?;

    let secret = token();
    let rate = |address, span| {
        read_rate(address, paths, &[("authorization", secret.as_str())], span, scratch)
    };
    let rounds = effort.race(current, rate, |span| rate(previous.http, span)).await?;
    Ok(Row::paired(MIRRORED, "/s", "previous release", &rounds, Demand::Nothing))
}

/// Returns the paths at which the node mirrors the crates.
fn write_upstream(files: &PublicFiles) -> anyhow::Result<Vec<String>> {
    let names = Vec::from_iter((0..CRATES).map(|number| format!("mirrored-{number}")));
    for name in &names {
        files.add_crate(name, NOISE_BYTES)?;
    }
    Ok(download_paths("/upstream/crate/crates", &names))
}

/// Returns the names of the crates. Each has one version.
pub(crate) async fn publish_crates(client: &mut Connection) -> anyhow::Result<Vec<String>> {
    let names = Vec::from_iter((0..CRATES).map(|number| format!("private-{number}")));
    publish(client, &names).await?;
    Ok(names)
}

async fn publish(client: &mut Connection, names: &[String]) -> anyhow::Result<()> {
    for name in names {
        client.ok(Method::PUT, "/api/v1/crates/new", frame(name, "1.0.0", NOISE_BYTES)?).await?;
    }
    Ok(())
}

pub(crate) fn index_paths(prefix: &str, names: &[String]) -> Vec<String> {
    names.iter().map(|name| format!("{prefix}/{}", cratekeeper_domain::index_path(name))).collect()
}

pub(crate) fn download_paths(prefix: &str, names: &[String]) -> Vec<String> {
    names.iter().map(|name| format!("{prefix}/{name}/1.0.0/download")).collect()
}

/// Downloads crates at random, which causes more turnover than a scan. The baseline is the same node: downloads of the CLI bypass its memory.
async fn long_tail(effort: &Effort, scratch: &Path) -> anyhow::Result<Row> {
    let setup = Setup { nodes: 1, cpus: SERVER, ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("long-tail"), &setup).await?;
    let count = if effort.is_tiny { CRATES } else { LONG_TAIL_CRATES };
    let names = Vec::from_iter((0..count).map(|number| format!("tail-{number}")));
    let shares = names.chunks(count.div_ceil(PUBLISHERS));
    try_join_all(shares.map(async |share| publish(&mut nodes.client(0).await?, share).await))
        .await?;

    // The first read of a file computes its SHA-256.
    let (node, paths) = (&nodes.nodes[0], download_paths("/api/v1/crates", &names));
    download_all(node.http, &paths).await?;
    node.process()?.idle_within(Duration::from_secs(300)).await?;

    let secret = token();
    let rate = |agent, span| {
        let drawn = Vec::from_iter((0..count).map(|_| paths[fastrand::usize(..count)].clone()));
        read_rate(
            node.http,
            &drawn,
            &[("authorization", secret.as_str()), ("user-agent", agent)],
            span,
            scratch,
        )
    };
    let rounds =
        effort.compare_rates(|span| rate("cargo/1", span), |span| rate("cratekeeper/1", span))?;
    Ok(Row::paired(LONG_TAIL, "/s", "without the cache", &rounds, Demand::AtLeast(0.95)))
}
