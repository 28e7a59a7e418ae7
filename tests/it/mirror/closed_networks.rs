//! Closed networks: a registry without access to the upstream gets bundles from one that has it.

use std::fs;
use std::path::{Path, PathBuf};

use cratekeeper_tests::{
    Cluster, Package, Setup, Upstream, mirrored_crate_path, mirrored_index_path, mirroring_crates,
    path_text,
};
use reqwest::Method;
use serde_json::Value;

use super::{cargo_with_mirror, checked_file, locked_version, offline_settings};

const NAME: &str = "bundled-crate";

/// A registry that can reach the upstream, and one that cannot.
struct Networks {
    upstream: Upstream,
    open: Cluster,
    closed: Cluster,
    /// The closed registry is configured with this upstream, but must not use it.
    forbidden: Upstream,
}

impl Networks {
    async fn start() -> Networks {
        let [upstream, forbidden] = [Upstream::start().await, Upstream::start().await];
        let open = mirroring_crates(1, &upstream);
        let closed = Setup::nodes(1).set("upstream.crates-io", offline_settings(&forbidden));
        Networks { upstream, open: open.start().await, closed: closed.start().await, forbidden }
    }

    /// Adds a version to the upstream, and has the open registry store it.
    async fn mirror(&self, version: &str) {
        self.upstream.add(&Package::new(NAME, version));
        self.store(version).await;
    }

    async fn store(&self, version: &str) {
        let client = self.open.admin();
        checked_file(&client, NAME).await;
        let path = mirrored_crate_path(NAME, version);
        let stored = client.send(Method::HEAD, &path, None).await;
        stored.expect_ok(version);
    }

    /// Exports what has changed after this sequence. Returns the bundle, and the sequence for the next one.
    async fn export(&self, after: u64) -> (PathBuf, u64) {
        let bundle = self.open.scratch.path().join(format!("{after}.tar"));
        let number = after.to_string();
        let options = ["--after", &number, "--to", path_text(&bundle)];
        let command = ["upstream", "export", "--output", "json"];
        let command = [&command[..], &options].concat();
        let exported = self.open.cli(&command).ok().await;
        let exported: Value = serde_json::from_str(&exported).expect("JSON");
        let until = exported["until"].as_u64().expect("a sequence");
        (bundle, until)
    }

    async fn import(&self, bundle: &Path) -> String {
        let command = ["upstream", "import", path_text(bundle)];
        self.closed.cli(&command).ok().await
    }

