//! The read lease: whether this node may serve reads from its own state, without asking the leader.
//!
//! The leader promises a lease holder to acknowledge no write before the holder has applied it, or before the lease has expired. This file is
//! the holder's half, and `peer/peers.rs` is the leader's. With the default heartbeat:
//!
//! - A lease expires 300 ms after the last heartbeat that renewed it.
//! - The leader stops renewing when a write has waited 100 ms for the holder, and acknowledges that write after 500 ms.
//!
//! So the holder stops serving before a write that it lacks is acknowledged. Heartbeats only extend a lease. To get a new one, the node asks
//! the leader for a read index, and applies the log up to it. The tasks in `node/serving/quorum_contact.rs` do that.
//!
//! ```text
//!              on_heartbeat
//!                ┌─────┐
//!                ▼     │      time passes              on_no_leader
//!              ┌───────┴─┐ ──────────────▶ ┌─────────┐ ───────────▶ ┌────────────┐
//!              │  valid  │                 │ expired │              │ leaderless │
//!              └─────────┘                 └─────────┘              └────────────┘
//!                ▲     │                        │ on_heartbeat,        │     ▲
//!     on_applied │     │ revoke                 │ revoke      the same │     │ on_no_leader,
//!                │     ▼                        ▼                      ▼     │ after 5 s
//!              ┌─┴───────────────────────────────────────────────────────────┴───┐
//!     start ─▶ │                             revoked                             │
//!              └─────────────────────────────────────────────────────────────────┘
//! ```
//!
//! The states `valid` and `leaderless` permit reads. Every request checks the state, so it is derived from atomics and the clock, without a lock.
//! The safety argument and its assumptions are in `docs/design/replication.md#the-read-lease`.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_state::LogIndex;
use cratekeeper_state::clock::millis;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout, timeout_at};

use crate::running_time::timeout_while_running;

pub(crate) const TICK: Duration = Duration::from_millis(50);
/// Time limit to get a read index, and to apply the log up to it.
pub(crate) const READ_INDEX_TIMEOUT: Duration = Duration::from_millis(1500);
/// A node that has lacked acknowledged changes for this long is not ready.
const BEHIND_AFTER: Duration = Duration::from_secs(2);
/// Elections are much shorter. If no member hears a leader for this long, there is no quorum, and reads must continue.
pub(crate) const LEADERLESS_AFTER: Duration = Duration::from_secs(5);

/// Time limits that follow from the interval between heartbeats. All nodes must have the same ones.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LeaseTimeouts {
    /// After this time without a heartbeat, a node asks for a read index. A quick answer still renews the lease.
    pub(crate) silence: Duration,
}

impl LeaseTimeouts {
    /// Leaves time for late heartbeats.
    pub(crate) fn new(heartbeat: Duration) -> LeaseTimeouts {
        LeaseTimeouts { silence: (heartbeat * 5 / 3).max(Duration::from_millis(250)) }
    }

    /// How long a lease lasts after its last renewal.
    pub(crate) fn lease(self) -> Duration {
        self.silence + Duration::from_millis(50)
    }

    /// After this time without a heartbeat, a node may find that there is no leader. So a leader that no quorum answers for as long must
    /// count all members as lease holders again.
    pub(crate) fn leaderless(self) -> Duration {
        self.lease() + TICK
    }

    /// How long a write waits for a lease holder. By then, the lease has expired.
    pub(crate) fn write_wait(self) -> Duration {
        self.silence + Duration::from_millis(250)
    }
}

/// Times are milliseconds since `started`. Those that end in `_at` are 0 before their first event.
pub(crate) struct ReadLease {
    pub(crate) timeouts: LeaseTimeouts,
    started: Instant,

    // The state of the lease.
    /// When this process last ran.
    ticked_at: AtomicU64,
    /// The last heartbeat, or the sending of the last request whose answer has renewed the lease.
    heartbeat_at: AtomicU64,
    /// How often the lease was revoked. It begins at 1, because a node starts without a lease.
    revocations: AtomicU64,
    /// How many of them this node has recovered from. With a flag instead, an old answer could undo a newer revocation.
    settled_revocations: AtomicU64,

