//! Forwards requests that only the leader can answer. There is at most one hop, and the network layer never sends a request twice.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Actor, Login, RequestId, SessionId, TokenId};
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::{
    DecodeError, decode_command, decode_rejection, decode_typed_event, encode_actor,
    encode_command, encode_rejection, encode_typed_event,
};
use tokio::time::Instant;
use tonic::{Code, Status};

use super::client::{PeerNetwork, stamped};
use super::dial::{Purpose, describe, never_sent, within};
use super::host::{CallError, Change, Confirmation, LeaderSighting, NoQuorum, ReadIndex};
use super::trace;
use crate::disk_condition::DiskCondition;
use crate::log_index::LogIndex;
use crate::raft_types::Member;
use crate::raft_types::convert::{member_from_pb, member_to_pb};
use crate::{
    ClusterStatus, CommandOutcome, ExecuteError, MemberRole, MemberStatus, MembershipError, Request,
};

/// Extra time for the reply to arrive, because the leader may answer right at its deadline.
const REPLY_GRACE: Duration = Duration::from_millis(100);
/// Sent as a fault, because older releases would retry after an unknown outcome.
const DEFECT: &str = "the entry cannot be applied";
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// Each node asks its leader more often than this, even if no answer arrives.
const ASKED_EVERY: Duration = Duration::from_secs(4);
/// A single question may be lost with a connection.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(2);

