//! The facts about a mirrored version to which the rules of the policy refer.

use crate::krate::Version;

/// What rules can know about a mirrored version. `V` is a [`Version`] for crates, and `str` for public packages, because each of their formats
/// writes versions in its own way.
#[derive(Debug)]
pub struct MirroredFacts<'a, V: ?Sized = Version> {
    pub version: &'a V,
    /// `None` if it is unknown, which counts as long ago.
    pub published_ms: Option<u64>,
    /// The upstream removed the version.
    pub removed: bool,
    /// Empty if the version names none. `None` if it is unknown, as for a crate until its first download.
    pub license: Option<&'a str>,
    pub public: PublicFacts,
}

/// What only the documents of public packages reveal. The default matches no condition.
#[derive(Debug, Clone, Copy, Default)]
pub struct PublicFacts {
    /// Time of the first version of the package. `None` counts as long ago.
    pub created_ms: Option<u64>,
    /// An installation runs code of the package.
    pub has_install_scripts: bool,
    /// The version has no attestation, but an earlier one has.
    pub has_dropped_provenance: bool,
    /// The facts are about a file that was added to its version later. It is no part of a security fix, even if the version is one.
    pub is_late_file: bool,
}

impl<'a, V: ?Sized> MirroredFacts<'a, V> {
    /// Returns what is known about a version that is not recorded.
    pub(crate) fn unknown(version: &'a V) -> MirroredFacts<'a, V> {
        MirroredFacts {
            version,
            published_ms: None,
            removed: false,
            license: None,
            public: PublicFacts::default(),
        }
    }
}

// `derive` would require `V: Copy`.
impl<V: ?Sized> Copy for MirroredFacts<'_, V> {}

impl<V: ?Sized> Clone for MirroredFacts<'_, V> {
    fn clone(&self) -> Self {
        *self
    }
}
