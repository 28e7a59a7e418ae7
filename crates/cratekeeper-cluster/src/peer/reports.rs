//! What a node reports about itself on each append stream.

use cratekeeper_domain::FIRST_LEVEL;
use tokio::time::Instant;

use crate::disk_condition::DiskCondition;
use crate::log_index::LogIndex;

/// How far a node has applied the log, and its condition, as reported by the node itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct AppliedReport {
    /// Index of the newest log entry applied.
    pub(crate) applied_index: LogIndex,
    /// Sequence of the newest event.
    pub(crate) sequence: u64,
    /// The node answers clients.
    pub(crate) ready: bool,
    /// The node is about to stop.
    pub(crate) draining: bool,
    /// Free space on the disk of the data directory. `None` if the node runs an older release or cannot read it.
    pub(crate) free_disk_bytes: Option<u64>,
    pub(crate) disk: DiskCondition,
    /// When the first of the node's certificates expires, in milliseconds since 1970.
    pub(crate) certificate_expires_at_ms: Option<u64>,
    /// The node hears the leader, but cannot call it. So it cannot forward changes.
    pub(crate) cannot_call_leader: bool,
    /// The node answers no more clients. This is its last report.
    pub(crate) stopped: bool,
}

/// The release that a node runs, and what it supports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct About {
    pub(crate) release: String,
    /// The highest feature level that the node supports.
    pub(crate) feature_level_max: u32,
    /// Name in the node's configuration. `None` if it runs an older release.
    pub(crate) name: Option<String>,
}

impl About {
    /// The values of release 0.1.0, which does not report them.
    pub(super) fn of_first_release() -> About {
        About {
            release: FIRST_LEVEL.since.to_owned(),
            feature_level_max: FIRST_LEVEL.level,
            name: None,
        }
    }
}

/// The last report of a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PeerReport {
    pub(crate) report: AppliedReport,
    pub(crate) heard: Instant,
    /// An append stream to the peer is open.
    pub(crate) connected: bool,
}
