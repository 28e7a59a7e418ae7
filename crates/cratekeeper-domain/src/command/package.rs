//! Commands about a file package.

use crate::event::Upload;
use crate::format::Format;
use crate::limits::MARKS_PER_REQUEST_MAX;
use crate::name::{Owner, PackageId};
use crate::package::Mark;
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
    /// Adds files from another registry to one version, all or none. Only administrators can do this.
    Import {
        /// Several if the files belong to different builds, or have different facts.
        uploads: Vec<Upload>,
        /// Owners of a new package, in place of the administrator.
        owners: Vec<Owner>,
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
            PackageChange::Import { uploads, .. } => parts_for(format, uploads),
            PackageChange::Publish { tag, .. } => {
                let mut parts = parts_for(format, self.change.uploads());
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
}

/// All uploads belong to one version.
fn parts_for(format: Format, uploads: &[Upload]) -> Vec<PackagePart<'_>> {
    let mut parts = Vec::from_iter(uploads.first().map(|it| PackagePart::Version(&it.version)));
    if format.facts().has_unique_file_names {
        let files = uploads.iter().flat_map(|upload| &upload.files);
        parts.extend(files.map(|file| PackagePart::FilesNamed(&file.name)));
    }
    parts
}

impl PackageChange {
    /// Returns what the change publishes or imports.
    pub fn uploads(&self) -> &[Upload] {
        match self {
            PackageChange::Publish { upload, .. } => std::slice::from_ref(&**upload),
            PackageChange::Import { uploads, .. } => uploads,
            PackageChange::Mark { .. } | PackageChange::SetTag { .. } => &[],
        }
    }

    pub(super) fn uploads_mut(&mut self) -> &mut [Upload] {
        match self {
            PackageChange::Publish { upload, .. } => std::slice::from_mut(&mut **upload),
            PackageChange::Import { uploads, .. } => uploads,
            PackageChange::Mark { .. } | PackageChange::SetTag { .. } => &mut [],
        }
    }

    pub fn of(self, package: PackageId) -> PackageCommand {
        PackageCommand { package, change: self }
    }
}
