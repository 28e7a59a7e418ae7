//! State of a crate, folded from its events.

use std::collections::BTreeMap;

use crate::checksum::Checksum;
use crate::event::{CrateEvent, RecordedEvent};
use crate::krate::{StoredDocs, Version};
use crate::name::{CrateName, Login};
use crate::state::ownership::Ownership;

/// What decisions need to know about a crate. Dependencies and features are only in its events and its index file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Krate {
    /// The spelling of the first publish, which all later versions must have.
    pub name: CrateName,
    pub created_ms: u64,
    pub ownership: Ownership,
    /// Published versions by version number without build metadata ([`Version::without_build`]), because cargo treats versions that
    /// differ only in build metadata as the same.
    pub versions: BTreeMap<semver::Version, PublishedVersion>,
}

/// A version of a crate. It stays here after its removal, so that no one can reuse its number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedVersion {
    pub version: Version,
    pub checksum: Checksum,
    pub published_by: Option<Login>,
    pub yanked: bool,
    /// Author of the last yank or unyank.
    pub marked_by: Option<Login>,
    /// Reason, if an administrator removed the version.
    pub removal: Option<String>,
    pub docs: Option<StoredDocs>,
    /// Sequence of the `VersionPublished` event.
    pub sequence: u64,
}

impl Krate {
    /// Returns the version with this number, even if it was removed or has other build metadata.
    pub(crate) fn version(&self, version: &Version) -> Option<&PublishedVersion> {
        self.versions.get(&version.without_build())
    }

    /// Returns the versions that no administrator has removed.
    pub(crate) fn available(&self) -> impl Iterator<Item = &PublishedVersion> {
        self.versions.values().filter(|version| version.removal.is_none())
    }

    /// Applies the next event of the stream. `krate` is `None` before the first one.
    pub(crate) fn fold(krate: &mut Option<Krate>, event: &CrateEvent, recorded: &RecordedEvent) {
        if let CrateEvent::CrateCreated { name } = event {
            *krate = Some(Krate {
                name: name.clone(),
                created_ms: recorded.time_ms,
                ownership: Ownership::default(),
                versions: BTreeMap::new(),
            });
        } else if let Some(krate) = krate {
            krate.apply(event, recorded);
        }
    }

    fn apply(&mut self, event: &CrateEvent, recorded: &RecordedEvent) {
        match event {
            // Always the first event, which `fold` handles.
            CrateEvent::CrateCreated { .. } => {}
            CrateEvent::VersionPublished { facts, checksum, published_at_ms, .. } => {
                // An imported crate is as old as its first version.
                if let Some(original_ms) = *published_at_ms {
                    self.created_ms = self.created_ms.min(original_ms);
                }

                let published = PublishedVersion {
                    version: facts.version.clone(),
                    checksum: *checksum,
                    published_by: recorded.actor.login.clone(),
                    yanked: false,
                    marked_by: None,
                    removal: None,
                    docs: None,
                    sequence: recorded.sequence,
                };
                self.versions.insert(facts.version.without_build(), published);
            }
            CrateEvent::VersionYanked { version } => self.set_yanked(version, true, recorded),
            CrateEvent::VersionUnyanked { version } => self.set_yanked(version, false, recorded),
            CrateEvent::VersionRemoved { version, reason } => {
                self.change(version, |published| {
                    published.removal = Some(reason.clone());
                    published.docs = None;
                });
            }
            CrateEvent::DocsStored { version, docs } => {
                self.change(version, |published| published.docs = Some(docs.clone()));
            }
            CrateEvent::DocsRemoved { version } => {
                self.change(version, |published| published.docs = None)
            }
        }
    }

    fn set_yanked(&mut self, version: &Version, yanked: bool, recorded: &RecordedEvent) {
        self.change(version, |published| {
            published.yanked = yanked;
            published.marked_by.clone_from(&recorded.actor.login);
        });
    }

    fn change(&mut self, version: &Version, change: impl FnOnce(&mut PublishedVersion)) {
        if let Some(published) = self.versions.get_mut(&version.without_build()) {
            change(published);
        }
    }
}
