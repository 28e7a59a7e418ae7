//! Tests of how long a write waits for other nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_state::LogIndex;
use futures::FutureExt;
use futures::future::{join_all, ready};
use tokio::time::{Instant, sleep};

use super::peers::Peers;
use super::reports::{About, AppliedReport};
use crate::read_lease::LeaseTimeouts;

fn at(applied_index: u64) -> AppliedReport {
    AppliedReport {
        applied_index: LogIndex(applied_index),
        sequence: applied_index,
        ready: true,
        ..AppliedReport::default()
    }
}

/// The leader of a new term, with two other members.
fn leader() -> Arc<Peers> {
    let peers = Peers::new(LeaseTimeouts::new(Duration::from_millis(150)));
    peers.begin_term(1, Instant::now(), || vec![2, 3]);
    peers
}

/// Milliseconds that a write waits.
async fn wait(peers: &Peers, index: u64) -> u128 {
    let began = Instant::now();
    confirmations(peers, index).await;
    began.elapsed().as_millis()
}

/// How often the leader has to confirm that it still leads before it acknowledges a write.
async fn confirmations(peers: &Peers, index: u64) -> u64 {
    let count = AtomicU64::new(0);
    let confirm = || {
        count.fetch_add(1, Ordering::Relaxed);
        ready(Ok::<(), ()>(()))
    };
    peers.wait_for_lease_holders(LogIndex(index), confirm).await.unwrap();
    count.into_inner()
}

