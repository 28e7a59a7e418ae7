//! Accounts of people and machines.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// One page of accounts, sorted by login.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AccountList {
    pub accounts: Vec<Account>,
    /// Value of `after` for the next page, or null on the last page.
    pub next: Option<String>,
}

/// An account of a person or a machine.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"login": "alice", "id": 2, "name": "Alice", "role": "publisher", "group_role": "publisher", "groups": ["rust-dev"], "teams": ["platform"], "disabled": false, "created_at": "2026-11-21T12:00:00Z", "identity": "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae", "signed_in_at": "2026-12-01T08:00:00Z", "tokens_sleep_at": "2026-12-31T08:00:00Z"}))]
pub struct Account {
    pub login: String,
    /// Stable 32-bit ID, required by cargo. Never reused.
    pub id: u32,
    /// Display name in lists of owners.
    pub name: Option<String>,
    /// The higher one of the role that an administrator has chosen and `group_role`.
    #[schema(value_type = Role)]
    pub role: String,
    /// Role that the groups gave at the last sign-in.
    #[schema(value_type = Option<Role>)]
    pub group_role: Option<String>,
    /// Groups at the last sign-in that a team names.
    pub groups: Vec<String>,
    /// Teams of the account, by name.
    pub teams: Vec<String>,
    /// True if the account is disabled. It cannot do anything, but remains the author of its past changes.
    pub disabled: bool,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Identity of the person who can sign in, as the sign-in page shows it. Null if the account only has tokens.
    pub identity: Option<String>,
    /// Time of the last sign-in. Can be up to a day too early.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub signed_in_at: Option<Timestamp>,
    /// The tokens are suspended from then on, until the next sign-in. Null if they are never suspended, as those of pipelines.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub tokens_sleep_at: Option<Timestamp>,
    /// Crates without another owner who can act. Only in the answer after disabling the account.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<String>, required = false)]
    pub crates_without_owner: Option<Vec<String>>,
}

/// An admin can do everything, a publisher can publish and own crates, and a reader can only read.
#[derive(ToSchema)]
#[schema(rename_all = "lowercase")]
pub enum Role {
    Admin,
    Publisher,
    Reader,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"login": "alice", "name": "Alice", "role": "publisher"}))]
pub struct NewAccount {
    /// Permanent login. Characters: `a-z 0-9 - _ .`, starting with a letter or digit.
    #[schema(max_length = 64)]
    pub login: String,
    /// Display name in lists of owners. The audit log keeps it permanently, so omit it for people.
    #[schema(max_length = 128)]
    pub name: Option<String>,
    /// `admin`, `publisher` or `reader`.
    pub role: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"role": "publisher"}))]
pub struct NewRole {
    /// `admin`, `publisher` or `reader`.
    pub role: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"identity": "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae"}))]
pub struct NewIdentity {
    /// 64 hex digits, which the sign-in page shows if the login of the person is taken.
    pub identity: String,
}
