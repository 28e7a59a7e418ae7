//! State of the cluster, and changes of its members.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// State of the cluster, as known to the node that answers.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ClusterStatus {
    /// `healthy`, `degraded` (it works, but needs attention), or `no majority` (the node that answers has no contact with a quorum of the
    /// voters).
    pub health: String,
    /// What this means, and what to do.
    pub findings: Vec<String>,
    /// ID of the cluster, chosen when it was created.
    pub cluster: String,
    /// ID of the cluster's history.
    pub history: String,
    /// ID of the node that answers.
    pub node: u64,
    /// ID of the leader, or null if there is none.
    pub leader: Option<u64>,
    /// Why the node has no contact with a quorum, or null.
    pub problem: Option<String>,
    pub term: u64,
    /// Sequence number of the newest event applied on this node.
    pub sequence: u64,
    /// SHA-256 over all events up to `sequence`, in hex. Every node has the same value at the same sequence number.
    pub chain: String,
    pub feature_level: u32,
    /// Index of the newest log entry on this node.
    pub last_log: u64,
    /// Index of the newest log entry applied on this node.
    pub applied: u64,
    /// Index of the newest log entry in the snapshot.
    pub snapshot: Option<u64>,
    /// Index of the newest log entry that was purged.
    pub purged: Option<u64>,
    /// Location of the blob storage.
    pub object_store: String,
    /// Problems of the blob storage that the answering node knows, or null.
    pub object_store_problem: Option<String>,
    pub members: Vec<Member>,
    /// Null if this node has no automatic backups.
    pub backup: Option<LastBackup>,
    /// What a loss would cost now.
    pub at_risk: Option<DataAtRisk>,
}

/// What a loss would cost now. It counts only what `backup.to` and `backup.events_in_bucket` contained up to a minute ago, and does not affect
/// `health`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DataAtRisk {
    /// Loss of packages if the blob storage is lost: `nothing`, `partial` (any after some event), `everything` or `unknown`.
    pub blob_storage: String,
    /// Loss of events if all data directories are lost, with the same values. Includes packages that are stored there.
    pub volumes: String,
    /// Both in one line, with reasons and assumptions.
    pub summary: String,
}

/// Newest automatic backup. Up to a minute old.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LastBackup {
    /// Directory, or `s3://bucket/prefix`.
    pub location: String,
    /// End of the last successful backup, or null if there is none or if it is unknown.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub finished_at: Option<Timestamp>,
    /// Sequence number of the newest event in the backup.
    pub sequence: Option<u64>,
    /// Why the last backup is unknown, or null.
    pub problem: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Member {
    pub node: u64,
    pub name: String,
    /// Address for the other nodes, as `host:port`.
    pub address: String,
    /// `voter`, `learner` (becomes a voter when it has caught up) or `reader` (never votes).
    pub role: String,
    pub leader: bool,
    /// True for the node that answers.
    pub this_node: bool,
    /// Sequence number of the newest event applied on the member, or null if unknown.
    pub sequence: Option<u64>,
    /// Number of log entries that the member is behind, or null if unknown.
    pub lag_entries: Option<u64>,
    /// True if the member is ready for requests, or null if unknown.
    pub ready: Option<bool>,
    /// True if the member is about to stop.
    pub draining: bool,
    /// The worst fault of the member: `blob_writes`, `blob_reads`, `replication` or `disk_reads`. Null if none is known.
    pub fault: Option<String>,
    /// True if the member leaves its clients to others, because of a fault or its disk.
    #[serde(default)]
    pub gives_way: bool,
    /// Release that the member runs, or null if unknown.
    pub release: Option<String>,
    /// Highest feature level that the member supports, or null if unknown.
    pub feature_level_max: Option<u32>,
    /// Free space on the disk of the member's data directory, or null if unknown.
    pub free_disk_bytes: Option<u64>,
    /// Number of crate versions that the member has prefetched into its disk cache. Null if it does not prefetch, or if unknown.
    pub cached_crates: Option<u64>,
    /// Number of crate versions for which the member may still need the bucket. Null like `cached_crates`.
    pub missing_crates: Option<u64>,
    /// Expiry time of the member's certificate for clients or for other nodes, whichever is first. Null without TLS, or if unknown.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub certificate_expires_at: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"address": "cratekeeper-3.example.org:8081"}))]
pub struct Invitation {
    /// The node's `peer.advertise`, as `host:port`.
    pub address: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
// Clients may have generated code with this name.
#[schema(as = Invited)]
pub struct InvitationResponse {
    /// ID of the new member.
    pub node: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Successor {
    /// ID of a voter. Default: the voter with the newest log.
    pub node: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Leader {
    /// ID of the current leader.
    pub leader: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SnapshotTaken {
    /// Index of the newest log entry in the snapshot.
    pub index: u64,
}
