//! Teams, which own crates together.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TeamList {
    /// All teams, sorted by name.
    pub teams: Vec<Team>,
}

/// Accounts that own crates together. As an owner, the team is called `team:` and its name.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "platform", "id": 12, "groups": ["rust-dev"], "members": ["alice"], "created_at": "2026-11-21T12:00:00Z", "quota_bytes": null}))]
pub struct Team {
    pub name: String,
    /// Stable 32-bit ID, required by cargo. Never reused.
    pub id: u32,
    /// Groups of the sign-in provider. Their members belong to the team from their next sign-in on.
    pub groups: Vec<String>,
    /// Logins that an administrator has added, without the members of the groups.
    pub members: Vec<String>,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Maximum size of the team's packages. Null if it has no quota.
    pub quota_bytes: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"groups": ["rust-dev"]}))]
pub struct TeamGroups {
    /// Up to 200 groups of the sign-in provider, exactly as it names them. Default: none.
    #[serde(default)]
    pub groups: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"bytes": 214_748_364_800_u64}))]
pub struct TeamQuota {
    /// Maximum size of the team's packages. Null removes the quota.
    pub bytes: Option<u64>,
}
