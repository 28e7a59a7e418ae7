//! Removes a member from the cluster. The history records who did it, before the membership changes. If the change is interrupted,
//! the leader completes it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Actor, InstallationCommand};
use openraft::ChangeMembers;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::api::{MembershipError, Request};
use crate::node::{JoinedNode, Node};
use crate::peer::CallError;
use crate::running_time::timeout_while_running;

/// How long a removal waits for signs of life from the remaining voters.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// A node that is being removed stops serving. If it is still a member after this time, it serves again.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(10);
/// A node that does not answer an announcement of its removal within this time is removed without a further wait.
const ANNOUNCEMENT_TIMEOUT: Duration = Duration::from_secs(3);
const ANNOUNCEMENT_INTERVAL: Duration = Duration::from_millis(100);
/// The wait for the clients of a node ends this long before the deadline, so that there is time to remove it.
const CHANGE_RESERVE: Duration = Duration::from_secs(15);

impl Node {
    /// Called on the leader, for changes that an administrator starts.
    pub(crate) async fn authorize(
        &self,
        member: &JoinedNode,
        by: &Actor,
        deadline: Instant,
    ) -> Result<(), CallError<MembershipError>> {
        // A leader that was replaced may have missed that the token was revoked.
        member.confirm(deadline).await.map_err(for_members)?;
        let request = Request::new(by.clone(), InstallationCommand::Administer);
        let seen = self.load_input(&request).map_err(MembershipError::from)?;
        seen.decide(self, &request).map_err(MembershipError::Rejected)?;
        Ok(())
    }

    /// Called on the leader. Refuses the removal if the remaining voters could not reach a quorum.
    pub(crate) async fn remove_here(
        self: &Arc<Node>,
        node: u64,
        by: &Actor,
        deadline: Instant,
    ) -> Result<(), CallError<MembershipError>> {
        let member = self.member().ok_or(CallError::NotLeader(None))?;
        if !member.leads() {
            return Err(CallError::NotLeader(member.leader()));
        }
        self.authorize(member, by, deadline).await?;
        // One after the other: each removal must count only the voters that the one before has left.
        let turn = timeout_at(deadline, self.removing.lock()).await;
        let _turn = turn.map_err(|_| MembershipError::NoLeader)?;
        if !member.has(node) {
            // An earlier attempt at the same request may have removed it.
            let removed = self.state.was_removed(node);
            if removed.map_err(|error| MembershipError::Refused(error.to_string()))? {
                return Ok(());
            }
            let why =
                format!("there is no node {node}; `cratekeeper cluster status` lists the members");
            return Err(MembershipError::Refused(why).into());
        }
        self.remove_member(member, node, Some(by), deadline).await
    }

    /// Called on the leader. Completes removals that the history records, but that were interrupted.
    pub(crate) async fn complete_removals(self: &Arc<Node>) {
        let Some(member) = self.member().filter(|member| member.leads()) else {
            return;
        };
        let Ok(_turn) = self.removing.try_lock() else {
            return;
        };
        let admitted = self.admitted_nodes().unwrap_or_default();
        for left in admitted.iter().filter(|it| it.removed && member.has(it.node)) {
            let deadline = Instant::now() + COMPLETION_TIMEOUT;
            let removed = self.remove_member(member, left.node, None, deadline).await;
            if let Err(error) = removed {
                tracing::debug!(node = left.node, ?error, "cannot complete a removal yet");
            }
        }
    }

