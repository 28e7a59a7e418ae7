//! For which nodes the leader waits before it acknowledges a change; see `Peers`.

use std::time::Duration;

use cratekeeper_domain::{Command, UpstreamCommand};
use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;
use tracing::Instrument;

use crate::api::{ExecuteError, Request};
use crate::node::{JoinedNode, Node};
use crate::peer::{CallError, Confirmation, NoQuorum, ReadIndex};

/// The leader names a read index after it has applied it, so that a follower can tell whether only its own disk is slow. But the reads
/// of followers must not depend on the leader's disk, so it waits only this long.
pub(super) const LEADER_APPLY_TIMEOUT: Duration = Duration::from_secs(1);

impl Node {
    /// Waits until other nodes show everything that is applied here. Fails if this node does not lead.
    pub(crate) async fn show_applied(&self, deadline: Instant) -> Result<(), ExecuteError> {
        let member = self.member().ok_or(ExecuteError::NoLeader)?;
        member.show_up_to(self.state().applied(), deadline).await
    }
}

impl JoinedNode {
    /// Waits until every node that may answer clients alone has applied the log up to `index`. A node that takes too long must not answer
    /// alone, and only the current leader can make sure of that. So this fails if another one leads by then: the request is then retried
    /// there. Does not wait if other nodes may show the change later.
    pub(crate) async fn show_everywhere(
        &self,
        request: &Request,
        index: u64,
        deadline: Instant,
    ) -> Result<(), ExecuteError> {
        if can_lag(&request.command) {
            return Ok(());
        }
        self.show_up_to(index, deadline).await
    }

    async fn show_up_to(&self, index: u64, deadline: Instant) -> Result<(), ExecuteError> {
        match self.quorum_age() {
            Some(age) if !self.peers.is_gap(age) => self.begin_term(age),
            _ => self.confirm_term(deadline).await?,
        }
        self.peers
            .wait_shown(index, || self.confirm_term(deadline))
            .instrument(tracing::info_span!("wait until applied everywhere"))
            .await
    }

    /// Confirms that this node still leads. While it had no majority, other nodes may have continued alone. If so, writes wait for all of
    /// them again.
    async fn confirm_term(&self, deadline: Instant) -> Result<(), ExecuteError> {
        self.confirm(deadline).await.map_err(|_| ExecuteError::OutcomeUnknown)?;
        self.begin_term(Duration::ZERO);
        Ok(())
    }

    /// Answers what `node` must have applied. With `Confirmation::Awaited`, everything that is acknowledged from now on waits for it.
    pub(crate) async fn read_index_of(
        &self,
        node: u64,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<ReadIndex, CallError<NoQuorum>> {
        if !self.raft.is_leader() {
            return Err(CallError::NotLeader(self.leader()));
        }
        let term = self.raft.metrics().borrow_watched().current_term;
        if confirmation == Confirmation::Awaited {
            self.peers.count(node);
        }
        let index = self.read_index(confirmation, Some(LEADER_APPLY_TIMEOUT), deadline).await?;
        // In this order, no write can be acknowledged in between without `node`.
        let awaited = self.peers.awaits(node, term);
        Ok(ReadIndex { index, awaited })
    }

    /// See `Peers::begin_term`. `age`: time since this leader had contact with a majority.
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
