//! The advisories of distributions: the order of their versions, and their way into an air-gapped network.

use std::fs::File;
use std::process::Command;
use std::time::{Duration, SystemTime};

use cratekeeper_domain::{AdvisoryVersion, Ecosystem};
use cratekeeper_tests::{Client, OsvDatabase, OsvReport, Setup, cyclonedx, require_tool, wait_for};
use serde_json::{Value, json};

use super::Registry;

const PAIRS: usize = 300;

/// Returns the audit of packages with these URLs, once no gap is pending.
async fn audit(client: &Client, urls: &[&str]) -> Value {
    wait_for("no gap is pending", async || {
        let answer = client.post("/api/v1/audit", &cyclonedx(urls)).await;
        let report = answer.expect_ok("an audit").json();
        let is_pending = texts(&report["gaps"], "/pending").contains(&"true".to_owned());
        (!is_pending).then_some(report)
    })
    .await
}

/// Returns one field of each object in a list, sorted.
fn texts(list: &Value, pointer: &str) -> Vec<String> {
    let objects = list.as_array().expect("a list").iter();
    let fields = objects.map(|it| it.pointer(pointer).expect("a field").to_string());
    let mut found = Vec::from_iter(fields.map(|text| text.replace('"', "")));
    found.sort();
    found
}

/// Returns two valid versions with a common prefix, so that any part of them can decide.
fn similar_versions() -> [String; 2] {
    let pieces = |count: usize| {
        let all = "0 00 1 2 9 10 99999999999999999999 . . + ~ ~ a Z deb -1 -0 -~".split(' ');
        let choices = Vec::from_iter(all);
        String::from_iter(
            (0..fastrand::usize(..count)).map(|_| choices[fastrand::usize(..choices.len())]),
        )
    };
    let common = pieces(5);
    [(); 2].map(|()| {
        let epoch = ["0:", "1:", "10:"].get(fastrand::usize(..15)).unwrap_or(&"");
        format!("{epoch}1{common}{}", pieces(4))
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_are_ordered_like_dpkg() {
    let Some(dpkg) = require_tool("dpkg") else { return };
    let (mut urls, mut affected, mut expected) = (Vec::new(), Vec::new(), Vec::new());
    for number in 0..PAIRS {
        let [installed, fixed] = similar_versions();
        let holds = |relation| {
            let arguments = ["--compare-versions", &installed, relation, &fixed];
            let output = Command::new(&dpkg).args(arguments).output().expect("dpkg starts");
            assert!(output.stderr.is_empty(), "{output:?}");
            output.status.success()
        };
        let [left, right] = [&installed, &fixed]
            .map(|it| AdvisoryVersion::parse(Ecosystem::Debian, it).expect("a valid version"));
        let relation = if left < right {
            "lt"
        } else if left == right {
            "eq"
        } else {
            "gt"
        };
        assert!(holds(relation), "{installed} {relation} {fixed}");

        let name = format!("pair{number}");
        urls.push(format!("pkg:deb/debian/{name}@{installed}?distro=debian-99"));
        let ranges =
            json!([{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": fixed}]}]);
        affected
            .push(json!({"package": {"ecosystem": "Debian:99", "name": name}, "ranges": ranges}));
        expected.extend((left < right).then_some(name));
    }
    expected.sort();

    let registry = Registry::start(3).await;
    let report = OsvReport::distribution("Debian:99", "CVE-2026-1", "pair", None, "high");
    registry.osv.add(report.field("affected", affected));
    for node in 0..3 {
        let listed = Vec::from_iter(urls.iter().map(String::as_str));
        let found = audit(&registry.cluster.admin_at(node), &listed).await;
        assert_eq!(texts(&found["upgrades"], "/package/name"), expected);
        assert_eq!(found["gaps"], json!([]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bundle_carries_advisories_and_their_age() {
    let urls = [
        "pkg:deb/debian/curl@8.0-1?distro=debian-99",
        "pkg:apk/alpine/curl@8.0-r0?distro=alpine-3.200.1",
    ];
    let osv = OsvDatabase::start().await;
    for (release, fixed) in [("Debian:99", "8.0-2"), ("Alpine:v3.200", "8.0-r1")] {
        osv.add(OsvReport::distribution(release, "CVE-2026-1", "curl", Some(fixed), "high"));
    }
    let starting = Setup::nodes(1).start_with(|cluster| {
        let directory = cluster.scratch.path().join("osv");
        cluster.nodes[0].set("policy.osv", osv.copy_to(&directory));
        let archive = File::open(directory.join("Alpine/all.zip")).expect("an archive");
        let long_ago = SystemTime::now() - Duration::from_secs(8 * 24 * 60 * 60);
        archive.set_modified(long_ago).expect("it is the test's file");
    });
    let (open, closed) = tokio::join!(starting, Setup::nodes(1).start());
    let before = audit(&closed.admin(), &urls[..1]).await;
    assert_eq!(texts(&before["gaps"], "/kind"), ["no_source"]);

    let connected = audit(&open.admin(), &urls).await;
    let path = open.scratch.path().join("bundle.tar").display().to_string();
    open.cli("upstream export --to").arg(&path).ok().await;
    closed.cli("upstream import").arg(&path).ok().await;

    // Only Debian was named before the import.
    for report in [connected, audit(&closed.admin(), &urls).await] {
        assert_eq!(texts(&report["upgrades"], "/fixed_in"), ["8.0-2", "8.0-r1"]);
        assert_eq!(texts(&report["gaps"], "/kind"), ["outdated"]);
        assert!(report["gaps"].to_string().contains("Alpine"), "{report}");
        assert!(report["notes"].to_string().contains("`community`"));
    }
}
