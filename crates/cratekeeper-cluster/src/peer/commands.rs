//! The stream of commands from one node to the leader. All forwarded commands share it, because a call of its own would cost each more than
//! its decision. Answers return as soon as they are ready, in any order.

use std::collections::{BTreeMap, HashMap};
use std::future::ready;
use std::sync::Arc;

use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::peer_client::PeerClient;
use futures::StreamExt;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::dial::describe;
use super::identity::{Stamp, stamped};
use super::trace;
use crate::raft_types::Member;

pub(super) type Answer = Result<pb::ExecuteReply, Status>;

/// The sender's end of a stream.
#[derive(Debug)]
pub(super) struct CommandStream {
    node: u64,
    member: Member,
    /// Trust of the connection.
    trust: CancellationToken,
    commands: mpsc::UnboundedSender<pb::NumberedCommand>,
    callers: Arc<Mutex<Callers>>,
}

/// Who waits for an answer, by the number of the command.
#[derive(Debug, Default)]
struct Callers {
    newest: u64,
    waiting: BTreeMap<u64, oneshot::Sender<Answer>>,
    has_ended: bool,
}

impl Callers {
    /// Returns whether the caller still waits. Otherwise, the command is not sent, and the caller is removed.
    fn awaits(&mut self, command: &pb::NumberedCommand) -> bool {
        let caller = self.waiting.get(&command.number);
        let is_awaited = caller.is_some_and(|caller| !caller.is_closed());
        if !is_awaited {
            self.waiting.remove(&command.number);
        }
        is_awaited
    }
}

impl CommandStream {
    pub(super) fn new(
        node: u64,
        member: Member,
        trust: CancellationToken,
        client: PeerClient<Channel>,
        stamp: &Stamp,
    ) -> CommandStream {
        let (commands, callers) = open(client, stamp);
        CommandStream { node, member, trust, commands, callers }
    }

    pub(super) fn leads_to(&self, node: u64, at: &Member) -> bool {
        let is_open = !self.trust.is_cancelled() && !self.callers.lock().has_ended;
        is_open && self.node == node && self.member == *at
    }

    pub(super) fn send(
        &self,
        request: pb::ExecuteRequest,
    ) -> Result<oneshot::Receiver<Answer>, Status> {
        let (caller, answer) = oneshot::channel();
        let mut callers = self.callers.lock();
        if callers.has_ended {
            return Err(Status::failed_precondition("the command was not sent"));
        }
        callers.newest += 1;
        let number = callers.newest;
        callers.waiting.insert(number, caller);
        drop(callers);
        let mut trace = HashMap::new();
        trace::put(&mut trace);
        let command = pb::NumberedCommand { number, request: Some(request), trace };
        // If the stream has just ended, the caller gets the reason.
        drop(self.commands.send(command));
        Ok(answer)
    }
}

/// Opens a stream. Commands can be sent immediately, and wait for the connection.
fn open(
    mut client: PeerClient<Channel>,
    stamp: &Stamp,
) -> (mpsc::UnboundedSender<pb::NumberedCommand>, Arc<Mutex<Callers>>) {
    let (commands, outgoing) = mpsc::unbounded_channel();
    let callers = Arc::new(Mutex::new(Callers::default()));
    let awaited = callers.clone();
    let outgoing = UnboundedReceiverStream::new(outgoing)
        .filter(move |command| ready(awaited.lock().awaits(command)));
    let call = stamped(stamp, outgoing);
    let waiting = callers.clone();
    tokio::spawn(async move {
        let end = match client.commands(call).await {
            Ok(answers) => {
                pass_on(answers.into_inner(), &waiting).await;
                // The leader may have executed the commands without an answer.
                Status::unknown("the stream of commands has ended")
            }
            // The leader has seen none of the commands.
            Err(refusal) => refusal,
        };
        let mut callers = waiting.lock();
        callers.has_ended = true;
        for (_, caller) in std::mem::take(&mut callers.waiting) {
            drop(caller.send(Err(end.clone())));
        }
    });
    (commands, callers)
}

async fn pass_on(mut answers: Streaming<pb::NumberedAnswer>, callers: &Mutex<Callers>) {
    loop {
        match answers.message().await {
            // The leader accepts no more commands. Others need a new stream.
            Ok(Some(pb::NumberedAnswer { number: 0, .. })) => callers.lock().has_ended = true,
            Ok(Some(answer)) => {
                let caller = callers.lock().waiting.remove(&answer.number);
                if let Some(caller) = caller {
                    // Without a reply, the outcome is unknown. A caller may have stopped waiting.
                    drop(caller.send(Ok(answer.reply.unwrap_or_default())));
                }
            }
            Ok(None) => return,
            Err(status) => {
                tracing::debug!(cause = describe(&status), "a stream of commands broke");
                return;
            }
        }
    }
}
