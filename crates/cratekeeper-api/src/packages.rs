//! Packages of all formats.

use std::collections::BTreeMap;

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Event, Job, PackageFile, PageMeta};

/// One page of packages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PackageList {
    pub packages: Vec<PackageSummary>,
    pub meta: PageMeta,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"id": "image:platform/api", "owners": ["team:platform"], "newest_version": "1.4.0", "description": null, "created_at": "2026-11-21T12:00:00Z"}))]
pub struct PackageSummary {
    /// ID, such as `image:platform/api`.
    pub id: String,
    /// Owners: logins, and teams such as `team:platform`.
    pub owners: Vec<String>,
    /// The usable version that was published last, the highest one of a crate, or the tag of an image that was set last. Null if there is none.
    pub newest_version: Option<String>,
    /// Description of that version. Null for images.
    #[serde(default)]
    pub description: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
}

/// A package. An image has manifests, which tags name. All other packages have versions.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Package {
    /// ID, such as `anvils`, `image:platform/api` or `npm:@acme/ui`.
    pub id: String,
    /// Owners: logins, and teams such as `team:platform`.
    pub owners: Vec<String>,
    /// True if only pipelines can publish the package.
    pub trustpub_only: bool,
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Grows with each change of a file package. Null for crates and images.
    #[serde(default)]
    pub position: Option<u64>,
    /// Manifests of an image, sorted by digest.
    pub manifests: Vec<Manifest>,
    /// Versions of any other package, the newest first.
    #[serde(default)]
    pub versions: Vec<PackageVersion>,
    /// Versions that have names: the tags of an npm package, such as `latest`, or the branches of a Go module.
    #[serde(default)]
    pub dist_tags: BTreeMap<String, String>,
    /// With `removed=true`, the manifests that a retention rule of release 0.5.0 has hidden and that owners can restore, sorted by digest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_manifests: Vec<RemovedManifest>,
    /// With `deletions=true`, on the first page: all versions and manifests that a retention rule has marked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<ScheduledDeletion>,
    /// The versions and manifests that no retention rule removes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<Keep>,
    /// Value of `after` for the next page of manifests or versions, or null on the last page.
    pub next: Option<String>,
    pub downloads: Downloads,
}

/// A version of a package. Images have manifests instead.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"version": "1.0.0", "state": "yanked", "message": "leaks sockets", "published_by": "alice", "published_at": "2026-11-21T12:00:00Z", "updated_at": "2026-11-21T12:00:00Z", "files": [{"name": "ui-1.0.0.tgz", "checksum": "9f64a747e1b97f131fabb6b447296c9b6f0201e79fb3c5356e6c77e89b6a806a", "bytes": 12345}], "downloads": 12, "pipeline_downloads": 3, "downloaded_on": "2026-11-22"}))]
pub struct PackageVersion {
    pub version: String,
    /// `usable`, `yanked` (only builds that have already chosen the version still get it) or `removed` (permanently, unless it has `removed_by_rule`).
    pub state: String,
    /// Why the version was yanked or removed, or a warning about a usable one. Empty if there is none.
    pub message: String,
    /// Account that published the first file. Null if that was imported.
    pub published_by: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// When the version got its last file, such as the newest build of a Maven snapshot.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub updated_at: Option<Timestamp>,
    /// When the version last got a file from another registry. `published_at` and `updated_at` are then the times there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false, format = DateTime)]
    pub imported_at: Option<Timestamp>,
    /// When it was last restored after a retention rule had marked or hidden it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false, format = DateTime)]
    pub restored_at: Option<Timestamp>,
    /// Of a Maven snapshot, only those of the newest builds.
    pub files: Vec<PackageFile>,
    /// Downloads of all files in the last 90 days.
    pub downloads: u64,
    /// Those of pipelines.
    pub pipeline_downloads: u64,
    /// Day of the last download in the last 90 days. For a Go module, that of its `go.mod` counts, too. For an imported version, so does the
    /// last one in the other registry.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = Date)]
    pub downloaded_on: Option<Day>,
    /// Only if a retention rule of release 0.5.0 has hidden the version, and owners can restore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = RuleRemoval, required = false)]
    pub removed_by_rule: Option<RuleRemoval>,
}

/// A version or manifest that a retention rule will delete, unless someone uses it before.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"release": "1.4.0-rc.1", "rule": "nightlies", "delete_on": "2026-11-29"}))]
pub struct ScheduledDeletion {
    /// A version, or the digest of a manifest.
    pub release: String,
    pub rule: String,
    #[schema(value_type = String, format = Date)]
    pub delete_on: Day,
}

/// A removal by a retention rule.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"rule": "nightlies", "removed_at": "2026-11-21T01:00:00Z", "restorable_until": "2026-11-28T23:59:59Z"}))]
pub struct RuleRemoval {
    /// Name of the rule.
    pub rule: String,
    #[schema(value_type = String, format = DateTime)]
    pub removed_at: Timestamp,
    /// Owners can undo the removal at least until this time.
    #[schema(value_type = String, format = DateTime)]
    pub restorable_until: Timestamp,
}

