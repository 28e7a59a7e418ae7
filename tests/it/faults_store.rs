//! An object store that fails in every way a store or its network can fail. A version is never visible without its tarball, and a client
//! never gets wrong bytes as a success. Everything that needs no tarball keeps working, and the next attempt succeeds.

use std::time::{Duration, Instant};

use crate::popular_crates::{AS_CLI, get_with};
use bytes::Bytes;
use cratekeeper_tests::lab::{self, Coverage, FaultyStore, StoreFault, rounds};
use cratekeeper_tests::{
    Bridge, Client, FAULT_LOG_LEVEL, Ground, Package, S3Server, Scratch, Setup, figure,
    wait_until_within, within,
};
use reqwest::Method;

/// Number of concurrent publishes under each fault.
const CONCURRENT_PUBLISHES: usize = 12;
/// Maximum response time, under any fault of the store, of requests that need no tarball.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(1);

const FAULTS: [(&str, StoreFault); 11] = [
    ("store down", StoreFault::Down),
    ("store slow", StoreFault::Slow(Duration::from_millis(1500))),
    ("store silent", StoreFault::Slow(Duration::from_secs(60))),
    ("store answers 500", StoreFault::Broken),
    ("store answers 503 SlowDown", StoreFault::SlowDown),
    ("store answers 403", StoreFault::Forbidden),
    ("store resets in a body", StoreFault::Reset),
    ("store's reply lost", StoreFault::LostReply),
    ("store truncates", StoreFault::Truncated),
    ("store flips a bit", StoreFault::FlippedBit),
    ("store sends another object", StoreFault::AnotherObject),
];

