//! Compares a full mirror of public npm packages with a static file server and with Verdaccio. Both mirrors get their packages from that server.

mod project;
mod public_copy;
mod verdaccio;

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::Effort;
use super::load::{RepeatedRequest, wrk};
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::process::output;
use super::report::{Demand, Row};
use project::Project;
use public_copy::PublicCopy;
use verdaccio::Verdaccio;

const CONNECTIONS: usize = 16;
const MIB: f64 = 1024.0 * 1024.0;
/// What npm sends for a document during an installation.
const HEADERS: [(&str, &str); 3] =
    [("accept", "application/json"), ("accept-encoding", "gzip"), ("npm-command", "install")];

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let copy = PublicCopy::get()?;
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let root = scratch.join("root");
    let nginx = Nginx::start(scratch, &root, &Certificate::write(scratch)?, None, None).await?;
    let public = format!("http://{}/npm/", nginx.http);
    let names = copy.lay_out(&root, nginx.http)?;
    let upstreams = format!("[npm]\nformat = 'npm'\nindex = '{public}'\n");
    let setup = Setup {
        nodes: 1,
        formats: &["npm"],
        upstreams: Some(toml::from_str(&upstreams)?),
        is_public: true,
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let node = &nodes.nodes[0];
    let verdaccio = Verdaccio::start(scratch, &public).await?;
    let projects = [
        Project::new(scratch, "ours", format!("http://{}/npm/", node.http))?,
        Project::new(scratch, "static", public)?,
        Project::new(scratch, "other", format!("http://{}/", verdaccio.address))?,
    ];
    // This fills the mirrors.
    for project in &projects {
        project.install()?;
    }
    let (ours, theirs) = (node.process()?.memory()?.0, verdaccio.process.memory()?.0);
    let what = format!("memory after installing from {} npm packages", names.len());
    let memory = [(ours / MIB, theirs / MIB)];
    let mut rows = vec![
        Row::alone(&what, " MiB", &[ours / MIB], Demand::AtMost(240.0)),
        Row::paired(what, "MiB", "Verdaccio", &memory, Demand::Nothing),
    ];
    let install = "`npm install` of a React app, without lock file and cache";
    rows.extend(commands(effort, &projects, install, Project::install, 0.9)?);
    let ci = "`npm ci` of a React app, without cache";
    rows.extend(commands(effort, &projects, ci, Project::ci, 1.05)?);
    let registries = [(node.http, "/npm"), (verdaccio.address, "")];
    rows.extend(lists(effort, scratch, registries, &names)?);
    Ok(rows)
}

/// Measures a command in all projects. Nearly all of the time is npm's own, and it varies. So none of them is always the first.
fn commands(
    effort: &Effort,
    projects: &[Project; 3],
    what: &str,
    seconds: fn(&Project) -> anyhow::Result<f64>,
    ratio_max: f64,
) -> anyhow::Result<[Row; 2]> {
    let (mut with_nginx, mut with_verdaccio) = (Vec::new(), Vec::new());
    for round in 0..2 * effort.rounds - 1 {
        let mut times = [0.0; 3];
        for turn in 0..3 {
            let place = (round + turn) % 3;
            times[place] = seconds(&projects[place])?;
        }
        with_nginx.push((times[0], times[1]));
        with_verdaccio.push((times[0], times[2]));
    }
    Ok([
        Row::paired(what, "s", "nginx", &with_nginx, Demand::AtMost(ratio_max)),
        Row::paired(what, "s", "Verdaccio", &with_verdaccio, Demand::Nothing),
    ])
}

/// Measures documents that have not changed, for clients without them and with them.
fn lists(
    effort: &Effort,
    scratch: &Path,
    registries: [(SocketAddr, &str); 2],
    names: &[String],
) -> anyhow::Result<Vec<Row>> {
    let mut rows = Vec::new();
    for (status, is_conditional) in [(200, false), (304, true)] {
        let requests = |(address, prefix): (SocketAddr, &str)| {
            let paths = names.iter().map(|name| format!("{prefix}/{name}"));
            paths.map(|path| request(address, path, is_conditional)).collect()
        };
        let asked: Vec<Vec<_>> =
            registries.into_iter().map(requests).collect::<anyhow::Result<_>>()?;
        // wrk does not count the slow requests that a round leaves unfinished.
        let rate = |side: usize, span: Duration| {
            anyhow::Ok(
                wrk(registries[side].0, &asked[side], CONNECTIONS, 3 * span, None, scratch)?.rate,
            )
        };
        let rounds = effort.compare_rates(|span| rate(0, span), |span| rate(1, span))?;
        let what = format!("GET of public npm packages, {status}");
        let demand = Demand::AtLeast(10.0);
        rows.push(Row::paired(what, "/s", "Verdaccio", &rounds, demand));
    }
    Ok(rows)
}

fn request(
    address: SocketAddr,
    path: String,
    is_conditional: bool,
) -> anyhow::Result<RepeatedRequest> {
    let mut headers = Vec::from(HEADERS.map(|(name, value)| (name, value.to_owned())));
    if is_conditional {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--fail", "--output", "/dev/null"]);
        for (name, value) in HEADERS {
            curl.args(["--header", &format!("{name}: {value}")]);
        }
        curl.args(["--write-out", "%header{etag}"]);
        let etag = output(curl.arg(format!("http://{address}{path}")))?;
        headers.push(("if-none-match", etag));
    }
    Ok(RepeatedRequest { path, headers })
}
