//! Decides which releases of a package go, for retention rules and for `package prune`. A day counts whole days since 1970, in UTC.

mod candidates;
mod manifests;
mod outcome;
mod planner;
mod release;
pub mod rules_file;
mod tags;
#[cfg(test)]
mod tests;
mod versions;

pub use candidates::{after_pauses, first_day_unused};
pub use manifests::ManifestGraph;
pub use outcome::{RetentionOutcome, StayReason, Unit};
pub use planner::{overrules, plan};
pub use release::{ReleaseFacts, ReleaseTag};
