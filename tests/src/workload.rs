//! Continuous publishing while something else happens. Several clients retry each version until it is acknowledged.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;
use sha2::{Digest, Sha256};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::cargo::Cargo;
use crate::client::Client;
use crate::cluster::Cluster;
use crate::package::Package;
use crate::wait::{wait_for, wait_until};

/// One acknowledged publish.
#[derive(Debug, Clone)]
pub struct Acknowledged {
    pub name: String,
    pub version: String,
    pub checksum: String,
    pub at: Instant,
}

/// Clients that publish until [`Workload::finish`].
pub struct Workload {
    stop: Arc<AtomicBool>,
    count: watch::Sender<usize>,
    clients: Vec<JoinHandle<Vec<Acknowledged>>>,
}

impl Workload {
    pub fn start(publisher: &Client, clients: usize) -> Workload {
        let stop = Arc::new(AtomicBool::new(false));
        let count = watch::Sender::new(0);
        let clients = (0..clients)
            .map(|number| {
                tokio::spawn(work(publisher.clone(), number, stop.clone(), count.clone()))
            })
            .collect();
        Workload { stop, count, clients }
    }

    /// Waits until `more` further publishes have been acknowledged.
    pub async fn progress(&self, more: usize) {
        let goal = *self.count.borrow() + more;
        let what = format!("{more} further publishes");
        wait_until(&what, async || {
            let complains = self.clients.iter().any(JoinHandle::is_finished);
            assert!(!complains, "a client has a complaint");
            *self.count.borrow() >= goal
        })
        .await;
    }

    /// Stops the clients. Returns every acknowledged publish, ordered by time.
    pub async fn finish(self) -> Vec<Acknowledged> {
        self.stop.store(true, Ordering::Relaxed);
        let mut all = Vec::new();
        for client in self.clients {
            all.extend(client.await.expect("a client ends without a complaint"));
        }
        all.sort_by_key(|one| one.at);
        all
    }
}

async fn work(
    publisher: Client,
    number: usize,
    stop: Arc<AtomicBool>,
    count: watch::Sender<usize>,
) -> Vec<Acknowledged> {
    let mut done = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        // Each crate gets several versions, then a new crate begins.
        let name = format!("load-{number}-{}", done.len() / 20);
        let version = format!("1.{}.0", done.len() % 20);
        let package = Package::new(&name, &version);
        let checksum = hex::encode(Sha256::digest(package.tarball()));
        publish_until_acknowledged(&publisher, &package).await;
        done.push(Acknowledged { name, version, checksum, at: Instant::now() });
        count.send_modify(|count| *count += 1);
    }
    done
}

/// Repeats a publish until it is acknowledged. After a 503 or no response, the result is unknown, and the retry settles it. Any other
/// result is an error.
async fn publish_until_acknowledged(publisher: &Client, package: &Package) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        match publisher.try_publish(package.frame()).await {
            Ok(answer) if answer.status == 200 => return,
            Ok(answer) => assert!(
                [502, 503, 504].contains(&answer.status),
                "{} {}: {} {}",
                package.name,
                package.version,
                answer.status,
                answer.text()
            ),
            Err(_) => {}
        }
        assert!(
            Instant::now() < deadline,
            "{} {} is never acknowledged",
            package.name,
            package.version
        );
        tokio::task::yield_now().await;
    }
}

pub fn longest_gap(acknowledged: &[Acknowledged]) -> Duration {
    let times = acknowledged.windows(2).map(|pair| pair[1].at - pair[0].at);
    times.max().unwrap_or_default()
}

/// Checks that every running node has all acknowledged versions in its index with their checksums, and that they can be downloaded.
pub async fn assert_nothing_lost(cluster: &Cluster, acknowledged: &[Acknowledged]) {
    let mut names: Vec<&str> = acknowledged.iter().map(|one| one.name.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    for (place, node) in cluster.nodes.iter().enumerate() {
        if !node.running() {
            continue;
        }
        let client = cluster.admin_at(place);
        for name in &names {
            let expected: BTreeSet<(String, String)> = acknowledged
                .iter()
                .filter(|one| one.name == *name)
                .map(|one| (one.version.clone(), one.checksum.clone()))
                .collect();
            // On a busy machine, a node may still be applying the latest versions.
            let what = format!("{} has {name} {expected:?}", node.name);
            wait_until(&what, async || {
                let Some(lines) = client.try_index_lines(name).await else {
                    return false;
                };
                let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
                let shown = lines.iter().map(|line| (text(&line["vers"]), text(&line["cksum"])));
                expected.is_subset(&shown.collect())
            })
            .await;
        }
    }
    for (place, one) in acknowledged.iter().enumerate().step_by(7) {
        let running: Vec<usize> =
            (0..cluster.nodes.len()).filter(|node| cluster.nodes[*node].running()).collect();
        let client = cluster.admin_at(running[place % running.len()]);
        let answer = wait_for("the node has caught up", async || {
            let answer = client.download(&one.name, &one.version).await;
            (!answer.is_from_lagging_node()).then_some(answer)
        })
        .await;
        assert_eq!(
            hex::encode(Sha256::digest(&answer.expect_ok(&one.name).body)),
            one.checksum,
            "{one:?}"
        );
    }
}

/// Runs real cargo commands one after the other. Each must succeed.
pub struct CargoAtWork {
    stop: Arc<AtomicBool>,
    running: JoinHandle<usize>,
}

impl CargoAtWork {
    pub fn start(cluster: &Cluster) -> CargoAtWork {
        let stop = Arc::new(AtomicBool::new(false));
        let cargo = cluster.cargo("busy");
        let running = tokio::spawn(publish_and_fetch(cargo, stop.clone()));
        CargoAtWork { stop, running }
    }

    /// Only fetches a crate, which is published before the faults begin. Each command must succeed.
    pub async fn fetching(cluster: &Cluster) -> CargoAtWork {
        let package = Package::new("fetched", "1.0.0");
        let published = cluster.admin().publish(&package).await;
        published.expect_ok("a publish before");
        let stop = Arc::new(AtomicBool::new(false));
        let running = tokio::spawn(fetch(cluster.cargo("fetching"), stop.clone()));
        CargoAtWork { stop, running }
    }

    /// Stops the commands and returns how many have run.
    pub async fn finish(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        self.running.await.expect("no cargo command failed")
    }
}

async fn publish_and_fetch(cargo: Cargo, stop: Arc<AtomicBool>) -> usize {
    let mut rounds = 0;
    while !stop.load(Ordering::Relaxed) {
        let version = format!("0.{rounds}.0");
        let library = cargo.library("busy-library", &version, "");
        cargo.ok(&library, &["publish", "--no-verify", "--registry", "mine"]).await;
        let requirement =
            format!("busy-library = {{ version = \"{version}\", registry = \"mine\" }}");
        let user = cargo.library("busy-user", "0.1.0", &requirement);
        cargo.forget();
        cargo.ok(&user, &["update"]).await;
        cargo.ok(&user, &["fetch", "--locked"]).await;
        rounds += 1;
    }
    rounds * 3
}

async fn fetch(cargo: Cargo, stop: Arc<AtomicBool>) -> usize {
    let requirement = "fetched = { version = \"1\", registry = \"mine\" }";
    let user = cargo.library("fetching-user", "0.1.0", requirement);
    let mut commands = 0;
    while !stop.load(Ordering::Relaxed) {
        cargo.forget();
        cargo.ok(&user, &["update"]).await;
        cargo.ok(&user, &["fetch", "--locked"]).await;
        commands += 2;
    }
    commands
}
