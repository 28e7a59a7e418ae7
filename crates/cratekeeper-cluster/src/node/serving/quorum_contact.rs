//! The tasks that drive the read lease; see `read_lease.rs`. They ask the leader for a read index whenever the lease needs one. They also ask
//! once a second for `ServingState`, because a node without a quorum still serves reads, but cannot know whether a token was revoked.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_state::LogIndex;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep_until};

use super::observing::moment;
use crate::api::Delay;
use crate::node::gauges::age;
use crate::node::leadership::leader::Search;
use crate::node::ticker::Ticker;
use crate::node::write::visible::LEADER_APPLY_TIMEOUT;
use crate::node::{JoinedNode, Node};
use crate::peer::{Confirmation, NoQuorum};
use crate::raft_types::index_of;
use crate::read_lease;
use crate::serving::Observation;

const CONFIRM_INTERVAL: Duration = Duration::from_secs(1);
const BARRIER_TIMEOUT: Duration = Duration::from_secs(2);
/// If heartbeats are rarer than this, a confirmation needs extra ones. Otherwise it would be late.
const HEARTBEAT_MAX: Duration = Duration::from_millis(500);
/// Minimum time between two requests for a read index. Reads that arrive in the meantime share the next one.
const REQUEST_INTERVAL: Duration = Duration::from_millis(20);
/// While no heartbeats arrive: pause between two searches for a leader.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);
/// A healthy node applies a read index within this time.
const APPLY_TIMEOUT: Duration = Duration::from_millis(100);

pub(crate) async fn confirm(node: Arc<Node>) {
    let confirmation = if node.options.raft.heartbeat <= HEARTBEAT_MAX {
        Confirmation::WithHeartbeat
    } else {
        Confirmation::Now
    };
    let mut ticker = Ticker::new(CONFIRM_INTERVAL, &node.stopping);
    while ticker.tick().await {
        let asked = Instant::now();
        let deadline = asked + BARRIER_TIMEOUT;
        if let Ok(answer) = node.read_index(confirmation, deadline).await
            && node.keep_up_with(answer.index, asked, deadline).await
        {
            node.note_confirmed(asked);
        }
        node.report();
    }
}

/// Notices when the process was paused, and renews the leader's own lease while a quorum answers it.
pub(crate) async fn watch_lease(node: Arc<Node>) {
    let lease = &node.host.lease;
    let Some(member) = node.member() else { return };
    let mut logged = LoggedContact::default();
    while !node.stopping.is_cancelled() {
        if let Some(age) = member.quorum_age() {
            member.trust_quorum(age);
            member.begin_term(age);
            // An older answer was recorded before. Because of rounding, it could look like a new one.
            if age <= lease.timeouts.lease() {
                lease.on_heartbeat(age);
            }
        }
        node.share_time();
        lease.tick();
        node.host.delays.tick();

        if member.network.is_refused() {
            node.observe(Observation::Refused);
        }
        let (lag_entries, lacks_commits) =
            (member.lag_entries(), !node.has_applied_known_commits(member));
        node.observe(Observation::Tick { lag_entries, lacks_commits });
        logged = log_changes(&node, logged);
        sleep_until(Instant::now() + read_lease::TICK).await;
    }
}

/// What changes with time alone, so that no observation logs and reports it.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct LoggedContact {
    is_behind: bool,
    cannot_call_leader: bool,
    is_unreached: bool,
    in_grace_period: bool,
}

fn log_changes(node: &Node, before: LoggedContact) -> LoggedContact {
    let left = node.grace_period_left();
    let after = LoggedContact {
        is_behind: node.serving().has_complete_data() && node.lease().is_behind(),
        cannot_call_leader: node.cannot_call_leader(),
        is_unreached: node.lease().is_unreached(),
        in_grace_period: left.is_some(),
    };

    match (before.is_behind, after.is_behind) {
        (false, true) => tracing::warn!("this node is not ready: {}", node.why_behind()),
        (true, false) => tracing::info!("this node has all acknowledged changes again"),
        _ => {}
    }
    if after.cannot_call_leader && !before.cannot_call_leader {
        tracing::warn!("the leader's heartbeats arrive, but this node cannot call it");
    }
    match (before.in_grace_period, left.map(|it| it.as_secs())) {
        (false, Some(seconds_left)) => {
            tracing::warn!(seconds_left, "this node serves reads without a quorum");
        }
        (true, None) => tracing::info!("reads without a quorum have ended"),
        _ => {}
    }
    if after != before {
        node.report();
    }
    after
}

/// Asks for a read index whenever the lease has ended or is about to, and whenever a read waits for one.
pub(crate) async fn maintain_lease(node: Arc<Node>) {
    let lease = &node.host.lease;
    // A node that applies changes slowly, or has many to catch up with after its start, would delay each write. So it asks for no lease yet.
    let mut keeps_up = false;
    loop {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = lease.read_index_needed() => {}
        }
        let next = Instant::now() + REQUEST_INTERVAL;
        tokio::select! {
            () = node.stopping.cancelled() => return,
            kept_up = request_read_index(&node, keeps_up) => keeps_up = kept_up,
        }
        sleep_until(next).await;
    }
}

