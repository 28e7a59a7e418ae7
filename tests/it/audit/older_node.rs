//! While a node of release 0.4.0 is in the cluster, nothing of feature level 20 is written.

use cratekeeper_tests::{Answer, Client, Setup, cyclonedx, older_release, small_image};
use serde_json::json;
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::Registry;

/// Asks for a list of each origin, a dismissal and a token with the scope `sbom`.
async fn use_level_20(admin: &Client) -> [Answer; 4] {
    let release = format!("id=image:shop/api&version={}", small_image(1).digest());
    let list = cyclonedx(&["pkg:npm/lodash@4.17.15"]);
    let until = (OffsetDateTime::now_utc() + Duration::DAY).format(&Rfc3339).expect("a time");
    let dismissal =
        json!({"advisory": "unchecked", "packages": "image:*", "reason": "later", "until": until});
    let token = json!({"name": "worker", "scopes": ["sbom", "read"]});
    [
        admin.put_json(&format!("/api/v1/package/sbom?{release}"), &list).await,
        admin.put_json(&format!("/api/v1/sbom/result?{release}"), &list).await,
        admin.post("/api/v1/audit/dismissals", &dismissal).await,
        admin.post("/api/v1/accounts/lister/tokens", &token).await,
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_dismissals_wait_for_the_last_older_node() {
    let Some(previous) = older_release("0.4.0") else {
        return;
    };
    let setup = Setup::nodes(3).set("node.drain_linger_seconds", 0);
    let mut registry = Registry::start_with(setup.binary(&previous)).await;
    registry.cluster.admin().create_account("lister", "publisher").await;
    registry.push("shop/api", "1", &small_image(1)).await;
    registry.push("shop/api", "2", &small_image(2)).await;

    let cluster = &mut registry.cluster;
    cluster.transfer_leader(1).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].use_binary(None);
    cluster.nodes[0].start_and_wait().await;
    let admin = cluster.admin_at(0);

    // First an older node leads, and then the new one.
    for leader in [1, 0] {
        cluster.transfer_leader(leader).await;
        for refused in use_level_20(&admin).await {
            let text = refused.text();
            assert_eq!(refused.status, 503, "{text}");
            assert!(text.contains("need feature level 20"), "{text}");
        }
        // The audit of a file would name its ecosystem.
        let file = cyclonedx(&["pkg:npm/lodash@4.17.15"]);
        admin.post("/api/v1/audit", &file).await;
    }
    let removal = format!("manifests/{}", small_image(2).digest());
    admin.image("shop/api").delete(&removal).await.expect_status(202);

    // The older nodes would have stopped at a new event or stream.
    let history = json!(cluster.one_history().await).to_string();
    assert!(history.contains("manifest_removed"), "{history}");
    for word in ["sbom", r#""audit""#, r#""findings""#] {
        assert!(!history.contains(word), "{word} in {history}");
    }
}
