//! Compares lists of contents with the advisories that this node has. Findings are computed for each answer, and never stored.

pub mod dismissals;
mod expected;
pub mod findings;
pub mod gaps;
pub mod lists;
pub mod own;
pub mod problems;
pub mod refusals;
pub mod report;
pub mod sboms;
mod sentences;
mod unchecked;
pub mod verdict;

use problems::KnownChoices;
use refusals::RemovedVersions;
use sboms::Sboms;
use sboms::queue::SbomQueue;

/// What a node remembers for audits.
#[derive(Default)]
pub struct AuditState {
    pub sboms: Sboms,
    pub sbom_queue: SbomQueue,
    known_choices: KnownChoices,
    removed_versions: RemovedVersions,
}
