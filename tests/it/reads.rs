//! Reads while something else happens. Other tests read continuously, and expect that no read fails.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_tests::{Client, NO_TOKEN, Package, Setup, wait_for};
use futures::future::join_all;
use tokio::sync::watch;
use tokio::task::JoinHandle;

const CLIENTS: usize = 4;

/// Clients that read until [`Reads::finish`].
pub(crate) struct Reads {
    stop: Arc<AtomicBool>,
    done: watch::Sender<usize>,
    clients: Vec<JoinHandle<usize>>,
}

impl Reads {
    /// Starts clients that request `path` repeatedly. Any status except 200 counts as a failure.
    pub(crate) fn with_token(url: &str, path: &str, token: &str) -> Reads {
        let stop = Arc::new(AtomicBool::new(false));
        let done = watch::Sender::new(0);
        let clients = (0..CLIENTS).map(|_| {
            let client = Client::new(url, token);
            tokio::spawn(read(client, path.to_owned(), stop.clone(), done.clone()))
        });
        Reads { clients: clients.collect(), stop, done }
    }

    /// Waits until `more` further reads are done.
    pub(crate) async fn progress(&self, more: usize) {
        let mut done = self.done.subscribe();
        let goal = *done.borrow() + more;
        let reached =
            tokio::time::timeout(Duration::from_secs(60), done.wait_for(|done| *done >= goal));
        assert!(reached.await.is_ok(), "no {more} further reads in a minute");
    }

    /// Stops the clients and returns the number of failed reads.
    pub(crate) async fn finish(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        let mut failed = 0;
        for client in self.clients {
            failed += client.await.expect("a client only counts");
        }
        failed
    }
}

async fn read(
    client: Client,
    path: String,
    stop: Arc<AtomicBool>,
    done: watch::Sender<usize>,
) -> usize {
    let mut failed = 0;
    while !stop.load(Ordering::Relaxed) {
        let answer = client.try_send(reqwest::Method::GET, &path, None, &[]).await;
        failed += usize::from(!answer.is_ok_and(|answer| answer.status == 200));
        done.send_modify(|done| *done += 1);
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    failed
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_follower_serves_no_stale_index() {
    // The check of a token would also wait until the node has caught up.
    let cluster = Setup::nodes(3).public().faulty().start().await;
    let leader = cluster.leader().await;
    let (publisher, follower) = (cluster.admin_at(leader), &cluster.nodes[(leader + 1) % 3]);
    publisher.publish(&Package::new("leased", "1.0.0")).await.expect_ok("a publish");

    // Otherwise, it could apply the entry before it sees the read.
    follower.hold_up("apply-before-write=sleep(500)").await;
    follower.process().signal("STOP");
    publisher.publish(&Package::new("leased", "2.0.0")).await.expect_ok("a publish without it");
    follower.process().signal("CONT");

    let reader = follower.client(NO_TOKEN);
    let lines = wait_for("it serves the file", async || reader.try_index_lines("leased").await);
    assert_eq!(lines.await.len(), 2, "its first answer lacks an acknowledged version");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_shows_acknowledged_crates_while_leadership_moves() {
    let cluster = Setup::nodes(3).start().await;
    let moved = AtomicBool::new(false);
    let moving = async {
        for _ in 0..8 {
            cluster.cli("cluster transfer-leader").ok().await;
        }
        moved.store(true, Ordering::Relaxed);
    };
    let publishing = async {
        for number in 0.. {
            let name = format!("moving-{number}");
            let publisher = cluster.admin_at(number % 3);
            let published = publisher.publish(&Package::new(&name, "1.0.0")).await;
            published.expect_ok("a publish");
            let path = format!("/index/mo/vi/{name}");
            let reads = (0..3).map(|place| {
                let (client, path) = (cluster.admin_at(place), &path);
                async move { client.get(path).await.status }
            });
            assert_eq!(join_all(reads).await, [200; 3], "{name}");
            if moved.load(Ordering::Relaxed) {
                return;
            }
        }
    };
    tokio::join!(moving, publishing);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_shows_acknowledged_crates_from_its_start_until_it_stops() {
    let mut cluster = Setup::nodes(3).start().await;
    let (publisher, reader) = (cluster.admin_at(0), cluster.admin_at(2));
    let restarted = AtomicBool::new(false);
    let restarting = async {
        for _ in 0..4 {
            cluster.nodes[2].stop().await;
            cluster.nodes[2].start_and_wait().await;
        }
        restarted.store(true, Ordering::Relaxed);
    };
    let publishing = async {
        for number in 0.. {
            let name = format!("restarting-{number}");
            let published = publisher.publish(&Package::new(&name, "1.0.0")).await;
            published.expect_ok("a publish");
            let path = format!("/index/re/st/{name}");
            let read = reader.try_send(reqwest::Method::GET, &path, None, &[]);
            if let Ok(read) = read.await {
                assert!([200, 503].contains(&read.status), "{name}: {}", read.text());
            }
            if restarted.load(Ordering::Relaxed) {
                return;
            }
        }
    };
    tokio::join!(restarting, publishing);
}
