//! The steps of a sign-in reach different nodes.

use cratekeeper_tests::{IdentityProvider, Visitor, signing_in};
use serde_json::json;

use super::{assert_signed_in, wait_for_login};

#[tokio::test(flavor = "multi_thread")]
async fn sign_in_works_across_nodes() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "1", "preferred_username": "Alice@example.com"}));
    let setup = signing_in(3, &provider).balanced();
    let mut cluster = setup.quick_elections().start().await;
    let device = Visitor::new(&cluster.public_url);

    let first = (cluster.leader().await + 1) % 3;
    let start = format!("{}/login?to=/me", cluster.nodes[first].url());
    let back = device.visit_provider(&start).await;
    cluster.nodes[first].kill();
    assert_signed_in(&device.get(&back).await);
    wait_for_login(&cluster, &device, Some("alice")).await;
    cluster.nodes[first].start_and_wait().await;
    wait_for_login(&cluster, &device, Some("alice")).await;

    // Only pages accept the secret of a session.
    let secret = device.cookie("cratekeeper-session").expect("a session");
    cluster.admin().with_token(&secret).get("/api/v1/teams").await.expect_status(401);

    // The balancer sends each request to the next node.
    let another = Visitor::new(&cluster.public_url);
    assert_signed_in(&another.sign_in().await);
    wait_for_login(&cluster, &another, Some("alice")).await;
    let history = cluster.one_history().await;
    let count = |kind: &str| history.iter().filter(|event| event["type"] == kind).count();
    assert_eq!(count("session_begun"), 2);
    assert_eq!(count("identity_linked"), 1);
}
