//! Tests of the holder's half of the read lease.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, advance, timeout};

use crate::read_lease::{LEADERLESS_AFTER, LeaseTimeouts, READ_INDEX_TIMEOUT, ReadLease, TICK};

const HEARTBEAT: Duration = Duration::from_millis(150);

/// A node that has caught up.
async fn started() -> ReadLease {
    let lease = ReadLease::new(LeaseTimeouts::new(HEARTBEAT));
    // 0 means that the leader was never heard.
    advance(TICK).await;
    assert!(!lease.permits_reads(), "it has not asked yet");
    answer(&lease, true);
    assert!(lease.permits_reads());
    lease
}

/// The leader answers, and this node has everything.
fn answer(lease: &ReadLease, has_lease: bool) {
    let request = lease.begin_read_index();
    lease.on_read_index(&request, has_lease);
    lease.on_applied(&request, has_lease);
}

/// The process runs, and hears nothing.
async fn pass(lease: &ReadLease, time: Duration) {
    for _ in 0..time.as_millis() / TICK.as_millis() {
        advance(TICK).await;
        lease.tick();
    }
}

#[tokio::test(start_paused = true)]
async fn a_pause_or_a_gap_between_heartbeats_ends_the_lease() {
    let lease = started().await;
    for _ in 0..5 {
        pass(&lease, HEARTBEAT).await;
        lease.on_heartbeat(Duration::ZERO);
    }
    assert!(lease.permits_reads() && !lease.is_silent());

    advance(Duration::from_millis(301)).await;
    assert!(!lease.permits_reads(), "no tick has seen the gap yet");
    lease.tick();
    lease.on_heartbeat(Duration::from_millis(10));
    assert!(!lease.permits_reads());
    answer(&lease, true);
    assert!(lease.permits_reads());

    pass(&lease, Duration::from_millis(300)).await;
    assert!(lease.is_silent() && lease.permits_reads());
    pass(&lease, TICK).await;
    assert!(!lease.permits_reads(), "writes may no longer wait for it");
    lease.on_heartbeat(Duration::ZERO);
    assert!(!lease.permits_reads(), "it may have missed something");
}

#[tokio::test(start_paused = true)]
async fn without_any_leader_a_node_continues_until_it_hears_one() {
    let lease = started().await;
    let silence = || lease.silence().expect("no heartbeats arrive");
    pass(&lease, Duration::from_millis(300)).await;
    lease.on_no_leader(silence());
    pass(&lease, TICK).await;
    assert!(!lease.permits_reads(), "one look is not enough");
    lease.on_no_leader(silence());
    assert!(lease.permits_reads());
    pass(&lease, Duration::from_secs(5)).await;
    assert!(lease.permits_reads() && !lease.is_behind());

    let search = silence();
    lease.revoke();
    lease.on_no_leader(search);
    assert!(!lease.permits_reads(), "its lease was revoked during the search");
    lease.on_no_leader(silence());
    assert!(lease.permits_reads(), "there has been no leader for long");
    let search = silence();
    lease.on_heartbeat(Duration::ZERO);
    lease.on_no_leader(search);
    assert!(!lease.permits_reads(), "there is a leader again");
    answer(&lease, true);
    assert!(lease.permits_reads());
}

#[tokio::test(start_paused = true)]
async fn a_node_that_may_lack_something_leaves_reads_to_others_until_no_one_hears_a_leader() {
    let lease = started().await;
    pass(&lease, Duration::from_secs(10)).await;
    lease.on_leader_reported();
    for _ in 0..100 {
        lease.on_no_leader(lease.silence().expect("no heartbeats arrive"));
        assert!(!lease.permits_reads(), "only the leader cannot reach it");
        pass(&lease, TICK).await;
    }
    pass(&lease, TICK).await;
    lease.on_no_leader(lease.silence().expect("no heartbeats arrive"));
    assert!(lease.permits_reads());
}

