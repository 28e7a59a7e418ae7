//! What rules, downloads and pages need to know about the versions of a public package. It is small enough to stay in memory.

use std::collections::BTreeMap;

use super::integrity::Integrity;
use super::standing::{self, Standings};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublicVersions {
    /// From the lowest to the highest. Those that are not valid semver come first.
    pub versions: Vec<PublicVersion>,
    /// When the package got its first version. Without a time, it counts as old.
    pub created_ms: Option<u64>,
    /// The upstream's tags, whatever the rules say about their versions.
    pub tags: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublicVersion {
    pub version: String,
    /// Without a time, the version counts as old.
    pub published_ms: Option<u64>,
    pub license: Option<String>,
    pub has_install_scripts: bool,
    pub has_attestation: bool,
    /// Whether it depends on a package in its own version, as the parts of one release do.
    pub needs_its_release: bool,
    /// The warning of its authors.
    pub deprecated: Option<String>,
    /// Name of the tarball in our documents. It is the one that clients expect if their lock file has no URL.
    pub file: String,
    /// Where the upstream has the tarball.
    pub url: String,
    pub integrity: Option<Integrity>,
    /// What the upstream names instead, until an administrator accepts it.
    pub changed: Option<Box<ChangedFile>>,
}

/// Another tarball for a known version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedFile {
    pub url: String,
    pub integrity: Integrity,
}

impl PublicVersions {
    pub fn get(&self, version: &str) -> Option<&PublicVersion> {
        self.versions.iter().rfind(|it| it.version == version)
    }

    /// Finds the version of a tarball. Lock files that were written for the upstream contain its name for the file, which can differ from ours.
    pub fn by_file(&self, file: &str) -> Option<&PublicVersion> {
        let upstream_has = |it: &&PublicVersion| it.url.rsplit('/').next() == Some(file);
        let ours = self.versions.iter().rfind(|it| it.file == file);
        ours.or_else(|| self.versions.iter().rfind(upstream_has))
    }

    /// Returns the version that our documents call `latest`.
    pub fn latest(&self, standings: &Standings) -> Option<&str> {
        let versions = self.versions.iter().map(|it| it.version.as_str());
        let tagged = self.tags.get("latest").map(String::as_str);
        standing::latest(versions, tagged, standings)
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
        let changed = self.changed.iter().map(|changed| &changed.url);
        let texts = [&self.version, &self.file, &self.url].into_iter();
        let optional = self.license.iter().chain(&self.deprecated).chain(changed);
        let texts_bytes = texts.chain(optional).map(|text| text_bytes(text));
        size_of::<PublicVersion>() + texts_bytes.sum::<usize>()
    }
}

/// Allocators round sizes up.
fn text_bytes(text: &str) -> usize {
    text.len().next_multiple_of(16)
}
