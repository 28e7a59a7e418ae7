//! Compares downloads of public files that a node has in its cache with nginx as a cache before the same bucket. The node checks a token
//! and rules, and records each download. Each server runs on one processor, and the load on another.

use std::time::{Duration, Instant};

use anyhow::bail;

use super::client::download_all;
use super::distance::away;
use super::garage::{DISTANCE, Garage};
use super::load::{LOAD, SERVER, h2load, read_rate};
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use super::{Effort, rules};
use cratekeeper_bench::public_files::PublicFiles;
use cratekeeper_bench::synthetic::token;

const FILE_BYTES: usize = 50 * 1024;
const PACKAGES: usize = 100;
const VERSIONS: usize = 3;
/// The node stores public files under this prefix, in the background.
const OBJECTS: &str = "images";
const STORED_WITHIN: Duration = Duration::from_secs(120);

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (certificate, root) = (Certificate::write(scratch)?, scratch.join("root"));
    let garage = Garage::start(scratch, LOAD).await?;
    let bucket = Some(away(garage.web, DISTANCE).await?);
    let nginx = Nginx::start(scratch, &root, &certificate, bucket, SERVER).await?;
    let public = PublicFiles { root, url: format!("http://{}", nginx.http) };
    let ours = add_packages(&public, if effort.is_tiny { 5 } else { PACKAGES })?;

    let mut setup = Setup {
        nodes: 1,
        cpus: SERVER,
        formats: &["npm"],
        tarballs: Some(garage.tarballs_at(away(garage.s3, DISTANCE).await?)?),
        upstreams: Some(public.upstreams(&["npm"], &certificate.certificate)),
        ..Setup::default()
    };
    let place = scratch.join("nodes");
    let mut plain = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    rules::apply(&effort.cratekeeper, &plain.nodes[0])?;
    download_all(plain.nodes[0].http, &ours).await?;
    let theirs = cached_paths(&garage, ours.len()).await?;
    // From now on, both sides can get the files only from the bucket.
    std::fs::remove_dir_all(public.root.join("files"))?;
    download_all(plain.nodes[0].http, &ours).await?;
    download_all(nginx.http, &theirs).await?;

    // nginx gets this header, too, and ignores it.
    let bearer = format!("Bearer {}", token().as_str());
    let http1 = |address, paths, span| {
        read_rate(address, paths, &[("authorization", &bearer)], span, scratch)
    };
    let without_tls = effort
        .race(
            &plain.nodes[0],
            |node, span| http1(node, &ours, span),
            |span| http1(nginx.http, &theirs, span),
        )
        .await?;

    plain.nodes[0].stop()?;
    setup.certificate = Some(&certificate);
    let secure = Nodes::start(&effort.cratekeeper, &place, &setup).await?;
    let http2 = |address, paths, span| h2load(address, paths, &bearer, span, LOAD, scratch);
    let with_tls = effort
        .race(
            &secure.nodes[0],
            |node, span| http2(node, &ours, span),
            |span| http2(nginx.https, &theirs, span),
        )
        .await?;
    Ok(vec![row("HTTP/1.1", &without_tls), row("TLS and HTTP/2", &with_tls)])
}

fn row(protocol: &str, rounds: &[(f64, f64)]) -> Row {
    let what = format!("download of 50 KiB with a bucket, a token, rules and records, {protocol}");
    Row::paired(what, "/s", "nginx as a cache", rounds, Demand::Nothing)
}

/// Returns the paths of their files at the node.
fn add_packages(public: &PublicFiles, count: usize) -> anyhow::Result<Vec<String>> {
    let mut paths = Vec::new();
    for name in (0..count).map(|number| format!("public{number}")) {
        let files = public.add_npm(&name, VERSIONS, FILE_BYTES)?;
        paths.extend(files.iter().map(|file| format!("/npm/{name}/-/{}", file.name)));
    }
    Ok(paths)
}

/// Waits until the node has stored all files. Returns the paths of these objects at nginx.
async fn cached_paths(garage: &Garage, count: usize) -> anyhow::Result<Vec<String>> {
    let began = Instant::now();
    while began.elapsed() < STORED_WITHIN {
        let keys = garage.keys(OBJECTS)?;
        if keys.len() == count {
            return Ok(keys.iter().map(|key| format!("/cached/{key}")).collect());
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    bail!("the bucket has {} objects instead of {count}", garage.keys(OBJECTS)?.len())
}
