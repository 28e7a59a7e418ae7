//! This node's vote, which can be read while Raft waits for the disk.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::raft_types::Vote;

/// The vote that this node has saved last, or is saving. It is set before the write, so this node has never granted a higher one.
#[derive(Debug, Clone)]
pub(crate) struct NewestVote(Arc<Mutex<Option<Vote>>>);

impl NewestVote {
    pub(crate) fn new(stored: Option<Vote>) -> NewestVote {
        NewestVote(Arc::new(Mutex::new(stored)))
    }

    pub(crate) fn get(&self) -> Option<Vote> {
        *self.0.lock()
    }

    pub(crate) fn set(&self, vote: Vote) {
        *self.0.lock() = Some(vote);
    }

    /// True if it is for the same node and term as `vote`.
    pub(super) fn agrees_with(&self, vote: Vote) -> bool {
        self.get().is_some_and(|newest| newest.leader_id == vote.leader_id)
    }
}
