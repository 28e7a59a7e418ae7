//! Membership changes: completes joins, replaces lost volumes, and asks the leader for the changes of administrators.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Actor, InstallationCommand};
use cratekeeper_faults::point;
use cratekeeper_state::LogIndex;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::raft::Precondition;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::{MembershipError, NodeRole};
use crate::node::{JoinedNode, Node};
use crate::peer::{CallError, Change};
use crate::raft_types::{self, index_of};

/// A learner becomes a voter when its log lacks at most this many entries.
const PROMOTION_LAG_ENTRIES_MAX: u64 = 200;
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

impl JoinedNode {
    pub(crate) fn members(&self) -> Vec<(u64, raft_types::Member)> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics
            .membership_config
            .membership()
            .nodes()
            .map(|(node, member)| (*node, member.clone()))
            .collect()
    }

    pub(crate) fn has(&self, node: u64) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let newest = metrics.membership_config.membership();
        newest.get_node(&node).is_some()
    }

    pub(crate) fn voters(&self) -> BTreeSet<u64> {
        self.raft.metrics().borrow_watched().membership_config.membership().voter_ids().collect()
    }

    pub(crate) fn last_log_index(&self) -> LogIndex {
        LogIndex(self.raft.metrics().borrow_watched().last_log_index.unwrap_or(0))
    }

    /// Last log index up to which each node's log is known to match the leader's.
    pub(crate) fn matched(&self) -> BTreeMap<u64, LogIndex> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let replication = metrics.replication.iter().flatten();
        replication.map(|(node, matched)| (*node, index_of(*matched))).collect()
    }

    /// Called on the leader. True if the node is connected and its log is almost complete.
    fn has_caught_up(&self, node: u64) -> bool {
        let last = self.last_log_index();
        let close = self.matched().get(&node).is_some_and(|matched| {
            matched.lag_behind(last) <= PROMOTION_LAG_ENTRIES_MAX && !matched.is_zero()
        });
        close && self.peers.get(node).is_some_and(|peer| peer.connected)
    }

    /// Id of the current membership. Read it before `voters` and `members`, so that `change` notices if they are outdated.
    pub(crate) fn membership_id(&self) -> Option<raft_types::LogId> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        *metrics.membership_config.log_id()
    }

    /// Returns false if the membership has changed since `seen`, or cannot be changed yet: another change, or the first entry of this
    /// leader, is not committed. The caller must then decide again.
    pub(crate) async fn change(
        &self,
        seen: Option<raft_types::LogId>,
        change: ChangeMembers<u64, raft_types::Member>,
        deadline: Instant,
    ) -> Result<bool, CallError<MembershipError>> {
        let seen = Precondition::LastMembershipLogId { last_membership_log_id: seen };
        point!("membership-before-change");
        let changing = self.raft.change_membership_if(change, false, [seen]);
        let changed = timeout_at(deadline, changing).await;
        point!("membership-changed");
        match changed {
            Ok(Ok(_)) => Ok(true),
            Ok(Err(RaftError::APIError(
                ClientWriteError::PreconditionFailed(_)
                | ClientWriteError::ChangeMembershipError(
                    ChangeMembershipError::InProgress(_)
                    | ChangeMembershipError::UncommittedLeaderLog(_),
                ),
            ))) => Ok(false),
            Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => {
                Err(CallError::NotLeader(self.leader()))
            }
            Ok(Err(error)) => Err(MembershipError::Refused(error.to_string()).into()),
            Err(_) => Err(MembershipError::Unfinished.into()),
        }
    }
}

