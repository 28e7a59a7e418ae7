//! Health of a node: what decides whether it may serve. Background tasks record here what they find out, and requests look here. `readiness`
//! turns it into checks for probes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::StoreUse;
use crate::condition::{Condition, Diagnosis, Fault};
use crate::disk_condition::{DiskCondition, PendingWrites};
use crate::disk_space::Room;

/// A node that has to apply more log entries than this is not ready. It is ready again at `READY_AGAIN_LAG_ENTRIES`.
const LAG_ENTRIES_MAX: u64 = 5_000;
const READY_AGAIN_LAG_ENTRIES: u64 = 500;
/// A node hears from a quorum once a second, and after an election.
const QUORUM_LOST_AFTER: Duration = Duration::from_secs(5);
/// Elections are much shorter, so a node without a quorum for this long expects none soon.
const STRANDED_AFTER: Duration = Duration::from_secs(10);
/// A process that was frozen notices within this time that it still belongs to the quorum.
const STRANDED_RECHECK_TIMEOUT: Duration = Duration::from_millis(1500);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Each report to the leader repeats the reason of a fault.
const REASON_BYTES_MAX: usize = 600;

pub(crate) use crate::serving::Probe;

pub(crate) struct Health {
    draining: AtomicBool,
    expects_removal: AtomicBool,
    lagging: AtomicBool,
    caught_up: AtomicBool,
    was_member: AtomicBool,
    /// Free space on the disk of the data directory.
    room: watch::Sender<Room>,
    pub(crate) writes: PendingWrites,
    faults: Mutex<BTreeMap<Probe, (Fault, String)>>,
    /// True before the first decision, so that a node with a wrong key is not ready for a moment.
    gives_way: AtomicBool,
    wants_write_test: AtomicBool,
    /// When a quorum last confirmed the state on this node.
    confirmed: watch::Sender<Option<Instant>>,
    store: Mutex<StoreUse>,
    /// See `NodeOptions::token_trust`.
    token_trust: Duration,
}

impl Health {
    pub(crate) fn new(
        room: watch::Sender<Room>,
        writes: PendingWrites,
        token_trust: Duration,
    ) -> Health {
        Health {
            draining: AtomicBool::new(false),
            expects_removal: AtomicBool::new(false),
            lagging: AtomicBool::new(false),
            caught_up: AtomicBool::new(false),
            was_member: AtomicBool::new(false),
            room,
            writes,
            faults: Mutex::default(),
            gives_way: AtomicBool::new(true),
            wants_write_test: AtomicBool::new(false),
            confirmed: watch::Sender::new(None),
            store: Mutex::new(StoreUse::NotCompared),
            token_trust,
        }
    }

    /// Records that this node is about to stop.
    pub(crate) fn note_draining(&self) {
        self.draining.store(true, Ordering::Release);
    }

    /// Records whether the leader is waiting to remove this node.
    pub(crate) fn note_removal_expected(&self, is_expected: bool) {
        self.expects_removal.store(is_expected, Ordering::Release);
    }

