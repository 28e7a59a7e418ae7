//! What the peer service needs from the node it serves. A node listens before it is in a cluster, so most of this is set later.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Actor, PackageId};
use cratekeeper_state::{LogIndex, Progress};
use cratekeeper_wire::pb::peer as pb;
use futures::future::BoxFuture;
use openraft::EntryPayload;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::newest_vote::NewestVote;
use super::reports::AppliedReport;
use crate::cookie_key::CookieKey;
use crate::delays::Delays;
use crate::disk_space::Room;
use crate::identity::Identity;
use crate::node_file::NodeFile;
use crate::raft::Raft;
use crate::raft_types::{Entry, LogId, Member, Vote};
use crate::read_lease::ReadLease;
use crate::{ClusterStatus, CommandOutcome, ExecuteError, LastDownloads, MembershipError, Request};

/// The answer of this node itself. A node never forwards a request that was forwarded to it.
pub(crate) type Answer<T, E> = BoxFuture<'static, Result<T, CallError<E>>>;

/// How the leader confirms that a quorum still follows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Confirmation {
    /// With extra heartbeats, because a client waits.
    Now,
    /// With the next regular heartbeat.
    WithHeartbeat,
    /// Like `Now`, but the leader first grants a read lease to the node that asks.
    WithLease,
}

/// What a node must have applied to see everything that was acknowledged before it asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadIndex {
    pub(crate) index: LogIndex,
    /// The node that asked holds a read lease: later writes wait until it has applied them.
    pub(crate) has_lease: bool,
}

/// What another member knows about the leader.
#[derive(Debug)]
pub(crate) struct LeaderSighting {
    pub(crate) leader: Option<(u64, Member)>,
    /// How long ago the member has heard that leader. `None` if it never has.
    pub(crate) heard: Option<Duration>,
    /// Term of the newest vote that the member knows.
    pub(crate) term: u64,
}

/// What other nodes ask a member.
pub(crate) trait PeerRequests: Send + Sync {
    /// Executes a request if this node leads. `since` is the newest event that the sender had when the request came in.
    fn execute(
        &self,
        request: Request,
        since: u64,
        deadline: Instant,
    ) -> Answer<CommandOutcome, ExecuteError>;

    /// Returns a read index for `node`, if this node leads.
    fn read_index(
        &self,
        node: u64,
        confirmation: Confirmation,
        deadline: Instant,
    ) -> Answer<ReadIndex, NoQuorum>;

    /// Returns the cluster as this node sees it, leader or not; `None` while the node is stopping.
    fn status(&self) -> Option<ClusterStatus>;

    /// Returns the condition of this node, without using its disk. With `test_writes`, it soon writes to its blob storage.
    fn report(&self, test_writes: bool) -> Option<AppliedReport>;

    /// Makes a change for the administrator `by`. Returns the removed node or the new leader.
    fn change(&self, change: Change, by: Actor, deadline: Instant) -> Answer<u64, MembershipError>;

    fn join(&self, request: pb::JoinRequest) -> BoxFuture<'static, JoinAnswer>;

    /// True if the node was a member and has been removed, as applied here. A removed node never becomes a member again.
    fn was_removed(&self, node: u64) -> bool;

    /// The leader expects a log entry that this node has acknowledged to it, but that is missing here.
    fn lacks(&self, entry: LogId);

    /// The leader has sent the time of a quorum.
    fn hear_time(&self, time_ms: u64);

    /// Returns the record of the node with this volume from this node's tarball store. The error describes what failed.
    fn record(&self, incarnation: String) -> BoxFuture<'static, Result<Option<Bytes>, String>>;

    /// Returns the last downloads of a package that this node knows. `None` if some of its own may be missing.
    fn last_downloads(&self, package: PackageId) -> BoxFuture<'static, Option<LastDownloads>>;

    /// Returns who has downloaded what through this node since its last write to the records.
    fn new_downloaders(&self) -> BoxFuture<'static, Option<Vec<Bytes>>>;

    /// Announces the removal of this node, for the given time. Returns true while clients may still need the node.
    fn expect_removal(&self, valid_for: Duration) -> bool;

    /// Notifies this node that it will be removed within the given time. If the removal fails, the node keeps running.
    fn leave(&self, within: Duration);
}

/// Changes that only the leader can make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    Remove(u64),
    /// Transfers leadership to the given node, or to the best voter.
    HandOver(Option<u64>),
}

/// Why a node could not answer.
#[derive(Debug)]
pub(crate) enum CallError<E> {
    /// Nothing was done. Contains the leader to ask instead, if it is known.
    NotLeader(Option<(u64, Member)>),
    Failed(E),
}

