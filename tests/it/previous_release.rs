//! What the previous release has stored or written works with this one: data directories, stores, backups and bundles.

use std::path::Path;

use bytes::Bytes;
use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Client, Cluster, FORMATS, NpmPackage, NpmUpstream, Package, Setup, cratekeeper, mirroring_npm,
    npm_tarball_path, previous_release, previous_version, sample_id, sample_paths,
    serving_everything, small_image,
};
use reqwest::Method;
use serde_json::json;

use crate::closed_registries::closed_npm;

/// The highest feature level of the previous release.
pub(crate) const PREVIOUS_LEVEL: u32 = 26;
const IMAGE: &str = "acme/api";

/// Restarts the only node with another program. `None` is this release.
async fn switch(cluster: &mut Cluster, binary: Option<&Path>) {
    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.verify_derived_data("before a change of the release").await;

    node.use_binary(binary);
    node.start_and_wait().await;
}

/// Runs a command of this program, which must succeed, and returns its output.
async fn run(program: &Path, cluster: &Cluster, arguments: &[&str]) -> String {
    let outcome = cluster.cli_of(program, arguments).run().await;
    assert!(outcome.success, "{arguments:?}: {}", outcome.stderr);
    outcome.stdout
}

/// Publishes a package with this name in each format.
async fn publish_everywhere(admin: &Client, name: &str) {
    for format in FORMATS {
        admin.publish_sample(format, name).await.expect_success();
    }
    admin.must_publish(name, "1.0.0").await;
    admin.image(IMAGE).push(name, &small_image(1)).await;
}

/// Returns the files of these packages. It requests their lists, too, but each release renders those in its own way.
async fn download(admin: &Client, name: &str) -> Vec<Bytes> {
    let mut files = vec![admin.download(name, "1.0.0").await.expect_ok(name).body];
    for path in FORMATS.iter().flat_map(|format| sample_paths(format, name)) {
        let answer = admin.get(&path).await.expect_ok(&path);
        if path.contains("1.0") && !path.contains(".gemspec") {
            files.push(answer.body);
        }
    }
    assert!(files.len() > FORMATS.len(), "a format has no file");

    admin.image(IMAGE).assert_has(name, &small_image(1)).await;
    files
}