    // The exception without a leader.
    /// The `heartbeat_at` after which no member has heard a leader. The next heartbeat makes the two differ, which ends the exception.
    leaderless_since: AtomicU64,
    /// When there may last have been a leader that this node did not hear: another member reported one, or this process was paused.
    leader_suspected_at: AtomicU64,
    /// The highest read index that a leader has returned.
    highest_read_index: AtomicU64,

    // Requests for a read index. They are numbered, so that all waiting reads can share the next one.
    last_sent_request: AtomicU64,
    /// The newest request for which a read waits. It may not be sent yet.
    last_wanted_request: AtomicU64,
    /// The newest request whose read index is applied here.
    last_applied_request: watch::Sender<u64>,
    /// Wakes the task that sends the requests.
    wake: Notify,

    // Only for readiness.
    /// When this node was last as good for clients as any other.
    up_to_date_at: AtomicU64,
    /// When another node last returned a read index.
    leader_answered_at: AtomicU64,
    /// See `note_reached`.
    was_reached: AtomicBool,
}

/// What this node knew when it asked the leader for a read index.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReadIndexRequest {
    number: u64,
    revocations: u64,
    pub(crate) sent_at: Instant,
}

/// What this node knew when it began to search for a leader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Silence {
    heartbeat_at: u64,
    revocations: u64,
    pub(crate) lasted: Duration,
}

/// Keeping and losing the lease.
impl ReadLease {
    pub(crate) fn new(timeouts: LeaseTimeouts) -> ReadLease {
        ReadLease {
            timeouts,
            started: Instant::now(),
            ticked_at: AtomicU64::new(0),
            heartbeat_at: AtomicU64::new(0),
            revocations: AtomicU64::new(1),
            settled_revocations: AtomicU64::new(0),
            leaderless_since: AtomicU64::new(u64::MAX),
            leader_suspected_at: AtomicU64::new(0),
            highest_read_index: AtomicU64::new(0),
            last_sent_request: AtomicU64::new(0),
            last_wanted_request: AtomicU64::new(0),
            last_applied_request: watch::Sender::new(0),
            wake: Notify::new(),
            up_to_date_at: AtomicU64::new(0),
            leader_answered_at: AtomicU64::new(0),
            was_reached: AtomicBool::new(false),
        }
    }

    /// True if this node may serve a read without a read index. It looks at the clock itself, because after a pause, a read may run before
    /// the next `tick`.
    pub(crate) fn permits_reads(&self) -> bool {
        // Revocations are read last, because a late heartbeat revokes before it stores its time.
        !self.was_paused() && (!self.is_expired() || self.is_leaderless()) && !self.is_revoked()
    }

    /// Call this every `TICK`.
    pub(crate) fn tick(&self) {
        if self.was_paused() {
            // A pause is no time without a leader. But once a search has found none, the short pauses of a busy machine must not stop reads.
            if !self.is_leaderless() || self.is_frozen() {
                self.note(&self.leader_suspected_at);
            }
            self.revoke();
            self.note(&self.up_to_date_at);
        }
        self.note(&self.ticked_at);
        if self.permits_reads() {
            self.note(&self.up_to_date_at);
        }
    }

    /// Renews the lease, unless it has ended. On the leader, a heartbeat counts once a quorum has answered it. `age` is the time since it was
    /// sent there, and zero on followers.
    pub(crate) fn on_heartbeat(&self, age: Duration) {
        let renewed_at = self.time_ago(age);
        let gap = renewed_at.saturating_sub(self.heartbeat_at.load(Ordering::Acquire));
        // In this order, an expired lease is never valid for a moment.
        if self.timeouts.lease() < Duration::from_millis(gap) {
            self.revoke();
        }
        self.heartbeat_at.fetch_max(renewed_at, Ordering::AcqRel);
    }

    /// Ends the lease, because this node may lack acknowledged changes from now on.
    pub(crate) fn revoke(&self) {
        self.revocations.fetch_add(1, Ordering::AcqRel);
        self.wake.notify_one();
    }

    /// True between the end of a pause and the next `tick`.
    fn was_paused(&self) -> bool {
        self.is_past(&self.ticked_at, self.timeouts.lease())
    }

    fn is_expired(&self) -> bool {
        self.is_past(&self.heartbeat_at, self.timeouts.lease())
    }

