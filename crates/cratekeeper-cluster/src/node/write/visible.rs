//! The leader grants read leases, and waits for their holders before it acknowledges a change; see `peer/peers.rs`.

use std::time::Duration;

use cratekeeper_domain::{Command, UpstreamCommand};
use cratekeeper_state::LogIndex;
use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;
use tracing::Instrument;

use crate::api::{ExecuteError, Request};
use crate::node::{JoinedNode, Node};
use crate::peer::{CallError, Confirmation, NoQuorum, ReadIndex};

/// The leader names a read index after it has applied it, so that a follower can tell whether only its own disk is slow. But the reads
/// of followers must not depend on the leader's disk, so it waits only this long.
pub(crate) const LEADER_APPLY_TIMEOUT: Duration = Duration::from_secs(1);

impl Node {
    /// Waits until all lease holders have everything that is applied here. Fails if this node does not lead.
    pub(crate) async fn wait_applied_visible(&self, deadline: Instant) -> Result<(), ExecuteError> {
        let member = self.member().ok_or(ExecuteError::NoLeader)?;
        member.wait_visible_up_to(self.state().applied(), deadline).await
    }
}

impl JoinedNode {
    /// Waits until every node has applied the log up to `index`, or has lost its read lease. Only the current leader can know that. So this
    /// fails if another one leads by then, and the request is retried there.
    pub(crate) async fn wait_visible(
        &self,
        request: &Request,
        index: LogIndex,
        deadline: Instant,
    ) -> Result<(), ExecuteError> {
        if can_lag(&request.command) {
            return Ok(());
        }
        self.wait_visible_up_to(index, deadline).await
    }

    async fn wait_visible_up_to(
        &self,
        index: LogIndex,
        deadline: Instant,
    ) -> Result<(), ExecuteError> {
        match self.quorum_age() {
            Some(age) if !self.peers.is_quorum_overdue(age) => self.begin_term(age),
            _ => self.confirm_term(deadline).await?,
        }
        self.peers
            .wait_for_lease_holders(index, || self.confirm_term(deadline))
            .instrument(tracing::info_span!("wait until applied everywhere"))
            .await
    }

    /// Confirms that this node still leads. While it had no quorum, nodes may have served reads without a lease. If so, writes wait for all of
    /// them again.
    async fn confirm_term(&self, deadline: Instant) -> Result<(), ExecuteError> {
        self.confirm(deadline).await.map_err(|_| ExecuteError::OutcomeUnknown)?;
        self.begin_term(Duration::ZERO);
        Ok(())
    }

    /// Returns a read index for `node`. Its lease is granted first, so each write is either covered by the index or waits for `node`.
    pub(crate) async fn read_index_of(
        &self,
        node: u64,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<ReadIndex, CallError<NoQuorum>> {
        if !self.raft.is_leader() {
            return Err(CallError::NotLeader(self.leader()));
        }
        // Replication to a node ends before its removal is committed. With a read index, it would take the removal for failed, and serve again.
        if !self.has(node) {
            return Err(NoQuorum.into());
        }

        let term = self.raft.metrics().borrow_watched().current_term;
        if confirmation == Confirmation::WithLease {
            self.peers.grant_lease(node);
        }
        let index = self.read_index(confirmation, Some(LEADER_APPLY_TIMEOUT), deadline).await?;
        // The node may have become late in the meantime.
        let has_lease = self.peers.renews_lease(node, term);
        Ok(ReadIndex { index, has_lease })
    }

    /// See `Peers::begin_term`. `age`: time since this leader had contact with a quorum.
    pub(crate) fn begin_term(&self, age: Duration) {
        let term = self.raft.metrics().borrow_watched().current_term;
        let now = Instant::now();
        let heard = now.checked_sub(age).unwrap_or(now);
        self.peers.begin_term(term, heard, || {
            let members = self.members().into_iter().map(|(node, _)| node);
            members.filter(|node| *node != self.identity.node).collect()
        });
    }
}

/// Returns whether other nodes may show a change later. They may if a mirror has read it from its upstream: a client that has seen it sends
/// the position of its file, so it gets no older one.
fn can_lag(command: &Command) -> bool {
    matches!(
        command,
        Command::Upstream(
            UpstreamCommand::RecordIndex { .. } | UpstreamCommand::RecordLicense { .. }
        ) | Command::Use(_)
    )
}
