//! What packages of plain files contain at a path.

use super::{Package, PackagePart, PublishedFile};
use crate::format::plain::{OwnPath, is_like_version};

impl OwnPath {
    /// Returns what [`OwnPath::file_in`] needs of the package.
    pub fn part(&self) -> PackagePart<'_> {
        PackagePart::File { version: &self.version, name: &self.name }
    }

    /// Also finds a removed file, because its URL must never get other content.
    pub fn file_in<'a>(&self, package: &'a Package) -> Option<&'a PublishedFile> {
        package.versions.get(&self.version)?.files.get(&self.name)
    }

    /// Returns whether the version has files in folders.
    pub fn joins_folders(&self, package: &Package) -> bool {
        let version = package.versions.get(&self.version);
        version.is_some_and(|it| it.files.keys().any(|name| name.contains('/')))
    }
}

impl Package {
    /// Returns whether a version that was not removed has files in folders. Needs all versions.
    pub fn has_folders(&self) -> bool {
        let versions = self.versions.values().filter(|it| !it.is_gone());
        versions.flat_map(|it| it.files.keys()).any(|name| name.contains('/'))
    }

    /// Returns whether all versions are like `22.04`. Such an inner package shares no URL with the folders next to it. Needs all versions.
    pub fn has_only_dotted_versions(&self) -> bool {
        self.versions.keys().all(|it| is_like_version(it))
    }
}
