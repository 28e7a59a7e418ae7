//! Forwards requests that only the leader can answer. There is at most one hop, and the network layer never sends a request twice.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::Actor;
use cratekeeper_state::LogIndex;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::{decode_rejection, encode_actor};
use tokio::time::Instant;
use tonic::{Code, Response, Status};

use super::client::PeerNetwork;
use super::commands::CommandStream;
use super::dial::{Purpose, describe, never_sent, within};
use super::forward_encoding::{
    execute_reply_from_pb, not_leader, remaining_ms, request_to_pb, status_from_pb,
};
use super::host::{CallError, Change, Confirmation, LeaderSighting, NoQuorum, ReadIndex};
use super::identity::stamped;
use super::trace;
use crate::cookie_key::CookieKey;
use crate::raft_types::Member;
use crate::raft_types::convert::member_from_pb;
use crate::{ClusterStatus, CommandOutcome, ExecuteError, MembershipError, Request};

/// Extra time for the reply to arrive, because the leader may answer right at its deadline.
const REPLY_GRACE: Duration = Duration::from_millis(100);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// Each node asks its leader more often than this, even if no answer arrives.
const ASKED_EVERY: Duration = Duration::from_secs(4);
/// A single request may be lost with a connection.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(2);

impl PeerNetwork {
    /// Asks `node` to execute a request. `NotLeader(None)` means that nothing was done, for example because `node` could not be reached.
    pub(crate) async fn execute(
        &self,
        node: u64,
        at: &Member,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Result<CommandOutcome, CallError<ExecuteError>> {
        let sent = self.send_command(node, at, request_to_pb(request, since, deadline));
        match within(deadline + REPLY_GRACE, sent).await {
            Ok(reply) => execute_reply_from_pb(reply),
            Err(status) if self.cannot_have_started(node, &status) => {
                Err(CallError::NotLeader(None))
            }
            Err(_) => Err(ExecuteError::OutcomeUnknown.into()),
        }
    }

    /// Sends a command through the stream to `node`, which opens if there is none.
    async fn send_command(
        &self,
        node: u64,
        at: &Member,
        request: pb::ExecuteRequest,
    ) -> Result<Response<pb::ExecuteReply>, Status> {
        let answer = self.command_stream(node, at)?.send(request)?;
        match answer.await {
            Ok(answer) => answer.map(Response::new),
            Err(_) => Err(Status::unknown("the stream of commands has ended")),
        }
    }

    fn command_stream(&self, node: u64, at: &Member) -> Result<Arc<CommandStream>, Status> {
        let mut current = self.commands.lock();
        if let Some(stream) = &*current
            && stream.leads_to(node, at)
        {
            return Ok(stream.clone());
        }

        let trust = self.dialer.trust();
        let (client, stamp) = self.client(node, at, Purpose::Commands)?;
        let stream = Arc::new(CommandStream::new(node, at.clone(), trust, client, &stamp));
        // The stream before it ends when all of its commands are answered.
        *current = Some(stream.clone());
        Ok(stream)
    }

    /// Asks the leader what this node must apply to see everything that any node has acknowledged before. Also adopts its cookie key.
    pub(crate) async fn read_index(
        &self,
        node: u64,
        at: &Member,
        confirmation: Confirmation,
        cookie_key: &CookieKey,
        deadline: Instant,
    ) -> Result<ReadIndex, CallError<NoQuorum>> {
        use pb::read_index_reply::Outcome;
        let reply = self.call_read_index(node, at, confirmation, deadline).await?;
        match reply.outcome {
            Some(Outcome::Index(index)) => {
                cookie_key.adopt(&reply.cookie_key);
                Ok(ReadIndex { index: LogIndex(index), has_lease: reply.awaited == Some(true) })
            }
            Some(Outcome::NotLeader(leader)) => Err(not_leader(leader)),
            Some(Outcome::NoLeader(_)) | None => Err(NoQuorum.into()),
        }
    }

    /// Asks a member who leads. Returns `None` if it does not answer.
    pub(crate) async fn leader_of(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Option<LeaderSighting> {
        use pb::read_index_reply::Outcome;
        let asked = self.call_read_index(node, at, Confirmation::Now, deadline).await;
        let reply = asked.ok()?;
        let (leader, heard_ms_ago) = match reply.outcome {
            Some(Outcome::Index(_)) => (Some((node, at.clone())), Some(0)),
            Some(Outcome::NotLeader(other)) => {
                let leader = other.leader.as_ref().map(member_from_pb);
                (leader, reply.heard_ms_ago)
            }
            Some(Outcome::NoLeader(_)) | None => (None, None),
        };
        Some(LeaderSighting {
            leader,
            heard: heard_ms_ago.map(Duration::from_millis),
            term: reply.term.unwrap_or_default(),
        })
    }

    async fn call_read_index(
        &self,
        node: u64,
        at: &Member,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<pb::ReadIndexReply, NoQuorum> {
        let client = self.client(node, at, Purpose::Commands);
        let (mut client, stamp) = client.map_err(|_| NoQuorum)?;
        let request = pb::ReadIndexRequest {
            remaining_ms: remaining_ms(deadline),
            with_heartbeat: confirmation == Confirmation::WithHeartbeat,
            await_me: confirmation == Confirmation::WithLease,
        };
        let mut call = stamped(&stamp, request);
        trace::put(&mut trace::MetadataInjector(call.metadata_mut()));
        let reply = within(deadline + REPLY_GRACE, client.read_index(call)).await;
        // A timeout that this node notices much too late only shows that it was paused.
        if reply.is_ok() || Instant::now() <= deadline + 5 * REPLY_GRACE {
            self.note_answer(node, reply.is_ok());
        }
        reply.map_err(|status| {
            self.cannot_have_started(node, &status);
            NoQuorum
        })
    }

    /// Returns the cluster as `node` sees it. The error describes what failed.
    pub(crate) async fn status(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Result<ClusterStatus, String> {
        let client = self.client(node, at, Purpose::Commands);
        let (mut client, stamp) = client.map_err(|status| describe(&status))?;
        let request = pb::StatusRequest { remaining_ms: remaining_ms(deadline) };
        let call = client.status(stamped(&stamp, request));
        match within(deadline + REPLY_GRACE, call).await {
            Ok(reply) => Ok(status_from_pb(reply, self.identity.node)),
            Err(status) => {
                self.note_refusal(&status);
                Err(describe(&status))
            }
        }
    }

    /// Asks the leader to make a change for `by`. Returns the removed node or the new leader.
    pub(crate) async fn change(
        &self,
        leader: u64,
        at: &Member,
        change: Change,
        by: &Actor,
        deadline: Instant,
    ) -> Result<u64, CallError<MembershipError>> {
        let Ok((mut client, stamp)) = self.client(leader, at, Purpose::Commands) else {
            return Err(CallError::NotLeader(None));
        };
        let remaining_ms = remaining_ms(deadline);
        let by = Some(encode_actor(by));
        let reply = match change {
            Change::Remove(node) => {
                let request = pb::RemoveRequest { node, remaining_ms, by };
                within(deadline + REPLY_GRACE, client.remove(stamped(&stamp, request))).await
            }
            Change::HandOver(to) => {
                let request = pb::HandOverRequest { to, remaining_ms, by };
                within(deadline + REPLY_GRACE, client.hand_over(stamped(&stamp, request))).await
            }
        };
        self.changed(leader, reply)
    }

    /// Announces to a member that it will be removed. The announcement expires after `valid_for`. Returns true if the member answers before
    /// `deadline` that clients may still need it.
    pub(crate) async fn announce_removal(
        &self,
        node: u64,
        at: &Member,
        valid_for: Duration,
        deadline: Instant,
    ) -> bool {
        let Ok((mut client, stamp)) = self.client(node, at, Purpose::Commands) else {
            return false;
        };
        let announcement = pb::LeaveRequest {
            within_ms: remaining_ms(Instant::now() + valid_for),
            only_announces: true,
        };
        let reply = within(deadline, client.leave(stamped(&stamp, announcement))).await;
        reply.is_ok_and(|reply| reply.has_clients)
    }

    /// Notifies a member that it will be removed before `deadline`. The member may be gone for good, so no answer is needed.
    pub(crate) async fn leave(&self, node: u64, at: &Member, deadline: Instant) {
        let Ok((mut client, stamp)) = self.client(node, at, Purpose::Commands) else {
            return;
        };
        let request = pb::LeaveRequest { within_ms: remaining_ms(deadline), only_announces: false };
        let answer_by = deadline.min(Instant::now() + LEAVE_TIMEOUT);
        if let Err(status) = within(answer_by, client.leave(stamped(&stamp, request))).await {
            tracing::info!(
                node,
                cause = describe(&status),
                "the node to be removed did not respond"
            );
        }
    }

    /// Returns the record of this node from the tarball store of `node`. The error describes what failed.
    pub(crate) async fn read_record(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Result<Option<Bytes>, String> {
        let client = self.client(node, at, Purpose::Commands);
        let (mut client, stamp) = client.map_err(|status| describe(&status))?;
        let call = client.read_record(stamped(&stamp, pb::ReadRecordRequest {}));
        within(deadline, call).await.map(|reply| reply.record).map_err(|status| describe(&status))
    }

    fn changed(
        &self,
        leader: u64,
        reply: Result<pb::ChangeReply, Status>,
    ) -> Result<u64, CallError<MembershipError>> {
        use pb::change_reply::Outcome;
        match reply.map(|reply| reply.outcome) {
            Ok(Some(Outcome::Done(node))) => Ok(node),
            Ok(Some(Outcome::Refused(why))) => Err(MembershipError::Refused(why).into()),
            Ok(Some(Outcome::Rejected(rejected))) => Err(match decode_rejection(rejected) {
                Ok(rejection) => MembershipError::Rejected(rejection),
                Err(error) => MembershipError::Refused(error.to_string()),
            }
            .into()),
            Ok(Some(Outcome::NotLeader(leader))) => Err(not_leader(leader)),
            Ok(Some(Outcome::NoLeader(_))) => Err(MembershipError::NoLeader.into()),
            Ok(Some(Outcome::Unfinished(_)) | None) => Err(MembershipError::Unfinished.into()),
            Err(status) if self.cannot_have_started(leader, &status) => {
                Err(CallError::NotLeader(None))
            }
            Err(_) => Err(MembershipError::Unfinished.into()),
        }
    }

    /// True if the other node cannot have started to execute the request.
    fn cannot_have_started(&self, node: u64, status: &Status) -> bool {
        self.note_refusal(status);
        tracing::debug!(node, cause = describe(status), "a call to the leader failed");
        never_sent(status)
            || matches!(
                status.code(),
                // The latter is for an invalid address.
                Code::FailedPrecondition | Code::InvalidArgument
            )
    }

    /// Remembers when a node has left requests without an answer.
    fn note_answer(&self, node: u64, is_answered: bool) {
        let mut unanswered = self.unanswered.lock();
        if is_answered {
            unanswered.remove(&node);
            return;
        }
        let now = Instant::now();
        let (first, last) = unanswered.entry(node).or_insert((now, now));
        // No one has asked for a while, perhaps because the node did not lead.
        if now.duration_since(*last) > ASKED_EVERY {
            *first = now;
        }
        *last = now;
    }

    /// True if the node has answered no request for seconds.
    pub(crate) fn is_unreachable(&self, node: u64) -> bool {
        let unanswered = self.unanswered.lock().get(&node).copied();
        unanswered.is_some_and(|(first, last)| {
            last.duration_since(first) >= UNREACHABLE_AFTER && last.elapsed() <= ASKED_EVERY
        })
    }

    /// True if a member has reported that this node is no longer a member. Only a member that knows of the removal reports this.
    pub(crate) fn is_refused(&self) -> bool {
        self.refused.load(Ordering::Acquire)
    }
}
