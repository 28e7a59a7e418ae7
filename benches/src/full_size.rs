//! Measures one node with a registry as large as the public one: starting, reading, snapshots, joining, rebuilding.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::Context;
use bytes::Bytes;
use fastrand::Rng;
use http::Method;

use super::Effort;
use super::load::{CONNECTIONS, LOAD, RepeatedRequest, SERVER, wrk};
use super::node::{Nodes, Setup};
use super::process::{disk_usage, output, pinned};
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::Synthetic;

const SMALL: usize = 100;
/// Number of requests to the full-size registry. They are drawn once.
const REQUESTS: usize = 20_000;
const MIB: f64 = 1024.0 * 1024.0;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::Builder::new().prefix("full-size").tempdir()?;
    let scratch = scratch.path();
    let full = Synthetic::write(&scratch.join("backup"), effort.full_size_crates)?;
    let of = format!("{} crates, {} versions", full.crates, full.versions);
    let setup = Setup { nodes: 1, backup: Some(&full.backup), ..Setup::default() };
    let mut rows = Vec::new();
    let began = Instant::now();
    let mut nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let seconds = began.elapsed().as_secs_f64();
    #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
    let events = full.events as f64;
    rows.push(Row::alone(
        format!("bootstrap from a backup ({of})"),
        " events/s",
        &[events / seconds],
        Demand::Nothing,
    ));
    rows.extend(starting(effort, &mut nodes, &full).await?);
    rows.extend(reading(effort, scratch, &nodes, &full).await?);
    rows.push(snapshot(effort, &nodes).await?);
    rows.push(joining(effort, scratch, &nodes).await?);
    rows.push(rebuilding(effort, &mut nodes)?);
    Ok(rows)
}

async fn starting(
    effort: &Effort,
    nodes: &mut Nodes,
    full: &Synthetic,
) -> anyhow::Result<Vec<Row>> {
    let mut took = Vec::new();
    for _ in 0..effort.rounds {
        nodes.nodes[0].kill();
        nodes.nodes[0].start()?;
        took.push(nodes.nodes[0].ready().await?.as_secs_f64());
    }
    let disk = disk_usage(&nodes.nodes[0].data.join("state"))?;
    Ok(vec![
        Row::alone("full size: start to ready", " s", &took, Demand::Nothing),
        Row::alone(
            format!("full size: disk, of {:.0} MiB of index files", full.index_bytes / MIB),
            " ×",
            &[disk / full.index_bytes],
            Demand::AtMost(3.0),
        ),
    ])
}

async fn reading(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    full: &Synthetic,
) -> anyhow::Result<Vec<Row>> {
    let small = Synthetic::write(&scratch.join("small"), SMALL)?;
    let setup = Setup { nodes: 1, backup: Some(&small.backup), cpus: SERVER, ..Setup::default() };
    let small = Nodes::start(&effort.cratekeeper, &scratch.join("small-node"), &setup).await?;
    pin(nodes)?;
    let mut rng = Rng::with_seed(2);
    // Neither registry is asked for its largest file. With only a hundred crates, that file would dominate the result.
    let ask = |number: usize| RepeatedRequest::with_token(&Synthetic::path(number), &[]);
    let of_full: Vec<RepeatedRequest> =
        (0..REQUESTS).map(|_| ask(popular(full.crates, &mut rng))).collect();
    let of_small: Vec<RepeatedRequest> = (1..SMALL).map(ask).collect();
    let ask_both = |span| {
        let ask = |nodes: &Nodes, asked: &[RepeatedRequest]| {
            let http = nodes.nodes[0].http;
            wrk(http, asked, CONNECTIONS, span, LOAD, scratch)
        };
        anyhow::Ok((ask(nodes, &of_full)?, ask(&small, &of_small)?))
    };
    // Warm up: a registry in use has answered requests before.
    ask_both(effort.span)?;
    let (rounds, span) = effort.short_rounds();
    let (mut rates, mut p99) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        let (ours, theirs) = ask_both(span)?;
        rates.push((ours.rate, theirs.rate));
        p99.push((ours.p99.as_secs_f64() * 1e3, theirs.p99.as_secs_f64() * 1e3));
    }
    let (resident, _) = nodes.nodes[0].process()?.memory()?;
    Ok(vec![
        Row::paired("full size: index GET", "/s", "100 crates", &rates, Demand::AtLeast(0.9)),
        Row::paired(
            "full size: index GET, p99 latency",
            "ms",
            "100 crates",
            &p99,
            Demand::AtMost(1.5),
        ),
        Row::alone(
            "full size: resident memory after it",
            " MiB",
            &[resident / MIB],
            Demand::AtMost(512.0),
        ),
    ])
}

