//! A node remembers that it has allowed a download, but no longer than its reasons last.

use cratekeeper_tests::{NpmPackage, NpmUpstream, mirroring_npm, npm_tarball_path};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn each_change_applies_to_the_next_download() {
    let upstream = NpmUpstream::start().await;
    let package =
        NpmPackage::new("@shiny/pad", "1.0.0").field("scripts", json!({"install": "make"}));
    upstream.add(&package);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let (admin, path) = (cluster.admin(), npm_tarball_path(&package));
    cluster.use_version(&package).await;
    let expect = async |status: u16, why: &str| {
        // The first download reads the document, the second one decides without it, and the third one needs no decision.
        for _ in 0..3 {
            assert_eq!(admin.get(&path).await.status, status, "{why}");
        }
    };

    for (conditions, status) in [
        (json!({"package": "npm:other"}), 200),
        (json!({"package": "npm:@shiny/*"}), 403),
        (json!({"new_package": "1d"}), 200),
        (json!({"install_scripts": true}), 403),
        (json!({"younger_than": "1d"}), 200),
    ] {
        admin.set_rules(json!([{"name": "strict", "deny": conditions}])).await;
        expect(status, &conditions.to_string()).await;
    }

    let denial = ["policy", "deny", "npm/@shiny/pad@1.0.0", "--reason", "TICKET"];
    cluster.cli(&denial).ok().await;
    expect(403, "a denial").await;
}