impl Node {
    /// Called on the leader. Completes the join of one node that has caught up: a learner becomes a voter, a reader remains a reader. The
    /// same change removes older members with the same address. Only one node can run at an address, so their volumes are gone.
    pub(crate) async fn promote_learners(self: &Arc<Node>) {
        let Some(member) = self.member().filter(|member| member.leads()) else {
            return;
        };
        let seen = member.membership_id();
        if let Some(change) = self.overdue_change(member) {
            let deadline = Instant::now() + PROMOTION_TIMEOUT;
            if let Ok(true) = member.change(seen, change.clone(), deadline).await {
                tracing::info!(?change, "corrected the membership");
            }
            return;
        }
        let (voters, members) = (member.voters(), member.members());
        let place = members
            .iter()
            .filter(|(node, _)| !voters.contains(node) && member.has_caught_up(*node))
            .find_map(|(node, at)| {
                let older = |(other, there): &&(u64, raft_types::Member)| {
                    other < node && there.address == at.address
                };
                let replaced: BTreeSet<u64> =
                    members.iter().filter(older).map(|(older, _)| *older).collect();
                let change = taking_place(*node, at.role, &voters, &replaced)?;
                Some((*node, at.role, replaced, change))
            });
        let Some((node, role, replaced, change)) = place else {
            return;
        };
        tracing::info!(node, ?role, ?replaced, "the node has caught up; changing the membership");
        let deadline = Instant::now() + PROMOTION_TIMEOUT;
        // Nodes that do not vote leave first, and the others only with the next change.
        let left = match &change {
            ChangeMembers::RemoveNodes(silent) => silent.clone(),
            _ => replaced,
        };
        let changed = member.change(seen, change, deadline).await;
        if !matches!(changed, Ok(true)) {
            tracing::warn!(node, ?changed, "cannot change the membership yet; retrying");
            return;
        }
        for node in left {
            member.peers.forget(node);
            self.record_replaced(node).await;
        }
    }

    /// The history shows who has left the cluster, and when.
    async fn record_replaced(self: &Arc<Node>, node: u64) {
        let remove = InstallationCommand::RemoveNode { node };
        if let Err(error) = self.execute_for_the_cluster(remove).await {
            tracing::warn!(node, %error, "cannot record that a node was replaced");
        }
    }

    /// Called on the leader. Returns a change that must come before all others.
    fn overdue_change(
        &self,
        member: &JoinedNode,
    ) -> Option<ChangeMembers<u64, raft_types::Member>> {
        let metrics = member.metrics();
        let membership = metrics.membership_config.membership();
        let [voters] = membership.get_joint_config().as_slice() else {
            // A change by joint consensus has two steps, and its leader could not make the second one. Until then, both sets of voters must agree to
            // each write. This change keeps the new set.
            let is_committed = metrics.committed_membership_config == metrics.membership_config;
            let can_commit = is_committed && self.answer_everywhere(member, membership);
            return can_commit.then(|| ChangeMembers::AddVoterIds(BTreeSet::new()));
        };
        if let Some((node, renamed)) = self.renamed(member) {
            return Some(ChangeMembers::SetNodes(BTreeMap::from([(node, renamed)])));
        }
        // The address of this node was changed in its configuration.
        let me = member.identity.node;
        let own = membership.get_node(&me)?;
        let address = &self.options.peer_address;
        if own.address == *address || *voters != BTreeSet::from([me]) {
            return None;
        }
        let moved = raft_types::Member { address: address.clone(), ..own.clone() };
        Some(ChangeMembers::SetNodes(BTreeMap::from([(me, moved)])))
    }

    /// Finds a member whose name was changed in its configuration.
    fn renamed(&self, member: &JoinedNode) -> Option<(u64, raft_types::Member)> {
        member.members().into_iter().find_map(|(node, known)| {
            let name = if node == member.identity.node {
                self.options.name.clone()
            } else {
                member.peers.about(node)?.name
            };
            (name != known.name).then_some((node, raft_types::Member { name, ..known }))
        })
    }

    /// Returns whether each set of voters has a quorum that answers.
    fn answer_everywhere(&self, member: &JoinedNode, membership: &raft_types::Membership) -> bool {
        membership.get_joint_config().iter().all(|voters| {
            let answering = voters.iter().filter(|voter| self.answers(member, **voter));
            answering.count() > voters.len() / 2
        })
    }

    pub(crate) fn answers(&self, member: &JoinedNode, node: u64) -> bool {
        node == member.identity.node || member.peers.get(node).is_some_and(|peer| peer.connected)
    }