    fn is_revoked(&self) -> bool {
        self.revocations.load(Ordering::Acquire) != self.settled_revocations.load(Ordering::Acquire)
    }

    /// True if a heartbeat is overdue.
    pub(crate) fn is_silent(&self) -> bool {
        self.is_past(&self.heartbeat_at, self.timeouts.silence)
    }

    /// Time since this node has heard a leader, if it ever has.
    pub(crate) fn heartbeat_age(&self) -> Option<Duration> {
        let heartbeat_at = self.heartbeat_at.load(Ordering::Acquire);
        (heartbeat_at > 0).then(|| Duration::from_millis(self.now().saturating_sub(heartbeat_at)))
    }

    fn note(&self, last: &AtomicU64) {
        last.store(self.now(), Ordering::Release);
    }

    fn is_past(&self, last: &AtomicU64, limit: Duration) -> bool {
        let gap = self.now().saturating_sub(last.load(Ordering::Acquire));
        Duration::from_millis(gap) > limit
    }

    fn time_ago(&self, age: Duration) -> u64 {
        self.now().saturating_sub(millis(age)).max(1)
    }

    fn now(&self) -> u64 {
        millis(self.started.elapsed())
    }
}

/// Getting a lease, and reading without one.
impl ReadLease {
    /// Returns when this node needs a read index: for a new lease, for an overdue renewal, or for a waiting read.
    pub(crate) async fn read_index_needed(&self) {
        let is_needed = || {
            !self.permits_reads()
                || self.is_silent()
                || self.last_sent_request.load(Ordering::SeqCst)
                    < self.last_wanted_request.load(Ordering::SeqCst)
        };
        while !is_needed() {
            let silent_for = self.now().saturating_sub(self.heartbeat_at.load(Ordering::Acquire));
            let left = self.timeouts.silence.saturating_sub(Duration::from_millis(silent_for));
            let look_again = (left + Duration::from_millis(1)).min(TICK);
            let _ = timeout(look_again, self.wake.notified()).await;
        }
    }

    /// Call this before the request is sent.
    pub(crate) fn begin_read_index(&self) -> ReadIndexRequest {
        ReadIndexRequest {
            number: self.last_sent_request.fetch_add(1, Ordering::SeqCst) + 1,
            revocations: self.revocations.load(Ordering::Acquire),
            sent_at: Instant::now(),
        }
    }

    /// Records the leader's answer. With a lease, it counts like a heartbeat that arrived when the request was sent.
    pub(crate) fn on_read_index(&self, request: &ReadIndexRequest, has_lease: bool) {
        // If the lease has expired, the leader may have acknowledged a write before it granted the new one. One revocation is enough: a second
        // would keep this request from settling the first.
        if !has_lease || (self.is_expired() && !self.is_revoked()) {
            self.revoke();
        }
        if has_lease {
            self.heartbeat_at.fetch_max(self.time_ago(request.sent_at.elapsed()), Ordering::AcqRel);
        }
    }

    /// Records that this node has applied the read index, which releases the reads that wait. With a lease, it also settles the revocations
    /// from before the request.
    pub(crate) fn on_applied(&self, request: &ReadIndexRequest, has_lease: bool) {
        self.note(&self.up_to_date_at);
        if has_lease {
            self.settled_revocations.fetch_max(request.revocations, Ordering::AcqRel);
        }
        self.last_applied_request.send_modify(|last| *last = request.number.max(*last));
    }

    /// Returns true when everything that was acknowledged before this call is applied here. It does not rely on the lease.
    pub(crate) async fn wait_read_index(&self, deadline: Instant) -> bool {
        let number = self.want_next_request();
        let mut last_applied = self.last_applied_request.subscribe();
        let applied = last_applied.wait_for(|last| number <= *last);
        timeout_at(deadline, applied).await.is_ok_and(|applied| applied.is_ok())
    }

    /// Returns true when this node may serve a read that has just arrived, with the lease or with a read index. Returns false after a timeout.
    pub(crate) async fn wait_readable(&self) -> bool {
        let number = self.want_next_request();
        let mut last_applied = self.last_applied_request.subscribe();
        let readable = async {
            while !self.permits_reads() && *last_applied.borrow_and_update() < number {
                let _ = timeout(TICK, last_applied.changed()).await;
            }
        };
        timeout_while_running(READ_INDEX_TIMEOUT + TICK, readable).await.is_some()
    }

