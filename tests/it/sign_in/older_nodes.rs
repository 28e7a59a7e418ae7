//! A cluster that contains nodes of an older release. Those would stop at the events of sign-ins and teams.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{IdentityProvider, Visitor, signing_in, wait_until};
use serde_json::json;

use super::{assert_refused, assert_signed_in};

#[tokio::test(flavor = "multi_thread")]
async fn older_nodes_reject_level_4() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "1", "preferred_username": "alice"}));
    let setup = signing_in(1, &provider).set("cluster.feature_level_max", 3);
    let mut cluster = setup.start().await;
    let reason = "this needs feature level 4, and the cluster is at level 3; upgrade all nodes, and remove `cluster.feature_level_max`";
    let refused = cluster.cli("team create platform").fails().await;
    assert!(refused.contains(reason), "{refused}");
    let device = Visitor::new(&cluster.public_url);
    assert_refused(&device.sign_in().await, 503, reason);

    let node = &mut cluster.nodes[0];
    node.kill();
    node.unset("cluster.feature_level_max");
    node.start_and_wait().await;
    wait_until("the level rises", async || {
        cluster.admin().cluster().await["feature_level"] == NEWEST_LEVEL
    })
    .await;
    cluster.cli("team create platform").ok().await;
    assert_signed_in(&device.sign_in().await);
}
