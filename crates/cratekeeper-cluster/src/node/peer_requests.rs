//! Answers what other nodes ask this one as a member of their cluster.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Actor, PackageId};
use cratekeeper_state::State;
use cratekeeper_wire::pb::peer as pb;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::api::{
    ClusterStatus, CommandOutcome, ExecuteError, LastDownloads, MembershipError, Request,
};
use crate::node::{JoinedNode, Node};
use crate::peer::{
    Answer, AppliedReport, CallError, Change, Confirmation, JoinAnswer, MemberState, NoQuorum,
    PeerRequests, ReadIndex,
};
use crate::raft_types::LogId;

/// A node as the peer service sees it. The reference is weak, because the node owns the service and not the reverse.
struct ServedNode {
    node: Weak<Node>,
    /// With this, `was_removed` works even while the node stops.
    state: Arc<State>,
}

impl Node {
    /// From now on the peer service answers as a member.
    pub(crate) fn serve_members(self: &Arc<Node>, member: &JoinedNode) {
        let joined = MemberState {
            identity: member.identity.clone(),
            raft: member.raft.clone(),
            newest_vote: member.newest_vote.clone(),
            requests: Box::new(ServedNode {
                node: Arc::downgrade(self),
                state: self.state.clone(),
            }),
        };
        // This is set only once, because a node becomes a member only once.
        let _ = self.host.joined.set(joined);
    }
}

/// If the node is gone, callers of `execute`, `read_index` and `join` retry. A membership change fails.
impl PeerRequests for ServedNode {
    fn execute(
        &self,
        request: Request,
        since: u64,
        deadline: Instant,
    ) -> Answer<CommandOutcome, ExecuteError> {
        let node = self.node.upgrade();
        async move {
            let node = node.ok_or(CallError::Failed(ExecuteError::Stopping))?;
            node.execute_here(&request, since, deadline).await
        }
        .boxed()
    }

    fn read_index(
        &self,
        node: u64,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Answer<ReadIndex, NoQuorum> {
        let this = self.node.upgrade();
        async move {
            let this = this.ok_or(CallError::Failed(NoQuorum))?;
            let member = this.member().ok_or(CallError::NotLeader(None))?;
            member.read_index_of(node, confirmation, deadline).await
        }
        .boxed()
    }

    fn status(&self) -> Option<ClusterStatus> {
        self.node.upgrade()?.status_here().ok()
    }

    fn report(&self, test_writes: bool) -> Option<AppliedReport> {
        let node = self.node.upgrade()?;
        if test_writes {
            node.request_write_test();
        }
        Some(node.own_report())
    }

    fn change(&self, change: Change, by: Actor, deadline: Instant) -> Answer<u64, MembershipError> {
        let node = self.node.upgrade();
        async move {
            let node = node.ok_or(CallError::Failed(MembershipError::NoLeader))?;
            node.change_here(change, &by, deadline).await
        }
        .boxed()
    }

    fn join(&self, request: pb::JoinRequest) -> BoxFuture<'static, JoinAnswer> {
        let node = self.node.upgrade();
        async move {
            match node {
                Some(node) => node.admit(request).await,
                None => JoinAnswer::Later("the node is stopping".to_owned()),
            }
        }
        .boxed()
    }

    /// Returns false if the state cannot be read. That error is handled elsewhere, and Raft still makes its own checks.
    fn was_removed(&self, node: u64) -> bool {
        self.state.was_removed(node).unwrap_or_else(|error| {
            tracing::error!(%error, node, "cannot check whether a node was removed");
            false
        })
    }

    fn hear_time(&self, time_ms: u64) {
        let Some(node) = self.node.upgrade() else { return };
        node.state.clock.set(Some(time_ms));
        if let Some(member) = node.member() {
            member.peers.clocks.hear_quorum(&member.voters(), time_ms);
        }
    }

    fn lacks(&self, entry: LogId) {
        if let Some(node) = self.node.upgrade() {
            node.stop_as_older_copy(entry);
        }
    }

    fn record(&self, incarnation: String) -> BoxFuture<'static, Result<Option<Bytes>, String>> {
        let node = self.node.upgrade();
        async move {
            let node = node.ok_or("the node is stopping")?;
            node.record_for_others(&incarnation).await
        }
        .boxed()
    }

    fn last_downloads(&self, package: PackageId) -> BoxFuture<'static, Option<LastDownloads>> {
        let node = self.node.upgrade();
        async move { node?.own_last_downloads(package).await }.boxed()
    }

    fn new_downloaders(&self) -> BoxFuture<'static, Option<Vec<Bytes>>> {
        let node = self.node.upgrade();
        async move { node?.own_new_downloaders().await }.boxed()
    }

    fn expect_removal(&self, valid_for: Duration) -> bool {
        let node = self.node.upgrade();
        node.is_some_and(|node| node.expect_removal(valid_for))
    }

    fn leave(&self, within: Duration) {
        if let Some(node) = self.node.upgrade() {
            node.leave(within);
        }
    }
}
