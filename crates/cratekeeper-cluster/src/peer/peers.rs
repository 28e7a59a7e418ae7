//! What the leader has heard from the other nodes, and which of them each write waits for. Such a node answers clients from its own data, so
//! it must show a change before the change is acknowledged. A node that is late learns this from heartbeats before writes stop waiting for it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::reports::{About, AppliedReport, PeerReport};
use crate::clock::{Clocks, MajorityClock};
use crate::contact::{Patience, TICK};

/// A node that does not show a write after this time is late.
const LATE_AFTER: Duration = Duration::from_millis(100);
/// Minimum time between two attempts to reach a lost follower.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(150);
/// The same if the follower has answered on its last stream.
const REOPEN_INTERVAL: Duration = Duration::from_millis(10);
/// How long Raft does not learn that a follower lacks entries that it has applied. Otherwise, it could send them again before a heartbeat shows
/// the follower that its data is an older copy. After a power cut, the last entries can be missing without that.
const LACKING_TIMEOUT: Duration = Duration::from_secs(2);

/// A write that a peer did not show in time. Heartbeats say so, and from `until` on, writes no longer wait for the peer.
#[derive(Debug, Clone, Copy)]
struct Late {
    index: u64,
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
    /// Writes wait until the peer shows them. If not, it must ask the leader before it answers clients.
    is_awaited: bool,
    /// In order.
    late: VecDeque<Late>,
    /// The peer has applied the log up to this index.
    shown: u64,
    /// When the peer lacked entries up to `shown`: first, and last.
    lacked: Option<(Instant, Instant)>,
    /// The highest index a write had waited for when writes stopped waiting for the peer. Only needed for older releases.
    goal: u64,
}

#[derive(Debug, Default)]
struct Table {
    peers: BTreeMap<u64, Peer>,
    connections: u64,
    /// The newest term in which this node leads.
    term: u64,
    /// When a majority last answered this node.
    heard: Option<Instant>,
    /// The highest index a write has waited for.
    newest: u64,
    /// How often writes have stopped waiting for a peer.
    given_up: u64,
    /// The value of `given_up` at which this node last confirmed that it leads.
    confirmed: u64,
    /// Writes that wait until an index is shown everywhere. Each is woken once.
    waiting: BTreeMap<u64, Vec<oneshot::Sender<()>>>,
}

/// The reports of all peers. Each node has one table, fed by the append streams that it opens while it leads.
#[derive(Debug)]
pub(crate) struct Peers {
    patience: Patience,
    table: Mutex<Table>,
    pub(crate) clocks: Clocks,
    /// The time that heartbeats carry.
    pub(crate) announced: MajorityClock,
}

