//! The log as Raft sees it. Raft stands still while it saves a vote, or truncates or purges the log. On a slow disk, that takes longer than
//! an election timeout, so the node sends votes and heartbeats in the meantime; see `stand_in`.

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use tokio::time::Instant;

use crate::api::Delay;
use crate::node::{JoinedNode, Node};
use crate::peer::NewestVote;
use crate::raft::log_store::LogStore;
use crate::raft_types::{Entry, LogId, TypeConfig, Vote, vote_request};

const WARN_AFTER: Duration = Duration::from_secs(1);

pub(crate) struct AttendedLog {
    log: LogStore,
    node: Weak<Node>,
    newest_vote: NewestVote,
}

/// What Raft waits for.
#[derive(Debug, Clone, Copy)]
enum Write {
    Vote(Vote),
    Deletion,
}

impl AttendedLog {
    pub(crate) fn new(log: LogStore, node: &Arc<Node>, newest_vote: NewestVote) -> AttendedLog {
        AttendedLog { log, node: Arc::downgrade(node), newest_vote }
    }

    async fn attend(
        &self,
        write: Write,
        writing: impl Future<Output = io::Result<()>>,
    ) -> io::Result<()> {
        let node = self.node.upgrade();
        let Some((node, member)) = node.as_ref().and_then(|it| Some((it, it.member()?))) else {
            return writing.await;
        };

        let (delays, began) = (&node.host.delays, Instant::now());
        if matches!(write, Write::Vote(_)) {
            delays.note(Delay::Election);
        }
        let attended = self.stand_in(node, member, write, writing);
        let written = delays.wait_for_disk(attended).await;

        let lasted = began.elapsed();
        delays.note_standstill(lasted);
        if lasted >= WARN_AFTER {
            tracing::warn!(?lasted, "Raft had to wait for a slow disk");
        }
        written
    }

    async fn stand_in(
        &self,
        node: &Node,
        member: &JoinedNode,
        write: Write,
        writing: impl Future<Output = io::Result<()>>,
    ) -> io::Result<()> {
        let timing = &node.options.raft;
        let me = member.identity.node;
        let own_vote = self.newest_vote.get();
        let Some(vote) = own_vote.filter(|vote| vote.leader_id.node_id == me) else {
            return writing.await;
        };

        // After a restart, the stored vote can name this node although it does not lead.
        let leads = match write {
            Write::Vote(saved) => saved.committed,
            Write::Deletion => vote.committed && member.raft.is_leader(),
        };
        match write {
            _ if leads => member.lead_during(writing, vote, timing).await,
            Write::Vote(_) => {
                let request = vote_request(vote, self.log.last(), *node.host.predecessor.lock());
                member.campaign_during(writing, request, timing).await
            }
            Write::Deletion => writing.await,
        }
    }
}

impl RaftLogStorage<TypeConfig> for AttendedLog {
    type LogReader = LogStore;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        self.log.get_log_state().await
    }

    async fn get_log_reader(&mut self) -> LogStore {
        self.log.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.newest_vote.set(*vote);
        let mut log = self.log.clone();
        self.attend(Write::Vote(*vote), log.save_vote(vote)).await
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.log.append(entries, callback).await
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let mut log = self.log.clone();
        self.attend(Write::Deletion, log.truncate_after(last)).await
    }

    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        let mut log = self.log.clone();
        self.attend(Write::Deletion, log.purge(last)).await
    }
}