/// A manifest that a retention rule has removed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"digest": "sha256:9f64a747e1b97f131fabb6b447296c9b6f0201e79fb3c5356e6c77e89b6a806a", "tags": ["git-4f1c2d3"], "platforms": [], "subject": null, "removed_by_rule": {"rule": "commits", "removed_at": "2026-11-21T01:00:00Z", "restorable_until": "2026-11-28T23:59:59Z"}}))]
pub struct RemovedManifest {
    pub digest: String,
    /// The tags that a restore brings back.
    pub tags: Vec<String>,
    /// Digests of the manifests for single platforms, if this one combines several.
    pub platforms: Vec<String>,
    /// Digest of the manifest that this one describes.
    pub subject: Option<String>,
    pub removed_by_rule: RuleRemoval,
}

/// An owner's order that no retention rule may remove a version or manifest.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"release": "1.4.0", "reason": "runs at a customer", "kept_by": "alice", "kept_at": "2026-11-21T12:00:00Z"}))]
pub struct Keep {
    /// A version, or the digest of a manifest.
    pub release: String,
    pub reason: String,
    pub kept_by: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub kept_at: Timestamp,
}

/// Whether clients can choose a version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"yanked": true, "message": "leaks sockets"}))]
pub struct VersionSettings {
    /// True if only builds that have already chosen the version still get it.
    pub yanked: bool,
    /// Why it is yanked, or a warning about a usable version. Some clients show it. For a crate, it must be empty.
    #[serde(default)]
    pub message: String,
}

/// A manifest of an image: what tags name.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Manifest {
    /// Hash of the manifest, such as `sha256:…`.
    pub digest: String,
    /// Media type with which the manifest was pushed.
    pub media_type: String,
    /// What kind of artifact this is, such as a signature.
    pub artifact_type: Option<String>,
    /// Up to 1000 tags that name this manifest, sorted by name.
    pub tags: Vec<ImageTag>,
    /// Size of the manifest and of all that it names. Null if it names too much to add it up.
    pub total_bytes: Option<u64>,
    /// Digests of the manifests for single platforms, if this one combines several. With `images.missing_platforms`, the image may lack some.
    /// Some build tools add a manifest for each attestation.
    pub platforms: Vec<String>,
    /// Number of manifests for several platforms that contain this one.
    pub indexes: u64,
    /// Digest of the manifest that this one describes.
    pub subject: Option<String>,
    /// Digests of up to 1000 manifests that describe this one, such as signatures.
    pub referrers: Vec<String>,
    /// Account that pushed the manifest first.
    pub pushed_by: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub pushed_at: Timestamp,
    /// When it was last restored after a retention rule had marked or hidden it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false, format = DateTime)]
    pub restored_at: Option<Timestamp>,
    /// Pulls of this manifest in the last 90 days.
    pub downloads: u64,
    /// Those of pipelines.
    pub pipeline_downloads: u64,
    /// Day of the last pull in the last 90 days.
    #[schema(value_type = Option<String>, format = Date)]
    pub downloaded_on: Option<Day>,
}

/// A tag of an image.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImageTag {
    pub name: String,
    /// Account that set the tag.
    pub set_by: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    pub set_at: Timestamp,
}

/// Downloads of a package in the last 90 days. Days begin at midnight UTC.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"today": "2026-11-21", "complete_since": "2026-10-01", "days": [{"day": "2026-11-20", "downloads": 12, "pipeline_downloads": 3}]}))]
pub struct Downloads {
    #[schema(value_type = String, format = Date)]
    pub today: Day,
    /// From this day on, all records of downloads exist. On earlier days, there may have been more downloads than these numbers show. Null if even
    /// those of today may be incomplete.
    #[schema(value_type = Option<String>, format = Date)]
    pub complete_since: Option<Day>,
    /// Days with downloads, oldest first.
    pub days: Vec<DownloadsOfDay>,
}

/// What all nodes know about the last downloads of a package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"asked_at": "2026-11-21T12:00:00Z", "versions": {"1.0.0": "2026-11-21"}, "missing_nodes": []}))]
pub struct LastDownloads {
    /// Downloads up to this time are included, except those of `missing_nodes`.
    #[schema(value_type = String, format = DateTime)]
    pub asked_at: Timestamp,
    /// Day of the last download for each version that was downloaded today or yesterday. An image has digests of manifests instead of versions.
    pub versions: BTreeMap<String, String>,
    pub missing_nodes: Vec<MissingNode>,
}

/// A node that has not reported its last downloads.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MissingNode {
    /// ID of the node.
    pub node: u64,
    /// Always false. The CLI of 0.7.0 requires this field.
    pub has_older_release: bool,
    /// Its downloads up to this time are included anyway. Null if there is no such time.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub known_until: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DownloadsOfDay {
    #[schema(value_type = String, format = Date)]
    pub day: Day,
    pub downloads: u64,
    /// Those of pipelines.
    pub pipeline_downloads: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"trustpub_only": true}))]
pub struct PackageSettings {
    /// True if only pipelines can publish the package, and no one with a token.
    pub trustpub_only: bool,
}

/// Events of a package, newest first.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PackageHistory {
    /// If few events are about the tag in the request, a page can contain fewer events than the limit, and even none.
    pub events: Vec<PackageEvent>,
    /// Value of `before` for the next page, or null if there are no earlier events.
    pub next: Option<u64>,
}

/// Event of a package. Only its owners and administrators see the token or session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PackageEvent {
    #[serde(flatten)]
    pub event: Event,
    /// Name of the token that caused the event.
    pub token_name: Option<String>,
    /// Job that caused the event.
    pub job: Option<Job>,
}
