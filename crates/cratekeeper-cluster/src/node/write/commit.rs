//! What the leader does with a command: it decides, commits the events, and waits until all nodes show them.

use cratekeeper_domain::Command;
use cratekeeper_faults::point;
use cratekeeper_state::history;
use tokio::time::{Instant, timeout_at};

use crate::api::{CommandOutcome, ExecuteError, Request};
use crate::node::serving::disk_watch::room_for;
use crate::node::write::decision::DecisionInput;
use crate::node::write::propose::Completion;
use crate::node::{JoinedNode, Node};
use crate::peer::CallError;

/// Maximum number of decisions for one command. The leader decides again if a stream that it read has changed.
const DECISIONS_MAX: u32 = 8;

impl Node {
    /// Executes a command on the leader. A forwarded command is never forwarded again. `since` is the newest event that the receiving node
    /// had when the request came in. Events of an earlier attempt are always after it.
    pub(crate) async fn execute_here(
        &self,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Result<CommandOutcome, CallError<ExecuteError>> {
        let member = self.member().ok_or(CallError::NotLeader(None))?;
        let lane = self.lanes.of(request, &self.state);
        let turn = timeout_at(deadline, lane.lock()).await.map_err(|_| ExecuteError::NoLeader)?;

        let Completion { outcome, log_index } =
            self.decide_and_commit(member, request, since, deadline).await?;
        // The events are applied here, so the next command sees them. It does not have to wait for the other nodes.
        drop(turn);

        // Even if nothing was written now, the client relies on everything that the decision has read.
        let index = log_index.unwrap_or_else(|| self.state.applied());
        member.wait_visible(request, index, deadline).await?;
        if log_index.is_some() {
            point!("visible-everywhere");
        }
        Ok(outcome)
    }

    /// Decides until no other command has changed the input in the meantime.
    async fn decide_and_commit(
        &self,
        member: &JoinedNode,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Result<Completion, CallError<ExecuteError>> {
        for _ in 0..DECISIONS_MAX {
            self.check_can_write(member, request)?;

            let span = tracing::info_span!("decide").entered();
            let input = self.load_input(request)?;
            if let Some(outcome) = self.earlier_outcome(request, &input, since)? {
                return Ok(Completion { outcome, log_index: None });
            }
            let decision = input.decide(self, request);
            drop(span);

            match decision {
                Ok(events) if !events.is_empty() => {
                    point!("decided");
                    if let Some(completion) =
                        member.propose(&self.state, request, &input, events, deadline).await?
                    {
                        point!("committed");
                        return Ok(completion);
                    }
                }
                // A rejection or a no-op is only correct for the current state, and this node may have lost its leadership without
                // noticing.
                without_events => {
                    member.confirm(deadline).await?;
                    if self.load_input(request)?.reads == input.reads {
                        without_events.map_err(ExecuteError::Rejected)?;
                        let outcome =
                            CommandOutcome { sequence: self.state.newest(), events: Vec::new() };
                        return Ok(Completion { outcome, log_index: None });
                    }
                }
            }
        }
        Err(ExecuteError::Busy.into())
    }

    /// Checks that this node leads at a supported feature level, and that it and a quorum have free space.
    fn check_can_write(
        &self,
        member: &JoinedNode,
        request: &Request,
    ) -> Result<(), CallError<ExecuteError>> {
        if !member.raft.is_leader() {
            return Err(CallError::NotLeader(member.leader()));
        }
        if !matches!(request.command, Command::Installation(_)) && !self.has_supported_level() {
            // The level is about to rise, and the caller retries.
            return Err(CallError::NotLeader(None));
        }
        if self.room() >= room_for(&request.command) && !self.is_quorum_full(member) {
            return Ok(());
        }

        if self.could_hand_over(member) {
            // This node is about to transfer the leadership. The next leader accepts the command.
            Err(CallError::NotLeader(None))
        } else {
            Err(ExecuteError::DiskFull.into())
        }
    }

    /// Finds the events of an earlier attempt at the same request. Its answer was lost, or this attempt arrived late.
    fn earlier_outcome(
        &self,
        request: &Request,
        input: &DecisionInput,
        since: u64,
    ) -> Result<Option<CommandOutcome>, ExecuteError> {
        if input.newest_sequence <= since {
            return Ok(None);
        }

        let mut events = Vec::new();
        for read in &input.reads {
            events.extend(history::done_by(&self.state.live(), request.request, read, since)?);
        }
        events.sort_by_key(|recorded| recorded.sequence);

        let Some(last) = events.last() else {
            return Ok(None);
        };
        Ok(Some(CommandOutcome {
            sequence: last.sequence,
            events: events.into_iter().map(|recorded| recorded.event).collect(),
        }))
    }
}
