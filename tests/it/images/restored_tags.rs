//! Owners get removed tags back, with all that these have named.

use std::fs;

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{Scratch, SweptCluster, Visitor, serving_images, small_image, small_index};

const ID: &str = "image:platform/api";
const HISTORY: &str = "/packages/image:platform/api?tab=history";

#[tokio::test(flavor = "multi_thread")]
async fn removed_images_can_be_restored_for_a_day() {
    let registry = SweptCluster::start(serving_images(1), Scratch::new()).await;
    let (cluster, admin) = (&registry.cluster, &registry.admin);
    let bob = admin.publisher_of("bob", &["image:*"]).await;
    let visitor = Visitor::new(&cluster.public_url);
    let [owner, other] = [admin, &bob].map(|client| visitor.with_token(client.token()));
    let image = admin.image("platform/api");
    let [wanted, forgotten] = [1, 3].map(small_index);
    image.push("wanted", &wanted).await;
    image.push("forgotten", &forgotten).await;
    // This also removes the platforms.
    cluster.cli(&["package", "remove", ID, "wanted"]).ok().await;
    // This keeps them, as `skopeo delete` does.
    let manifest = format!("manifests/{}", forgotten.digest());
    image.delete(&manifest).await.expect_status(202);

    registry.jump(23 * HOUR);
    let before = registry.objects();
    other.submit(HISTORY, &[("restore", "forgotten")]).await.expect_status(403);
    assert_eq!(registry.objects(), before);
    owner.submit(HISTORY, &[("restore", "wanted")]).await.expect_status(303);
    a_missing_object_is_no_fault(&registry, &owner).await;

    registry.sweep_after(2 * DAY).await;
    registry.sweep_after(10 * DAY).await;
    image.assert_has("wanted", &wanted).await;
    let shown = owner.get(HISTORY).await.expect_ok(HISTORY).text();
    assert!(shown.contains("forgotten") && !shown.contains("Restore the tag"));
    let too_late = owner.submit(HISTORY, &[("restore", "forgotten")]).await;
    too_late.expect_status(404);
    assert!(too_late.text().contains("more than a day ago"));
    cluster.assert_explained().await;
}

/// As after the restore of a backup, which leaves out removed manifests.
async fn a_missing_object_is_no_fault(registry: &SweptCluster, owner: &Visitor) {
    let (image, content) = (registry.admin.image("platform/web"), small_image(5));
    let before = registry.objects();
    image.push("lost", &content).await;
    let manifest = format!("manifests/{}", content.digest());
    image.delete(&manifest).await.expect_status(202);
    for object in registry.objects().difference(&before) {
        let folder = registry.store().join("images").join(&object[30..]);
        fs::remove_file(folder.join(object)).expect("the store is writable");
    }
    let page = "/packages/image:platform/web?tab=history";
    let refused = owner.submit(page, &[("restore", "lost")]).await;
    refused.expect_status(404);
    assert!(refused.text().contains("push it again"));
}
