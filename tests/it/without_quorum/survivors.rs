//! No read fails when the quorum is lost, whichever nodes remain.

use cratekeeper_tests::{Cluster, NO_TOKEN, Node, Package, wait_until};
use serde_json::json;

use super::{
    CHANGE_ERROR, INDEX_FILE, assert_keep_serving, kill_others, prepare, restart, seconds_left,
    setup, wait_serving_without_quorum,
};
use crate::operator_mistakes::{kill_all, publish, versions};

/// A node that has just joined needs one more confirmation.
async fn wait_confirmed(cluster: &Cluster) {
    let is_confirmed =
        |node: &Node| node.directory.join("CONFIRMED").metadata().is_ok_and(|file| file.len() > 0);
    wait_until("all nodes are confirmed", async || cluster.nodes.iter().all(is_confirmed)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_follower_serves_reads_also_after_a_restart() {
    survive_and_restart(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_leader_serves_reads_also_after_a_restart() {
    survive_and_restart(0).await;
}

async fn survive_and_restart(leader: usize) {
    let mut cluster = setup(3).start().await;
    let request = json!({"name": "leaked", "scopes": ["read"]});
    let (id, revoked) = cluster.admin().create_token("admin", &request).await;
    cluster.admin().delete(&format!("/api/v1/tokens/{id}")).await.expect_success();
    prepare(&cluster, leader).await;

    kill_others(&mut cluster);
    assert_keep_serving(&cluster).await;
    let left = seconds_left(&cluster.nodes[0]).await;

    restart(&mut cluster.nodes[0]).await;
    wait_serving_without_quorum(&cluster.nodes[0]).await;
    assert!(seconds_left(&cluster.nodes[0]).await < left, "the restart has extended the limit");

    let admin = cluster.admin();
    assert_eq!(versions(&cluster, 0, "kept").await, 1);
    admin.download("kept", "1.0.0").await.expect_ok("a download after the restart");
    admin.get("/index/un/kn/unknown").await.expect_status(404);
    admin.with_token(NO_TOKEN).get(INDEX_FILE).await.expect_status(401);
    let refusal = admin.with_token(&revoked).get(INDEX_FILE).await;
    assert!([401, 403].contains(&refusal.status), "{}", refusal.text());

    let published = admin.publish(&Package::new("kept", "1.1.0")).await;
    let yanked = admin.delete("/api/v1/crates/kept/1.0.0/yank").await;
    for change in [published, yanked] {
        change.expect_status(503);
        assert!(change.detail().contains(CHANGE_ERROR), "{}", change.text());
    }

    cluster.nodes[1].start_and_wait().await;
    wait_until("the quorum is back", async || {
        let node = &cluster.nodes[0];
        node.probe("/readyz/write").await && seconds_left(node).await == 0.0
    })
    .await;
    publish(&cluster, 0, "kept", "1.2.0").await;
    assert_eq!(versions(&cluster, 0, "kept").await, 2, "a refused publish has taken effect");
}

/// After the first loss, the leader keeps rewriting the quorum record. Its last write must not cut off the survivor.
#[tokio::test(flavor = "multi_thread")]
async fn no_read_fails_while_nodes_die_one_after_the_other() {
    for leader in [1, 0] {
        let mut cluster = setup(3).start().await;
        prepare(&cluster, leader).await;

        cluster.nodes[2].kill();
        assert_keep_serving(&cluster).await;
        publish(&cluster, leader, "kept", "1.1.0").await;
        cluster.wait_converged().await;

        cluster.nodes[1].kill();
        assert_keep_serving(&cluster).await;

        restart(&mut cluster.nodes[0]).await;
        wait_serving_without_quorum(&cluster.nodes[0]).await;
        assert_eq!(versions(&cluster, 0, "kept").await, 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_of_five_nodes_serve_reads_with_or_without_their_leader() {
    for leader in [1, 2] {
        let mut cluster = setup(5).start().await;
        prepare(&cluster, leader).await;
        wait_confirmed(&cluster).await;

        cluster.nodes[2..].iter_mut().for_each(Node::kill);
        assert_keep_serving(&cluster).await;

        restart(&mut cluster.nodes[0]).await;
        wait_serving_without_quorum(&cluster.nodes[0]).await;
        assert_keep_serving(&cluster).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_replica_serves_reads_without_any_voter() {
    let mut cluster = setup(1).start().await;
    cluster.add_reader().start();
    cluster.wait_members(1, 1).await;
    prepare(&cluster, 0).await;
    wait_confirmed(&cluster).await;

    cluster.nodes[0].kill();
    assert_keep_serving(&cluster).await;

    restart(&mut cluster.nodes[1]).await;
    wait_serving_without_quorum(&cluster.nodes[1]).await;
    cluster.admin_at(1).download("kept", "1.0.0").await.expect_ok("a download after the restart");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_serves_reads_after_all_were_killed_together() {
    let mut cluster = setup(3).start().await;
    prepare(&cluster, 1).await;
    // Meanwhile, the nodes store a confirmation that covers the publish.
    assert_keep_serving(&cluster).await;

    kill_all(&mut cluster);
    cluster.nodes[0].start_and_wait().await;
    assert_keep_serving(&cluster).await;
}