    /// `by`: who asks for it. `None` if the history already records the removal.
    async fn remove_member(
        self: &Arc<Node>,
        member: &JoinedNode,
        node: u64,
        by: Option<&Actor>,
        deadline: Instant,
    ) -> Result<(), CallError<MembershipError>> {
        let mut unrecorded = by;
        let mut must_announce = by.is_some();
        while member.has(node) {
            let seen = member.membership_id();
            let voters = member.voters();
            let change = if voters.contains(&node) {
                let rest = match self.without(member, node, voters, deadline).await {
                    Ok(rest) => rest,
                    // A leader completes a recorded removal later, so it is no longer refused.
                    Err(_) if unrecorded.is_none() => {
                        return Err(MembershipError::Unfinished.into());
                    }
                    // Only a leader hears from the voters.
                    Err(_) if !member.leads() => return Err(CallError::NotLeader(member.leader())),
                    Err(refused) => return Err(refused.into()),
                };
                if node == member.identity.node {
                    // The next leader removes this node: a leader that removes itself cannot complete the change.
                    let _ = self.hand_over_here(None, deadline).await?;
                    return Err(CallError::NotLeader(member.leader()));
                }
                ChangeMembers::ReplaceAllVoters(rest)
            } else {
                ChangeMembers::RemoveNodes(BTreeSet::from([node]))
            };
            if must_announce {
                must_announce = false;
                wait_for_clients(member, node, deadline).await?;
                // Other voters may have failed in the meantime.
                continue;
            }
            if let Some(by) = unrecorded.take() {
                self.record_removal(node, by, deadline).await?;
            }
            self.tell_to_leave(member, node, deadline).await;
            if member.change(seen, change, deadline).await? {
                break;
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }
        member.peers.forget(node);
        tracing::info!(node, "node removed from the cluster");
        Ok(())
    }

    async fn record_removal(
        self: &Arc<Node>,
        node: u64,
        by: &Actor,
        deadline: Instant,
    ) -> Result<(), CallError<MembershipError>> {
        let request = Request::new(by.clone(), InstallationCommand::RemoveNode { node });
        let recorded = self.execute_here(&request, self.state.newest(), deadline);
        recorded.await.map(drop).map_err(for_members)
    }

    /// The voters that remain without `node`. Fails if no quorum of them answers.
    async fn without(
        &self,
        member: &JoinedNode,
        node: u64,
        mut voters: BTreeSet<u64>,
        deadline: Instant,
    ) -> Result<BTreeSet<u64>, MembershipError> {
        voters.remove(&node);
        if voters.is_empty() {
            return Err(MembershipError::Refused(format!(
                "node {node} is the only voter, and a cluster needs at least one"
            )));
        }
        let answering = self.await_quorum(member, &voters, deadline).await;
        if answering <= voters.len() / 2 {
            return Err(MembershipError::Refused(format!(
                "without node {node}, only {answering} of {} voters would respond, which is not a quorum; start the other nodes first",
                voters.len()
            )));
        }
        Ok(voters)
    }

    /// Asks the node to stop serving before it is removed. After the removal, writes no longer wait for it, so it would return outdated
    /// data until it learns of the removal.
    async fn tell_to_leave(&self, member: &JoinedNode, node: u64, deadline: Instant) {
        let at = member.members().into_iter().find(|(other, _)| *other == node);
        if let Some((_, at)) = at
            && self.answers(member, node)
        {
            let within = deadline.min(Instant::now() + LEAVE_TIMEOUT);
            member.network.leave(node, &at, within).await;
        }
    }

    /// Counts the `voters` that have given a sign of life since this call. Returns as soon as they are a quorum, or when the time is
    /// over. An open connection is not enough, because the voter may have died a moment ago. A voter that has just lost its connection gets
    /// time to reconnect.
    async fn await_quorum(
        &self,
        member: &JoinedNode,
        voters: &BTreeSet<u64>,
        deadline: Instant,
    ) -> usize {
        let began = Instant::now();
        let lives = |voter: &u64| {
            let heard = |node| member.peers.get(node).map(|peer| peer.heard);
            *voter == member.identity.node || heard(*voter).is_some_and(|heard| began < heard)
        };
        let answering = || voters.iter().filter(|voter| lives(voter)).count();

        let quorum = async {
            while answering() <= voters.len() / 2 && Instant::now() < deadline {
                sleep_until(Instant::now() + RETRY_INTERVAL).await;
            }
        };
        timeout_while_running(QUORUM_TIMEOUT, quorum).await;
        answering()
    }
}

/// Announces the removal to `node`, and waits while it answers that clients may still need it.
async fn wait_for_clients(
    member: &JoinedNode,
    node: u64,
    deadline: Instant,
) -> Result<(), CallError<MembershipError>> {
    let mut members = member.members().into_iter();
    let Some((_, at)) = members.find(|(other, _)| *other == node) else {
        return Ok(());
    };
    while Instant::now() + CHANGE_RESERVE < deadline {
        let (network, answer_by) = (&member.network, Instant::now() + ANNOUNCEMENT_TIMEOUT);
        let has_clients = network.announce_removal(node, &at, LEAVE_TIMEOUT, answer_by);
        if !has_clients.await {
            break;
        }
        sleep_until(Instant::now() + ANNOUNCEMENT_INTERVAL).await;
        if !member.leads() {
            return Err(CallError::NotLeader(member.leader()));
        }
    }
    Ok(())
}

fn for_members<E>(error: CallError<E>) -> CallError<MembershipError>
where
    MembershipError: From<E>,
{
    match error {
        CallError::NotLeader(leader) => CallError::NotLeader(leader),
        CallError::Failed(error) => CallError::Failed(error.into()),
    }
}
