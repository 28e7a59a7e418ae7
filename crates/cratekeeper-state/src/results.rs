//! What queries return. The cluster exports these types, so that its callers do not depend on this crate.

mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use cratekeeper_domain::{
    Account, Checksum, Closeness, CrateName, Credential, Format, Login, Owner, PolicyVerdict,
    SessionId, StoredDocs, Version,
};
use cratekeeper_wire::TreeHead;
use tokio::sync::OnceCell;

pub use usage::{ByteHistory, MirrorUsage, MirroredTarball, PackageUsage, StoreUsage};

/// One crate's index file, ready to send.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IndexFile {
    pub lower_name: String,
    pub bytes: Bytes,
    /// With quotes: `"<position>-<hash>"`.
    pub etag: String,
    pub position: u64,
    /// Compressed forms of `bytes`. The server creates each one when a client first needs it. They are dropped together with the file.
    pub forms: [OnceLock<Bytes>; 2],
}

/// The index file of a mirrored crate, ready to send, and what else requests need to know about the crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpstreamFile {
    /// Name of the crate as its upstream spells it.
    pub name: String,
    /// Compressed with gzip.
    pub bytes: Bytes,
    /// With quotes: `"<position>-<hash>"`. The hash is that of the uncompressed file.
    pub etag: String,
    /// Sequence of the newest event about the crate or the policy when the file was made. A node that misses one of them must not return
    /// its own file.
    pub position: u64,
    /// Time from which on the file is out of date without an event: a version becomes old enough for a rule, or a rule ends.
    pub next_change_ms: Option<u64>,
    /// If a version is so young that it matters whether it is a part of a security fix, the number of the search that has found these parts.
    pub(crate) parts_search: Option<u64>,
    /// If false, the file stays the same when a license is recorded.
    pub depends_on_licenses: bool,
    /// The policy calls the crate private. No client may get the file, and the upstream must not be asked for it.
    pub is_private: bool,
    /// ETag for the next request to the upstream. `None` if that request must have no condition.
    pub upstream_etag: Option<String>,
    pub tarballs: BTreeMap<Version, UpstreamTarball>,
    /// The file of a mirror that is offline. It has only the stored tarballs, and all other versions look yanked. The server creates it when a
    /// client first needs it. It is dropped together with this file, also after the import of tarballs, because that is an event of the policy.
    pub offline: OnceCell<Arc<UpstreamFile>>,
}

/// What the download of a mirrored version needs. A node has hundreds of thousands of these in memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpstreamTarball {
    pub checksum: Checksum,
    /// `None` for most versions, which anyone can use.
    pub(crate) rules: Option<Box<DownloadRules>>,
}

/// What the policy says about the download of a mirrored version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DownloadRules {
    pub verdict: PolicyVerdict,
    /// Name of the rule that would decide if it did not only watch.
    pub watched_by: Option<String>,
    /// True if the license can change the verdict, but no one has read it yet.
    pub needs_license: bool,
}

/// The first time that an account downloaded a version of a mirrored crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FirstUse {
    pub version: Version,
    pub checksum: Checksum,
    /// `None` for clients without a token.
    pub login: Option<Login>,
    pub time_ms: u64,
}

/// The sender of a request, found by the hash of a secret. It is not validated yet; see `Credential::authenticate`.
#[derive(Debug, Clone)]
pub struct PresentedCredential {
    pub account: Arc<Account>,
    /// A token or a session.
    pub credential: Credential,
}

/// A crate as lists and pages show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CrateSummary {
    pub name: CrateName,
    pub owners: Vec<Owner>,
    /// Tokens cannot publish new versions.
    pub only_jobs_publish: bool,
    /// In order of publication.
    pub versions: Vec<VersionSummary>,
    /// Versions that an administrator removed, each with the reason.
    pub removals: BTreeMap<Version, String>,
    pub created_at_ms: u64,
    pub updated_at_ms: u64,
}

/// The usable version of a package that was created last.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewestVersion {
    pub version: String,
    pub description: String,
    pub published_ms: u64,
}

/// One page of the crates that match a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundCrates {
    /// As published, best matches first. A mirrored crate is written as `crates-io/serde`, and an image as `image:platform/api`.
    pub names: Vec<String>,
    /// Number of matches on all pages.
    pub total: usize,
    /// How many of them have each format. Contains no zeros.
    pub by_format: BTreeMap<Format, usize>,
    pub closeness: Closeness,
    /// How many packages the account or the team has whose name was searched. Contains no zeros.
    pub by_owner: BTreeMap<Owner, usize>,
}

/// A crate whose newest version depends on another crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dependent {
    pub name: CrateName,
    /// Its newest version.
    pub version: Version,
    pub owners: BTreeSet<Owner>,
    /// True if it is only a development dependency.
    pub only_dev: bool,
    /// Number of crates that depend on this one.
    pub dependents: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionSummary {
    pub version: Version,
    pub checksum: Checksum,
    pub tarball_bytes: u64,
    pub yanked: bool,
    pub removed: bool,
    pub published_at_ms: u64,
    pub published_by: Option<Login>,
    /// Session in which it was published. `None` if the author used a token.
    pub published_in: Option<SessionId>,
    pub docs: Option<StoredDocs>,
}

/// What a client has seen of the version log before.
#[derive(Debug, Clone, Copy)]
pub struct SeenLog<'a> {
    /// ID of the history.
    pub history: &'a str,
    /// Number of versions.
    pub size: u64,
}

/// A version in the version log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvenVersion {
    /// Position in the log, from 0.
    pub index: u64,
    /// A [`LogEntry`](cratekeeper_wire::LogEntry) as JSON.
    pub entry: String,
    pub proof: Vec<[u8; 32]>,
    pub yanked: bool,
    pub removed: bool,
}

/// What has happened to the version log since a client has seen it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogSince {
    /// Oldest first.
    pub restores: Vec<LogRestore>,
    /// The log when it had as many versions as the client has seen, and the proof that it has only grown. `None` if it does not have them all.
    pub growth: Option<(TreeHead, Vec<[u8; 32]>)>,
}

/// A restore of a backup. It keeps the first versions of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogRestore {
    pub time_ms: u64,
    pub kept: u64,
}

/// What a download needs, from a single lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TarballEntry {
    pub name: CrateName,
    pub checksum: Checksum,
    pub tarball_bytes: u64,
}

/// Result of rebuilding the projections of a stopped node from all its events, and comparing them with the live ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RebuildOutcome {
    pub events: u64,
    pub chain: String,
    /// Keys that differ, as `projection/key`. Empty if the live projections are correct.
    pub differences: Vec<String>,
}
