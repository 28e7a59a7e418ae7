//! Collects what `ServingState` needs to answer the probes for readiness, and checks that the node is alive.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep, timeout_at};

use crate::api::{MemberRole, NodeRole, Readiness};
use crate::node::{JoinedNode, Node};
use crate::peer::Confirmation;
use crate::serving::{Checkup, RaftView, WriteTrial, leader_problem};

const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);
const SLOW_AFTER: Duration = Duration::from_millis(500);
/// Longer than any pause that is not a hang. Short enough for the usual probe timeouts with several attempts.
const ALIVE_TIMEOUT: Duration = Duration::from_secs(5);

impl Node {
    pub(crate) fn readiness(&self) -> Readiness {
        self.ask(|state, signals| state.readiness(signals, &self.checkup()))
    }

    /// See `Cluster::readiness_for_writes`. A leader that has lost its quorum does not notice immediately, and neither do its followers.
    pub(crate) async fn readiness_for_writes(self: &Arc<Node>) -> Readiness {
        let with = |leader| {
            let trial = WriteTrial { leader, uploads: self.options.tarball_store.upload_problem() };
            self.ask(|state, signals| state.readiness_for_writes(signals, &self.checkup(), trial))
        };
        if !self.ask(|state, signals| state.expects_writes(signals, &self.checkup())) {
            return with(leader_problem(None));
        }

        let confirming = self.read_index(Confirmation::Now, Instant::now() + CONFIRM_TIMEOUT);
        let (confirmed, status) = tokio::join!(confirming, self.status());
        let members = confirmed.ok().and(status.ok()).map(|it| it.members);
        with(leader_problem(members.as_deref()))
    }

    pub(super) fn why_behind(&self) -> String {
        self.ask(|state, signals| state.why_behind(signals, &self.checkup()))
    }

    fn checkup(&self) -> Checkup {
        Checkup {
            raft: self.member().map(JoinedNode::raft_view).unwrap_or_default(),
            disk: self.disk(),
            is_frozen: self.lease().is_frozen(),
            is_unreached: self.lease().is_unreached() && !self.is_leader(),
            cannot_call_leader: self.cannot_call_leader(),
        }
    }

    /// See `Cluster::alive`. A restart would not make the disk faster.
    pub(crate) async fn alive(self: &Arc<Node>) -> Result<(), String> {
        let waiting_for_disk = async {
            while self.writes.longest_wait() < SLOW_AFTER {
                sleep(SLOW_AFTER / 2).await;
            }
        };
        tokio::select! {
            biased;
            () = waiting_for_disk => Ok(()),
            result = self.check_responses(Instant::now() + ALIVE_TIMEOUT) => result,
        }
    }

    async fn check_responses(self: &Arc<Node>, deadline: Instant) -> Result<(), String> {
        let node = self.clone();
        let read = spawn_blocking(move || node.state.live().head().map(drop));
        match timeout_at(deadline, read).await {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(error))) => return Err(error.to_string()),
            Ok(Err(_)) | Err(_) => return Err("the state store does not respond".to_owned()),
        }
        let Some(member) = self.member() else {
            return Ok(());
        };
        // This goes through the queue of the Raft core, so that a core that hangs does not look alive.
        match timeout_at(deadline, member.raft.with_raft_state(|_| ())).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(format!("Raft has stopped: {error}")),
            Err(_) if self.delay().is_some() => Ok(()),
            Err(_) => Err("Raft does not respond".to_owned()),
        }
    }
}

impl JoinedNode {
    fn raft_view(&self) -> RaftView {
        let (leader, lag_entries) = (self.leader().map(|(leader, _)| leader), self.lag_entries());
        let (metrics, me) = (self.raft.metrics(), self.identity.node);
        let metrics = metrics.borrow_watched();
        let committed = metrics.committed_membership_config.membership();
        let role = committed.get_node(&me).map(|at| match at.role {
            _ if committed.voter_ids().any(|voter| voter == me) => MemberRole::Voter,
            NodeRole::Reader => MemberRole::Reader,
            NodeRole::Voter => MemberRole::Learner,
        });
        RaftView { is_running: metrics.running_state.is_ok(), role, leader, lag_entries }
    }

    /// Number of log entries that exist, here or in the cluster, and are not applied on this node.
    pub(super) fn lag_entries(&self) -> u64 {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let applied = metrics.last_applied.map_or(0, |id| id.index);
        let committed = metrics.cluster_committed.map_or(0, |id| id.index);
        metrics.last_log_index.unwrap_or(0).max(committed).saturating_sub(applied)
    }
}
