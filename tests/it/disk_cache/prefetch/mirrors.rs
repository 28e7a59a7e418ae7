//! Prefetching also follows what no event reports about a mirrored crate.

use std::fs;

use cratekeeper_tests::lab::DAY;
use cratekeeper_tests::{
    Cluster, Package, S3Server, Scratch, Upstream, mirrored_crate_path, mirroring_crates,
    wait_until,
};

use super::wait_for_crates;
use crate::disk_cache::cached;

/// Starts a node with this limit, and waits until it has recorded the first use of `serde`.
async fn start(key: &str, bytes_max: i64) -> (Cluster, S3Server, Upstream) {
    let (upstream, scratch) = (Upstream::start().await, Scratch::new());
    upstream.add(&Package::new("serde", "1.0.0"));
    let s3 = S3Server::accepting_any_time(&scratch).await;
    let setup = mirroring_crates(1, &upstream).set(key, bytes_max).with_clocks();
    let cluster = setup.store(s3.store()).start_in(scratch).await;

    download(&cluster).await;
    for kind in ["version_used", "license_read"] {
        cluster.admin().recorded(kind, 1).await;
    }
    (cluster, s3, upstream)
}

async fn download(cluster: &Cluster) {
    cluster.admin().get(&mirrored_crate_path("serde", "1.0.0")).await.expect_ok("serde");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recent_download_outranks_newer_crates_in_a_full_share() {
    // The share holds two crates.
    let (mut cluster, _s3, _upstream) = start("cache.bytes_max", 4 * 4096).await;
    cluster.jump(10 * DAY);
    // These are more than a node starts to fetch before it finds the share full.
    for patch in 0..20 {
        let package = Package::new("anvils", &format!("1.0.{patch}"));
        cluster.admin().publish(&package).await.expect_ok("a publish");
    }
    cluster.jump(20 * DAY);
    download(&cluster).await;

    // Without the copy, only the records in the bucket show that download.
    let node = &mut cluster.nodes[0];
    node.stop().await;
    fs::remove_dir_all(node.directory.join("cache")).expect("a cache");
    node.start_and_wait().await;

    let tarball = Package::new("serde", "1.0.0").tarball();
    wait_until("the node has the mirrored crate", async || {
        let copies = cached(&cluster.nodes[0], "copy");
        copies.iter().flat_map(fs::read).any(|copy| copy.starts_with(&tarball))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tarball_that_is_stored_late_is_prefetched() {
    const KEY: &str = "upstream.crates-io.stored_bytes_max";
    let (mut cluster, mut s3, upstream) = start(KEY, 1).await;
    cluster.admin().publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a publish");

    // A node retries only the crates with a recent event.
    cluster.nodes[0].stop().await;
    cluster.jump(2 * DAY);
    cluster.nodes[0].set(KEY, 1_000_000);
    cluster.nodes[0].start_and_wait().await;
    wait_for_crates(&cluster.nodes[0], 1).await;

    download(&cluster).await;
    wait_for_crates(&cluster.nodes[0], 2).await;

    s3.kill();
    download(&cluster).await;
    assert_eq!(upstream.tarball_requests(), 2);
}
