//! Parts of a file package. A package can have hundreds of thousands of files, so requests and decisions name the few that they read.

use super::PackageVersion;
use crate::package::Mark;

/// What a reader needs of a [`Package`](crate::Package), in addition to its owners, position and tags. It may get more than that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PackagePart<'a> {
    /// All versions with their files, and all keeps.
    Everything,
    /// The versions that clients mean by this text, with their files.
    Version(&'a str),
    /// The same versions without their files.
    Mark(&'a str),
    /// The version that has this tag, without its files.
    Tagged(&'a str),
    /// The version of a package that has only one, without its files.
    OnlyVersion,
    /// All versions that have a tag, with their files, if the package cannot get more tags.
    AllTagged,
    /// One file and its version.
    File { version: &'a str, name: &'a str },
    /// All files with this name, and their versions. Only for formats with [unique file names](crate::format::FormatFacts::has_unique_file_names).
    FilesNamed(&'a str),
    /// All keeps.
    Keeps,
}

/// Sums over some versions of a package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct VersionTotals {
    pub versions: usize,
    /// Versions that no administrator has removed.
    pub available: usize,
    /// Size of the facts about those.
    pub facts_bytes: usize,
}

impl VersionTotals {
    pub fn add(&mut self, version: &PackageVersion) {
        self.versions += 1;
        if version.mark != Mark::Removed {
            self.available += 1;
            self.facts_bytes += version.facts_bytes;
        }
    }

    pub fn subtract(&mut self, version: &PackageVersion) {
        self.versions = self.versions.saturating_sub(1);
        if version.mark != Mark::Removed {
            self.available = self.available.saturating_sub(1);
            self.facts_bytes = self.facts_bytes.saturating_sub(version.facts_bytes);
        }
    }
}
