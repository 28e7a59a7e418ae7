//! Nodes are restarted one after the other, with the same release and with different ones. Cargo, readers and publishers work behind a
//! load balancer meanwhile, and no request fails.

mod low_level;
mod raft_versions;
mod recalls;

use std::path::Path;
use std::time::{Duration, Instant};

use cratekeeper_domain::{NEWEST_LEVEL, OLDEST_LEVEL};
use cratekeeper_tests::{
    Balance, CargoAtWork, Cluster, Package, Setup, figure, previous_release, shipped_release,
    wait_until,
};

use crate::traffic::Traffic;

#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_restart_behind_a_default_balancer_fails_no_request() {
    let setup = Setup::nodes(3).behind(Balance::Stock);
    // With its stock configuration, the balancer needs about three seconds to notice that a node stops.
    let setup = setup.set("node.drain_linger_seconds", 5);
    let mut cluster = setup.start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let traffic = Traffic::start(&publisher).await;
    let cargo = CargoAtWork::start(&cluster);
    let began = Instant::now();
    // Restart the leader second, so that leadership moves in the middle of the test.
    let leader = cluster.leader().await;
    for place in [(leader + 1) % 3, leader, (leader + 2) % 3] {
        let stopping = cluster.nodes[place].stop().await;
        let starting = Instant::now();
        cluster.nodes[place].start_and_wait().await;
        figure("a node's polite stop, s", format!("{:.1}", stopping.as_secs_f64()));
        figure("a node's start until it is ready, ms", starting.elapsed().as_millis());
    }
    figure(
        "rolling restart of three nodes, s a node",
        format!("{:.1}", began.elapsed().as_secs_f64() / 3.0),
    );
    let commands = cargo.finish().await;
    figure("cargo commands during a rolling restart, none failed", commands);
    traffic.finish("a rolling restart").await;
    cluster.one_history().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_upgrade_and_downgrade_fail_no_request() {
    if let Some(previous) = previous_release() {
        upgrade_and_downgrade(previous).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_the_shipped_release_fail_no_request() {
    if let Some(shipped) = shipped_release() {
        upgrade_and_downgrade(&shipped).await;
        raft_versions::lead_each_other(&shipped).await;
    }
}

async fn upgrade_and_downgrade(previous: &Path) {
    let setup = Setup::nodes(3).balanced().binary(previous);
    let mut cluster = setup.start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let wanted = Package::new("wanted", "1.0.0");
    publisher.publish(&wanted).await.expect_ok("a publish");
    let traffic = Traffic::start(&publisher).await;
    let cargo = CargoAtWork::start(&cluster);

    let began = Instant::now();
    change(&mut cluster, 0, None).await;
    finds_wanted(&cluster, 0).await;
    // This node loses its volume during the upgrade. The leader admits it again, whichever release that leader runs.
    cluster.nodes[1].stop().await;
    cluster.nodes[1].wipe();
    cluster.nodes[1].use_binary(None);
    cluster.nodes[1].start_and_wait().await;
    cluster.wait_voters(3).await;
    finds_wanted(&cluster, 1).await;
    // While one node runs the previous release, the feature level does not rise, and a downgrade is possible.
    assert_eq!(feature_level(&cluster).await, OLDEST_LEVEL);
    for place in [1, 0] {
        change(&mut cluster, place, Some(previous)).await;
    }
    for place in [0, 1, 2] {
        if place == 2 {
            cluster.nodes[2].set("cluster.feature_level_max", i64::from(OLDEST_LEVEL));
        }
        change(&mut cluster, place, None).await;
        finds_wanted(&cluster, place).await;
    }
    // If this release has a new level, the setting of one node prevents it.
    assert_eq!(feature_level(&cluster).await, OLDEST_LEVEL);
    cluster.nodes[2].unset("cluster.feature_level_max");
    change(&mut cluster, 2, None).await;
    wait_until("the feature level rises", async || feature_level(&cluster).await == NEWEST_LEVEL)
        .await;
    figure(
        "upgrade, back, and upgrade again of three nodes, s a restart",
        format!("{:.1}", began.elapsed().as_secs_f64() / 8.0),
    );

    if feature_level(&cluster).await > OLDEST_LEVEL {
        refuses_the_previous_release(&mut cluster, previous).await;
    }
    let commands = cargo.finish().await;
    figure("cargo commands during rolling upgrades, none failed", commands);
    traffic.finish("rolling upgrades").await;
    cluster.one_history().await;
}

/// Search works with a state that the previous release wrote, on this node's disk or in a snapshot.
async fn finds_wanted(cluster: &Cluster, place: usize) {
    let client = cluster.admin_at(place);
    wait_until("search works", async || {
        let found = client.get("/api/v1/crates?q=wanted").await;
        found.status == 200 && found.text().contains("\"total\":1}")
    })
    .await;
}

/// Stops the node and starts it with another binary.
pub(crate) async fn change(cluster: &mut Cluster, place: usize, binary: Option<&Path>) {
    let node = &mut cluster.nodes[place];
    node.stop().await;
    node.use_binary(binary);
    node.start_and_wait().await;
    // A node of the previous release reports ready before the balancer has checked it again.
    cluster.wait_voters(3).await;
}

async fn refuses_the_previous_release(cluster: &mut Cluster, previous: &Path) {
    cluster.nodes[1].stop().await;
    cluster.nodes[1].use_binary(Some(previous));
    cluster.nodes[1].start();
    let ended = cluster.nodes[1].ended(Duration::from_secs(20)).await;
    assert!(!ended.success(), "the previous release started: {ended}");
    let said = cluster.nodes[1].said();
    assert!(said.contains(&format!("knows levels up to {OLDEST_LEVEL}")), "{said}");
    // It cannot join as a new node either, and the cluster reports the reason.
    let joining = cluster.add_node();
    joining.use_binary(Some(previous));
    joining.start();
    let ended = joining.ended(Duration::from_secs(20)).await;
    assert!(!ended.success(), "the previous release joined: {ended}");
    let said = joining.said();
    let why = format!(
        "knows feature levels up to {OLDEST_LEVEL}, and this cluster is at level {NEWEST_LEVEL}"
    );
    assert!(said.contains(&why), "{said}");
    cluster.nodes.truncate(3);
    cluster.nodes[1].use_binary(None);
    cluster.nodes[1].start_and_wait().await;
}

async fn feature_level(cluster: &Cluster) -> u32 {
    let state = cluster.admin_at(0).cluster().await;
    let level = state["feature_level"].as_u64().expect("a level");
    u32::try_from(level).expect("a small number")
}
