//! State of a crate, folded from its events.

use std::collections::BTreeMap;

use crate::checksum::Checksum;
use crate::event::{CrateEvent, Recorded};
use crate::krate::{StoredDocs, Version};
use crate::name::CrateName;
use crate::state::ownership::Ownership;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Krate {
    pub name: CrateName,
    pub created_ms: u64,
    pub ownership: Ownership,
    /// Published versions by version number without build metadata ([`Version::without_build`]), because cargo treats versions that
    /// differ only in build metadata as the same.
    pub versions: BTreeMap<semver::Version, PublishedVersion>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedVersion {
    pub version: Version,
    pub checksum: Checksum,
    pub yanked: bool,
    /// Reason, if an administrator removed the version.
    pub removal: Option<String>,
    pub docs: Option<StoredDocs>,
    /// Sequence of the `VersionPublished` event.
    pub sequence: u64,
}

impl Krate {
    /// Returns the versions that no administrator has removed.
    pub(crate) fn available(&self) -> impl Iterator<Item = &PublishedVersion> {
        let versions = self.versions.values();
        versions.filter(|version| version.removal.is_none())
    }

    pub(crate) fn fold(krate: &mut Option<Krate>, event: &CrateEvent, recorded: &Recorded) {
        if let CrateEvent::CrateCreated { name } = event {
            *krate = Some(Krate {
                name: name.clone(),
                created_ms: recorded.time_ms,
                ownership: Ownership::default(),
                versions: BTreeMap::new(),
            });
        } else if let Some(krate) = krate {
            krate.fold_later(event, recorded.sequence);
        }
    }

    fn fold_later(&mut self, event: &CrateEvent, sequence: u64) {
        match event {
            // Always the first event, which `fold` handles.
            CrateEvent::CrateCreated { .. } => {}
            CrateEvent::VersionPublished {
                facts,
                checksum,
                published_at_ms,
                ..
            } => {
                // An imported crate is as old as its first version.
                self.created_ms = published_at_ms.unwrap_or(u64::MAX).min(self.created_ms);
                let published = PublishedVersion {
                    version: facts.version.clone(),
                    checksum: *checksum,
                    yanked: false,
                    removal: None,
                    docs: None,
                    sequence,
                };
                self.versions
                    .insert(facts.version.without_build(), published);
            }
            CrateEvent::VersionYanked { version } => self.change(version, |v| v.yanked = true),
            CrateEvent::VersionUnyanked { version } => self.change(version, |v| v.yanked = false),
            CrateEvent::VersionRemoved { version, reason } => {
                self.change(version, |v| {
                    v.removal = Some(reason.clone());
                    v.docs = None;
                });
            }
            CrateEvent::DocsStored { version, docs } => {
                self.change(version, |v| v.docs = Some(docs.clone()));
            }
            CrateEvent::DocsRemoved { version } => self.change(version, |v| v.docs = None),
        }
    }

    fn change(&mut self, version: &Version, change: impl FnOnce(&mut PublishedVersion)) {
        if let Some(published) = self.versions.get_mut(&version.without_build()) {
            change(published);
        }
    }
}
