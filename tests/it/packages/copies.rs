//! Nodes that join, rebuilds and restored backups have all packages, and backups name files that the store has lost.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    BEFORE_FALLBACK, Cli, Client, Cluster, FORMATS, ImageContent, Package, TestPackage, digest_of,
    docs_archive, files_below, sample_paths, serving_all_formats, serving_everything, small_image,
    wait_until_within,
};
use reqwest::Method;
use serde_json::json;

const NAMES: [&str; 2] = ["kit", "tool"];

/// Publishes packages of all formats, and yanks a version.
async fn publish_all(admin: &Client) {
    for format in FORMATS {
        for name in NAMES {
            admin.publish_sample(format, name).await.expect_success();
        }
    }
    let yank = json!({"yanked": true, "message": "leaks sockets"}).to_string();
    let path = "/api/v1/package/version?id=npm:@acme/tool&version=1.0.0";
    admin.send(Method::PATCH, path, Some(yank.into())).await.expect_ok("a yank");
}

/// Returns all that clients can read about the packages, with its ETags.
async fn documents(client: &Client) -> Vec<(String, Option<String>, Bytes)> {
    let mut documents = Vec::new();
    for format in FORMATS {
        for path in NAMES.map(|name| sample_paths(format, name)).concat() {
            let answer = client.get(&path).await.expect_ok(&path);
            let etag = answer.header("etag").map(str::to_owned);
            documents.push((path, etag, answer.body));
        }
    }
    for list in ["/pypi/simple/", "/gems/versions", "/npm/-/v1/search?text=acme"] {
        let answer = client.get(list).await.expect_ok(list);
        // Their ETags can depend on the length of the history.
        documents.push((list.to_owned(), None, answer.body));
    }
    documents
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_joins_by_snapshot_serves_the_same_packages() {
    let setup = serving_all_formats(1).set("cluster.keep_entries", 0);
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    publish_all(&admin).await;
    let seen = cluster.applied(0).await;
    // The snapshot must contain more than that.
    admin.create_account("bob", "publisher").await;
    cluster.purge_beyond(seen).await;
    cluster.add_node().start();
    cluster.wait_voters(2).await;
    let joined = documents(&cluster.admin_at(1)).await;
    assert_eq!(joined, documents(&admin).await);
}

/// Documentation of the crate that [`publish_the_rest`] publishes.
const DOCS: &str = "/docs/anvils/1.0.0/anvils/";

/// Publishes a crate with documentation, and an image.
async fn publish_the_rest(admin: &Client) -> ImageContent {
    let package = Package::new("anvils", "1.0.0");
    admin.publish(&package).await.expect_ok("a crate");
    admin.store_docs("anvils/1.0.0", docs_archive(&[])).await.expect_ok("documentation");
    let image = small_image(1);
    admin.image("acme/api").push("1.0", &image).await;
    image
}

/// Publishes a crate, and removes it. Returns its checksum.
async fn publish_a_secret(admin: &Client) -> String {
    let package = Package::new("secret", "1.0.0");
    admin.publish(&package).await.expect_ok("a crate");
    let reason = json!({"reason": "contains a password"}).to_string();
    let path = "/api/v1/crates/secret/1.0.0";
    admin.send(Method::DELETE, path, Some(reason.into())).await.expect_ok("a removal");
    Checksum::of(&package.tarball()).to_string()
}

/// Returns what clients can download of it.
async fn the_rest(admin: &Client, image: &ImageContent) -> Vec<Bytes> {
    let mut contents = Vec::new();
    for path in ["/api/v1/crates/anvils/1.0.0/download", DOCS] {
        contents.push(admin.get(path).await.expect_ok(path).body);
    }
    let pulled = admin.image("acme/api");
    for blob in &image.blobs {
        let blob = pulled.get(&format!("blobs/{}", digest_of(blob))).await;
        contents.push(blob.expect_ok("a layer").body);
    }
    contents
}

/// A machine with its own disk as the store, which is lost with everything on it.
pub(crate) async fn a_lost_machine_gets_its_packages_back(cluster: &mut Cluster) {
    let admin = cluster.admin();
    let place = cluster.scratch.path().join("backup");
    let place = place.to_str().expect("a test's path is UTF-8");
    publish_all(&admin).await;
    let create = ["backup", "create", "--to", place];
    // Earlier releases leave out the packages. The next backup adds them.
    let first = back_up(cluster, &[&create[..], &["--without-packages"]].concat()).await;
    assert!(first.contains("does not contain the packages"), "{first}");
    let second = back_up(cluster, &create).await;
    assert!(second.contains(" 0 missing"), "{second}");
    let image = publish_the_rest(&admin).await;
    let secret = publish_a_secret(&admin).await;
    let before = (documents(&admin).await, the_rest(&admin, &image).await);
    back_up(cluster, &create).await;
    let copy = format!("packages/{}/{secret}.crate", &secret[..2]);
    assert!(!Path::new(place).join(copy).exists(), "it was removed");

    cluster.nodes[0].stop().await;
    let data = cluster.nodes[0].directory.clone();
    Cli::new("rebuild --verify --data-dir").arg(&data).ok().await;
    let restored = cluster.lose_and_restore(place).await;
    assert!(!restored.contains("warning"), "{restored}");
    cluster.nodes[0].start_and_wait().await;
    let after = (documents(&admin).await, the_rest(&admin, &image).await);
    assert!(after == before, "packages are missing after a restore");
}

/// Runs the command with the mutation of the nodes, if they have one.
async fn back_up(cluster: &Cluster, create: &[&str]) -> String {
    cluster.faulty_cli(create).ok().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_contain_packages_and_name_missing_ones() {
    let mut cluster = serving_everything().with_docs_host().start().await;
    a_lost_machine_gets_its_packages_back(&mut cluster).await;

    let place = cluster.scratch.path().join("backup");
    let place = place.to_str().expect("a test's path is UTF-8");
    let config = cluster.nodes[0].config().to_owned();
    let config = config.to_str().expect("a test's path is UTF-8");
    let verify = ["backup", "verify", "--tarballs", "--config", config, place];
    let verified = a_lost_file_is_named(&cluster, &verify).await;
    assert!(verified.contains("13 other packages"), "{verified}");
    assert!(!verified.contains(" 1 segments"), "{verified}");
    let other = format!("{place}-of-a-node");
    a_lost_file_returns(&cluster, Path::new(place), &other).await;
    a_corrupt_file_does_not_stop_a_backup(&cluster, &format!("{place}-of-rot")).await;
    two_backups_at_the_same_time_are_complete(&cluster, &format!("{place}-twice")).await;
    a_backup_without_packages_is_no_surprise(&mut cluster, &other).await;
}

/// Takes a file that the registry has lost from the backup at `from`. The next backup to `place` then gets it, too.
async fn a_lost_file_returns(cluster: &Cluster, from: &Path, place: &str) {
    let create = ["backup", "create", "--to", place];
    a_lost_file_is_named(cluster, &create).await;
    let (packages, store) = (from.join("packages"), cluster.store());
    let copy = wheel_in(&packages).expect("the backup has it");
    let name = copy.strip_prefix(&packages).expect("it is in the backup");
    std::fs::copy(&copy, store.join(name)).expect("it is writable");
    cluster.cli(&create).ok().await;
    cluster.cli("backup verify").arg(place).ok().await;
}

/// The backup names the file, and gets all others.
async fn a_corrupt_file_does_not_stop_a_backup(cluster: &Cluster, place: &str) {
    let intact = TestPackage::sample("pypi", "kit").wheel().bytes();
    let checksum = Checksum::of(&intact).to_string();
    let file = wheel_in(&cluster.store()).expect("it is stored");
    std::fs::write(&file, vec![0; intact.len()]).expect("it is writable");
    for command in [&["backup", "create", "--to", place][..], &["backup", "verify", place]] {
        let outcome = cluster.cli(command).run().await;
        let said = outcome.stdout + &outcome.stderr;
        let is_named = said.contains(&checksum) && said.contains(", 1 missing");
        assert!(!outcome.success && is_named, "{said}");
    }
    std::fs::write(file, intact).expect("it is writable");
}

/// One of them may fail, but says why, and the next one continues.
async fn two_backups_at_the_same_time_are_complete(cluster: &Cluster, place: &str) {
    let create = ["backup", "create", "--to", place];
    let run = || cluster.cli(&create).run();
    let (one, other) = tokio::join!(run(), run());
    for outcome in [&one, &other].into_iter().filter(|it| !it.success) {
        let said = &outcome.stderr;
        let conflict = ["another backup", "another writer"];
        assert!(conflict.iter().any(|part| said.contains(part)), "{said}");
    }
    assert!(one.success || other.success, "{}", one.stderr);
    cluster.cli(&create).ok().await;
    cluster.cli("backup verify").arg(place).ok().await;
}

/// Restores a backup as earlier releases create it.
async fn a_backup_without_packages_is_no_surprise(cluster: &mut Cluster, place: &str) {
    let packages = Path::new(place).join("packages");
    std::fs::remove_dir_all(packages.join("images")).expect("the backup has images");
    let verified = cluster.cli("backup verify").arg(place).fails().await;
    assert!(verified.contains("missing from the backup"), "{verified}");
    let create = ["backup", "create", "--without-packages", "--to", place];
    cluster.cli(&create).ok().await;
    std::fs::remove_dir_all(packages).expect("the backup has packages");
    cluster.cli("backup verify").arg(place).ok().await;
    cluster.nodes[0].stop().await;
    let restored = cluster.lose_and_prepare_restore(place).fails().await;
    assert!(restored.contains("package files are missing"), "{restored}");
    cluster.nodes[0].start_and_wait().await;
    wait_until_within("the cluster reports it", BEFORE_FALLBACK, async || {
        let status = cluster.admin().cluster().await;
        let findings = status["findings"].to_string();
        status["health"] == "degraded" && findings.contains(" of published packages")
    })
    .await;
}

/// Finds the object with the wheel of the Python package `kit` in a store.
fn wheel_in(store: &Path) -> Option<PathBuf> {
    let (content, mut objects) =
        (TestPackage::sample("pypi", "kit").wheel().bytes(), BTreeSet::new());
    files_below(&store.join("images"), &mut objects);
    let is_wheel = |file: &PathBuf| std::fs::read(file).is_ok_and(|it| it == content);
    objects.into_iter().find(is_wheel)
}

/// Deletes a file of the Python package `kit`. The command must fail because of that. Returns its output.
pub(crate) async fn a_lost_file_is_named(cluster: &Cluster, command: &[&str]) -> String {
    let lost = Checksum::of(&TestPackage::sample("pypi", "kit").wheel().bytes()).to_string();
    if let Some(file) = wheel_in(&cluster.store()) {
        std::fs::remove_file(file).expect("the test's directory is writable");
    }
    let outcome = cluster.cli(command).run().await;
    let expected = format!("pypi:acme-kit 1.0 acme_kit-1.0-py3-none-any.whl ({lost})");
    let said = outcome.stdout + &outcome.stderr;
    let is_named = !outcome.success && said.contains(&expected);
    assert!(is_named, "the lost file is not named: {said}");
    said
}
