//! The answer to an upload of a list of contents.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An SBOM that was stored.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SbomUpload {
    /// Number of its packages.
    pub packages: u32,
    /// How many of them cannot be checked. An audit names them.
    pub unchecked: u32,
    /// The version, or the platforms of an image.
    pub releases: Vec<SbomRelease>,
}

/// A release that has the uploaded list now.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SbomRelease {
    /// Version, or digest of a manifest.
    pub release: String,
    /// Such as `linux/arm64`. Null unless the upload has named an index.
    pub platform: Option<String>,
    /// Whether it had the same list before.
    pub unchanged: bool,
    /// The different list of a publisher that it had before.
    pub replaced: Option<ReplacedSbom>,
}

/// An SBOM that an upload has replaced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReplacedSbom {
    /// Number of its packages.
    pub packages: u32,
    /// Time of its upload, in RFC 3339.
    #[schema(value_type = String)]
    pub stored_at: Timestamp,
    /// Account that has uploaded it.
    pub stored_by: Option<String>,
}
