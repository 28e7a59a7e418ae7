//! Gets a command to the leader, which carries it out in `commit.rs`. While there is no leader, the command waits. After an unknown outcome,
//! this node retries. That is safe: the history contains the ID of each request, so no request is carried out twice, whatever other clients
//! have changed since.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_faults::point;
use tokio::time::{Instant, sleep};
use tracing::Instrument;

use crate::api::{CommandOutcome, DryRunEvents, ExecuteError, Request};
use crate::node::Node;
use crate::peer::CallError;

/// Time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Result of one attempt to execute a command, here or on the leader.
enum Attempt {
    Done(Result<CommandOutcome, ExecuteError>),
    /// Nothing was written. Retry, perhaps with another leader.
    NotWritten,
    /// The command may have been written.
    Unknown,
}

impl Node {
    /// See `Cluster::execute`.
    pub(crate) async fn execute(
        self: &Arc<Node>,
        request: Request,
        deadline: Instant,
    ) -> Result<CommandOutcome, ExecuteError> {
        let span = tracing::info_span!("execute");
        self.execute_with_retries(request, deadline).instrument(span).await
    }

    async fn execute_with_retries(
        self: &Arc<Node>,
        request: Request,
        deadline: Instant,
    ) -> Result<CommandOutcome, ExecuteError> {
        let since = self.state.newest();
        let mut may_be_written = false;
        loop {
            // `NoLeader` tells the client that nothing was written.
            if !may_be_written && !self.may_hold_write(deadline).await {
                return Err(ExecuteError::NoLeader);
            }

            match self.attempt(&request, since, deadline).await {
                Attempt::Done(Ok(outcome)) => {
                    // The client must be able to read its own write from this node.
                    let write_wait = self.host.lease.timeouts.write_wait();
                    let visible = deadline.min(Instant::now() + write_wait);
                    self.wait_sequence(outcome.sequence, visible)
                        .instrument(tracing::info_span!("wait until applied here"))
                        .await;
                    return Ok(outcome);
                }
                // Only a rejection shows that no earlier attempt is stored, because the leader has confirmed what it read.
                Attempt::Done(Err(error))
                    if may_be_written && !matches!(error, ExecuteError::Rejected(_)) =>
                {
                    tracing::warn!(?error, "cannot retry a change whose outcome is unknown");
                    return Err(ExecuteError::OutcomeUnknown);
                }
                Attempt::Done(Err(error)) => return Err(error),
                Attempt::NotWritten => {}
                Attempt::Unknown => may_be_written = true,
            }

            let is_late = deadline <= Instant::now() + RETRY_INTERVAL;
            if is_late || self.stopping.is_cancelled() {
                return Err(if may_be_written {
                    ExecuteError::OutcomeUnknown
                } else if is_late {
                    self.host.delays.cause().map_or(ExecuteError::NoLeader, ExecuteError::Delayed)
                } else {
                    ExecuteError::Stopping
                });
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// See `Cluster::dry_run`.
    pub(crate) async fn dry_run(
        &self,
        request: &Request,
        deadline: Instant,
    ) -> Result<DryRunEvents, ExecuteError> {
        if let Ok(events) = self.load_input(request)?.decide(self, request) {
            return Ok(Some(events));
        }

        // This node may lag behind what the caller has seen, so a rejection counts only after a barrier. If the barrier fails, the leader
        // decides when the command is executed.
        if self.barrier(deadline).await.is_ok() {
            return Ok(Some(self.load_input(request)?.decide(self, request)?));
        }
        Ok(None)
    }

    /// Executes the command here if this node leads. Otherwise, forwards it once.
    async fn attempt(
        self: &Arc<Node>,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Attempt {
        let Some(member) = self.member() else {
            return Attempt::NotWritten;
        };
        if member.leads() {
            return self.execute_here(request, since, deadline).await.into();
        }
        let Some((leader, peer)) = member.leader().filter(|(id, _)| *id != member.identity.node)
        else {
            return Attempt::NotWritten;
        };

        let span = tracing::info_span!("forward", otel.kind = "client", leader);
        point!("forward-before-call");
        let call = member.network.execute(leader, &peer, request, since, deadline);
        let attempt = tokio::select! {
            answer = call.instrument(span) => Attempt::from(answer),
            // A leader that was replaced may never answer.
            () = member.no_longer_led_by(leader) => Attempt::Unknown,
        };
        point!("forward-answered");

        count_forwarded(&attempt);
        attempt
    }
}

fn count_forwarded(attempt: &Attempt) {
    let outcome = match attempt {
        Attempt::Done(_) => "answered",
        Attempt::NotWritten => "not_leader",
        Attempt::Unknown => "unknown",
    };
    metrics::counter!("cratekeeper_commands_forwarded_total", "outcome" => outcome).increment(1);
}

impl From<Result<CommandOutcome, CallError<ExecuteError>>> for Attempt {
    fn from(answer: Result<CommandOutcome, CallError<ExecuteError>>) -> Attempt {
        match answer {
            Ok(outcome) => Attempt::Done(Ok(outcome)),
            Err(
                CallError::NotLeader(_)
                | CallError::Failed(
                    ExecuteError::NoLeader | ExecuteError::Delayed(_) | ExecuteError::Stopping,
                ),
            ) => Attempt::NotWritten,
            Err(CallError::Failed(ExecuteError::OutcomeUnknown)) => Attempt::Unknown,
            Err(CallError::Failed(
                error @ (ExecuteError::Rejected(_)
                | ExecuteError::Busy
                | ExecuteError::DiskFull
                | ExecuteError::Defect
                | ExecuteError::Storage(_)),
            )) => Attempt::Done(Err(error)),
        }
    }
}
