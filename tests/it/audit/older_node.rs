//! While a node of the previous release is in the cluster, nothing of feature level 20 is written.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{Answer, Client, Setup, previous_release, wait_until};
use serde_json::json;
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{Registry, cyclonedx};
use crate::images::small_image;

/// Asks for a list of each origin, a dismissal and a token with the scope `sbom`.
async fn use_level_20(admin: &Client) -> [Answer; 4] {
    let release = format!("id=image:shop/api&version={}", small_image(1).digest());
    let list = cyclonedx(&["pkg:npm/lodash@4.17.15"]);
    let until = (OffsetDateTime::now_utc() + Duration::DAY)
        .format(&Rfc3339)
        .expect("a time");
    let dismissal =
        json!({"advisory": "unchecked", "packages": "image:*", "reason": "later", "until": until});
    let token = json!({"name": "worker", "scopes": ["sbom", "read"]});
    [
        admin
            .put_json(&format!("/api/v1/package/sbom?{release}"), &list)
            .await,
        admin
            .put_json(&format!("/api/v1/sbom/result?{release}"), &list)
            .await,
        admin.post("/api/v1/audit/dismissals", &dismissal).await,
        admin.post("/api/v1/accounts/lister/tokens", &token).await,
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_dismissals_wait_for_the_last_older_node() {
    let Some(previous) = previous_release() else {
        return;
    };
    let setup = Setup::nodes(3).set("node.drain_linger_seconds", 0);
    let mut registry = Registry::start_with(setup.binary(previous)).await;
    registry
        .cluster
        .admin()
        .create_account("lister", "publisher")
        .await;
    registry.push("shop/api", "1", &small_image(1)).await;
    registry.push("shop/api", "2", &small_image(2)).await;

    let cluster = &mut registry.cluster;
    for place in [0, 1, 2] {
        cluster.nodes[place].stop().await;
        cluster.nodes[place].use_binary(None);
        cluster.nodes[place].start_and_wait().await;
        cluster.wait_voters(3).await;
        if place == 2 {
            break;
        }

        // First an older node leads, and then a new one.
        cluster.transfer_leader(2 - place).await;
        let admin = cluster.admin_at(0);
        for refused in use_level_20(&admin).await {
            assert_eq!(refused.status, 503, "{}", refused.text());
            assert!(
                refused.text().contains("need feature level 20"),
                "{}",
                refused.text()
            );
        }
        // The audit of a file would name its ecosystem, and a removal would end lists.
        admin
            .post("/api/v1/audit", &cyclonedx(&["pkg:npm/lodash@4.17.15"]))
            .await;
        let removal = format!("manifests/{}", small_image(2).digest());
        admin.image("shop/api").delete(&removal).await;

        // The older node would have stopped at a new event or stream.
        let history = json!(cluster.one_history().await).to_string();
        assert!(history.contains("manifest_removed"), "{history}");
        for word in ["sbom", r#""audit""#, r#""findings""#] {
            assert!(!history.contains(word), "{word} in {history}");
        }
    }

    let admin = cluster.admin_at(0);
    wait_until("the level rises", async || {
        admin.cluster().await["feature_level"] == NEWEST_LEVEL
    })
    .await;
    for accepted in use_level_20(&admin).await {
        assert!(accepted.status < 300, "{}", accepted.text());
    }
    cluster.one_history().await;
}