/// Starts three nodes that keep their tarballs on an S3 server. A proxy in front of the server fails on request.
async fn over_a_faulty_store(
    name: &'static str,
    bridge: Bridge,
) -> (S3Server, FaultyStore, Ground) {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let faulty = FaultyStore::in_front_of(&s3.endpoint(), bridge.gateway()).await;
    let store = s3.store_at(faulty.endpoint());
    let setup = Setup::nodes(3)
        .balanced()
        .in_networks(bridge)
        .set("tarballs.timeout_seconds", 6)
        // Downloads must meet the faults.
        .set("cache.prefetch_crates", false)
        .set("log.level", FAULT_LOG_LEVEL)
        .store(store);
    let cluster = setup.quick_elections().start_in(scratch).await;
    let ground = Ground::of(name, cluster).await;
    (s3, faulty, ground)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_version_is_visible_without_its_tarball() {
    let name = "failing_store";
    let Some(bridge) = lab::bridge() else {
        return;
    };
    let (_s3, faulty, mut ground) = over_a_faulty_store(name, bridge).await;
    let kinds = FAULTS.map(|(kind, _)| kind);
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());

    let small = Package::new("small", "1.0.0");
    let large = Package::new("large", "1.0.0").source(&noise());
    for package in [&small, &large] {
        ground.publisher.publish(package).await.expect_ok("before");
        let read = ground.publisher.download(&package.name, "1.0.0").await;
        assert_eq!(read.expect_ok("before").body, package.tarball());
    }
    let mut slowest = Duration::ZERO;
    for round in rounds(1) {
        for (number, (kind, fault)) in FAULTS.into_iter().enumerate() {
            // No node has a copy of these yet.
            let unread = [&small, &large].map(|it| {
                let mut package = it.clone();
                package.name = format!("{}-{round}-{number}", it.name);
                package
            });
            for package in &unread {
                ground.publisher.publish(package).await.expect_ok(kind);
            }
            faulty.harmed();
            faulty.fails(fault);
            let begun = format!("fault-{round}-{number}");
            let publishing = publish_many(&ground.publisher, &begun);
            let readers = unread
                .clone()
                .map(|package| tokio::spawn(read_under_fault(ground.publisher.clone(), package)));
            slowest = slowest.max(what_needs_no_tarball(&ground.publisher, round, number).await);
            for reader in readers {
                reader.await.expect("no client gets wrong bytes");
            }
            let outcomes = publishing.await.expect("publishing ends");
            nothing_without_tarball(&ground, &begun, &outcomes).await;
            faulty.fails(StoreFault::None);
            assert!(0 < faulty.harmed(), "{kind}: no request met the fault");
            coverage.injected(kind);
            the_next_try_succeeds(&ground, &begun).await;
            ground.heals(3).await;
            no_node_keeps_a_wrong_copy(&ground, &unread).await;
        }
    }
    ground.sound().await;
    figure(
        "slowest answer of what needs no tarball while the store fails, ms",
        slowest.as_millis(),
    );
    coverage.finish();
    assert!(slowest < within(RESPONSE_TIME_MAX), "an index read or a yank took {slowest:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_the_store_affects_only_its_own_requests() {
    let name = "store_cut_from_one";
    let Some(bridge) = lab::bridge() else {
        return;
    };
    let (_s3, faulty, mut ground) = over_a_faulty_store(name, bridge).await;
    let mut coverage =
        Coverage::demanding(&["store cut from one node"]).noted_in(ground.recorder());
    let leader = ground.cluster.leader().await;
    let cut = faulty.cut_from(ground.cluster.nodes[leader].network());
    coverage.injected("store cut from one node");
    let token = ground.publisher.token();
    let cut_off = ground.cluster.nodes[leader].client(token);
    let other = ground.cluster.nodes[(leader + 1) % 3].client(token);
    let package = Package::new("elsewhere", "1.0.0");
    let refused = cut_off.publish(&package).await;
    refused.expect_status(503);
    assert!(refused.detail().contains("blob storage"), "{}", refused.detail());
    other.publish(&package).await.expect_ok("elsewhere");
    assert_eq!(cut_off.index_lines("elsewhere").await.len(), 1);
    drop(cut);
    ground.heals(3).await;
    ground.sound().await;
    coverage.finish();
}

/// Returns text that barely compresses and is longer than the part of a download that a node holds back until it is verified.
fn noise() -> String {
    let mut seed = lab::Seed::fixed(7);
    let lines = (0..40_000).map(|_| format!("// {:016x}\n", seed.draw()));
    lines.collect()
}

fn publish_many(publisher: &Client, begun: &str) -> tokio::task::JoinHandle<Vec<Option<u16>>> {
    let publisher = publisher.clone();
    let frames: Vec<Bytes> = (0..CONCURRENT_PUBLISHES)
        .map(|number| Package::new(&format!("{begun}-{number}"), "1.0.0").frame())
        .collect();
    tokio::spawn(async move {
        let calls = frames.into_iter().map(|frame| publisher.try_publish(frame));
        let answers = futures::future::join_all(calls).await;
        let status = |answer: Result<cratekeeper_tests::Answer, _>| Some(answer.ok()?.status);
        answers.into_iter().map(status).collect()
    })
}

/// Downloads a tarball. The result is the right bytes, an error status, or a body that ends with an error.
async fn read_under_fault(client: Client, package: Package) {
    let path = format!("/api/v1/crates/{}/1.0.0/download", package.name);
    for _ in 0..3 {
        let read = client.try_send(Method::GET, &path, None, &[]).await;
        if let Ok(answer) = read
            && answer.status == 200
        {
            assert_eq!(answer.body, package.tarball(), "wrong bytes as if whole");
        }
    }
}

async fn no_node_keeps_a_wrong_copy(ground: &Ground, packages: &[Package]) {
    for package in packages {
        let tarball = package.tarball();
        for place in 0..3 {
            let node = ground.cluster.admin_at(place);
            let path = format!("/api/v1/crates/{}/1.0.0/download", package.name);
            for headers in [&[], AS_CLI] {
                assert!(get_with(&node, &path, headers).await.expect_ok(&path).body == tarball);
            }
        }
    }
}

/// Reads index files and makes a change that needs no tarball. Returns the longest response time.
async fn what_needs_no_tarball(client: &Client, round: usize, number: usize) -> Duration {
    let mut slowest = Duration::ZERO;
    for step in 0..20 {
        let began = Instant::now();
        if step == 10 {
            let call = if (round + number).is_multiple_of(2) { "yank" } else { "unyank" };
            let method = if call == "yank" { Method::DELETE } else { Method::PUT };
            let path = format!("/api/v1/crates/small/1.0.0/{call}");
            client.send(method, &path, None).await.expect_ok(call);
        } else {
            assert_eq!(client.index_lines("small").await.len(), 1);
        }
        slowest = slowest.max(began.elapsed());
    }
    slowest
}

/// A publish that was not acknowledged is not visible anywhere, because its tarball may be missing.
async fn nothing_without_tarball(ground: &Ground, begun: &str, outcomes: &[Option<u16>]) {
    for (number, outcome) in outcomes.iter().enumerate() {
        let name = format!("{begun}-{number}");
        assert!(matches!(outcome, Some(200 | 503) | None), "{name}: {outcome:?}");
        for place in 0..3 {
            let lines = ground.cluster.admin_at(place).index_lines(&name).await;
            let expected = usize::from(*outcome == Some(200));
            assert_eq!(lines.len(), expected, "{name} on node {place}: {outcome:?}");
        }
    }
}

async fn the_next_try_succeeds(ground: &Ground, begun: &str) {
    for number in 0..CONCURRENT_PUBLISHES {
        let package = Package::new(&format!("{begun}-{number}"), "1.0.0");
        let publisher = &ground.publisher;
        wait_until_within("the next publish", Duration::from_secs(15), async || {
            publisher.publish(&package).await.status == 200
        })
        .await;
        let read = publisher.download(&package.name, "1.0.0").await;
        assert_eq!(read.expect_ok(&package.name).body, package.tarball());
    }
}
