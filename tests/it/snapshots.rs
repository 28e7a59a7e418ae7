//! A node that was down too long catches up with a snapshot. If it is killed during the transfer, no manual repair is needed.

use std::path::Path;
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Cluster, Node, Setup, Workload, amount, assert_nothing_lost, bytes_below, figure, wait_until,
};

fn setup() -> Setup {
    Setup::nodes(3).set("cluster.snapshot_entries", 50).set("cluster.keep_entries", 10)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_catches_up_with_a_snapshot() {
    let mut cluster = setup().start().await;
    // Without a balancer, clients use the first node.
    let away = if cluster.leader().await == 1 { 2 } else { 1 };
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    workload.progress(20).await;
    let seen = cluster.applied(away).await;
    cluster.nodes[away].kill();
    workload.progress(200).await;
    let acknowledged = workload.finish().await;
    cluster.purge_beyond(seen).await;

    let leader = cluster.leader().await;
    let snapshots = cluster.nodes[leader].directory.join("snapshots");
    figure("snapshot on disk, KiB", bytes_below(&snapshots) >> 10);
    let begin = Instant::now();
    cluster.nodes[away].start_and_wait().await;
    figure("from start to ready by snapshot, ms", begin.elapsed().as_millis());
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_receives_a_snapshot_does_not_blame_the_network() {
    let slow = setup().balanced().set("peer.snapshot_bytes_per_second", 65_536);
    let mut cluster = slow.start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let away = a_follower(&cluster).await;
    let seen = cluster.applied(away).await;
    cluster.nodes[away].kill();
    let workload = Workload::start(&publisher, 4);
    workload.progress(60).await;
    workload.finish().await;
    cluster.purge_beyond(seen).await;

    let node = &mut cluster.nodes[away];
    node.start();
    node.wait_alive().await;
    wait_until("it is ready", async || {
        let receives = !names_in(&node.directory.join("incoming")).is_empty();
        let answer = node.ops_client().get("/readyz").await;
        let reason = answer.text();
        let blames = reason.contains("the leader has not reached this node");
        assert!(!(receives && blames), "{reason}");
        answer.status == 200
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_killed_while_it_receives_a_snapshot_starts_cleanly() {
    let mut cluster = setup().balanced().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    let away = a_follower(&cluster).await;
    for round in 0..amount(2, 6) {
        let seen = cluster.applied(away).await;
        cluster.nodes[away].kill();
        workload.progress(150).await;
        cluster.purge_beyond(seen).await;
        kill_in_the_middle(&mut cluster.nodes[away], round % 2 == 0);
        cluster.nodes[away].start_and_wait().await;
        workload.progress(10).await;
    }
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// Starts the node and kills it as soon as parts of a snapshot arrive or, with `late`, as soon as a snapshot is installed.
fn kill_in_the_middle(node: &mut Node, late: bool) {
    let incoming = node.directory.join("incoming");
    let generations = node.directory.join("state");
    let (pieces, places) = (names_in(&incoming), names_in(&generations));
    node.start();
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        let receiving = names_in(&incoming) != pieces;
        let installing = names_in(&generations) != places;
        if installing || (receiving && !late) {
            break;
        }
        assert!(Instant::now() < deadline, "no snapshot arrives");
        std::thread::yield_now();
    }
    node.kill();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_killed_while_it_builds_a_snapshot_starts_cleanly() {
    let mut cluster = setup().balanced().quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    for _ in 0..amount(2, 4) {
        workload.progress(30).await;
        let leader = cluster.leader().await;
        let snapshots = cluster.nodes[leader].directory.join("snapshots");
        let before = names_in(&snapshots);
        let deadline = Instant::now() + Duration::from_secs(30);
        // A snapshot is due every 50 entries, so the workload soon causes the next one.
        while names_in(&snapshots) == before && Instant::now() < deadline {
            tokio::task::yield_now().await;
        }
        cluster.nodes[leader].kill();
        cluster.nodes[leader].start_and_wait().await;
    }
    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

async fn a_follower(cluster: &Cluster) -> usize {
    (cluster.leader().await + 1) % cluster.nodes.len()
}

fn names_in(directory: &Path) -> Vec<std::ffi::OsString> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.file_name()).collect();
    names.sort();
    names
}