#[tokio::test(start_paused = true)]
async fn without_other_members_a_write_does_not_wait() {
    let peers = Peers::new(LeaseTimeouts::new(Duration::from_millis(150)));
    peers.begin_term(1, Instant::now(), Vec::new);
    assert_eq!(wait(&peers, 7).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_write_waits_for_every_member_also_in_a_new_term_and_without_a_connection() {
    let peers = leader();
    let (two, three) = (peers.connect(2), peers.connect(3));
    two.report(at(7));
    let waiting = wait(&peers, 7);
    tokio::pin!(waiting);
    assert!(waiting.as_mut().now_or_never().is_none());
    three.report(at(6));
    drop(two);
    drop(three);
    assert!(waiting.as_mut().now_or_never().is_none());
    peers.connect(3).report(at(7));
    assert!(waiting.now_or_never().is_some());

    assert_eq!(wait(&peers, 8).await, 500, "no one reports");
    assert_eq!(wait(&peers, 9).await, 0);
    let heard = Instant::now();
    peers.begin_term(2, heard, || vec![2]);
    assert_eq!(wait(&peers, 10).await, 500);
    peers.begin_term(2, heard, || vec![2]);
    assert_eq!(wait(&peers, 11).await, 0, "the term is the same");
    peers.begin_term(2, Instant::now(), || vec![2]);
    assert_eq!(wait(&peers, 12).await, 500, "there was no quorum");
}

#[tokio::test(start_paused = true)]
async fn a_late_node_learns_it_long_before_writes_stop_waiting() {
    let peers = leader();
    peers.connect(2).report(at(100));
    let three = peers.connect(3);
    three.report(at(6));
    let first = tokio::spawn({
        let peers = peers.clone();
        async move { wait(&peers, 7).await }
    });
    sleep(Duration::from_millis(50)).await;
    assert!(peers.renews_lease(3, 1));
    sleep(Duration::from_millis(60)).await;
    assert!(peers.renews_lease(2, 1) && !peers.renews_lease(3, 1));
    assert!(peers.renews_lease(3, 2), "a new term begins with all members");
    sleep(Duration::from_millis(100)).await;
    // A write that begins now waits no longer than the first one.
    assert!(wait(&peers, 8).await <= 300);
    assert!(first.await.unwrap() <= 501);

    three.report(at(8));
    assert!(!peers.renews_lease(3, 1), "it has not asked for a new lease");
    peers.grant_lease(3);
    assert!(peers.renews_lease(3, 1));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_only_a_little_late_still_counts() {
    let peers = leader();
    peers.connect(2).report(at(100));
    let three = peers.connect(3);
    let (waited, ()) = tokio::join!(wait(&peers, 7), async {
        sleep(Duration::from_millis(300)).await;
        peers.grant_lease(3);
        assert!(!peers.renews_lease(3, 1), "it must show the write first");
        three.report(at(7));
    });
    assert_eq!(waited, 300);
    assert!(peers.renews_lease(3, 1));
}

#[tokio::test(start_paused = true)]
async fn writes_wait_again_for_a_node_that_asks_for_it() {
    let peers = leader();
    peers.connect(2).report(at(100));
    assert_eq!(confirmations(&peers, 7).await, 1);
    assert!(!peers.renews_lease(3, 1));
    peers.grant_lease(3);
    assert!(peers.renews_lease(3, 1));
    assert_eq!(wait(&peers, 8).await, 500);
    assert_eq!(confirmations(&peers, 9).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_cannot_confirm_its_leadership_acknowledges_nothing() {
    let peers = leader();
    peers.connect(2).report(at(100));
    for _ in 0..2 {
        let unconfirmed = peers.wait_for_lease_holders(LogIndex(7), || ready(Err(())));
        assert!(unconfirmed.await.is_err(), "also for the next write");
    }
    assert_eq!(confirmations(&peers, 7).await, 1);
}

/// Without contact, nodes may continue alone, although writes have stopped waiting for them.
#[tokio::test(start_paused = true)]
async fn after_a_loss_of_contact_a_write_waits_again_for_every_member() {
    let peers = leader();
    peers.connect(2).report(at(100));
    let outage = AtomicU64::new(2_000);
    let confirm = || async {
        sleep(Duration::from_millis(outage.swap(0, Ordering::Relaxed))).await;
        peers.begin_term(1, Instant::now(), || vec![2, 3]);
        Ok::<(), ()>(())
    };
    let began = Instant::now();
    peers.wait_for_lease_holders(LogIndex(7), confirm).await.unwrap();
    let waited = began.elapsed().as_millis();
    assert!((3_000..3_010).contains(&waited), "{waited}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_shows_each_write_a_little_late_is_never_given_up() {
    let peers = leader();
    peers.connect(2).report(at(100));
    let three = peers.connect(3);
    let interval = Duration::from_millis(25);
    let writes = join_all((1..=40).map(|index| {
        let peers = peers.clone();
        async move {
            sleep(interval * index).await;
            wait(&peers, index.into()).await
        }
    }));
    let reports = async {
        sleep(interval * 5).await;
        for index in 1..=40 {
            sleep(interval).await;
            three.report(at(index));
        }
    };
    let (waited, ()) = tokio::join!(writes, reports);
    assert!(waited.iter().all(|waited| *waited <= 130), "{waited:?}");
    assert_eq!(confirmations(&peers, 40).await, 0);
}

#[tokio::test(start_paused = true)]
async fn heartbeats_say_when_no_quorum_answers_the_leader() {
    let peers = leader();
    sleep(Duration::from_millis(300)).await;
    assert!(peers.has_quorum(1));
    sleep(Duration::from_millis(100)).await;
    assert!(!peers.has_quorum(1));
    assert!(peers.has_quorum(2), "a quorum has just elected it");
    peers.begin_term(1, Instant::now(), || vec![2, 3]);
    assert!(peers.has_quorum(1));
}

#[tokio::test(start_paused = true)]
async fn writes_do_not_wait_for_stopped_and_removed_nodes() {
    let peers = leader();
    let two = peers.connect(2);
    two.report(AppliedReport { stopped: true, ..at(6) });
    peers.forget(3);
    assert_eq!(wait(&peers, 7).await, 0);
}

#[tokio::test]
async fn the_release_of_a_peer_is_known_only_for_its_current_stream() {
    let peers = leader();
    let two = peers.connect(2);
    assert_eq!(peers.about(2), None);
    two.report(at(1));
    let newer = About {
        release: "9.0.0".to_owned(),
        feature_level_max: 9,
        name: "two".to_owned(),
        config_hash: None,
    };
    two.introduce(newer.clone());
    assert_eq!(peers.about(2), Some(newer));
    // The peer may return with an older release.
    let again = peers.connect(2);
    assert!(!two.report(at(1)));
    drop(two);
    assert!(again.report(at(1)));
    assert_eq!(peers.about(2), None);
    assert!(peers.get(2).unwrap().connected);
    drop(again);
    assert!(!peers.get(2).unwrap().connected);
}

#[tokio::test(start_paused = true)]
async fn raft_learns_late_that_a_follower_lacks_applied_entries() {
    let peers = leader();
    let two = peers.connect(2);
    assert!(two.accepts_conflict(LogIndex(7), Instant::now()), "nothing is known");
    two.report(at(7));
    assert!(two.accepts_conflict(LogIndex(8), Instant::now()));
    for _ in 0..2 {
        let begun = Instant::now();
        while !peers.connect(2).accepts_conflict(LogIndex(7), Instant::now()) {
            sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(begun.elapsed().as_millis(), 2000);
        // The node is started again.
        sleep(Duration::from_secs(5)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn raft_pauses_longer_before_it_reconnects_to_a_silent_follower() {
    let peers = Peers::new(LeaseTimeouts::new(Duration::from_millis(150)));
    peers.connect(2).report(AppliedReport::default());
    assert_eq!(peers.reconnect_interval(2), Duration::from_millis(10));

    drop(peers.connect(2));
    assert_eq!(peers.reconnect_interval(2), Duration::from_millis(150));
}
