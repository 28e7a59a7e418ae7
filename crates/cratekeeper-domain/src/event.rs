//! Events: facts about what happened, and the envelope that each has in the history.

mod audit;
mod version_change;

use std::collections::BTreeMap;

use crate::access::{Claims, Job, NameOwner, Role, Scope, TokenHash, TrustedPipeline};
use crate::checksum::Checksum;
use crate::image::{ContentDigest, ImageManifest};
use crate::krate::{StoredDocs, Version, VersionFacts};
use crate::macros::from_variants;
use crate::mirror::{Advisory, FetchedFile, FirstSeen, PackedLines, Rule};
use crate::name::{
    CrateName, IdentityHash, ImageName, Login, ObjectId, Owner, PackageId, Pattern, PublicId,
    RequestId, SessionId, StreamId, Tag, TeamName, TokenId, TrustId, UpstreamCrateId,
};
use crate::package::{FileOrigin, Mark, PackageFile};
use crate::retention::{QuotaLevel, RetentionRules, RunSummary, ScheduledDeletion};

pub use audit::{AuditEvent, FindingsEvent, SbomEvent};
pub use version_change::VersionChange;

/// A fact, stored forever. A new kind of event needs a new [feature level](crate::NEWEST_LEVEL), because older releases cannot read it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Crate(CrateEvent),
    Account(AccountEvent),
    Installation(InstallationEvent),
    Upstream(UpstreamEvent),
    Policy(PolicyEvent),
    Use(UseEvent),
    Access(AccessEvent),
    Identity(IdentityEvent),
    Session(SessionEvent),
    /// In the streams of crates, images and file packages.
    Ownership(OwnershipEvent),
    Package(PackageEvent),
    Image(ImageEvent),
    Public(PublicEvent),
    Storage(StorageEvent),
    Sbom(SbomEvent),
    Audit(AuditEvent),
    Findings(FindingsEvent),
}

from_variants! { Event {
    Crate(CrateEvent),
    Account(AccountEvent),
    Installation(InstallationEvent),
    Upstream(UpstreamEvent),
    Policy(PolicyEvent),
    Use(UseEvent),
    Access(AccessEvent),
    Identity(IdentityEvent),
    Session(SessionEvent),
    Ownership(OwnershipEvent),
    Package(PackageEvent),
    Image(ImageEvent),
    Public(PublicEvent),
    Storage(StorageEvent),
    Sbom(SbomEvent),
    Audit(AuditEvent),
    Findings(FindingsEvent),
} }

/// An event in the stream of a crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CrateEvent {
    /// Always the first event in a crate's stream. Reserves the name in this spelling.
    CrateCreated {
        name: CrateName,
    },
    VersionPublished {
        facts: Box<VersionFacts>,
        checksum: Checksum,
        tarball_bytes: u64,
        /// When another registry has published the version, if it comes from there.
        published_at_ms: Option<u64>,
    },
    VersionYanked {
        version: Version,
    },
    VersionUnyanked {
        version: Version,
    },
    /// An administrator removed the version. Its name and number can never be used again.
    VersionRemoved {
        version: Version,
        reason: String,
    },
    /// Replaces the documentation that the version had before.
    DocsStored {
        version: Version,
        docs: StoredDocs,
    },
    DocsRemoved {
        version: Version,
    },
}

/// An event in the stream of a package, about who owns and publishes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OwnershipEvent {
    OwnerAdded {
        owner: Owner,
    },
    OwnerRemoved {
        owner: Owner,
    },
    /// If `on` is true, tokens cannot publish the package any more, only jobs.
    OnlyJobsPublish {
        on: bool,
    },
}

/// An event in the stream of an image or a file package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PackageEvent {
    /// Always the first event in the stream. Reserves the name.
    PackageCreated,
    /// The first one of a version also creates it. Images have events of their own.
    FilesPublished { upload: Box<Upload> },
    VersionMarked {
        version: String,
        mark: Mark,
        /// Replaces the message that the version had before.
        message: String,
    },
    /// Gives a version of an npm package a name, or removes the name.
    DistTagSet { tag: String, version: Option<String> },
    /// A retention rule has removed the version. It still names its objects.
    VersionRetired { version: String, rule: String, restorable_until_ms: u64 },
    /// The retired version is back, with its mark and its message. Or an owner has canceled its deletion.
    VersionRestored { version: String },
    /// The removal of the retired version is final.
    VersionExpired { version: String },
    /// No rule removes this version, or the manifest with this digest. Without a reason, rules apply to it again.
    KeepSet { release: String, reason: Option<String> },
    /// A rule has marked these versions, or the manifests with these digests.
    DeletionScheduled { releases: Vec<String>, deletion: ScheduledDeletion },
    /// The daily run has found that no rule removes these marked releases anymore.
    DeletionCanceled { releases: Vec<String> },
}

