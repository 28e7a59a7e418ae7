//! Measures documents about packages of other languages, compared with index files of crates.

use http::Method;

use super::Effort;
use super::load::{CONNECTIONS, LOAD, RepeatedRequest, SERVER, wrk};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::package::{frame, npm_document};

const VERSIONS: usize = 1_000;

/// Both have 1,000 versions. The clients accept what npm and cargo accept.
pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let setup = Setup { nodes: 1, cpus: SERVER, formats: &["npm"], ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let mut client = nodes.client(0).await?;
    for number in 0..VERSIONS {
        let version = format!("1.{}.{}", number / 10, number % 10);
        let krate = frame("measured", &version, 0)?;
        client.ok(Method::PUT, "/api/v1/crates/new", krate).await?;
        let package = npm_document("@measured/ui", &version)?;
        client.ok(Method::PUT, "/npm/@measured%2fui", package).await?;
    }
    let asked = |path: &str, accept: &str| {
        [RepeatedRequest::with_token(path, &[("accept", accept), ("accept-encoding", "gzip")])]
    };
    let document = asked("/npm/@measured%2fui", "application/vnd.npm.install-v1+json");
    let index_file = asked("/index/me/as/measured", "*/*");
    let rate = |asked: &[RepeatedRequest], span| {
        let address = nodes.nodes[0].http;
        wrk(address, asked, CONNECTIONS, span, LOAD, scratch).map(|read| read.rate)
    };
    let rates =
        effort.compare_rates(|span| rate(&document, span), |span| rate(&index_file, span))?;
    Ok(vec![Row::paired(
        "GET of an npm package with 1000 versions",
        "/s",
        "index file with 1000 versions",
        &rates,
        Demand::Nothing,
    )])
}
