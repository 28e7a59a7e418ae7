//! Copies of records in the node's disk cache. They extend its memory: a record that has left it comes back without a request to the bucket.
//! Only this process knows which copy is the newest, so a node reads each record from the bucket once after its start.

use bytes::Bytes;
use cratekeeper_base::SizedCache;
use cratekeeper_domain::{Checksum, PublicId};
use cratekeeper_store::{CachedStore, Entry, Stamp};

pub(super) struct Copies {
    store: CachedStore,
    /// The name of each copy, and the stamp of its record.
    newest: SizedCache<PublicId, (Checksum, Stamp)>,
}

/// An encoded record, and the name of its copy.
pub(super) struct NamedEntry {
    name: Checksum,
    entry: Entry,
}

impl NamedEntry {
    pub(super) fn new(bytes: Bytes, stamp: Stamp) -> NamedEntry {
        NamedEntry { name: Checksum::of(&bytes), entry: Entry { bytes, stamp } }
    }
}

impl Copies {
    pub(super) fn new(store: &CachedStore) -> Copies {
        Copies { store: store.clone(), newest: SizedCache::default() }
    }

    /// Returns whether the record was given a copy, which the cache may have deleted since.
    pub(super) fn has(&self, id: &PublicId) -> bool {
        self.newest.peek(id).is_some()
    }

    pub(super) async fn read(&self, id: &PublicId) -> Option<Entry> {
        let (name, stamp) = self.newest.peek(id)?;
        let bytes = self.store.read_copy(name).await?;
        Some(Entry { bytes, stamp })
    }

    /// Writes the copy in the background, and deletes the previous one.
    pub(super) fn replace(&self, id: &PublicId, NamedEntry { name, entry }: NamedEntry) {
        if self.store.uncached().is_directory() {
            return;
        }
        let mut newest = self.newest.lock();
        let previous = newest.get(id).map(|(earlier, _)| earlier);
        newest.insert(id.clone(), (name, entry.stamp), 0);
        drop(newest);

        self.store.keep_copy(name, entry.bytes);
        if let Some(outdated) = previous.filter(|it| *it != name) {
            let store = self.store.clone();
            // After a failure, the copy stays unused until the cache needs its space.
            tokio::spawn(async move { drop(store.remove_copy(outdated).await) });
        }
    }
}