/// Files of one version that were published together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Upload {
    pub version: String,
    pub files: Vec<PackageFile>,
    /// One line for lists and search.
    pub description: String,
    /// JSON that only the code of the format reads, such as dependencies.
    pub facts: Vec<u8>,
    /// Build of a Maven snapshot, such as `20261222.101500-3`. Clients can only get files of the newest builds. Empty for all other versions.
    pub build: String,
    /// By the name of each file, if they come from another registry. Otherwise empty.
    pub imported: BTreeMap<String, FileOrigin>,
}

impl Upload {
    pub fn is_imported(&self) -> bool {
        !self.imported.is_empty()
    }

    /// Returns when another registry has published the first of the files.
    pub fn imported_since_ms(&self) -> Option<u64> {
        self.imported.values().map(|it| it.published_at_ms).min()
    }
}

/// An event in the stream of an image, about its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImageEvent {
    /// The image has this blob: a layer, a configuration, or a file. If it had it before, it is now in another object.
    BlobAdded {
        digest: ContentDigest,
        bytes: u64,
        object: ObjectId,
    },
    ManifestPushed {
        manifest: Box<ImageManifest>,
    },
    /// Replaces what the tag has named before.
    TagSet {
        tag: Tag,
        digest: ContentDigest,
    },
    TagRemoved {
        tag: Tag,
        /// What it has named.
        digest: ContentDigest,
    },
    ManifestRemoved {
        digest: ContentDigest,
    },
    BlobsRemoved {
        digests: Vec<ContentDigest>,
    },
    /// An administrator has forbidden pulls and pushes of the manifest, and of its platforms if it is an index. The block outlasts the removal of the
    /// manifest.
    ManifestBlocked {
        digest: ContentDigest,
        reason: String,
    },
    ManifestUnblocked {
        digest: ContentDigest,
    },
    /// A retention rule has removed the manifest and its tags. It still names its object and its blobs.
    ManifestRetired {
        digest: ContentDigest,
        tags: Vec<Tag>,
        rule: String,
        restorable_until_ms: u64,
    },
    /// The retired manifest is back, with those of its tags that no one has set since. A push of a retired manifest also begins with this event.
    /// Or an owner has canceled the deletion of the manifest with these tags.
    ManifestRestored {
        digest: ContentDigest,
        tags: Vec<Tag>,
    },
    /// The removal of the retired manifest is final. If an owner makes it final, the event is `ManifestRemoved`.
    ManifestExpired {
        digest: ContentDigest,
    },
}

/// An event in the stream of an account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccountEvent {
    /// Always the first event in an account's stream.
    AccountCreated {
        login: Login,
        name: Option<String>,
        role: Role,
    },
    AccountDisabled,
    AccountEnabled,
    TokenIssued {
        token: TokenId,
        name: String,
        hash: TokenHash,
        scopes: Vec<Scope>,
        crates: Vec<Pattern>,
        expires_at_ms: Option<u64>,
    },
    TokenRevoked {
        token: TokenId,
    },
    /// The person with this identity can sign in to the account. Replaces the identity that it had before.
    IdentityLinked {
        identity: IdentityHash,
    },
    /// The person has signed in. Written if something has changed, and otherwise at most once a day.
    GroupsSeen {
        /// Those groups of the person that a team names.
        groups: Vec<String>,
        /// The role that the groups give. `None` if they give none.
        role: Option<Role>,
    },
    /// An administrator has changed the role. The account has the higher one of this role and that of its groups.
    RoleChanged {
        role: Role,
    },
    /// All sessions of the account have ended.
    SessionsEnded,
}

/// An event in the stream `access`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccessEvent {
    TeamCreated {
        team: TeamName,
    },
    /// The name can never be used again.
    TeamRemoved {
        team: TeamName,
    },
    /// Replaces the groups whose members belong to the team.
    TeamGroupsSet {
        team: TeamName,
        groups: Vec<String>,
    },
    MemberAdded {
        team: TeamName,
        login: Login,
    },
    MemberRemoved {
        team: TeamName,
        login: Login,
    },
    JobsTrusted {
        trust: TrustedPipeline,
    },
    JobsDistrusted {
        trust: TrustId,
    },
    /// The trusted pipeline was used for a change for the first time, by a job with these permanent IDs. Jobs with others are rejected.
    IdsPinned {
        trust: TrustId,
        ids: Claims,
    },
    /// Replaces the readers of crates that match exactly this pattern.
    ReadingLimited {
        crates: Pattern,
        readers: Vec<Owner>,
    },
    ReadingOpened {
        crates: Pattern,
    },
    /// Decides who can create packages whose names match the pattern.
    NamespaceClaimed {
        pattern: Pattern,
        owner: NameOwner,
    },
    NamespaceReleased {
        pattern: Pattern,
    },
    /// From now on, only administrators can create packages whose names no namespace contains, if clients would prefer them to public ones.
    NamespacesRequired,
    /// Limits the space of the team's packages. `None` removes the limit.
    QuotaSet {
        team: TeamName,
        bytes: Option<u64>,
    },
}

