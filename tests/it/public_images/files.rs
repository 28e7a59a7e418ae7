//! The layers of public images in the store: parts of them, repairs, outages, and cleaning.

use std::collections::BTreeSet;
use std::fs;

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Cluster, ImageContent, ImageUpstream, Reply, Scratch, SweptCluster, UpstreamFault, digest_of,
    files_below, mirroring_images, record_quiet_day, wait_until,
};
use reqwest::Method;
use time::{Duration, OffsetDateTime, Time};

use super::wait_recorded;

const UNUSED_DAYS: i64 = 5;

/// All these images share one layer.
pub(super) fn on_base(name: &str) -> ImageContent {
    let blobs = [format!("config {name}"), "base".to_owned(), format!("layer {name}")];
    ImageContent::with(blobs.map(Into::into).to_vec())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_image_in_use_keeps_all_its_layers() {
    let upstream = ImageUpstream::start().await;
    let mut settings = upstream.settings();
    settings.insert("unused_days".to_owned(), UNUSED_DAYS.into());
    let setup = mirroring_images(1, &upstream).set("upstream.hub", settings);
    let mut registry = SweptCluster::start(setup, Scratch::new()).await;
    let (unused, used) = (on_base("unused"), on_base("used"));
    let image = registry.admin.image("hub/library/web");
    upstream.add("library/web", "0", &unused);
    upstream.add("library/web", "1", &used);
    image.get("manifests/0").await.expect_ok("the manifest");
    // The first request for a layer can be for a part of it.
    let (path, range) = (format!("blobs/{}", digest_of(b"base")), [("range", "bytes=2-")]);
    let part = image.send(Method::GET, &path, None, &range).await;
    assert_eq!((part.status, &*part.text()), (206, "se"));
    image.assert_has("0", &unused).await;
    image.assert_has("1", &used).await;
    wait_recorded(&registry.cluster, &[&unused, &used]).await;

    a_lost_layer_is_repaired(&registry, &used).await;
    upstream.answer_head_like_ecr();
    let ahead = only_unshared_files_are_cleaned(&registry, &unused).await;
    a_pull_stores_cleaned_files_again(&registry, &unused).await;

    // The tag moves to a manifest that is allowed a day later, but that no client has pulled when the upstream fails.
    upstream.add("library/web", "1", &on_base("next"));
    wait_for_check(&mut registry.cluster, &upstream).await;
    upstream.fail(UpstreamFault::Down);
    registry.jump(ahead + DAY + 2 * HOUR);
    image.assert_has("1", &used).await;
    image.assert_has("0", &unused).await;
    assert_eq!(image.tags(None).await, ["0", "1"]);
}

async fn a_lost_layer_is_repaired(registry: &SweptCluster, content: &ImageContent) {
    let mut files = BTreeSet::new();
    files_below(&registry.store().join("images"), &mut files);
    let is_base = |file: &_| fs::read(file).is_ok_and(|it| it == b"base");
    let object = files.iter().find(|it| is_base(*it)).expect("it is stored");
    fs::remove_file(object).expect("the store is writable");
    let image = registry.admin.image("hub/library/web");
    image.assert_has("1", content).await;
    wait_until("the object is back", async || is_base(object)).await;
}

/// Returns how far the clock is ahead afterwards.
async fn only_unshared_files_are_cleaned(registry: &SweptCluster, unused: &ImageContent) -> i64 {
    // At noon, no day ends during the test.
    let now = OffsetDateTime::now_utc();
    let noon = now.replace_time(Time::MIDNIGHT) + Duration::hours(10 * 24 + 12);
    for days in 1 - UNUSED_DAYS..=1 {
        record_quiet_day(&registry.store(), noon.date() + Duration::days(days));
    }
    let ahead = (noon - now).whole_seconds();
    registry.clean_after(ahead).await;
    // A machine that has the image only asks for its tag.
    let image = registry.admin.image("hub/library/web");
    image.head("manifests/1").await.expect_status(200);
    registry.clean_after(ahead + DAY + HOUR).await;

    let mut events = registry.admin.history().await;
    events.retain(|event| event["type"] == "public_file_stored");
    let names = events.iter().map(|it| it["content"]["file"]["name"].as_str());
    let cleaned: BTreeSet<String> = names.flatten().map(str::to_owned).collect();
    let own = [&unused.manifest, &unused.blobs[0], &unused.blobs[2]];
    assert_eq!(cleaned, own.map(|it| digest_of(it)).into());
    ahead + DAY + HOUR
}

/// The node still has the manifest in memory.
async fn a_pull_stores_cleaned_files_again(registry: &SweptCluster, cleaned: &ImageContent) {
    let image = registry.admin.image("hub/library/web");
    image.assert_has("0", cleaned).await;
    wait_until("three cleaned files are stored again", async || {
        let mut events = registry.admin.history().await;
        events.retain(|event| event["type"] == "public_file_stored");
        events.len() == 6
    })
    .await;
}

/// A node checks a tag every five minutes, and after its start.
async fn wait_for_check(cluster: &mut Cluster, upstream: &ImageUpstream) {
    let (image, before) = (cluster.admin().image("hub/library/web"), upstream.tag_checks());
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    wait_until("the node checks the tag", async || {
        image.head("manifests/1").await;
        upstream.tag_checks() > before
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_layer_without_space_for_a_file_is_relayed() {
    let upstream = ImageUpstream::start().await;
    let cluster = mirroring_images(1, &upstream).start().await;
    let (client, image) = (cluster.admin(), cluster.admin().image("hub/library/web"));
    let layer: Vec<u8> = (0..3 << 20).map(|it: u32| it.to_le_bytes()[1]).collect();
    let content = ImageContent::with(vec!["{}".into(), layer.clone().into()]);
    let (digest, path) = (digest_of(&layer), format!("blobs/{}", digest_of(&layer)));
    upstream.add("library/web", "1", &content);
    image.get("manifests/1").await.expect_ok("the manifest");
    occupy_the_space(&cluster, &upstream).await;

    upstream.reply_with_blob(&digest, Reply::body(vec![0; layer.len()]));
    let wrong = client.try_send(Method::GET, &image.path(&path), None, &[]).await;
    assert!(wrong.is_err(), "a wrong layer has arrived completely");
    upstream.recover();
    let range = [("range", "bytes=1000000-2999999")];
    let part = image.send(Method::GET, &path, None, &range).await;
    assert!(part.status == 206 && part.body == layer[1_000_000..3_000_000]);
    image.assert_has("1", &content).await;
    wait_recorded(&cluster, &[&content]).await;

    let requests = upstream.blob_requests(&digest);
    image.assert_has("1", &content).await;
    assert_eq!(upstream.blob_requests(&digest), requests);
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_layers_are_stored_within_the_limit() {
    let upstream = ImageUpstream::start().await;
    let mut settings = upstream.settings();
    settings.insert("stored_bytes_max".to_owned(), 100_000.into());
    let setup = mirroring_images(1, &upstream).set("upstream.hub", settings);
    let cluster = setup.start().await;
    let image = cluster.admin().image("hub/library/web");
    let large = vec![7; 200_000].into();
    let blobs = vec!["{}".into(), large, "base".into(), "top".into()];
    let content = ImageContent::with(blobs);
    upstream.add("library/web", "1", &content);
    let digests: Vec<String> = content.blobs.iter().map(|it| digest_of(it)).collect();
    let requests = || Vec::from_iter(digests.iter().map(|it| upstream.blob_requests(it)));

    image.get("manifests/1").await.expect_ok("the manifest");
    for digest in [&digests[0], &digests[3]] {
        let path = format!("blobs/{digest}");
        image.get(&path).await.expect_ok(&path);
    }
    let is_fetched = async || requests() == [1, 0, 1, 1];
    wait_until("the skipped layer is fetched", is_fetched).await;
    image.assert_has("1", &content).await;
    wait_recorded(&cluster, &[&content]).await;
    image.assert_has("1", &content).await;
    assert_eq!(requests(), [1, 2, 1, 1], "only the large one is not stored");
}

/// Requests a layer of 2 GiB, which the upstream never sends.
async fn occupy_the_space(cluster: &Cluster, upstream: &ImageUpstream) {
    let mut huge = ImageContent::with(vec!["{}".into(), "huge".into()]);
    let text = String::from_utf8_lossy(&huge.manifest);
    let enlarged = text.replace(r#""size":4"#, r#""size":2147483648"#);
    assert_ne!(enlarged, text);
    huge.manifest = enlarged.into();
    let (image, digest) = (cluster.admin().image("hub/library/huge"), digest_of(b"huge"));
    upstream.add("library/huge", "1", &huge);
    upstream.reply_with_blob(&digest, Reply::silence());
    image.get("manifests/1").await.expect_ok("the manifest");
    let (path, is_asked) =
        (format!("blobs/{digest}"), async || upstream.blob_requests(&digest) > 0);
    tokio::select! {
        answer = image.get(&path) => panic!("{}", answer.text()),
        () = wait_until("the node asks for the layer", is_asked) => {}
    }
}
