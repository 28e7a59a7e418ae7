//! Finds out whether changes can leave and reach this node. Heartbeats do not show that: they are small, and have their own connections.

use std::time::Duration;

use cratekeeper_state::LogIndex;
use futures::future::join_all;
use tokio::time::Instant;

use crate::condition::{Condition, Fault};
use crate::disk_condition::{DISK_WAIT_MAX, DiskCondition};
use crate::node::gauges::age;
use crate::node::serving::give_way::PEER_TIMEOUT;
use crate::node::{JoinedNode, Node};
use crate::raft_types::index_of;
use crate::serving::{Observation, Probe};

const ECHO_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct CommitWait {
    /// The last entry that a quorum has while later ones wait, and since when it has not changed.
    stuck: Option<(LogIndex, Instant)>,
    /// When this node was last not the leader. Older reports are from an earlier term.
    followed_at: Option<Instant>,
}

impl Node {
    /// Returns how long this leader has come no closer to a commit, although a quorum answers its heartbeats and could accept entries.
    pub(super) fn check_commits(&self, member: &JoinedNode, wait: &mut CommitWait) -> Duration {
        if !member.leads() {
            wait.followed_at = Some(Instant::now());
        }
        let replicated = member.replicated_to_quorum();
        let is_waiting = member.quorum_age().is_some_and(|age| age <= PEER_TIMEOUT)
            && replicated < member.last_log_index()
            && self.condition().can_vote()
            && member.quorum_accepts_entries(wait.followed_at);
        let earlier = wait.stuck.filter(|(index, _)| *index == replicated);
        wait.stuck = is_waiting.then(|| earlier.unwrap_or((replicated, Instant::now())));

        let waited = wait.stuck.map_or(Duration::ZERO, |(_, since)| since.elapsed());
        let why =
            "a quorum answers its heartbeats, but has accepted no log entry for over 20 seconds";
        let fault = (waited > DISK_WAIT_MAX).then(|| (Fault::Replication, why.to_owned()));
        self.observe(Observation::Fault(Probe::Commits, fault));
        waited
    }

    /// A network that loses only large packets lets a node look healthy, while all changes through it hang.
    pub(crate) async fn check_large_messages(&self) {
        let Some(member) = self.member() else { return };
        // This also keeps the connections for reports open. A TLS handshake needs large packets.
        let is_heard = || async { !member.ask_voters(Condition::default()).await.is_empty() };
        // One echo can be lost with its connection, or during a pause.
        let are_lost = is_heard().await
            && !member.gets_echo().await
            && !member.gets_echo().await
            && is_heard().await;

        let why = "small messages arrive, but large ones do not";
        let fault = are_lost.then(|| (Fault::Replication, why.to_owned()));
        self.observe(Observation::Fault(Probe::Echo, fault));
    }
}

impl JoinedNode {
    /// Unlike the commit index, this also advances while a voter catches up.
    fn replicated_to_quorum(&self) -> LogIndex {
        let (voters, matched) = (self.voters(), self.matched());
        let mut indexes: Vec<LogIndex> =
            voters.iter().filter_map(|it| matched.get(it).copied()).collect();
        indexes.sort_unstable();
        indexes.into_iter().nth_back(voters.len() / 2).unwrap_or_default()
    }

    /// False if the wait has another explanation: voters are away, wait for their disks, or need a snapshot.
    fn quorum_accepts_entries(&self, since: Option<Instant>) -> bool {
        let metrics = self.metrics();
        let (purged, heartbeats) =
            (index_of(metrics.purged), metrics.heartbeat.unwrap_or_default());
        let accepts = |node: u64| {
            let answered = heartbeats.get(&node).copied().flatten();
            let report = self
                .peers
                .get(node)
                .filter(|peer| since < Some(peer.heard))
                .map(|peer| peer.report);
            answered.is_some_and(|at| age(at) <= PEER_TIMEOUT)
                && report
                    .is_none_or(|it| it.disk <= DiskCondition::Low && purged <= it.applied_index)
        };
        self.other_voters().iter().filter(|(node, _)| accepts(*node)).count()
            >= self.voters().len() / 2
    }

    async fn gets_echo(&self) -> bool {
        let (voters, deadline) = (self.other_voters(), Instant::now() + ECHO_TIMEOUT);
        let echoes = voters.iter().map(|(node, at)| self.network.echo(*node, at, deadline));
        join_all(echoes).await.iter().any(Result::is_ok)
    }
}
