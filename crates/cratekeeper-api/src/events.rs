//! Events of the history.

mod content;
mod to_api;

use std::collections::BTreeMap;

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::Value;
pub use to_api::ToApi;
use utoipa::ToSchema;

use crate::{Facts, RetentionRules, Rule};

/// One page of events.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EventList {
    pub events: Vec<Event>,
    /// Value of `after` for the next page. Unchanged if there are no newer events.
    pub next: u64,
}

/// Event with its position in the event log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Event {
    /// Position in the whole history. Starts at 1, without gaps.
    pub sequence: u64,
    /// Subject of the event: `crate:NAME`, `account:LOGIN`, `installation`, `upstream:NAME/CRATE`, `policy`, `use:NAME/CRATE/LOGIN`,
    /// `access` (teams, trusted pipelines and read permissions), `identity:HASH`, `session:LOGIN/ID`, `package:FORMAT:NAME` (a
    /// package; for an image, only its owners), `image:NAME` (the content of an image), `public:UPSTREAM/FORMAT:NAME` (a public package),
    /// `storage` (retention rules, their runs, and warnings about quotas), `sbom:PACKAGE` (SBOMs), `audit` (dismissals) or `findings`.
    pub stream: String,
    /// Position in the stream. Starts at 1, without gaps.
    pub position: u64,
    /// Time of the event. Never earlier than that of the previous event.
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    pub actor: Actor,
    /// ID of the request that caused the event, as in the logs.
    pub request: String,
    #[serde(flatten)]
    pub content: EventContent,
}

/// One page of an [`EventList`] or of a history, from any release.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct AnyEventList {
    /// The events as they were sent. Each is an [`AnyEvent`].
    pub events: Vec<Value>,
    pub next: Option<u64>,
}

/// An event of any type, because later releases have more of them than [`Event`].
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct AnyEvent {
    pub sequence: u64,
    pub stream: String,
    pub time: String,
    pub actor: Actor,
    #[serde(rename = "type")]
    pub kind: String,
    pub content: Value,
}

/// Author of the event. All fields are null if the cluster itself made the change.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Actor {
    pub login: Option<String>,
    /// ID of the token.
    pub token: Option<String>,
    /// ID of the session, if the author is a person who has signed in, or a job.
    pub session: Option<String>,
}

