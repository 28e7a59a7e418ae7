//! The facts about a mirrored version to which the rules of the policy refer.

use crate::krate::Version;

/// What rules can know about a mirrored version.
#[derive(Debug, Clone, Copy)]
pub struct MirroredFacts<'a> {
    pub version: &'a Version,
    /// `None` if it is unknown, which counts as long ago.
    pub published_ms: Option<u64>,
    /// The upstream removed the version.
    pub removed: bool,
    /// Empty if the manifest names none. `None` until the first download.
    pub license: Option<&'a str>,
}
