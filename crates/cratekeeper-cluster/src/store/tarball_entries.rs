//! Caches which tarball a version has, because reading its two rows would be a large part of a download from memory.

use std::collections::HashMap;
use std::mem;
use std::sync::atomic::{AtomicU64, Ordering};

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{CanonicalName, Version};

use super::error::StorageError;
use crate::api::TarballEntry;

/// Estimated size of a version and its entry, with the unused space of their map.
const VERSION_BYTES: usize = 400;

pub(crate) struct TarballEntries {
    crates: SizedCache<CanonicalName, HashMap<Version, TarballEntry>>,
    /// It grows before entries are removed.
    writes: AtomicU64,
}

impl Default for TarballEntries {
    fn default() -> TarballEntries {
        TarballEntries {
            crates: SizedCache::new(memory::TARBALL_ENTRIES),
            writes: AtomicU64::new(0),
        }
    }
}

impl TarballEntries {
    pub(crate) fn cached(&self, name: &CanonicalName, version: &Version) -> Option<TarballEntry> {
        self.crates.lock().get_mut(name)?.get(version).cloned()
    }

    /// Calls `read` unless the entry is cached.
    pub(crate) fn get(
        &self,
        name: &CanonicalName,
        version: &Version,
        read: impl FnOnce() -> Result<Option<TarballEntry>, StorageError>,
    ) -> Result<Option<TarballEntry>, StorageError> {
        if let Some(entry) = self.cached(name, version) {
            return Ok(Some(entry));
        }
        let writes = self.writes.load(Ordering::Acquire);
        let Some(entry) = read()? else { return Ok(None) };

        // The version may have been removed since it was read. Inserting it now would keep it forever.
        let mut crates = self.crates.lock();
        if self.writes.load(Ordering::Acquire) == writes {
            let mut versions = crates.get_mut(name).map(mem::take).unwrap_or_default();
            versions.insert(version.clone(), entry.clone());
            let bytes = versions.len() * VERSION_BYTES;
            crates.insert(name.clone(), versions, bytes);
        }
        Ok(Some(entry))
    }

    /// Call this after the write that changed these crates, and before the change is reported to anyone.
    pub(crate) fn forget(&self, crates: &[&CanonicalName]) {
        for name in crates {
            self.writes.fetch_add(1, Ordering::AcqRel);
            self.crates.remove(*name);
        }
    }

    pub(crate) fn forget_all(&self) {
        self.writes.fetch_add(1, Ordering::AcqRel);
        self.crates.clear();
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, CrateName};

    use super::*;

    #[test]
    fn an_entry_that_was_read_before_a_write_is_not_kept() {
        let (entries, krate) = (TarballEntries::default(), CrateName::parse("anvils").unwrap());
        let (name, version) = (krate.canonical(), Version::parse("1.0.0").unwrap());
        let entry = TarballEntry { name: krate, checksum: Checksum::of(b""), tarball_bytes: 0 };
        let read_during = |write: &dyn Fn()| {
            let read = || {
                write();
                Ok(Some(entry.clone()))
            };
            assert_eq!(entries.get(&name, &version, read).unwrap().as_ref(), Some(&entry));
            entries.cached(&name, &version)
        };

        assert_eq!(read_during(&|| entries.forget(&[&name])), None);
        assert_eq!(read_during(&|| entries.forget_all()), None);
        assert_eq!(read_during(&|| ()).as_ref(), Some(&entry));
        assert_eq!(entries.cached(&name, &Version::parse("1.0.0+other").unwrap()), None);

        entries.forget(&[&name]);
        assert_eq!(entries.cached(&name, &version), None);
    }
}
