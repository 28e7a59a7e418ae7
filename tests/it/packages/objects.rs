//! Files of file packages and pages of documentation are objects: they are stored once, repaired by the next upload, and backups need only those that
//! something names.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_tests::lab::DAY;
use cratekeeper_tests::{
    Client, FORMATS, MANAGED_FORMATS, Package, Scratch, Setup, SweptCluster, TestPackage,
    docs_archive, objects_in, sample_id, sample_paths, serving_everything, small_image,
};
use reqwest::Method;
use serde_json::json;

pub(super) const DOCS: &str = "/docs/anvils/1.0.0/anvils/forge.js";
pub(super) const SNAPSHOT: &str = "/maven/com/acme/nightly/1.0-SNAPSHOT/nightly-1.0";
const MODULE: &str = "/go/example.com/acme/old/@v";

/// Publishes `kit` in these formats, and a crate with documentation. Can be repeated.
async fn publish_everything(admin: &Client, formats: &[&str]) {
    for format in formats {
        admin.publish_sample(format, "kit").await.expect_success();
    }
    let package = Package::new("anvils", "1.0.0");
    admin.publish(&package).await.expect_ok("a crate");
    document(admin, "current").await;
}

pub(super) async fn document(admin: &Client, text: &str) {
    let archive = docs_archive(&[("anvils/forge.js", text)]);
    admin.store_docs("anvils/1.0.0", archive).await.expect_ok("documentation");
}

/// Returns what clients get of [`publish_everything`], and at these other paths.
async fn downloads(admin: &Client, formats: &[&str], more: &[String]) -> Vec<Bytes> {
    let of_kit = Vec::from_iter(formats.iter().flat_map(|format| sample_paths(format, "kit")));
    let mut bodies = Vec::new();
    for path in of_kit.iter().chain(more).map(|it| &**it).chain([DOCS]) {
        bodies.push(admin.get(path).await.expect_ok(path).body);
    }
    bodies
}

#[tokio::test(flavor = "multi_thread")]
async fn publishing_again_repairs_missing_and_corrupt_files() {
    let mut cluster = serving_everything().with_docs_host().start().await;
    let (admin, store) = (cluster.admin(), cluster.store());
    publish_everything(&admin, &FORMATS).await;
    let (objects, sequence) = (objects_in(&store), admin.sequence().await);
    // Wheels and Go modules have two files.
    assert_eq!(objects.len(), FORMATS.len() + 2 + 1, "{objects:?}");
    let files = || objects.iter().map(|it| store.join("images").join(it));
    let written = || -> Vec<_> {
        let times = files().map(|it| fs::metadata(it).and_then(|it| it.modified()));
        times.map(|it| it.expect("it is stored")).collect()
    };
    let (before, first_written) = (downloads(&admin, &FORMATS, &[]).await, written());
    publish_everything(&admin, &FORMATS).await;
    assert_eq!(written(), first_written, "an intact file was stored again");

    let lose = |file: &Path| fs::remove_file(file);
    let corrupt = |file: &Path| fs::write(file, vec![0; fs::read(file)?.len()]);
    for damage in [lose, corrupt] {
        files().for_each(|file| damage(&file).expect("it is writable"));
        let (tarball, rest) = ("/npm/@acme/kit/-/kit-1.0.0.tgz", [("range", "bytes=1-")]);
        let resumed = admin.try_send(Method::GET, tarball, None, &rest).await;
        let is_complete = resumed.is_ok_and(|it| it.status < 300);
        assert!(!is_complete, "a client can complete a corrupt file");
        publish_everything(&admin, &FORMATS).await;
        // Documentation stays in memory.
        cluster.nodes[0].stop().await;
        cluster.nodes[0].start_and_wait().await;
        assert!(downloads(&admin, &FORMATS, &[]).await == before, "a file differs");
    }
    // Each repair of a plain file leaves the object of its upload to the sweep.
    let after = objects_in(&store);
    assert!(after.is_superset(&objects), "{after:?}");
    assert_eq!(after.len(), objects.len() + 2);
    assert_eq!(admin.sequence().await, sequence);
}

