//! A cluster below the oldest supported feature level upgrades with all nodes stopped. The previous release with a limit stands for older ones.

use std::path::Path;
use std::time::Duration;

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{
    Cluster, Node, Setup, Workload, assert_nothing_lost, previous_release, wait_until,
};

use super::feature_level;

const LIMIT: &str = "cluster.feature_level_max";
/// That of release 0.5.0.
const LOW_LEVEL: u32 = 21;

#[tokio::test(flavor = "multi_thread")]
async fn a_mistaken_rolling_update_stops_at_the_first_node_and_harms_nothing() {
    let Some(previous) = previous_release() else { return };
    let mut cluster = at_a_low_level(previous).balanced().start().await;
    let workload = Workload::start(&cluster.admin().publisher("steady").await, 1);
    workload.progress(3).await;

    let first = &mut cluster.nodes[2];
    first.stop().await;
    first.use_binary(None);
    first.start();
    assert!(!first.ended(Duration::from_secs(60)).await.success());
    assert!(first.said().contains("stop all nodes, remove the key"), "{}", first.said());

    start_upgraded(first);
    waits_because(first, "runs release").await;
    workload.progress(3).await;

    first.stop().await;
    let claims_records = first.directory.join("downloads-written-until").exists();
    assert!(!claims_records, "some releases would keep this file, and record no downloads");
    first.set(LIMIT, LOW_LEVEL);
    first.use_binary(Some(previous));
    first.start_and_wait().await;
    cluster.wait_voters(3).await;
    workload.progress(3).await;
    assert_eq!(feature_level(&cluster).await, LOW_LEVEL);

    let acknowledged = workload.finish().await;
    cluster.one_history().await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_node_gets_no_vote_until_a_cluster_at_a_low_level_is_upgraded() {
    let Some(previous) = previous_release() else { return };
    let mut cluster = at_a_low_level(previous).start().await;

    let joining = cluster.add_node();
    start_upgraded(joining);

    waits_because(joining, "runs release").await;

    // Silence does not show an upgrade.
    cluster.nodes[..3].iter().for_each(|node| node.process().signal("STOP"));
    waits_because(&mut cluster.nodes[3], "does not answer").await;
    cluster.nodes[..3].iter().for_each(|node| node.process().signal("CONT"));
    waits_because(&mut cluster.nodes[3], "runs release").await;
    let status = cluster.admin().cluster().await;
    let members = status["members"].as_array().into_iter().flatten();
    assert_eq!(members.filter(|it| it["role"] == "voter").count(), 3, "{status}");
    cluster.admin().must_publish("anvils", "1.0.0").await;

    cluster.nodes[..3].iter_mut().for_each(Node::kill);
    cluster.nodes[..3].iter_mut().for_each(start_upgraded);
    cluster.wait_members(4, 0).await;
    cluster.admin_at(3).download("anvils", "1.0.0").await.expect_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_raises_the_level_once_no_older_node_runs() {
    let Some(previous) = previous_release() else { return };
    let mut cluster = at_a_low_level(previous).start().await;
    cluster.admin().must_publish("anvils", "1.0.0").await;
    let history = cluster.one_history().await;
    for node in &mut cluster.nodes {
        node.kill();
    }

    // Nodes that do not answer may still run an older release.
    start_upgraded(&mut cluster.nodes[0]);
    waits_because(&mut cluster.nodes[0], "does not answer").await;

    // A forgotten node would keep serving what it has.
    cluster.nodes[2].start();
    waits_because(&mut cluster.nodes[0], "runs release").await;
    start_upgraded(&mut cluster.nodes[1]);
    waits_because(&mut cluster.nodes[1], "runs release").await;

    cluster.nodes[2].kill();
    cluster.nodes[0].wait_ready().await;
    assert_eq!(feature_level(&cluster).await, NEWEST_LEVEL);
    cluster.admin_at(0).must_publish("anvils", "1.1.0").await;

    start_upgraded(&mut cluster.nodes[2]);
    cluster.nodes[2].wait_ready().await;
    assert_keeps(&cluster, &history).await;
}

fn at_a_low_level(previous: &Path) -> Setup {
    Setup::nodes(3).quick_elections().binary(previous).set(LIMIT, LOW_LEVEL)
}

fn start_upgraded(node: &mut Node) {
    node.use_this_release();
    node.start();
}

/// Waits until the node is alive, but not ready for this reason, and says what to do.
async fn waits_because(node: &mut Node, reason: &str) {
    node.wait_alive().await;
    wait_until("the node says why it waits", async || {
        let answer = node.ops_client().get("/readyz").await;
        answer.status == 503 && answer.text().contains(reason)
    })
    .await;
    wait_until("the log says what to do", async || {
        node.said().contains("stop all nodes, and start")
    })
    .await;
}

async fn assert_keeps(cluster: &Cluster, history: &[serde_json::Value]) {
    assert_eq!(cluster.one_history().await[..history.len()], *history);
    for admin in cluster.admins() {
        assert_eq!(admin.index_lines("anvils").await.len(), 2);
        admin.download("anvils", "1.0.0").await.expect_status(200);
    }
}
