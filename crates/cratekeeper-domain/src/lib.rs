//! The rules of a cargo registry as pure functions: parse, decide (command → events), fold (events → state), render (state → bytes
//! for cargo). No I/O, clock, randomness or environment: everything from outside is passed as an argument.

mod access;
mod checksum;
mod command;
mod decide;
mod equal_files;
mod equal_versions;
mod event;
mod feature_level;
mod hex_id;
mod image;
mod index_line;
mod installation;
mod krate;
mod licenses;
pub mod limits;
mod manifest;
mod mirror;
mod name;
mod neighbors;
mod package;
mod package_id;
mod package_name;
mod package_needs;
mod problems;
mod publish_frame;
mod python_version;
mod rejection;
mod requirement;
mod search;
mod stored_docs;
mod stream;
mod tarball;
#[cfg(test)]
mod test_registry;
mod text_file;
mod version;
mod version_change;
mod version_facts;

pub use access::account::{Account, Role, Token};
pub use access::grant::{Credential, Grant, GrantSource};
pub use access::identity::IdentityHash;
pub use access::login::Login;
pub use access::namespace::{NameOwner, Namespace};
pub use access::owner::{Owner, typed_name};
pub use access::ownership::Ownership;
pub use access::pattern::Pattern;
pub use access::pipeline;
pub use access::session::{Job, Session, SessionId};
pub use access::team::{Team, TeamName};
pub use access::token::{Scope, TokenHash, TokenId, TokenText};
pub use access::trust::{Claims, TrustId, TrustedPipeline};
pub use access::visibility::Visibility;
pub use access::{Access, ReadingLimit, TrustedJobs};
pub use checksum::Checksum;
pub use command::{
    AccessCommand, AccountCommand, BeginJob, Command, CrateCommand, Found, ImageChange,
    ImageCommand, ImportedVersion, InstallationCommand, IssueToken, OwnershipCommand,
    PackageChange, PackageCommand, PolicyCommand, Publish, RecordUses, SessionCommand, SignIn,
    UpstreamCommand, VersionMark,
};
pub use decide::{
    Settings, SignInRules, View, continue_restored_history, decide, issue_after_restore,
};
pub use equal_files::distinct_part;
pub use event::{
    AccessEvent, AccountEvent, Actor, CrateEvent, Event, IdentityEvent, ImageEvent,
    InstallationEvent, OwnershipEvent, PackageEvent, PolicyEvent, Recorded, RequestId,
    SessionEvent, Upload, UpstreamEvent, UseEvent,
};
pub use feature_level::{FEATURE_LEVELS, FIRST_LEVEL, Feature, FeatureLevel, NEWEST_LEVEL};
pub use image::{
    ArtifactKind, CONTAINER_TYPES, ContentDigest, ImageManifest, ImageName, ImageNeeds, ImageView,
    ManifestType, ObjectId, StoredBlob, StoredManifest, StoredTag, Tag,
};
pub use index_line::{
    index_path, mark_index_line, name_at_index_path, render_index_line, utc_seconds,
};
pub use installation::{AdmittedNode, Installation};
pub use krate::{Krate, PublishedVersion};
pub use manifest::{
    CRATES_IO, Listing, Rules, ValidatedUpload, is_crates_io, is_same_index, mirror_at,
    validate_packed, validate_upload,
};
pub use mirror::advisory::{
    Advisory, AdvisoryChanges, AdvisoryKind, AdvisoryList, AdvisoryPattern,
};
pub use mirror::crate_verdicts::{CrateVerdicts, VersionVerdict};
pub use mirror::fix_parts::FixParts;
pub use mirror::packed_lines::PackedLines;
pub use mirror::policy::{PRIVATE_NAMES, Policy};
pub use mirror::retractions::Retractions;
pub use mirror::rule::{Condition, Effect, Rule, validate_policy};
pub use mirror::upstream::{FirstSeen, UpstreamChanges, UpstreamCrate, UpstreamVersion};
pub use mirror::upstream_line::{Need, UpstreamLine, parse_upstream_file, yank_lines};
pub use mirror::upstream_name::{UpstreamCrateId, UpstreamName};
pub use mirror::uses::{UsedVersion, UsedVersions};
pub use mirror::verdict::{CratePolicy, MirroredFacts, Verdict};
pub use name::{CanonicalName, CrateName};
pub use neighbors::{NeighborSearch, Neighbors};
pub use package::{
    Mark, OtherHashes, Package, PackageFile, PackageVersion, PublishedFile, UNNAMED_BUILD,
};
pub use package_id::{Format, PackageId};
pub use package_needs::{NeededPackage, PackageNeeds};
pub use problems::choices::{Choices, OwnVersion};
pub use problems::{Fault, FaultyCrate, FaultyDependency, Problem, license_fault};
pub use publish_frame::PublishFrame;
pub use python_version::PythonVersion;
pub use rejection::{Rejection, RejectionKind, reject_versions, shown};
pub use requirement::Requirement;
pub use search::{
    Closeness, Match, SearchFilters, SearchOrder, SearchQuery, SearchedTexts, searched_name,
};
pub use stored_docs::{StoredArchive, StoredDocs};
pub use stream::{StreamId, StreamState};
pub use tarball::{Bounded, leads_out, validate_mirrored_tarball};
pub use text_file::{decode_text, is_binary, tidy_pem};
pub use version::Version;
pub use version_change::VersionChange;
pub use version_facts::{Dependency, DependencyKind, VersionFacts};
