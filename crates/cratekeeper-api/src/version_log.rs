//! Proofs that versions are in the log of all published versions.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Versions to find in the version log, and what the client has seen of it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"versions": [{"name": "anvil", "version": "1.2.3"}]}))]
pub struct WantedProofs {
    /// Checkpoint from an earlier answer.
    #[serde(default)]
    pub seen: Option<String>,
    #[schema(max_items = 10000)]
    pub versions: Vec<NamedVersion>,
}

/// Version of a crate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedVersion {
    pub name: String,
    pub version: String,
}

/// Entries of the version log. It is a hash tree as in RFC 6962, and all hashes are in base64.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionProofs {
    /// The log now, in three lines: host and ID of the history, number of entries, and root hash.
    pub checkpoint: String,
    /// Proof that the log has only grown since the checkpoint in `seen`. Null if there is none.
    pub consistency: Option<Vec<String>>,
    /// Without versions that are missing, or that the client cannot see.
    pub entries: Vec<ProvenEntry>,
    /// Backups that were restored since `seen`, oldest first.
    pub restores: Vec<LogRestore>,
}

/// Entry of the version log, with its proof.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ProvenEntry {
    /// Position in the log, from 0.
    pub index: u64,
    /// JSON whose bytes never change: what was published, by whom, and when.
    pub entry: String,
    /// Proof that the log has the entry.
    pub proof: Vec<String>,
    /// Whether the version is yanked now. The log does not prove this.
    pub yanked: bool,
    /// Whether an administrator has removed the version since. The log does not prove this either.
    pub removed: bool,
}

/// Restore of a backup. It may have lost versions.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LogRestore {
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    /// Number of entries that the backup had.
    pub kept: u64,
}
