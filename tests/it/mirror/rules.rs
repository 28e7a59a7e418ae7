//! Rules: which versions cargo selects with each of them, and which ones it can download.

use std::time::Duration;

use cratekeeper_tests::{
    Client, Cluster, Package, Upstream, ago, mirrored_crate_path, mirroring_crates,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::{cargo_with_mirror, checked_file, locked_project, locked_version};

const HOUR: Duration = Duration::from_secs(60 * 60);
const FETCH_LOCKED: [&str; 2] = ["fetch", "--locked"];

const EFFECTS: [&str; 3] = ["hide", "deny", "allow"];
/// All of these match the versions 1.1.0 and 1.2.0, but not 1.0.0.
const CONDITIONS: [(&str, &str); 5] = [
    ("version", r#"version = ">=1.1""#),
    ("upstream", r#"upstream = "crates-io", version = ">1.0.0""#),
    ("young", r#"younger_than = "1d""#),
    ("removed", "removed_upstream = true"),
    ("advisory", r#"advisory = "vulnerable""#),
];

/// There is a crate for each effect of each condition, such as `deny-young`. Its rule has the same name.
fn names() -> Vec<String> {
    let names =
        EFFECTS.map(|effect| CONDITIONS.map(|(condition, _)| format!("{effect}-{condition}")));
    names.concat()
}

fn policy() -> String {
    let mut rules = String::new();
    for (name, (_, condition)) in names().iter().zip(CONDITIONS.iter().cycle()) {
        let effect = name.split('-').next().unwrap_or_default();
        let matching = format!("{{ crate = \"{name}\", {condition} }}");
        rules.push_str(&format!("{{ name = \"{name}\", {effect} = {matching} }},\n"));
    }
    let overridden = r#"{ name = "all", deny = { crate = "allow-*" } }"#;
    let watching = r#"{ name = "watching", deny = { crate = "hide-version" }, watch = true }"#;
    format!("contact = \"Ask alice.\"\nrule = [\n{rules}{overridden},\n{watching},\n]\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_obeys_every_rule() {
    let upstream = Upstream::start().await;
    for name in names() {
        upstream.add(&Package::new(&name, "1.0.0"));
        for version in ["1.1.0", "1.2.0"] {
            let package = Package::new(&name, version);
            if name.ends_with("-young") {
                upstream.add_published(&package, &ago(HOUR))
            } else {
                upstream.add(&package)
            };
        }
    }
    let starting = mirroring_crates(1, &upstream).with_clocks().start_with(|cluster| {
        for effect in EFFECTS {
            let versions = "patched = []\nunaffected = [\"<1.1\"]";
            cluster.advise(&format!("{effect}-advisory"), versions);
        }
    });
    let cluster = starting.await;
    let client = cluster.admin();
    // HEAD stores the tarballs, so the rules below are about stored ones, too.
    let paths = names().into_iter().map(|name| mirrored_crate_path(&name, "1.1.0"));
    let paths: Vec<String> = paths.collect();
    let storing = paths.iter().map(|path| client.send(Method::HEAD, path, None));
    for stored in join_all(storing).await {
        stored.expect_ok("a stored tarball");
    }
    remove_versions(&client, &upstream, &cluster).await;
    client.recorded("advisories_read", 1).await;
    cluster.apply_policy(&policy(), &[]).await;

    new_builds_avoid_hidden_and_denied_versions(&cluster).await;
    locked_versions_build_unless_they_are_denied(&cluster, &upstream).await;
    an_exception_outlives_the_next_policy(&cluster).await;
}

/// The upstream removes two versions of some crates for longer than 15 minutes.
async fn remove_versions(client: &Client, upstream: &Upstream, cluster: &Cluster) {
    let names = EFFECTS.map(|effect| format!("{effect}-removed"));
    for name in &names {
        let file = upstream.file(name);
        let first = file.lines().next().expect("there are three lines");
        upstream.write_file(name, &format!("{first}\n"));
    }
    for minutes in [0, 16] {
        cluster.jump(minutes * 60);
        join_all(names.iter().map(|name| checked_file(client, name))).await;
    }
}

async fn new_builds_avoid_hidden_and_denied_versions(cluster: &Cluster) {
    let cargo = cargo_with_mirror(cluster, "new", &cluster.public_url);
    let dependencies = names().join(" = \"1\"\n") + " = \"1\"\n";
    let project = cargo.library("project", "0.1.0", &dependencies);
    cargo.ok(&project, &["fetch"]).await;
    for name in names() {
        let expected = if name.starts_with("allow-") { "1.2.0" } else { "1.0.0" };
        assert_eq!(locked_version(&project, &name), expected, "{name}");
    }
}

async fn locked_versions_build_unless_they_are_denied(cluster: &Cluster, upstream: &Upstream) {
    let cargo = cargo_with_mirror(cluster, "locked", &cluster.public_url);
    let client = cluster.admin();
    let requests = upstream.tarball_requests();
    for (condition, _) in CONDITIONS {
        let hidden = Package::new(&format!("hide-{condition}"), "1.1.0");
        let project = locked_project(&cargo, &hidden);
        cargo.ok(&project, &FETCH_LOCKED).await;

        let name = format!("deny-{condition}");
        let project = locked_project(&cargo, &Package::new(&name, "1.1.0"));
        let refused = cargo.refused(&project, &FETCH_LOCKED).await;
        let rule = format!("cannot download {name} 1.1.0: rule \\\"{name}\\\" refuses it");
        let advice = format!("Run cargo update -p {name}.");
        // The page is the end of the message.
        let page = format!("/upstream/crates-io/{name}?version=1.1.0\"}}");
        refused.says(&["got 403", &rule, &advice, "Ask alice. See ", &page]);
        // This one is not stored.
        let refused = client.get(&mirrored_crate_path(&name, "1.2.0")).await;
        assert_eq!(refused.status, 403, "{name}: {}", refused.text());
    }
    assert_eq!(upstream.tarball_requests(), requests);
    for (effect, count) in [("deny", 10.0), ("watch", 1.0)] {
        let labels = format!("{{upstream=\"crates-io\",effect=\"{effect}\"}}");
        let metric = format!("cratekeeper_policy_refusals_total{labels}");
        let counted = cluster.nodes[0].metric(&metric).await;
        assert!(counted >= Some(count), "{metric}: {counted:?}");
    }
}

/// The refusal contains the command that allows exactly this version.
async fn an_exception_outlives_the_next_policy(cluster: &Cluster) {
    let version = "crates-io/deny-version@1.1.0";
    let explained = cluster.cli("policy explain").arg(version).ok().await;
    let expected = "the rule \"deny-version\" refuses it";
    assert!(explained.contains(expected), "{explained}");
    let path = mirrored_crate_path("deny-version", "1.1.0");
    let refusal = cluster.admin().get(&path).await.detail();
    let (_, rest) = refusal.split_once("run cratekeeper ").expect("advice");
    let (advice, _) = rest.split_once(". Ask alice.").expect("a contact");
    assert!(explained.contains(advice), "{explained}");
    let allow: Vec<&str> = advice.split(' ').collect();
    cluster.cli(&[&allow[..], &["--for", "30d"]].concat()).ok().await;
    let client = cluster.admin();
    client.get(&path).await.expect_ok("the exception");
    client.get(&mirrored_crate_path("deny-version", "1.2.0")).await.expect_status(403);

    let tried = cluster.apply_policy("rule = []", &["--dry-run"]).await;
    let differences = cluster.apply_policy("rule = []", &[]).await;
    assert_eq!(differences, tried, "a dry run differs, or has changed something");
    assert!(tried.contains("removed rule: hide-young"), "{tried}");
    let shown = cluster.cli("policy show").ok().await;
    let expected = format!("# exception: {{ name = \"{version}: deny-version\"");
    assert!(shown.contains(&expected), "{shown}");

    let disallow = ["policy", "disallow", version];
    cluster.cli(&disallow).ok().await;
    let shown = cluster.cli("policy show").ok().await;
    assert!(!shown.contains("exception"), "{shown}");
    let refused = cluster.cli(&disallow).fails().await;
    assert!(refused.contains("there is no such exception"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_security_fix_is_available_at_once() {
    let (name, part) = ("repaired-crate", "repaired-core");
    let upstream = Upstream::start().await;
    for name in [name, part] {
        upstream.add(&Package::new(name, "1.0.0"));
        for version in ["1.0.1", "1.1.0"] {
            upstream.add_published(&Package::new(name, version), &ago(HOUR));
        }
    }
    upstream.write_file(name, &with_part(&upstream.file(name), part));
    let starting = mirroring_crates(1, &upstream).start_with(|cluster| {
        cluster.advise(name, "patched = [\">=1.0.1\"]");
    });
    // The first request waits for the advisories.
    let cluster = starting.await;
    let cargo = cargo_with_mirror(&cluster, "careful", &cluster.public_url);
    let project = cargo.library("project", "0.1.0", &format!("{name} = \"1\""));
    cargo.ok(&project, &["generate-lockfile"]).await;
    // Version 1.1.0 has the fix, too, but it is as young and has more changes.
    assert_eq!(locked_version(&project, name), "1.0.1");
    assert_eq!(locked_version(&project, part), "1.0.1");
}

/// Returns an index file in which each version needs exactly the same version of another crate.
fn with_part(file: &str, part: &str) -> String {
    let lines = file.lines().map(|line| {
        let mut line: Value = serde_json::from_str(line).expect("a line is JSON");
        let exact = format!("={}", line["vers"].as_str().expect("a version"));
        line["deps"] = json!([{
            "name": part, "req": exact, "features": [], "optional": false,
            "default_features": true, "target": null, "kind": "normal",
        }]);
        format!("{line}\n")
    });
    lines.collect()
}
