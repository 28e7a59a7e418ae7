//! Browsers stay signed in on the last node, also after it has restarted without a quorum.

use cratekeeper_tests::{IdentityProvider, Scratch, Visitor, signing_in};
use serde_json::json;

use super::{COOKIE, PAGE, Site};
use crate::without_quorum::{LIMIT_KEY, kill_others, wait_serving_without_quorum};

#[tokio::test(flavor = "multi_thread")]
async fn sessions_and_cookies_work_after_a_restart_without_a_quorum() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "1", "preferred_username": "carol", "groups": ["staff"]}));
    let nodes = signing_in(3, &provider).set(LIMIT_KEY, 14_400);
    let mut site = Site::start(nodes, Scratch::new(), "docs").await;
    let (_, bob) = site.publish_two().await;
    let reader = site.reader(&bob).await;
    let carol = Visitor::trusting(&site.registry, &site.authorities);
    carol.sign_in().await.expect_status(303);
    site.cluster.wait_converged().await;

    // The URL of documentation has the port of another node.
    site.docs = site.registry.replace("://", "://docs.");
    kill_others(&mut site.cluster);
    let last = &mut site.cluster.nodes[0];
    last.stop().await;
    last.set("docs.url", site.docs.clone());
    last.start_and_wait().await;
    wait_serving_without_quorum(last).await;

    // The key for cookies is never stored, so browsers must fetch a new cookie.
    let earlier = format!("{COOKIE}={}", reader.cookie(COOKIE).expect("a cookie"));
    site.get_with(&earlier, &site.page("anvils")).await.expect_status(401);

    assert_eq!(carol.login_at(&site.registry).await.as_deref(), Some("carol"));
    for (visitor, what) in [(reader, "a token"), (carol, "a session")] {
        visitor.get(&format!("/login/docs?to={PAGE}")).await.expect_ok(what);
        visitor.get("/crates/anvils").await.expect_ok("a page");
        let cookie = format!("{COOKIE}={}", visitor.cookie(COOKIE).expect(what));
        let page = site.get_with(&cookie, &site.page("anvils")).await.expect_ok(what).text();
        assert!(page.contains("Anvils of steel"), "{what}: {page}");
    }
}
