//! What changes without an observation. The caller reads it right before each decision, because the tasks may be paused or blocked.

use std::time::Duration;

use tokio::time::Instant;

use crate::api::{Delay, MemberRole};
use crate::disk_condition::DiskCondition;

/// Both clocks of this node. The monotonic one stands still on a suspended machine, and the time of day can be set back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) monotonic: Instant,
    pub(crate) wall_ms: u64,
}

impl Moment {
    pub(super) fn since(self, earlier: Moment) -> Duration {
        let wall = Duration::from_millis(self.wall_ms.saturating_sub(earlier.wall_ms));
        self.monotonic.duration_since(earlier.monotonic).max(wall)
    }
}

/// What every decision needs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Signals {
    pub(crate) now: Moment,
    /// The read lease permits reads. That includes its exception for a cluster in which no member hears a leader.
    pub(crate) has_lease: bool,
    /// A heartbeat of the leader is overdue.
    pub(crate) is_silent: bool,
    /// The node has lacked acknowledged changes for seconds.
    pub(crate) is_behind: bool,
    /// There has just been a sign of an election, a slow disk or a pause.
    pub(crate) delay_sign: Option<Delay>,
}

/// What only readiness needs in addition.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Checkup {
    pub(crate) raft: RaftView,
    pub(crate) disk: DiskCondition,
    /// The threads of Raft do not run.
    pub(crate) is_frozen: bool,
    /// Another node leads and answers, but has not connected to this one since its start.
    pub(crate) is_unreached: bool,
    /// The leader's heartbeats arrive, but it answers no call.
    pub(crate) cannot_call_leader: bool,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct RaftView {
    pub(crate) is_running: bool,
    /// In the committed membership.
    pub(crate) role: Option<MemberRole>,
    /// It may have failed since.
    pub(crate) leader: Option<u64>,
    /// Log entries that exist, here or in the cluster, and are not applied on this node.
    pub(crate) lag_entries: u64,
}