/// Asks the leader once. Returns whether this node can keep up with the writes.
async fn request_read_index(node: &Node, keeps_up: bool) -> bool {
    let lease = &node.host.lease;
    let request = lease.begin_read_index();
    let deadline = request.sent_at + read_lease::READ_INDEX_TIMEOUT;
    let confirmation = if keeps_up { Confirmation::WithLease } else { Confirmation::Now };
    let answer = tokio::select! {
        biased;
        answer = node.read_index(confirmation, deadline) => answer,
        () = watch_for_leader(node) => Err(NoQuorum),
    };
    let Ok(answer) = answer else {
        tracing::debug!("no leader confirmed that this node is up to date");
        return keeps_up;
    };
    node.observe(Observation::LeaderAnswered);
    lease.note_read_index(answer.index);
    lease.on_read_index(&request, answer.has_lease);
    let answered = Instant::now();
    if !node.keep_up_with(answer.index, request.sent_at, deadline).await {
        // The leader is ahead, so only the disk of this node is slow. After a late answer, there was no time to find that out.
        if node.host.delays.waits_for_disk()
            && answered.elapsed() >= read_lease::READ_INDEX_TIMEOUT / 2
        {
            node.observe(Observation::OnlyOwnDiskSlow);
        }
        return false;
    }
    let keeps_up = answered.elapsed() <= APPLY_TIMEOUT;
    node.note_confirmed(request.sent_at);
    lease.on_applied(&request, answer.has_lease && keeps_up);
    keeps_up
}

/// While no heartbeats arrive, asks the other members whether they hear a leader. If none does, reads must continue here. But a node that
/// lacks something leaves them to the others, as long as any of them answers.
async fn watch_for_leader(node: &Node) {
    let lease = &node.host.lease;
    while let Some(member) = node.member() {
        if let Some(silence) = lease.silence() {
            let overdue_after = lease.timeouts.silence;
            let search = member.search_leader(silence.lasted, overdue_after).await;
            if search == Search::NotFound && silence.lasted < read_lease::LEADERLESS_AFTER {
                node.host.delays.note(Delay::Election);
            }
            let is_partitioned = node.serving().partition(moment()).is_some();
            match search {
                Search::Found => lease.on_leader_reported(),
                Search::Unclear => {}
                _ if member.network.is_refused() || is_partitioned => {}
                Search::NotFound if !node.has_applied_known_commits(member) => lease.revoke(),
                Search::NotFound | Search::NoAnswer => lease.on_no_leader(silence),
            }
        }
        sleep_until(Instant::now() + SEARCH_INTERVAL).await;
    }
}

impl JoinedNode {
    /// If this node leads, the time since it sent the last heartbeat that a quorum has answered.
    pub(crate) fn quorum_age(&self) -> Option<Duration> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        if !metrics.state.is_leader() {
            return None;
        }
        // The only voter needs no answer.
        let membership = metrics.membership_config.membership();
        if membership.voter_ids().eq([self.identity.node]) {
            Some(Duration::ZERO)
        } else {
            metrics.last_quorum_acked.map(age)
        }
    }
}

impl Node {
    /// Records that this node has applied everything acknowledged before `asked`.
    pub(crate) fn note_confirmed(&self, asked: Instant) {
        self.observe(Observation::Confirmed { asked, quorum_ms: self.state.clock.now_ms() });
    }

    /// True if this node has applied everything that it knows to be in the log of a quorum.
    fn has_applied_known_commits(&self, member: &JoinedNode) -> bool {
        let committed = index_of(member.raft.metrics().borrow_watched().cluster_committed);
        committed.max(self.host.lease.highest_read_index()) <= self.state.applied()
    }

    /// Returns true when this node has applied the log up to `index`. If that takes long, it gives up its lease.
    async fn keep_up_with(&self, index: LogIndex, asked: Instant, deadline: Instant) -> bool {
        let waits_with_leader =
            asked.elapsed() >= LEADER_APPLY_TIMEOUT && self.writes.longest_wait() >= APPLY_TIMEOUT;
        if self.wait_applied(index, Instant::now() + APPLY_TIMEOUT).await {
            return true;
        }
        if !waits_with_leader && self.host.lease.permits_reads() {
            self.host.lease.revoke();
        }
        self.wait_applied(index, deadline).await
    }

    /// True if the leader's heartbeats arrive, but it has answered no call for seconds.
    pub(crate) fn cannot_call_leader(&self) -> bool {
        let leader = self.member().and_then(JoinedNode::leader);
        let network = self.member().map(|member| &member.network);
        !self.host.lease.is_silent()
            && leader
                .zip(network)
                .is_some_and(|((leader, _), network)| network.is_unreachable(leader))
    }
}
