//! Space that images no longer need is freed, and nothing else. The clock of the node jumps ahead, so that no test waits for days.

use std::collections::BTreeSet;
use std::fs;

use cratekeeper_tests::lab::{DAY, HOUR, MINUTE};
use cratekeeper_tests::{
    Image, ImageContent, Scratch, SweptCluster, digest_of, previous_release, serving_images,
    small_image, wait_until,
};

async fn remove(image: &Image, content: &ImageContent) {
    let path = format!("manifests/{}", content.digest());
    image.delete(&path).await.expect_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_exists_can_be_named_for_12_hours() {
    let registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    let image = registry.admin.image("platform/api");
    let [first, last, unused] = [1, 2, 3].map(small_image);
    for blob in [&first, &last, &unused].map(|it| &it.blobs).into_iter().flatten() {
        image.push_blob(blob).await.expect("a blob");
    }
    let paths = [&first, &last, &unused].map(|it| format!("blobs/{}", digest_of(&it.blobs[0])));
    let found = async || {
        let mut found = Vec::new();
        for path in &paths {
            found.push(image.head(path).await.status);
        }
        found
    };
    let mount = async |name| {
        let mounted = registry.admin.image(name);
        let digest = digest_of(&unused.blobs[1]);
        mounted.mount(&digest, Some("platform/api")).await.status
    };

    registry.jump(12 * HOUR - MINUTE);
    assert_eq!(found().await, [200, 200, 200]);
    image.push_manifest("first", &first).await.expect_status(201);

    registry.jump(12 * HOUR + MINUTE);
    assert_eq!(found().await, [200, 404, 404]);
    assert_eq!(mount("platform/web").await, 202);

    // A client that has found them a moment before 12 hours still has as long.
    registry.jump(24 * HOUR - MINUTE);
    image.push_manifest("last", &last).await.expect_status(201);
    image.get(&paths[2]).await.expect_status(200);

    registry.jump(26 * HOUR);
    wait_until("the unused blob is removed", async || image.get(&paths[2]).await.status == 404)
        .await;
    image.assert_has("first", &first).await;
    image.assert_has("last", &last).await;
    registry.cluster.assert_explained().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unused_layers_are_gone_after_restorable_days() {
    let registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    let [image, other] = ["platform/api", "other/api"].map(|name| registry.admin.image(name));
    let [kept, shared, unused] = [1, 2, 3].map(small_image);
    for (tag, content) in [("kept", &kept), ("shared", &shared), ("unused", &unused)] {
        image.push(tag, content).await;
    }
    for blob in &shared.blobs {
        other.mount(&digest_of(blob), Some("platform/api")).await.expect_status(201);
    }
    other.push_manifest("shared", &shared).await.expect_status(201);
    // BuildKit stores the layers of its cache in an index.
    let cache = ImageContent::cache(small_image(4).blobs);
    other.push("cache", &cache).await;
    remove(&image, &shared).await;
    remove(&image, &unused).await;
    let before = registry.objects();

    registry.sweep_after(26 * HOUR).await;
    registry.sweep_after(26 * HOUR + 6 * DAY).await;
    assert_eq!(registry.objects(), before, "backups still need them");
    registry.sweep_after(26 * HOUR + 8 * DAY).await;
    let left = registry.objects();
    assert!(left.is_subset(&before));
    // Two manifests, and the blobs that no other image has.
    assert_eq!(before.len() - left.len(), 2 + unused.blobs.len());
    image.assert_has("kept", &kept).await;
    other.assert_has("shared", &shared).await;
    other.assert_has("cache", &cache).await;
    registry.cluster.assert_explained().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_from_before_a_sweep_restores_all_images() {
    let mut registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    let (image, content) = (registry.admin.image("platform/api"), small_image(1));
    image.push("1.0.0", &content).await;
    let place = registry.cluster.scratch.path().join("backup");
    let place = place.to_str().expect("a test's path is UTF-8");
    let create = ["backup", "create", "--to", place];
    registry.cluster.cli(&create).ok().await;
    remove(&image, &content).await;
    registry.sweep_after(26 * HOUR).await;
    registry.sweep_after(26 * HOUR + 5 * DAY).await;
    image.get("manifests/1.0.0").await.expect_status(404);

    registry.cluster.nodes[0].kill();
    registry.cluster.nodes[0].wipe();
    let end = crate::backups::end_of_backup(place);
    let restore = ["restore", "--from", place, &end, "--take-over-store"];
    let restored = registry.run(&restore).await;
    assert!(restored.success, "{}", restored.stderr);
    registry.cluster.nodes[0].start_and_wait().await;
    // Without the restore, this sweep would delete the image.
    registry.sweep_after(26 * HOUR + 8 * DAY).await;
    image.assert_has("1.0.0", &content).await;

    remove(&image, &content).await;
    registry.sweep_after(10 * DAY + 12 * HOUR).await;
    let verify = ["backup", "verify", place, "--tarballs"];
    let complete = registry.run(&verify).await;
    assert!(complete.success, "{}{}", complete.stdout, complete.stderr);
    registry.sweep_after(18 * DAY).await;
    let verified = registry.run(&verify).await;
    let said = verified.stdout + &verified.stderr;
    assert!(!verified.success, "{said}");
    assert!(said.contains("image:platform/api"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_warns_that_a_wrong_clock_delays_deletions() {
    let registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    registry.jump(60 * DAY);
    registry.admin.create_account("alice", "reader").await.expect_ok("an event");
    registry.jump(0);
    wait_until("a warning", async || {
        let said = registry.cluster.nodes[0].said();
        said.contains("no unused files are deleted")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_owner_of_the_store_deletes() {
    let registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    let (image, content) = (registry.admin.image("platform/api"), small_image(1));
    image.push("1.0.0", &content).await;
    remove(&image, &content).await;
    let before = registry.objects();
    registry.sweep_after(26 * HOUR).await;

    // As after a restore with this store, and after another bootstrap with the same ID.
    let claim = registry.store().join("CLUSTER");
    let ours = fs::read(&claim).expect("a claim");
    for (days, theirs, why) in [
        (8, "tests 0123456789abcdef\n", "has taken over"),
        (9, "tests founded-by:another-volume\n", "belongs to another registry"),
    ] {
        fs::write(&claim, theirs).expect("the store is writable");
        registry.jump(26 * HOUR + days * DAY);
        wait_until("a sweep that fails", async || {
            let said = registry.cluster.nodes[0].said();
            said.lines()
                .any(|line| line.contains("cannot delete unused objects") && line.contains(why))
        })
        .await;
        assert_eq!(registry.objects(), before);
    }

    fs::write(&claim, ours).expect("the store is writable");
    registry.sweep_after(26 * HOUR + 10 * DAY).await;
    assert_eq!(registry.objects(), BTreeSet::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_does_not_change_when_an_object_is_deleted() {
    let Some(previous) = previous_release() else {
        return;
    };
    let setup = serving_images(1).binary(previous);
    let mut registry = SweptCluster::start(setup, Scratch::new()).await;
    let (image, content) = (registry.admin.image("platform/api"), small_image(1));
    image.push("1.0.0", &content).await;
    remove(&image, &content).await;
    let before = registry.objects();
    registry.sweep_after(26 * HOUR).await;
    registry.sweep_after(26 * HOUR + 4 * DAY).await;

    registry.cluster.nodes[0].upgrade().await;
    registry.sweep_after(26 * HOUR + 6 * DAY).await;
    assert_eq!(registry.objects(), before, "backups still need them");
    registry.sweep_after(26 * HOUR + 8 * DAY).await;
    assert_eq!(registry.objects(), BTreeSet::new());
}
