//! Measures changes on three nodes, compared with three members of etcd. Both have the same number of clients, and etcd stores
//! values of the size of an event.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fastrand::Rng;
use futures::future::try_join_all;
use http::Method;

use super::Effort;
use super::client::Connection;
use super::etcd::{Etcd, EtcdClient};
use super::journal::Journaled;
use super::load::{percentile, rate, read_paced};
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::package::frame;
use cratekeeper_bench::synthetic::{Synthetic, VERSIONS_MOST, noise};

const CRATES: usize = 300;
const CLIENTS: usize = 64;
pub(crate) const CHANGES: &str = "yank or unyank, three nodes, 64 clients";
const PUBLISHERS: usize = 64;
const PUBLISHED_BYTES: usize = 10 * 1024;
/// Size of a yank in the log.
const VALUE_BYTES: usize = 160;
const READERS: usize = 8;
const READ_EVERY: Duration = Duration::from_millis(4);
const PUBLISH_EVERY: Duration = Duration::from_millis(50);
/// On a disk with a journal, a node is faster as soon as it reuses the files of its log.
const WARM_UP: Duration = Duration::from_secs(10);
/// Number of publishes from which the duration of one is measured.
const TIMED: usize = 30;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let synthetic = Synthetic::write(&scratch.join("backup"), CRATES)?;
    let setup = Setup { nodes: 3, backup: Some(&synthetic.backup), ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let mut rows = small_changes(effort, scratch, &nodes, &[1, 256], "").await?;
    rows.push(publishes(effort, &nodes, "").await?);
    rows.push(into_many_versions(effort, &nodes).await?);
    rows.push(reads_meanwhile(effort, &nodes).await?);
    drop(nodes);
    rows.extend(with_a_journal(effort, scratch, &setup).await?);
    Ok(rows)
}

/// Compares the changes of 64 clients with etcd, and with the previous release if there is one.
pub(crate) async fn measure_changes(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let synthetic = Synthetic::write(&scratch.join("backup"), CRATES)?;
    let setup = Setup { nodes: 3, backup: Some(&synthetic.backup), ..Setup::default() };
    let current = Nodes::start(&effort.cratekeeper, &scratch.join("current"), &setup).await?;
    let previous = match &effort.previous {
        Some(binary) => Some(Nodes::start(binary, &scratch.join("previous"), &setup).await?),
        None => None,
    };
    let etcd = Etcd::start(scratch, &current.tls).await?;

    // Meanwhile, the nodes check the files of the restored events.
    for nodes in previous.iter().chain([&current]) {
        rate(yankers(nodes, CLIENTS).await?, effort.span, yank).await?;
    }
    rate(putters(&etcd, CLIENTS).await?, effort.span, put).await?;

    let (count, span) = effort.short_rounds();
    let yanks = async |nodes: &Nodes| rate(yankers(nodes, CLIENTS).await?, span, yank).await;
    let (mut with_etcd, mut with_previous) = (Vec::new(), Vec::new());
    for _ in 0..count {
        let puts = rate(putters(&etcd, CLIENTS).await?, span, put).await?;
        let ours = yanks(&current).await?;
        with_etcd.push((ours, puts));
        if let Some(nodes) = &previous {
            with_previous.push((ours, yanks(nodes).await?));
        }
    }

    let row = |baseline, rounds: &[_], least| {
        Row::paired(CHANGES, "/s", baseline, rounds, Demand::AtLeast(least))
    };
    let mut rows = vec![row("etcd put", &with_etcd, 0.9)];
    if let Some(older) = &previous {
        rows.push(row("previous release", &with_previous, 1.0));
        rows.push(compare_publishes(effort, &current, older).await?);
    }
    Ok(rows)
}

