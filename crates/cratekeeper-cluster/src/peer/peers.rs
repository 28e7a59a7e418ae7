//! The leader's half of the read lease, and what else the other nodes report to it.
//!
//! A lease holder serves reads from its own state, so each write waits until all holders have applied it. If one is late, heartbeats stop
//! renewing its lease, and the write waits until that lease has expired. See `read_lease.rs` for the holder's half, and
//! `docs/design/replication.md#the-read-lease` for the safety argument.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_state::LogIndex;
use cratekeeper_state::clock::QuorumClock;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::reports::{About, AppliedReport, PeerReport};
use crate::clock::Clocks;
use crate::read_lease::LeaseTimeouts;

/// A holder that has not applied a write after this time is late, and its lease is no longer renewed.
const LATE_AFTER: Duration = Duration::from_millis(100);
/// Minimum time between two attempts to reach a lost follower.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(150);
/// The same if the follower has answered on its last stream.
const REOPEN_INTERVAL: Duration = Duration::from_millis(10);
/// How long Raft does not learn that a follower lacks entries that it has applied. Otherwise, it could send them again before a heartbeat shows
/// the follower that its data is an older copy. After a power cut, the last entries can be missing without that.
const LACKING_TIMEOUT: Duration = Duration::from_secs(2);

/// A write that a holder has not applied in time. At `until`, its lease has expired.
#[derive(Debug, Clone, Copy)]
struct LateWrite {
    index: LogIndex,
    until: Instant,
}

#[derive(Debug, Default)]
struct Peer {
    /// `None` until the peer has reported for the first time.
    report: Option<PeerReport>,
    connection: Option<u64>,
    /// Nothing has arrived on the current or last stream.
    is_silent: bool,
    /// As reported on the current stream.
    about: Option<About>,
    /// The peer may have a valid read lease, so writes wait for it.
    holds_lease: bool,
    /// Oldest first.
    late: VecDeque<LateWrite>,
    /// The peer has applied the log up to this index.
    applied: LogIndex,
    /// When the peer lacked entries up to `applied`: first, and last.
    lacked: Option<(Instant, Instant)>,
}

#[derive(Debug, Default)]
struct Table {
    peers: BTreeMap<u64, Peer>,
    connections: u64,
    /// The newest term in which this node leads.
    term: u64,
    /// When a quorum last answered this node.
    quorum_acked_at: Option<Instant>,
    /// How often a lease has expired while a write waited.
    expirations: u64,
    /// The value of `expirations` at which this node last confirmed that it leads.
    confirmed_expirations: u64,
    /// Writes that wait until all holders have applied an index. Each is woken once.
    waiting: BTreeMap<LogIndex, Vec<oneshot::Sender<()>>>,
}

/// The reports of all peers. Each node has one table, fed by the append streams that it opens while it leads.
#[derive(Debug)]
pub(crate) struct Peers {
    timeouts: LeaseTimeouts,
    table: Mutex<Table>,
    pub(crate) clocks: Clocks,
    /// The time that heartbeats carry.
    pub(crate) announced: QuorumClock,
}

impl Peers {
    pub(crate) fn new(timeouts: LeaseTimeouts) -> Arc<Peers> {
        Arc::new(Peers {
            timeouts,
            table: Mutex::default(),
            clocks: Clocks::default(),
            announced: QuorumClock::default(),
        })
    }

    /// Records that an append stream to `node` was opened.
    pub(crate) fn connect(self: &Arc<Peers>, node: u64) -> Connection {
        let mut table = self.table.lock();
        table.connections += 1;
        let connection = table.connections;
        let peer = table.peers.entry(node).or_default();
        peer.connection = Some(connection);
        peer.is_silent = true;
        peer.about = None;
        Connection { peers: self.clone(), node, connection }
    }

    /// How long Raft pauses after an append stream to `node` has failed.
    pub(super) fn reconnect_interval(&self, node: u64) -> Duration {
        let is_silent = self.table.lock().peers.get(&node).is_none_or(|peer| peer.is_silent);
        if is_silent { RECONNECT_INTERVAL } else { REOPEN_INTERVAL }
    }

    pub(crate) fn get(&self, node: u64) -> Option<PeerReport> {
        self.table.lock().peers.get(&node)?.report.clone()
    }

    /// The release and feature level of a peer; `None` while the peer is not connected or has not reported yet.
    pub(crate) fn about(&self, node: u64) -> Option<About> {
        let table = self.table.lock();
        let peer = table.peers.get(&node)?;
        let connected = peer.report.as_ref().is_some_and(|report| report.connected);
        peer.about.clone().filter(|_| connected)
    }

