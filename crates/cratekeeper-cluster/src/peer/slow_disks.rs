//! Votes and heartbeats between nodes whose disks are slow. Raft answers neither while it saves a vote or deletes entries, but waits for
//! the answers of others only for a fraction of a second.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_wire::pb::peer as pb;
use futures::FutureExt;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest};
use tokio::time::{Instant, timeout};
use tonic::Status;

use super::client::PeerNetwork;
use super::dial::{Purpose, within};
use super::encoding::{vote_reply_from_pb, vote_reply_to_pb, vote_request_to_pb};
use super::host::{PeerHost, stopped};
use super::identity::stamped;
use crate::api::Delay;
use crate::disk_condition::DISK_WAIT_MAX;
use crate::raft_types::convert::vote_to_pb;
use crate::raft_types::{Member, TypeConfig, Vote};

/// Raft answers within this time, unless it waits for the disk.
const RAFT_TIMEOUT: Duration = Duration::from_millis(20);

/// What a voter answers to a candidate that is still saving its own vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EarlyVote {
    Saved,
    /// Its Raft has not answered yet.
    Pending,
    /// It has a higher vote.
    Outvoted,
    /// It refuses for another reason, or does not answer.
    Missing,
}

impl PeerNetwork {
    pub(crate) async fn ask_early(
        &self,
        node: u64,
        at: &Member,
        request: &VoteRequest<TypeConfig>,
        deadline: Instant,
    ) -> EarlyVote {
        let Ok((mut client, stamp)) = self.client(node, at, Purpose::Control) else {
            return EarlyVote::Missing;
        };
        let message = pb::VoteRequest { early: true, ..vote_request_to_pb(request, false) };
        let Ok(reply) = within(deadline, client.vote(stamped(&stamp, message))).await else {
            return EarlyVote::Missing;
        };

        match vote_reply_from_pb(&reply) {
            Ok(answer) if answer.vote_granted => EarlyVote::Saved,
            Ok(answer) if answer.vote > request.vote => EarlyVote::Outvoted,
            _ if reply.pending => EarlyVote::Pending,
            _ => EarlyVote::Missing,
        }
    }

    /// Sends a heartbeat for a leader whose Raft waits for the disk. It restarts the follower's election timer, but promises nothing.
    pub(crate) async fn report_slow_disk(
        &self,
        node: u64,
        at: &Member,
        vote: Vote,
        deadline: Instant,
    ) {
        let Ok((mut client, stamp)) = self.client(node, at, Purpose::Control) else {
            return;
        };
        let heartbeat = pb::AppendRequest {
            vote: Some(vote_to_pb(&vote)),
            without_majority: true,
            waits_for_disk: true,
            ..pb::AppendRequest::default()
        };
        let _ = within(deadline, client.append_entries(stamped(&stamp, heartbeat))).await;
    }
}

impl PeerHost {
    /// Passes the request to Raft, but does not wait for the disk. The candidate asks again.
    pub(super) async fn vote_early(
        &self,
        request: VoteRequest<TypeConfig>,
    ) -> Result<pb::VoteReply, Status> {
        let (joined, vote) = (self.joined()?, request.vote);
        let reply = timeout(RAFT_TIMEOUT, joined.raft.vote(request)).await;
        if joined.newest_vote.agrees_with(vote) {
            self.delays.note(Delay::Election);
        }

        Ok(match reply {
            Ok(reply) => vote_reply_to_pb(&reply.map_err(stopped)?),
            Err(_) => pb::VoteReply {
                vote: joined.newest_vote.get().as_ref().map(vote_to_pb),
                pending: true,
                ..pb::VoteReply::default()
            },
        })
    }

    /// Passes a heartbeat to Raft. The answer only confirms that this node has voted for no later leader, so it need not wait until
    /// Raft has saved its vote for this one.
    pub(super) async fn answer_heartbeat(
        self: &Arc<PeerHost>,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendResult<TypeConfig>, Status> {
        let (vote, previous) = (request.vote, request.prev_log_id);
        let is_empty = request.entries.is_empty();
        let mut appending = self.clone().append(request).boxed();
        if let Ok(result) = timeout(RAFT_TIMEOUT, &mut appending).await {
            return result;
        }
        if !is_empty || !self.joined()?.newest_vote.agrees_with(vote) {
            return appending.await;
        }

        // Raft may still find that an entry is missing.
        tokio::spawn(timeout(DISK_WAIT_MAX, appending));
        Ok(Ok(previous))
    }

    async fn append(
        self: Arc<PeerHost>,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendResult<TypeConfig>, Status> {
        let joined = self.joined()?;
        let previous = request.prev_log_id;
        let result = joined.raft.append_entries(request).await.map_err(stopped)?;

        // A heartbeat names the last entry that this node has acknowledged to the leader. Raft assumes that it is still here.
        if let (Err(AppendError::Conflict { .. }), Some(entry)) = (&result, previous) {
            joined.requests.lacks(entry);
            return Err(stopped("it lacks entries that it has acknowledged"));
        }
        Ok(result)
    }
}
