//! Types for openraft. None of them is stored or sent directly: `cratekeeper-wire` defines the bytes.

pub(crate) mod convert;

use bytes::Bytes;
use cratekeeper_state::{Database, LogIndex, StorageError};
use openraft::raft::{AppendEntriesRequest, VoteRequest};

use crate::api::NodeRole;

/// What one log entry proposes: an encoded `Append` of the wire crate, kept as bytes so that no node re-encodes it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Proposal {
    pub(crate) bytes: Bytes,
}

impl std::fmt::Debug for Proposal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Proposal({} bytes)", self.bytes.len())
    }
}

impl std::fmt::Display for Proposal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self:?}")
    }
}

/// Result of applying a log entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ApplyOutcome {
    /// The events are stored. `sequence` belongs to the last one.
    Stored { sequence: u64 },
    /// A stream in the read set had changed, so nothing was stored.
    Conflict,
    /// A blank or membership entry.
    Nothing,
}

impl std::fmt::Display for ApplyOutcome {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self:?}")
    }
}

/// A node in the membership.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Member {
    /// `host:port` of its peer service.
    pub(crate) address: String,
    /// Id of its volume. An erased volume gets a new one, and therefore a new node id.
    pub(crate) incarnation: String,
    pub(crate) name: String,
    pub(crate) role: NodeRole,
}

impl std::fmt::Display for Member {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} at {}", self.name, self.address)
    }
}

openraft::declare_raft_types!(
    pub(crate) TypeConfig:
        D = Proposal,
        R = ApplyOutcome,
        NodeId = u64,
        Node = Member,
);

pub(crate) type Metrics = openraft::RaftMetrics<TypeConfig>;
pub(crate) type ServerMetrics = openraft::metrics::RaftServerMetrics<TypeConfig>;
pub(crate) type LogId = openraft::type_config::alias::LogIdOf<TypeConfig>;
pub(crate) type Vote = openraft::type_config::alias::VoteOf<TypeConfig>;
pub(crate) type Entry = openraft::type_config::alias::EntryOf<TypeConfig>;
pub(crate) type Membership = openraft::Membership<u64, Member>;
pub(crate) type StoredMembership = openraft::type_config::alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<TypeConfig>;

/// The index of an entry, or 0 if there is none.
pub(crate) fn index_of(id: Option<LogId>) -> LogIndex {
    LogIndex(id.map_or(0, |id| id.index))
}

/// The rows that Raft keeps in a database of the state, in openraft's types.
pub(crate) trait RaftRows {
    fn applied(&self) -> Result<Option<LogId>, StorageError>;

    fn membership(&self) -> Result<StoredMembership, StorageError>;
}

impl RaftRows for Database {
    fn applied(&self) -> Result<Option<LogId>, StorageError> {
        Ok(self.applied_id()?.as_ref().map(convert::log_id_from_pb))
    }

    fn membership(&self) -> Result<StoredMembership, StorageError> {
        match self.stored_membership()? {
            None => Ok(StoredMembership::default()),
            Some(stored) => convert::stored_membership_from_pb(&stored)
                .map_err(|error| StorageError::Damaged(error.to_string())),
        }
    }
}

/// The request of a candidate. `predecessor` is a leader that has transferred its leadership, so voters need not wait for its lease to expire.
/// That holds only for the next term.
pub(crate) fn vote_request(
    vote: Vote,
    last_log_id: Option<LogId>,
    predecessor: Option<Vote>,
) -> VoteRequest<TypeConfig> {
    let leadership_transfer_from =
        predecessor.filter(|leader| leader.leader_id.term + 1 == vote.leader_id.term);
    VoteRequest { vote, last_log_id, leadership_transfer_from }
}

/// True if the leader that sends this heartbeat has committed nothing in its term yet. Until then, it cannot confirm reads.
pub(crate) fn is_from_new_leader(heartbeat: &AppendEntriesRequest<TypeConfig>) -> bool {
    let term = heartbeat.vote.leader_id.term;
    heartbeat.leader_commit.is_none_or(|committed| committed.leader_id.term < term)
}