#[tokio::test(start_paused = true)]
async fn a_late_read_index_does_not_revive_an_expired_lease() {
    for (latency, stays_valid) in [(TICK, true), (4 * TICK, false)] {
        let lease = started().await;
        pass(&lease, lease.timeouts.silence).await;
        let request = lease.begin_read_index();
        pass(&lease, latency).await;

        lease.on_read_index(&request, true);
        assert_eq!(lease.permits_reads(), stays_valid, "{latency:?}");
        answer(&lease, true);
        assert!(lease.permits_reads());
    }
}

#[tokio::test(start_paused = true)]
async fn a_pause_does_not_count_as_time_without_a_leader() {
    let lease = started().await;
    let search = || lease.on_no_leader(lease.silence().expect("no heartbeats arrive"));

    advance(2 * LEADERLESS_AFTER).await;
    search();
    lease.tick();
    search();
    assert!(!lease.permits_reads(), "the others may only be holding an election");

    pass(&lease, LEADERLESS_AFTER).await;
    advance(Duration::from_secs(1)).await;
    lease.tick();
    search();
    assert!(lease.permits_reads(), "a short pause does not restart the wait");

    advance(Duration::from_secs(3)).await;
    lease.tick();
    search();
    assert!(!lease.permits_reads(), "a leader may have come and gone");
}

#[tokio::test(start_paused = true)]
async fn a_read_index_settles_only_earlier_revocations() {
    let lease = started().await;
    lease.revoke();
    let request = lease.begin_read_index();
    lease.revoke();
    lease.on_read_index(&request, true);
    lease.on_applied(&request, true);
    assert!(!lease.permits_reads());
    answer(&lease, false);
    assert!(!lease.permits_reads(), "the next write will not wait for this node");
    answer(&lease, true);
    assert!(lease.permits_reads());
}

#[tokio::test(start_paused = true)]
async fn without_a_lease_each_read_waits_for_a_new_read_index() {
    let lease = started().await;
    lease.revoke();
    let earlier = lease.begin_read_index();
    let waiting = lease.wait_readable();
    tokio::pin!(waiting);
    assert!(timeout(TICK, &mut waiting).await.is_err());
    lease.on_applied(&earlier, false);
    assert!(timeout(TICK, &mut waiting).await.is_err(), "it was asked before");
    lease.on_applied(&lease.begin_read_index(), false);
    assert!(waiting.await);
    assert!(!lease.wait_readable().await, "no one answers the next request");
}

#[tokio::test(start_paused = true)]
async fn all_waiting_reads_share_one_read_index() {
    let lease = started().await;
    let deadline = Instant::now() + READ_INDEX_TIMEOUT;
    let requests = join_all((0..100).map(|_| lease.wait_read_index(deadline)));
    let leader = async {
        lease.read_index_needed().await;
        answer(&lease, true);
    };
    let (confirmed, ()) = tokio::join!(requests, leader);
    assert!(confirmed.into_iter().all(|confirmed| confirmed));
    let more = timeout(TICK, lease.read_index_needed()).await;
    assert!(more.is_err(), "there is nothing left to ask");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_lacks_changes_for_two_seconds_is_behind() {
    let lease = started().await;
    lease.revoke();
    pass(&lease, Duration::from_secs(2)).await;
    assert!(!lease.is_behind());
    pass(&lease, TICK).await;
    assert!(lease.is_behind());
    answer(&lease, false);
    assert!(!lease.is_behind());
}

#[test]
fn a_lease_outlasts_a_heartbeat_but_not_the_wait_of_a_write() {
    for heartbeat in [50, 150, 500, 2_000].map(Duration::from_millis) {
        let timeouts = LeaseTimeouts::new(heartbeat);
        assert!(heartbeat * 6 / 5 < timeouts.silence);
        assert!(timeouts.silence < timeouts.lease());
        assert!(timeouts.lease() + TICK < timeouts.write_wait());
    }
    let usual = LeaseTimeouts::new(HEARTBEAT);
    assert_eq!(usual.write_wait(), Duration::from_millis(500));
}
