//! Executes a command. The leader decides, writes the events to the log, and waits until all nodes show them. Other nodes forward the
//! command to the leader. While there is no leader, the command waits. After an unknown outcome this node retries. That is safe: the history
//! contains the id of each request, so no request is carried out twice, whatever other clients have changed since.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Event, Feature, PackageId, Rejection, StreamId};
use cratekeeper_faults::point;
use tokio::time::{Instant, sleep_until, timeout_at};
use tracing::Instrument;

use crate::api::{CommandOutcome, DryRunEvents, ExecuteError, Request};
use crate::node::Node;
use crate::node::decision::{DecisionInput, storage};
use crate::node::disk_watch::room_for;
use crate::peer::CallError;
use crate::store::history;

/// Maximum number of decisions for one command. The leader decides again if a stream that it read has changed.
const DECISIONS_MAX: u32 = 8;
/// Time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Result of one attempt to execute a command, here or on the leader.
enum Attempt {
    Done(Result<CommandOutcome, ExecuteError>),
    /// Nothing was written. Retry, perhaps with another leader.
    NotNow,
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
        self.execute_somewhere(request, deadline).instrument(span).await
    }

    async fn execute_somewhere(
        self: &Arc<Node>,
        request: Request,
        deadline: Instant,
    ) -> Result<CommandOutcome, ExecuteError> {
        let level = self.feature_level().map_err(storage)?;
        request.command.check_level(level)?;
        let since = self.state.newest();
        let mut unknown = false;
        loop {
            let may_give_up = !unknown && self.host.delays.current().is_none();
            if may_give_up && self.health.is_stranded(deadline).await {
                return Err(ExecuteError::NoLeader);
            }
            match self.attempt(&request, since, deadline).await {
                Attempt::Done(Ok(executed)) => {
                    let patience = self.host.contact.patience.of_writes();
                    let visible = deadline.min(Instant::now() + patience);
                    self.wait_sequence(executed.sequence, visible)
                        .instrument(tracing::info_span!("wait until applied here"))
                        .await;
                    return Ok(executed);
                }
                Attempt::Done(Err(error)) => return Err(error),
                Attempt::NotNow => {}
                Attempt::Unknown => unknown = true,
            }
            let over = deadline <= Instant::now() + RETRY_INTERVAL;
            if over || self.stopping.is_cancelled() {
                let delay = self.host.delays.cause();
                return Err(match (unknown, over) {
                    (true, _) => ExecuteError::OutcomeUnknown,
                    (false, true) => delay.map_or(ExecuteError::NoLeader, ExecuteError::Delayed),
                    (false, false) => ExecuteError::Stopping,
                });
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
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

    async fn attempt(
        self: &Arc<Node>,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Attempt {
        let Some(member) = self.member() else {
            return Attempt::NotNow;
        };
        let me = member.identity.node;
        if member.leads() {
            return attempt_of(self.execute_here(request, since, deadline).await);
        }
        match member.leader() {
            None => Attempt::NotNow,
            Some((leader, _)) if leader == me => Attempt::NotNow,
            Some((leader, at)) => {
                let span = tracing::info_span!("forward", otel.kind = "client", leader);
                point!("forward-before-call");
                let network = &member.network;
                let level = self.feature_level().unwrap_or_default();
                let asked = async {
                    if level >= Feature::COMMAND_STREAMS.level {
                        network.execute(leader, &at, request, since, deadline).await
                    } else {
                        network.execute_alone(leader, &at, request, since, deadline).await
                    }
                };
                let attempt = tokio::select! {
                    asked = asked.instrument(span) => attempt_of(asked),
                    () = member.no_longer_led_by(leader) => Attempt::Unknown,
                };
                point!("forward-answered");
                count_forwarded(&attempt);
                attempt
            }
        }
    }

    /// Executes a command on the leader. A forwarded command is never forwarded again. `since` is the newest event that the receiving node
    /// had when the request came in. Events of an earlier attempt are always after it.
    pub(crate) async fn execute_here(
        self: &Arc<Node>,
        request: &Request,
        since: u64,
        deadline: Instant,
    ) -> Result<CommandOutcome, CallError<ExecuteError>> {
        let member = self.member().ok_or(CallError::NotLeader(None))?;
        // Commands for the same crate take turns, because only one of several concurrent decisions could be stored. Other crates rarely
        // wait.
        let turn = self.turn_of(request).lock();
        let Ok(turn) = timeout_at(deadline, turn).await else {
            return Err(ExecuteError::NoLeader.into());
        };
        for _ in 0..DECISIONS_MAX {
            if !member.raft.is_leader() {
                return Err(CallError::NotLeader(member.leader()));
            }
            if self.health.room() < room_for(&request.command) || self.is_majority_full(member) {
                // `give_way` is about to transfer the leadership. The next leader accepts the command.
                return Err(if self.could_hand_over(member) {
                    CallError::NotLeader(None)
                } else {
                    ExecuteError::DiskFull.into()
                });
            }
            let deciding = tracing::info_span!("decide").entered();
            let seen = self.load_input(request)?;
            if let Some(executed) = self.find_completed(request, &seen, since)? {
                drop(deciding);
                drop(turn);
                let index = self.state.applied();
                member.show_everywhere(request, index, deadline).await?;
                return Ok(executed);
            }
            let decided = seen.decide(self, request);
            drop(deciding);
            match decided {
                Ok(events) if !events.is_empty() => {
                    point!("decided");
                    match member.propose(&self.state, request, &seen, events, deadline).await? {
                        Some((executed, index)) => {
                            point!("committed");
                            // The events are applied here, so the next command sees them. It does not have to wait for the other nodes.
                            drop(turn);
                            member.show_everywhere(request, index, deadline).await?;
                            point!("visible-everywhere");
                            return Ok(executed);
                        }
                        None => continue,
                    }
                }
                // A rejection or a no-op is only correct for the current state, and this node may have lost its leadership without
                // noticing.
                settled => {
                    member.confirm(deadline).await?;
                    if self.load_input(request)?.reads == seen.reads {
                        drop(turn);
                        let executed = self.without_events(settled)?;
                        let index = self.state.applied();
                        member.show_everywhere(request, index, deadline).await?;
                        return Ok(executed);
                    }
                }
            }
        }
        Err(ExecuteError::Busy.into())
    }

    fn without_events(
        &self,
        settled: Result<Vec<(StreamId, Event)>, Rejection>,
    ) -> Result<CommandOutcome, ExecuteError> {
        settled?;
        Ok(CommandOutcome { sequence: *self.state.sequence().borrow(), events: Vec::new() })
    }

    /// Finds the events of an earlier attempt at the same request. Its answer was lost, or this attempt arrived late.
    fn find_completed(
        &self,
        request: &Request,
        seen: &DecisionInput,
        since: u64,
    ) -> Result<Option<CommandOutcome>, ExecuteError> {
        if seen.newest <= since {
            return Ok(None);
        }
        let mut done = Vec::new();
        for read in &seen.reads {
            let by_it = history::done_by(&self.state.live(), request.request, read, since);
            done.extend(by_it.map_err(storage)?);
        }
        done.sort_by_key(|recorded| recorded.sequence);
        let Some(last) = done.last() else {
            return Ok(None);
        };
        Ok(Some(CommandOutcome {
            sequence: last.sequence,
            events: done.into_iter().map(|recorded| recorded.event).collect(),
        }))
    }

    /// Returns the same text for new packages that can exclude each other: other spellings, and nested names with the same first part. No stream position shows that
    /// such a package was created after a decision.
    fn lane_of(&self, id: &PackageId) -> String {
        let exists = || self.state.folded(&id.stream()).is_ok_and(|it| it.position > 0);
        let spelling = id.one_spelling();
        match spelling.split_once('/') {
            Some((first, _)) if id.format().facts().has_nested_names && !exists() => {
                first.to_owned()
            }
            _ => spelling,
        }
    }

    fn turn_of(&self, request: &Request) -> &tokio::sync::Mutex<()> {
        let reads = request.command.reads(&request.actor);
        let krate = reads.iter().find(|stream| stream.takes_turns());
        let mut hasher = DefaultHasher::new();
        match krate {
            Some(StreamId::Package(id)) => self.lane_of(id).hash(&mut hasher),
            // Commands that are not about a package are rare, so all of them share one lane.
            other => other.hash(&mut hasher),
        }
        &self.turns[usize::try_from(hasher.finish() % self.turns.len() as u64).unwrap_or(0)]
    }
}

fn count_forwarded(attempt: &Attempt) {
    let outcome = match attempt {
        Attempt::Done(_) => "answered",
        Attempt::NotNow => "not_leader",
        Attempt::Unknown => "unknown",
    };
    metrics::counter!("cratekeeper_commands_forwarded_total", "outcome" => outcome).increment(1);
}

fn attempt_of(asked: Result<CommandOutcome, CallError<ExecuteError>>) -> Attempt {
    match asked {
        Ok(executed) => Attempt::Done(Ok(executed)),
        Err(
            CallError::NotLeader(_)
            | CallError::Failed(
                ExecuteError::NoLeader | ExecuteError::Delayed(_) | ExecuteError::Stopping,
            ),
        ) => Attempt::NotNow,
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
