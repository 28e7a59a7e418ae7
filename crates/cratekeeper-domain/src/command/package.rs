//! Commands about a file package.

use crate::event::Upload;
use crate::feature_level::Feature;
use crate::limits::MARKS_PER_REQUEST_MAX;
use crate::name::{Format, PackageId};
use crate::package::{Mark, UNNAMED_BUILD};
use crate::rejection::Rejection;
use crate::state::PackagePart;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageCommand {
    pub package: PackageId,
    pub change: PackageChange,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PackageChange {
    /// Publishes files that are already in the store, and creates the package and the version if necessary.
    Publish {
        upload: Box<Upload>,
        /// Gives a new version this name.
        tag: Option<String>,
    },
    /// Yanks, restores or removes versions, or changes the warnings about them.
    Mark {
        marks: Vec<VersionMark>,
        /// The position of the package that the client knows. If it has changed since, nothing is marked.
        seen: Option<u64>,
    },
    SetTag {
        tag: String,
        /// `None` removes the tag.
        version: Option<String>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionMark {
    pub version: String,
    pub mark: Mark,
    pub message: String,
}

impl PackageCommand {
    /// Returns the parts of the package that the decision reads.
    pub fn needs(&self) -> Vec<PackagePart<'_>> {
        let format = self.package.format();
        match &self.change {
            PackageChange::Publish { upload, tag } => {
                let mut parts = vec![PackagePart::Version(&upload.version)];
                if format.has_unique_file_names() {
                    let files = upload.files.iter();
                    parts.extend(files.map(|file| PackagePart::FilesNamed(&file.name)));
                }
                if format == Format::Go && tag.is_some() {
                    parts.push(PackagePart::AllTagged);
                }
                parts
            }
            PackageChange::Mark { marks, .. } => {
                let allowed = marks.iter().take(MARKS_PER_REQUEST_MAX);
                allowed.map(|it| PackagePart::Mark(&it.version)).collect()
            }
            PackageChange::SetTag { version, .. } => {
                let mut parts = Vec::from_iter(version.as_deref().map(PackagePart::Mark));
                if format == Format::Go {
                    parts.push(PackagePart::AllTagged);
                }
                parts
            }
        }
    }

    pub(super) fn check_level(&self, level: u32) -> Result<(), Rejection> {
        match &self.change {
            PackageChange::Publish { upload, .. } if upload.build == UNNAMED_BUILD => {
                Feature::UNNAMED_BUILDS.check(level)
            }
            _ => self.package.check_level(level),
        }
    }
}

impl PackageChange {
    pub fn of(self, package: PackageId) -> PackageCommand {
        PackageCommand {
            package,
            change: self,
        }
    }
}