/// `scripts/test --all` runs this first, so that no other test shares the processors with a compiler.
#[test]
fn the_previous_release_is_built_and_kept() {
    let Some(previous) = previous_release() else {
        return;
    };
    let output = std::process::Command::new(previous).arg("--version").output().expect("it starts");

    let printed = String::from_utf8_lossy(&output.stdout);
    let version = previous_version();
    assert!(printed.contains(&version), "{printed}");
    assert_ne!(version, env!("CARGO_PKG_VERSION"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_keeps_the_packages_of_all_formats() {
    let Some(old) = previous_release() else { return };
    let mut cluster = serving_everything().binary(old).start().await;
    let admin = cluster.admin();
    publish_everywhere(&admin, "kit").await;
    let (files, history) = (download(&admin, "kit").await, admin.history().await);

    switch(&mut cluster, None).await;

    assert_eq!(download(&admin, "kit").await, files);
    assert_eq!(admin.history().await[..history.len()], history);
    publish_everywhere(&admin, "tools").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_downgrade_keeps_what_this_release_has_stored() {
    let Some(old) = previous_release() else { return };
    let setup = serving_everything().set("cluster.feature_level_max", PREVIOUS_LEVEL);
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    publish_everywhere(&admin, "kit").await;
    let files = download(&admin, "kit").await;

    switch(&mut cluster, Some(old)).await;

    assert_eq!(download(&admin, "kit").await, files);
    publish_everywhere(&admin, "tools").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_keeps_owners_read_permissions_and_revocations() {
    let Some(old) = previous_release() else { return };
    let mut cluster = Setup::nodes(1).binary(old).start().await;
    let admin = cluster.admin();
    let (alice, bob) = (admin.publisher("alice").await, admin.publisher("bob").await);
    alice.must_publish("anvils", "1.0.0").await;
    alice.must_publish("secret", "1.0.0").await;
    let readers = json!({"readers": ["alice"]}).to_string().into();
    let limited = admin.send(Method::PUT, "/api/v1/limits/secret", Some(readers));
    limited.await.expect_ok("a read permission");

    let wanted = json!({"name": "lost", "scopes": ["read"]});
    let (token_id, token) = admin.create_token("alice", &wanted).await;
    cluster.cli("token revoke").arg(&token_id).ok().await;

    switch(&mut cluster, None).await;

    alice.must_publish("anvils", "1.1.0").await;
    let update = Package::new("anvils", "2.0.0");
    bob.publish(&update).await.expect_status(403);
    alice.download("secret", "1.0.0").await.expect_status(200);
    bob.download("secret", "1.0.0").await.expect_status(404);
    let refused = admin.with_token(&token).download("secret", "1.0.0").await;
    assert!([401, 403].contains(&refused.status), "{}", refused.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_backup_restores_the_packages_of_all_formats() {
    let Some(old) = previous_release() else { return };
    let mut cluster = serving_everything().binary(old).start().await;
    let admin = cluster.admin();
    publish_everywhere(&admin, "kit").await;
    let files = download(&admin, "kit").await;
    let place = cluster.scratch.path().join("backup").display().to_string();
    run(old, &cluster, &["backup", "create", "--to", &place]).await;

    cluster.nodes[0].kill();
    cluster.lose_and_restore(&place).await;
    cluster.nodes[0].use_binary(None);
    cluster.nodes[0].start_and_wait().await;

    assert_eq!(download(&admin, "kit").await, files);
    publish_everywhere(&admin, "tools").await;
    let continued = ["backup", "create", "--take-over-place", "--to", &place];
    cluster.cli(&continued).ok().await;
    cluster.cli("backup verify").arg(&place).ok().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgraded_mirror_serves_its_files_without_the_upstream() {
    let Some(old) = previous_release() else { return };
    let upstream = NpmUpstream::start().await;
    let mut cluster = mirroring_npm(1, &upstream).binary(old).start().await;
    let package = NpmPackage::new("left-pad", "1.0.0");
    let tarball = upstream.add(&package);
    cluster.use_version(&package).await;

    drop(upstream);
    switch(&mut cluster, None).await;

    let admin = cluster.admin();
    assert_eq!(admin.get(&npm_tarball_path(&package)).await.body, tarball);
    assert_eq!(Npm.versions(&Npm.list(&admin, "left-pad").await), ["1.0.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_bundle_can_be_imported() {
    let Some(old) = previous_release() else { return };
    let upstream = NpmUpstream::start().await;
    let open = mirroring_npm(1, &upstream).binary(old).start().await;
    let package = NpmPackage::new("left-pad", "1.0.0");
    let tarball = upstream.add(&package);
    open.use_version(&package).await;
    let bundle = open.scratch.path().join("bundle").display().to_string();
    run(old, &open, &["upstream", "export", "--to", &bundle]).await;

    let closed = closed_npm(1, &upstream).start().await;
    closed.cli("upstream import").arg(&bundle).ok().await;

    let admin = closed.admin();
    assert_eq!(admin.get(&npm_tarball_path(&package)).await.body, tarball);
    assert_eq!(Npm.versions(&Npm.list(&admin, "left-pad").await), ["1.0.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_released_cli_manages_this_release() {
    let Some(old) = previous_release() else { return };
    let cluster = serving_everything().start().await;
    manage(old, &cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn this_cli_manages_the_released_registry() {
    let Some(old) = previous_release() else { return };
    let cluster = serving_everything().binary(old).start().await;
    manage(&cratekeeper(), &cluster).await;
}

/// Laptops and CI jobs get a new CLI at another time than the nodes.
async fn manage(program: &Path, cluster: &Cluster) {
    publish_everywhere(&cluster.admin(), "kit").await;
    let run = async |line: &str| run(program, cluster, &line.split(' ').collect::<Vec<_>>()).await;

    let listed = run("package list").await;
    for format in FORMATS {
        assert!(listed.contains(&sample_id(format, "kit")), "{listed}");
    }

    run("package yank kit 1.0.0").await;
    assert_eq!(cluster.admin().index_lines("kit").await[0]["yanked"], true);
    assert!(run("package history kit").await.contains("yanked"));
    assert!(run("cluster status").await.contains("node-1"));
}
