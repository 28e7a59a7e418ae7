//! Recalls find what only lists of contents show, and no list clears a release.

use std::fs;

use cratekeeper_tests::{
    Client, ImageContent, MavenUpstream, OsvDatabase, OsvReport, Setup, Visitor, cyclonedx,
    objects_in, small_image, wait_for, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::{Registry, settled_audit};
use crate::recall::{Company, Services, listed, recall, warnings};

const CVE: &str = "CVE-2026-1";

fn libssl(version: &str) -> Value {
    cyclonedx(&[&format!("pkg:deb/debian/libssl3@{version}?distro=debian-99&upstream=openssl")])
}

/// Asks until the node has read all lists.
async fn ask(client: &Client, version: &str) -> Value {
    wait_for("the node has all lists", async || {
        let answer = recall(client, version).await;
        warnings(&answer, "unread_lists").is_empty().then_some(answer)
    })
    .await
}

async fn named(client: &Client, version: &str) -> Vec<String> {
    listed(&ask(client, version).await, "releases")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_finds_and_blocks_what_only_lists_show() {
    let registry = Registry::start(3).await;
    let fixed = "3.0.15-1";
    registry.osv.add(OsvReport::distribution("Debian:99", CVE, "openssl", Some(fixed), "high"));
    registry.osv.add(OsvReport::notice("Debian:99", "DSA-1-1", "openssl", fixed, &[CVE]));
    let [old, new, other] = [1, 2, 3].map(small_image);
    let index = ImageContent::index(vec![old.clone(), other]);
    registry.push("shop/api", "1", &index).await;
    registry.push("shop/api", "2", &new).await;
    registry.store_as_worker("shop/api", &old, &libssl("3.0.11-1~deb99u1")).await;
    registry.store_as_worker("shop/api", &new, &libssl(fixed)).await;
    let admin = registry.cluster.admin_at(2);
    settled_audit(&admin, "image:shop/api", "2").await;

    let affected =
        [format!("image:shop/api {} listed", old.digest()), "image:shop/api 1 index".to_owned()];
    for question in [CVE, "DSA-1-1", "debian/openssl@3.0.11", "debian/libssl3@3.0.11-1~deb99u1"] {
        assert_eq!(named(&admin, question).await, affected, "{question}");
    }
    assert_eq!(named(&admin, "debian/openssl").await.len(), 3);
    let nothing = ask(&admin, "CVE-2026-2").await;
    assert!(nothing["versions"][0]["text"].to_string().contains("Check the ID"));
    assert!(warnings(&nothing, "only_lists").contains("without an SBOM"));

    let visitor = Visitor::new(&registry.cluster.nodes[2].url()).with_token(admin.token());
    let page = visitor.get(&format!("/recall?version={CVE}")).await.text();
    let why = "its SBOM names deb libssl3 3.0.11-1~deb99u1";
    assert!(page.contains(why), "{page}");
    let printed = registry.succeeds(&["recall", "debian/openssl@3.0.11"]).await;
    assert!(printed.contains(why) && !printed.contains("policy deny"), "{printed}");

    registry.succeeds(&["recall", CVE, "--block", "--yes", "--reason", "SEC-1"]).await;
    registry.cluster.wait_converged().await;
    for (reference, status) in [("1", 403), (&old.digest(), 403), ("2", 200)] {
        let pulled = admin.image("shop/api").get(&format!("manifests/{reference}")).await;
        assert_eq!(pulled.status, status, "{reference}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_adds_to_the_downloads_and_clears_nothing() {
    let services = Services::start().await;
    let report = OsvReport::vulnerability("GHSA-1", "debug", "4.4.3", "HIGH");
    services.osv.add(report.field("aliases", json!([CVE])));
    let company = Company::with(services.setup(1).start().await, services).await;
    let admin = company.cluster.admin();
    let push = async |name: &str, seed: u64, url: &str| {
        let job = company.job(&format!("gitlab:shop/{name}"));
        job.image(&format!("shop/{name}")).push("1", &small_image(seed)).await;
        let path = format!("/api/v1/package/sbom?id=image:shop/{name}&version=1");
        admin.put_json(&path, &cyclonedx(&[url])).await.expect_ok(&path);
    };

    // This release is older than all downloads, and its version never came through the mirror.
    push("old", 1, "pkg:npm/debug@4.0.0").await;
    let debug = company.public("debug", "4.4.2");
    company.download(&company.job("gitlab:shop/api"), &debug).await;
    push("api", 2, "pkg:npm/debug@4.4.3").await;
    push("batch", 3, "pkg:npm/debug@4.4.3").await;

    let answer = ask(&admin, CVE).await;
    let expected = ["image:shop/api 1 same_day", "image:shop/old 1 listed"];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
    assert_eq!(listed(&answer, "unknown"), ["image:shop/batch 1 no_downloads"]);
    assert_eq!(answer["projects"], json!(["gitlab:shop/api"]));

    let by_name = ask(&admin, "npm/debug@4.0.0").await;
    assert_eq!(listed(&by_name, "releases"), expected[1..]);
    assert_eq!(warnings(&by_name, "unknown_version"), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_names_what_it_lacks_and_nothing_hidden() {
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::malware("MAL-2026-1", "@acme/ui", &[]));
    osv.fail_for("Debian");
    let mut registry = Registry::start_on(Setup::nodes(1), osv).await;
    let admin = registry.cluster.admin();
    admin.publisher("alice").await;
    let bob = admin.publisher_of_everything("bob").await;
    registry.publish("@acme/ui", "1.0.0").await;
    for (seed, tag, version) in [(1, "own", "1.0.0"), (2, "confused", "9.0.0")] {
        bob.image("shop/web").push(tag, &small_image(seed)).await;
        let list = cyclonedx(&[&format!("pkg:npm/%40acme/ui@{version}")]);
        registry.upload(&format!("image:shop/web@{tag}"), &list).await;
    }
    settled_audit(&admin, "image:shop/web", "confused").await;
    assert_eq!(named(&admin, "MAL-2026-1").await, ["image:shop/web confused listed"]);
    let own = ["image:shop/web own listed", "npm:@acme/ui 1.0.0 recalled"];
    assert_eq!(named(&admin, "npm:@acme/ui@1.0.0").await, own);

    assert_eq!(named(&bob, "npm:@acme/ui@1.0.0").await, own[..1]);
    registry.succeeds(&["limit", "npm:@acme/*", "--to", "alice"]).await;
    assert!(named(&bob, "npm:@acme/ui@1.0.0").await.is_empty());

    let before = objects_in(&registry.cluster.store());
    registry.upload("npm:@acme/ui@1.0.0", &libssl("3.0.11-1")).await;
    let unchecked = ask(&admin, CVE).await;
    assert!(warnings(&unchecked, "no_advisories").contains("Debian"), "{unchecked}");

    let lost = &objects_in(&registry.cluster.store()) - &before;
    registry.cluster.nodes[0].stop().await;
    for object in lost {
        fs::remove_file(registry.cluster.store().join("images").join(object)).unwrap();
    }
    registry.cluster.nodes[0].start_and_wait().await;
    wait_until("only the lost list is unread", async || {
        warnings(&recall(&admin, CVE).await, "unread_lists").contains("not read 1 SBOM,")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timestamped_build_means_its_whole_snapshot() {
    let registry = Registry::start(1).await;
    let admin = registry.cluster.admin();
    registry.push("shop/web", "1", &small_image(1)).await;
    let list = cyclonedx(&["pkg:maven/com.acme/kit@1.0-20261223.090000-4"]);
    registry.upload("image:shop/web@1", &list).await;

    let path = "/maven/com/acme/kit/1.0-SNAPSHOT/kit-1.0-20261222.101500-3.pom";
    let pom = MavenUpstream::pom("com.acme:kit:1.0-SNAPSHOT", &[]);
    admin.send(Method::PUT, path, Some(pom.into())).await.expect_success();

    let answer = ask(&admin, "maven:com.acme:kit@1.0-20261222.101500-3").await;
    let expected = ["image:shop/web 1 listed", "maven:com.acme:kit 1.0-SNAPSHOT recalled"];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
    let sentences = "1.0-SNAPSHOT was published here. This answer is about all its builds.";
    assert!(answer["versions"][0]["text"].to_string().contains(sentences), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn releases_can_be_named_like_snapshots() {
    let registry = Registry::start(1).await;
    let admin = registry.cluster.admin();
    let (dotted, build) = ("2.0.20261222.101500-3", "3.0-20261222.101500-3");
    for version in ["2.0.SNAPSHOT", dotted, "3.0-SNAPSHOT", build, "4.0-snapshot"] {
        let path = format!("/maven/com/acme/kit/{version}/kit-{version}.pom");
        let pom = MavenUpstream::pom(&format!("com.acme:kit:{version}"), &[]);
        admin.send(Method::PUT, &path, Some(pom.into())).await.expect_success();
    }

    for (typed, meant) in [
        ("2.0.SNAPSHOT", vec!["2.0.SNAPSHOT"]),
        (dotted, vec![dotted]),
        (build, vec![build, "3.0-SNAPSHOT"]),
        ("4.0-SNAPSHOT", vec!["4.0-snapshot"]),
    ] {
        let mut releases = named(&admin, &format!("maven:com.acme:kit@{typed}")).await;
        releases.sort();
        let expected = meant.iter().map(|it| format!("maven:com.acme:kit {it} recalled"));
        assert_eq!(releases, Vec::from_iter(expected), "{typed}");
    }
}
