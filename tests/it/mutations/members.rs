//! Rules for membership changes and for nodes that return by snapshot. Every volume has its own ID, and a removed node is notified. The
//! remaining nodes keep a majority, and a node that was down becomes a member again.

use std::path::Path;
use std::time::Duration;

use cratekeeper_tests::{
    Cluster, Package, Setup, Workload, assert_nothing_lost, wait_until_within,
};
use futures::FutureExt;
use reqwest::Method;
use serde_json::json;

use super::{Detector, Stage, agree};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a volume that was lost",
        scenario: |stage| volume_lost(stage).boxed_local(),
        mutations: &[("node-id-reused", "not become a member")],
    },
    Detector {
        name: "a removed node that starts again",
        scenario: |stage| removed(stage).boxed_local(),
        mutations: &[("removed-node-may-speak", "ends")],
    },
    Detector {
        name: "removing one of two that are left",
        scenario: |stage| one_too_many(stage).boxed_local(),
        mutations: &[("removal-without-counting", "a publish")],
    },
    Detector {
        name: "a node that comes back by a snapshot made under load",
        scenario: |stage| back_by_snapshot(stage).boxed_local(),
        mutations: &[("snapshot-meta-of-another-moment", "ended")],
    },
    Detector {
        name: "a snapshot that rots while it comes in",
        scenario: |stage| rotten_snapshot(stage).boxed_local(),
        mutations: &[("snapshot-pieces-unchecked", "ended")],
    },
    Detector {
        name: "a snapshot that is outdated when it is finished",
        scenario: |stage| outdated_snapshot(stage).boxed_local(),
        mutations: &[("older-snapshot-replaces-newer", "not become a member")],
    },
];

async fn volume_lost(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let place = (cluster.leader().await + 1) % 3;
    let place = if place == 0 { 2 } else { place };
    replace_volume(&mut cluster, place).await;
    let history = agree(&mut cluster).await;
    let admitted = history.iter().filter(|it| it["type"] == "node_admitted");
    let admitted: Vec<u64> =
        admitted.filter_map(|event| event["content"]["node"].as_u64()).collect();
    assert_eq!(admitted, [1, 2, 3, 4], "every volume has an id of its own");
    let members = ids(&cluster).await;
    assert_eq!(members.len(), 3, "{members:?}");
    assert!(members.contains(&4), "{members:?}");
}

/// Replaces the volume by an empty one. `place` must not be 0, because that node founds a cluster.
async fn replace_volume(cluster: &mut Cluster, place: usize) {
    let others: Vec<String> = (0..3)
        .filter(|other| *other != place)
        .map(|other| cluster.nodes[other].peer.to_string())
        .collect();
    cluster.nodes[place].kill();
    cluster.nodes[place].wipe();
    cluster.nodes[place].set("cluster.peers", others);
    cluster.nodes[place].start();
    let let_in = tokio::time::timeout(Duration::from_secs(20), cluster.wait_voters(3)).await;
    assert!(let_in.is_ok(), "an empty volume does not become a member");
}

async fn ids(cluster: &Cluster) -> Vec<u64> {
    let leader = cluster.leader().await;
    let state = cluster.admin_at(leader).cluster().await;
    let members = state["members"].as_array().cloned().unwrap_or_default();
    let ids = members.iter().filter_map(|it| it["node"].as_u64());
    ids.collect()
}

async fn removed(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let leader = cluster.leader().await;
    let place = (leader + 1) % 3;
    let id = id_of(&cluster, leader, place).await;
    cluster.nodes[place].kill();
    let path = format!("/api/v1/cluster/members/{id}");
    cluster.admin_at(leader).delete(&path).await.expect_status(200);
    cluster.nodes[place].start();
    let ended = cluster.nodes[place].ended(Duration::from_secs(30)).await;
    assert!(!ended.success());
    let said = cluster.nodes[place].said();
    assert!(said.contains("was removed from its cluster"), "{said}");
}

async fn id_of(cluster: &Cluster, leader: usize, place: usize) -> u64 {
    let state = cluster.admin_at(leader).cluster().await;
    let members = state["members"].as_array().cloned().unwrap_or_default();
    let name = json!(cluster.nodes[place].name);
    let member = members.iter().find(|member| member["name"] == name);
    member.expect("a member")["node"].as_u64().expect("an id")
}