/// Type and details of the event.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
// Clients may have generated code with this name.
#[schema(as = Happened)]
pub enum EventContent {
    CrateCreated {
        name: String,
    },
    VersionPublished {
        version: String,
        /// SHA-256 of the tarball, in hex.
        checksum: String,
        tarball_bytes: u64,
        facts: Box<Facts>,
        /// When another registry has published the version, if it was imported from there. Otherwise null.
        #[schema(value_type = Option<String>, format = DateTime)]
        published_at: Option<Timestamp>,
    },
    VersionYanked {
        version: String,
    },
    VersionUnyanked {
        version: String,
    },
    VersionRemoved {
        version: String,
        reason: String,
    },
    OwnerAdded {
        /// Login of an account, or a team such as `team:platform`.
        login: String,
    },
    OwnerRemoved {
        /// Login of an account, or a team such as `team:platform`.
        login: String,
    },
    AccountCreated {
        login: String,
        name: Option<String>,
        role: String,
    },
    AccountDisabled {},
    AccountEnabled {},
    TokenIssued {
        /// ID of the token.
        token: String,
        name: String,
        scopes: Vec<String>,
        crates: Vec<String>,
        #[schema(value_type = Option<String>, format = DateTime)]
        expires_at: Option<Timestamp>,
    },
    TokenRevoked {
        /// ID of the token.
        token: String,
    },
    ClusterFounded {
        cluster: String,
        history: String,
    },
    NodeAdmitted {
        node: u64,
        incarnation: String,
    },
    FeatureLevelRaised {
        level: u32,
    },
    /// All earlier events were restored from a backup of another history.
    HistoryRestored {
        from_cluster: String,
        from_history: String,
        /// Sequence number of the last restored event.
        sequence: u64,
        /// Chain hash at this sequence number, in hex.
        chain: String,
        cluster: String,
        history: String,
    },
    /// The index file of a mirrored crate has changed in its upstream.
    IndexRead {
        /// True if the event contains the whole file, not only the changes.
        all: bool,
        /// Versions that the upstream removed.
        gone: Vec<String>,
        /// Size of the compressed index lines.
        lines_bytes: u64,
        /// ETag of the upstream's file. Null if the file was not recorded completely.
        etag: Option<String>,
    },
    /// The upstream changed the checksum of a mirrored version.
    ChecksumChanged {
        version: String,
        /// Checksum that stays in use, in hex.
        kept: String,
        /// Checksum that the upstream returned, in hex.
        received: String,
    },
    /// An administrator accepted the changed checksum of a mirrored version.
    ChecksumAccepted {
        version: String,
        /// Checksum that is used from now on, in hex.
        checksum: String,
    },
    /// The mirror read the tarball of a version for the first time.
    LicenseRead {
        version: String,
        /// SHA-256 of the tarball, in hex.
        checksum: String,
        /// License in the manifest. Empty if it names none.
        license: String,
    },
    /// A rule for mirrored crates was added or replaced.
    RuleSet {
        rule: Box<Rule>,
    },
    RuleRemoved {
        name: String,
    },
    /// The last sentence of refusals was changed.
    ContactSet {
        contact: String,
    },
    /// The names of crates that are never requested from an upstream were changed.
    PrivateNamesSet {
        /// Crate names, or prefixes that end in `*`.
        patterns: Vec<String>,
    },
    /// The advisories about mirrored crates have changed.
    AdvisoriesRead {
        /// IDs of new and changed advisories.
        changed: Vec<String>,
        /// IDs of advisories that no longer count.
        gone: Vec<String>,
    },
    /// What another registry has recorded about mirrored crates was imported.
    BundleImported {
        /// ID of the other registry's history.
        history: String,
        /// Sequence number in that history after which the bundle begins.
        after: u64,
        /// Last sequence number in the bundle.
        until: u64,
    },
    /// The author of the event downloaded a mirrored version for the first time.
    VersionUsed {
        version: String,
        /// SHA-256 of the tarball, in hex.
        checksum: String,
    },
    OnlyJobsPublish {
        /// True if only pipelines can publish the package from now on.
        on: bool,
    },
    /// The person with this identity can sign in to the account.
    IdentityLinked {
        /// SHA-256 of what the sign-in provider says about the person, in hex.
        identity: String,
    },
    /// The person has signed in. Recorded at most once a day, unless something has changed.
    GroupsSeen {
        /// Groups of the person that a team names.
        groups: Vec<String>,
        /// Role that the groups give.
        role: Option<String>,
    },
    /// An administrator changed the role of the account.
    RoleChanged {
        role: String,
    },
    /// All sessions of the account have ended.
    SessionsEnded {},
    TeamCreated {
        team: String,
    },
    TeamRemoved {
        team: String,
    },
    /// The groups whose members belong to the team were replaced.
    TeamGroupsSet {
        team: String,
        groups: Vec<String>,
    },
    MemberAdded {
        team: String,
        login: String,
    },
    MemberRemoved {
        team: String,
        login: String,
    },
    /// Jobs with these claims can act as the account.
    JobsTrusted {
        /// ID of the trusted pipeline.
        trust: String,
        login: String,
        /// URL of the issuer.
        issuer: String,
        claims: BTreeMap<String, String>,
        scopes: Vec<String>,
        /// Packages that the jobs can change: names, or prefixes that end in `*`. Empty: all crates.
        crates: Vec<String>,
    },
    JobsDistrusted {
        /// ID of the trusted pipeline.
        trust: String,
    },
    /// The trusted pipeline was used for the first change. From now on, only jobs with these permanent IDs match it.
    IdsPinned {
        /// ID of the trusted pipeline.
        trust: String,
        ids: BTreeMap<String, String>,
    },
    /// Only these readers, owners and administrators can read the packages.
    ReadingLimited {
        /// Name of a package, or a prefix that ends in `*`.
        crates: String,
        /// Logins, and teams such as `team:platform`.
        readers: Vec<String>,
    },
    ReadingOpened {
        /// Name of a package, or a prefix that ends in `*`.
        crates: String,
    },
    /// The identity belongs to this account, as long as the account has no other one.
    AccountLinked {
        login: String,
    },
    /// A person has signed in, or a job has made its first change.
    SessionBegun {
        #[schema(value_type = String, format = DateTime)]
        expires_at: Timestamp,
        /// Null if a person has signed in.
        job: Option<Job>,
    },
    SessionEnded {},
    /// The node left the cluster permanently. Without an author, another node replaced it.
    NodeRemoved {
        node: u64,
    },
    /// The name of a package that is not a crate was used for the first time.
    PackageCreated {},
    /// The image has a new blob: a layer, a configuration, or a file.
    BlobAdded {
        /// Hash of the content, such as `sha256:…`.
        digest: String,
        bytes: u64,
        /// Name of the file in the blob storage, below `images/`.
        object: String,
    },
    /// The image has a new manifest.
    ManifestPushed {
        digest: String,
        bytes: u64,
        /// Name of the file in the blob storage, below `images/`.
        object: String,
        /// Media type with which the manifest was pushed.
        media_type: String,
        /// What kind of artifact this is, such as a signature.
        artifact_type: Option<String>,
        /// Digest of the manifest that this one describes.
        subject: Option<String>,
        /// Digests that the manifest names: of one manifest for each platform, or of blobs.
        parts: Vec<String>,
        /// Digests of blobs that an index names, as in caches of BuildKit.
        #[serde(default)]
        index_blobs: Vec<String>,
    },
    /// The tag names this manifest from now on.
    TagSet {
        tag: String,
        /// Digest of the manifest.
        digest: String,
    },
    TagRemoved {
        tag: String,
        /// Digest of the manifest that the tag named.
        digest: String,
    },
    ManifestRemoved {
        digest: String,
    },
    /// The image no longer has these blobs.
    BlobsRemoved {
        digests: Vec<String>,
    },
    /// The version of a package has new files. The first ones create the version.
    FilesPublished {
        version: String,
        files: Vec<PackageFile>,
        /// One line. Empty if the files contain none.
        description: String,
        /// Build of a Maven snapshot, such as `20261222.101500-3`.
        build: Option<String>,
    },
    /// The version of a package was yanked, restored or removed, or has another warning.
    VersionMarked {
        version: String,
        /// `usable`, `yanked` or `removed`.
        mark: String,
        /// Why it was yanked or removed, or a warning about a usable version. Empty if there is none.
        message: String,
    },
    /// The tag of an npm package names this version from now on.
    DistTagSet {
        tag: String,
        /// Null if the tag was removed.
        version: Option<String>,
    },
    /// The version of a crate has this documentation from now on.
    DocsStored {
        version: String,
        /// Folder with the first page.
        library: String,
        pages: DocsArchive,
        /// Scripts, styles and fonts, which many crates share. Null if there are none.
        static_files: Option<DocsArchive>,
    },
    DocsRemoved {
        version: String,
    },
    /// Decides who can create packages whose names match the pattern.
    NamespaceClaimed {
        /// Name of a package, or a prefix that ends in `*`.
        pattern: String,
        /// A team such as `team:platform`, `company` (everyone who may publish), or `public` (no one).
        owner: String,
    },
    NamespaceReleased {
        pattern: String,
    },
    /// From now on, only administrators can create packages whose names no namespace contains, if clients would prefer them to public ones.
    NamespacesRequired {},
    /// A client downloaded a file of a public package for the first time.
    PublicFileUsed {
        file: FetchedFile,
    },
    /// The file of a public package is in another object, or in none because no client has needed it for a long time.
    PublicFileStored {
        file: FetchedFile,
    },
    /// An administrator accepted other content for the file of a public package.
    PublicFileAccepted {
        /// Name of the file.
        file: String,
        /// SHA-256, in hex.
        checksum: String,
    },
    /// The upstream no longer lists the version of a public package.
    PublicVersionRemoved {
        version: String,
    },
    /// The upstream lists the version of a public package again.
    PublicVersionRestored {
        version: String,
    },
    /// A new advisory affects a version of a public package that is in use.
    PublicVersionReported {
        version: String,
        /// IDs of all advisories that affect it now.
        advisories: Vec<String>,
        /// A rule that denies the version only because of the new ones. Null if there is none.
        rule: Option<String>,
    },
    /// Clients can no longer pull or push the manifest, or its platforms.
    ManifestBlocked {
        digest: String,
        reason: String,
    },
    ManifestUnblocked {
        digest: String,
    },
    /// A retention rule has removed the version. Since release 0.6.0, it expires immediately.
    VersionRetired {
        version: String,
        rule: String,
        #[schema(value_type = String, format = DateTime)]
        restorable_until: Timestamp,
    },
    /// An owner has canceled the deletion of the version, or it is back after release 0.5.0 had hidden it.
    VersionRestored {
        version: String,
    },
    /// The version that a rule has removed can no longer be restored.
    VersionExpired {
        version: String,
    },
    /// No retention rule removes this version or manifest.
    KeepSet {
        /// A version, or the digest of a manifest.
        release: String,
        /// Null if rules apply to it again.
        reason: Option<String>,
    },
    /// A retention rule has removed the manifest with these tags. Since release 0.6.0, it expires immediately.
    ManifestRetired {
        digest: String,
        tags: Vec<String>,
        rule: String,
        #[schema(value_type = String, format = DateTime)]
        restorable_until: Timestamp,
    },
    /// Like `version_restored`, for the manifest with these tags.
    ManifestRestored {
        digest: String,
        tags: Vec<String>,
    },
    /// The manifest that a rule has removed can no longer be restored.
    ManifestExpired {
        digest: String,
    },
    QuotaSet {
        team: String,
        /// Null if the team no longer has a quota.
        bytes: Option<u64>,
    },
    /// All retention rules were replaced.
    RulesApplied {
        rules: RetentionRules,
    },
    /// The daily run of the retention rules has ended.
    RunCompleted {
        #[schema(value_type = String, format = Date)]
        day: Day,
        /// The rules that have removed something.
        rules: Vec<RuleSummary>,
        /// Number of packages that have lost a version or manifest.
        packages: u64,
        /// Number of versions and manifests whose deletion is canceled.
        restored: u64,
        /// Number of versions and manifests that can no longer be restored.
        expired: u64,
        /// Number of those that were due, and wait for the next run.
        postponed: u64,
        /// Number of those that the run has marked for deletion.
        #[serde(default)]
        scheduled: u64,
    },
    QuotaLevelChanged {
        team: String,
        used_bytes: u64,
        /// 0 if the team no longer has a quota.
        quota_bytes: u64,
        /// `normal`, `warning` (from 80 % on) or `full`.
        level: String,
    },
    /// The version, or the manifest with this digest, has a new SBOM.
    SbomStored {
        release: String,
        /// `worker` or `publisher`. The list replaces one of the same origin.
        origin: String,
        /// SHA-256 of the stored form, in hex.
        checksum: String,
        bytes: u64,
        /// Number of packages in the list.
        packages: u32,
    },
    /// The worker could not list the manifest with this digest.
    SbomFailed {
        release: String,
        reason: String,
    },
    /// From now on, nodes maintain the advisories of this ecosystem.
    EcosystemNamed {
        ecosystem: String,
    },
    Dismissed {
        /// An ID, or `unchecked`.
        advisory: String,
        /// A pattern.
        packages: String,
        reason: String,
        #[schema(value_type = String, format = DateTime)]
        until: Timestamp,
        as_administrator: bool,
    },
    DismissalEnded {
        advisory: String,
        packages: String,
        /// Login of the account that has dismissed the advisory.
        author: String,
    },
    /// The leader has compared the SBOMs with new advisories.
    FindingsReported {
        /// IDs and aliases that webhooks do not report again.
        advisories: Vec<String>,
        /// Those that were compared for the first time.
        ecosystems: Vec<String>,
        /// IDs of the affected packages.
        packages: Vec<String>,
    },
    /// A retention rule has marked these versions or digests. They stay readable, and any use cancels their deletion.
    DeletionScheduled {
        releases: Vec<String>,
        rule: String,
        #[schema(value_type = String, format = Date)]
        scheduled_on: Day,
        #[schema(value_type = String, format = Date)]
        delete_on: Day,
    },
    /// These versions or digests are no longer marked.
    DeletionCanceled {
        releases: Vec<String>,
    },
}

