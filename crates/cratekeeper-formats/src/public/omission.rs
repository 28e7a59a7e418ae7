//! What a short or missing list means at the public registry of each format.

use cratekeeper_domain::{Format, PublicId};

use super::versions::PublicVersions;
use crate::go::public::file_path;
use crate::maven::public::{PublicFileName, pom_name};

/// The meaning of a version that is not in a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Omission {
    /// The upstream does not have the version.
    Absence,
    /// Only a request for [`Omission::witness_path`] shows whether it has.
    Inconclusive,
}

impl Omission {
    pub fn of(format: Format) -> Omission {
        match format {
            // These registries generate their lists from their databases of versions: see `packaging/utils.py` in pypi/warehouse, and
            // `gem_info.rb` in rubygems/rubygems.org. npm and cargo resolve no version that its list lacks.
            Format::Crate | Format::Npm | Format::Pypi | Format::Gem => Omission::Absence,
            // Maven Central has lost versions from its lists, and kept their files: gwtproject/gwt#9722, spring-cloud/spring-cloud-build#223.
            Format::Maven => Omission::Inconclusive,
            // The proxy returns 404 for a list if the repository is unreachable (golang/go#57185) or deleted (#37079), and keeps serving the
            // versions. It takes malware down with 403 instead (#80655).
            Format::Go => Omission::Inconclusive,
            // A list has only tags, and a digest outlasts them.
            Format::Image => Omission::Inconclusive,
        }
    }

    /// Returns the path of a file that an upstream for Maven or Go has as long as it has this version.
    pub fn witness_path(id: &PublicId, version: &str, known: &PublicVersions) -> Option<String> {
        if id.format() == Format::Go {
            return Some(file_path(id.name(), &format!("{version}.info")));
        }
        // Builds request the POM first, but some old versions have none.
        let first = known.get(version).and_then(|it| it.files.first());
        let name = first.map_or_else(|| pom_name(id.name(), version), |it| it.name.clone());
        PublicFileName::parse(&name).map(|file| file.path(id.name()))
    }
}