    async fn refused_import(&self, bundle: &Path) -> String {
        let before = self.closed.admin().sequence().await;
        let command = ["upstream", "import", path_text(bundle)];
        let refused = self.closed.cli(&command).fails().await;
        let after = self.closed.admin().sequence().await;
        assert_eq!(after, before, "a refused import has changed something");
        refused
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bundle_updates_a_closed_network() {
    let networks = Networks::start().await;
    let Networks { open, closed, .. } = &networks;
    let rule = r#"{ name = "no bad ones", deny = { crate = "bad-*" } }"#;
    open.apply_policy(&format!("rule = [{rule}]"), &[]).await;
    // The first bundle lists this version, but its tarball is not stored yet.
    networks.upstream.add(&Package::new(NAME, "1.1.0"));
    networks.mirror("1.0.0").await;
    let (first, until) = networks.export(0).await;
    networks.import(&first).await;
    let policy = closed.cli("policy show").ok().await;
    assert!(policy.contains("no bad ones"), "{policy}");

    let cargo = cargo_with_mirror(closed, "closed", &closed.public_url);
    let project = cargo.library("project", "0.1.0", &format!("{NAME} = \"1\""));
    cargo.ok(&project, &["build"]).await;
    assert_eq!(locked_version(&project, NAME), "1.0.0");

    networks.store("1.1.0").await;
    let (second, _) = networks.export(until).await;
    let imported = networks.import(&second).await;
    assert!(imported.contains("new tarballs: 1"), "{imported}");
    cargo.ok(&project, &["update"]).await;
    assert_eq!(locked_version(&project, NAME), "1.1.0");
    cargo.ok(&project, &["build", "--locked"]).await;
    assert!(networks.forbidden.requests().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn one_import_reports_all_conflicts_of_names() {
    let networks = Networks::start().await;
    let [open, closed] = [&networks.open, &networks.closed].map(Cluster::admin);
    let (names, copy) = (["first-twin", "second-twin"], "copied-crate");
    for name in [&names[..], &[copy]].concat() {
        let package = Package::new(name, "1.0.0");
        networks.upstream.add(&package);
        let path = mirrored_crate_path(name, "1.0.0");
        let stored = open.send(Method::HEAD, &path, None).await;
        stored.expect_ok(name);
        let package = if name == copy { package } else { package.source("//! Another one.\n") };
        closed.publish(&package).await.expect_ok("our own crate");
    }
    networks.mirror("1.0.0").await;
    let (bundle, _) = networks.export(0).await;
    let command = ["upstream", "import", path_text(&bundle)];
    let refused = networks.closed.cli(&command).fails().await;
    for name in [NAME, copy] {
        let other = closed.get(&mirrored_crate_path(name, "1.0.0")).await;
        other.expect_ok("a crate without a conflict");
    }

    let (_, advice) = refused.split_once("run `cratekeeper ").expect("advice");
    let (advice, _) = advice.split_once('`').expect("the end of the command");
    networks.closed.cli(advice).ok().await;
    networks.import(&bundle).await;
    for name in names {
        let path = mirrored_crate_path(name, "1.0.0");
        closed.get(&path).await.expect_ok(name);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bundle_of_another_history_replaces_no_checksum() {
    let networks = Networks::start().await;
    networks.upstream.add(&Package::new(NAME, "1.0.0"));
    checked_file(&networks.open.admin(), NAME).await;
    let (bundle, _) = networks.export(0).await;
    networks.import(&bundle).await;
    let client = networks.closed.admin();
    let kept = client.get(&mirrored_index_path(NAME)).await.expect_ok(NAME).text();

    let other = Networks::start().await;
    let package = Package::new(NAME, "1.0.0").source("//! Published again.\n");
    let tarball = other.upstream.add(&package);
    other.store("1.0.0").await;
    let (bundle, _) = other.export(0).await;
    networks.import(&bundle).await;
    let file = client.get(&mirrored_index_path(NAME)).await.expect_ok(NAME);
    assert_eq!(file.text(), kept);

    let version = format!("crates-io/{NAME}@1.0.0");
    let accept = ["upstream", "accept", &version];
    networks.closed.cli(&accept).ok().await;
    networks.import(&bundle).await;
    let path = mirrored_crate_path(NAME, "1.0.0");
    let accepted = client.get(&path).await.expect_ok("the new tarball");
    assert_eq!(accepted.body, tarball);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_incomplete_or_changed_bundle_is_refused() {
    let networks = Networks::start().await;
    networks.mirror("1.0.0").await;
    let (first, until) = networks.export(0).await;
    networks.mirror("1.1.0").await;
    let (second, _) = networks.export(until).await;

    let complete = fs::read(&first).expect("a bundle");
    let last = complete.iter().rposition(|byte| *byte != 0);
    let last = last.expect("the end of a tarball");
    let mut changed = complete.clone();
    changed[last] ^= 1;
    let broken = networks.closed.scratch.path().join("broken.tar");
    for bytes in [&complete[..last], &changed] {
        fs::write(&broken, bytes).expect("the test's directory is writable");
        let refused = networks.refused_import(&broken).await;
        let reason = "the bundle is incomplete or was changed";
        assert!(refused.contains(reason), "{refused}");
    }
    let refused = networks.refused_import(&second).await;
    let advice = "First import the bundle that `cratekeeper upstream export --after 0` creates";
    assert!(refused.contains(advice), "{refused}");

    networks.import(&first).await;
    networks.import(&second).await;
    let client = networks.closed.admin();
    let newest = client.get(&mirrored_index_path(NAME)).await.expect_ok(NAME);
    // An old bundle must not bring back an old state.
    networks.import(&first).await;
    let file = client.get(&mirrored_index_path(NAME)).await.expect_ok(NAME);
    assert_eq!(file.text(), newest.text());
    assert!(file.text().contains("1.1.0"), "{}", file.text());
}