impl Peers {
    pub(crate) fn new(patience: Patience) -> Arc<Peers> {
        Arc::new(Peers {
            patience,
            table: Mutex::default(),
            clocks: Clocks::default(),
            announced: MajorityClock::default(),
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
        self.table.lock().peers.get(&node)?.report
    }

    /// The release and feature level of a peer; `None` while the peer is not connected or has not reported yet.
    pub(crate) fn about(&self, node: u64) -> Option<About> {
        let table = self.table.lock();
        let peer = table.peers.get(&node)?;
        let connected = peer.report.is_some_and(|report| report.connected);
        connected.then(|| peer.about.clone().unwrap_or_else(About::of_first_release))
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

    /// True if nodes may have continued alone after so much time without a majority.
    pub(crate) fn is_gap(&self, age: Duration) -> bool {
        age >= self.patience.gap() + TICK
    }

    /// Call this before a write waits. When a term begins, writes wait for every member: the leader before may have promised it, and only the
    /// member itself knows whether it has everything. The same holds if this leader had lost its majority. `heard`: when a majority last
    /// answered it.
    pub(crate) fn begin_term(&self, term: u64, heard: Instant, members: impl FnOnce() -> Vec<u64>) {
        let mut table = self.table.lock();
        let last = table.heard.unwrap_or(heard);
        table.heard = Some(heard.max(last));
        let is_same = term <= table.term;
        if is_same && !self.is_gap(heard.saturating_duration_since(last)) {
            return;
        }
        table.term = table.term.max(term);
        for peer in table.peers.values_mut() {
            peer.is_awaited = false;
            peer.late.clear();
        }
        for member in members() {
            table.peers.entry(member).or_default().is_awaited = true;
        }
    }

    /// Returns what a heartbeat says in this term: whether the peer may answer clients from its own data.
    pub(crate) fn awaits(&self, node: u64, term: u64) -> bool {
        let table = self.table.lock();
        let peer = table.peers.get(&node);
        table.term < term || peer.is_some_and(|peer| peer.is_awaited && peer.late.is_empty())
    }

    /// False if no majority has answered this leader for a moment. Then another node may lead, so no one may rely on its heartbeats.
    pub(crate) fn has_majority(&self, term: u64) -> bool {
        let table = self.table.lock();
        let is_away = |heard: Instant| self.is_gap(heard.elapsed());
        table.term < term || !table.heard.is_some_and(is_away)
    }

    /// Time since a majority has answered this node as its leader, in any term.
    pub(super) fn unanswered_for(&self) -> Option<Duration> {
        self.table.lock().heard.map(|heard| heard.elapsed())
    }

    /// From now on, writes wait for the peer. One that is late must show what it lacks first.
    pub(crate) fn count(&self, node: u64) {
        let mut table = self.table.lock();
        table.peers.entry(node).or_default().is_awaited = true;
    }

    /// Returns when every awaited peer shows the log up to `index`. If writes have stopped waiting for a peer, the leader must `confirm` that
    /// it still leads. Otherwise, the peer may answer clients because another leader waits for it. If `confirm` had to wait for a majority,
    /// writes wait for all peers again, because they may have continued alone.
    pub(crate) async fn wait_shown<C, E>(
        &self,
        index: u64,
        confirm: impl Fn() -> C,
    ) -> Result<(), E>
    where
        C: Future<Output = Result<(), E>>,
    {
        // Twice is enough: in the meantime, a peer that had continued alone has heard of the leader from others.
        for _ in 0..2 {
            let Some(given_up) = self.wait_applied(index).await else {
                break;
            };
            confirm().await?;
            let mut table = self.table.lock();
            table.confirmed = table.confirmed.max(given_up);
        }
        Ok(())
    }

    /// Returns when every awaited peer shows the log up to `index`. That takes at most `Patience::of_writes`. Returns the number of peers given
    /// up so far if the leader has to confirm that it still leads.
    async fn wait_applied(&self, index: u64) -> Option<u64> {
        let mut until = Instant::now() + LATE_AFTER;
        loop {
            let reached = self.table.lock().wait_for(index);
            let Some(reached) = reached else {
                let table = self.table.lock();
                return (table.confirmed < table.given_up).then_some(table.given_up);
            };
            if timeout_at(until, reached).await.is_err() {
                let patience = self.patience.of_writes() - LATE_AFTER;
                until = self.table.lock().note_late(index, patience);
            }
        }
    }

    fn report(&self, node: u64, connection: u64, report: AppliedReport, now: Instant) {
        let mut table = self.table.lock();
        let Some(peer) = table.connected(node, connection) else {
            return;
        };
        peer.is_silent = false;
        peer.report = Some(PeerReport { report, heard: now, connected: true });
        peer.show(report.applied_index);
        // Releases before 0.3 do not ask the leader to wait for them again, and answer clients anyway.
        let asks = peer.about.as_ref().is_some_and(|it| it.name.is_some());
        let returns = !asks && peer.goal <= peer.shown;
        peer.is_awaited = !report.stopped && (peer.is_awaited || returns);
        if report.stopped {
            peer.late.clear();
        }
        table.wake();
    }

    /// A broken stream says nothing about what the peer shows to clients, so writes still wait for it.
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
    fn show(&mut self, index: u64) {
        self.shown = self.shown.max(index);
        while self.late.front().is_some_and(|it| it.index <= self.shown) {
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

    /// The lowest index that all awaited peers show; `u64::MAX` if there are none.
    fn shown_everywhere(&self) -> u64 {
        let awaited = self.peers.values().filter(|peer| peer.is_awaited);
        awaited.map(|peer| peer.shown).min().unwrap_or(u64::MAX)
    }

    /// Returns `None` if all awaited peers show the log up to `index`.
    fn wait_for(&mut self, index: u64) -> Option<oneshot::Receiver<()>> {
        self.newest = self.newest.max(index);
        if index <= self.shown_everywhere() {
            return None;
        }
        let (sender, reached) = oneshot::channel();
        self.waiting.entry(index).or_default().push(sender);
        Some(reached)
    }

    /// Records which peers are late with `index`, and gives up those that still lack a write after `patience`. Returns when to look again.
    fn note_late(&mut self, index: u64, patience: Duration) -> Instant {
        let now = Instant::now();
        let mut look_again = now + LATE_AFTER;
        for (node, peer) in &mut self.peers {
            if index <= peer.shown || !peer.is_awaited {
                continue;
            }
            if peer.late.back().is_none_or(|last| last.index < index) {
                let until = now + patience;
                peer.late.push_back(Late { index, until });
            }
            let until = peer.late.front().map_or(now, |first| first.until);
            look_again = look_again.min(until);
            if until <= now {
                peer.is_awaited = false;
                peer.late.clear();
                peer.goal = self.newest;
                self.given_up += 1;
                let behind = index - peer.shown;
                tracing::warn!(node, behind, "writes no longer wait for a node that is late");
            }
        }
        self.wake();
        look_again
    }

    fn wake(&mut self) {
        let everywhere = self.shown_everywhere();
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
        self.peers.clocks.hear(self.node, time_ms);
    }

    pub(crate) fn introduce(&self, about: About) {
        self.peers.introduce(self.node, self.connection, about);
    }

    /// Returns whether Raft can learn that the peer has no entry with this index.
    pub(super) fn accepts_conflict(&self, index: u64, now: Instant) -> bool {
        let mut table = self.peers.table.lock();
        let Some(peer) = table.connected(self.node, self.connection) else {
            return true;
        };
        if index > peer.shown {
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

    pub(crate) fn report(&self, report: AppliedReport) {
        self.peers.report(self.node, self.connection, report, Instant::now());
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.peers.disconnect(self.node, self.connection);
    }
}