    fn introduce(&self, node: u64, connection: u64, about: About) {
        if let Some(peer) = self.table.lock().connected(node, connection) {
            peer.is_silent = false;
            peer.about = Some(about);
        }
    }

    /// Deletes everything about a removed node.
    pub(crate) fn forget(&self, node: u64) {
        let mut table = self.table.lock();
        table.peers.remove(&node);
        table.wake();
    }

    /// True if a quorum has not answered for so long that nodes may serve reads as if there were no leader.
    pub(crate) fn is_quorum_overdue(&self, age: Duration) -> bool {
        age >= self.timeouts.leaderless()
    }

    /// Call this before a write waits. When a term begins, every member counts as a lease holder, because this leader does not know which
    /// leases its predecessor has granted. The same holds after this leader has lost its quorum.
    pub(crate) fn begin_term(
        &self,
        term: u64,
        quorum_acked_at: Instant,
        members: impl FnOnce() -> Vec<u64>,
    ) {
        let mut table = self.table.lock();
        let last = table.quorum_acked_at.unwrap_or(quorum_acked_at);
        table.quorum_acked_at = Some(quorum_acked_at.max(last));
        let is_same = term <= table.term;
        if is_same && !self.is_quorum_overdue(quorum_acked_at.saturating_duration_since(last)) {
            return;
        }
        table.term = table.term.max(term);
        for peer in table.peers.values_mut() {
            peer.holds_lease = false;
            peer.late.clear();
        }
        for member in members() {
            table.peers.entry(member).or_default().holds_lease = true;
        }
    }

    /// Whether a heartbeat in this term renews the peer's lease. Otherwise, it revokes it.
    pub(crate) fn renews_lease(&self, node: u64, term: u64) -> bool {
        let table = self.table.lock();
        let peer = table.peers.get(&node);
        table.term < term || peer.is_some_and(|peer| peer.holds_lease && peer.late.is_empty())
    }

    /// False if no quorum has answered this leader for a moment. Then another node may lead, so no one may rely on its heartbeats.
    pub(crate) fn has_quorum(&self, term: u64) -> bool {
        let table = self.table.lock();
        let is_away = |quorum_acked_at: Instant| self.is_quorum_overdue(quorum_acked_at.elapsed());
        table.term < term || !table.quorum_acked_at.is_some_and(is_away)
    }

    /// Time since a quorum has answered this node as its leader, in any term.
    pub(super) fn unanswered_for(&self) -> Option<Duration> {
        self.table.lock().quorum_acked_at.map(|quorum_acked_at| quorum_acked_at.elapsed())
    }

    /// From now on, writes wait for the peer. If it is late, heartbeats renew its lease only after it has caught up.
    pub(crate) fn grant_lease(&self, node: u64) {
        let mut table = self.table.lock();
        table.peers.entry(node).or_default().holds_lease = true;
    }

    /// Returns when every lease holder has applied the log up to `index`. If a lease has expired instead, this node must `confirm` that it
    /// still leads, because another leader could have renewed that lease. If `confirm` had to wait for a quorum, all members count as holders again.
    pub(crate) async fn wait_for_lease_holders<C, E>(
        &self,
        index: LogIndex,
        confirm: impl Fn() -> C,
    ) -> Result<(), E>
    where
        C: Future<Output = Result<(), E>>,
    {
        // Twice is enough: by then, a peer that served reads without a leader has learned of this one from the others.
        for _ in 0..2 {
            let Some(expirations) = self.wait_applied(index).await else {
                break;
            };
            confirm().await?;
            let mut table = self.table.lock();
            table.confirmed_expirations = table.confirmed_expirations.max(expirations);
        }
        Ok(())
    }

    /// Waits for the holders, at most for `LeaseTimeouts::write_wait`. Returns `expirations` if this node must confirm that it still leads.
    async fn wait_applied(&self, index: LogIndex) -> Option<u64> {
        let mut until = Instant::now() + LATE_AFTER;
        loop {
            let reached = self.table.lock().wait_for(index);
            let Some(reached) = reached else {
                let table = self.table.lock();
                return (table.confirmed_expirations < table.expirations)
                    .then_some(table.expirations);
            };
            if timeout_at(until, reached).await.is_err() {
                let expires_in = self.timeouts.write_wait() - LATE_AFTER;
                until = self.table.lock().note_late(index, expires_in);
            }
        }
    }

