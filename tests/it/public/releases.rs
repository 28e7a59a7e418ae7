//! A minimum release age must not break releases that consist of several packages, or tags that move every day.

use std::fs;
use std::time::Duration;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    NpmPackage, NpmUpstream, OsvDatabase, OsvReport, ago, mirroring_npm, npm_tarball_path,
};
use serde_json::{Value, json};

use super::clients::{NPM, Office, copy_app, installed, write_app};

/// Ages in minutes.
const YOUNG: u64 = 180;
const ONE_DAY: u64 = 24 * 60;
const OLD: u64 = 100 * ONE_DAY;

/// Publishes a version that has these optional dependencies with its own number.
fn publish(upstream: &NpmUpstream, name: &str, version: &str, minutes: u64, parts: &[&str]) {
    let needed = Value::from_iter(parts.iter().map(|part| (*part, version)));
    let package = NpmPackage::new(name, version).field("optionalDependencies", needed);
    upstream.add_published(&package, &ago(Duration::from_secs(60 * minutes)));
    set_publisher(upstream, name, version, "author");
}

fn set_publisher(upstream: &NpmUpstream, name: &str, version: &str, account: &str) {
    upstream.edit(name, |it| it["versions"][version]["_npmUser"] = json!({"name": account}));
}

/// Publishes an old 1.0.0 and a young 1.0.1 of a package and its parts.
fn publish_project(upstream: &NpmUpstream, name: &str, parts: &[&str]) {
    for (version, minutes) in [("1.0.0", OLD), ("1.0.1", YOUNG)] {
        publish(upstream, name, version, minutes, parts);
        for part in parts {
            publish(upstream, part, version, minutes + 5, &[]);
        }
    }
}

