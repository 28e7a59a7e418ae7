//! What was not checked never looks clean.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use cratekeeper_tests::{
    ImageContent, OsvDatabase, OsvReport, Scratch, Setup, cyclonedx, objects_in, wait_until,
};
use serde_json::{Value, json};

use super::findings::audit_file;
use super::{Registry, image_of, settled_audit};

const HARMLESS: &str = "pkg:npm/harmless@1.0.0";
const LODASH: &str = "pkg:npm/lodash@4.17.15";

#[tokio::test(flavor = "multi_thread")]
async fn unchecked_is_never_clean() {
    let copy = Scratch::named("unchecked-advisories");
    let registry = start_with_a_faulty_copy(copy.path()).await;

    each_platform_needs_a_list(&registry).await;
    versions_need_a_list(&registry).await;
    a_lost_list_is_a_gap(&registry).await;
    files_name_their_gaps(&registry).await;
    an_empty_list_hides_nothing(&registry).await;
    only_a_dismissal_lets_a_gap_pass(&registry).await;
    a_worker_is_awaited_until_it_fails(&registry).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_registry_without_advisories_reports_that() {
    let cluster = Setup::nodes(1).start().await;
    let report = audit_file(&cluster.admin(), "", &[HARMLESS]).await;
    assert_gaps(&report, &["no_source"]);
}

/// Starts three nodes with a copy of the database in which PyPI is missing, Maven is eight days old, and Go is a new file with old reports.
async fn start_with_a_faulty_copy(copy: &Path) -> Registry {
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::vulnerability("GHSA-1", "lodash", "4.17.21", "HIGH"));
    osv.add(OsvReport::distribution("Debian:9", "CVE-2020-9", "zlib", None, "low"));
    osv.backdate("Go");
    let source = osv.copy_to(copy);
    fs::remove_file(copy.join("PyPI/all.zip")).expect("the files of the test are writable");
    let old = File::open(copy.join("Maven/all.zip")).expect("the files of the test are writable");
    let then = SystemTime::now() - Duration::from_secs(8 * 86_400);
    old.set_modified(then).expect("the files of the test are writable");

    let setup = Setup::nodes(3).set("packages.formats", vec!["image", "npm"]);
    let cluster = setup.set("policy.osv", source).start().await;
    Registry { cluster, osv }
}

pub(crate) async fn each_platform_needs_a_list(registry: &Registry) {
    let [listed, other] = ["amd64", "arm64"].map(|text| image_of(&[("platform", text)]));
    let index = ImageContent::index(vec![listed.clone(), other.clone()]);
    registry.push("shop/index", "1", &index).await;
    let list = cyclonedx(&[HARMLESS]);
    registry.store_as_worker("shop/index", &listed, &list).await;

    let report = expect(registry, "image:shop/index", "1", &["no_list"]).await;
    let text = report["gaps"][0]["text"].as_str().expect("a text");
    assert!(text.starts_with("linux/arm64: "), "{text}");

    // A lock file says nothing about the base image.
    registry.upload("image:shop/index@1", &list).await;
    expect(registry, "image:shop/index", "1", &["no_list"]).await;

    registry.store_as_worker("shop/index", &other, &list).await;
    let complete = expect(registry, "image:shop/index", "1", &[]).await;
    assert_eq!(complete["summary"], "1 package; no known vulnerabilities");
}

async fn versions_need_a_list(registry: &Registry) {
    registry.publish("@acme/app", "1.0.0").await;
    expect(registry, "npm:@acme/app", "1.0.0", &["no_list"]).await;
    registry.upload("npm:@acme/app@1.0.0", &cyclonedx(&[])).await;
    expect(registry, "npm:@acme/app", "1.0.0", &["empty_list"]).await;
}

async fn a_lost_list_is_a_gap(registry: &Registry) {
    registry.publish("@acme/app", "2.0.0").await;
    let store = registry.cluster.store();
    let (before, list) = (objects_in(&store), cyclonedx(&["pkg:npm/lost@1.0.0"]));
    registry.upload("npm:@acme/app@2.0.0", &list).await;
    for object in objects_in(&store).difference(&before) {
        fs::remove_file(store.join("images").join(object))
            .expect("the files of the test are writable");
    }
    expect(registry, "npm:@acme/app", "2.0.0", &["unreadable_list"]).await;
}

