//! All that is known about a public package of Maven, Go or Ruby: from the upstream's list, and from probes for single files. As JSON, it is the
//! document in the record. Nodes of several releases share records, so fields are only added.

mod merge;

use std::collections::{BTreeMap, HashSet};
use std::ops::Not;

use cratekeeper_domain::format::order::VersionOrder;
use cratekeeper_domain::limits::UPSTREAM_VERSIONS_MAX;
use cratekeeper_domain::{Format, PublicId, Rejection};
use serde::{Deserialize, Serialize};

use super::document::invalid;
use super::file::{ChangedFile, ListedFile};
use super::integrity::Integrity;
use super::standing::AvailabilityMap;
use super::versions::{PublicVersion, PublicVersions};
use crate::maven::public::{PublicFileName, pom_name};
use crate::{gem, go, maven};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inventory {
    /// Whether it contains a list of the upstream. An answer without one is partial, and omits nothing.
    pub has_list: bool,
    /// In the order of the upstream's list. The others come last.
    pub versions: Vec<InventoryVersion>,
    /// Texts that only the format reads. Those of a later answer replace them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub notes: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InventoryVersion {
    pub version: String,
    /// The first time that the upstream has named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub published_ms: Option<u64>,
    /// When it appeared, if that was after the first list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_ms: Option<u64>,
    /// Its place in Go's checksum database. A version that has one and no time is old.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u64>,
    /// Whether a list of the upstream has ever had it. Only then can a later list remove it.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_listed: bool,
    /// What only the format reads, such as a line of a gem's `info`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The text that belongs to the changed files, until an administrator accepts them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed_text: Option<String>,
    #[serde(skip_serializing_if = "Not::not")]
    pub has_install_scripts: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub license: Option<String>,
    /// The warning of its authors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deprecated: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<InventoryFile>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InventoryFile {
    /// Unique in the package.
    pub name: String,
    /// Encoded, and relative to the index. So a record stays valid if the operator configures another one.
    pub path: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub integrity: Option<Integrity>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// What the upstream names instead, until an administrator accepts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed: Option<Integrity>,
}

/// The formats whose documents are inventories.
#[derive(Clone, Copy)]
enum ListFormat {
    Maven,
    Go,
    Gem,
}

impl ListFormat {
    fn of(format: Format) -> Option<ListFormat> {
        match format {
            Format::Maven => Some(ListFormat::Maven),
            Format::Go => Some(ListFormat::Go),
            Format::Gem => Some(ListFormat::Gem),
            Format::Crate | Format::Image | Format::Npm | Format::Pypi | Format::File => None,
        }
    }
}

/// Returns the encoded path of a package's list below the index, if its format has inventories.
pub fn list_path(id: &PublicId) -> Option<String> {
    Some(match ListFormat::of(id.format())? {
        ListFormat::Maven => maven::public::list_path(id.name()),
        ListFormat::Go => go::public::list_path(id.name()),
        ListFormat::Gem => gem::public::list_path(id.name()),
    })
}

/// Returns the name of the file whose probe shows when a version was published, if the format is probed.
pub fn dated_file(id: &PublicId, version: &str) -> Option<String> {
    match ListFormat::of(id.format())? {
        ListFormat::Maven => Some(pom_name(id.name(), version)),
        ListFormat::Go => Some(format!("{version}.mod")),
        ListFormat::Gem => None,
    }
}

/// Returns the path of a file that an upstream has as long as it has this version, if its lists can be incomplete.
pub fn witness_path(id: &PublicId, version: &str, known: &PublicVersions) -> Option<String> {
    match ListFormat::of(id.format())? {
        ListFormat::Maven => {
            // Builds request the POM first, but some old versions have none.
            let first = known.get(version).and_then(|it| it.files.first());
            let name = first.map_or_else(|| pom_name(id.name(), version), |it| it.name.clone());
            PublicFileName::parse(&name).map(|file| file.path(id.name()))
        }
        ListFormat::Go => Some(go::public::file_path(id.name(), &format!("{version}.info"))),
        ListFormat::Gem => None,
    }
}

impl Inventory {
    /// Returns a partial answer about one version.
    pub fn of(version: InventoryVersion) -> Inventory {
        Inventory { versions: vec![version], ..Inventory::default() }
    }

