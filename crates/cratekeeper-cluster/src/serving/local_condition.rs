//! The node's own problems: its faults and its lag, and whether it leaves its clients to healthier nodes. `fitness.rs` decides the latter.

use std::collections::BTreeMap;

use crate::condition::{Condition, Diagnosis, Fault};
use crate::disk_condition::DiskCondition;

/// A node that has to apply more log entries than this is not ready. It is ready again at `READY_AGAIN_LAG_ENTRIES`.
const LAG_ENTRIES_MAX: u64 = 5_000;
const READY_AGAIN_LAG_ENTRIES: u64 = 500;
/// Each report to the leader repeats the reason of a fault.
const REASON_BYTES_MAX: usize = 600;

/// What can find a fault, and later its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Probe {
    /// Reads and writes the node's record in blob storage.
    Record,
    Commits,
    Echo,
    Reads,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LocalCondition {
    /// Each with its reason for the operator.
    pub(crate) faults: BTreeMap<Probe, (Fault, String)>,
    /// True before the first decision, so that a node with a wrong key is not ready for a moment.
    pub(super) steps_aside: bool,
    pub(super) is_lagging: bool,
}

impl LocalCondition {
    pub(super) fn new() -> LocalCondition {
        LocalCondition { faults: BTreeMap::new(), steps_aside: true, is_lagging: false }
    }

    pub(super) fn note_fault(&mut self, probe: Probe, found: Option<(Fault, String)>) {
        self.faults.remove(&probe);
        if let Some((fault, mut reason)) = found {
            reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
            self.faults.insert(probe, (fault, reason));
        }
    }

    /// Returns whether this lag is too much for a ready node.
    pub(super) fn lags(&self, entries: u64) -> bool {
        entries > if self.is_lagging { READY_AGAIN_LAG_ENTRIES } else { LAG_ENTRIES_MAX }
    }

    /// What this probe has found, as a sentence.
    pub(super) fn fault_of(&self, probe: Probe) -> Option<String> {
        self.faults.get(&probe).map(|(fault, reason)| format!("this node {fault}: {reason}"))
    }

    pub(crate) fn with_disk(&self, disk: DiskCondition) -> Condition {
        Condition { disk, fault: self.faults.values().map(|(fault, _)| *fault).max() }
    }

    pub(crate) fn diagnosis(&self, disk: DiskCondition) -> Diagnosis {
        let (fault, reason) = self.faults.values().max_by_key(|it| it.0).cloned().unzip();
        let gives_way = self.steps_aside && self.with_disk(disk).has_problem();
        Diagnosis { fault, reason: reason.unwrap_or_default(), gives_way }
    }
}
