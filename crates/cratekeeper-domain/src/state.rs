//! States: what the events of each stream fold into, and what follows from several of them.

pub(crate) mod access;
mod account;
mod audit;
mod credential;
pub(crate) mod image;
mod installation;
mod krate;
mod mirror;
pub(crate) mod neighbors;
mod ownership;
mod package;
mod problems;
mod session;
mod storage;
mod stream;
mod view;

pub use access::reading_limits::ReadingLimit;
pub use access::team::Team;
pub use access::visibility::Visibility;
pub use access::{Access, TrustedJobs};
pub use account::{Account, Token};
pub use audit::{
    Audit, RecordedDismissal, ReleaseSboms, ReportedFindings, SbomFailure, StoredSbom,
};
pub use credential::Credential;
pub use image::{
    ImageInventory, ImageNeeds, ImageView, ManifestBlock, RetiredManifest, StoredBlob,
    StoredManifest, StoredTag, TaggedManifest,
};
pub use installation::{AdmittedNode, Installation};
pub use krate::{Krate, PublishedVersion};
pub use mirror::crate_verdicts::{CrateVerdicts, VersionVerdict};
pub use mirror::fix_parts::FixParts;
pub use mirror::policy::Policy;
pub use mirror::public_package::{PublicFile, PublicPackage};
pub use mirror::replay::{
    AttackOutcome, CrateHistory, PolicyHistory, ProjectCost, PublicHistory, Replay, ReplayedAttack,
    ReplayedUpdate, ReplayedVersion, RuleCost, VersionOrigin,
};
pub use mirror::upstream::{UpstreamChanges, UpstreamCrate, UpstreamVersion};
pub use mirror::uses::UsedVersions;
pub use neighbors::Neighbors;
pub use ownership::Ownership;
pub use package::{Import, Package, PackagePart, PackageVersion, PublishedFile, VersionTotals};
pub use problems::choices::{Choices, OwnVersion};
pub use problems::{Fault, FaultyDependency, Problem, license_fault};
pub use session::Session;
pub use storage::{AppliedRules, CompletedRun, Storage};
pub use stream::StreamState;
pub use view::View;