    fn report(&self, node: u64, connection: u64, report: AppliedReport, now: Instant) -> bool {
        let mut table = self.table.lock();
        let Some(peer) = table.connected(node, connection) else {
            return false;
        };
        peer.is_silent = false;
        peer.note_applied(report.applied_index);
        if report.stopped {
            peer.holds_lease = false;
            peer.late.clear();
        }
        peer.report = Some(PeerReport { report, heard: now, connected: true });
        table.wake();
        true
    }

    /// A broken stream does not end a lease, so writes still wait for the peer.
    fn disconnect(&self, node: u64, connection: u64) {
        if let Some(peer) = self.table.lock().connected(node, connection) {
            peer.connection = None;
            if let Some(report) = &mut peer.report {
                report.connected = false;
            }
        }
    }
}

impl Peer {
    fn note_applied(&mut self, index: LogIndex) {
        self.applied = self.applied.max(index);
        while self.late.front().is_some_and(|it| it.index <= self.applied) {
            self.late.pop_front();
        }
    }
}

impl Table {
    /// Returns the peer unless it has a newer stream.
    fn connected(&mut self, node: u64, connection: u64) -> Option<&mut Peer> {
        let peer = self.peers.get_mut(&node)?;
        (peer.connection == Some(connection)).then_some(peer)
    }

    /// The highest index that all holders have applied. Without holders, that is every index.
    fn applied_by_all_holders(&self) -> LogIndex {
        let holders = self.peers.values().filter(|peer| peer.holds_lease);
        holders.map(|peer| peer.applied).min().unwrap_or(LogIndex::MAX)
    }

    /// Returns `None` if all holders have applied the log up to `index`.
    fn wait_for(&mut self, index: LogIndex) -> Option<oneshot::Receiver<()>> {
        if index <= self.applied_by_all_holders() {
            return None;
        }
        let (sender, reached) = oneshot::channel();
        self.waiting.entry(index).or_default().push(sender);
        Some(reached)
    }

    /// Records which holders are late with `index`, and drops those whose lease has expired. Returns when to look again.
    fn note_late(&mut self, index: LogIndex, expires_in: Duration) -> Instant {
        let now = Instant::now();
        let mut look_again = now + LATE_AFTER;
        for (node, peer) in &mut self.peers {
            if index <= peer.applied || !peer.holds_lease {
                continue;
            }
            if peer.late.back().is_none_or(|last| last.index < index) {
                let until = now + expires_in;
                peer.late.push_back(LateWrite { index, until });
            }
            let until = peer.late.front().map_or(now, |first| first.until);
            look_again = look_again.min(until);
            if until <= now {
                peer.holds_lease = false;
                peer.late.clear();
                self.expirations += 1;
                let behind = peer.applied.lag_behind(index);
                tracing::warn!(node, behind, "writes no longer wait for a node that is late");
            }
        }
        self.wake();
        look_again
    }

    fn wake(&mut self) {
        let everywhere = self.applied_by_all_holders();
        while let Some(first) = self.waiting.first_entry()
            && *first.key() <= everywhere
        {
            for waiting in first.remove() {
                // The write may have stopped waiting; the error can then be ignored.
                let _ = waiting.send(());
            }
        }
    }
}

/// An open append stream to a peer.
#[derive(Debug)]
pub(crate) struct Connection {
    peers: Arc<Peers>,
    node: u64,
    connection: u64,
}

impl Connection {
    pub(crate) fn hear_clock(&self, time_ms: Option<u64>) {
        if let Some(time_ms) = time_ms {
            self.peers.clocks.hear(self.node, time_ms);
        }
    }

    pub(crate) fn introduce(&self, about: About) {
        self.peers.introduce(self.node, self.connection, about);
    }

    /// Returns whether Raft can learn that the peer has no entry with this index.
    pub(super) fn accepts_conflict(&self, index: LogIndex, now: Instant) -> bool {
        let mut table = self.peers.table.lock();
        let Some(peer) = table.connected(self.node, self.connection) else {
            return true;
        };
        if index > peer.applied {
            return true;
        }
        let (first, last) = peer.lacked.get_or_insert((now, now));
        // The peer has started again since then.
        if *last + LACKING_TIMEOUT < now {
            *first = now;
        }
        *last = now;
        *first + LACKING_TIMEOUT <= now
    }

    /// Returns false if another stream to the peer was opened later. Only the reports of that one count.
    pub(crate) fn report(&self, report: AppliedReport) -> bool {
        self.peers.report(self.node, self.connection, report, Instant::now())
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.peers.disconnect(self.node, self.connection);
    }
}
