//! Rules, refusals, recalls and the page Mirrors for the files of an upstream.

use cratekeeper_tests::{Client, Cluster, FileServer, mirroring_files, wait_until};
use serde_json::json;

use super::get;

/// Commands for other formats would take its end for a version.
const PACKAGE: &str = "pool/b_1:2+c.deb";
const CANONICAL: &str = "pool/b_1%3A2+c.deb";
const ICONS: &str = "dists/icons@2.tar";

#[tokio::test(flavor = "multi_thread")]
async fn only_rules_that_name_a_path_or_its_upstream_refuse_it() {
    let upstream = FileServer::start().await;
    for path in [PACKAGE, ICONS, "pool/new.deb"] {
        upstream.write(path, "content\0");
    }
    let cluster = mirroring_files(1, &upstream).start().await;
    let (admin, alice) = (cluster.admin(), cluster.admin().publisher("alice").await);

    let young = json!({"name": "fresh uploads", "deny": {"younger_than": "36500d"}});
    admin.set_rules(json!([young])).await;
    get(&alice, ICONS).await.expect_ok(ICONS);
    get(&alice, PACKAGE).await.expect_ok(PACKAGE);
    downloads_can_be_traced(&cluster).await;
    denials_refuse_both_sorts(&cluster, &alice, &upstream).await;
    denials_without_effect_say_so(&cluster, &alice).await;

    admin.set_rules(json!([{"name": "freeze", "hide": {"upstream": "debian"}}])).await;
    for (path, status) in [(PACKAGE, 200), (ICONS, 200), ("pool/new.deb", 403)] {
        get(&alice, path).await.expect_status(status);
    }
    assert_eq!(upstream.count("pool/new.deb"), 0);
}

async fn downloads_can_be_traced(cluster: &Cluster) {
    let admin = cluster.admin();
    wait_until("the page lists the file", async || mirror_page(&admin).await.contains(CANONICAL))
        .await;
    let page = mirror_page(&admin).await;
    assert!(page.contains("Rules about age, malware and removals never match"));
    assert!(!page.contains("fresh uploads") && !page.contains("href=\"/upstream/"));
    assert!(!admin.page("/").await.expect_ok("the start page").text().contains(CANONICAL));
    let counted = admin.get("/api/v1/upstreams/downloads").await.json();
    assert_eq!(counted["downloads"], 1);

    for typed in [PACKAGE, &format!("{CANONICAL}@20200101.000000"), ICONS] {
        let recall = cluster.cli("recall").arg(format!("debian/{typed}")).ok().await;
        assert!(recall.contains("alice"), "{recall}");
    }
}

async fn denials_refuse_both_sorts(cluster: &Cluster, alice: &Client, upstream: &FileServer) {
    let (package, requests) = (format!("debian/{PACKAGE}"), upstream.requests().len());
    let deny = ["policy", "deny", &package, "debian/dists/*", "--reason", "SEC-1"];
    cluster.cli(&deny).ok().await;
    for path in [PACKAGE, "pool/b%5f1%3a2%2bc.deb", ICONS] {
        let refusal = get(alice, path).await;
        refusal.expect_status(403);
        let text = refusal.text();
        assert!(text.contains("the policy denies debian/"), "{text}");
        assert!(text.contains("/mirrors/debian?tab=rules"), "{text}");
    }
    assert_eq!(upstream.requests().len(), requests);

    // Readers without the scope `policy` see refusals, too.
    let refusals = alice.get("/api/v1/refusals").await.json();
    let rows = refusals["refusals"].as_array().expect("a list");
    let icons = rows.iter().find(|row| row["name"] == "dists/icons%402.tar");
    assert_eq!(
        icons.expect("a refusal")["allow_command"],
        "cratekeeper policy allow debian/dists/icons%402.tar --rule 'debian/dists/* denied' --reason TICKET"
    );

    let (target, rule) = (format!("debian/{ICONS}"), "debian/dists/* denied");
    let allow = ["policy", "allow", &target, "--rule", rule, "--reason", "SEC-2"];
    cluster.cli(&allow).ok().await;
    cluster.cli(&["policy", "deny", &package, "--undo"]).ok().await;
    for path in [PACKAGE, ICONS] {
        get(alice, path).await.expect_ok(path);
    }
    assert!(mirror_page(alice).await.contains("allowed now"));
}

async fn denials_without_effect_say_so(cluster: &Cluster, alice: &Client) {
    let deny = async |text| cluster.cli(&["policy", "deny", text, "--reason", "SEC-3"]).run().await;
    let refused = deny("debian/b@1.2").await;
    assert!(!refused.success && refused.stderr.contains("have paths"), "{}", refused.stderr);
    for text in ["debian/b", "debian/b_1:2+c.deb", "debian/pool", "debian/Pool/*"] {
        assert!(deny(text).await.stderr.contains("matches no cached package"), "{text}");
    }
    get(alice, PACKAGE).await.expect_ok(PACKAGE);

    for text in ["debian/pool/", "debian/pool/b_1:2+c.deb"] {
        assert!(!deny(text).await.stderr.contains("warning"), "{text}");
        assert_eq!(get(alice, PACKAGE).await.status, 403, "{text}");
        cluster.cli(&["policy", "deny", text, "--undo"]).ok().await;
    }
}

async fn mirror_page(client: &Client) -> String {
    let page = client.page("/mirrors/debian").await;
    page.expect_ok("the page").text()
}
