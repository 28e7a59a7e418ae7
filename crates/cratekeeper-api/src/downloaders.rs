//! Which projects and people have a version.

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Who has had a version in the last 90 days.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionUsers {
    pub users: Vec<VersionUser>,
    /// Earlier downloads are unknown. Null if nothing is recorded yet.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub recorded_since: Option<Timestamp>,
    /// What is missing since then. Others may have had the version on these days.
    pub gaps: Vec<RecordGap>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"kind": "project", "name": "gitlab:shop/api", "first_day": "2026-11-02", "last_day": "2026-11-21", "downloaded": true}))]
pub struct VersionUser {
    /// `project` for jobs, `person` for other clients with a token, or `unnamed` for all clients without one. With
    /// `registry.record_people = false`, people are unnamed, too.
    pub kind: String,
    /// A login, or the issuer and source of a job. Unusual characters are encoded as in URLs.
    pub name: Option<String>,
    #[schema(value_type = String, format = Date)]
    pub first_day: Day,
    #[schema(value_type = String, format = Date)]
    pub last_day: Day,
    /// False if only an audit has named the version, for example because the client had it in its cache.
    pub downloaded: bool,
}

/// Something that the record of a day lacks.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"day": "2026-11-20", "lacks": "node", "node": 3}))]
pub struct RecordGap {
    #[schema(value_type = String, format = Date)]
    pub day: Day,
    /// `record`: everything. `downloads` or `audits`: some of them. `node`: what one node has served. `part_of_node`: the same for a part of the day.
    pub lacks: String,
    /// ID of that node. It may have been down.
    pub node: Option<u64>,
}

/// A public package that builds have used.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"id": "npm/axios", "projects": ["gitlab:shop/api"], "people": ["alice"], "unnamed": false}))]
pub struct UsedPublicPackage {
    pub id: String,
    /// Those that have downloaded it in the last 90 days. Others can have it in their caches.
    pub projects: Vec<String>,
    /// The same for logins.
    pub people: Vec<String>,
    /// True if clients without a recorded name have downloaded it, too.
    pub unnamed: bool,
}
