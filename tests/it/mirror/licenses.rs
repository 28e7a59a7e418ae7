//! Rules about licenses. A license is in the tarball, not in the index.

use cratekeeper_tests::{
    Package, Upstream, mirrored_crate_path, mirrored_index_path, mirroring_crates,
};
use serde_json::{Value, json};

fn only(licenses: &[&str]) -> Value {
    json!([{ "name": "licenses", "deny": { "license_outside": licenses } }])
}

#[tokio::test(flavor = "multi_thread")]
async fn a_license_rule_applies_from_the_first_download() {
    let (upstream, name) = (Upstream::start().await, "licensed-crate");
    // Its license is MIT.
    upstream.add(&Package::new(name, "1.0.0"));
    let cluster = mirroring_crates(1, &upstream).start().await;
    let client = cluster.admin();
    client.set_rules(only(&["Apache-2.0"])).await;
    let unknown = client.get(&mirrored_index_path(name)).await.expect_ok(name).text();
    assert_eq!(unknown, upstream.file(name));

    let path = mirrored_crate_path(name, "1.0.0");
    let refused = client.get(&path).await;
    refused.expect_status(403);
    let reason = "cannot download licensed-crate 1.0.0: rule \"licenses\" refuses it";
    assert!(refused.detail().starts_with(reason), "{}", refused.text());
    let known = client.get(&mirrored_index_path(name)).await.expect_ok(name).text();
    assert!(known.contains("\"yanked\":true"), "{known}");

    client.set_rules(only(&["Apache-2.0", "MIT"])).await;
    client.get(&path).await.expect_ok("a permitted license");
}
