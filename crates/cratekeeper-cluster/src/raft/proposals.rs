//! Groups proposals on their way into the log. Proposals that arrive while others are being written wait a moment and then go together: one
//! write and one sync of each log, and one message to each follower. A proposal that arrives alone does not wait.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use openraft::base::BoxStream;
use openraft::errors::Fatal;
use openraft::raft::{WriteOption, WriteResult};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::raft::Raft;
use crate::raft_types::{Proposal, TypeConfig};

/// Maximum number of proposals in a group.
const PROPOSALS_MAX: usize = 1024;
/// Maximum time that a group waits for the one before it, because the other nodes may be far away or gone.
const WAIT_MAX: Duration = Duration::from_millis(20);

/// Result of a proposal that Raft has accepted.
pub(crate) type ProposalResult = WriteResult<TypeConfig>;

/// Results of a group, in its order.
type Results = BoxStream<'static, Result<ProposalResult, Fatal<TypeConfig>>>;

struct Waiting {
    proposal: Proposal,
    written: oneshot::Sender<ProposalResult>,
}

pub(crate) struct Proposals {
    queue: mpsc::UnboundedSender<Waiting>,
}

impl Proposals {
    /// Also returns the task that writes the groups. It ends when the first value is dropped.
    pub(crate) fn new(raft: Raft) -> (Proposals, impl Future<Output = ()>) {
        let (queue, waiting) = mpsc::unbounded_channel();
        (Proposals { queue }, take_groups(raft, waiting))
    }

    /// Returns when the proposal is applied here or refused. `None` means that Raft has stopped and the outcome is unknown. If the caller
    /// stops waiting, the proposal may still be written.
    pub(crate) async fn write(&self, proposal: Proposal) -> Option<ProposalResult> {
        let (written, outcome) = oneshot::channel();
        self.queue.send(Waiting { proposal, written }).ok()?;
        outcome.await.ok()
    }
}

async fn take_groups(raft: Raft, mut waiting: mpsc::UnboundedReceiver<Waiting>) {
    let mut group = Vec::new();
    while waiting.recv_many(&mut group, PROPOSALS_MAX).await > 0 {
        let wanted = group.drain(..).filter(|it| !it.written.is_closed());
        let (proposals, callers): (Vec<_>, Vec<_>) =
            wanted.map(|it| (it.proposal, it.written)).unzip();
        if proposals.is_empty() {
            continue;
        }
        let Ok(results) = raft.client_write_many(proposals, WriteOption::default()).await else {
            continue;
        };
        let mut answering = answer(results, callers).boxed();
        if timeout(WAIT_MAX, &mut answering).await.is_err() {
            tokio::spawn(answering);
        }
    }
}

async fn answer(mut results: Results, callers: Vec<oneshot::Sender<ProposalResult>>) {
    for caller in callers {
        let Some(Ok(written)) = results.next().await else {
            return;
        };
        // A caller that has stopped waiting learns the outcome when it retries.
        drop(caller.send(written));
    }
}
