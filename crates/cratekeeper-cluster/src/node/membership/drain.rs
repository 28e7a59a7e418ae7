//! Prepares a node to stop: waits until the others have a quorum without it, and transfers the leadership to one of them.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::{ClusterStatus, MemberRole, MembershipError};
use crate::fitness::{Memory, decide};
use crate::node::serving::give_way::report_in;
use crate::node::{JoinedNode, Node};
use crate::peer::CallError;
use crate::serving::Observation;

const STATUS_INTERVAL: Duration = Duration::from_millis(200);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// A node reports to the leader at least this often. One that has died since its last report still looks ready.
const REPORTED_WITHIN: Duration = Duration::from_secs(1);
/// Only a node that has reported within this time can become the leader.
const RESPONDED_WITHIN: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

impl Node {
    /// See `Cluster::begin_drain`.
    pub(crate) fn begin_drain(&self) {
        self.observe(Observation::Stopping);
    }

    /// See `Cluster::wait_dispensable`.
    pub(crate) async fn wait_dispensable(
        self: &Arc<Node>,
        deadline: Instant,
    ) -> Result<(), String> {
        let Some(member) = self.member() else {
            return Ok(());
        };
        let (me, voters) = (member.identity.node, member.voters());
        let quorum = voters.len() / 2 + 1;
        // Waiting would not help here. A reader does not vote, and a cluster of one or two voters needs all of them.
        if !voters.contains(&me) || voters.len() - 1 < quorum {
            return Ok(());
        }
        // With a short deadline, older reports must do.
        let began = Instant::now();
        let since = deadline.checked_sub(REPORTED_WITHIN).map_or(began, |since| since.min(began));
        loop {
            let missing = match self.ask_status(member, since).await {
                Some(status) => match self.too_few_remain(member, &status) {
                    None => return Ok(()),
                    Some(fit) => format!(
                        "without this node, only {fit} of {} voters are ready and healthy, but {quorum} are required",
                        voters.len()
                    ),
                },
                None => "no leader is available to report on the other nodes".to_owned(),
            };
            // There is no quorum to protect, and builds need this node back soon.
            if deadline <= Instant::now() || self.grace_period_left().is_some() {
                return Err(missing);
            }
            sleep_until(deadline.min(Instant::now() + STATUS_INTERVAL)).await;
        }
    }

    fn too_few_remain(&self, member: &JoinedNode, status: &ClusterStatus) -> Option<usize> {
        let others =
            status.members.iter().filter(|it| it.role == MemberRole::Voter && !it.this_node);
        let reports = others.filter_map(report_in).collect();
        decide(self.survey(member, reports), Memory::default()).too_few_remain
    }

    /// The status from the leader, which hears from all nodes. If this node leads, other nodes are ready only if they have reported `since` then.
    async fn ask_status(
        self: &Arc<Node>,
        member: &JoinedNode,
        since: Instant,
    ) -> Option<ClusterStatus> {
        match member.leader()? {
            (leader, _) if leader == member.identity.node => {
                let mut status = self.status_here().ok()?;
                for other in &mut status.members {
                    let peer = member.peers.get(other.node);
                    if peer.is_none_or(|peer| peer.heard < since) {
                        other.ready = None;
                    }
                }
                Some(status)
            }
            (leader, at) => {
                let deadline = Instant::now() + STATUS_TIMEOUT;
                member.network.status(leader, &at, deadline).await.ok()
            }
        }
    }

    /// See `Cluster::step_aside`.
    pub(crate) async fn step_aside(
        self: &Arc<Node>,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let Some(member) = self.member() else {
            return Ok(());
        };
        if !member.leads() || member.voters().len() < 2 {
            return Ok(());
        }
        match self.hand_over_here(None, deadline).await {
            Ok(_) | Err(CallError::NotLeader(_)) => Ok(()),
            Err(CallError::Failed(error)) => Err(error),
        }
    }