async fn files_name_their_gaps(registry: &Registry) {
    let client = registry.cluster.admin_at(1);
    let audit = async |urls: &[&str]| audit_file(&client, "", urls).await;
    for (url, gaps) in [
        ("pkg:deb/debian/a@1?distro=debian-99", &[][..]),
        ("pkg:deb/debian/a@1?distro=debian-98", &["no_advisories"]),
        ("pkg:deb/debian/a@1?distro=debian-9", &["end_of_life"]),
        ("pkg:deb/debian/a@1?distro=debian", &["unknown_distribution"]),
        ("pkg:deb/debian/a@1", &["unknown_distribution"]),
        ("pkg:deb/debian/a?distro=debian-99", &["empty_list"]),
        ("pkg:rpm/fedora/a@1?distro=fedora-40", &["unknown_distribution"]),
        ("pkg:pypi/requests@2.0.0", &["not_read"]),
        ("pkg:maven/org.acme/a@1.0", &["outdated"]),
        ("pkg:golang/example.com/a@v1.0.0", &["outdated"]),
    ] {
        assert_gaps(&audit(&[HARMLESS, url]).await, gaps);
    }

    for form in ["composer/laravel/#@10.0.0", "gem/#", "generic/#@1"] {
        let [a, b, c, d] = ["a", "b", "c", "d"].map(|it| format!("pkg:{}", form.replace('#', it)));
        assert_gaps(&audit(&[HARMLESS, &a, &b, &c]).await, &[]);
        assert_gaps(&audit(&[HARMLESS, &a, &b, &c, &d]).await, &["unchecked_entries"]);
    }

    let others = ["pkg:generic/node@22.0.0", "pkg:npm/unversioned", HARMLESS];
    assert_gaps(&audit(&others[..2]).await, &["empty_list"]);
    let report = audit(&others).await;
    let notes = [
        "Not checked, for lack of a supported ecosystem: generic node 22.0.0.",
        "Not checked, for lack of an exact version: npm unversioned.",
    ];
    assert_eq!(report["notes"], json!(notes));
    let summary = "3 packages; no known vulnerabilities in those that were checked";
    assert_eq!(report["summary"], summary);
}

async fn an_empty_list_hides_nothing(registry: &Registry) {
    let (image, list) = (image_of(&[("app", "api")]), cyclonedx(&[LODASH]));
    registry.push("shop/api", "1", &image).await;
    registry.store_as_worker("shop/api", &image, &list).await;
    let before = expect(registry, "image:shop/api", "1", &[]).await;
    assert!(before["notes"].to_string().contains("no lock file"));
    assert_eq!(before["upgrades"][0]["fixed_in"], "4.17.21");

    registry.upload("image:shop/api@1", &cyclonedx(&[])).await;
    let after = expect(registry, "image:shop/api", "1", &["empty_list"]).await;
    assert_eq!(after["upgrades"], before["upgrades"]);
}

async fn only_a_dismissal_lets_a_gap_pass(registry: &Registry) {
    let gate = |release: &'static str| ["audit", release, "--fail-on", "high"];
    let (empty, vulnerable) = (gate("npm:@acme/app@1.0.0"), gate("image:shop/api@1"));
    assert!(!registry.run(&empty).await.success, "a gap passes");

    for packages in ["npm:@acme/*", "image:shop/api"] {
        let reason = ["--reason", "has no dependencies", "--for", "30d"];
        let arguments = [["audit", "dismiss", "unchecked", packages], reason].concat();
        registry.succeeds(&arguments).await;
    }
    registry.succeeds(&empty).await;
    expect(registry, "npm:@acme/app", "1.0.0", &["empty_list"]).await;
    assert!(!registry.run(&vulnerable).await.success, "a finding passes");
}

async fn a_worker_is_awaited_until_it_fails(registry: &Registry) {
    let (admin, image) = (registry.cluster.admin(), image_of(&[("app", "new")]));
    registry.push("shop/new", "1", &image).await;
    let token = json!({"name": "awaited", "scopes": ["sbom", "read"]});
    let worker = admin.with_token(&admin.create_token("lister", &token).await.1);

    let path = "/api/v1/package/audit?id=image:shop/new&version=1";
    wait_until("the audit waits for the worker", async || {
        let alive = worker.put_json("/api/v1/sbom/worker", &json!({})).await;
        alive.expect_ok("the sign of life");
        let report = registry.cluster.admin_at(2).get(path).await.json();
        assert_gaps(&report, &["no_list"]);
        report["gaps"][0]["pending"] == true
    })
    .await;

    let digest = image.digest();
    let failure = format!("/api/v1/sbom/failure?id=image:shop/new&version={digest}");
    let reason = json!({"reason": "too many files"});
    worker.put_json(&failure, &reason).await.expect_ok(&failure);
    let report = expect(registry, "image:shop/new", "1", &["worker_failed"]).await;
    assert!(report["gaps"].to_string().contains("too many files"));
}

/// Checks the kinds of the gaps of a release on all nodes. Returns its audit.
async fn expect(registry: &Registry, id: &str, version: &str, gaps: &[&str]) -> Value {
    let mut report = Value::Null;
    for node in 0..registry.cluster.nodes.len() {
        report = settled_audit(&registry.cluster.admin_at(node), id, version).await;
        assert_gaps(&report, gaps);
    }
    report
}

#[track_caller]
fn assert_gaps(report: &Value, expected: &[&str]) {
    let gaps = report["gaps"].as_array().expect("a list");
    let kinds = Vec::from_iter(gaps.iter().filter_map(|gap| gap["kind"].as_str()));
    assert_eq!(kinds, expected, "a gap is lost, or invented: {report}");
    let summary = report["summary"].as_str().expect("a text");
    let admits = summary == "not checked" || summary.ends_with("not completely checked");
    assert_eq!(admits, !expected.is_empty(), "{summary}");
}
