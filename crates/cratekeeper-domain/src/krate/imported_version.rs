//! Versions of crates that an administrator imports from another registry.

use crate::name::Owner;

/// What the tarball of an imported version does not contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImportedVersion {
    /// When the other registry has published it.
    pub published_at_ms: u64,
    /// Owners of the crate if it is new. Empty means the caller.
    pub owners: Vec<Owner>,
}
