//! What rules, downloads and pages need to know about the versions of a public package. It is small enough to stay in memory.

use std::collections::BTreeMap;

use cratekeeper_domain::format::prerelease::looks_unfinished;
use cratekeeper_domain::{Format, PythonVersion};

use super::file::{ListedFile, text_bytes};
use super::standing::AvailabilityMap;
use crate::{npm, pypi};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublicVersions {
    /// From the lowest to the highest. Those of npm that are not valid semver come first.
    pub versions: Vec<PublicVersion>,
    /// When the package got its first version. Without a time, it counts as old.
    pub created_ms: Option<u64>,
    /// The upstream's tags, whatever the rules say about their versions. Only npm has them.
    pub tags: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublicVersion {
    pub version: String,
    /// That of its first file. Without a time, the version counts as old.
    pub published_ms: Option<u64>,
    /// Only documents of npm contain it.
    pub license: Option<String>,
    /// For Python: it has no wheel, so clients run its build.
    pub has_install_scripts: bool,
    /// Whether one of its files has one.
    pub has_attestation: bool,
    /// The npm packages that it needs in its own version, as the parts of one release do. Spaces separate them, which saves memory.
    pub parts: String,
    /// The npm account that has published it.
    pub publisher: Option<String>,
    /// The warning of its authors. For Python: they have yanked all its files, for this reason, which can be empty.
    pub deprecated: Option<String>,
    /// For npm exactly one. For Maven and Go, only those that clients have requested, so there can be none.
    pub files: Vec<ListedFile>,
}

impl PublicVersions {
    /// Needs the spelling of the document, which the history also has.
    pub fn get(&self, version: &str) -> Option<&PublicVersion> {
        self.versions.iter().rfind(|it| it.version == version)
    }

    /// Finds a version that a person has named. For Python, `1.0` and `1.0.0` are the same.
    pub fn find(&self, format: Format, version: &str) -> Option<&PublicVersion> {
        self.get(version).or_else(|| {
            let parsed = PythonVersion::parse(version).ok();
            let wanted = parsed.filter(|_| format == Format::Pypi)?;
            let is_equal = |text: &str| PythonVersion::parse(text).is_ok_and(|it| it == wanted);
            self.versions.iter().rfind(|it| is_equal(&it.version))
        })
    }

    /// Returns all files with their versions.
    pub fn files(&self) -> impl DoubleEndedIterator<Item = (&PublicVersion, &ListedFile)> {
        let versions = self.versions.iter();
        versions.flat_map(|version| version.files.iter().map(move |file| (version, file)))
    }

    /// Lock files that were written for the upstream contain its name for the file, which can differ from ours.
    pub fn by_file(&self, name: &str) -> Option<(&PublicVersion, &ListedFile)> {
        let ours = self.files().rfind(|(_, file)| file.name == name);
        ours.or_else(|| self.files().rfind(|(_, file)| file.upstream_name() == name))
    }

    /// Returns the version that a client gets if it names none.
    pub fn latest(&self, format: Format, standings: &AvailabilityMap) -> Option<&str> {
        let versions = self.versions.iter().map(|it| it.version.as_str());
        match format {
            Format::Pypi => pypi::public::latest(&self.versions, standings),
            Format::Npm => {
                let tagged = self.tags.get("latest").map(String::as_str);
                npm::public::latest(versions, tagged, standings)
            }
            _ => versions
                .filter(|it| !standings.is_restricted(it))
                .max_by_key(|it| !looks_unfinished(format, it)),
        }
    }

    /// Estimates the memory that this needs.
    pub fn bytes(&self) -> usize {
        let tags = self.tags.iter();
        let tags_bytes = tags.map(|(tag, version)| text_bytes(tag) + text_bytes(version));
        let versions_bytes = self.versions.iter().map(PublicVersion::bytes);
        size_of::<PublicVersions>() + tags_bytes.chain(versions_bytes).sum::<usize>()
    }
}

impl PublicVersion {
    fn bytes(&self) -> usize {
        let optional = [&self.license, &self.publisher, &self.deprecated].into_iter().flatten();
        let texts_bytes = optional.chain([&self.version]).map(|text| text_bytes(text));
        let files_bytes = self.files.iter().map(ListedFile::memory_bytes);
        let own_bytes = size_of::<PublicVersion>() + self.parts.len();
        own_bytes + texts_bytes.chain(files_bytes).sum::<usize>()
    }
}