impl<E> From<E> for CallError<E> {
    fn from(error: E) -> CallError<E> {
        CallError::Failed(error)
    }
}

/// No quorum confirmed this leader within the deadline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no quorum follows this leader")]
pub(crate) struct NoQuorum;

#[derive(Debug)]
pub(crate) enum JoinAnswer {
    Joined {
        node: u64,
        cluster: String,
        members: Vec<(u64, Member)>,
    },
    NotLeader(Option<(u64, Member)>),
    /// A permanent refusal, with a message for the operator.
    Refused(String),
    /// A temporary refusal, with a message. A retry can succeed.
    Later(String),
}

/// A cluster asks this node to join it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Invitation {
    pub(crate) cluster: String,
    pub(crate) peers: Vec<String>,
}

/// What only a node in a cluster has. Set once, when the node has founded, joined or continued one.
pub(crate) struct MemberState {
    pub(crate) identity: Identity,
    pub(crate) raft: Raft,
    pub(crate) newest_vote: NewestVote,
    pub(crate) requests: Box<dyn PeerRequests>,
}

pub(crate) struct PeerHost {
    /// Content of `data/NODE`. It names the cluster before Raft has started.
    pub(crate) file: Arc<parking_lot::Mutex<NodeFile>>,
    pub(crate) name: String,
    /// See `NodeOptions::config_hash`.
    pub(crate) config_hash: String,
    /// The highest feature level that this node supports.
    pub(crate) feature_level_max: u32,
    /// The newest state format that this node can read.
    pub(crate) state_format: u32,
    /// `data/incoming`, the directory for snapshots that are being received.
    pub(crate) incoming: PathBuf,
    /// What this node has applied.
    pub(crate) progress: watch::Receiver<Progress>,
    /// What this node reports about itself, apart from its progress.
    pub(crate) condition: watch::Receiver<AppliedReport>,
    pub(crate) lease: ReadLease,
    pub(crate) cookie_key: CookieKey,
    pub(crate) delays: Arc<Delays>,
    /// Free space on this node's disk.
    pub(crate) room: watch::Receiver<Room>,
    /// The newest invitation into a cluster. Only a node that waits to join one reads it.
    pub(crate) invitations: watch::Sender<Option<Invitation>>,
    /// Ends the long-running streams. Cancel it first when the node stops.
    pub(crate) stopping: CancellationToken,
    pub(crate) joined: OnceLock<MemberState>,
    /// Held while a snapshot is received.
    pub(crate) receiving: Arc<Mutex<()>>,
    /// The leader that has last chosen this node as its successor.
    pub(crate) predecessor: parking_lot::Mutex<Option<Vote>>,
}

impl PeerHost {
    /// A node without free disk space accepts no entries: a failed write to the log ends the process, and a partly written log is useless.
    /// Heartbeats carry no entries and are still answered, so no node starts an election because of this.
    /// The blank entry of a new leader passes too, because reads wait for it.
    pub(crate) fn has_room_for(&self, entries: &[Entry]) -> bool {
        entries.iter().all(|entry| matches!(entry.payload, EntryPayload::Blank))
            || *self.room.borrow() != Room::Full
    }

    /// Returns UNAVAILABLE while this node is in no cluster.
    pub(crate) fn joined(&self) -> Result<&MemberState, Status> {
        self.joined.get().ok_or_else(|| Status::unavailable("this node is not in a cluster yet"))
    }
}

impl MemberState {
    /// Finds a member in the membership known here, whether committed or still in progress.
    pub(crate) fn member(&self, node: u64) -> Option<Member> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let under_way = metrics.membership_config.membership().get_node(&node);
        let committed = || metrics.committed_membership_config.membership().get_node(&node);
        under_way.or_else(committed).cloned()
    }

    /// The current leader, as far as this node knows.
    pub(crate) fn leader(&self) -> Option<(u64, Member)> {
        let leader = self.raft.metrics().borrow_watched().current_leader?;
        Some((leader, self.member(leader)?))
    }

    /// The newest vote that this node knows.
    pub(super) fn vote(&self) -> Vote {
        self.raft.metrics().borrow_watched().vote
    }

    /// True if this node leads in term `term` or a later one. A leader knows every member.
    pub(super) fn leads_since(&self, term: u64) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        // Right after a start, the vote may still name this node. It does not lead then, and has not read the membership yet.
        metrics.state.is_leader()
            && metrics.current_leader == Some(self.identity.node)
            && metrics.current_term >= term
    }
}

pub(super) fn stopped(fatal: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("Raft has stopped on this node: {fatal}"))
}
