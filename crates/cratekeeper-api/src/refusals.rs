//! The public versions that the policy has refused, and to whom.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Refusals of the last 30 days, the most recent first.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RefusalList {
    pub refusals: Vec<Refusal>,
    /// True if `limit` has cut the list.
    pub more: bool,
    /// True if the node cannot read the blob storage, so that some refusals may be missing.
    pub incomplete: bool,
}

/// All refusals of one version by one rule. The policy may allow the version by now.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"upstream": "npm", "name": "axios", "version": "1.14.1", "rule": "a day old", "withheld": false, "count": 3, "first_at": "2026-11-21T12:00:00Z", "last_at": "2026-11-21T12:05:00Z", "clients": [{"kind": "project", "name": "gitlab:shop/api", "count": 3}], "more_clients": 0, "page": "/upstream/npm/axios?version=1.14.1", "refused_by": ["a day old"], "allow_command": "cratekeeper policy allow npm/axios@1.14.1 --rule 'a day old' --reason TICKET"}))]
pub struct Refusal {
    pub upstream: String,
    /// Name of the package at the upstream.
    pub name: String,
    /// For an image, the digest of its manifest.
    pub version: String,
    /// Name of the rule that decided.
    pub rule: String,
    /// True if clients only got an npm version list without this denied version. npm then fails or chooses another version, and does not report
    /// which one it wanted.
    pub withheld: bool,
    /// Number of requests.
    pub count: u64,
    #[schema(value_type = String, format = DateTime)]
    pub first_at: Timestamp,
    #[schema(value_type = String, format = DateTime)]
    pub last_at: Timestamp,
    /// Up to 20, the most recent first.
    pub clients: Vec<RefusedClient>,
    /// Number of further clients.
    pub more_clients: usize,
    /// Path and query of the page that shows the current verdict on the version.
    pub page: String,
    /// The rules that an exception had to name at the last refusal. Empty for malware.
    pub refused_by: Vec<String>,
    /// The command that adds this exception. Null for malware.
    pub allow_command: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RefusedClient {
    /// `project` for jobs, `person` for other clients with a token, or `unnamed` for those without one.
    pub kind: String,
    /// A login, or the issuer and source of a job. Needs the scope `policy`. With `registry.record_people = false`, people have none. All clients
    /// of a kind that have no name share one entry.
    pub name: Option<String>,
    /// Number of requests.
    pub count: u64,
}
