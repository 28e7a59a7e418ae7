//! The documentation of a version, as the tarball store has it.

use crate::checksum::Checksum;
use crate::name::ObjectId;
use crate::rejection::Rejection;

/// The output of `cargo doc` in two archives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredDocs {
    /// Folder with the first page, such as `anvils`.
    pub library: String,
    pub pages: StoredArchive,
    /// Scripts, styles and fonts of rustdoc. They are the same for all crates that were documented with the same toolchain. Old toolchains mix
    /// them with the pages.
    pub static_files: Option<StoredArchive>,
}

impl StoredDocs {
    /// Rejects an upload that must keep the existing documentation.
    pub(crate) fn conflict() -> Rejection {
        Rejection::conflict(
            "this version already has documentation; to replace it, omit `keep_existing`",
        )
    }

    /// Returns whether both have the same files, wherever these are stored.
    pub(crate) fn has_same_content(&self, other: &StoredDocs) -> bool {
        self.library == other.library
            && self.pages.checksum == other.pages.checksum
            && self.static_files == other.static_files
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredArchive {
    pub checksum: Checksum,
    pub bytes: u64,
    /// The object that contains it. `None`: it is stored under its checksum.
    pub object: Option<ObjectId>,
}
