//! Administrators see which tokens are in use, and the request log shows what each has read.

use cratekeeper_base::now_ms;
use cratekeeper_domain::Timestamp;
use cratekeeper_tests::{Cluster, Package, S3Server, Scratch, Setup, Visitor, wait_until};
use serde_json::{Value, json};

/// Returns the column LAST USED of the token of `ci` with this name.
async fn last_use(cluster: &Cluster, name: &str) -> String {
    let list = cluster.cli("token list ci").ok().await;
    let row = list.lines().find(|row| row.contains(name)).expect("a row");
    row.rsplit("  ").next().expect("a column").trim().to_owned()
}

/// Waits for the log line of a download with this token.
async fn logged_download(cluster: &Cluster, token: &str) -> Value {
    let node = &cluster.nodes[0];
    let answer = node.client(token).download("anvils", "1.0.0").await.expect_ok("a download");
    let id = answer.header("x-request-id").expect("an ID");
    wait_until("the request is logged", async || node.said().contains(id)).await;
    let log = node.said();
    serde_json::from_str(log.lines().find(|line| line.contains(id)).expect("a line")).expect("JSON")
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_knows_the_last_use_of_a_token_without_an_event() {
    let mut cluster = Setup::nodes(3).set("log.format", "json").start().await;
    let admin = cluster.admin_at(0);
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    admin.create_account("ci", "reader").await;
    let create =
        async |name| admin.create_token("ci", &json!({"name": name, "scopes": ["read"]})).await;
    wait_until("uses are recorded", async || {
        let (id, _) = create("probe").await;
        let token = admin.get(&format!("/api/v1/tokens/{id}")).await.json();
        token["unused_since"] == token["created_at"]
    })
    .await;
    let (_, for_index) = create("for-index").await;
    let (id, for_download) = create("for-download").await;
    let (revoked_id, revoked) = create("stolen").await;
    admin.delete(&format!("/api/v1/tokens/{revoked_id}")).await.expect_ok("a revocation");
    let (before, first_day) = (admin.sequence().await, Timestamp(now_ms()).day().to_string());

    // This request skips the router.
    cluster.nodes[2].client(&for_index).get("/index/an/vi/anvils").await.expect_ok("the index");
    cluster.nodes[2].client(&revoked).get("/me").await.expect_status(401);
    let line = logged_download(&cluster, &for_download).await;
    assert_eq!((&line["token"], &line["package"]), (&json!(id), &json!("anvils@1.0.0")));

    cluster.nodes[2].stop().await;
    cluster.nodes[2].start_and_wait().await;
    for name in ["for-index", "for-download"] {
        wait_until("the use is listed", async || last_use(&cluster, name).await != "never").await;
        let day = last_use(&cluster, name).await;
        assert!([&first_day, &Timestamp(now_ms()).day().to_string()].contains(&&day), "{day}");
    }
    assert_eq!(last_use(&cluster, "stolen").await, "never");
    let browser = Visitor::new(&cluster.nodes[0].url()).with_token(&cluster.admin_token);
    let page = browser.get("/admin/accounts/ci").await.text();
    assert_eq!(page.matches("last used").count(), 2, "{page}");
    assert!(page.contains("never used"), "{page}");
    assert_eq!(admin.sequence().await, before, "a read has written an event");
}

#[tokio::test(flavor = "multi_thread")]
async fn uses_are_neither_shown_nor_denied_while_people_are_not_recorded() {
    let mut cluster = Setup::nodes(1).set("log.format", "json").start().await;
    let admin = cluster.admin();
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    admin.create_account("ci", "reader").await;
    let (id, token) =
        admin.create_token("ci", &json!({"name": "builds", "scopes": ["read"]})).await;
    let restart = async |cluster: &mut Cluster, records: bool| {
        cluster.nodes[0].stop().await;
        cluster.nodes[0].set("registry.record_people", records);
        cluster.nodes[0].start_and_wait().await;
    };

    restart(&mut cluster, false).await;
    let line = logged_download(&cluster, &token).await;
    assert_eq!((&line["token"], &line["package"]), (&json!(id), &Value::Null));
    assert_eq!(last_use(&cluster, "builds").await, "-");

    restart(&mut cluster, true).await;
    wait_until("uses are recorded", async || last_use(&cluster, "builds").await != "-").await;
    let shown = last_use(&cluster, "builds").await;
    assert!(shown.starts_with("not since"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_use_outlasts_a_stop_without_blob_storage() {
    let scratch = Scratch::new();
    let mut s3 = S3Server::start(&scratch).await;
    let mut cluster = Setup::nodes(1).store(s3.store()).start_in(scratch).await;
    let admin = cluster.admin();
    admin.create_account("ci", "reader").await;
    let (_, token) =
        admin.create_token("ci", &json!({"name": "monthly", "scopes": ["read"]})).await;

    s3.kill();
    admin.with_token(&token).get("/api/v1/accounts/ci/tokens").await.expect_ok("a use");
    cluster.nodes[0].stop().await;
    s3.restart().await;
    cluster.nodes[0].start_and_wait().await;
    wait_until("the use is listed", async || last_use(&cluster, "monthly").await.starts_with("20"))
        .await;
}
