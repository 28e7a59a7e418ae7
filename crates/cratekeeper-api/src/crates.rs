//! Crates and their settings, and the search.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ListedVersion;

/// Crate with all of its versions.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Crate {
    /// Name as first published.
    pub name: String,
    /// Description of `max_version`.
    pub description: Option<String>,
    /// Newest version that is not yanked, or null if all are. A prerelease only if there is nothing else.
    pub max_version: Option<String>,
    /// Owners: logins, and teams such as `team:platform`.
    pub owners: Vec<String>,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
    /// Versions in the order of publication.
    pub versions: Vec<ListedVersion>,
    /// The crate in the format of crates.io.
    #[serde(rename = "crate")]
    pub krate: CratesIoCrate,
}

/// Crate with the field names of crates.io, for clients written for crates.io.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CratesIoCrate {
    /// Name of the crate.
    pub id: String,
    pub name: String,
    /// Description of `default_version`. The links, keywords and categories are also from that version.
    pub description: Option<String>,
    pub homepage: Option<String>,
    pub documentation: Option<String>,
    pub repository: Option<String>,
    pub keywords: Vec<String>,
    pub categories: Vec<String>,
    /// Newest version. A prerelease or yanked version only if there is nothing else. Null if all were removed.
    pub default_version: Option<String>,
    /// Same as `default_version`, but `0.0.0` if all versions are yanked.
    pub max_version: String,
    /// Newest stable version, or null if there are only prereleases and yanked versions.
    pub max_stable_version: Option<String>,
    /// Last published version that is not yanked, or `0.0.0` if all are.
    pub newest_version: String,
    pub num_versions: usize,
    /// All downloads since this registry began to count them. In lists, this and the next number are up to a minute old.
    #[serde(default)]
    pub downloads: u64,
    /// Downloads in the last 90 days.
    #[serde(default)]
    pub recent_downloads: u64,
    /// True if all versions are yanked.
    pub yanked: bool,
    /// True if only pipelines can publish the crate.
    pub trustpub_only: bool,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
}

/// Matching crates, in the requested order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SearchResults {
    pub crates: Vec<CratesIoCrate>,
    pub meta: PageMeta,
}

/// Information about all pages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PageMeta {
    /// Total number of items on all pages.
    pub total: usize,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"crate": {"trustpub_only": true}}))]
pub struct NewSettings {
    #[serde(rename = "crate")]
    pub krate: CrateSettings,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CrateSettings {
    /// True if only pipelines can publish the crate, and no one with a token.
    pub trustpub_only: bool,
}

/// The crate with its new settings.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChangedCrate {
    #[serde(rename = "crate")]
    pub krate: CratesIoCrate,
}
