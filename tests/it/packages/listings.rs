//! Search and other lists cost the same however long the past of a package is, and still show each change at once.

use cratekeeper_tests::{
    Client, Cluster, FORMATS, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Package, Visitor,
    cyclonedx, mirroring_npm, sample_id, serving_all_formats, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::rows::Work;

/// Number of versions that make a package large.
const VERSIONS: usize = 12;
/// Rows that a node can read meanwhile to check new files. Reading all versions of large packages would need four times as many.
const BACKGROUND_ROWS_MAX: u64 = 40;
/// Number of streams that the node keeps folded.
const FOLDED_MAX: usize = 4;
/// More than the events of all streams that a page needs anyway.
const ACCOUNTS: u64 = 40;

#[tokio::test(flavor = "multi_thread")]
async fn lists_read_only_what_they_show() {
    let setup = serving_all_formats(1).set("node.folded_crates_max", FOLDED_MAX as i64);
    let osv = OsvDatabase::start().await;
    osv.add(OsvReport::malware("MAL-2026-1", "worm", &[]));
    let cluster = setup.set("policy.osv", osv.url()).start().await;
    let (admin, list) = (cluster.admin(), cyclonedx(&["pkg:npm/worm@1.0.0"]));
    let has_advisories = async || admin.post("/api/v1/audit", &list).await.text().contains("MAL-");
    wait_until("the node has advisories", has_advisories).await;

    let small = rows_after_a_publish(&cluster, "small", 2).await;
    let large = rows_after_a_publish(&cluster, "large", VERSIONS).await;
    assert!(large <= small + BACKGROUND_ROWS_MAX, "{small} and {large}");
    releases_come_before_later_versions(&admin).await;
    npm_shows_the_tag_or_the_highest_version(&admin).await;
    crates_are_shown_as_if_they_were_read_in_full(&cluster).await;
    only_administrators_are_folded(&cluster).await;
}

async fn add_version(admin: &Client, name: &str, minor: usize) {
    for format in FORMATS {
        admin.must_publish(&sample_id(format, name), &format!("1.{minor}.0")).await;
    }
}

/// Returns the rows that one more version and all kinds of searches need.
async fn rows_after_a_publish(cluster: &Cluster, name: &str, mut versions: usize) -> u64 {
    let admin = cluster.admin();
    for minor in 0..versions {
        add_version(&admin, name, minor).await;
    }

    let paths = [
        format!("/search?q={name}"),
        format!("/search?q=com.acme:{name}"),
        format!("/search?q=acme-{name}"),
        format!("/api/v1/packages?q={name}"),
        format!("/npm/-/v1/search?text={name}"),
    ];
    let working = Work::least(&cluster.nodes[0], async || {
        add_version(&admin, name, versions).await;
        for path in &paths {
            let found = admin.page(path).await.expect_ok(path).text();
            assert!(found.contains(&format!("1.{versions}.0")), "{path}: {found}");
        }
        versions += 1;
    });
    working.await.rows
}

async fn yank(admin: &Client, id: &str, version: &str, yanked: bool) {
    let path = format!("/api/v1/package/version?id={id}&version={version}");
    let body = json!({ "yanked": yanked }).to_string();
    let answer = admin.send(Method::PATCH, &path, Some(body.into())).await;
    answer.expect_ok(&path);
}

/// Each step leaves out or brings back a version that the node did not remember.
async fn releases_come_before_later_versions(admin: &Client) {
    let commit = "1.9.1-0.20261222101501-abcdef123451";
    for (format, v, unfinished) in [("maven", "", "2.0-SNAPSHOT"), ("go", "v", commit)] {
        let package = sample_id(format, "steps");
        let shows = async |version: &str| {
            let path = format!("/api/v1/packages?q=steps+format:{format}");
            let found = admin.get(&path).await.expect_ok(&path).json();
            assert_eq!(found["packages"][0]["newest_version"], format!("{v}{version}"));
        };
        for version in ["1.0.0", "1.2.0", "1.3.0", "1.1.0"] {
            admin.must_publish(&package, version).await;
            shows(version).await;
        }
        admin.must_publish(&package, unfinished).await;
        shows("1.1.0").await;

        for (version, yanked, left) in [
            ("1.3.0", true, "1.1.0"),
            ("1.1.0", true, "1.2.0"),
            ("1.2.0", true, "1.0.0"),
            ("1.0.0", true, unfinished),
            ("1.3.0", false, "1.3.0"),
        ] {
            yank(admin, &package, &format!("{v}{version}"), yanked).await;
            shows(left).await;
        }
    }
}

async fn npm_shows_the_tag_or_the_highest_version(admin: &Client) {
    let shows = async |version: &str| {
        let found = admin.get("/npm/-/v1/search?text=large").await.json();
        assert_eq!(found["objects"][0]["package"]["version"], version);
        let document = admin.get("/npm/@acme%2flarge").await.json();
        assert_eq!(document["dist-tags"]["latest"], version);
    };
    let package = sample_id("npm", "large");
    admin.must_publish(&package, "2.0.0").await;
    shows("2.0.0").await;

    let tag = "/npm/-/package/@acme%2flarge/dist-tags/latest";
    admin.put_json(tag, &json!("1.3.0")).await.expect_ok(tag);
    shows("1.3.0").await;
    yank(admin, &package, "1.3.0", true).await;
    shows("2.0.0").await;
}

async fn crates_are_shown_as_if_they_were_read_in_full(cluster: &Cluster) {
    let (admin, node) = (cluster.admin(), &cluster.nodes[0]);
    let search = async || admin.get("/api/v1/crates?q=anvil").await.json()["crates"][0].take();
    let compare = async || {
        let full = admin.get("/api/v1/crates/anvil").await.json();
        assert_ne!(full["crate"], Value::Null);
        assert_eq!(search().await, full["crate"]);
    };
    let older = (0..VERSIONS).map(|minor| format!("1.{minor}.0"));
    for version in older.chain(["2.0.0-rc.1", "1.0.1"].map(str::to_owned)) {
        admin.publish(&Package::new("anvil", &version)).await.expect_ok(&version);
        compare().await;
    }
    for (method, change) in [
        (Method::DELETE, "1.10.0/yank"),
        (Method::DELETE, "1.11.0/yank"),
        (Method::DELETE, "1.0.1/yank"),
        (Method::PUT, "1.10.0/unyank"),
    ] {
        let path = format!("/api/v1/crates/anvil/{change}");
        admin.send(method, &path, None).await.expect_ok(&path);
        compare().await;
    }

    admin.publish(&Package::new("anvil", "3.0.0")).await.expect_ok("a version");
    for number in 0..FOLDED_MAX {
        let other = Package::new(&format!("other{number}"), "1.0.0");
        admin.publish(&other).await.expect_ok("another crate");
    }
    let before = Work::of(node).await.events;
    assert_eq!(search().await["max_version"], "3.0.0");
    let folded = Work::of(node).await.events - before;
    assert!(folded < VERSIONS as u64, "{folded} events");
}

async fn only_administrators_are_folded(cluster: &Cluster) {
    let (admin, node) = (cluster.admin(), &cluster.nodes[0]);
    let logins = (0..ACCOUNTS).map(|number| format!("person{number}"));
    for login in logins.chain(["zoe".to_owned()]) {
        admin.create_account(&login, "reader").await.expect_ok(&login);
    }
    let (path, role) = ("/api/v1/accounts/zoe/role", json!({"role": "admin"}));
    admin.put_json(path, &role).await.expect_ok(path);
    admin.create_token("zoe", &json!({"name": "laptop", "scopes": ["admin"]})).await;
    let bob = admin.publisher("bob").await;

    let before = Work::of(node).await.events;
    let visitor = Visitor::new(&cluster.public_url).with_token(bob.token());
    let page = visitor.get("/teams").await.expect_ok("the teams").text();
    assert!(page.contains("<strong>zoe</strong>"), "{page}");
    let folded = Work::of(node).await.events - before;
    assert!(folded < ACCOUNTS, "{folded} events");
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_follow_the_files_and_rules_of_public_packages() {
    let upstream = NpmUpstream::start().await;
    let cluster = mirroring_npm(1, &upstream).start().await;
    let admin = cluster.admin();
    let packages = ["1.0.0", "1.1.0", "1.2.0", "1.3.0"].map(|it| NpmPackage::new("left-pad", it));
    for package in &packages {
        upstream.add(package);
    }
    let search = async || admin.page("/search?q=left-pad").await.text();

    for (earlier, package) in packages.iter().enumerate() {
        cluster.use_version(package).await;
        let is_listed = async || {
            let cached = admin.get("/api/v1/upstreams/packages").await.json();
            cached["packages"][0]["files"] == earlier + 1 && search().await.contains("1.3.0")
        };
        wait_until("lists have the new file", is_listed).await;
        assert!(!search().await.contains("blocked"));
    }

    let rules = json!([{"name": "no padding", "deny": {"package": "npm:left-*"}}]);
    admin.set_rules(rules).await;
    let denied = search().await;
    assert!(denied.contains("some versions blocked") && !denied.contains("1.3.0"), "{denied}");
    admin.set_rules(json!([])).await;
    assert!(!search().await.contains("blocked"));
}
