//! The object store is unreachable. Publishing reports it, reads still work, and a partly published version is never visible.

use cratekeeper_tests::{Package, S3Server, Scratch, Setup, Store, wait_until};

/// Starts an S3 server in the test's directory. Also returns the settings that nodes need to use it.
pub(crate) async fn s3_store(scratch: &Scratch) -> (S3Server, Store) {
    let s3 = S3Server::start(scratch).await;
    let store = s3.store();
    (s3, store)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_works_while_the_object_store_is_down() {
    let scratch = Scratch::new();
    let (mut s3, store) = s3_store(&scratch).await;
    // The test needs a crate of which no node has a copy.
    let setup = Setup::nodes(3).set("cache.prefetch_crates", false);
    let cluster = setup.balanced().store(store).start_in(scratch).await;
    let publisher = cluster.admin().publisher("patient").await;
    let early = Package::new("before-the-storm", "1.0.0");
    publisher.publish(&early).await.expect_ok("a publish while all is well");
    let sequence = cluster.wait_converged().await.0;

    s3.kill();
    let late = Package::new("in-the-storm", "1.0.0");
    for _ in 0..3 {
        let answer = publisher.publish(&late).await;
        answer.expect_status(503);
        let detail = answer.detail();
        assert!(detail.contains("blob storage"), "the sentence names what is away: {detail}");
    }
    for place in 0..3 {
        let client = cluster.admin_at(place);
        assert_eq!(client.index_lines("before-the-storm").await.len(), 1);
        assert!(client.index_lines("in-the-storm").await.is_empty());
        assert_eq!(client.sequence().await, sequence);
        client.download("before-the-storm", "1.0.0").await.expect_status(503);
    }

    s3.restart().await;
    wait_until("the publish succeeds", async || publisher.publish(&late).await.status == 200).await;
    for package in [&early, &late] {
        let answer = publisher.download(&package.name, &package.version).await;
        assert_eq!(answer.expect_ok(&package.name).body, package.tarball());
    }
    cluster.one_history().await;
}