/// Whatever the response to the removal, the cluster must keep working while two of its three nodes run.
async fn one_too_many(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3)).await;
    let leader = cluster.leader().await;
    let (dead, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let admin = cluster.admin_at(leader);
    let id = id_of(&cluster, leader, other).await;
    cluster.nodes[dead].kill();
    let asked = admin.clone();
    let path = format!("/api/v1/cluster/members/{id}");
    let asking = async move { asked.try_send(Method::DELETE, &path, None, &[]).await };
    let answered = tokio::time::timeout(Duration::from_secs(20), asking).await;
    let package = Package::new("goes-on", "1.0.0");
    let publishing = admin.publish(&package);
    let published = tokio::time::timeout(Duration::from_secs(20), publishing).await;
    let published = published.expect("two of three nodes run, and agree on nothing any more");
    published.expect_ok("a publish");
    answered.expect("it is answered").expect("it is answered").expect_status(409);
}

fn small_snapshots() -> Setup {
    Setup::nodes(3).set("cluster.snapshot_entries", 30).set("cluster.keep_entries", 5)
}

async fn back_by_snapshot(stage: Stage) {
    let mut cluster = stage.start(small_snapshots().balanced()).await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    let away = (cluster.leader().await + 1) % 3;
    let seen = cluster.applied(away).await;
    cluster.nodes[away].kill();
    workload.progress(60).await;
    cluster.purge_beyond(seen).await;
    cluster.nodes[away].start_and_wait().await;
    workload.progress(10).await;
    let acknowledged = workload.finish().await;
    agree(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// The node loses power while it receives a snapshot, and the part that it has received is corrupt.
async fn rotten_snapshot(stage: Stage) {
    let mut cluster = stage.start(small_snapshots().balanced()).await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 3);
    let away = (cluster.leader().await + 1) % 3;
    let seen = cluster.applied(away).await;
    cluster.nodes[away].kill();
    workload.progress(60).await;
    // Finish the workload first, so that the node continues to receive the same snapshot.
    let acknowledged = workload.finish().await;
    cluster.purge_beyond(seen).await;
    let point = "receive-finished";
    cluster.nodes[away].abort_at(point).await;
    cluster.nodes[away].start();
    wait_until_within("it comes in", Duration::from_secs(60), async || {
        cluster.nodes[away].exited().is_some()
    })
    .await;
    cluster.nodes[away].kill();
    cluster.nodes[away].disarm().await;
    let flipped = flip_below(&cluster.nodes[away].directory.join("incoming"));
    assert!(flipped > 0, "nothing has come in");
    cluster.nodes[away].start_and_wait().await;
    agree(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// A node builds a snapshot for so long that it receives a newer one in the meantime. Others must still be able to join when it leads.
async fn outdated_snapshot(stage: Stage) {
    let mut cluster = stage.start(small_snapshots()).await;
    let leader = cluster.leader().await;
    let others: Vec<usize> = (0..3).filter(|place| *place != leader).collect();
    let (slow, lost) = (others[0], others[1]);
    let admin = cluster.admin_at(leader);
    let workload = Workload::start(&admin.publisher("steady").await, 3);

    let node = &cluster.nodes[slow];
    node.hold_up("snapshot-described=pause").await;
    let snapshots = node.directory.join("snapshots");
    let limit = Duration::from_secs(60);
    wait_until_within("the build begins", limit, async || has_unfinished(&snapshots)).await;
    let seen = cluster.applied(slow).await;
    node.process().signal("STOP");
    workload.progress(40).await;
    workload.finish().await;
    wait_until_within("the log is purged", limit, async || {
        let path = "/api/v1/cluster/snapshot";
        admin.send(Method::POST, path, None).await;
        admin.cluster().await["purged"].as_u64() > Some(seen)
    })
    .await;
    let newest = cluster.applied(leader).await;
    node.process().signal("CONT");
    wait_until_within("a newer snapshot arrives", limit, async || {
        let shown = cluster.admin_at(slow).get("/api/v1/cluster").await;
        shown.status == 200 && Some(newest) <= shown.json()["applied"].as_u64()
    })
    .await;
    node.disarm().await;
    wait_until_within("the build ends", limit, async || !has_unfinished(&snapshots)).await;

    cluster.transfer_leader(slow).await;
    replace_volume(&mut cluster, lost).await;
    agree(&mut cluster).await;
}

/// Returns whether a snapshot is being built in this directory.
fn has_unfinished(snapshots: &Path) -> bool {
    let entries = std::fs::read_dir(snapshots).into_iter().flatten().flatten();
    let mut names = entries.map(|entry| entry.file_name());
    names.any(|name| name.to_string_lossy().starts_with(".tmp-"))
}

/// Flips one byte in the middle of every table. Returns the number of tables.
fn flip_below(directory: &Path) -> usize {
    let mut flipped = 0;
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            flipped += flip_below(&path);
        } else if path.extension().is_some_and(|it| it == "sst") {
            let mut bytes = std::fs::read(&path).expect("it can be read");
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            std::fs::write(&path, bytes).expect("it can be written");
            flipped += 1;
        }
    }
    flipped
}
