//! Each bundle brings what has changed since the last one, and an older one undoes nothing.

use std::fs;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, checked_list, mirroring_npm, npm_tarball_path, wait_until,
};

use super::{Bundle, assert_refused, closed_npm, export, import};

const NAME: &str = "left-pad";

#[tokio::test(flavor = "multi_thread")]
async fn later_bundles_bring_changes_and_older_ones_undo_nothing() {
    let upstream = NpmUpstream::start().await;
    let open = mirroring_npm(1, &upstream).with_clocks().start().await;
    let closed = closed_npm(3, &upstream).start().await;
    let [first, second] = no_tag_moves_back(&open, &closed, &upstream).await;
    let (admin, old) = (closed.admin(), NpmPackage::new(NAME, "1.0.0"));

    let changed = upstream.add(&old.clone().file("fix.js", "a fix"));
    let accept = ["upstream", "accept", "npm/left-pad@1.0.0"];
    open.cli(&accept).ok().await;
    open.admin().get(&npm_tarball_path(&old)).await.expect_ok(NAME);
    open.admin().recorded("public_file_stored", 1).await;
    let third = export(&open, "third.tar", second.until).await;
    assert_eq!(third.files, 1);

    let removed = NpmPackage::new(NAME, "1.1.0");
    upstream.remove(&removed);
    checked_list(&open.admin(), &upstream, NAME).await;
    open.jump(16 * MINUTE);
    checked_list(&open.admin(), &upstream, NAME).await;
    open.admin().recorded("public_version_removed", 1).await;
    let fourth = export(&open, "fourth.tar", third.until).await;
    let advice = format!("upstream export --after {}", second.until);
    assert_refused(&closed, &fourth.path, &advice).await;

    for bundle in [&third, &fourth] {
        import(&closed, bundle, &[]).await;
    }
    let printed = import(&closed, &first, &[]).await;
    assert!(printed.contains("--accept npm/left-pad@1.0.0"), "{printed}");
    let integrity = "/versions/1.0.0/dist/integrity";
    let (listed, expected) = (Npm.list(&admin, NAME).await, upstream.document(NAME));
    assert_eq!(listed.pointer(integrity), expected.pointer(integrity));
    assert_eq!(admin.get(&npm_tarball_path(&old)).await.body, changed);
    admin.get(&npm_tarball_path(&removed)).await.expect_status(403);

    import(&closed, &first, &["--accept", "npm/left-pad@1.0.0"]).await;
    let chosen = admin.get(&npm_tarball_path(&old)).await.expect_ok(NAME);
    assert_ne!(chosen.body, changed);
    let relisted = Npm.list(&admin, NAME).await;
    assert_ne!(relisted.pointer(integrity), expected.pointer(integrity));

    let fifth = export(&open, "fifth.tar", fourth.until).await;
    // Older releases read the crates in every bundle.
    let bytes = fs::read(&first.path).expect("a bundle");
    assert!(String::from_utf8_lossy(&bytes).contains("\"format\": 1,"));
    import(&closed, &fifth, &[]).await;
}

/// Returns a bundle with two versions, and one in which only a tag has moved.
pub(crate) async fn no_tag_moves_back(
    open: &Cluster,
    closed: &Cluster,
    upstream: &NpmUpstream,
) -> [Bundle; 2] {
    let packages = ["1.0.0", "1.1.0", "2.0.0"].map(|version| NpmPackage::new(NAME, version));
    for package in &packages {
        upstream.add(package);
    }
    let tag = |version: &str| upstream.edit(NAME, |it| it["dist-tags"]["stable"] = version.into());
    tag("1.0.0");
    for package in &packages[..2] {
        open.use_version(package).await;
    }
    let first = export(open, "first.tar", 0).await;
    import(closed, &first, &[]).await;
    for node in closed.admins() {
        let listed = Npm.list(&node, NAME).await;
        assert_eq!(Npm.versions(&listed), ["1.0.0", "1.1.0"]);
        assert_eq!(listed["dist-tags"]["latest"], "1.1.0");
    }

    tag("1.1.0");
    checked_list(&open.admin(), upstream, NAME).await;
    let second = export(open, "second.tar", first.until).await;
    assert_eq!((first.files, second.files), (2, 0));
    import(closed, &second, &[]).await;
    for node in closed.admins() {
        let has_moved = async || Npm.list(&node, NAME).await["dist-tags"]["stable"] == "1.1.0";
        wait_until("the tag moves on every node", has_moved).await;
    }
    import(closed, &first, &[]).await;
    for node in closed.admins() {
        let stable = &Npm.list(&node, NAME).await["dist-tags"]["stable"];
        assert_eq!(stable, "1.1.0", "an older bundle moves a tag back");
    }
    [first, second]
}
