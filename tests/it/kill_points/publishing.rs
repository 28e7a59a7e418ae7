//! Kill points of a publish, of a snapshot that is created at the same time, and of a node that stops.

use cratekeeper_tests::{Client, Cluster, Setup, Workload, assert_nothing_lost};
use reqwest::Method;

use super::{ends_at, report_points};

pub(super) const GROUPS: &[&[&str]] = &[ANYWHERE, LEADER, FOLLOWER, STOPPING];

/// Points that any node passes. Every second one is tested on the leader.
const ANYWHERE: &[&str] = &[
    "body-spooled",
    "tarball-before-put",
    "tarball-written",
    "tarball-renamed",
    "tarball-put",
    "publish-before-answer",
    "log-before-write",
    "log-written",
    "log-before-sync",
    "log-synced",
    "log-sync-told",
    "apply-before-write",
    "apply-written",
    "apply-before-answers",
    "snapshot-taken",
    "snapshot-hashed",
    "snapshot-described",
    "snapshot-renamed",
    "snapshot-shelved",
    "purge-before-write",
    "purge-written",
];

const LEADER: &[&str] = &[
    "decided",
    "entry-before-check",
    "entry-checked",
    "committed",
    "visible-everywhere",
    "forward-received",
    "forward-before-reply",
];

const FOLLOWER: &[&str] = &["forward-before-call", "forward-answered"];

const STOPPING: &[&str] =
    &["stop-draining", "stop-stepped-aside", "stop-raft-stopped", "stop-flushed"];

const CLIENTS: usize = 3;
const PUBLISHES_BETWEEN: usize = 10;

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_survives_a_crash_at_any_point() {
    let setup = Setup::nodes(3)
        .balanced()
        .faulty()
        .set("cluster.snapshot_entries", 50)
        .set("cluster.keep_entries", 10);
    let mut cluster = setup.quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, CLIENTS);
    workload.progress(PUBLISHES_BETWEEN).await;
    for (number, point) in ANYWHERE.iter().enumerate() {
        let place = (cluster.leader().await + number % 2) % 3;
        end_and_come_back(&mut cluster, place, point, &workload).await;
    }
    for point in LEADER {
        let place = cluster.leader().await;
        end_and_come_back(&mut cluster, place, point, &workload).await;
    }
    for point in FOLLOWER {
        let place = (cluster.leader().await + 1) % 3;
        end_and_come_back(&mut cluster, place, point, &workload).await;
    }
    for point in STOPPING {
        let place = cluster.leader().await;
        cluster.nodes[place].abort_at(point).await;
        cluster.nodes[place].process().signal("TERM");
        come_back(&mut cluster, place, point, &workload).await;
    }
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
    report_points("of a publish", GROUPS);
}

async fn end_and_come_back(cluster: &mut Cluster, place: usize, point: &str, workload: &Workload) {
    cluster.nodes[place].abort_at(point).await;
    come_back(cluster, place, point, workload).await;
}

/// Requests snapshots one after the other, as an operator may. Each snapshot purges as much of the log as it can. Never returns.
async fn snapshots(client: Client) {
    loop {
        let path = "/api/v1/cluster/snapshot";
        let _ = client.try_send(Method::POST, path, None, &[]).await;
    }
}

async fn come_back(cluster: &mut Cluster, place: usize, point: &str, workload: &Workload) {
    let client = cluster.admin_at(place);
    let ends = ends_at(&mut cluster.nodes[place], point);
    if point.starts_with("purge-") {
        // Without these requests, a node purges only after thousands of entries.
        tokio::select! {
            () = snapshots(client) => {}
            () = ends => {}
        }
    } else {
        ends.await;
    }
    cluster.nodes[place].start_and_wait().await;
    workload.progress(PUBLISHES_BETWEEN).await;
}
