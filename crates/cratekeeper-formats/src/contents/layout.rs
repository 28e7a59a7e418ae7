//! Where the packages of each format have their archives, their manifest and their readme.

use cratekeeper_domain::{BuildFacts, Format, PackageFile, PackageVersion};

use super::ArchiveKind;
use super::readme::RawReadme;
use crate::about::About;
use crate::{gem, go, krate, maven, npm, pypi};

pub(crate) struct Layout {
    /// Returns how a file with this extension is packed, if it is an archive.
    pub packing: fn(extension: &str) -> Option<ArchiveKind>,
    /// Returns whether the file at this path of an archive describes the package.
    pub is_manifest: fn(path: &str) -> bool,
    /// Returns the manifest of a version, if that is a file next to its archives.
    pub separate_manifest: fn(&PackageVersion) -> Option<&PackageFile>,
    /// The file by which clients build a package if it exists, even if the manifest does not name it.
    pub default_build_script: Option<&'static str>,
    pub about: fn(manifest: &[u8]) -> About,
    /// The dependencies of file packages are not in the result, because events contain them.
    pub build_facts: fn(manifest: &[u8]) -> BuildFacts,
    /// Chooses the readme of a file package. `top` is the best one at the top of its archive.
    pub readme: fn(manifest: &[u8], top: Option<RawReadme>) -> Option<RawReadme>,
}

impl Layout {
    /// A format without archives and manifests. The others replace what they have.
    pub(crate) const PLAIN: Layout = Layout {
        packing: |_| None,
        is_manifest: |_| false,
        separate_manifest: |_| None,
        default_build_script: None,
        about: |_| About::default(),
        build_facts: |_| BuildFacts::default(),
        readme: |_, top| top,
    };

    pub(super) fn of(format: Format) -> &'static Layout {
        match format {
            Format::Crate => &krate::layout::LAYOUT,
            Format::Image | Format::File => &Layout::PLAIN,
            Format::Npm => &npm::layout::LAYOUT,
            Format::Pypi => &pypi::layout::LAYOUT,
            Format::Maven => &maven::layout::LAYOUT,
            Format::Go => &go::layout::LAYOUT,
            Format::Gem => &gem::layout::LAYOUT,
        }
    }
}
