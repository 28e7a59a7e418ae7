//! Types for the callers of [`Cluster`](crate::Cluster): options, requests, results and errors.

mod claim;
mod store_use;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{
    Actor, Command, Event, Login, PackageId, PublicPackage, Rejection, RequestId, Settings,
    StreamId, TokenHash, TokenId,
};
pub use cratekeeper_state::results::*;
use cratekeeper_wire::TreeHead;
pub use cratekeeper_wire::backup::HistoryHead;
use futures::future::BoxFuture;

use cratekeeper_base::{TASK_PANICKED, with_causes};

pub use claim::{Claim, Lineage, StoreOwner};
pub use store_use::StoreUse;

pub type CheckFuture<'a> = BoxFuture<'a, Result<(), StoreProblem>>;
/// Called with the expected owner of the tarball store.
pub type StoreCheck = Arc<dyn Fn(StoreOwner) -> CheckFuture<'static> + Send + Sync>;

/// What the cluster needs from the tarball store, apart from its records. Each check gets the expected owner.
pub trait StoreOwnership: Send + Sync {
    /// Called before founding. Claims the store for the cluster, or returns why it cannot.
    fn claim(&self, owner: StoreOwner) -> CheckFuture<'_>;

    /// Called before joining. Checks that this node uses the same store as the cluster.
    fn check(&self, owner: StoreOwner) -> CheckFuture<'_>;

    /// Called when a node starts again with its volume. Checks that no other history has taken over the store.
    fn confirm(&self, owner: StoreOwner) -> CheckFuture<'_>;

    /// Called while the node runs. Reads the claim, and reports a problem with it to the operator.
    fn review_claim(&self, lineage: Lineage, leads: bool) -> RecordFuture<Claim>;

    /// Called every few seconds. Tries an upload if the last one has failed. With `is_due`, it also looks for uploads that hang.
    fn test_uploads(&self, is_due: bool) -> BoxFuture<'_, ()>;

    /// Why uploads fail at the moment, if this node knows a reason.
    fn upload_problem(&self) -> Option<String>;

    /// Called while the node runs. The node must store no tarballs until this is called with [`StoreUse::Shared`].
    fn restrict(&self, state: &StoreUse);
}

/// Why a node cannot use its tarball store, as a message for the operator.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreProblem {
    /// It does not answer now.
    #[error("{0}")]
    Unavailable(String),
    /// It answers, but no cluster has claimed it. Perhaps the share is not mounted yet.
    #[error("{0}")]
    Unclaimed(String),
    /// It belongs to another cluster or history.
    #[error("{0}")]
    Refused(String),
}

/// The error is a message for the operator.
pub type RecordFuture<T> = BoxFuture<'static, Result<T, String>>;

/// Small objects in the tarball store, outside of the data directory.
#[derive(Clone)]
pub struct Records {
    pub read: Arc<dyn Fn(String) -> RecordFuture<Option<Bytes>> + Send + Sync>,
    pub write: Arc<dyn Fn(String, Bytes) -> RecordFuture<()> + Send + Sync>,
}

/// For each version of a package that was downloaded today or yesterday: the last day, such as `2026-11-21`.
pub type LastDownloads = BTreeMap<String, String>;
/// Returns those that this node knows. `None` if some of its own may be missing.
pub type DownloadsReader =
    Arc<dyn Fn(PackageId) -> BoxFuture<'static, Option<LastDownloads>> + Send + Sync>;

/// By node ID.
pub type DownloadsOfNodes = BTreeMap<u64, Result<LastDownloads, QuestionError>>;

/// Returns who has downloaded what through this node since its last write to the records, in their format. `None` after a failure.
pub type DownloadersReader = Arc<dyn Fn() -> BoxFuture<'static, Option<Vec<Bytes>>> + Send + Sync>;
/// By node ID.
pub type DownloadersOfNodes = BTreeMap<u64, Result<Vec<Bytes>, QuestionError>>;

/// A node has not answered a question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuestionError;

#[cfg(test)]
impl Records {
    pub(crate) fn in_memory() -> Records {
        // All nodes of a cluster must share them, and no two nodes have the same name.
        static KEPT: parking_lot::Mutex<BTreeMap<String, Bytes>> =
            parking_lot::Mutex::new(BTreeMap::new());
        Records {
            read: Arc::new(|name| {
                let found = KEPT.lock().get(&name).cloned();
                Box::pin(async { Ok(found) })
            }),
            write: Arc::new(|name, bytes: Bytes| {
                KEPT.lock().insert(name, bytes);
                Box::pin(async { Ok(()) })
            }),
        }
    }
}