/// An event in the stream `storage`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StorageEvent {
    /// Replaces all retention rules.
    RulesApplied {
        rules: RetentionRules,
    },
    RunCompleted {
        summary: RunSummary,
    },
    /// Uploads do not depend on this event. It exists so that webhooks warn once. `quota_bytes` is 0 if the team no longer has a quota.
    QuotaLevelChanged {
        team: TeamName,
        used_bytes: u64,
        quota_bytes: u64,
        level: QuotaLevel,
    },
}

/// An event in the stream of an identity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IdentityEvent {
    /// Counts only as long as the account has this identity.
    AccountLinked { login: Login },
}

/// An event in the stream of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SessionEvent {
    SessionBegun {
        /// Hash of the secret that the browser or job presents.
        hash: TokenHash,
        expires_at_ms: u64,
        /// `None` if a person has signed in.
        job: Option<Job>,
    },
    SessionEnded,
}

/// An event in the stream of the installation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InstallationEvent {
    /// Always the first event in the installation's stream.
    ClusterFounded { cluster: String, history: String },
    /// A node ID was assigned. IDs count from 1 and are never reused.
    NodeAdmitted { node: u64, incarnation: String },
    /// From here on, every node folds and renders events by the rules of this level.
    FeatureLevelRaised { level: u32 },
    /// All earlier events were restored from a backup of another history. From here on, the history has the new `cluster` and
    /// `history` IDs.
    HistoryRestored {
        from_cluster: String,
        from_history: String,
        /// Sequence of the last restored event. `chain` is the chain hash after it.
        sequence: u64,
        chain: [u8; 32],
        cluster: String,
        history: String,
    },
    /// The node leaves the cluster permanently.
    NodeRemoved { node: u64 },
}

/// An event in the stream of a mirrored crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpstreamEvent {
    /// The upstream's index file differed from the recorded one.
    IndexRead {
        /// New, changed and returned lines. If `all` is true, every line, also those of removed versions. A line with another checksum than
        /// the recorded one does not replace it.
        lines: PackedLines,
        /// True if this event replaces everything that was recorded before.
        all: bool,
        /// Versions that the upstream removed. If `all` is true, every such version.
        gone: Vec<Version>,
        /// ETag of the upstream's file, if everything in it is recorded.
        etag: Option<String>,
        /// What the lines do not contain. If `all` is true, everything that is known about any version.
        seen: Vec<FirstSeen>,
    },
    /// The upstream sent the checksum `received` for a version that had another one. The mirror still uses the old one.
    ChecksumChanged { version: Version, kept: Checksum, received: Checksum },
    /// An administrator accepted the checksum that the upstream has sent. The mirror uses it from here on.
    ChecksumAccepted { version: Version, checksum: Checksum },
    /// The mirror read the tarball of a version for the first time.
    LicenseRead {
        version: Version,
        /// The license belongs to this tarball.
        checksum: Checksum,
        /// As in the manifest. Empty if it names none.
        license: String,
    },
}

/// An event in the stream of the policy for mirrored crates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicyEvent {
    /// Adds a rule, or replaces the one with the same name.
    RuleSet {
        rule: Rule,
    },
    RuleRemoved {
        name: String,
    },
    /// Changes the last sentence of every refusal.
    ContactSet {
        contact: String,
    },
    /// Replaces the names of crates that are never requested from an upstream.
    PrivateNamesSet {
        patterns: Vec<Pattern>,
    },
    /// The source of advisories differed from what was recorded.
    AdvisoriesRead {
        /// New and changed advisories.
        changed: Vec<Advisory>,
        /// IDs of advisories that were withdrawn, or are missing.
        gone: Vec<String>,
    },
    /// A bundle from another registry was imported completely. It contains what changed in that registry's mirrors and policy after
    /// the sequence `after` up to `until`.
    BundleImported {
        /// ID of the other registry's history.
        history: String,
        after: u64,
        until: u64,
    },
}