    /// True if clients should move to other nodes, because this one is about to stop or to be removed.
    pub(crate) fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Acquire) || self.expects_removal.load(Ordering::Acquire)
    }

    /// Records how many log entries this node still has to apply. Returns true if they are too many for it to be ready.
    pub(crate) fn note_lag(&self, entries: u64) -> bool {
        let lagging = if self.lagging.load(Ordering::Acquire) {
            entries > READY_AGAIN_LAG_ENTRIES
        } else {
            entries > LAG_ENTRIES_MAX
        };
        self.lagging.store(lagging, Ordering::Release);
        lagging
    }

    /// Records that this node has applied everything that was acknowledged before it started, or that it resumes without a quorum.
    pub(crate) fn note_caught_up(&self) {
        self.caught_up.store(true, Ordering::Release);
    }

    /// Records that this node is being removed, so it may miss changes until it catches up again.
    pub(crate) fn note_leaving(&self) {
        self.caught_up.store(false, Ordering::Release);
    }

    /// False until this node has caught up with the cluster after its start, and while it is being removed.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.caught_up.load(Ordering::Acquire)
    }

    /// Returns true as soon as this node has caught up, or false at `deadline`.
    pub(crate) async fn wait_caught_up(&self, deadline: Instant) -> bool {
        while !self.has_caught_up() {
            if deadline <= Instant::now() {
                return false;
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }
        true
    }

    /// Records that the committed membership contains this node.
    pub(crate) fn note_member(&self) {
        self.was_member.store(true, Ordering::Release);
    }

    /// True once the committed membership has contained this node since its start. If it no longer does, the node was removed.
    pub(crate) fn was_member(&self) -> bool {
        self.was_member.load(Ordering::Acquire)
    }

    pub(crate) fn note_room(&self, room: Room) {
        self.room.send_replace(room);
    }

    pub(crate) fn room(&self) -> Room {
        *self.room.borrow()
    }

    pub(crate) fn watch_room(&self) -> watch::Receiver<Room> {
        self.room.subscribe()
    }

    pub(crate) fn disk(&self) -> DiskCondition {
        DiskCondition::of(self.room(), self.writes.longest_wait())
    }

    /// Records the result of a probe, with the reason for the operator. Logs when a fault begins and ends.
    pub(crate) fn note_fault(&self, probe: Probe, found: Option<(Fault, String)>) {
        let mut faults = self.faults.lock();
        let before = faults.remove(&probe).map(|(fault, _)| fault);
        if let Some((fault, mut reason)) = found {
            if before != Some(fault) {
                tracing::warn!("this node {fault}: {reason}");
            }
            reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
            faults.insert(probe, (fault, reason));
        } else if let Some(fault) = before
            && faults.values().all(|(other, _)| *other != fault)
        {
            tracing::info!(kind = fault.label(), "a fault of this node has ended");
        }
    }

    /// What this probe has found, as a sentence.
    pub(crate) fn fault_of(&self, probe: Probe) -> Option<String> {
        self.faults.lock().get(&probe).map(|(fault, reason)| format!("this node {fault}: {reason}"))
    }

    pub(crate) fn condition(&self) -> Condition {
        let fault = self.faults.lock().values().map(|(fault, _)| *fault).max();
        Condition { disk: self.disk(), fault }
    }

    pub(crate) fn diagnosis(&self) -> Diagnosis {
        let (fault, reason) = self.faults.lock().values().max_by_key(|it| it.0).cloned().unzip();
        Diagnosis { fault, reason: reason.unwrap_or_default(), gives_way: self.gives_way() }
    }

    pub(crate) fn note_gives_way(&self, gives_way: bool) {
        self.gives_way.store(gives_way, Ordering::Release);
    }

    /// True if clients should use nodes that are better off.
    pub(crate) fn gives_way(&self) -> bool {
        self.gives_way.load(Ordering::Acquire) && self.condition().has_problem()
    }

    /// An idle node writes nothing to its blob storage. So it would never learn that it shares another node's fault.
    pub(crate) fn request_write_test(&self) {
        self.wants_write_test.store(true, Ordering::Release);
    }

    pub(crate) fn take_write_test(&self) -> bool {
        self.wants_write_test.swap(false, Ordering::AcqRel)
    }

    /// True if there is enough free disk space to accept new packages.
    pub(crate) fn has_room(&self) -> bool {
        self.room() == Room::Enough
    }

    /// Records whether this node may use its tarball store. Returns what was recorded before.
    pub(crate) fn note_store(&self, state: StoreUse) -> StoreUse {
        std::mem::replace(&mut *self.store.lock(), state)
    }

    pub(crate) fn store(&self) -> StoreUse {
        self.store.lock().clone()
    }

    /// Records that this node has applied everything acknowledged before `asked`.
    pub(crate) fn note_confirmed(&self, asked: Instant) {
        // Several tasks ask, and their answers can overtake each other.
        self.confirmed.send_modify(|confirmed| *confirmed = Some(asked).max(*confirmed));
    }

    /// True if a quorum has confirmed the state on this node in the last seconds.
    pub(crate) fn has_quorum(&self) -> bool {
        let confirmed = *self.confirmed.borrow();
        confirmed.is_some_and(|confirmed| confirmed.elapsed() <= QUORUM_LOST_AFTER)
    }

    /// See `Cluster::knows_tokens`.
    pub(crate) async fn knows_tokens(&self, deadline: Instant) -> bool {
        let mut confirmed = self.confirmed.subscribe();
        let known = confirmed.wait_for(|confirmed| self.is_recent(*confirmed));
        timeout_at(deadline, known).await.is_ok_and(|known| known.is_ok())
    }

    pub(crate) fn knows_tokens_now(&self) -> bool {
        self.is_recent(*self.confirmed.borrow())
    }

    pub(crate) fn is_stranded_now(&self) -> bool {
        self.confirmed.borrow().is_some_and(|confirmed| confirmed.elapsed() > STRANDED_AFTER)
    }

    fn is_recent(&self, confirmed: Option<Instant>) -> bool {
        confirmed.is_some_and(|confirmed| confirmed.elapsed() <= self.token_trust)
    }

    /// True if this node has had no quorum for so long that it is useless to hold a change. The client can then try another node
    /// immediately. Always false until a quorum has confirmed this node once.
    pub(crate) async fn is_stranded(&self, deadline: Instant) -> bool {
        let in_touch = |confirmed: &Option<Instant>| {
            confirmed.is_none_or(|confirmed| confirmed.elapsed() <= STRANDED_AFTER)
        };
        let mut confirmed = self.confirmed.subscribe();
        let until = deadline.min(Instant::now() + STRANDED_RECHECK_TIMEOUT);
        timeout_at(until, confirmed.wait_for(in_touch)).await.is_err()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn health() -> Health {
        Health::new(
            watch::Sender::new(Room::Enough),
            PendingWrites::default(),
            Duration::from_secs(5),
        )
    }

    #[test]
    fn a_node_that_lagged_is_ready_only_when_it_has_almost_caught_up() {
        let health = health();
        let steps = [(5_000, false), (5_001, true), (501, true), (500, false), (5_000, false)];
        for (entries, lagging) in steps {
            assert_eq!(health.note_lag(entries), lagging, "{entries}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_quorum_a_node_first_distrusts_tokens_then_holds_no_changes() {
        let health = health();
        let soon = || Instant::now() + Duration::from_secs(1);
        assert!(!health.knows_tokens_now());
        assert!(!health.is_stranded(soon()).await, "it has just started");

        health.note_confirmed(Instant::now());
        assert!(health.knows_tokens(soon()).await);
        assert!(health.has_quorum());

        advance(Duration::from_secs(6)).await;
        assert!(!health.knows_tokens_now());
        assert!(!health.has_quorum());
        assert!(!health.is_stranded(soon()).await);

        advance(Duration::from_secs(5)).await;
        assert!(health.is_stranded(soon()).await);
    }
}