/// The error for a node that has peers, but neither certificates nor `peer.insecure`.
pub const PEER_CERTIFICATES_MISSING: &str = "missing peer certificates: a cluster of several nodes needs mutual TLS. Issue them with `cratekeeper certs new --cluster ID`, and set peer.tls_certificate, peer.tls_key and peer.tls_ca on all nodes. Set peer.insecure only if a service mesh authenticates the nodes.";

/// Everything that a node needs to start. No field has a default, and the server's configuration has validated all of them.
#[derive(Clone)]
pub struct NodeOptions {
    pub data_dir: PathBuf,
    /// Where the peer service listens.
    pub peer_listen: SocketAddr,
    /// If false, the peer port stays closed, and a data directory with other members is refused.
    pub expects_peers: bool,
    /// `host:port` at which other nodes reach this one.
    pub peer_address: String,
    /// Name shown in status (`cratekeeper-0`).
    pub name: String,
    /// Role with which the node joins. It keeps this role.
    pub role: NodeRole,
    /// Highest feature level that this node may support. `None` means the newest one that this release knows.
    pub feature_level_max: Option<u32>,
    /// Speed limit for each snapshot that this node sends as the leader. `None` means no limit.
    pub snapshot_bytes_per_second: Option<u64>,
    pub tls: Option<PeerTls>,
    pub start: Start,
    pub tarball_store: Arc<dyn StoreOwnership>,
    /// Where this node records its progress, to recognize an older copy of its data directory. The quorum record is there, too.
    pub records: Records,
    /// History of a backup, with which a new cluster begins. `None` means an empty history.
    pub restore: Option<Restore>,
    pub settings: Settings,
    /// Hash of the settings that all nodes should share.
    pub config_hash: String,
    pub raft: RaftOptions,
    /// After this time without contact with a quorum, a node no longer knows which tokens are valid; see `Cluster::knows_tokens`.
    pub token_trust: Duration,
    /// For this time after its last confirmation, a node serves reads and accepts tokens while no quorum exists. Zero turns that off.
    pub reads_without_quorum: Duration,
    /// How long a delay can extend the wait for a token or a barrier; see `Cluster::delay`.
    pub request_timeout: Duration,
    /// True if reads need a token. Then a node that does not know which tokens are valid is not ready.
    pub reads_need_tokens: bool,
    /// Free space to keep on the disk of `data_dir`. With less, the node accepts no changes and does not lead. With less than half of it,
    /// the node does not accept log entries from the leader either.
    pub disk_reserve_bytes: u64,
    /// Maximum number of crates, accounts and sessions whose state is in memory. `index_cache_bytes` limits the memory for index files.
    pub folded_crates_max: usize,
    pub index_cache_bytes: usize,
}

/// What a node does with an empty data directory. A directory that belongs to a node ignores this, with one exception: the first node of a
/// cluster completes its founding if that was interrupted.
#[derive(Debug, Clone)]
pub enum Start {
    /// Ask all `peers`, if there are any. If none belongs to a cluster, found one with this id and this first administrator.
    Found {
        cluster: String,
        peers: Vec<String>,
        admin: Login,
        admin_token: TokenId,
        admin_token_hash: TokenHash,
    },
    /// Wait until one of `peers` belongs to a cluster, or a member invites this node. Then join that cluster. If `cluster` is set, join no
    /// other.
    Join { cluster: Option<String>, peers: Vec<String> },
}

/// Role of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum NodeRole {
    /// It votes, and may become the leader.
    #[default]
    Voter,
    /// It has all data, serves reads and forwards writes. It never votes.
    Reader,
}

pub type RecordBatches = tokio::sync::mpsc::Receiver<Result<Vec<Bytes>, String>>;