/// An event in the stream of an account's uses of a mirrored crate. The account is the author of the event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UseEvent {
    /// The account downloaded a version for the first time.
    VersionUsed { version: Version, checksum: Checksum },
}

/// An event in the stream of a public package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublicEvent {
    /// A client has downloaded the file for the first time. From here on, its version is in use, and clients get no other content.
    PublicFileUsed { file: FetchedFile },
    /// The file is in another object, or in none after it was cleaned. The event repeats everything about the file, because backups read only new
    /// events.
    PublicFileStored { file: FetchedFile },
    /// An administrator has accepted other content for the file. It has no object until a node fetches it again.
    PublicFileAccepted { file: String, checksum: Checksum },
    /// The upstream no longer lists the version.
    PublicVersionRemoved { version: String },
    /// The upstream lists the version again.
    PublicVersionRestored { version: String },
    /// A new advisory affects a version in use. Verdicts do not depend on this event. It exists so that webhooks report the version once.
    PublicVersionReported {
        version: String,
        /// IDs of all advisories that affect it now.
        advisories: Vec<String>,
        /// A rule that denies the version only because of the new ones.
        rule: Option<String>,
    },
}

impl Event {
    /// Returns whether this event replaces everything before it in its stream, so that a fold can start here.
    pub fn replaces_earlier(&self) -> bool {
        matches!(self, Event::Upstream(UpstreamEvent::IndexRead { all: true, .. }))
    }
}

// Only the functions `in_stream` combine an event with its stream, so that it is always in one of the right kind.

impl CrateEvent {
    pub fn in_stream(self, krate: &CrateName) -> (StreamId, Event) {
        (StreamId::Crate(krate.canonical()), self.into())
    }
}

impl OwnershipEvent {
    pub fn in_stream(self, package: &PackageId) -> (StreamId, Event) {
        (package.stream(), self.into())
    }
}

impl PackageEvent {
    /// `package` is an image or a file package.
    pub fn in_stream(self, package: &PackageId) -> (StreamId, Event) {
        (package.stream(), self.into())
    }
}

impl ImageEvent {
    pub fn in_stream(self, image: &ImageName) -> (StreamId, Event) {
        (StreamId::Image(image.clone()), self.into())
    }
}

impl PublicEvent {
    pub fn in_stream(self, package: &PublicId) -> (StreamId, Event) {
        (StreamId::Public(package.clone()), self.into())
    }
}

impl AccountEvent {
    pub fn in_stream(self, login: &Login) -> (StreamId, Event) {
        (StreamId::Account(login.clone()), self.into())
    }
}

impl InstallationEvent {
    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Installation, self.into())
    }
}

impl UpstreamEvent {
    pub fn in_stream(self, krate: &UpstreamCrateId) -> (StreamId, Event) {
        (StreamId::Upstream(krate.clone()), self.into())
    }
}

impl PolicyEvent {
    /// Returns the rule that the event sets.
    pub(crate) fn rule(&self) -> Option<&Rule> {
        match self {
            PolicyEvent::RuleSet { rule } => Some(rule),
            _ => None,
        }
    }

    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Policy, self.into())
    }
}

impl UseEvent {
    /// Without `login`, the event is about all clients without a token.
    pub fn in_stream(self, krate: &UpstreamCrateId, login: Option<&Login>) -> (StreamId, Event) {
        (StreamId::Use(krate.clone(), login.cloned()), self.into())
    }
}

impl AccessEvent {
    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Access, self.into())
    }
}

impl StorageEvent {
    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Storage, self.into())
    }
}

impl IdentityEvent {
    pub fn in_stream(self, identity: &IdentityHash) -> (StreamId, Event) {
        (StreamId::Identity(*identity), self.into())
    }
}

impl SessionEvent {
    pub fn in_stream(self, login: &Login, session: &SessionId) -> (StreamId, Event) {
        (StreamId::Session(login.clone(), session.clone()), self.into())
    }
}

/// Account that caused the event, with the token or session that it used. Everything is `None` if the cluster itself did, for example when it
/// admits a node.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Actor {
    pub login: Option<Login>,
    pub token: Option<TokenId>,
    /// Set instead of `token` for a person who has signed in, and for a job.
    pub session: Option<SessionId>,
}

/// An event with its position in the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedEvent {
    /// Position in the whole history: 1, 2, 3, … without gaps.
    pub sequence: u64,
    pub stream: StreamId,
    /// Position in its stream: 1, 2, 3, … without gaps.
    pub position: u64,
    /// Leader's time in milliseconds since the Unix epoch, UTC. Never decreases along the history.
    pub time_ms: u64,
    pub actor: Actor,
    pub request: RequestId,
    pub event: Event,
}