    /// Called on the leader. Transfers the leadership to `to`, or to the best voter. Returns the new leader.
    pub(crate) async fn hand_over_here(
        self: &Arc<Node>,
        to: Option<u64>,
        deadline: Instant,
    ) -> Result<u64, CallError<MembershipError>> {
        let member = self.member().ok_or(CallError::NotLeader(None))?;
        let me = member.identity.node;
        while member.leads() {
            let successor = match to {
                Some(to) => self.check_successor(member, to, deadline).await?,
                None => self.best_successor(member)?,
            };
            if successor == me {
                return Ok(me);
            }
            let next = member.transfer_leadership(successor, deadline).await?;
            if next != me {
                return Ok(next);
            }

            // If the successor has not taken over after an election timeout, this node campaigns again, and can win.
            let retry_at = Instant::now() + STATUS_INTERVAL;
            if to.is_some() || deadline <= retry_at {
                let reason =
                    format!("node {successor} did not take over, and node {me} leads again");
                return Err(MembershipError::Refused(reason).into());
            }
            sleep_until(retry_at).await;
        }
        Err(CallError::NotLeader(member.leader()))
    }

    /// Refuses a node that cannot become the leader. Raft would accept no changes until the next election.
    async fn check_successor(
        &self,
        member: &JoinedNode,
        to: u64,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        if !member.voters().contains(&to) {
            return Err(MembershipError::Refused(format!("node {to} is not a voter")));
        }
        // A new leader has not heard from every node yet.
        let until = deadline.min(Instant::now() + RESPONDED_WITHIN);
        while to != member.identity.node && !self.responds(member, to) {
            if until <= Instant::now() {
                return Err(MembershipError::Refused(format!(
                    "node {to} does not respond, so it cannot become the leader"
                )));
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }

        let is_worse_off = self.decide_as_leader(member).worse_off.contains(&to);
        let problem = member.peers.get(to).filter(|_| is_worse_off).and_then(|peer| {
            let of_disk =
                peer.report.disk.problem().map(|it| format!("the disk of node {to} {it}"));
            of_disk.or(peer.report.diagnosis.fault.map(|fault| format!("node {to} {fault}")))
        });
        problem.map_or(Ok(to), |problem| Err(MembershipError::Refused(problem)))
    }

    fn best_successor(&self, member: &JoinedNode) -> Result<u64, MembershipError> {
        let mut successors = self.decide_as_leader(member).successors.into_iter();
        successors.find(|voter| self.responds(member, *voter)).ok_or_else(|| {
            MembershipError::Refused(
                "no other voter responds, so leadership stays on this node".to_owned(),
            )
        })
    }

    /// True if the node has just given a sign of life. An open connection is not enough, because the node may have died a moment ago.
    fn responds(&self, member: &JoinedNode, node: u64) -> bool {
        let peer = member.peers.get(node);
        peer.is_some_and(|peer| peer.connected && peer.heard.elapsed() <= RESPONDED_WITHIN)
    }
}

impl JoinedNode {
    /// Makes one attempt, and returns the next leader.
    async fn transfer_leadership(
        &self,
        to: u64,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let term = self.metrics().current_term;
        let trigger = self.raft.trigger();
        // The queue of a Raft that waits for its disk fills up.
        timeout_at(deadline, trigger.transfer_leader(to))
            .await
            .map_err(|_| MembershipError::Unfinished)?
            .map_err(|error| MembershipError::Refused(error.to_string()))?;
        self.await_successor(to, term, deadline).await.ok_or(MembershipError::Unfinished)
    }

    /// Called after this node has transferred its leadership of `term` to `to`. Returns the next leader, which can be this node again, or `None`
    /// if there is none at `deadline`.
    async fn await_successor(&self, to: u64, term: u64, deadline: Instant) -> Option<u64> {
        let me = self.identity.node;
        while Instant::now() < deadline {
            let wait = self.raft.wait(Some(STATUS_INTERVAL));
            let moved = wait.metrics(
                |metrics| metrics.current_leader.is_some() && metrics.current_term > term,
                "the next leader",
            );
            if let Ok(metrics) = moved.await {
                return metrics.current_leader;
            }
            // If the others cannot call this node, it never hears from the next leader.
            let members = self.members();
            let find = |wanted| members.iter().find(|(node, _)| *node == wanted);
            let until = Instant::now() + STATUS_TIMEOUT;
            if let Some((_, at)) = find(to)
                && let Ok(status) = self.network.status(to, at, until).await
                && let Some(leader) = status.leader.filter(|leader| *leader != me)
                && let Some(next) = find(leader)
            {
                self.name_leader(next.clone(), status.term);
                return Some(leader);
            }
        }
        None
    }
}
