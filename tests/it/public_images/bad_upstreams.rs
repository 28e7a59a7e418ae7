//! Upstreams that need a password, lack an image, send wrong layers, or limit pulls.

use std::fs;

use cratekeeper_tests::{
    Cluster, ImageContent, ImageUpstream, Scratch, UpstreamFault, digest_of, mirroring_images,
    small_image, wait_until,
};
use reqwest::Method;

use super::wait_recorded;

#[tokio::test(flavor = "multi_thread")]
async fn bad_upstreams_of_images_never_look_like_missing_ones() {
    let (upstream, scratch) = (ImageUpstream::start().await, Scratch::new());
    upstream.require_login("alice", "secret");
    let password = scratch.path().join("password");
    fs::write(&password, "alice:wrong").expect("the test's directory is writable");
    let mut settings = upstream.settings();
    settings.insert("token_file".into(), password.display().to_string().into());
    let setup = mirroring_images(1, &upstream).set("upstream.hub", settings);
    let cluster = setup.start_in(scratch).await;
    let status = async |name: &str, tag: &str| {
        let image = cluster.admin().image(&format!("hub/library/{name}"));
        image.get(&format!("manifests/{tag}")).await.status
    };

    assert_eq!(status("early", "1").await, 502);
    assert!(cluster.nodes[0].said().contains("user and password"));
    fs::write(&password, "alice:secret\n").expect("the test's directory is writable");
    let known = wrong_layers_never_arrive(&cluster, &upstream).await;
    assert_eq!(status("unknown", "1").await, 404);
    assert_eq!(status("web", "unknown").await, 404);
    the_limit_stops_only_new_images(&cluster, &upstream, &known).await;
    assert!(!cluster.nodes[0].said().contains("alice:secret"));
}

/// Returns the image `library/web:1`, which the registry has afterwards.
async fn wrong_layers_never_arrive(cluster: &Cluster, upstream: &ImageUpstream) -> ImageContent {
    // The answer for the large layer begins before it is verified.
    let blobs = ["{}".into(), "small".into(), vec![7; 3 << 19].into()];
    let content = ImageContent::with(blobs.to_vec());
    upstream.add("library/web", "1", &content);
    let (client, image) = (cluster.admin(), cluster.admin().image("hub/library/web"));
    image.get("manifests/1").await.expect_ok("the manifest");

    for fault in [UpstreamFault::WrongFiles, UpstreamFault::IncompleteFiles] {
        upstream.fail(fault);
        for digest in content.blobs[1..].iter().map(|blob| digest_of(blob)) {
            let path = image.path(&format!("blobs/{digest}"));
            let before = upstream.blob_requests(&digest);
            wait_until(&format!("{path} is fetched"), async || {
                // A broken connection is a correct answer, too.
                if let Ok(answer) = client.try_send(Method::GET, &path, None, &[]).await {
                    let status = answer.status;
                    assert!([502, 503].contains(&status), "{fault:?}, {path}: {status}");
                }
                upstream.blob_requests(&digest) > before
            })
            .await;
        }
    }
    upstream.recover();
    let is_right = async || image.compare("1", &content).await.is_ok();
    wait_until("the right layers arrive", is_right).await;
    wait_recorded(cluster, &[&content]).await;
    content
}

async fn the_limit_stops_only_new_images(
    cluster: &Cluster,
    upstream: &ImageUpstream,
    known: &ImageContent,
) {
    let image = |name: &str| cluster.admin().image(&format!("hub/library/{name}"));
    for (seed, name) in [(1, "last"), (2, "late"), (3, "later")] {
        upstream.add(&format!("library/{name}"), "1", &small_image(seed));
    }
    upstream.limit_pulls(1);
    image("last").assert_has("1", &small_image(1)).await;
    let metrics = cluster.nodes[0].metrics().await;
    assert!(metrics.contains(r#"cratekeeper_upstream_pulls_remaining{upstream="hub"} 0"#));

    let refused = image("late").get("manifests/1").await;
    refused.expect_status(429);
    assert!(refused.text().contains("the upstream's rate limit"));
    assert!(refused.header("retry-after").is_some());
    let requests = upstream.requests().len();
    image("later").get("manifests/1").await.expect_status(429);
    image("web").assert_has("1", known).await;
    assert_eq!(upstream.requests().len(), requests, "requests after a 429");
}
