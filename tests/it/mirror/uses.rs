//! Records of who uses which version, and what they are good for.

use std::time::Duration;

use cratekeeper_tests::{
    Client, NO_TOKEN, Package, Upstream, mirrored_crate_path, mirrored_index_path,
    mirroring_crates, wait_until_within, within,
};
use serde_json::json;

/// Waits until the first downloads of `uses` clients are recorded. That takes at most a second.
async fn uses_are_recorded(client: &Client, uses: usize) {
    let second = within(Duration::from_secs(1));
    wait_until_within("the first uses are recorded", second, async || {
        let history = client.history().await;
        let count = |kind: &str| history.iter().filter(|event| event["type"] == kind).count();
        count("version_used") == uses && count("license_read") == 1
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn first_uses_survive_a_crash() {
    let upstream = Upstream::start().await;
    upstream.add(&Package::new("used-crate", "1.0.0"));
    // Downloads without a token have a first use, too.
    let mut cluster = mirroring_crates(3, &upstream).quick_elections().public().start().await;
    let alice = cluster.admin().publisher("alice").await;
    cluster.wait_converged().await;
    let path = mirrored_crate_path("used-crate", "1.0.0");
    for token in [alice.token(), NO_TOKEN, alice.token()] {
        let client = cluster.admin_at(2).with_token(token);
        client.get(&path).await.expect_ok("a mirrored crate");
    }
    uses_are_recorded(&cluster.admin(), 2).await;
    for node in &mut cluster.nodes {
        node.kill();
    }
    for node in &mut cluster.nodes {
        node.start();
    }
    cluster.wait_voters(3).await;

    let version = "crates-io/used-crate@1.0.0";
    let users = cluster.cli("upstream users").arg(version).ok().await;
    assert!(users.contains("\nalice "), "{users}");
    // Other accounts see only that it is used.
    let path = "/api/v1/upstreams/crates-io/crates/used-crate/1.0.0";
    let seen = alice.get(path).await.expect_ok(version).json();
    let uses = seen["first_uses"].as_array().expect("a list of uses");
    assert_eq!(uses.len(), 2, "{seen}");
    let is_anonymous = uses.iter().all(|first| first["login"].is_null());
    assert!(is_anonymous, "{seen}");
}

async fn pages_show_mirrored_crates(client: &Client) {
    for order in ["relevance", "least-used"] {
        let found = client.page(&format!("/search?q=crates&sort={order}")).await;
        let found = found.text();
        for name in ["popular-crate", "lonely-crate"] {
            let link = format!("href=\"/upstream/crates-io/{name}\"");
            assert!(found.contains(&link), "{found}");
        }
    }
    let shown = client.page("/upstream/crates-io/popular-crate").await.text();
    for part in ["cargo add popular-crate", "Made by a test", "1.1.0"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    let missing = client.page("/crates/popluar-crate").await;
    missing.expect_status(404);
    let similar = "href=\"/upstream/crates-io/popular-crate\"";
    assert!(missing.text().contains(similar), "{}", missing.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_lists_the_refused_versions_in_use() {
    let upstream = Upstream::start().await;
    for name in ["popular-crate", "lonely-crate"] {
        upstream.add(&Package::new(name, "1.0.0"));
        upstream.add(&Package::new(name, "1.1.0"));
    }
    let cluster = mirroring_crates(1, &upstream).start().await;
    let admin = cluster.admin();
    let alice = admin.publisher("alice").await;
    let lonely = admin.get(&mirrored_index_path("lonely-crate")).await;
    lonely.expect_ok("a crate that is not downloaded");
    alice.get(&mirrored_crate_path("popular-crate", "1.0.0")).await.expect_ok("a crate in use");
    uses_are_recorded(&admin, 1).await;
    pages_show_mirrored_crates(&admin).await;
    let before = admin.sequence().await;

    let policy = r#"rule = [{ name = "nothing", deny = { crate = "*" } }]"#;
    let tried = cluster.apply_policy(policy, &["--dry-run"]).await;
    for expected in ["crates-io/popular-crate@1.0.0", "nothing", "alice"] {
        assert!(tried.contains(expected), "{tried}");
    }
    let replay = async || {
        let policy = json!({ "rule": [{ "name": "nothing", "deny": { "crate": "*" } }] });
        let replayed = admin.post("/api/v1/policy/replay", &policy).await;
        replayed.expect_ok("a dry run").json()
    };
    let refused = json!({
        "upstream": "crates-io", "name": "popular-crate", "version": "1.0.0", "rule": "nothing", "logins": ["alice"],
    });
    assert_eq!(replay().await, json!({ "refused": [refused], "total": 1 }));
    assert_eq!(admin.sequence().await, before, "it wrote an event");

    cluster.apply_policy(policy, &[]).await;
    assert_eq!(replay().await, json!({ "refused": [], "total": 0 }));
}
