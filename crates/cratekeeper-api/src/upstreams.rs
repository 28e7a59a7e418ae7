//! Mirrored registries, and their versions.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AdvisoryStatus, UpstreamFailure};

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct UpstreamList {
    pub upstreams: Vec<Upstream>,
}

/// A registry that this one mirrors, as the node that answers sees it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "crates-io", "index": "sparse+https://crates.example.org/upstream/crates-io/index/", "source": "sparse+https://index.example.com/", "offline": false, "last_contact": "2026-11-21T12:00:00Z", "failures": 0, "paused_seconds": 0}))]
pub struct Upstream {
    pub name: String,
    /// Format of its packages, such as `npm`, `maven` or `image`. Missing for crates.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub format: Option<String>,
    /// Only for public packages other than images: false if the node has no `policy.osv`, so that it learns of no malware.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub has_advisories: Option<bool>,
    /// Bytes that the mirror can still store, within its `stored_bytes_max` and the free disk space. Missing for crates.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u64, required = false)]
    pub free_bytes: Option<u64>,
    /// True if this node has delivered a file without storing it, and there is still no space for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
    /// URL of the mirror for the configuration of clients. For cargo, it is that of the index.
    pub index: String,
    /// The `source` that its crates have in a `Cargo.lock`. Empty for other formats.
    pub source: String,
    /// True if the mirror sends no requests, because its crates are imported.
    pub offline: bool,
    /// Time of the last usable answer since the start of the node.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub last_contact: Option<Timestamp>,
    /// Number of requests without a usable answer since then.
    pub failures: u32,
    /// Time for which the node sends no requests, because the upstream is down or asked for a pause.
    pub paused_seconds: u64,
    /// The last request that has failed since the start of the node, even if others have succeeded since then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UpstreamFailure, required = false)]
    pub last_failure: Option<UpstreamFailure>,
    /// Up to 100 paths of fixed files that the upstream has replaced. Clients still get the old content. Needs the scope `policy`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced_files: Vec<String>,
    /// Missing for images, about which there are no advisories.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = AdvisoryStatus, required = false)]
    pub advisories: Option<AdvisoryStatus>,
    /// Size of the stored files. What other nodes have stored counts within two minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u64, required = false)]
    pub stored_bytes: Option<u64>,
    /// How far `stored_bytes` can grow: to `stored_bytes_max`, or less if the disk is smaller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u64, required = false)]
    pub stored_bytes_limit: Option<u64>,
}

/// What is recorded about a mirrored version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MirroredVersion {
    /// As the mirrored registry spells it.
    pub name: String,
    pub version: String,
    /// SHA-256 of the tarball that clients get, in hex. Empty for a public package until the version is in use.
    pub checksum: String,
    /// Another SHA-256, if the mirrored registry has changed it. It is not used until an administrator accepts it. For a public
    /// package, it is the hash in its document, such as `sha512-…`.
    pub received_checksum: Option<String>,
    /// True if the mirrored registry has yanked the version.
    pub yanked: bool,
    /// Null if it is unknown. Rules then treat the version as old.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub published_at: Option<Timestamp>,
    /// License in the manifest. Empty if it names none, and null before the first download.
    pub license: Option<String>,
    /// `free`, `hidden` (only builds with a lock file can use it) or `denied` (no one can download it).
    pub verdict: String,
    /// Name of the rule that hides or denies the version. `private_names` if the crate is private here.
    pub rule: Option<String>,
    /// Time at which this rule stops matching.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
    /// Names of the rules that hide or deny the version, and that no `allow` rule overrides. An exception must name all of them.
    pub refused_by: Vec<String>,
    /// True if an advisory calls the version malware.
    pub malicious: bool,
    /// Versions that this one needs, and that rules refuse. New builds then avoid this one, too. Empty if your token has neither the scope
    /// `policy` nor `admin`.
    pub refused_parts: Vec<RefusedPart>,
    /// Names of all rules that match the version, including exceptions and rules that only watch.
    pub matching_rules: Vec<String>,
    /// IDs of the advisories that affect the version.
    pub advisories: Vec<String>,
    /// Only for public packages: true if a build here has downloaded the version. Otherwise, no one can download it while it is hidden.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub in_use: Option<bool>,
    /// First download by each account. Empty for public packages.
    pub first_uses: Vec<FirstUse>,
    /// Only for Python, where a version has several files. `checksum` is then that of the first one in use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<MirroredFile>,
}

/// A file of a public package. If it was added to its version later, it has its own age.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MirroredFile {
    pub name: String,
    /// The hash that the mirrored registry lists now, if it has changed.
    pub received_checksum: Option<String>,
    /// True if no one can download the file.
    pub refused: bool,
    /// Name of the rule that hides or denies it.
    pub rule: Option<String>,
    /// Time at which this rule stops matching.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
    /// Names of the rules that an exception must name.
    pub refused_by: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FirstUse {
    /// Null for clients without a token. If your token has neither the scope `policy` nor `admin`, always null.
    pub login: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AcceptedChecksum {
    /// The `received_checksum` of the version. For a public package, it can also be the SHA-256 of the new tarball in hex, or empty for whatever
    /// the mirrored registry has now.
    pub checksum: String,
}

/// A version that another one needs, and that rules refuse.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RefusedPart {
    /// As the mirrored registry spells it.
    pub name: String,
    pub version: String,
    /// Names of the rules that hide or deny it.
    pub refused_by: Vec<String>,
    /// True if an advisory calls it malware.
    pub malicious: bool,
}