    /// Makes a change on the leader; see `Cluster::remove` and `Cluster::transfer_leader`.
    pub(crate) async fn change_here(
        self: &Arc<Node>,
        change: Change,
        by: &Actor,
        deadline: Instant,
    ) -> Result<u64, CallError<MembershipError>> {
        match change {
            Change::Remove(node) => self.remove_here(node, by, deadline).await.map(|()| node),
            Change::HandOver(to) => {
                let member = self.member().ok_or(CallError::NotLeader(None))?;
                self.authorize(member, by, deadline).await?;
                self.hand_over_here(to, deadline).await
            }
        }
    }

    /// Asks the leader to make a change for `by`. If the leadership moves, it asks the next leader, until `deadline`.
    pub(crate) async fn change(
        self: &Arc<Node>,
        change: Change,
        by: &Actor,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        loop {
            let member = self.member().ok_or(MembershipError::NoLeader)?;
            let asked = match member.leader() {
                Some((leader, at)) => {
                    let network = &member.network;
                    if leader == member.identity.node {
                        self.change_here(change, by, deadline).await
                    } else {
                        network.change(leader, &at, change, by, deadline).await
                    }
                }
                None => Err(CallError::NotLeader(None)),
            };
            match asked {
                Ok(node) => return Ok(node),
                Err(CallError::Failed(error)) => return Err(error),
                Err(CallError::NotLeader(_)) if deadline < Instant::now() => {
                    return Err(MembershipError::NoLeader);
                }
                Err(CallError::NotLeader(_)) => sleep_until(Instant::now() + RETRY_INTERVAL).await,
            }
        }
    }
}

/// The membership change that completes the join of `node`, which has caught up and does not vote. `None` if nothing has to change.
fn taking_place(
    node: u64,
    role: NodeRole,
    voters: &BTreeSet<u64>,
    replaced: &BTreeSet<u64>,
) -> Option<ChangeMembers<u64, raft_types::Member>> {
    let joining = (role == NodeRole::Voter).then_some(node);
    let kept = voters.difference(replaced).copied();
    let wanted: BTreeSet<u64> = kept.chain(joining).collect();
    // This is a reader at the address of the only voter. Without that voter, no one could commit anything.
    if wanted.is_empty() {
        return None;
    }
    // `ReplaceAllVoters` would keep those that do not vote.
    let silent: BTreeSet<u64> = replaced.difference(voters).copied().collect();
    if !silent.is_empty() {
        return Some(ChangeMembers::RemoveNodes(silent));
    }
    (wanted != *voters).then_some(ChangeMembers::ReplaceAllVoters(wanted))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(node: u64, role: NodeRole, voters: &[u64], replaced: &[u64]) -> String {
        let voters = voters.iter().copied().collect();
        let replaced = replaced.iter().copied().collect();
        format!("{:?}", taking_place(node, role, &voters, &replaced))
    }

    #[test]
    fn a_new_voter_replaces_the_node_of_its_old_volume() {
        let voters = [1, 2, 3];
        assert_eq!(
            change(4, NodeRole::Voter, &voters, &[]),
            "Some(ReplaceAllVoters({1, 2, 3, 4}))"
        );
        assert_eq!(change(4, NodeRole::Voter, &voters, &[2]), "Some(ReplaceAllVoters({1, 3, 4}))");
        // Node 4 lost its volume before it could vote.
        assert_eq!(change(5, NodeRole::Voter, &voters, &[4]), "Some(RemoveNodes({4}))");
    }

    #[test]
    fn a_reader_replaces_its_old_node_but_never_votes() {
        let voters = [1, 2, 3];
        assert_eq!(change(5, NodeRole::Reader, &voters, &[]), "None");
        assert_eq!(change(5, NodeRole::Reader, &voters, &[4]), "Some(RemoveNodes({4}))");
        assert_eq!(change(5, NodeRole::Reader, &voters, &[3]), "Some(ReplaceAllVoters({1, 2}))");
        assert_eq!(change(5, NodeRole::Reader, &[1], &[1]), "None");
    }
}