/// Draws a crate other than the first, with the popularity that builds show. The nth most popular crate is requested 1/n as often
/// as the most popular one (Zipf's law).
fn popular(crates: usize, rng: &mut Rng) -> usize {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        clippy::cast_sign_loss,
        reason = "between 1 and the number of crates"
    )]
    let drawn = (crates as f64).powf(rng.f64()) as usize;
    drawn.clamp(1, crates - 1)
}

/// Restricts a running node to the processor of the servers.
fn pin(nodes: &Nodes) -> anyhow::Result<()> {
    let id = nodes.nodes[0].process()?.id().to_string();
    output(Command::new("taskset").args(["-a", "-c", "-p", "0", &id]))?;
    Ok(())
}

async fn snapshot(effort: &Effort, nodes: &Nodes) -> anyhow::Result<Row> {
    let id = nodes.nodes[0].process()?.id().to_string();
    output(Command::new("taskset").args(["-a", "-c", "-p", "0,1", &id]))?;
    let mut client = nodes.client(0).await?;
    let mut took = Vec::new();
    for round in 0..effort.rounds {
        let act = ["yank", "unyank"][round % 2];
        let method = [Method::DELETE, Method::PUT][round % 2].clone();
        let path = format!("/api/v1/crates/{}/0.0.1/{act}", Synthetic::name(1));
        client.ok(method, &path, Bytes::new()).await?;
        let began = Instant::now();
        client.ok(Method::POST, "/api/v1/cluster/snapshot", Bytes::new()).await?;
        took.push(began.elapsed().as_secs_f64());
    }
    Ok(Row::alone("full size: snapshot", " s", &took, Demand::Nothing))
}

/// Measures how long an empty node takes to become a member, compared with copying the same files on the same disk.
async fn joining(effort: &Effort, scratch: &Path, nodes: &Nodes) -> anyhow::Result<Row> {
    let mut rounds = Vec::new();
    let state = nodes.nodes[0].data.join("state");
    let bytes = disk_usage(&state)?;
    for round in 0..effort.rounds.min(3) {
        let joined = nodes.join(&effort.cratekeeper, &format!("joining-{round}")).await?;
        let copy = scratch.join("copy");
        let began = Instant::now();
        output(Command::new("cp").arg("-r").arg(&state).arg(&copy))?;
        output(Command::new("sync").arg("-f").arg(&copy))?;
        let copied = began.elapsed().as_secs_f64();
        std::fs::remove_dir_all(&copy)?;
        rounds.push((bytes / MIB / joined, bytes / MIB / copied));
    }
    Ok(Row::paired(
        "full size: a fresh node joins",
        "MiB/s",
        "copying its files",
        &rounds,
        Demand::Nothing,
    ))
}

fn rebuilding(effort: &Effort, nodes: &mut Nodes) -> anyhow::Result<Row> {
    nodes.nodes[0].kill();
    let mut command = pinned(&effort.cratekeeper, SERVER);
    command
        .args(["--output", "json", "rebuild", "--verify", "--data-dir"])
        .arg(&nodes.nodes[0].data);
    let began = Instant::now();
    let text = output(&mut command)?;
    let seconds = began.elapsed().as_secs_f64();
    let told: serde_json::Value = serde_json::from_str(&text)?;
    let events = told["events"].as_f64().context("rebuild says how many events there are")?;
    Ok(Row::alone(
        "full size: rebuild and compare, one core",
        " events/s",
        &[events / seconds],
        Demand::Nothing,
    ))
}