/// What one retention rule has removed in a run.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"rule": "nightlies", "releases": 12, "bytes": 12345}))]
pub struct RuleSummary {
    pub rule: String,
    /// Number of versions and manifests.
    pub releases: u64,
    /// Space that their deletion frees.
    pub bytes: u64,
}

/// A file of a public package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "left-pad-1.3.0.tgz", "version": "1.3.0", "checksum": "9f64a747e1b97f131fabb6b447296c9b6f0201e79fb3c5356e6c77e89b6a806a", "bytes": 12345, "license": "MIT", "object": "019a9f8c2e00700080000000000000ff"}))]
pub struct FetchedFile {
    pub name: String,
    pub version: String,
    /// SHA-256, in hex.
    pub checksum: String,
    pub bytes: u64,
    /// Empty if the upstream declares none.
    pub license: String,
    /// Name of its copy in the blob storage. Null if there is none.
    pub object: Option<String>,
}

/// Archive with documentation in the blob storage.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"checksum": "9f64a747e1b97f131fabb6b447296c9b6f0201e79fb3c5356e6c77e89b6a806a", "bytes": 12345}))]
pub struct DocsArchive {
    /// SHA-256, in hex.
    pub checksum: String,
    pub bytes: u64,
}

/// A file of a package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "acme_kit-1.0.0-py3-none-any.whl", "checksum": "9f64a747e1b97f131fabb6b447296c9b6f0201e79fb3c5356e6c77e89b6a806a", "bytes": 12345}))]
pub struct PackageFile {
    pub name: String,
    /// SHA-256, in hex.
    pub checksum: String,
    pub bytes: u64,
    /// Only for a file that was imported from another registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = crate::FileOrigin, required = false)]
    pub imported: Option<crate::FileOrigin>,
}

/// Run of a CI system, or a Kubernetes pod.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Job {
    /// ID of the trusted pipeline that lets the job act as the account.
    pub trust: String,
    /// Repository, project or service account.
    pub source: Option<String>,
    pub commit: Option<String>,
    /// Number of the run or job, as the CI system shows it.
    pub run: Option<String>,
}

/// Events of a crate, newest first.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CrateHistory {
    pub events: Vec<CrateEvent>,
    /// Value of `before` for the next page, or null if there are no earlier events.
    pub next: Option<u64>,
}

/// Event of a crate. Only owners of the crate and administrators see its token or session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CrateEvent {
    #[serde(flatten)]
    pub event: Event,
    /// Name of the token that caused the event.
    pub token_name: Option<String>,
}