#[tokio::test(flavor = "multi_thread")]
async fn files_by_checksum_are_served_after_an_upgrade() {
    let formats = [&["image"][..], &MANAGED_FORMATS].concat();
    let serving = Setup::nodes(1).with_docs_host().set("packages.formats", formats);
    let Some(setup) = serving.at_old_level(12) else { return };
    let mut cluster = setup.start().await;
    let (admin, store) = (cluster.admin(), cluster.store());
    publish_everything(&admin, &MANAGED_FORMATS).await;
    let before = downloads(&admin, &MANAGED_FORMATS, &[]).await;
    cluster.nodes[0].upgrade().await;
    assert!(downloads(&admin, &MANAGED_FORMATS, &[]).await == before, "a file differs");

    let checksum = Checksum::of(&TestPackage::sample("pypi", "kit").wheel().bytes()).to_string();
    let lost = cluster.stored_tarball(&checksum).expect("it is stored");
    fs::remove_file(lost).expect("it is writable");
    let sequence = admin.sequence().await;
    publish_everything(&admin, &MANAGED_FORMATS).await;
    assert!(downloads(&admin, &MANAGED_FORMATS, &[]).await == before, "a file differs");
    assert_eq!(admin.sequence().await, sequence);
    assert_eq!(objects_in(&store), BTreeSet::new());
    admin.publish_sample("npm", "tool").await;
    assert_eq!(objects_in(&store).len(), 1);
}

pub(super) async fn put(admin: &Client, path: &str, body: impl Into<Bytes>) {
    admin.send(Method::PUT, path, Some(body.into())).await.expect_success();
}

pub(super) async fn remove(admin: &Client, id: &str, version: &str) {
    let path = format!("/api/v1/package/version?id={id}&version={version}");
    let reason = json!({"reason": "a mistake"}).to_string();
    admin.send(Method::DELETE, &path, Some(reason.into())).await.expect_ok("a removal");
}

/// Lets files lose their names in every way. Returns the paths of those that stay.
async fn publish_and_discard(admin: &Client) -> Vec<String> {
    document(admin, "replaced").await;
    document(admin, "current").await;
    admin.publish_sample("npm", "mistake").await;
    remove(admin, &sample_id("npm", "mistake"), "1.0.0").await;
    let build = |number| format!("{SNAPSHOT}-20261222.101500-{number}.jar");
    put(admin, &build(0), "removed").await;
    remove(admin, &sample_id("maven", "nightly"), "1.0-SNAPSHOT").await;
    let mut paths: Vec<String> = (0..SNAPSHOT_BUILDS_MAX + 2).map(build).collect();
    for path in &paths {
        put(admin, path, "the same in every build").await;
    }
    // The retraction still applies when the files of its version are deleted.
    for (version, more) in [("1.0.0", "\n"), ("1.1.0", "\n"), ("1.2.0", "retract v1.1.0\n")] {
        admin
            .publish(&TestPackage::new(&sample_id("go", "old"), version).manifest(more))
            .await
            .expect_success();
    }
    remove(admin, &sample_id("go", "old"), "v1.2.0").await;
    paths.split_off(2)
}

async fn assert_retracted(admin: &Client) {
    let list = admin.get(&format!("{MODULE}/list")).await;
    assert_eq!(list.expect_ok("the versions").text().trim(), "v1.0.0");
}

/// A new backup copies what its events need, and the sweep keeps what the state names. Both must be the same.
#[tokio::test(flavor = "multi_thread")]
async fn restored_backups_find_all_files() {
    let setup = serving_everything().with_docs_host().set("images.restorable_days", 1);
    let mut registry = SweptCluster::start(setup, Scratch::new()).await;
    let (admin, store) = (registry.admin.clone(), registry.store());
    let scratch = registry.cluster.scratch.path().to_owned();
    let places = ["continued", "new"].map(|name| scratch.join(name).display().to_string());
    let create = |place| ["backup", "create", "--check-tarballs", "all", "--to", place];
    publish_everything(&admin, &FORMATS).await;
    admin.image("acme/api").push("1.0", &small_image(1)).await;
    registry.cluster.cli(&create(&places[0])).ok().await;
    let kept = publish_and_discard(&admin).await;
    let (before, stored) = (downloads(&admin, &FORMATS, &kept).await, objects_in(&store));
    for days in [2, 4, 6] {
        registry.sweep_after(days * DAY).await;
    }
    let named = objects_in(&store);
    // Two of documentation, three builds, and one each of npm and Go.
    assert_eq!(stored.len() - named.len(), 7);
    assert_retracted(&admin).await;

    let cluster = &mut registry.cluster;
    let config = cluster.nodes[0].config().display().to_string();
    for place in &places {
        cluster.cli(&create(place)).ok().await;
        let verify = ["backup", "verify", "--tarballs", "--config", &config, place];
        cluster.cli(&verify).ok().await;
    }
    assert_eq!(objects_in(&scratch.join("new/packages")), named);
    cluster.nodes[0].stop().await;
    let restored = cluster.lose_and_restore(&places[0]).await;
    assert!(!restored.contains("missing"), "{restored}");
    assert_eq!(objects_in(&store), named);
    cluster.nodes[0].start_and_wait().await;
    assert!(downloads(&admin, &FORMATS, &kept).await == before, "a file differs");
    assert_retracted(&admin).await;
}
