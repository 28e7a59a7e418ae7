//! Crates that are mirrored from other registries: their index lines, and the rules that decide which versions people can use.

mod advisory;
mod denials;
mod fetched_file;
mod first_seen;
mod listing;
mod mirrored_facts;
mod packed_lines;
mod public_advisory;
mod retractions;
mod rule;
mod shared_map;
mod upstream_line;
mod used_version;
mod verdict;

pub use advisory::{Advisory, AdvisoryChanges, AdvisoryKind, AdvisoryList, AdvisoryPattern};
pub use denials::Denials;
pub use fetched_file::{FetchedFile, UnusedFile, UsedFile};
pub use first_seen::FirstSeen;
pub use listing::Listing;
pub use mirrored_facts::{MirroredFacts, PublicFacts};
pub use packed_lines::PackedLines;
pub use public_advisory::{
    AdvisoryTimes, AdvisoryUpdate, AdvisoryVersion, AffectedRange, ChangedReport, CrateAdvisories,
    PublicAdvisories, PublicAdvisory, Severity, UpdatedAdvisories,
};
pub use retractions::Retractions;
pub(crate) use rule::check_numbers;
pub use rule::{Condition, Effect, PRIVATE_NAMES, Rule, validate_policy};
pub use upstream_line::{Need, UpstreamLine, parse_upstream_file, yank_lines};
pub use used_version::UsedVersion;
pub use verdict::{CratePolicy, PackagePolicy, PolicyVerdict, PublicPolicy};