async fn compare_publishes(
    effort: &Effort,
    current: &Nodes,
    previous: &Nodes,
) -> anyhow::Result<Row> {
    let ((count, span), mut rounds) = (effort.short_rounds(), Vec::new());
    let publishes = async |nodes: &Nodes, round| {
        let clients = publishers(PUBLISHERS, round, async |number| nodes.client(number).await);
        rate(clients.await?, span, publish).await
    };
    for round in 0..count {
        rounds.push((publishes(current, round).await?, publishes(previous, round).await?));
    }

    let what = "publish of 10 KiB, three nodes, 64 clients";
    Ok(Row::paired(what, "/s", "previous release", &rounds, Demand::Nothing))
}

/// Measures changes and publishes on a disk with a journal.
async fn with_a_journal(
    effort: &Effort,
    scratch: &Path,
    setup: &Setup<'_>,
) -> anyhow::Result<Vec<Row>> {
    let Some(disk) = Journaled::mount(scratch)? else {
        return Ok(Vec::new());
    };
    let nodes = Nodes::start(&effort.cratekeeper, &disk.path().join("nodes"), setup).await?;
    rate(yankers(&nodes, 1).await?, WARM_UP, yank).await?;
    let place = " on a disk with a journal";
    let mut rows = small_changes(effort, disk.path(), &nodes, &[1, CLIENTS], place).await?;
    rows.push(publishes(effort, &nodes, place).await?);
    Ok(rows)
}

/// Alternately yanks and unyanks a version. Each call creates one event.
struct Yanker {
    connection: Connection,
    name: String,
}

async fn yank(client: &mut Yanker, nth: u64) -> anyhow::Result<()> {
    let (method, act) = match nth % 2 {
        0 => (Method::DELETE, "yank"),
        _ => (Method::PUT, "unyank"),
    };
    let path = format!("/api/v1/crates/{}/0.0.1/{act}", client.name);
    client.connection.ok(method, &path, Bytes::new()).await?;
    Ok(())
}

struct Putter {
    client: EtcdClient,
    key: Bytes,
    value: Bytes,
}

async fn put(putter: &mut Putter, _nth: u64) -> anyhow::Result<()> {
    putter.client.put(putter.key.clone(), putter.value.clone()).await
}

async fn putters(etcd: &Etcd, count: usize) -> anyhow::Result<Vec<Putter>> {
    let (mut putters, mut rng) = (Vec::new(), Rng::with_seed(1));
    for number in 0..count {
        putters.push(Putter {
            client: etcd.client(number).await?,
            key: format!("crates/{number:026}").into(),
            value: noise(&mut rng, VALUE_BYTES),
        });
    }
    Ok(putters)
}

async fn yankers(nodes: &Nodes, count: usize) -> anyhow::Result<Vec<Yanker>> {
    let open = (0..count).map(async |number| {
        let mut yanker =
            Yanker { connection: nodes.client(number).await?, name: Synthetic::name(number) };
        // Start from a known state, because the last round may have ended after either call.
        yank(&mut yanker, 1).await?;
        anyhow::Ok(yanker)
    });
    try_join_all(open).await
}

async fn small_changes(
    effort: &Effort,
    scratch: &Path,
    nodes: &Nodes,
    clients: &[usize],
    place: &str,
) -> anyhow::Result<Vec<Row>> {
    let etcd = Etcd::start(scratch, &nodes.tls).await?;
    let ((count, span), mut rows) = (effort.short_rounds(), Vec::new());
    for &clients in clients {
        let mut rounds = Vec::new();
        for _ in 0..count {
            let ours = rate(yankers(nodes, clients).await?, span, yank).await?;
            let theirs = rate(putters(&etcd, clients).await?, span, put).await?;
            rounds.push((ours, theirs));
        }
        let plural = if clients == 1 { "client" } else { "clients" };
        rows.push(Row::paired(
            format!("yank or unyank, three nodes{place}, {clients} {plural}"),
            "/s",
            "etcd put",
            &rounds,
            Demand::Nothing,
        ));
    }
    Ok(rows)
}

pub(crate) struct Publisher {
    connection: Connection,
    name: String,
    round: usize,
}

