//! Converts forwarded requests and their replies to and from messages on the wire.

use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Actor, Login, RequestId, SessionId, TokenId};
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::{
    DecodeError, decode_command, decode_rejection, decode_typed_event, encode_command,
    encode_rejection, encode_typed_event,
};
use tokio::time::Instant;

use super::host::{CallError, NoQuorum, ReadIndex};
use crate::cookie_key::CookieKey;
use crate::disk_condition::DiskCondition;
use crate::raft_types::Member;
use crate::raft_types::convert::{member_from_pb, member_to_pb};
use crate::{
    ClusterStatus, CommandOutcome, ExecuteError, MemberRole, MemberStatus, MembershipError, Request,
};

/// Sent as a fault, because the sender would retry after an unknown outcome.
const DEFECT: &str = "the entry cannot be applied";

/// The message contains the time left, because the clocks of two machines may differ.
pub(super) fn deadline(remaining_ms: u64) -> Instant {
    Instant::now() + Duration::from_millis(remaining_ms.min(600_000))
}

pub(super) fn remaining_ms(deadline: Instant) -> u64 {
    let remaining = deadline.saturating_duration_since(Instant::now());
    u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX)
}

pub(super) fn not_leader<E>(other: pb::NotLeader) -> CallError<E> {
    CallError::NotLeader(other.leader.as_ref().map(member_from_pb))
}

fn not_leader_to_pb(leader: Option<(u64, Member)>) -> pb::NotLeader {
    pb::NotLeader { leader: leader.map(|(node, member)| member_to_pb(node, &member)) }
}

pub(super) fn request_to_pb(
    request: &Request,
    since: u64,
    deadline: Instant,
) -> pb::ExecuteRequest {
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
                tracing::error!(target: "cratekeeper_cluster::peer::forward", error = %source, "a forwarded command failed with a storage error");
                Outcome::Fault(source.to_string())
            }
        },
    };
    pb::ExecuteReply { outcome: Some(outcome) }
}

pub(super) fn execute_reply_from_pb(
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
    key: &CookieKey,
) -> pb::ReadIndexReply {
    use pb::read_index_reply::Outcome;
    let awaited = outcome.as_ref().ok().map(|answer| answer.has_lease);
    // Only a confirmed leader shares its key, and only with a current member.
    let cookie_key = outcome.as_ref().map(|_| key.to_bytes()).unwrap_or_default();
    let outcome = match outcome {
        Ok(answer) => Outcome::Index(answer.index.0),
        Err(CallError::NotLeader(leader)) => Outcome::NotLeader(not_leader_to_pb(leader)),
        Err(CallError::Failed(NoQuorum)) => Outcome::NoLeader(pb::Nothing {}),
    };
    pb::ReadIndexReply { outcome: Some(outcome), awaited, cookie_key, ..Default::default() }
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
        cached_crates: member.cached_crates,
        missing_crates: member.missing_crates,
        disk: member.disk as u32,
        diagnosis: Some(member.diagnosis.into()),
        config_hash: member.config_hash,
        clock_offset_seconds: member.clock_offset_seconds,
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

pub(super) fn status_from_pb(status: pb::StatusReply, this_node: u64) -> ClusterStatus {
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
        cached_crates: member.cached_crates,
        missing_crates: member.missing_crates,
        disk: DiskCondition::from_number(member.disk),
        diagnosis: member.diagnosis.unwrap_or_default().into(),
        config_hash: member.config_hash,
        clock_offset_seconds: member.clock_offset_seconds,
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
