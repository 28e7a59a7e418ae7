//! Maven snapshots: versions that can be published again and again.

use crate::name::{Format, PackageId};

/// End of the versions of Maven artifacts that can be published again and again. It is also the build of a file that was sent without one, until the
/// leader chooses its build.
pub const UNNAMED_BUILD: &str = "SNAPSHOT";

impl PackageId {
    /// Returns whether this version is a Maven snapshot, which can be published again and again.
    pub fn is_snapshot(&self, version: &str) -> bool {
        self.format() == Format::Maven && version.ends_with(UNNAMED_BUILD)
    }
}
