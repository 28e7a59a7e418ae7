//! What clients have got from a public image, they also get after a restart while the upstream is down.

use cratekeeper_tests::{
    ImageContent, ImageUpstream, Reply, Setup, UpstreamFault, digest_of, small_image,
};
use serde_json::json;

use super::moves::{resolve, restart, wait_for};
use super::wait_recorded;

#[tokio::test(flavor = "multi_thread")]
async fn platforms_and_missing_tags_survive_an_outage() {
    let upstream = ImageUpstream::start().await;
    // The upstream alone enables images.
    let setup = Setup::nodes(1).set("upstream.hub", upstream.settings());
    let mut cluster = setup.start().await;
    cluster.admin().set_rules(json!([])).await;
    let image = cluster.admin().image("hub/library/web");
    let index = |seed| ImageContent::index((seed..seed + 3).map(small_image).collect());
    let [old, new, broken] = [10, 20, 30].map(index);
    let pull = async |platform: &ImageContent| image.assert_has(&platform.digest(), platform).await;

    for tag in ["1", "2"] {
        upstream.add("library/web", tag, &old);
        assert_eq!(resolve(&cluster, &format!("web:{tag}")).await, Ok(old.digest()));
    }
    pull(&old.parts[0]).await;
    assert_eq!(resolve(&cluster, "web:missing").await, Err(404));
    wait_recorded(&cluster, &[&old.parts[0]]).await;

    // Only the second platform pulls the new digests. For one of them, the mirror cannot get the first.
    upstream.reply_with_blob(&digest_of(&broken.parts[0].blobs[1]), Reply::status(404));
    restart(&mut cluster).await;
    for (tag, content) in [("1", &new), ("2", &broken)] {
        upstream.add("library/web", tag, content);
        wait_for(&cluster, &format!("web:{tag}"), content).await;
        pull(&content.parts[1]).await;
    }
    wait_recorded(&cluster, &[&new.parts[0], &new.parts[1], &broken.parts[1]]).await;
    assert!(!upstream.has_seen(&new.parts[2].digest()), "an unused platform is fetched");

    upstream.fail(UpstreamFault::Down);
    restart(&mut cluster).await;
    assert_eq!(resolve(&cluster, "web:1").await, Ok(new.digest()));
    assert_eq!(resolve(&cluster, "web:2").await, Ok(old.digest()));
    for platform in [&new.parts[0], &new.parts[1], &old.parts[0]] {
        pull(platform).await;
    }
    assert_eq!(resolve(&cluster, "web:missing").await, Err(404));
    assert_eq!(resolve(&cluster, "web:unknown").await, Err(503));
}
