//! The rules of a package registry as pure functions: parse, decide (command → events), fold (events → state), render (state → bytes
//! for clients). No I/O, clock, randomness or environment: everything from outside is passed as an argument.

mod access;
mod audit;
mod checksum;
mod command;
mod decide;
mod event;
mod feature_level;
pub mod format;
mod id_text;
mod image;
mod krate;
pub mod limits;
mod loopback;
mod macros;
mod mirror;
mod name;
mod package;
pub mod page_address;
mod recall;
pub mod rejection;
mod retention;
mod search;
mod size;
mod state;
#[cfg(test)]
mod test_registry;
mod text_file;
mod timestamp;
mod withdrawal;
pub mod words;

pub use access::{
    Claims, EXCHANGED_PREFIX, Grant, GrantSource, Job, LastUse, NameOwner, Namespace, Role, Scope,
    SignInRules, TokenHash, TokenText, TokenUses, TrustedPipeline, excludes_claim, has_claim,
    pipeline,
};
pub use audit::{
    AffectedPackage, Dismissal, FindingsReport, ReportSubject, SbomObject, SbomOrigin,
};
pub use checksum::Checksum;
pub use command::{
    AccessCommand, AccountCommand, AuditCommand, BeginJob, Command, CrateCommand, DueRelease,
    ImageChange, ImageCommand, InstallationCommand, IssueToken, NeighborSearch, NewCluster,
    OwnershipCommand, PackageChange, PackageCommand, PlanPosition, PolicyCommand, PublicCommand,
    Publish, RecordUses, ReleaseChange, ReleaseCommand, ReportedVersion, SbomChange, SbomCommand,
    SessionCommand, SignIn, StorageCommand, UpstreamCommand, VersionMark,
};
pub use decide::{KnownBuilds, Settings, continue_restored_history, decide, issue_after_restore};
pub use event::{
    AccessEvent, AccountEvent, Actor, AuditEvent, CrateEvent, Event, FindingsEvent, IdentityEvent,
    ImageEvent, InstallationEvent, OwnershipEvent, PackageEvent, PolicyEvent, PublicEvent,
    RecordedEvent, SbomEvent, SessionEvent, StorageEvent, Upload, UpstreamEvent, UseEvent,
    VersionChange,
};
pub use feature_level::{NEWEST_LEVEL, OLDEST_LEVEL};
pub use format::{
    Distribution, Ecosystem, Format, GemOrder, MavenOrder, PythonRange, PythonVersion,
    UNNAMED_BUILD, VersionRange, distinct_part, is_same_version, names_version, version_numbers,
};
pub use id_text::{split_at_colon, split_at_upstream};
pub use image::{
    ArtifactKind, CONTAINER_TYPES, ContentDigest, ImageContents, ImageLayer, ImageManifest,
    ManifestType,
};
pub use krate::{
    BoundedReader, CRATES_IO, Dependency, DependencyKind, ImportedVersion, PublishFrame,
    Requirement, Rules, StoredArchive, StoredDocs, ValidatedUpload, Version, VersionFacts,
    is_crates_io, is_same_index, leads_out, mark_index_line, mirror_at, read_raw_entries,
    render_index_line, validate_mirrored_tarball, validate_packed, validate_upload,
};
pub use loopback::is_loopback;
pub use mirror::{
    Advisory, AdvisoryChanges, AdvisoryKind, AdvisoryList, AdvisoryPattern, AdvisoryTimes,
    AdvisoryUpdate, AdvisoryVersion, AffectedRange, ChangedReport, Condition, CrateAdvisories,
    CratePolicy, Denials, Effect, FetchedFile, FirstSeen, Listing, MirroredFacts, Need,
    PRIVATE_NAMES, PackagePolicy, PackedLines, PolicyVerdict, PublicAdvisories, PublicAdvisory,
    PublicFacts, PublicPolicy, Retractions, Rule, Severity, UnusedFile, UpdatedAdvisories,
    UpstreamLine, UsedFile, UsedVersion, parse_upstream_file, validate_policy, yank_lines,
};
pub use name::{
    CanonicalName, CrateName, IdentityHash, ImageName, Login, ObjectId, Owner, PackageId, Pattern,
    PublicId, RequestId, SessionId, StreamId, Tag, TeamName, TokenId, TrustId, UpstreamCrateId,
    UpstreamName, index_path, name_at_index_path, typed_name,
};
pub use package::{
    BuildFacts, ChangedFile, Changelog, FileChange, FileContent, FileDiff, FileOrigin, Fit,
    FolderEntry, Mark, NeededPackage, OtherHashes, PackageEntry, PackageFile, PackageNeeds,
    TextDiff, is_changelog,
};
pub use recall::{
    Circumstances, Finding, FirstDownload, KnownDownloads, Publisher, Reason, Release,
    ReleaseContent, Releases, Suspect, UsePeriod, add_listed, judge_releases,
};
pub use rejection::{Rejection, RejectionKind, reject_versions, shown};
pub use retention::{
    Keep, QuotaLevel, ReleaseMarks, RetentionRule, RetentionRules, Retirement, RuleMistake,
    RuleSummary, RunSummary, ScheduledDeletion, VersionSelection,
};
pub use search::{
    Closeness, Match, Popularity, SearchFilters, SearchOrder, SearchQuery, SearchedTexts,
    searched_name,
};
pub use size::{format_size, parse_size};
pub use state::{
    Access, Account, AdmittedNode, AppliedRules, Audit, Choices, CompletedRun, CrateVerdicts,
    Credential, Fault, FaultyDependency, FixParts, ImageInventory, ImageNeeds, ImageView, Import,
    Installation, Krate, ManifestBlock, Neighbors, OwnVersion, Ownership, Package, PackagePart,
    PackageVersion, Policy, Problem, PublicFile, PublicPackage, PublishedFile, PublishedVersion,
    ReadingLimit, RecordedDismissal, ReleaseSboms, ReportedFindings, RetiredManifest, SbomFailure,
    Session, Storage, StoredBlob, StoredManifest, StoredSbom, StoredTag, StreamState,
    TaggedManifest, Team, Token, TrustedJobs, UpstreamChanges, UpstreamCrate, UpstreamVersion,
    UsedVersions, VersionTotals, VersionVerdict, View, Visibility, license_fault,
};
pub use state::{
    AttackOutcome, CrateHistory, PolicyHistory, ProjectCost, PublicHistory, Replay, ReplayedAttack,
    ReplayedUpdate, ReplayedVersion, RuleCost, VersionOrigin,
};
pub use text_file::{
    TextError, decode_lossy, decode_text, decode_unless_binary, decode_xml, is_binary, is_hidden,
};
pub use timestamp::{Day, Timestamp, day_of, parse_rfc3339, start_of_day};
pub use withdrawal::{WithdrawalId, validate_reason};
