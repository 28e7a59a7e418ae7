//! What a computer must know to set up its clients.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The names from which clients get their settings. It contains no URL that gets a token, so that an answer cannot send one elsewhere.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"registry": "crates", "indexes": ["sparse+https://crates.example.org/index/"], "needs_token": true, "formats": ["crate", "npm"], "public_formats": ["npm"], "upstreams": [{"name": "npm", "format": "npm", "image_hosts": [], "kind": null, "index": null, "problem": null, "lacks_test_package": false}], "namespaces": ["npm:@acme/*"], "login": "alice", "is_admin": false}))]
pub struct SetupNames {
    /// Name of the registry in cargo's configuration.
    pub registry: String,
    /// All index URLs that mean this registry in cargo's configuration, including aliases.
    #[serde(default)]
    pub indexes: Vec<String>,
    /// True if reading needs a token.
    pub needs_token: bool,
    /// Formats that the registry serves: `crate`, `image`, `npm`, `pypi`, `maven`, `go`, `gem` or `file`.
    pub formats: Vec<String>,
    /// Formats whose clients also get public packages here, from an upstream or by a redirect.
    pub public_formats: Vec<String>,
    pub upstreams: Vec<SetupUpstream>,
    /// Claimed patterns of private names other than crates, such as `npm:@acme/*`. Callers who may not list namespaces get those in which they
    /// can see a package.
    pub namespaces: Vec<String>,
    /// Account of the caller. Null without a token.
    pub login: Option<String>,
    /// True if the caller's token has the scope `admin`.
    pub is_admin: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SetupUpstream {
    /// The upstream `crates-io` replaces crates.io.
    pub name: String,
    /// One of `formats`.
    pub format: String,
    /// Only for images: the hosts with which their public names begin, such as `docker.io`.
    pub image_hosts: Vec<String>,
    /// Only for plain files: the kind of the upstream, such as `apt` or `rustup`.
    pub kind: Option<String>,
    /// Only for cargo registries other than crates.io: the index URL that manifests and lock files name.
    pub index: Option<String>,
    /// Why the mirror cannot serve any package. Null if it can.
    pub problem: Option<String>,
    /// True if `check` found that the upstream answers, but lacks a well-known package. It is curated, or its URL is wrong.
    #[serde(default)]
    pub lacks_test_package: bool,
}