async fn with_fixes(names: &[&str]) -> OsvDatabase {
    let osv = OsvDatabase::start().await;
    for (number, name) in names.iter().enumerate() {
        let id = format!("GHSA-{number}");
        osv.add(OsvReport::vulnerability(&id, name, "1.0.1", "HIGH"));
    }
    osv
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fix_exempts_only_its_own_parts_on_every_node() {
    let upstream = NpmUpstream::start().await;
    let osv = with_fixes(&["kit", "@pack/core", "bait", "worm", "lure"]).await;
    publish_project(&upstream, "kit", &["kit-linux", "@kit/mac", "@img/kit-arm"]);
    publish(&upstream, "kit-linux", "1.0.2", YOUNG, &[]);
    publish_project(&upstream, "kit-unneeded", &[]);
    publish_project(&upstream, "@pack/core", &["@pack/binding"]);
    publish_project(&upstream, "@pack/binding", &["@pack/binding-linux"]);
    publish_project(&upstream, "worm", &["worm-linux"]);
    osv.add(OsvReport::malware("MAL-2026-1", "worm", &["1.0.1"]));

    // Each of these lacks one sign of a common project. The last one is private.
    let lured = [
        "bait-new",
        "popular",
        "bait-late",
        "bait-apart",
        "bait-bad",
        "@victim/bait",
        "@acme/secret",
    ];
    publish_project(&upstream, "bait", &lured);
    publish(&upstream, "bait", "1.0.0", OLD, &lured[1..]);
    publish(&upstream, "bait", "0.9.0", 2 * ONE_DAY, &lured);
    publish(&upstream, "bait-new", "0.9.0", 2 * ONE_DAY, &[]);
    publish(&upstream, "bait-late", "1.0.1", 5, &[]);
    publish(&upstream, "bait-apart", "1.0.0", 2 * OLD, &[]);
    osv.add(OsvReport::malware("MAL-2026-2", "bait-bad", &["1.0.1"]));

    // A stolen token has published both new versions. The name of a CI service proves nothing, but a scope does.
    set_publisher(&upstream, "@victim/bait", "1.0.0", "victim");
    publish_project(&upstream, "lure", &["lure-linux"]);
    for name in ["lure", "lure-linux", "@pack/binding"] {
        set_publisher(&upstream, name, "1.0.0", "GitHub Actions");
    }

    let setup = mirroring_npm(3, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start().await;
    let clients = cluster.admins();
    let file = |name: &str| npm_tarball_path(&NpmPackage::new(name, "1.0.1"));

    // As with `npm ci`, no one has requested a list or the fix itself.
    let parts = ["kit-linux", "@kit/mac", "@img/kit-arm", "@pack/binding-linux"];
    for (name, node) in parts.into_iter().zip(clients.iter().cycle()) {
        node.get(&file(name)).await.expect_ok(name);
    }
    for node in &clients {
        for name in lured[..6].iter().chain(&["kit-unneeded", "worm-linux", "lure-linux"]) {
            assert_eq!(node.get(&file(name)).await.status, 403, "{name}");
        }
        for name in ["kit", "kit-linux", "@pack/binding"] {
            let listed = Npm.list(node, name).await;
            assert_eq!(Npm.versions(&listed), ["1.0.0", "1.0.1"], "{name}");
            assert_eq!(listed["versions"]["1.0.1"].get("deprecated"), None);
        }
        let warning = Npm.list(node, "bait").await["versions"]["1.0.1"]["deprecated"].to_string();
        assert!(warning.contains("popular"), "{warning}");
    }
    assert!(!upstream.has_seen("secret"));

    let explain = ["policy", "explain", "npm/@pack/binding@1.0.1"];
    let explained = cluster.cli(&explain).ok().await;
    assert!(explained.contains("can be used"), "{explained}");

    let strict = json!([{"name": "young", "deny": {"younger_than": "1d"}}]);
    cluster.use_version(&NpmPackage::new("kit-linux", "1.0.1")).await;
    clients[0].set_rules(strict).await;
    clients[0].get(&file("kit-linux")).await.expect_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exception_names_the_parts_that_are_still_refused() {
    let upstream = NpmUpstream::start().await;
    publish_project(&upstream, "@kit/cli", &["@kit/linux", "other"]);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let allow = async |targets: &[&str]| {
        let command = ["policy", "allow", "--rule", "a day old", "--reason", "A-1"];
        cluster.faulty_cli(&command).args(targets).run().await.stderr
    };

    let release = ["npm/@kit/cli@1.0.1", "npm/@kit/linux@1.0.1", "npm/other@1.0.1"];
    let warning = allow(&release[..1]).await;
    let advice = format!("policy allow {} --rule 'a day old'", release[1..].join(" "));
    assert!(warning.contains(&advice), "{warning}");

    let complete = allow(&release).await;
    assert!(!complete.contains("refuse"), "{complete}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tag_resolves_to_the_newest_allowed_version_of_its_line() {
    let upstream = NpmUpstream::start().await;
    let old = "3.9.0 4.1.0 4.3.0 5.0.0 5.1.0-dev.9 5.1.0-dev.10 5.1.0-beta.1 0.0.0-canary-fedcbaa 0.0.0-canary-1a2b3c4 0.0.0-pr-12-1";
    for (place, version) in (0..).zip(old.split(' ')) {
        publish(&upstream, "kit", version, OLD - place, &[]);
    }
    let cases = [
        ("next", "5.1.0-dev.11", Some("5.1.0-dev.10")),
        ("canary", "0.0.0-canary-0a0a0a0", Some("0.0.0-canary-1a2b3c4")),
        ("latest-4", "4.2.0", Some("4.1.0")),
        ("rc", "5.1.0-rc.1", None),
        ("pr-13", "0.0.0-pr-13-1", None),
        ("future", "6.0.0", None),
    ];
    for (tag, version, _) in cases {
        publish(&upstream, "kit", version, YOUNG, &[]);
        upstream.edit("kit", |it| it["dist-tags"][tag] = version.into());
    }

    let cluster = mirroring_npm(1, &upstream).start().await;
    let admin = cluster.admin();
    let listed = Npm.list(&admin, "kit").await;
    for (tag, _, expected) in cases {
        assert_eq!(listed["dist-tags"][tag].as_str(), expected, "{tag}");
        let single = admin.get(&format!("/npm/kit/{tag}")).await.json();
        assert_eq!(single["version"].as_str(), expected, "{tag}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_installs_whole_releases_and_locks_no_warning() {
    let (upstream, osv) = (NpmUpstream::start().await, with_fixes(&["kit"]).await);
    publish_project(&upstream, "kit", &["@kit/linux"]);
    for name in ["pinned", "ranged", "backport", "picky"] {
        publish(&upstream, name, "1.0.0", OLD, &[]);
        publish(&upstream, name, "1.1.0", ONE_DAY + 5, &[]);
    }
    publish(&upstream, "backport", "2.0.0", OLD, &[]);
    for version in ["1.0.0", "1.1.0"] {
        upstream.edit("picky", |it| it["versions"][version]["engines"] = json!({"node": ">=999"}));
    }
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let cluster = setup.start().await;
    let Some(office) = Office::open_with(&cluster, &[NPM.name]).await else {
        return;
    };

    let [alice, job] = ["alice", "job"].map(|name| office.user(name, &cluster.admin_token));
    write_app(&alice, &json!({"pinned": "1.1.0", "ranged": "^1", "backport": "^1", "picky": "^1"}));
    alice.ok("cd app && npm install kit@1.0.0 && npm audit fix --audit --package-lock-only").await;
    let lock = fs::read_to_string(alice.home().join("app/package-lock.json")).unwrap();
    assert!(!lock.contains("deprecated"), "{lock}");

    copy_app(&alice, &job).await;
    job.ok("cd app && npm ci").await;
    let found = ["kit", "@kit/linux", "ranged", "backport"].map(|name| installed(&job, name));
    assert_eq!(found, ["1.0.1", "1.0.1", "1.0.0", "1.0.0"]);
    assert_eq!(installed(&job, "picky"), "1.0.0");
}
