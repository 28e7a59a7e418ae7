//! Uploads and downloads of lists: platforms, replacements, refusals and hidden packages.

use cratekeeper_tests::{ImageContent, Setup, cyclonedx};

use super::real_tools::urls;
use super::{Registry, image_of};

const API: &str = "image:shop/api@1.4";
const CARGO_LOCK: &str = "version = 4\n[[package]]\nname = \"app\"\nversion = \"1.0.0\"\n\
    [[package]]\nname = \"anvils\"\nversion = \"1.0.0\"\nsource = \"sparse+https://crates.example/index/\"\n\
    [[package]]\nname = \"fork\"\nversion = \"1.0.0\"\nsource = \"git+https://me:secret@git.example/fork\"\n";

#[tokio::test]
async fn an_upload_replaces_only_the_publishers_list_of_its_platforms() {
    let registry = Registry::start_with(Setup::nodes(1)).await;
    let (first, second) = (image_of(&[("a", "1")]), image_of(&[("a", "2")]));
    let index = ImageContent::index(vec![first.clone(), second.clone()]);
    registry.push("shop/api", "1.4", &index).await;
    let of_worker = cyclonedx(&["pkg:npm/%40acme/found@1.0.0"]);
    registry.store_as_worker("shop/api", &first, &of_worker).await;
    let incomplete = registry.run(&["sbom", "get", API]).await;
    incomplete.says(&["has no SBOM for linux/"]);

    let cargo = registry.write("Cargo.lock", CARGO_LOCK);
    let python = registry.write("requirements.txt", "idna==3.6\n");
    let both = ["sbom", "upload", API, &cargo, &python];
    let stored = registry.succeeds(&both).await;
    assert_eq!(stored.matches("stored an SBOM with 3 packages").count(), 2);
    assert!(stored.contains("1 package cannot be checked"), "{stored}");
    let repeated = registry.succeeds(&both).await;
    assert_eq!(repeated.matches("already has this SBOM").count(), 2);

    let one = ["sbom", "upload", API, &python, "--platform", "linux/amd64"];
    let replaced = registry.succeeds(&one).await;
    assert_eq!(replaced.matches("replaces the SBOM with 3").count(), 1);
    let other = ["sbom", "get", API, "--platform", "linux/mips"];
    registry.run(&other).await.says(&["no platform", "linux/amd64"]);

    let path = "/api/v1/package/sbom?id=image:shop/api&version=1.4";
    let admin = registry.cluster.admin();
    let refused = admin.put_json(path, &serde_json::json!({"@context": ""})).await;
    assert!(refused.status == 400 && refused.text().contains("SPDX 3"));

    let platform = format!("image:shop/api@{}", first.digest());
    let of_first = registry.succeeds(&["sbom", "get", &platform]).await;
    assert_eq!(urls(&of_first), ["pkg:npm/%40acme/found@1.0.0", "pkg:pypi/idna@3.6"]);

    // Those who may not read a package do not learn its name.
    let bob = admin.publisher("bob").await;
    assert!(bob.get(path).await.text().contains("pkg:cargo/anvils@1.0.0"));
    admin.publisher("alice").await;
    registry.publish("@acme/found", "1.0.0").await;
    registry.succeeds(&["limit", "npm:@acme/found", "--to", "alice"]).await;
    let limited = bob.get(path).await.expect_ok(path).text();
    assert!(limited.contains("anvils") && !limited.contains("found"));
    bob.put_json(path, &of_worker).await.expect_status(403);
}
