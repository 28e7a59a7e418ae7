//! The leader executes the commands that other nodes forward. `commands.rs` is the other end of their stream.

use std::sync::Arc;

use cratekeeper_faults::point;
use cratekeeper_wire::pb::peer as pb;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, FuturesUnordered};
use futures::{FutureExt, StreamExt};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tonic::{Status, Streaming};
use tracing::Instrument;

use super::commands::Answer;
use super::forward_encoding::{deadline, execute_reply_to_pb, request_from_pb};
use super::host::{CallError, MemberState, PeerHost};
use super::trace;

/// Maximum number of commands of one node that the leader executes at the same time. More wait in the connection.
const RUNNING_MAX: usize = 1024;

/// The leader's end of a stream.
struct Execution {
    host: Arc<PeerHost>,
    /// Who sends the commands.
    node: u64,
    /// Trust of the connection.
    trust: CancellationToken,
    /// `None` when no more commands are accepted.
    commands: Option<Streaming<pb::NumberedCommand>>,
    running: FuturesUnordered<BoxFuture<'static, pb::NumberedAnswer>>,
}

/// Executes the commands of `node`. No more are accepted when the trust of the connection has ended, this node stops, or `node` is no longer a
/// member. The answers end after those that are already running.
pub(super) fn answers(
    host: Arc<PeerHost>,
    node: u64,
    trust: CancellationToken,
    commands: Streaming<pb::NumberedCommand>,
) -> BoxStream<'static, Result<pb::NumberedAnswer, Status>> {
    let execution =
        Execution { host, node, trust, commands: Some(commands), running: FuturesUnordered::new() };
    futures::stream::unfold(execution, Execution::next).boxed()
}

impl Execution {
    async fn next(mut self) -> Option<(Result<pb::NumberedAnswer, Status>, Execution)> {
        loop {
            let has_commands = self.commands.is_some();
            let accepts = has_commands && self.running.len() < RUNNING_MAX;
            tokio::select! {
                biased;
                Some(answer) = self.running.next() => return Some((Ok(answer), self)),
                () = self.host.stopping.cancelled(), if has_commands => {}
                () = self.trust.cancelled(), if has_commands => {}
                command = receive(&mut self.commands), if accepts => {
                    if let Some(command) = command
                        && self.is_from_member()
                    {
                        self.begin(command);
                        continue;
                    }
                }
                else => return None,
            }
            self.commands = None;
            return Some((Ok(pb::NumberedAnswer::default()), self));
        }
    }

    fn is_from_member(&self) -> bool {
        let joined = self.host.joined();
        joined.is_ok_and(|joined| joined.member(self.node).is_some())
    }

    fn begin(&mut self, command: pb::NumberedCommand) {
        let (host, number) = (self.host.clone(), command.number);
        let execute = async move {
            let span = trace::call_span("Execute", &command.trace);
            let request = command.request.unwrap_or_default();
            let answer = match host.joined() {
                Ok(joined) => execute(joined, request).instrument(span).await,
                Err(status) => Err(status),
            };
            // Nothing was done.
            answer.unwrap_or_else(|_| execute_reply_to_pb(Err(CallError::NotLeader(None))))
        };
        // A command holds locks, so it must continue while answers wait for the connection.
        let execute = AbortOnDropHandle::new(tokio::spawn(execute));
        let answer = execute.map(move |reply| pb::NumberedAnswer { number, reply: reply.ok() });
        self.running.push(answer.boxed());
    }
}

async fn receive(
    commands: &mut Option<Streaming<pb::NumberedCommand>>,
) -> Option<pb::NumberedCommand> {
    commands.as_mut()?.message().await.ok()?
}

/// Executes a command that another node has forwarded.
async fn execute(joined: &MemberState, message: pb::ExecuteRequest) -> Answer {
    let deadline = deadline(message.remaining_ms);
    let since = message.since.unwrap_or(u64::MAX);
    let request =
        request_from_pb(message).map_err(|error| Status::invalid_argument(error.to_string()))?;
    point!("forward-received");
    let outcome = joined.requests.execute(request, since, deadline).await;
    point!("forward-before-reply");
    Ok(execute_reply_to_pb(outcome))
}
