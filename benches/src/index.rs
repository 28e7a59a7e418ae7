//! Compares reading index files from one node with nginx serving the same files, and with an older release. Each server runs on one
//! processor, and the load on another.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, ensure};
use http::Method;

use super::Effort;
use super::issuer::Issuer;
use super::load::{CONNECTIONS, LOAD, RepeatedRequest, SERVER, h2load, read_rate, wrk};
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::{Synthetic, token};

pub(crate) const UNCHANGED: &str = "index GET, 304, HTTP/1.1";
const CRATES: usize = 100;

/// One node of a release without TLS, and one with it.
struct Release {
    plain: Nodes,
    secure: Nodes,
}

/// A server with the index files.
struct Side {
    name: &'static str,
    http: SocketAddr,
    https: SocketAddr,
    etags: Vec<String>,
    /// Goal for the ratio of our rate to that of this side, with TLS.
    tls_ratio_min: f64,
    /// The same for 304. For other requests, it is 1.
    unchanged_ratio_min: f64,
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let synthetic = Synthetic::write(&scratch.join("backup"), CRATES)?;
    let certificate = Certificate::write(scratch)?;
    let issuer = Issuer::write(scratch)?;
    let start = async |binary: &Path, name: &str, is_public, certificate| {
        let setup = Setup {
            nodes: 1,
            backup: Some(&synthetic.backup),
            cpus: SERVER,
            certificate,
            is_public,
            issuers: Some(issuer.settings.clone()),
            ..Setup::default()
        };
        Nodes::start(binary, &scratch.join(name), &setup).await
    };
    let release = async |binary: &Path, name: &str| {
        anyhow::Ok(Release {
            plain: start(binary, &format!("{name}/plain"), false, None).await?,
            secure: start(binary, &format!("{name}/secure"), false, Some(&certificate)).await?,
        })
    };

    let paths: Vec<String> = (0..CRATES).map(Synthetic::path).collect();
    let (current, root) = (release(&effort.cratekeeper, "current").await?, scratch.join("root"));
    let ours = current.side("Cratekeeper", &paths, &root).await?;
    let nginx = Nginx::start(scratch, &root, &certificate, None, SERVER).await?;
    let mut sides = vec![ours, nginx_side(&nginx, &paths)?];
    let previous = match &effort.previous {
        Some(binary) => Some(release(binary, "previous").await?),
        None => None,
    };
    if let Some(older) = &previous {
        let unused = scratch.join("previous/root");
        sides.push(older.side("previous release", &paths, &unused).await?);
    }
    let mut rows = reads(effort, scratch, &sides, &paths)?;
    drop(previous);

    let open = start(&effort.cratekeeper, "open", true, None).await?;
    let identity_token = issuer.token(&format!("http://{}", current.plain.nodes[0].http))?;
    let nodes = (&open, &current.plain);
    rows.extend(with_tokens(effort, scratch, nodes, &paths, &identity_token)?);
    Ok(rows)
}

impl Release {
    /// Also copies its index files to `root`.
    async fn side(
        &self,
        name: &'static str,
        paths: &[String],
        root: &Path,
    ) -> anyhow::Result<Side> {
        Ok(Side {
            name,
            http: self.plain.nodes[0].http,
            https: self.secure.nodes[0].http,
            etags: copy_files(&self.plain, paths, root).await?,
            tls_ratio_min: 1.0,
            unchanged_ratio_min: 1.0,
        })
    }
}

fn nginx_side(nginx: &Nginx, paths: &[String]) -> anyhow::Result<Side> {
    let etags = paths.iter().map(|path| nginx.etag(path));
    Ok(Side {
        name: "nginx",
        http: nginx.http,
        https: nginx.https,
        etags: etags.collect::<anyhow::Result<_>>()?,
        tls_ratio_min: 1.4,
        unchanged_ratio_min: 0.9,
    })
}

