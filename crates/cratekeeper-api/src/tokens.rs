//! Tokens of accounts, and those that jobs get for an identity token.

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Account;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TokenList {
    pub tokens: Vec<Token>,
}

/// A token without its secret.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"id": "0123456789abcdef", "name": "ci", "login": "alice", "scopes": ["publish-update"], "crates": ["acme-*"], "created_at": "2026-11-21T12:00:00Z", "expires_at": null, "revoked": false, "suspended": false, "last_used_on": "2026-11-24", "unused_since": null}))]
pub struct Token {
    pub id: String,
    pub name: String,
    /// Login of the token's account.
    pub login: String,
    /// Without those that the token has lost when an administrator was demoted. Empty for an invitation, which can only be exchanged for a token.
    pub scopes: Vec<String>,
    /// What the token can change: names of crates, IDs of other packages, or prefixes that end in `*`. Empty: all crates. With the scope
    /// `read-matching`, the token can also read only these.
    pub crates: Vec<String>,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    pub revoked: bool,
    /// True if the token does not work until its owner signs in again, or is enabled again.
    #[serde(default)]
    pub suspended: bool,
    /// Last day of use, in UTC. Null if none is known.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = Date)]
    pub last_used_on: Option<Day>,
    /// Set if no use is known, and none has happened since this time: `created_at`, or when the record of uses begins.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub unused_since: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"name": "ci", "scopes": ["publish-update"], "crates": ["acme-*"], "expires_at": "2027-01-31T00:00:00Z"}))]
pub struct NewToken {
    /// Purpose of the token.
    #[schema(max_length = 128)]
    pub name: String,
    /// At least one of `publish-new`, `publish-update`, `yank`, `change-owners`, `read`, `read-matching`, `policy`, `docs`, `sbom` and `admin`.
    pub scopes: Vec<String>,
    /// Up to 100 names of crates, IDs of other packages, or prefixes that end in `*`. Default: all crates. If `read` is the only scope, the token can
    /// read nothing else.
    #[serde(default)]
    pub crates: Vec<String>,
    /// Expiry time. Default: never, or after `registry.token_days_max`.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IssuedToken {
    /// ID for showing and revoking the token. Not a secret.
    pub id: String,
    /// The secret token. It is not stored and never shown again.
    pub token: String,
    /// Null if the token never expires.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
}

/// Account and permissions of the caller.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Me {
    #[serde(flatten)]
    pub account: Account,
    /// Null for the job of a pipeline.
    pub token: Option<Token>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"jwt": "eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiIuLi4ifQ.c2lnbmF0dXJl"}))]
pub struct IdentityToken {
    /// The OIDC token of a job. Its audience must be the URL of this registry, with or without `https://`.
    #[schema(max_length = 32768)]
    pub jwt: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ExchangedToken {
    /// The secret token. It is not stored and never shown again.
    pub token: String,
    #[schema(value_type = String, format = DateTime)]
    pub expires_at: Timestamp,
}
