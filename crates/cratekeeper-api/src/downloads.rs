//! Downloads of crates. Their fields are named as on crates.io.

use cratekeeper_domain::Day;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Downloads of a crate in the last 90 days. Days without downloads are missing. Days begin at midnight UTC.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CrateDownloads {
    /// Downloads of the five highest versions, oldest first.
    pub version_downloads: Vec<VersionDownloads>,
    pub meta: OtherDownloads,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OtherDownloads {
    /// Downloads of all other versions, oldest first.
    pub extra_downloads: Vec<ExtraDownloads>,
    /// From this day on, all records of downloads exist. On earlier days, there may have been more downloads than these numbers show. Null if even
    /// those of today may be incomplete.
    #[schema(value_type = Option<String>, format = Date)]
    pub complete_since: Option<Day>,
}

/// Downloads of a version in the last 90 days, oldest first. Days without downloads are missing.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionDownloadList {
    pub version_downloads: Vec<VersionDownloads>,
}

/// Downloads of a version on one day.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"version": 2, "num": "1.1.0", "date": "2026-11-20", "downloads": 12, "pipeline_downloads": 3}))]
pub struct VersionDownloads {
    /// `id` of the version.
    pub version: usize,
    pub num: String,
    #[schema(value_type = String, format = Date)]
    pub date: Day,
    pub downloads: u64,
    /// Those of pipelines.
    pub pipeline_downloads: u64,
}

/// Downloads of several versions on one day.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"date": "2026-11-20", "downloads": 12, "pipeline_downloads": 3}))]
pub struct ExtraDownloads {
    #[schema(value_type = String, format = Date)]
    pub date: Day,
    pub downloads: u64,
    /// Those of pipelines.
    pub pipeline_downloads: u64,
}
