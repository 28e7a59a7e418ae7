//! What `upstream export` and `upstream import` exchange with a registry about public packages.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a bundle can contain for one upstream.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BundleContents {
    /// All packages that clients have requested, except those whose names are private.
    pub packages: Vec<ExportablePackage>,
    /// Names of the records that belong to no package and have changed, such as `advisories`.
    pub records: Vec<String>,
}

/// A public package of which the registry has files or metadata.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ExportablePackage {
    pub name: String,
    /// Sequence number of its newest event, or 0.
    pub sequence: u64,
    /// Sequence number of its first event, or 0.
    pub first_sequence: u64,
}

/// What has changed about a public package since some time.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BundlePackage {
    /// The time of the registry, in milliseconds since 1970.
    pub time_ms: u64,
    /// True if its list of versions has changed.
    pub has_new_document: bool,
    /// All versions that the upstream has removed.
    pub removed: Vec<String>,
    /// Files that were stored, except those that a rule denies.
    pub files: Vec<BundleFile>,
}

/// A stored file of a public package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BundleFile {
    pub name: String,
    pub version: String,
    /// Empty if the package declares none.
    pub license: String,
    /// In hex.
    pub sha256: String,
    pub bytes: u64,
}

/// How far the packages of an upstream were imported from another registry.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BundlePosition {
    /// Sequence number in the other registry's history. 0 before the first bundle.
    pub imported_until: u64,
}

/// What a bundle has for a public package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BundleOffer {
    /// Versions that the upstream has removed.
    pub removed: Vec<String>,
    /// Checksums that replace the recorded ones.
    pub accepted: Vec<OfferedFile>,
    /// Files whose contents the bundle has.
    pub files: Vec<OfferedFile>,
}

/// A file in a bundle.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OfferedFile {
    pub name: String,
    /// In hex.
    pub sha256: String,
}

/// Which files of an offer the registry needs.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BundleWishes {
    /// True if the name is private here. Then nothing was changed.
    pub private: bool,
    /// Names of the files that the registry lacks.
    pub wanted: Vec<String>,
    /// Names of the files for which it keeps another checksum.
    pub different: Vec<String>,
}
