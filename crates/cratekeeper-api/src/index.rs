//! Configuration of an index, which cargo reads first.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Configuration of the index for cargo.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"dl": "https://crates.example.org/api/v1/crates", "api": "https://crates.example.org"}))]
pub struct IndexConfig {
    /// Base URL of downloads: `{dl}/{crate}/{version}/download`.
    pub dl: String,
    /// Base URL of the API: `{api}/api/v1/…`.
    pub api: String,
    /// True if reading needs a token. Omitted otherwise.
    #[serde(rename = "auth-required", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub auth_required: Option<bool>,
}

/// Configuration of a mirror, or of the index of an earlier time, for cargo.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"dl": "https://crates.example.org/upstream/crates-io/crates", "api": "https://crates.example.org/read-only"}))]
pub struct MirrorConfig {
    /// Base URL of downloads: `{dl}/{crate}/{version}/download`.
    pub dl: String,
    /// Base URL of an API that rejects all commands with an explanation. Without it, `cargo login` fails.
    #[serde(default)]
    pub api: String,
    /// True if reading needs a token. Omitted otherwise.
    #[serde(rename = "auth-required", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub auth_required: Option<bool>,
}
