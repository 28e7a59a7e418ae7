//! Positions in the Raft log.

use serde::{Deserialize, Serialize};

/// The index of an entry in the Raft log. It is not the sequence of an event: an entry can hold many events, or none.
///
/// openraft, the messages between nodes and the API of the cluster use plain numbers. The default, 0, also stands for an empty log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LogIndex(pub u64);

impl LogIndex {
    pub const MAX: LogIndex = LogIndex(u64::MAX);

    pub fn is_zero(&self) -> bool {
        self.0 == 0
    }

    /// The number of entries after this one, up to `last`.
    pub fn lag_behind(self, last: LogIndex) -> u64 {
        last.0.saturating_sub(self.0)
    }
}

impl std::fmt::Display for LogIndex {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}
