//! Maven snapshots: versions that can be published again and again.

use time::PrimitiveDateTime;
use time::macros::format_description;

use crate::format::Format;
use crate::name::PackageId;
use crate::timestamp::Timestamp;

/// End of the versions of Maven artifacts that can be published again and again. It is also the build of a file that was sent without one, until the
/// leader chooses its build.
pub const UNNAMED_BUILD: &str = "SNAPSHOT";

impl Format {
    /// Returns whether this version is a Maven snapshot, which can be published again and again.
    pub fn is_snapshot(self, version: &str) -> bool {
        self == Format::Maven && version.ends_with(UNNAMED_BUILD)
    }
}

impl PackageId {
    /// See [`Format::is_snapshot`].
    pub fn is_snapshot(&self, version: &str) -> bool {
        self.format().is_snapshot(version)
    }
}

/// Returns the time in the name of a build, such as `20261222.101500-3`.
pub(crate) fn build_time_ms(build: &str) -> Option<u64> {
    let format = format_description!("[year][month][day].[hour][minute][second]");
    let time = PrimitiveDateTime::parse(build.split_once('-')?.0, format).ok()?;
    (time.year() >= 1970).then(|| Timestamp::from(time.assume_utc()).ms())
}
