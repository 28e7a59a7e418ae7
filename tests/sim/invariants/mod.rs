//! The invariants, one file per property. Raft's invariants are checked while the simulation runs, from the internal state of the
//! nodes, and so are the files in the store. The other invariants of the registry are checked at the end, from the history.

mod applied_is_one_history;
mod committed_is_durable;
mod committed_stays;
mod election_safety;
mod leader_completeness;
mod log_matching;
mod monotone;
mod named_files_are_there;
mod order_of_positions;
pub(crate) mod registry;

use std::collections::BTreeMap;

use cratekeeper_cluster::simulation::{EntryId, NodeInspector, View};

pub(crate) use named_files_are_there::NamedFiles;

/// A snapshot of all nodes between two ticks.
pub(crate) struct Look {
    /// The running members, by name.
    pub(crate) nodes: BTreeMap<String, ObservedNode>,
}

pub(crate) struct ObservedNode {
    pub(crate) view: View,
    pub(crate) inspector: NodeInspector,
}

/// A log entry as a node showed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) id: EntryId,
    pub(crate) hash: u32,
}

/// Everything seen so far. Each new look is compared with it.
#[derive(Default)]
pub(crate) struct Ledger {
    /// The host that led, by term and node ID.
    leaders: BTreeMap<(u64, u64), String>,
    /// Committed entries by index.
    committed: BTreeMap<u64, Entry>,
    /// The last index up to which all entries are known to be committed.
    committed_up_to: Option<EntryId>,
    /// The last index that a majority had on disk.
    found_durable: Option<u64>,
    /// The last known state of each node, by ID.
    last: BTreeMap<u64, View>,
    /// The last durable log index of each node, by ID. A crash does not change it.
    durable: BTreeMap<u64, u64>,
    /// The hash of every entry seen. All nodes that have the entry must have the same hash.
    entries: BTreeMap<EntryId, u32>,
    /// The index up to which each node's log was read.
    read: BTreeMap<u64, u64>,
    /// Chain hashes by sequence.
    chain: BTreeMap<u64, [u8; 32]>,
    pub(crate) looks: u64,
}

type Violations = Vec<String>;

impl Ledger {
    /// Compares a look with everything seen before, and records it.
    pub(crate) fn judge(&mut self, look: &Look) -> Violations {
        self.looks += 1;
        let mut violations = Violations::new();
        for seen in look.nodes.values() {
            if let Some(synced) = seen.view.synced_log {
                self.synced(seen.view.node, synced);
            }
        }
        order_of_positions::judge(look, &mut violations);
        election_safety::judge(self, look, &mut violations);
        monotone::judge(self, look, &mut violations);
        log_matching::judge(self, look, &mut violations);
        committed_stays::judge(self, look, &mut violations);
        committed_is_durable::judge(self, look, &mut violations);
        leader_completeness::judge(self, look, &mut violations);
        applied_is_one_history::judge(self, look, &mut violations);
        for seen in look.nodes.values() {
            self.last.insert(seen.view.node, seen.view.clone());
        }
        violations
    }

    /// Records the last log index that the disk of a node has synced.
    pub(crate) fn synced(&mut self, node: u64, index: u64) {
        self.durable.insert(node, index);
    }

    /// Records that the volume of this node is lost. Its entries are no longer durable there.
    pub(crate) fn lost(&mut self, node: u64) {
        self.durable.remove(&node);
    }

    /// Records that this node has an older volume. Everything that it shows may have gone back.
    pub(crate) fn went_back(&mut self, node: u64) {
        self.lost(node);
        self.last.remove(&node);
        self.read.remove(&node);
    }

    /// Records that a node has restarted. Its log must be read again, and it may have applied less than before.
    pub(crate) fn restarted(&mut self, node: u64) {
        self.read.remove(&node);
        if let Some(last) = self.last.get_mut(&node) {
            last.committed = None;
            last.applied = None;
            last.snapshot = None;
            last.sequence = 0;
        }
    }

    pub(crate) fn committed(&self) -> Option<EntryId> {
        self.committed_up_to
    }
}
