//! Compares lists of contents with the advisories that this node has. Findings are computed for each answer, and never stored.

pub mod dismissals;
pub mod findings;
pub mod gaps;
pub mod own;
pub mod report;
pub(crate) mod sentences;
mod unchecked;
pub mod verdict;
