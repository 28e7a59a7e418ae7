//! How the leader writes the events of a decision to the log, and how it confirms that it still leads.

use std::time::Duration;

use cratekeeper_domain::{Event, Rejection, StreamId};
use cratekeeper_faults::point;
use cratekeeper_state::{LogIndex, State, StorageError, check_entry};
use cratekeeper_wire::{Append, encode_append};
use openraft::errors::{ClientWriteError, LinearizableReadError, RaftError};
use openraft::raft::linearizable_read::LinearizerOption;
use tokio::time::{Instant, timeout_at};
use tracing::Instrument;

use crate::api::{CommandOutcome, ExecuteError, Request};
use crate::node::JoinedNode;
use crate::node::write::decision::DecisionInput;
use crate::peer::{CallError, Confirmation, MESSAGE_BYTES_MAX, NoQuorum};
use crate::raft_types::{ApplyOutcome, Proposal};

/// A larger entry could not be sent to the other nodes, and all later entries would wait for it. The rest of the message is small.
const PROPOSAL_BYTES_MAX: usize = MESSAGE_BYTES_MAX - 64 * 1024;

/// A command that has succeeded on the leader. Other nodes may not show its result yet.
#[derive(Debug)]
pub(crate) struct Completion {
    pub(crate) outcome: CommandOutcome,
    /// Index of its log entry, unless this attempt had nothing to write.
    pub(crate) log_index: Option<LogIndex>,
}

impl JoinedNode {
    /// Writes the events of a decision to the log. Returns `None` if a stream has changed since: the caller must decide again.
    pub(crate) async fn propose(
        &self,
        state: &State,
        request: &Request,
        input: &DecisionInput,
        events: Vec<(StreamId, Event)>,
        deadline: Instant,
    ) -> Result<Option<Completion>, CallError<ExecuteError>> {
        let time_ms = self.event_time_ms(deadline).await?;
        let append = Append {
            read: input.reads.clone(),
            events,
            time_ms,
            actor: request.actor.clone(),
            request: request.request,
            feature_level: input.feature_level,
        };
        let proposal = checked_proposal(state, &append)?;

        let started = Instant::now();
        let (label, result) = match self.write(proposal, deadline).await {
            Ok((ApplyOutcome::Stored { sequence }, index)) => {
                let events = append.events.into_iter().map(|(_, event)| event).collect();
                let outcome = CommandOutcome { sequence, events };
                ("stored", Ok(Some(Completion { outcome, log_index: Some(index) })))
            }
            Ok((ApplyOutcome::Conflict, _)) => ("conflict", Ok(None)),
            Ok((ApplyOutcome::Nothing, _)) => {
                let fault = ExecuteError::Storage("an append was applied as nothing".into());
                ("fault", Err(fault.into()))
            }
            Err(CallError::NotLeader(leader)) => ("not_leader", Err(CallError::NotLeader(leader))),
            Err(CallError::Failed(error)) => ("unknown", Err(CallError::Failed(error))),
        };

        metrics::counter!("cratekeeper_raft_proposals_total", "outcome" => label).increment(1);
        metrics::histogram!("cratekeeper_raft_proposal_duration_seconds")
            .record(started.elapsed().as_secs_f64());
        result
    }

    /// Writes a proposal to the log. Returns the result of applying it, and its log index.
    async fn write(
        &self,
        proposal: Proposal,
        deadline: Instant,
    ) -> Result<(ApplyOutcome, LogIndex), CallError<ExecuteError>> {
        let writing = self.proposals.write(proposal).instrument(tracing::info_span!("propose"));
        match timeout_at(deadline, writing).await.map_err(|_| ExecuteError::OutcomeUnknown)? {
            Some(Ok(written)) => Ok((written.response, LogIndex(written.log_id.index))),
            // Nothing was appended.
            Some(Err(ClientWriteError::ForwardToLeader(_))) => {
                Err(CallError::NotLeader(self.leader()))
            }
            // Another node may have the entry, and commit it as the next leader.
            Some(Err(
                ClientWriteError::LogEntryDiscarded(_)
                | ClientWriteError::ChangeMembershipError(_)
                | ClientWriteError::PreconditionFailed(_),
            ))
            | None => Err(ExecuteError::OutcomeUnknown.into()),
        }
    }

    /// Confirms with ReadIndex (Raft dissertation 6.4) that this node still leads and has applied everything acknowledged before.
    pub(crate) async fn confirm(&self, deadline: Instant) -> Result<(), CallError<ExecuteError>> {
        self.read_index(Confirmation::Now, None, deadline)
            .instrument(tracing::info_span!("confirm leadership"))
            .await
            .map(drop)
            .map_err(|error| match error {
                CallError::NotLeader(leader) => CallError::NotLeader(leader),
                CallError::Failed(NoQuorum) => CallError::Failed(ExecuteError::NoLeader),
            })
    }

    /// Log index that a node must have applied to see everything acknowledged before this call. This node has applied it when the call
    /// returns, unless that takes longer than `apply_timeout`.
    pub(crate) async fn read_index(
        &self,
        confirmation: Confirmation,
        apply_timeout: Option<Duration>,
        deadline: Instant,
    ) -> Result<LogIndex, CallError<NoQuorum>> {
        if !self.raft.is_leader() {
            return Err(CallError::NotLeader(self.leader()));
        }

        let confirmed = async {
            // Only a heartbeat after this call proves the leadership. An earlier one would be a lease, which depends on clocks.
            let age_max = Some(Duration::ZERO);
            let option =
                LinearizerOption::new(age_max, confirmation != Confirmation::WithHeartbeat);
            let linearizer = match self.raft.get_read_linearizer(option).await {
                Ok(linearizer) => linearizer,
                Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => {
                    return Err(CallError::NotLeader(self.leader()));
                }
                Err(_) => return Err(NoQuorum.into()),
            };
            let index = LogIndex(linearizer.read_log_id().index());
            match linearizer.try_await_ready(&self.raft, apply_timeout).await {
                Ok(_) => Ok(index),
                Err(_) => Err(NoQuorum.into()),
            }
        };
        timeout_at(deadline, confirmed).await.map_err(|_| NoQuorum)?
    }
}

/// Encodes an entry, and checks that all nodes can receive and apply it. Once it is committed, no node can skip it.
fn checked_proposal(state: &State, append: &Append) -> Result<Proposal, ExecuteError> {
    let mut bytes = encode_append(append);
    if bytes.len() > PROPOSAL_BYTES_MAX {
        let sentence = format!(
            "the change is too large: {} bytes, maximum {PROPOSAL_BYTES_MAX}",
            bytes.len(),
        );
        return Err(Rejection::too_large(sentence).into());
    }

    point!("entry-before-check", bytes.truncate(bytes.len() - 1));
    check_entry(state, bytes.clone()).map_err(|error| match error {
        StorageError::Defect(why) => {
            tracing::error!(why, "refused a change that could not be applied; report this defect");
            ExecuteError::Defect
        }
        error => error.into(),
    })?;
    point!("entry-checked", bytes.truncate(bytes.len() - 1));
    Ok(Proposal { bytes })
}
