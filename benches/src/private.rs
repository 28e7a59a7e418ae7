//! Compares the small index files and crates of a private registry with nginx serving the same files. The node requires a token, and stores
//! crates in a directory. Each server runs on one core, and the load on another.

use std::net::SocketAddr;

use http::Method;

use super::Effort;
use super::load::{RepeatedRequest, h2load, wrk};
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row, progress};
use cratekeeper_bench::package::frame;
use cratekeeper_bench::public_files::PublicFiles;
use cratekeeper_bench::synthetic::token;

const INDEX: &str = "small index files with a token, HTTP/1.1";
pub(crate) const INDEX_WITH_TLS: &str = "small index files with a token, TLS and HTTP/2";
pub(crate) const DOWNLOADS: &str = "crates of 50 KiB with a token, HTTP/1.1";
const DOWNLOADS_WITH_TLS: &str = "crates of 50 KiB with a token, TLS and HTTP/2";

const CRATES: usize = 100;
/// The manifest and the headers of the archive add about 4 KiB.
const NOISE_BYTES: usize = 46 * 1024 + 512;
const CONNECTIONS: usize = 32;
const SERVER: Option<&str> = Some("0");
const LOAD: Option<&str> = Some("1");

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (certificate, root) = (Certificate::write(scratch)?, scratch.join("root"));
    let nginx = Nginx::start(scratch, &root, &certificate, None, SERVER).await?;
    let copy = PublicFiles { root, url: format!("http://{}", nginx.http) };

    let mut setup = Setup { nodes: 1, cpus: SERVER, authenticated: true, ..Setup::default() };
    let place = scratch.join("nodes");
    let mut plain = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    let (index, crates) = publish(&plain, &copy).await?;

    // nginx gets the token, too, and ignores it.
    let secret = token().as_str().to_owned();
    let mut rows = Vec::new();
    for (what, paths, least) in [(INDEX, &index, 0.9), (DOWNLOADS, &crates, 0.3)] {
        let requests = Vec::from_iter(paths.iter().map(|path| RepeatedRequest {
            path: path.clone(),
            headers: vec![("authorization", secret.clone())],
        }));
        let rate = |address| {
            wrk(address, &requests, CONNECTIONS, effort.span, LOAD, scratch).map(|read| read.rate)
        };
        rows.push(compare(effort, what, least, &plain, nginx.http, rate)?);
    }

    plain.nodes[0].stop()?;
    setup.certificate = Some(&certificate);
    let secure = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    for (what, paths, least) in [(INDEX_WITH_TLS, &index, 1.2), (DOWNLOADS_WITH_TLS, &crates, 1.0)]
    {
        let rate = |address| h2load(address, paths, Some(&secret), effort.span, LOAD, scratch);
        rows.push(compare(effort, what, least, &secure, nginx.https, rate)?);
    }
    Ok(rows)
}

/// Publishes one version of each crate, and copies the node's answers for nginx. Returns the paths of the index files and of the crates.
async fn publish(nodes: &Nodes, copy: &PublicFiles) -> anyhow::Result<(Vec<String>, Vec<String>)> {
    let mut client = nodes.client(0).await?;
    let (mut index, mut crates) = (Vec::new(), Vec::new());
    for name in (0..CRATES).map(|number| format!("private-{number}")) {
        client.ok(Method::PUT, "/api/v1/crates/new", frame(&name, "1.0.0", NOISE_BYTES)?).await?;
        index.push(format!("/index/pr/iv/{name}"));
        crates.push(format!("/api/v1/crates/{name}/1.0.0/download"));
    }

    for path in index.iter().chain(&crates) {
        copy.write(path.trim_start_matches('/'), client.get(path).await?)?;
    }
    Ok((index, crates))
}

fn compare(
    effort: &Effort,
    what: &str,
    ratio_min: f64,
    nodes: &Nodes,
    nginx: SocketAddr,
    rate: impl Fn(SocketAddr) -> anyhow::Result<f64>,
) -> anyhow::Result<Row> {
    let node = &nodes.nodes[0];
    progress(&format!("{what}: the node has the PID {}", node.process()?.id()));
    let mut rounds = Vec::new();
    for _ in 0..effort.rounds {
        rounds.push((rate(node.http)?, rate(nginx)?));
    }
    Ok(Row::paired(what, "/s", "nginx", &rounds, Demand::AtLeast(ratio_min)))
}
