//! Versions of a crate, with the content of their manifests.

use std::collections::BTreeMap;

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Versions of a crate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionList {
    /// Versions, highest first, as on crates.io.
    pub versions: Vec<ListedVersion>,
}

/// Version of a crate, with its number and its downloads.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedVersion {
    /// 1 for the version of the crate that was published first, 2 for the next one, and so on.
    #[serde(default)]
    pub id: usize,
    /// All downloads since this registry began to count them.
    #[serde(default)]
    pub downloads: u64,
    /// Path of its documentation in this registry, or null if there is none.
    #[serde(default)]
    #[schema(example = "/docs/anvils/1.2.0/anvils/")]
    pub docs: Option<String>,
    #[serde(flatten)]
    pub summary: VersionSummary,
}

/// Summary of a version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionSummary {
    pub version: String,
    /// SHA-256 of the tarball, in hex.
    pub checksum: String,
    pub tarball_bytes: u64,
    pub yanked: bool,
    /// True if an administrator removed the version. It cannot be downloaded.
    pub removed: bool,
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// Login of the publisher, or null if unknown.
    pub published_by: Option<String>,
    /// Name of the crate. This and the following fields are named as on crates.io.
    #[serde(rename = "crate")]
    pub krate: String,
    /// Same as `version`.
    pub num: String,
    /// Same as `published_at`.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Same as `tarball_bytes`.
    pub crate_size: u64,
    /// Path of the download.
    pub dl_path: String,
}

/// Version with the metadata from its manifest.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Version {
    #[serde(flatten)]
    pub listed: ListedVersion,
    #[serde(flatten)]
    pub facts: Facts,
}

/// Metadata from the manifest of a version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Facts {
    pub name: String,
    pub description: Option<String>,
    pub homepage: Option<String>,
    pub documentation: Option<String>,
    pub repository: Option<String>,
    /// SPDX expression, as written in the manifest.
    pub license: Option<String>,
    pub license_file: Option<String>,
    pub keywords: Vec<String>,
    pub categories: Vec<String>,
    /// Features, each with what it enables.
    pub features: BTreeMap<String, Vec<String>>,
    /// Native library that the crate links to.
    pub links: Option<String>,
    /// Minimum supported Rust version.
    pub rust_version: Option<String>,
    pub dependencies: Vec<Dependency>,
}

/// Dependency, in the format of the index.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Dependency {
    /// Name in the manifest.
    pub name: String,
    /// Real name of the crate. This field is named as on crates.io.
    pub crate_id: String,
    /// Version requirement.
    pub req: String,
    pub features: Vec<String>,
    pub optional: bool,
    pub default_features: bool,
    /// Target or `cfg(…)` that needs the dependency.
    pub target: Option<String>,
    pub kind: DependencyKind,
    /// Index URL of the registry, or null for this registry.
    pub registry: Option<String>,
    /// Real name of the crate, if the manifest renames it.
    pub package: Option<String>,
    pub public: Option<bool>,
    pub artifact: Option<Vec<String>>,
    pub bindep_target: Option<String>,
    pub lib: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DependencyKind {
    Normal,
    Build,
    Dev,
}

/// A failed documentation build.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"log": "error: could not document `anvils`"}))]
pub struct DocsFailure {
    /// End of the build's log, as plain text of up to 8 KiB.
    pub log: String,
}

/// Documentation that was stored.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StoredDocs {
    /// Path of the first page.
    #[schema(example = "/docs/anvils/1.2.0/anvils/")]
    pub docs: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"reason": "It contained a key."}))]
pub struct Removal {
    /// Reason for the removal. The audit log keeps it permanently.
    #[schema(max_length = 1000)]
    pub reason: String,
}
