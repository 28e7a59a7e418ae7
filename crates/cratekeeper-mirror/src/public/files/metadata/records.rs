//! Keeps the metadata of wheels, so that clients can lock while the upstream is down. They also read that of wheels which no one downloads.
//! A record is the SHA-256 of the metadata, and then the metadata. It never changes, so the disk cache can have a copy.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{Checksum, UpstreamName};
use cratekeeper_store::{CachedStore, RecordStore};

use crate::stored_bytes::StoredBytes;

pub(crate) struct Records {
    upstream: UpstreamName,
    store: CachedStore,
    stored: Arc<StoredBytes>,
    kept: SizedCache<Checksum, Bytes>,
}

impl Records {
    pub(crate) fn new(
        upstream: &UpstreamName,
        store: &CachedStore,
        stored: Arc<StoredBytes>,
    ) -> Records {
        Records {
            upstream: upstream.clone(),
            store: store.clone(),
            stored,
            kept: SizedCache::new(memory::WHEEL_METADATA),
        }
    }

    pub(super) fn in_memory(&self, key: Checksum) -> Option<Bytes> {
        self.kept.get(&key)
    }

    /// Also returns `None` if the record is corrupt or the store fails, because the wheel has the same content.
    pub(super) async fn load(&self, key: Checksum) -> Option<Bytes> {
        let copy = self.store.read_copy(key).await;
        if let Some(metadata) = copy.and_then(|it| decode(&it)) {
            self.remember(key, &metadata);
            return Some(metadata);
        }

        let read = self.record_store(key).get(&key.to_string()).await;
        let entry = read.inspect_err(|error| {
            tracing::warn!(upstream = %self.upstream, error = with_causes(error), "cannot read the metadata of a wheel from the store");
        });
        let record = entry.ok()??.bytes;
        let metadata = decode(&record)?;
        self.store.keep_copy(key, record);
        self.remember(key, &metadata);
        Some(metadata)
    }

    /// Records count for `stored_bytes_max`, which is their only limit.
    pub(super) async fn keep(&self, key: Checksum, metadata: &Bytes) {
        self.remember(key, metadata);
        let bytes = metadata.len() as u64;
        if !self.stored.has_room(bytes) {
            return;
        }
        let (record_store, name) = (self.record_store(key), key.to_string());
        let record = encode(metadata);
        match record_store.put(&name, record.clone()).await {
            Ok(()) => {
                self.stored.add(bytes);
                self.store.keep_copy(key, record);
            }
            Err(error) => {
                tracing::warn!(upstream = %self.upstream, error = with_causes(&error), "cannot store the metadata of a wheel");
            }
        }
    }

    fn remember(&self, key: Checksum, metadata: &Bytes) {
        // A buffer can be much larger than its content.
        let exact = Bytes::copy_from_slice(metadata);
        self.kept.insert(key, exact, metadata.len());
    }

    fn record_store(&self, key: Checksum) -> RecordStore {
        self.store.uncached().metadata_records(&self.upstream, key.0[0])
    }
}

fn encode(metadata: &[u8]) -> Bytes {
    [&Checksum::of(metadata).0[..], metadata].concat().into()
}

fn decode(record: &[u8]) -> Option<Bytes> {
    let (checksum, metadata) = record.split_first_chunk::<32>()?;
    (Checksum::of(metadata).0 == *checksum).then(|| Bytes::copy_from_slice(metadata))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_record_is_never_used() {
        let record = encode(b"Name: a\nRequires-Dist: b\n");
        assert_eq!(decode(&record).unwrap(), "Name: a\nRequires-Dist: b\n");
        for bytes in 0..record.len() {
            assert_eq!(decode(&record[..bytes]), None);
        }
    }
}
