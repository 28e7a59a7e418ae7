//! What owners do about retention: they keep releases, and restore those that a rule has removed.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"reason": "runs at a customer"}))]
pub struct KeepRequest {
    /// Why the release must stay. Everyone who can read the package sees it.
    pub reason: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct KeptRelease {
    pub package: String,
    /// The version, or the digest of the manifest. It stays even if its tag moves.
    pub release: String,
    /// False after an undo.
    pub kept: bool,
}

/// What a restore has done. All lists except `restored` are only about what release 0.5.0 has hidden.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Restoration {
    pub package: String,
    /// The version, or the digest of the manifest.
    pub release: String,
    /// The release, and its hidden platforms and signatures.
    pub restored: Vec<String>,
    /// Versions that it needs. Only release 0.5.0 lists any.
    pub dependencies: Vec<RestoredDependency>,
    /// Tags that name the restored manifests again.
    pub tags: Vec<String>,
    /// Tags that they had, but that someone has set since. A restore never replaces those.
    pub skipped_tags: Vec<String>,
    /// Digests of other removed manifests that once had the requested tag. Only release 0.5.0 lists any.
    pub earlier_manifests: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RestoredDependency {
    pub package: String,
    pub version: String,
}