    /// Makes sure that another request is sent, and returns its number. One that is under way may miss the newest write.
    fn want_next_request(&self) -> u64 {
        let number = self.last_sent_request.load(Ordering::SeqCst) + 1;
        self.last_wanted_request.fetch_max(number, Ordering::SeqCst);
        self.wake.notify_one();
        number
    }
}

/// The exception: without a leader, reads continue.
impl ReadLease {
    /// Call this before a search for a leader. `None` if heartbeats arrive.
    pub(crate) fn silence(&self) -> Option<Silence> {
        let heartbeat_at = self.heartbeat_at.load(Ordering::Acquire);
        self.is_silent().then(|| Silence {
            heartbeat_at,
            revocations: self.revocations.load(Ordering::Acquire),
            lasted: Duration::from_millis(self.now().saturating_sub(heartbeat_at)),
        })
    }

    /// Records that another member hears a leader, and this node does not.
    pub(crate) fn on_leader_reported(&self) {
        self.note(&self.leader_suspected_at);
        self.revoke();
    }

    /// Records that no reachable member hears a leader, so this node serves what it has. After a revocation, that takes `LEADERLESS_AFTER`.
    /// Does nothing after a short silence, because a living leader may have sent its last heartbeat to all nodes just as long ago.
    pub(crate) fn on_no_leader(&self, silence: Silence) {
        let is_long = silence.lasted >= self.timeouts.leaderless();
        let continues = self.heartbeat_at.load(Ordering::Acquire) == silence.heartbeat_at;
        if is_long && continues && !self.was_paused() {
            self.leaderless_since.store(silence.heartbeat_at, Ordering::Release);
            if silence.lasted >= LEADERLESS_AFTER
                && self.is_past(&self.leader_suspected_at, LEADERLESS_AFTER)
            {
                self.settled_revocations.fetch_max(silence.revocations, Ordering::AcqRel);
            }
            // Wakes the reads that wait.
            self.last_applied_request.send_modify(|_| {});
        }
    }

    fn is_leaderless(&self) -> bool {
        self.leaderless_since.load(Ordering::Acquire) == self.heartbeat_at.load(Ordering::Acquire)
    }

    /// Remembers a read index, so that this node still knows what it lacks if the leader fails.
    pub(crate) fn note_read_index(&self, index: LogIndex) {
        self.highest_read_index.fetch_max(index.0, Ordering::AcqRel);
    }

    pub(crate) fn highest_read_index(&self) -> LogIndex {
        LogIndex(self.highest_read_index.load(Ordering::Acquire))
    }
}

/// What readiness needs to know. None of this permits a read.
impl ReadLease {
    /// True if this node has lacked acknowledged changes for so long that clients should use another one.
    pub(crate) fn is_behind(&self) -> bool {
        !self.was_paused() && self.is_past(&self.up_to_date_at, BEHIND_AFTER)
    }

    /// Records that this node only waits for a slow cluster, so that clients would gain nothing from another node.
    pub(crate) fn note_delay(&self) {
        self.note(&self.up_to_date_at);
    }

    /// True if the threads of Raft do not run. This node then answers no client.
    pub(crate) fn is_frozen(&self) -> bool {
        self.is_past(&self.ticked_at, BEHIND_AFTER)
    }

    /// Records that another node leads, and has returned a read index.
    pub(crate) fn note_answer(&self) {
        self.note(&self.leader_answered_at);
    }

    /// Records that the leader has connected to send log entries or a snapshot, or on the leader that a follower has called.
    pub(crate) fn note_reached(&self) {
        self.was_reached.store(true, Ordering::Release);
    }

    /// True if a leader answers this node, but has not reached it since the start. An idle cluster looks healthy from here, but this node
    /// would miss the next change.
    pub(crate) fn is_unreached(&self) -> bool {
        !self.was_reached.load(Ordering::Acquire)
            && self.leader_answered_at.load(Ordering::Acquire) > 0
            && !self.is_past(&self.leader_answered_at, LEADERLESS_AFTER)
    }
}
