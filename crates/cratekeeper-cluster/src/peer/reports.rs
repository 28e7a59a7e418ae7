//! What a node reports about itself on each append stream.

use cratekeeper_state::LogIndex;
use cratekeeper_wire::pb::peer as pb;
use tokio::time::Instant;

use crate::condition::{Diagnosis, Fault};
use crate::disk_condition::DiskCondition;

/// How far a node has applied the log, and its condition, as reported by the node itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct AppliedReport {
    /// Index of the newest log entry applied.
    pub(crate) applied_index: LogIndex,
    /// Sequence of the newest event.
    pub(crate) sequence: u64,
    /// The node answers clients.
    pub(crate) ready: bool,
    /// The node is about to stop.
    pub(crate) draining: bool,
    /// Free space on the disk of the data directory. `None` if the node cannot read it.
    pub(crate) free_disk_bytes: Option<u64>,
    /// Crate versions that the node has prefetched, and those that it lacks. `None` if it does not prefetch.
    pub(crate) cached_crates: Option<u64>,
    pub(crate) missing_crates: Option<u64>,
    pub(crate) disk: DiskCondition,
    pub(crate) diagnosis: Diagnosis,
    /// When the first of the node's certificates expires, in milliseconds since 1970.
    pub(crate) certificate_expires_at_ms: Option<u64>,
    /// The node hears the leader, but cannot call it. So it cannot forward changes.
    pub(crate) cannot_call_leader: bool,
    /// The node answers no more clients. This is its last report.
    pub(crate) stopped: bool,
}

impl From<pb::Applied> for AppliedReport {
    fn from(applied: pb::Applied) -> AppliedReport {
        AppliedReport {
            applied_index: LogIndex(applied.index),
            sequence: applied.sequence,
            ready: applied.ready,
            draining: applied.draining,
            free_disk_bytes: applied.free_disk_bytes,
            cached_crates: applied.cached_crates,
            missing_crates: applied.missing_crates,
            disk: DiskCondition::from_number(applied.disk),
            diagnosis: applied.diagnosis.unwrap_or_default().into(),
            certificate_expires_at_ms: applied.certificate_expires_at_ms,
            cannot_call_leader: applied.cannot_call_leader,
            stopped: applied.stopped,
        }
    }
}

impl From<AppliedReport> for pb::Applied {
    fn from(report: AppliedReport) -> pb::Applied {
        pb::Applied {
            index: report.applied_index.0,
            sequence: report.sequence,
            ready: report.ready,
            draining: report.draining,
            free_disk_bytes: report.free_disk_bytes,
            cached_crates: report.cached_crates,
            missing_crates: report.missing_crates,
            disk: report.disk as u32,
            diagnosis: Some(report.diagnosis.into()),
            certificate_expires_at_ms: report.certificate_expires_at_ms,
            cannot_call_leader: report.cannot_call_leader,
            stopped: report.stopped,
            is_writing: false,
            time_ms: None,
        }
    }
}

impl From<pb::Diagnosis> for Diagnosis {
    fn from(pb::Diagnosis { fault, reason, gives_way }: pb::Diagnosis) -> Diagnosis {
        Diagnosis { fault: Fault::from_number(fault), reason, gives_way }
    }
}

impl From<Diagnosis> for pb::Diagnosis {
    fn from(Diagnosis { fault, reason, gives_way }: Diagnosis) -> pb::Diagnosis {
        pb::Diagnosis { fault: fault.map_or(0, |fault| fault as u32), reason, gives_way }
    }
}

/// The release that a node runs, and what it supports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct About {
    pub(crate) release: String,
    /// The highest feature level that the node supports.
    pub(crate) feature_level_max: u32,
    /// Name in the node's configuration.
    pub(crate) name: String,
    /// See `MemberStatus::config_hash`.
    pub(crate) config_hash: Option<String>,
}

/// The last report of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerReport {
    pub(crate) report: AppliedReport,
    pub(crate) heard: Instant,
    /// An append stream to the peer is open.
    pub(crate) connected: bool,
}
