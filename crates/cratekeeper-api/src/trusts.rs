//! Trusted pipelines, whose jobs act as an account.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TrustList {
    /// Trusted pipelines that the caller may see.
    pub trusts: Vec<Trust>,
    /// Issuers in the configuration. Only their jobs can be trusted.
    pub issuers: Vec<Issuer>,
}

/// A CI system or Kubernetes cluster that identifies its jobs with tokens.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "gitlab", "url": "https://gitlab.example.com"}))]
pub struct Issuer {
    pub name: String,
    pub url: String,
}

/// A trusted pipeline: jobs with these claims can act as the account.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"id": "3f2a9c01d4e85b76", "login": "gitlab.acme.anvils", "issuer": "gitlab", "claims": {"project_path": "acme/anvils", "ref_protected": "true"}, "scopes": ["read", "publish-update"], "crates": ["anvils-*"], "any_branch": false, "ids": {"project_id": "7"}, "created_by": "alice", "created_at": "2026-11-21T12:00:00Z"}))]
pub struct Trust {
    pub id: String,
    /// Account as which the jobs act.
    pub login: String,
    /// Name of the issuer in the configuration, or its URL if the configuration no longer contains it.
    pub issuer: String,
    /// What the OIDC tokens of the jobs contain. A final `*` matches everything.
    pub claims: BTreeMap<String, String>,
    pub scopes: Vec<String>,
    /// Crates that the jobs can change: names, or prefixes that end in `*`. Empty: all crates.
    pub crates: Vec<String>,
    /// True if GitLab's jobs for unprotected branches and tags can change packages.
    #[serde(default)]
    #[schema(required = true)]
    pub any_branch: bool,
    /// Permanent IDs of the repository or project. Jobs with others are rejected. Empty before the first change.
    pub ids: BTreeMap<String, String>,
    pub created_by: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"login": "gitlab.acme.anvils", "issuer": "gitlab", "claims": {"project_path": "acme/anvils", "ref_protected": "true"}, "crates": ["anvils-*"]}))]
pub struct NewTrust {
    /// Account as which the jobs act. If it does not exist, it is created.
    #[schema(max_length = 64)]
    pub login: String,
    /// Name of an issuer in the configuration.
    pub issuer: String,
    /// 1 to 10 claims that the OIDC tokens of the jobs must contain. A final `*` matches everything.
    pub claims: BTreeMap<String, String>,
    /// Scopes as for tokens. Default: `read` and `publish-update`. With `read-matching` instead of `read`, jobs can read only the packages in
    /// `crates`.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// Up to 100 crates that the jobs can change: names, or prefixes that end in `*`. Default: all crates, which needs the scope `admin`.
    #[serde(default)]
    pub crates: Vec<String>,
    /// Lets GitLab's jobs for unprotected branches and tags change packages, too. By default, a GitLab pipeline with other scopes than reading
    /// gets the claim `ref_protected=true`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_branch: bool,
}

/// A new trusted pipeline.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"id": "3f2a9c01d4e85b76", "login": "gitlab.acme.anvils", "claims": {"project_path": "acme/anvils", "ref_protected": "true"}, "owned_crates": ["anvils-core"], "unknown_crates": [], "other_crates": []}))]
pub struct CreatedTrust {
    pub id: String,
    /// Account as which the jobs act.
    pub login: String,
    /// What the OIDC tokens of the jobs must contain.
    #[serde(default)]
    #[schema(required = true)]
    pub claims: BTreeMap<String, String>,
    /// Crates that the account owns now, because the caller owns them, too.
    pub owned_crates: BTreeSet<String>,
    /// Names in `crates` that no crate has yet.
    pub unknown_crates: BTreeSet<String>,
    /// Patterns that the pipeline had before, and that `crates` does not contain.
    pub other_crates: BTreeSet<String>,
}

/// Content of an OIDC token, and the trusted pipeline that it matches.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Explanation {
    /// URL of the issuer.
    pub issuer: String,
    /// All claims, as they are compared with those of trusted pipelines.
    pub claims: BTreeMap<String, String>,
    /// Account as which the job acts, or null if no trusted pipeline matches.
    pub login: Option<String>,
    /// ID of the trusted pipeline that the job matches.
    pub trust: Option<String>,
    /// Why no trusted pipeline matches.
    pub problem: Option<String>,
}
