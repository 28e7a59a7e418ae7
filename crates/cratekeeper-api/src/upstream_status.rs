//! Whether a mirror works, what it has cached, and how much it is used.

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// A failed request for a package or for advisories. It contains no password and no token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UpstreamFailure {
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    /// The package or file that was requested. Null for advisories, and if your token has neither the scope `policy` nor `admin`.
    pub subject: Option<String>,
    /// What went wrong. Without one of these scopes, it names no host and no file.
    pub reason: String,
    /// What to do about it, as complete sentences.
    pub remedy: String,
}

/// What a node knows about the advisories for the packages of an upstream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AdvisoryStatus {
    /// The key that names their source: `policy.osv` or `policy.advisories`.
    pub setting: String,
    /// False if the node lacks that key.
    pub has_source: bool,
    /// True if rules can use advisories. While a node has a source but no advisories, builds get no packages from this upstream.
    pub available: bool,
    /// When the source was last read. Null if that is unknown.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub read_at: Option<Timestamp>,
    /// Why the last attempt to read the source failed. Null after a success.
    pub failure: Option<UpstreamFailure>,
}

/// Selects cached packages.
#[derive(Debug, Clone, Default, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CachedPackageQuery {
    /// Name of an upstream. Default: all of them.
    pub upstream: Option<String>,
    /// Text that `UPSTREAM/NAME` must contain, in upper or lower case.
    pub q: Option<String>,
    /// Default: `used`.
    #[param(inline)]
    pub sort: Option<CachedPackageOrder>,
    /// Maximum number of packages, up to 1000. Default: 100.
    pub limit: Option<usize>,
}

/// `used` begins with the package that was used last, and `size` with the largest one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CachedPackageOrder {
    #[default]
    Used,
    Size,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct CachedPackageList {
    pub packages: Vec<CachedPackage>,
    /// True if more packages match.
    pub more: bool,
    /// Number of packages in the selected upstreams, regardless of `q`.
    pub total: usize,
    /// False while the node still collects this list, as after its start, or cannot read the store. Packages, sizes or recent uses may then be missing.
    pub complete: bool,
}

/// A public package, crate or image that a client has downloaded through a mirror.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CachedPackage {
    pub upstream: String,
    pub name: String,
    /// Size of its stored files. 0 if none is stored, for example after the upstream's `unused_days`.
    pub bytes: u64,
    /// Number of its stored files.
    pub files: usize,
    /// Day of its last download, in UTC. After 90 days without one, it is the last day on which a file was used for the first time.
    #[schema(value_type = String, format = Date)]
    pub last_used: Day,
}

/// Downloads of files from mirrors. Each layer of an image is a file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct MirrorDownloads {
    /// The last 30 days, oldest first, including those without downloads. Days begin at midnight UTC.
    pub days: Vec<MirrorDownloadsOfDay>,
    /// Sum of these days.
    pub downloads: u64,
    /// Those of them that needed no upstream.
    pub from_cache: u64,
}

impl MirrorDownloads {
    /// Returns the share of downloads that needed no upstream, rounded down. `None` without downloads.
    pub fn cached_percent(&self) -> Option<u64> {
        let hundredfold = self.from_cache.saturating_mul(100);
        hundredfold.checked_div(self.downloads)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MirrorDownloadsOfDay {
    #[schema(value_type = String, format = Date)]
    pub date: Day,
    pub downloads: u64,
    /// Those that needed no upstream.
    pub from_cache: u64,
}
