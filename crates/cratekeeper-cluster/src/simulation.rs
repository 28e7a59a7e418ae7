//! Access to a node that a simulation needs in addition to the API: its disk, calls to it, and its internal state.

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use crate::cluster::Cluster;
use crate::node::Node;
use crate::raft::log_rows::read_ids;
use crate::raft_types::LogId;

pub use crate::simulated_calls::{
    Calls, call_only_copies, correct_names, hang_calls, host_of_copy, reassign_address,
    resume_calls,
};
pub use crate::simulated_disk::{
    Disk, DiskWork, disk, disk_begins_with, forget_disk, hang_disk, slow_disk, write_ahead_logs,
};

/// Term, node and index of a log entry or a leader; in the order in which Raft compares them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    pub term: u64,
    pub node: u64,
    pub index: u64,
}

impl EntryId {
    fn of(id: LogId) -> EntryId {
        EntryId { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

/// State of a member at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct View {
    pub node: u64,
    pub running: bool,
    pub leads: bool,
    pub term: u64,
    /// Term, node and whether a quorum has granted it.
    pub vote: (u64, u64, bool),
    pub leader: Option<u64>,
    pub last_log: Option<u64>,
    pub synced_log: Option<u64>,
    pub committed: Option<EntryId>,
    pub applied: Option<EntryId>,
    pub snapshot: Option<EntryId>,
    pub purged: Option<EntryId>,
    /// Sets of voters in the membership that this node knows. There are two sets while the membership changes.
    pub voters: Vec<Vec<u64>>,
    pub learners: Vec<u64>,
    pub sequence: u64,
    pub ready: bool,
    /// For how long a write has made no progress.
    pub disk_wait: Duration,
}

/// Reads the internal state of a node without keeping it alive.
#[derive(Clone)]
pub struct NodeInspector {
    node: Weak<Node>,
}

impl Cluster {
    pub fn inspector(&self) -> NodeInspector {
        NodeInspector { node: Arc::downgrade(self.node()) }
    }
}

impl NodeInspector {
    /// `None` if the node is gone or is not a member yet.
    pub fn view(&self) -> Option<View> {
        let node = self.node.upgrade()?;
        let member = node.member()?;
        let ready = node.readiness().ready;
        let metrics = member.metrics();
        let membership = metrics.membership_config.membership();
        let configs = membership.get_joint_config();
        let leader_id = metrics.vote.leader_id;
        let log = node.log_database()?;
        Some(View {
            node: metrics.id,
            running: metrics.running_state.is_ok(),
            leads: metrics.state.is_leader(),
            term: metrics.current_term,
            vote: (leader_id.term, leader_id.node_id, metrics.vote.committed),
            leader: metrics.current_leader,
            last_log: metrics.last_log_index,
            synced_log: disk(log.path()).synced_index,
            committed: metrics.local_committed.map(EntryId::of),
            applied: metrics.last_applied.map(EntryId::of),
            snapshot: metrics.snapshot.map(EntryId::of),
            purged: metrics.purged.map(EntryId::of),
            voters: configs.iter().map(|voters| voters.iter().copied().collect()).collect(),
            learners: membership.non_write_voter_ids().collect(),
            sequence: node.state().progress().borrow().sequence,
            ready,
            disk_wait: node.writes.longest_wait(),
        })
    }

    /// Ids and hashes of the existing log entries from `first` on.
    pub fn log(&self, first: u64) -> Option<io::Result<Vec<(EntryId, u32)>>> {
        let node = self.node.upgrade()?;
        let log = node.log_database()?;
        let ids = read_ids(&log, first);
        Some(ids.map(|ids| ids.into_iter().map(|(id, hash)| (EntryId::of(id), hash)).collect()))
    }

    /// Chain hash at a sequence, if the history there reaches it.
    pub fn chain_at(&self, sequence: u64) -> Option<[u8; 32]> {
        self.cluster()?.chain_hash_at(sequence).ok().flatten()
    }

    /// The node, if it still exists.
    pub fn cluster(&self) -> Option<Cluster> {
        self.node.upgrade().map(Cluster::of)
    }
}
