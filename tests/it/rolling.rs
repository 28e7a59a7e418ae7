//! Nodes are restarted one after the other, with the same release and with different ones. Cargo, readers and publishers work behind a
//! load balancer meanwhile, and no request fails.

mod raft_versions;
mod recalls;

use std::path::Path;
use std::time::{Duration, Instant};

use cratekeeper_domain::{Feature, NEWEST_LEVEL};
use cratekeeper_tests::{
    Answer, Balance, CargoAtWork, Cluster, Package, Setup, figure, older_release, previous_release,
    shipped_release, wait_until,
};
use reqwest::Method;
use serde_json::json;

use crate::backups::is_restored_only_by_newer_releases;
use crate::previous_release::{LEVEL_OF_0_5_0, PREVIOUS_LEVEL};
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
        upgrade_and_downgrade(previous, PREVIOUS_LEVEL).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_the_shipped_release_fail_no_request() {
    if let Some(shipped) = shipped_release() {
        upgrade_and_downgrade(&shipped, PREVIOUS_LEVEL).await;
        raft_versions::lead_each_other(&shipped).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_release_0_5_0_fail_no_request() {
    if let Some(older) = older_release("0.5.0") {
        upgrade_and_downgrade(&older, LEVEL_OF_0_5_0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_release_0_4_0_fail_no_request() {
    if let Some(older) = older_release("0.4.0") {
        upgrade_and_downgrade(&older, 17).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_release_0_3_0_fail_no_request() {
    if let Some(older) = older_release("0.3.0") {
        upgrade_and_downgrade(&older, 11).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_release_0_2_0_fail_no_request() {
    if let Some(older) = older_release("0.2.0") {
        upgrade_and_downgrade(&older, 4).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_the_first_release_fail_no_request() {
    if let Some(first) = older_release("0.1.0") {
        upgrade_and_downgrade(&first, 1).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_a_commit_before_the_mirror_fail_no_request() {
    if let Some(older) = older_release("60882bd") {
        upgrade_and_downgrade(&older, 2).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_a_commit_before_imports_fail_no_request() {
    if let Some(older) = older_release("67f86f6") {
        upgrade_and_downgrade(&older, 9).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_a_commit_before_packages_fail_no_request() {
    if let Some(older) = older_release("7dfea22") {
        upgrade_and_downgrade(&older, 8).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_from_older_releases_restore_their_backups() {
    for release in ["0.3.0", "0.2.0", "60882bd"] {
        if let Some(older) = older_release(release) {
            is_restored_only_by_newer_releases(&older).await;
        }
    }
}

/// `level` is the highest feature level of the previous release. Release 0.1.0 closes its port immediately when it stops, so this balancer
/// retries a refused connection on another node.
async fn upgrade_and_downgrade(previous: &Path, level: u32) {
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
    assert_eq!(feature_level(&cluster).await, level);
    if level < Feature::NAMESPACES.level {
        refuses_namespaces(&cluster, level).await;
    }
    for place in [1, 0] {
        change(&mut cluster, place, Some(previous)).await;
    }
    for place in [0, 1, 2] {
        if place == 2 {
            cluster.nodes[2].set("cluster.feature_level_max", i64::from(level));
        }
        change(&mut cluster, place, None).await;
        finds_wanted(&cluster, place).await;
    }
    // All nodes support the next level, but the setting of one node prevents it.
    assert_eq!(feature_level(&cluster).await, level);
    cluster.nodes[2].unset("cluster.feature_level_max");
    change(&mut cluster, 2, None).await;
    wait_until("the feature level rises", async || {
        feature_level(&cluster).await == NEWEST_LEVEL
            && claim_a_namespace(&cluster).await.status == 200
    })
    .await;
    figure(
        "upgrade, back, and upgrade again of three nodes, s a restart",
        format!("{:.1}", began.elapsed().as_secs_f64() / 8.0),
    );

    if level < NEWEST_LEVEL {
        refuses_the_previous_release(&mut cluster, previous, level).await;
    }
    let commands = cargo.finish().await;
    figure("cargo commands during rolling upgrades, none failed", commands);
    traffic.finish("rolling upgrades").await;
    cluster.one_history().await;
}

async fn refuses_namespaces(cluster: &Cluster, level: u32) {
    let refused = claim_a_namespace(cluster).await;
    let reason = format!(
        "need feature level {}, and the cluster is at level {level}",
        Feature::NAMESPACES.level
    );
    refused.expect_status(503);
    assert!(refused.detail().contains(&reason), "{}", refused.detail());
}

/// Search works with a state that the previous release wrote, on this node's disk or in a snapshot.
async fn finds_wanted(cluster: &Cluster, place: usize) {
    let client = cluster.admin_at(place);
    wait_until("search works", async || {
        let found = client.get("/api/v1/crates?q=wanted").await;
        found.status == 200 && found.text().contains("\"total\":1}")
    })
    .await;
    let index = cluster.nodes[place].directory.join("search");
    assert!(!index.exists(), "the old search index is still there");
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

async fn refuses_the_previous_release(cluster: &mut Cluster, previous: &Path, level: u32) {
    cluster.nodes[1].stop().await;
    cluster.nodes[1].use_binary(Some(previous));
    cluster.nodes[1].start();
    let ended = cluster.nodes[1].ended(Duration::from_secs(20)).await;
    assert!(!ended.success(), "the previous release started: {ended}");
    let said = cluster.nodes[1].said();
    // Release 0.1.0 ignores feature levels.
    let why = match level {
        1 => "this release reads format 1".to_owned(),
        _ => format!("knows levels up to {level}"),
    };
    // Release 0.3.0 reads the claimed namespace before it looks at the level.
    let has_unknown_event = said.contains("`namespace_claimed` in schema 1; a newer release wrote");
    assert!(said.contains(&why) || has_unknown_event, "it does not say why:\n{said}");
    // It cannot join as a new node either, and the cluster reports the reason.
    let joining = cluster.add_node();
    joining.use_binary(Some(previous));
    joining.start();
    let ended = joining.ended(Duration::from_secs(20)).await;
    assert!(!ended.success(), "the previous release joined: {ended}");
    let said = joining.said();
    let why =
        format!("knows feature levels up to {level}, and this cluster is at level {NEWEST_LEVEL}");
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

/// Claims a namespace at an upgraded node, which needs feature level 12.
async fn claim_a_namespace(cluster: &Cluster) -> Answer {
    let body = json!({"owner": "company"}).to_string().into();
    let path = "/api/v1/namespaces/pypi:acme-*";
    cluster.admin_at(0).send(Method::PUT, path, Some(body)).await
}
