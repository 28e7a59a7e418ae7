//! The JSON of the registry's API: bodies and answers, shared by the handlers, the command line and the tests. All types that
//! `docs/openapi.json` describes are here.
//!
//! The command line also reads answers of other releases. Fields that the previous release does not promise are therefore optional, or have a default.
//! A field with one of several names is a `String`, because a later release may add names. `#[schema(value_type = …)]` can list them in the
//! OpenAPI document.

mod accounts;
mod audit;
pub mod audit_overview;
mod audit_rows;
mod backup;
mod bundles;
mod cluster;
mod crates;
mod dependencies;
mod done;
mod downloaders;
mod downloads;
mod errors;
mod events;
pub mod exception_command;
mod imports;
mod index;
pub mod lacking_members;
mod limits;
pub mod mirrored;
mod namespaces;
mod owners;
mod packages;
mod policy;
pub mod policy_file;
mod policy_past;
mod probe;
mod problems;
mod publish;
mod recall;
mod refusals;
mod restores;
mod retention;
mod sbom_worker;
mod sboms;
mod setup;
mod teams;
mod tokens;
mod trusts;
mod upstream_status;
mod upstreams;
mod usage;
mod version_log;
mod versions;
mod webhooks;
mod withdrawal;

pub use accounts::{Account, AccountList, NewAccount, NewIdentity, NewRole, Role};
pub use audit::{
    AuditGap, AuditReport, AuditedPackage, Dismissal, DismissalList, Finding, NewDismissal,
    ReleaseVerdict, UncheckedEntry, Upgrade,
};
pub use backup::{
    CheckedTarballs, MetadataFile, MetadataPage, MissingTarball, PackagesAt, Position, PositionAt,
};
pub use bundles::{
    BundleContents, BundleFile, BundleOffer, BundlePackage, BundlePosition, BundleWishes,
    ExportablePackage, OfferedFile,
};
pub use cluster::{
    ClusterStatus, DataAtRisk, Invitation, InvitationResponse, LastBackup, Leader, Member,
    SnapshotTaken, Successor,
};
pub use crates::{
    ChangedCrate, Crate, CrateSettings, CratesIoCrate, NewSettings, PageMeta, SearchResults,
};
pub use dependencies::{Dependencies, DependentVersion, ReverseDependencies, ReverseDependency};
pub use done::Acknowledgment;
pub use downloaders::{RecordGap, UsedPublicPackage, VersionUser, VersionUsers};
pub use downloads::{
    CrateDownloads, ExtraDownloads, OtherDownloads, VersionDownloadList, VersionDownloads,
};
pub use errors::{ErrorDetail, Errors};
pub use events::{
    Actor, AnyEvent, AnyEventList, CrateEvent, CrateHistory, DocsArchive, Event, EventContent,
    EventList, FetchedFile, Job, PackageFile, RuleSummary, ToApi,
};
pub use imports::{FileOrigin, ImportedFile, NameImport, VersionImport, VersionImported};
pub use index::{IndexConfig, MirrorConfig};
pub use limits::{LimitList, Readers, ReadingLimit};
pub use namespaces::{
    ClaimedNamespace, MissingNamespace, MissingNamespaces, Namespace, NamespaceClaim,
    NamespaceList, NamespaceRequirement, ReleasedNamespace,
};
pub use owners::{Logins, Owner, OwnerList, OwnersChanged};
pub use packages::{
    Downloads, DownloadsOfDay, ImageTag, Keep, LastDownloads, Manifest, MissingNode, Package,
    PackageEvent, PackageHistory, PackageList, PackageSettings, PackageSummary, PackageVersion,
    RemovedManifest, RuleRemoval, ScheduledDeletion, VersionSettings,
};
pub use policy::{
    ChangedDenials, Conditions, DenialChange, NewlyRefused, Policy, ReplayReport, Rule,
};
pub use policy_past::{LeftOut, Past, PastAttack, PastProject, PastRule};
pub use probe::{PROBE_ANSWER, PROBE_NAME};
pub use problems::{FaultyCrate, FaultyCrateList, FaultyDependency, Problem};
pub use publish::{PackedVersion, PublishResponse, Warnings};
pub use recall::{
    BlindSpot, Recall, RecallQuestion, RecallWarning, RecalledRelease, RecalledVersion,
};
pub use refusals::{Refusal, RefusalList, RefusedClient};
pub use restores::{KeepRequest, KeptRelease, Restoration, RestoredDependency};
pub use retention::{
    PlannedRelease, PlannedRemovals, PrunePlan, PrunedPackage, PrunedRelease, Retention,
    RetentionDryRun, RetentionNotice, RetentionPlan, RetentionRule, RetentionRules, RetentionRun,
};
pub use sbom_worker::{QueuedImage, SbomFailure, SbomQueue};
pub use sboms::{ReplacedSbom, SbomRelease, SbomUpload};
pub use setup::{SetupNames, SetupUpstream};
pub use teams::{Team, TeamGroups, TeamList, TeamQuota};
pub use tokens::{ExchangedToken, IdentityToken, IssuedToken, Me, NewToken, Token, TokenList};
pub use trusts::{CreatedTrust, Explanation, Issuer, NewTrust, Trust, TrustList};
pub use upstream_status::{
    AdvisoryStatus, CachedPackage, CachedPackageList, CachedPackageOrder, CachedPackageQuery,
    MirrorDownloads, MirrorDownloadsOfDay, UpstreamFailure,
};
pub use upstreams::{
    AcceptedChecksum, FirstUse, MirroredFile, MirroredVersion, RefusedPart, Upstream, UpstreamList,
};
pub use usage::{NO_TEAM, StoreTotal, Usage, UsageDay, UsageLine, WAYS_TO_FREE_SPACE};
pub use version_log::{LogRestore, NamedVersion, ProvenEntry, VersionProofs, WantedProofs};
pub use versions::{
    Dependency, DependencyKind, DocsFailure, Facts, ListedVersion, Removal, StoredDocs, Version,
    VersionList, VersionSummary,
};
pub use webhooks::{ResendEvents, SkippedEvents, TestedWebhook, Webhook, WebhookList};
pub use withdrawal::{
    NamedRelease, ReleaseOutcome, ReleaseReport, Withdrawal, WithdrawalAction, WithdrawalReport,
};
