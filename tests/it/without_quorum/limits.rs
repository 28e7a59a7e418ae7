//! What ends reads without a quorum, or prevents them.

use std::fs;
use std::time::{Duration, Instant};

use cratekeeper_tests::lab::HOUR;
use cratekeeper_tests::{Cluster, S3Server, Scratch, Setup, wait_until, wait_until_within, within};
use reqwest::Method;

use super::{
    INDEX_FILE, LIMIT_KEY, STOPS_WITHIN, assert_keep_serving, assert_keeps_refusing, kill_others,
    prepare, read, restart, setup, wait_refusing, wait_serving_without_quorum,
};
use crate::operator_mistakes::{copy, kill_all, publish, refuses, wait_reason};

async fn lose_quorum(cluster: &mut Cluster) {
    prepare(cluster, 1).await;
    kill_others(cluster);
    wait_serving_without_quorum(&cluster.nodes[0]).await;
}

async fn start_with_bucket() -> (Cluster, S3Server) {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    (setup(3).store(s3.store()).start_in(scratch).await, s3)
}

/// Unlike [`read`], this tolerates a node that has exited.
async fn serves(cluster: &Cluster) -> bool {
    let answer = cluster.admin().try_send(Method::GET, INDEX_FILE, None, &[]).await;
    answer.is_ok_and(|answer| answer.status == 200)
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_end_at_the_limit() {
    let mut cluster = setup(3).with_clocks().start().await;
    lose_quorum(&mut cluster).await;

    cluster.jump(3 * HOUR);
    read(&cluster).await.expect_ok("a read within the limit");

    cluster.jump(4 * HOUR);
    wait_refusing(&cluster).await;
    wait_reason(&cluster, 0, &[LIMIT_KEY, "have passed"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarts_and_a_clock_set_back_never_extend_the_limit() {
    const LIMIT_SECONDS: u32 = 60;
    let limit = Duration::from_secs(LIMIT_SECONDS.into());
    let mut cluster = setup(3).set(LIMIT_KEY, LIMIT_SECONDS).with_clocks().start().await;
    prepare(&cluster, 1).await;
    kill_others(&mut cluster);
    let lost = Instant::now();
    assert_keep_serving(&cluster).await;

    restart(&mut cluster.nodes[0]).await;
    wait_serving_without_quorum(&cluster.nodes[0]).await;
    assert_keep_serving(&cluster).await;

    // The clock stays later than the last confirmation, so it looks plausible.
    cluster.jump(-15);
    wait_until("the limit has passed", async || lost.elapsed() > limit).await;
    read(&cluster).await.expect_status(503);

    for seconds in [-i64::from(LIMIT_SECONDS) + 5, -HOUR, 0] {
        cluster.jump(seconds);
        restart(&mut cluster.nodes[0]).await;
        assert_keeps_refusing(&cluster).await;
    }

    cluster.nodes[1].start();
    cluster.nodes[0].wait_ready().await;
    read(&cluster).await.expect_ok("a read with a quorum");
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_need_a_quorum_by_default() {
    let mut cluster = Setup::nodes(3).start().await;
    prepare(&cluster, 1).await;

    kill_others(&mut cluster);
    wait_refusing(&cluster).await;
    assert_keeps_refusing(&cluster).await;

    restart(&mut cluster.nodes[0]).await;
    assert_keeps_refusing(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_need_a_quorum_while_the_bucket_is_down() {
    let (mut cluster, mut s3) = start_with_bucket().await;
    lose_quorum(&mut cluster).await;

    s3.kill();
    wait_refusing(&cluster).await;
    restart(&mut cluster.nodes[0]).await;
    assert_keeps_refusing(&cluster).await;

    s3.restart().await;
    wait_serving_without_quorum(&cluster.nodes[0]).await;
    read(&cluster).await.expect_ok("a read with the bucket");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_claim_ends_reads() {
    let mut cluster = setup(3).start().await;
    lose_quorum(&mut cluster).await;

    fs::remove_file(cluster.store().join("CLUSTER")).unwrap();
    wait_refusing(&cluster).await;
    assert_keeps_refusing(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_claim_of_a_recovered_cluster_ends_reads() {
    let mut cluster = setup(3).start().await;
    lose_quorum(&mut cluster).await;

    fs::write(cluster.store().join("CLUSTER"), "tests another-history\n").unwrap();
    wait_until_within("the node stops serving", within(STOPS_WITHIN), async || {
        !cluster.nodes[0].ready().await && !serves(&cluster).await
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_copy_of_a_volume_never_serves_reads() {
    let (mut cluster, mut s3) = start_with_bucket().await;
    prepare(&cluster, 1).await;
    // Meanwhile, the nodes store a confirmation that covers the publish.
    assert_keep_serving(&cluster).await;

    let directory = cluster.nodes[0].directory.clone();
    let older = directory.with_extension("older");
    cluster.nodes[0].stop().await;
    copy(&directory, &older);
    cluster.nodes[0].start_and_wait().await;
    publish(&cluster, 1, "kept", "1.1.0").await;

    // With the bucket, the node would not even start.
    kill_all(&mut cluster);
    s3.kill();
    cluster.nodes[0].wipe();
    fs::rename(&older, &directory).unwrap();
    restart(&mut cluster.nodes[0]).await;
    assert_keeps_refusing(&cluster).await;

    s3.restart().await;
    wait_until("the node exits", async || {
        assert!(!serves(&cluster).await, "an older copy serves reads");
        cluster.nodes[0].exited().is_some()
    })
    .await;
    refuses(&mut cluster, 0, &["is an older copy"]).await;
}
