//! Groups the files of a public Python package into the versions that rules decide about.

use std::collections::HashMap;

use cratekeeper_domain::PythonVersion;

use super::project::{File, Project};
use crate::public::{
    Availability, AvailabilityMap, ChangedFile, ListedFile, PublicVersion, PublicVersions,
};

impl Project {
    /// Returns what stays in memory.
    pub fn versions(&self) -> PublicVersions {
        let groups = self.by_version().into_iter();
        let versions: Vec<_> =
            groups.map(|(number, files)| version(number, &files, self.is_quarantined())).collect();
        PublicVersions {
            created_ms: versions.iter().map(|it| it.published_ms).min().flatten(),
            versions,
            ..PublicVersions::default()
        }
    }

    /// From the lowest version to the highest.
    pub(super) fn by_version(&self) -> Vec<(&str, Vec<&File>)> {
        let mut groups: HashMap<&str, Vec<&File>> = HashMap::new();
        for file in &self.files {
            groups.entry(&file.version).or_default().push(file);
        }
        let mut versions = Vec::from_iter(groups);
        versions.sort_by_cached_key(|(number, _)| PythonVersion::parse(number).ok());
        versions
    }
}

fn version(number: &str, files: &[&File], is_quarantined: bool) -> PublicVersion {
    let listed = Vec::from_iter(files.iter().map(|file| listed(file, is_quarantined)));
    let remaining = || files.iter().filter(|file| !file.is_gone);
    let reasons: Option<Vec<&String>> = remaining().map(|file| file.yanked.as_ref()).collect();
    PublicVersion {
        version: number.to_owned(),
        published_ms: listed.iter().map(|file| file.published_ms).min().flatten(),
        license: remaining().find_map(|file| file.license.clone()),
        has_install_scripts: !remaining().any(|file| file.is_wheel()),
        has_attestation: listed.iter().any(|file| file.has_attestation),
        parts: String::new(),
        publisher: None,
        deprecated: reasons.and_then(|all| all.into_iter().max().cloned()),
        files: listed,
    }
}

fn listed(file: &File, is_quarantined: bool) -> ListedFile {
    let changed = file.changed.as_ref().and_then(|other| {
        Some(Box::new(ChangedFile { url: other.url.clone(), integrity: other.hashes.preferred()? }))
    });
    ListedFile {
        integrity: file.hashes.preferred(),
        bytes: file.bytes,
        published_ms: file.published_us.map(|us| us / 1_000),
        changed,
        has_attestation: file.provenance.is_some(),
        metadata: file.metadata_hash().filter(|_| file.is_wheel()),
        is_yanked: file.yanked.is_some(),
        // No old cache or broken proxy invents a quarantine, so it need not last first.
        is_gone: file.is_gone || is_quarantined,
        ..ListedFile::new(&file.name, &file.url)
    }
}

/// Returns the version that pip would choose: the highest that does not look yanked, and a prerelease only if there is no other.
pub(crate) fn latest<'a>(
    versions: &'a [PublicVersion],
    standings: &AvailabilityMap,
) -> Option<&'a str> {
    let is_offered = |it: &&PublicVersion| {
        it.deprecated.is_none() && *standings.of(&it.version) == Availability::Free
    };
    let mut offered = versions.iter().rev().filter(is_offered).map(|it| it.version.as_str());
    let is_release = |text: &&str| PythonVersion::parse(text).is_ok_and(|it| !it.is_prerelease());
    offered.clone().find(is_release).or_else(|| offered.next())
}