    /// Reads a list of the upstream.
    pub(super) fn read(id: &PublicId, answer: &[u8]) -> Result<Inventory, Rejection> {
        let mut list = match ListFormat::of(id.format()) {
            Some(ListFormat::Maven) => maven::public::read(id.name(), answer),
            Some(ListFormat::Go) => go::public::read(id.name(), answer),
            Some(ListFormat::Gem) => gem::public::read(id.name(), answer),
            None => Err(invalid("its format has no lists")),
        }?;
        if list.versions.len() > UPSTREAM_VERSIONS_MAX {
            let problem = format!("it has more than {UPSTREAM_VERSIONS_MAX} versions");
            return Err(invalid(problem));
        }
        let mut seen = HashSet::new();
        list.versions.retain(|it| seen.insert(it.version.clone()));
        list.has_list = true;
        for version in &mut list.versions {
            version.is_listed = true;
        }
        Ok(list)
    }

    pub fn from_json(json: &[u8]) -> Result<Inventory, Rejection> {
        serde_json::from_slice(json).map_err(invalid)
    }

    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    pub fn get(&self, version: &str) -> Option<&InventoryVersion> {
        self.versions.iter().rfind(|it| it.version == version)
    }

    /// Returns the latest time that the mirror itself has given to a version.
    pub fn last_sight_ms(&self) -> Option<u64> {
        let times = self.versions.iter().map(|version| match version.number {
            Some(_) => version.published_ms,
            None => version.seen_ms,
        });
        times.max().flatten()
    }

    /// Returns the inventory in which none of these times is later than `now_ms`.
    #[must_use]
    pub fn seen_by(&self, now_ms: u64) -> Inventory {
        let mut corrected = self.clone();
        for version in &mut corrected.versions {
            version.seen_ms = version.seen_ms.min(Some(now_ms));
            if version.number.is_some() {
                version.published_ms = version.published_ms.min(Some(now_ms));
            }
        }
        corrected
    }

    /// Returns the versions that our list has.
    pub fn offered<'a>(
        &'a self,
        standings: &'a AvailabilityMap,
    ) -> impl Iterator<Item = &'a InventoryVersion> {
        let listed = self.versions.iter().filter(|it| it.is_listed);
        listed.filter(|it| !standings.is_restricted(&it.version))
    }

    /// Renders our list.
    pub fn render(&self, id: &PublicId, standings: &AvailabilityMap) -> Vec<u8> {
        match ListFormat::of(id.format()) {
            Some(ListFormat::Maven) => maven::public::render(id.name(), self, standings),
            Some(ListFormat::Go) => go::public::render(id.name(), self, standings),
            Some(ListFormat::Gem) => gem::public::render(id.name(), self, standings),
            None => Vec::new(),
        }
    }

    /// Returns the content type of what [`Inventory::render`] returns.
    pub fn content_type(format: Format) -> &'static str {
        match ListFormat::of(format) {
            Some(ListFormat::Maven) => "application/xml",
            Some(ListFormat::Go | ListFormat::Gem) => "text/plain; charset=utf-8",
            None => "",
        }
    }

    pub(super) fn summary(&self, format: Format) -> PublicVersions {
        let mut sorted: Vec<&InventoryVersion> = self.versions.iter().collect();
        sorted.sort_by_cached_key(|it| (VersionOrder::of(format, &it.version), &it.version));
        // Lists of Maven and Go have no times, so only the lowest version and those with files count. `None` is less than all times.
        let asked = sorted.iter().filter(|it| !it.files.is_empty());
        let times = asked.chain(sorted.first()).map(|it| it.time_ms());
        let first_ms = times.min().flatten();
        PublicVersions {
            versions: sorted.into_iter().map(InventoryVersion::summary).collect(),
            created_ms: first_ms,
            tags: BTreeMap::new(),
        }
    }
}

impl InventoryVersion {
    pub fn new(version: &str) -> InventoryVersion {
        InventoryVersion { version: version.to_owned(), ..InventoryVersion::default() }
    }

    /// Returns when it counts as published. Without a time, it is old.
    pub fn time_ms(&self) -> Option<u64> {
        let seen_ms = self.seen_ms.filter(|_| self.number.is_none());
        self.published_ms.or(seen_ms)
    }

    /// Returns whether the upstream has said how old it is.
    pub fn is_dated(&self) -> bool {
        self.published_ms.is_some() || self.number.is_some()
    }

    fn summary(&self) -> PublicVersion {
        PublicVersion {
            version: self.version.clone(),
            published_ms: self.time_ms(),
            license: self.license.clone(),
            has_install_scripts: self.has_install_scripts,
            deprecated: self.deprecated.clone(),
            files: self.files.iter().map(InventoryFile::summary).collect(),
            ..PublicVersion::default()
        }
    }
}

impl InventoryFile {
    fn summary(&self) -> ListedFile {
        let changed =
            self.changed.map(|integrity| ChangedFile { url: self.path.clone(), integrity });
        ListedFile {
            integrity: self.integrity,
            bytes: self.bytes,
            changed: changed.map(Box::new),
            ..ListedFile::new(&self.name, &self.path)
        }
    }
}