/// History of a backup, with which a new cluster begins.
#[derive(Clone)]
pub struct Restore {
    /// Expected history head after the last record.
    pub from: HistoryHead,
    /// Returns all records of the history, in order. The error is a message for the operator.
    pub records: Arc<dyn Fn() -> RecordBatches + Send + Sync>,
    /// Called before the volume changes, to refuse early what `claim_store` would refuse. An interrupted restore skips it, because that may
    /// already hold the store.
    pub check_store: Option<StoreCheck>,
    /// Called after the history was verified and before it takes effect. Transfers the tarball store to the new history.
    pub claim_store: StoreCheck,
    /// A new token for an administrator of the restored history. A token that the history knows stays as it is, even if it was revoked.
    pub admin_token: Option<(Login, TokenId, TokenHash)>,
    /// Whether the restore continues without that token if the account is not an active administrator.
    pub is_admin_token_optional: bool,
    /// Called with the number of events restored so far.
    pub progress: Arc<dyn Fn(u64) + Send + Sync>,
}

impl std::fmt::Debug for Restore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Restore({:?})", self.from)
    }
}

/// Result of a restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreOutcome {
    /// The history with its new id. It ends with the events that record the restore.
    pub now: HistoryHead,
    /// Id of the node that has this history.
    pub node: u64,
}

/// PEM files for connections between nodes. They are read at the start and again when they change. Both sides of every connection present a
/// certificate that `ca` has signed, for the host of the node's peer address.
#[derive(Debug, Clone)]
pub struct PeerTls {
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// One or more certificate authorities. To replace one, use a bundle of both for a while.
    pub ca: PathBuf,
    /// True if certificates must name the cluster, as a URI `cratekeeper://<cluster id>`. A certificate that names any clusters must always
    /// name this one.
    pub require_cluster: bool,
}

#[derive(Debug, Clone)]
pub struct RaftOptions {
    pub heartbeat: Duration,
    pub election_min: Duration,
    pub election_max: Duration,
    /// A node builds a snapshot after this many log entries. It then keeps the last `keep_entries` of those that the snapshot contains.
    pub snapshot_entries: u64,
    pub keep_entries: u64,
}

/// A command, with its caller and the id of the request.
#[derive(Debug, Clone)]
pub struct Request {
    pub actor: Actor,
    pub request: RequestId,
    pub command: Command,
}

impl Request {
    /// A request with an ID of its own. One that repeats the ID of another request counts as its retry.
    pub fn new(actor: Actor, command: impl Into<Command>) -> Request {
        Request {
            actor,
            request: RequestId(*uuid::Uuid::new_v4().as_bytes()),
            command: command.into(),
        }
    }
}

/// The events that a command would have according to this node, or `None` if only the leader can tell.
pub type DryRunEvents = Option<Vec<(StreamId, Event)>>;

/// An acknowledged command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandOutcome {
    /// Sequence of the last event of the command. If the command had nothing to change, sequence of the newest event at that time.
    pub sequence: u64,
    /// Empty if the command had nothing to change.
    pub events: Vec<Event>,
}

/// Why the cluster is slow at the moment. A later variant explains the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Delay {
    #[error("this node was paused or had no CPU time")]
    Pause,
    #[error("the nodes are electing a leader")]
    Election,
    #[error("the nodes are waiting for a slow disk")]
    SlowDisk,
}

#[derive(Debug, thiserror::Error)]
pub enum ExecuteError {
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// No leader could decide before the deadline. Nothing was written.
    #[error("the cluster has no leader with a quorum")]
    NoLeader,
    /// Like `NoLeader`, but the cluster is only slow.
    #[error(transparent)]
    Delayed(Delay),
    /// The data that the command depends on kept changing. Nothing was written.
    #[error("the crate kept changing; try again")]
    Busy,
    /// The deadline passed while the command was in progress. It may or may not take effect.
    #[error("the outcome is unknown")]
    OutcomeUnknown,
    #[error("the node is stopping")]
    Stopping,
    /// The leader's disk is almost full, and no other node can lead. Nothing was written.
    #[error("the disk is almost full")]
    DiskFull,
    #[error(
        "Cratekeeper cannot apply this change because of a defect. Nothing was changed; the leader's log has details"
    )]
    Defect,
    #[error("storage")]
    Storage(#[source] Box<dyn std::error::Error + Send + Sync>),
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("storage")]
    Storage(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The client has seen newer data than this node has, and the node did not catch up in time.
    #[error("this node lacks acknowledged changes")]
    Behind,
    /// The node has not joined a cluster, or is not yet caught up.
    #[error("this node is not ready")]
    NotReady,
}

impl From<tokio::task::JoinError> for ReadError {
    fn from(error: tokio::task::JoinError) -> ReadError {
        ReadError::Storage(format!("{TASK_PANICKED}: {error}").into())
    }
}

