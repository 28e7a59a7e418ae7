//! Records every request and response of the clients while nodes are killed. In the end they must match the history.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use cratekeeper_tests::history::{
    Promises, Traffic, TrafficSpec, assert_sound, collect, judge, read_journal, scaled,
    write_journal,
};
use cratekeeper_tests::lab::rounds;
use cratekeeper_tests::{Package, Scratch, Setup, amount, figure, prove_time, seed, within};

use crate::operator_mistakes::{copy, kill_all, mount_store, refuses, unmount_store};

/// Logging so many requests would cost as much as answering them.
const LOG: &str = "warn";
/// Number of completed operations between two events while all nodes restart.
const OPERATIONS_BETWEEN_MISTAKES: usize = 1_000;
const OPERATIONS_BETWEEN_DELAYS: usize = 200;
const ROUNDS: usize = 3;
/// The recording stays in memory until it is checked as a whole, so a long run is split into several histories.
const ROUNDS_MAX: usize = 60;
/// An acknowledgement waits at most half a second for slow nodes to show the change.
const VISIBLE: Duration = Duration::from_secs(1);
/// A pause in publishing counts as the result of a leader's death if it starts within this time.
const GAP_NS: u64 = 10_000_000_000;

/// Returns the number of completed operations between two events.
fn operations_between() -> usize {
    scaled(amount(2_000, 10_000))
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_match_the_history_while_nodes_are_killed() {
    let end = prove_time().map(|share| Instant::now() + share);
    for _ in rounds(1) {
        one_history(end).await;
    }
}

/// Runs until `end`, or until the rounds of an ordinary run are done.
async fn one_history(end: Option<Instant>) {
    let setup = Setup::nodes(3).balanced().set("log.level", LOG);
    let mut cluster = setup.quick_elections().start().await;
    let spec = TrafficSpec::of(&cluster).seed(seed("histories"));
    let traffic = Traffic::start(spec).await;
    traffic.progress(operations_between()).await;
    let mut rounds = 0;
    while rounds < ROUNDS || rounds < ROUNDS_MAX && end.is_some_and(|end| Instant::now() < end) {
        let leader = cluster.leader().await;
        let (place, kind) = match rounds % 3 {
            0 | 1 => (leader, "kill leader"),
            _ => ((leader + 1) % 3, "kill follower"),
        };
        traffic.fault(kind, &cluster.nodes[place].name);
        cluster.nodes[place].kill();
        traffic.progress(operations_between()).await;
        cluster.nodes[place].start_and_wait().await;
        traffic.fault("start", &cluster.nodes[place].name);
        traffic.progress(operations_between()).await;
        rounds += 1;
    }
    let history = traffic.finish().await;
    cluster.wait_voters(3).await;
    let last = collect(&cluster, &history).await;
    let verdict = assert_sound("nodes killed", &cluster.scratch, &history, &last, Promises::ALWAYS);
    assert!(rounds * operations_between() < verdict.operations(), "{verdict:?}");
    let gaps = history.publish_gaps_after("kill leader", GAP_NS);
    let worst = gaps.last().copied().expect("leaders were killed");
    figure(
        "longest publish gap after each kill of a leader, ms",
        format!("{:?}", gaps.iter().map(|gap| gap / 1_000_000).collect::<Vec<_>>()),
    );
    assert!(worst < GAP_NS, "publishing stood still for {worst} ns");
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_match_the_history_after_operator_mistakes() {
    let setup = Setup::nodes(3).by_ordinal().balanced().set("log.level", LOG);
    let mut cluster = setup.quick_elections().start().await;
    let spec = TrafficSpec::of(&cluster).seed(seed("histories of an operator"));
    let traffic = Traffic::start(spec).await;
    for mistake in ["volume lost", "older copy", "share missing"] {
        traffic.progress(scaled(OPERATIONS_BETWEEN_MISTAKES)).await;
        let directory = cluster.nodes[0].directory.clone();
        let [older, newest] = ["older", "newest"].map(|name| directory.with_extension(name));
        if mistake == "older copy" {
            cluster.nodes[0].stop().await;
            copy(&directory, &older);
            cluster.nodes[0].start_and_wait().await;
            traffic.progress(scaled(OPERATIONS_BETWEEN_MISTAKES)).await;
        }
        traffic.fault(mistake, &cluster.nodes[0].name);
        kill_all(&mut cluster);
        let mut mount = None;
        match mistake {
            "volume lost" => cluster.nodes[0].wipe(),
            "older copy" => {
                fs::rename(&directory, &newest).expect("renames");
                fs::rename(&older, &directory).expect("renames");
            }
            _ => mount = Some(unmount_store(&mut cluster, 0)),
        }
        for node in &mut cluster.nodes {
            node.start();
        }
        if mistake == "older copy" {
            refuses(&mut cluster, 0, &["is an older copy"]).await;
            fs::remove_dir_all(&directory).expect("the copy can go");
            fs::rename(&newest, &directory).expect("renames");
            cluster.nodes[0].start();
        }
        traffic.progress(scaled(OPERATIONS_BETWEEN_MISTAKES)).await;
        if let Some(mount) = mount {
            mount_store(&cluster, &mount);
        }
        cluster.wait_voters(3).await;
    }
    let history = traffic.finish().await;
    let last = collect(&cluster, &history).await;
    let promises = Promises::ALWAYS;
    assert_sound("mistakes", &cluster.scratch, &history, &last, promises);
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_disks_and_common_pauses_keep_the_history_sound() {
    let setup = Setup::nodes(3).faulty().set("log.level", LOG);
    let mut cluster = setup.quick_elections().start().await;
    let spec = TrafficSpec::of(&cluster).seed(seed("slow histories"));
    let traffic = Traffic::start(spec).await;
    for round in rounds(1) {
        traffic.progress(scaled(OPERATIONS_BETWEEN_DELAYS)).await;
        traffic.fault("common pause", "all nodes");
        cluster.pause(Duration::from_secs(2)).await;
        traffic.progress(scaled(OPERATIONS_BETWEEN_DELAYS)).await;

        traffic.fault("slow disks", "all nodes");
        for node in &cluster.nodes {
            node.hold_up("log-before-sync=sleep(600)").await;
        }
        traffic.progress(scaled(OPERATIONS_BETWEEN_DELAYS)).await;
        let leader = cluster.leader().await;
        traffic.fault("kill leader", &cluster.nodes[leader].name);
        cluster.nodes[leader].kill();
        let marker = Package::new("marker", &format!("1.{round}.0"));
        let published = cluster.admin_at((leader + 1) % 3).publish(&marker).await;
        published.expect_ok("a publish under the next leader");
        traffic.progress(scaled(OPERATIONS_BETWEEN_DELAYS)).await;

        for node in &cluster.nodes {
            node.disarm().await;
        }
        cluster.nodes[leader].start_and_wait().await;
    }
    let history = traffic.finish().await;
    cluster.wait_voters(3).await;
    let last = collect(&cluster, &history).await;
    assert_sound("slow", &cluster.scratch, &history, &last, Promises::ALWAYS);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_healthy_cluster_never_serves_stale_reads() {
    for (seed, _) in (2..).zip(rounds(1)) {
        one_calm_history(seed).await;
    }
}

async fn one_calm_history(seed: u64) {
    let cluster = Setup::nodes(3).set("log.level", LOG).quick_elections().start().await;
    let spec = TrafficSpec::of(&cluster).seed(seed);
    let traffic = Traffic::start(spec).await;
    traffic.progress(scaled(amount(6_000, 80_000))).await;
    let history = traffic.finish().await;
    let last = collect(&cluster, &history).await;
    let promises = Promises {
        visible_after_ns: u64::try_from(within(VISIBLE).as_nanos()).ok(),
        ..Promises::ALWAYS
    };
    assert_sound("all well", &cluster.scratch, &history, &last, promises);
}

/// Checks the history in `CRATEKEEPER_HISTORY`, which a failed test has kept, or else a new one.
#[tokio::test(flavor = "multi_thread")]
async fn a_saved_history_can_be_checked_again() {
    let scratch = Scratch::new();
    let path = match std::env::var_os("CRATEKEEPER_HISTORY") {
        Some(path) => PathBuf::from(path),
        None => save_short_history(&scratch).await,
    };

    let (history, last) = read_journal(&path).expect("a kept history");
    assert!(!history.operations.is_empty());
    let verdict = judge(&history, &last, Promises::ALWAYS);
    assert!(verdict.is_sound(), "{}", verdict.complaints());
}

async fn save_short_history(scratch: &Scratch) -> PathBuf {
    let cluster = Setup::nodes(1).set("log.level", LOG).start().await;
    let traffic = Traffic::start(TrafficSpec::of(&cluster)).await;
    traffic.progress(200).await;
    let history = traffic.finish().await;

    let path = scratch.path().join("history.jsonl");
    write_journal(&path, &history, &collect(&cluster, &history).await).expect("it is writable");
    path
}