fn reads(
    effort: &Effort,
    scratch: &Path,
    sides: &[Side],
    paths: &[String],
) -> anyhow::Result<Vec<Row>> {
    let (_, span) = effort.short_rounds();
    let http1 = |side: &Side, is_conditional: bool| {
        let one = |(path, etag): (&String, &String)| {
            let condition = is_conditional.then_some(("if-none-match", etag.as_str()));
            RepeatedRequest::with_token(path, condition.as_slice())
        };
        let asked: Vec<_> = paths.iter().zip(&side.etags).map(one).collect();
        wrk(side.http, &asked, CONNECTIONS, span, LOAD, scratch).map(|read| read.rate)
    };
    let http2 = |side: &Side| h2load(side.https, paths, token().as_str(), span, LOAD, scratch);

    let mut rows =
        compare(effort, "index GET, 200, HTTP/1.1", sides, |_| 1.0, |side| http1(side, false))?;
    rows.extend(compare(
        effort,
        UNCHANGED,
        sides,
        |side| side.unchanged_ratio_min,
        |side| http1(side, true),
    )?);
    rows.extend(compare(
        effort,
        "index GET, 200, TLS and HTTP/2",
        sides,
        |side| side.tls_ratio_min,
        http2,
    )?);
    Ok(rows)
}

/// Measures all sides in each round, and compares the first with each of the others.
fn compare(
    effort: &Effort,
    what: &str,
    sides: &[Side],
    ratio_min: fn(&Side) -> f64,
    rate: impl Fn(&Side) -> anyhow::Result<f64>,
) -> anyhow::Result<Vec<Row>> {
    let round = |_| sides.iter().map(&rate).collect();
    let rounds: Vec<Vec<f64>> =
        (0..effort.short_rounds().0).map(round).collect::<anyhow::Result<_>>()?;
    let row = |(place, side): (usize, &Side)| {
        let pairs: Vec<_> = rounds.iter().map(|rates| (rates[0], rates[place])).collect();
        let demand = Demand::AtLeast(ratio_min(side));
        Row::paired(what, "/s", side.name, &pairs, demand)
    };
    Ok(sides.iter().enumerate().skip(1).map(row).collect())
}

/// Reads from the node `closed` need a token, and those from `open` do not.
fn with_tokens(
    effort: &Effort,
    scratch: &Path,
    (open, closed): (&Nodes, &Nodes),
    paths: &[String],
    identity_token: &str,
) -> anyhow::Result<Vec<Row>> {
    let rate = |nodes: &Nodes, headers: &[(&'static str, &str)], span| {
        read_rate(nodes.nodes[0].http, paths, headers, span, scratch)
    };
    let compare = |secret: &str| {
        effort.compare_rates(
            |span| rate(closed, &[("authorization", secret)], span),
            |span| rate(open, &[], span),
        )
    };
    let (tokens, identity_tokens) = (compare(token().as_str())?, compare(identity_token)?);
    Ok(vec![
        Row::paired(
            "index GET with a token, 200",
            "/s",
            "without one",
            &tokens,
            Demand::AtLeast(0.9),
        ),
        Row::paired(
            "index GET with an OIDC token, 200",
            "/s",
            "without one",
            &identity_tokens,
            Demand::AtLeast(0.9),
        ),
    ])
}

/// Stores the node's answers as files for nginx. Returns the node's ETags.
async fn copy_files(nodes: &Nodes, paths: &[String], root: &Path) -> anyhow::Result<Vec<String>> {
    let mut client = nodes.client(0).await?;
    let mut etags = Vec::new();
    for path in paths {
        let (head, body) = client.send(Method::GET, path, bytes::Bytes::new()).await?;
        ensure!(head.status == 200, "{path}: {}", head.status);
        let file = root.join(path.trim_start_matches('/'));
        std::fs::create_dir_all(file.parent().context("it has a directory")?)?;
        std::fs::write(file, &body)?;
        let etag = head.headers.get("etag").context("an index file has an ETag")?;
        etags.push(etag.to_str()?.to_owned());
    }
    Ok(etags)
}
