//! Caches which tarball a version has, because reading its two rows would be a large part of a download from memory.

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{CanonicalName, StreamId, Version};

use super::error::StorageError;
use super::queries;
use super::state::State;
use crate::results::TarballEntry;

/// Each entry has the [`State::writes`] of its crate for which it is valid.
pub(super) struct TarballEntries(SizedCache<(CanonicalName, Version), (u64, TarballEntry)>);

impl Default for TarballEntries {
    fn default() -> TarballEntries {
        TarballEntries(SizedCache::new(memory::TARBALL_ENTRIES))
    }
}

impl State {
    pub fn tarball(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<TarballEntry>, StorageError> {
        if let Some(entry) = self.cached_tarball(name, version) {
            return Ok(Some(entry));
        }
        let writes = self.writes(&StreamId::Crate(name.clone()));
        let found = queries::tarball(&self.live(), name, version)?;
        let key = (name.clone(), version.clone());
        Ok(found.inspect(|entry| self.tarball_entries.0.put(key, (writes, entry.clone()))))
    }

    pub fn cached_tarball(&self, name: &CanonicalName, version: &Version) -> Option<TarballEntry> {
        let key = (name.clone(), version.clone());
        let (writes, entry) = self.tarball_entries.0.get(&key)?;
        (writes == self.writes(&StreamId::Crate(key.0))).then_some(entry)
    }
}