/// What the history knows about a public package.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RecordedPublicPackage {
    pub package: PublicPackage,
    /// Sequence of its newest event. 0 if it has none.
    pub sequence: u64,
}

/// The history of a crate begins with its creation, its owner and its first version.
pub const FIRST_VERSION_POSITION: u64 = 3;

/// Versions in the version log, and how it continues what a client has seen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvenVersions {
    /// ID of the history.
    pub history: String,
    pub head: TreeHead,
    /// `None` if the client has seen nothing, or another history.
    pub since: Option<LogSince>,
    /// Without those that are missing or hidden.
    pub versions: Vec<ProvenVersion>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberRole {
    Voter,
    /// It becomes a voter when it has caught up.
    Learner,
    /// It never becomes a voter.
    Reader,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    pub node: u64,
    pub name: String,
    pub address: String,
    pub role: MemberRole,
    pub leader: bool,
    pub this_node: bool,
    /// As last reported to the leader. `None` if there is no report, or if this node could not ask the leader.
    pub sequence: Option<u64>,
    pub lag_entries: Option<u64>,
    pub ready: Option<bool>,
    /// It is about to stop.
    pub draining: bool,
    /// Release that the node runs. This and the highest feature level it supports are `None` if the node is not connected to the leader.
    pub release: Option<String>,
    pub feature_level_max: Option<u32>,
    /// Free space on the disk of the data directory. `None` if unknown.
    pub free_disk_bytes: Option<u64>,
    /// Crate versions that the node has prefetched, and those that it lacks. `None` if it does not prefetch.
    pub cached_crates: Option<u64>,
    pub missing_crates: Option<u64>,
    /// `Working` if unknown.
    pub disk: crate::disk_condition::DiskCondition,
    pub diagnosis: crate::condition::Diagnosis,
    /// See `NodeOptions::config_hash`. Only those of one release can be compared.
    pub config_hash: Option<String>,
    /// How far its clock is ahead of a quorum's. 0 if the difference is small or unknown.
    pub clock_offset_seconds: i64,
    /// When the first of the node's certificates expires, in milliseconds since 1970. `None` without TLS, and if unknown.
    pub certificate_expires_at_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterStatus {
    pub cluster: String,
    pub history: String,
    pub node: u64,
    pub leader: Option<u64>,
    pub term: u64,
    pub sequence: u64,
    /// Chain hash at `sequence`, in hex.
    pub chain: String,
    pub feature_level: u32,
    pub last_log: u64,
    pub applied: u64,
    pub snapshot: Option<u64>,
    pub purged: Option<u64>,
    pub members: Vec<MemberStatus>,
}

/// Why a node must stop.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// Raft or its storage has stopped. A restart may help.
    #[error("{0}")]
    Broken(String),
    /// An error message for the operator: the node was removed or refused, or has another history.
    #[error("{0}")]
    Refused(String),
}

/// One of the checks for readiness.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    pub name: &'static str,
    pub passed: bool,
    /// Result of the check, as text.
    pub found: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readiness {
    /// All checks have passed.
    pub ready: bool,
    /// Why the node is not ready, as text.
    pub reason: String,
    pub checks: Vec<Check>,
}

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An error message about something that the operator must fix.
    #[error("{0}")]
    Refused(String),
    #[error("{what}")]
    Storage {
        what: String,
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

#[derive(Debug, thiserror::Error)]
pub enum MembershipError {
    #[error("{0}")]
    Refused(String),
    /// The caller may not do this.
    #[error(transparent)]
    Rejected(Rejection),
    #[error("the cluster has no leader with a quorum")]
    NoLeader,
    #[error("the operation did not finish in time; it may still complete")]
    Unfinished,
}

impl From<ExecuteError> for MembershipError {
    fn from(error: ExecuteError) -> MembershipError {
        match error {
            ExecuteError::Rejected(rejection) => MembershipError::Rejected(rejection),
            ExecuteError::OutcomeUnknown => MembershipError::Unfinished,
            ExecuteError::NoLeader
            | ExecuteError::Delayed(_)
            | ExecuteError::Busy
            | ExecuteError::Stopping => MembershipError::NoLeader,
            ExecuteError::DiskFull | ExecuteError::Defect | ExecuteError::Storage(_) => {
                MembershipError::Refused(with_causes(&error))
            }
        }
    }
}