pub(crate) async fn publish(publisher: &mut Publisher, nth: u64) -> anyhow::Result<()> {
    let version = format!("{}.{nth}.0", publisher.round);
    let body = frame(&publisher.name, &version, PUBLISHED_BYTES)?;
    publisher.connection.ok(Method::PUT, "/api/v1/crates/new", body).await?;
    Ok(())
}

pub(crate) async fn publishers(
    count: usize,
    round: usize,
    client: impl AsyncFn(usize) -> anyhow::Result<Connection>,
) -> anyhow::Result<Vec<Publisher>> {
    let open = (0..count).map(async |number| {
        anyhow::Ok(Publisher {
            connection: client(number).await?,
            name: format!("published-{round}-{number}"),
            round,
        })
    });
    try_join_all(open).await
}

async fn publishes(effort: &Effort, nodes: &Nodes, place: &str) -> anyhow::Result<Row> {
    let ((count, span), mut rounds) = (effort.short_rounds(), Vec::new());
    for round in 0..count {
        let clients =
            publishers(PUBLISHERS, round, async |number| nodes.client(number).await).await?;
        let ours = rate(clients, span, publish).await?;
        rounds.push((ours, rate(yankers(nodes, PUBLISHERS).await?, span, yank).await?));
    }
    let what = format!("publish of 10 KiB, three nodes{place}, 64 clients");
    Ok(Row::paired(what, "/s", "yank or unyank, 64 clients", &rounds, Demand::Nothing))
}

/// The median duration of a publish, in milliseconds.
async fn time_publishes(
    connection: &mut Connection,
    mut next: impl FnMut(usize) -> (String, String),
) -> anyhow::Result<f64> {
    let mut took = Vec::new();
    for nth in 0..TIMED {
        let (name, version) = next(nth);
        let body = frame(&name, &version, PUBLISHED_BYTES)?;
        let began = Instant::now();
        connection.ok(Method::PUT, "/api/v1/crates/new", body).await?;
        took.push(began.elapsed());
    }
    Ok(percentile(took, 50))
}

async fn into_many_versions(effort: &Effort, nodes: &Nodes) -> anyhow::Result<Row> {
    let mut connection = nodes.client(0).await?;
    let mut rounds = Vec::new();
    for round in 0..effort.rounds {
        let many = time_publishes(&mut connection, |nth| {
            (Synthetic::name(0), format!("900.{round}.{nth}"))
        })
        .await?;
        let first = time_publishes(&mut connection, |nth| {
            (format!("first-{round}-{nth}"), "1.0.0".to_owned())
        })
        .await?;
        rounds.push((many, first));
    }
    Ok(Row::paired(
        format!("publish into a crate with {VERSIONS_MOST} versions"),
        "ms",
        "first publish of a crate",
        &rounds,
        Demand::AtMost(2.0),
    ))
}

async fn reads_meanwhile(effort: &Effort, nodes: &Nodes) -> anyhow::Result<Row> {
    let paths = Arc::new((1..CRATES).map(Synthetic::path).collect::<Vec<_>>());
    let readers = async || -> anyhow::Result<f64> {
        let open = (0..READERS).map(|reader| nodes.client(reader));
        let connections = try_join_all(open).await?;
        let took = read_paced(connections, paths.clone(), READ_EVERY, effort.span).await?;
        Ok(percentile(took, 99))
    };
    let mut rounds = Vec::new();
    for round in 0..effort.rounds {
        let mut publisher =
            Publisher { connection: nodes.client(0).await?, name: "steady".to_owned(), round };
        let publishing = tokio::spawn(async move {
            let mut ticks = tokio::time::interval(PUBLISH_EVERY);
            for nth in 0.. {
                ticks.tick().await;
                publish(&mut publisher, nth).await?;
            }
            anyhow::Ok(())
        });
        let busy = readers().await;
        publishing.abort();
        let _ = publishing.await;
        rounds.push((busy?, readers().await?));
    }
    Ok(Row::paired(
        "index GET, p99 latency while three nodes take 20 publishes a second",
        "ms",
        "idle",
        &rounds,
        Demand::AtMost(2.0),
    ))
}
