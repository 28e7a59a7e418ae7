//! A tag that the upstream moves keeps its manifest until the rules allow the new one.

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Cluster, Image, ImageContent, ImageUpstream, mirroring_images, small_image, small_index,
    wait_until,
};
use serde_json::json;

use super::wait_recorded;

#[tokio::test(flavor = "multi_thread")]
async fn tags_keep_their_allowed_manifest() {
    let upstream = ImageUpstream::start().await;
    let setup = mirroring_images(1, &upstream);
    let mut cluster = setup.with_clocks().start().await;
    let [old, new] = a_young_manifest_waits(&mut cluster, &upstream).await;
    let image = cluster.admin().image("hub/library/web");

    cluster.jump(DAY + HOUR);
    wait_for_tag(&image, &new).await;
    image.assert_has("1", &new).await;
    image.assert_has(&old.digest(), &old).await;

    let deny = json!({"package": "image:hub/library/web", "version": format!("={}", new.digest())});
    cluster.admin().set_rules(json!([{"name": "broken", "deny": deny}])).await;
    image.assert_has("1", &old).await;
    assert_refused(&image, &new, "broken").await;
    assert_refused(&image, &new.parts[0], "broken").await;
}

/// Moves the tag `1` of `library/web` at the upstream. Returns its old and its new content.
pub(crate) async fn a_young_manifest_waits(
    cluster: &mut Cluster,
    upstream: &ImageUpstream,
) -> [ImageContent; 2] {
    let (old, new) = (small_image(1), small_index(2));
    let image = cluster.admin().image("hub/library/web");
    upstream.add("library/web", "1", &old);
    image.assert_has("1", &old).await;
    wait_recorded(cluster, &[&old]).await;

    upstream.add("library/web", "1", &new);
    // A node checks a tag every five minutes, and after its start.
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    wait_until("the node checks the tag", async || {
        image.head("manifests/1").await;
        upstream.tag_checks() > 1
    })
    .await;
    assert_refused(&image, &new, "a day old").await;
    let pulled = image.compare("1", &old).await;
    assert_eq!(pulled, Ok(()), "the tag lets a manifest pass");
    assert_eq!(upstream.pulls(), 1, "a refused manifest costs a pull");
    [old, new]
}

async fn wait_for_tag(image: &Image, content: &ImageContent) {
    wait_until("the tag moves", async || {
        let answer = image.head("manifests/1").await;
        answer.header("docker-content-digest") == Some(&content.digest())
    })
    .await;
}

async fn assert_refused(image: &Image, content: &ImageContent, rule: &str) {
    let answer = image.get(&format!("manifests/{}", content.digest())).await;
    assert_eq!(answer.status, 403, "`{rule}` lets a manifest pass");
    assert!(answer.text().contains(rule), "{}", answer.text());
}
