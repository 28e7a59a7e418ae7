//! What the mirror remembers about branches, and about paths that are not modules, for the time when the upstream does not answer.

use std::net::Ipv4Addr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_tests::lab::{FaultyStore, StoreFault};
use cratekeeper_tests::{GoUpstream, Reply, S3Server, Scratch, UpstreamFault, mirroring_go};
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::timeout;

const KIT: &str = "example.net/shop/kit";
const MAIN: &str = "/example.net/shop/kit/@v/main.info";
/// Proxies need some seconds to ask a repository.
const SLOW: Duration = Duration::from_secs(4);
/// Much less than the time for which the mirror retries.
const SOON: Duration = Duration::from_secs(12);

async fn with_two_versions() -> GoUpstream {
    let upstream = GoUpstream::start().await;
    for version in ["v1.0.0", "v1.1.0"] {
        upstream.publish(KIT, version, &[]);
    }
    upstream.point(KIT, "@v/main.info", "v1.0.0");
    upstream
}

#[tokio::test(flavor = "multi_thread")]
async fn paths_above_a_module_delay_no_build_in_an_outage() {
    let upstream = with_two_versions().await;
    let mut cluster = mirroring_go(1, &upstream).start().await;
    let admin = cluster.admin();
    let refused = ["/example.net/@v/list", "/example.net/shop/@v/v1.0.0.info"];
    for path in refused {
        upstream.files.reply(path, Reply::status(403));
        admin.get(&format!("/go{path}")).await.expect_status(502);
    }
    let missing = "/go/example.net/shop/kit/lib/@v/main.info";
    admin.get(missing).await.expect_status(404);

    upstream.files.recover();
    upstream.files.fail(UpstreamFault::Down);
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    cluster.leader().await;
    // A refusal is no proof that the module is missing.
    for path in refused {
        let answer = timeout(SOON, admin.get(&format!("/go{path}"))).await;
        answer.expect("an early answer").expect_status(503);
    }
    admin.get(missing).await.expect_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_branch_follows_a_slow_upstream_and_outlasts_it() {
    let upstream = with_two_versions().await;
    let cluster = mirroring_go(1, &upstream).start().await;
    let admin = cluster.admin();
    // Missing branches must not take the places of real ones.
    for number in 0..200 {
        let path = format!("/go/{KIT}/@v/typo-{number}.info");
        admin.get(&path).await.expect_status(404);
    }
    let path = format!("/go{MAIN}");
    let main = async || admin.get(&path).await.expect_ok(&path).json()["Version"].clone();
    assert_eq!(main().await, "v1.0.0");

    let ready = Arc::new(Notify::new());
    let moved = Reply::json(200, &json!({"Version": "v1.1.0"}));
    upstream.files.reply(MAIN, moved.after(&ready));
    let mut asking = pin!(main());
    assert!(timeout(SLOW, &mut asking).await.is_err(), "an old commit");
    ready.notify_one();
    assert_eq!(asking.await, "v1.1.0");

    upstream.files.recover();
    upstream.files.fail(UpstreamFault::Down);
    assert_eq!(main().await, "v1.1.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_know_the_last_commit_of_a_branch() {
    let upstream = with_two_versions().await;
    let cluster = mirroring_go(3, &upstream).start().await;
    let path = format!("/go{MAIN}");
    let main = async |node| {
        let answer = cluster.admin_at(node).get(&path).await;
        answer.expect_ok(&path).json()["Version"].clone()
    };
    // The first node has a record without the branch in memory, and the second one an old commit.
    let release = format!("/go/{KIT}/@v/v1.0.0.info");
    cluster.admin_at(0).get(&release).await.expect_ok(&release);
    assert_eq!(main(1).await, "v1.0.0");
    upstream.point(KIT, "@v/main.info", "v1.1.0");
    assert_eq!(main(2).await, "v1.1.0");

    upstream.files.fail(UpstreamFault::Down);
    for node in 0..3 {
        assert_eq!(main(node).await, "v1.1.0", "node {node}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_branch_in_memory_outlasts_the_store() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let faulty = FaultyStore::in_front_of(&s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    let store = s3.store_at(faulty.endpoint());
    let upstream = with_two_versions().await;
    let setup = mirroring_go(1, &upstream).set("tarballs.timeout_seconds", 20);
    let cluster = setup.store(store).start_in(scratch).await;
    let (admin, path) = (cluster.admin(), format!("/go{MAIN}"));
    let first = admin.get(&path).await.expect_ok(&path).json();
    for fault in [StoreFault::Forbidden, StoreFault::Slow(10 * SOON)] {
        faulty.fails(fault);
        let answer = timeout(SOON, admin.get(&path)).await;
        assert_eq!(answer.expect("an early answer").json(), first, "{fault:?}");
    }
}
