//! Finds out whether changes can leave and reach this node. Heartbeats do not show that: they are small, and have their own connections.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;

use crate::condition::{Condition, Fault};
use crate::disk_condition::{DISK_WAIT_MAX, DiskCondition};
use crate::log_index::LogIndex;
use crate::node::give_way::PEER_TIMEOUT;
use crate::node::health::Probe;
use crate::node::{JoinedNode, Node};
use crate::raft_types::Member;

const ECHO_TIMEOUT: Duration = Duration::from_secs(5);

/// The commit index while later entries wait, and since when it has not moved.
#[derive(Debug, Default)]
pub(super) struct CommitWait(Option<(LogIndex, Instant)>);

impl Node {
    /// Returns how long this leader has been unable to commit, although a quorum answers its heartbeats and can write.
    pub(super) fn check_commits(&self, member: &JoinedNode, wait: &mut CommitWait) -> Duration {
        let committed = LogIndex::from(member.metrics().local_committed);
        let is_waiting = member.quorum_age().is_some_and(|age| age <= PEER_TIMEOUT)
            && committed < member.last_log_index()
            && !self.disks_explain_wait(member);
        let earlier = wait.0.filter(|(index, _)| *index == committed);
        wait.0 = is_waiting.then(|| earlier.unwrap_or((committed, Instant::now())));

        let waited = wait.0.map_or(Duration::ZERO, |(_, since)| since.elapsed());
        let why = "they answer its heartbeats, but have accepted no log entry for over 20 seconds";
        let fault = (waited > DISK_WAIT_MAX).then(|| (Fault::Replication, why.to_owned()));
        self.health.note_fault(Probe::Commits, fault);
        waited
    }

    fn disks_explain_wait(&self, member: &JoinedNode) -> bool {
        let others = member.other_voters().into_iter();
        let disks = others.filter_map(|(node, _)| Some(member.peers.get(node)?.report.disk));
        disks.chain([self.health.disk()]).any(|disk| disk > DiskCondition::Low)
    }

    /// A network that loses only large packets lets a node look healthy, while all changes through it hang.
    pub(super) async fn check_large_messages(&self) {
        let Some(member) = self.member() else { return };
        let voters = member.other_voters();
        let Some(first) = voters.first() else {
            return self.health.note_fault(Probe::Echo, None);
        };

        // This also keeps the connections for reports open. A TLS handshake needs large packets.
        let are_heard = || async { !member.ask_voters(Condition::default()).await.is_empty() };
        let are_lost = are_heard().await
            && !member.echoes(first).await
            && !join_all(voters.iter().map(|voter| member.echoes(voter))).await.contains(&true)
            && are_heard().await;
        let why = "small messages arrive, but large ones do not";
        self.health.note_fault(Probe::Echo, are_lost.then(|| (Fault::Replication, why.to_owned())));
    }
}

impl JoinedNode {
    async fn echoes(&self, (node, at): &(u64, Member)) -> bool {
        self.network.echo(*node, at, Instant::now() + ECHO_TIMEOUT).await.is_ok()
    }
}