/// The record of a node, as another node finds it in its tarball store.
pub(crate) struct StoredRecord(pub(crate) Option<Bytes>);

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
        self.executed(node, within(deadline + REPLY_GRACE, sent).await)
    }

    /// Like `execute`, for a node that may run a release without streams of commands.
    pub(crate) async fn execute_alone(
        &self,
        node: u64,
        at: &Member,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Result<CommandOutcome, CallError<ExecuteError>> {
        let Ok((mut client, stamp)) = self.client(node, at, Purpose::Commands) else {
            return Err(CallError::NotLeader(None));
        };
        let mut call = stamped(&stamp, request_to_pb(request, since, deadline));
        trace::put(&mut trace::MetadataInjector(call.metadata_mut()));
        let sent = client.execute(call);
        self.executed(node, within(deadline + REPLY_GRACE, sent).await)
    }

    fn executed(
        &self,
        node: u64,
        reply: Result<pb::ExecuteReply, Status>,
    ) -> Result<CommandOutcome, CallError<ExecuteError>> {
        match reply {
            Ok(reply) => execute_reply_from_pb(reply),
            Err(status) if self.cannot_have_started(node, &status) => {
                Err(CallError::NotLeader(None))
            }
            Err(_) => Err(ExecuteError::OutcomeUnknown.into()),
        }
    }

    /// Asks the leader what this node must apply to see everything that any node has acknowledged before.
    pub(crate) async fn read_index(
        &self,
        node: u64,
        at: &Member,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<ReadIndex, CallError<NoQuorum>> {
        use pb::read_index_reply::Outcome;
        let reply = self.ask(node, at, confirmation, deadline).await?;
        match reply.outcome {
            Some(Outcome::Index(index)) => {
                Ok(ReadIndex { index: LogIndex(index), has_lease: reply.awaited.unwrap_or(true) })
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
        let asked = self.ask(node, at, Confirmation::Now, deadline).await;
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
            term: reply.term,
        })
    }

    async fn ask(
        &self,
        node: u64,
        at: &Member,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Result<pb::ReadIndexReply, NoQuorum> {
        let client = self.client(node, at, Purpose::Commands);
        let (mut client, stamp) = client.map_err(|_| NoQuorum)?;
        let question = pb::ReadIndexRequest {
            remaining_ms: remaining_ms(deadline),
            with_heartbeat: confirmation == Confirmation::WithHeartbeat,
            await_me: confirmation == Confirmation::WithLease,
        };
        let mut call = stamped(&stamp, question);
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
        let question = pb::StatusRequest { remaining_ms: remaining_ms(deadline) };
        let call = client.status(stamped(&stamp, question));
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
                let wish = pb::RemoveRequest { node, remaining_ms, by };
                within(deadline + REPLY_GRACE, client.remove(stamped(&stamp, wish))).await
            }
            Change::HandOver(to) => {
                let wish = pb::HandOverRequest { to, remaining_ms, by };
                within(deadline + REPLY_GRACE, client.hand_over(stamped(&stamp, wish))).await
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
        let wish = pb::LeaveRequest { within_ms: remaining_ms(deadline), only_announces: false };
        let answer_by = deadline.min(Instant::now() + LEAVE_TIMEOUT);
        if let Err(status) = within(answer_by, client.leave(stamped(&stamp, wish))).await {
            tracing::info!(
                node,
                cause = describe(&status),
                "the node to be removed did not respond"
            );
        }
    }

    /// Returns the record of this node from the tarball store of `node`. `None` means that `node` runs a release that cannot answer.
    /// The error describes what failed.
    pub(crate) async fn read_record(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Result<Option<StoredRecord>, String> {
        let client = self.client(node, at, Purpose::Commands);
        let (mut client, stamp) = client.map_err(|status| describe(&status))?;
        let call = client.read_record(stamped(&stamp, pb::ReadRecordRequest {}));
        match within(deadline, call).await {
            Ok(reply) => Ok(Some(StoredRecord(reply.record))),
            Err(status) if status.code() == Code::Unimplemented => Ok(None),
            Err(status) => Err(describe(&status)),
        }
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

    /// Remembers when a node has left questions without an answer.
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

    /// True if the node has answered no question for seconds.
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

/// The message contains the time left, because the clocks of two machines may differ.
pub(super) fn deadline(remaining_ms: u64) -> Instant {
    Instant::now() + Duration::from_millis(remaining_ms.min(600_000))
}

fn remaining_ms(deadline: Instant) -> u64 {
    let remaining = deadline.saturating_duration_since(Instant::now());
    u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX)
}

fn not_leader<E>(other: pb::NotLeader) -> CallError<E> {
    CallError::NotLeader(other.leader.as_ref().map(member_from_pb))
}

fn not_leader_to_pb(leader: Option<(u64, Member)>) -> pb::NotLeader {
    pb::NotLeader { leader: leader.map(|(node, member)| member_to_pb(node, &member)) }
}

fn request_to_pb(request: &Request, since: u64, deadline: Instant) -> pb::ExecuteRequest {
    let actor = &request.actor;
    pb::ExecuteRequest {
        command: encode_command(&request.command),
        request: Bytes::copy_from_slice(&request.request.0),
        login: actor.login.as_ref().map(Login::to_string),
        token: actor.token.as_ref().map(TokenId::to_string),
        remaining_ms: remaining_ms(deadline),
        since: Some(since),
        session: actor.session.as_ref().map(SessionId::to_string),
    }
}

pub(super) fn request_from_pb(message: pb::ExecuteRequest) -> Result<Request, DecodeError> {
    let request = message.request.as_ref().try_into();
    let login = message.login.as_deref().map(Login::parse).transpose();
    let token = message.token.as_deref().map(TokenId::parse).transpose();
    let session = message.session.as_deref().map(SessionId::parse).transpose();
    Ok(Request {
        actor: Actor {
            login: login.map_err(|_| DecodeError::Field("login"))?,
            token: token.map_err(|_| DecodeError::Field("token"))?,
            session: session.map_err(|_| DecodeError::Field("session"))?,
        },
        request: RequestId(request.map_err(|_| DecodeError::Field("request"))?),
        command: decode_command(&message.command)?,
    })
}

pub(super) fn execute_reply_to_pb(
    outcome: Result<CommandOutcome, CallError<ExecuteError>>,
) -> pb::ExecuteReply {
    use pb::execute_reply::Outcome;
    let nothing = pb::Nothing {};
    let outcome = match outcome {
        Ok(executed) => Outcome::Executed(pb::Executed {
            sequence: executed.sequence,
            events: executed.events.iter().map(encode_typed_event).collect(),
        }),
        Err(CallError::NotLeader(leader)) => Outcome::NotLeader(not_leader_to_pb(leader)),
        Err(CallError::Failed(error)) => match error {
            ExecuteError::Rejected(rejection) => Outcome::Rejected(encode_rejection(&rejection)),
            ExecuteError::NoLeader | ExecuteError::Delayed(_) => Outcome::NoLeader(nothing),
            ExecuteError::Busy => Outcome::Busy(nothing),
            ExecuteError::Defect => Outcome::Fault(DEFECT.to_owned()),
            ExecuteError::OutcomeUnknown => Outcome::Unknown(nothing),
            ExecuteError::Stopping => Outcome::Stopping(nothing),
            ExecuteError::DiskFull => Outcome::DiskFull(nothing),
            ExecuteError::Storage(source) => {
                tracing::error!(error = %source, "a forwarded command failed with a storage error");
                Outcome::Fault(source.to_string())
            }
        },
    };
    pb::ExecuteReply { outcome: Some(outcome) }
}

fn execute_reply_from_pb(
    reply: pb::ExecuteReply,
) -> Result<CommandOutcome, CallError<ExecuteError>> {
    use pb::execute_reply::Outcome;
    let error = match reply.outcome {
        Some(Outcome::Executed(executed)) => {
            let events = executed.events.iter().map(|event| decode_typed_event(event));
            return match events.collect() {
                Ok(events) => Ok(CommandOutcome { sequence: executed.sequence, events }),
                // The change is stored, but a newer release decided something that this one cannot read.
                Err(_) => Err(ExecuteError::OutcomeUnknown.into()),
            };
        }
        Some(Outcome::Rejected(rejected)) => match decode_rejection(rejected) {
            Ok(rejection) => ExecuteError::Rejected(rejection),
            Err(error) => ExecuteError::Storage(error.into()),
        },
        Some(Outcome::NotLeader(leader)) => return Err(not_leader(leader)),
        Some(Outcome::NoLeader(_)) => ExecuteError::NoLeader,
        Some(Outcome::Busy(_)) => ExecuteError::Busy,
        Some(Outcome::Stopping(_)) => ExecuteError::Stopping,
        Some(Outcome::DiskFull(_)) => ExecuteError::DiskFull,
        Some(Outcome::Fault(fault)) if fault == DEFECT => ExecuteError::Defect,
        Some(Outcome::Fault(fault)) => ExecuteError::Storage(fault.into()),
        Some(Outcome::Unknown(_)) | None => ExecuteError::OutcomeUnknown,
    };
    Err(error.into())
}

pub(super) fn read_index_reply_to_pb(
    outcome: Result<ReadIndex, CallError<NoQuorum>>,
) -> pb::ReadIndexReply {
    use pb::read_index_reply::Outcome;
    let awaited = outcome.as_ref().ok().map(|answer| answer.has_lease);
    let outcome = match outcome {
        Ok(answer) => Outcome::Index(answer.index.0),
        Err(CallError::NotLeader(leader)) => Outcome::NotLeader(not_leader_to_pb(leader)),
        Err(CallError::Failed(NoQuorum)) => Outcome::NoLeader(pb::Nothing {}),
    };
    pb::ReadIndexReply { outcome: Some(outcome), awaited, heard_ms_ago: None, term: None }
}

pub(super) fn change_reply_to_pb(
    outcome: Result<u64, CallError<MembershipError>>,
) -> pb::ChangeReply {
    use pb::change_reply::Outcome;
    let outcome = match outcome {
        Ok(node) => Outcome::Done(node),
        Err(CallError::NotLeader(leader)) => Outcome::NotLeader(not_leader_to_pb(leader)),
        Err(CallError::Failed(MembershipError::Refused(why))) => Outcome::Refused(why),
        Err(CallError::Failed(MembershipError::Rejected(rejection))) => {
            Outcome::Rejected(encode_rejection(&rejection))
        }
        Err(CallError::Failed(MembershipError::NoLeader)) => Outcome::NoLeader(pb::Nothing {}),
        Err(CallError::Failed(MembershipError::Unfinished)) => Outcome::Unfinished(pb::Nothing {}),
    };
    pb::ChangeReply { outcome: Some(outcome) }
}

pub(super) fn status_to_pb(status: ClusterStatus) -> pb::StatusReply {
    let member = |member: MemberStatus| pb::MemberStatus {
        node: member.node,
        name: member.name,
        address: member.address,
        voter: member.role == MemberRole::Voter,
        leader: member.leader,
        sequence: member.sequence,
        lag_entries: member.lag_entries,
        ready: member.ready,
        reader: member.role == MemberRole::Reader,
        draining: member.draining,
        release: member.release,
        feature_level_max: member.feature_level_max,
        free_disk_bytes: member.free_disk_bytes,
        disk: member.disk as u32,
        certificate_expires_at_ms: member.certificate_expires_at_ms,
    };
    pb::StatusReply {
        cluster: status.cluster,
        history: status.history,
        node: status.node,
        leader: status.leader,
        term: status.term,
        sequence: status.sequence,
        chain: status.chain,
        feature_level: status.feature_level,
        last_log: status.last_log,
        applied: status.applied,
        snapshot: status.snapshot,
        purged: status.purged,
        members: status.members.into_iter().map(member).collect(),
    }
}

fn status_from_pb(status: pb::StatusReply, this_node: u64) -> ClusterStatus {
    let member = |member: pb::MemberStatus| MemberStatus {
        role: match member {
            pb::MemberStatus { voter: true, .. } => MemberRole::Voter,
            pb::MemberStatus { reader: true, .. } => MemberRole::Reader,
            _ => MemberRole::Learner,
        },
        this_node: member.node == this_node,
        node: member.node,
        name: member.name,
        address: member.address,
        leader: member.leader,
        sequence: member.sequence,
        lag_entries: member.lag_entries,
        ready: member.ready,
        draining: member.draining,
        release: member.release,
        feature_level_max: member.feature_level_max,
        free_disk_bytes: member.free_disk_bytes,
        disk: DiskCondition::from_number(member.disk),
        certificate_expires_at_ms: member.certificate_expires_at_ms,
    };
    ClusterStatus {
        cluster: status.cluster,
        history: status.history,
        node: status.node,
        leader: status.leader,
        term: status.term,
        sequence: status.sequence,
        chain: status.chain,
        feature_level: status.feature_level,
        last_log: status.last_log,
        applied: status.applied,
        snapshot: status.snapshot,
        purged: status.purged,
        members: status.members.into_iter().map(member).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cratekeeper_domain::{AccountCommand, AccountEvent, Rejection, RejectionKind};

    #[test]
    fn a_forwarded_request_arrives_unchanged() {
        let request = Request {
            actor: Actor {
                login: Some(Login::parse("alice").unwrap()),
                token: None,
                session: Some(SessionId::from_random([7; 8])),
            },
            request: RequestId([7; 16]),
            command: AccountCommand::DisableAccount { login: Login::parse("bob").unwrap() }.into(),
        };
        let message = request_to_pb(&request, 7, Instant::now() + Duration::from_secs(2));
        assert!((1..=2000).contains(&message.remaining_ms));
        assert_eq!(message.since, Some(7));
        let arrived = request_from_pb(message).unwrap();
        assert_eq!(format!("{arrived:?}"), format!("{request:?}"));
        assert!(request_from_pb(pb::ExecuteRequest::default()).is_err());
    }

    #[test]
    fn every_outcome_of_a_forwarded_request_arrives_unchanged() {
        let executed =
            CommandOutcome { sequence: 12, events: vec![AccountEvent::AccountDisabled.into()] };
        let reply = execute_reply_to_pb(Ok(executed.clone()));
        assert_eq!(execute_reply_from_pb(reply).unwrap(), executed);

        let member = Member {
            address: "b:8081".into(),
            incarnation: "i".into(),
            name: "b".into(),
            role: crate::NodeRole::Voter,
        };
        let rejection = Rejection::new(RejectionKind::Forbidden, "no");
        let failures = [
            CallError::NotLeader(None),
            CallError::NotLeader(Some((2, member))),
            CallError::Failed(ExecuteError::Rejected(rejection)),
            CallError::Failed(ExecuteError::NoLeader),
            CallError::Failed(ExecuteError::Busy),
            CallError::Failed(ExecuteError::Defect),
            CallError::Failed(ExecuteError::OutcomeUnknown),
            CallError::Failed(ExecuteError::Stopping),
            CallError::Failed(ExecuteError::DiskFull),
            CallError::Failed(ExecuteError::Storage("disk".into())),
        ];
        for failure in failures {
            let sent = format!("{failure:?}");
            let arrived = execute_reply_from_pb(execute_reply_to_pb(Err(failure))).unwrap_err();
            assert_eq!(format!("{arrived:?}"), sent);
        }
        // An outcome that only a newer release knows is not reported as a definite failure.
        let unknown = execute_reply_from_pb(pb::ExecuteReply::default()).unwrap_err();
        assert!(matches!(unknown, CallError::Failed(ExecuteError::OutcomeUnknown)));
    }
}
