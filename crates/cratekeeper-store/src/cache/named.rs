//! Copies of content that the caller already has, such as a record, under a hash that it chooses. Without a cache, there are none.

use std::io;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use futures::future::BoxFuture;

use super::DiskCache;
use super::blocks::BLOCK_BYTES;
use super::fill::Fill;
use super::origin::Presence;
use crate::CachedStore;

impl CachedStore {
    /// Writes a copy in the background, unless the name has one or the cache cannot accept it. A name must always mean the same content.
    pub fn keep_copy(&self, name: Checksum, content: Bytes) {
        let Some(cache) = self.disk_cache() else {
            return;
        };
        let key = key_of(name);
        let origin = self.origin(key.into(), Presence::Optional);
        let mut state = cache.0.state.lock();
        if state.index.peek(&key).is_none() && !state.fills.contains_key(&key) {
            Fill::start(cache, &mut state, &origin, Some(content), None);
        }
    }

    /// Returns what [`CachedStore::keep_copy`] has written, if it is still there and intact. Never asks the bucket.
    pub fn read_copy(&self, name: Checksum) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(async move {
            let (cache, key) = (self.disk_cache()?, key_of(name));
            match cache.read_whole(key).await {
                Ok(content) => content,
                Err(error) => {
                    cache.note_failed_read(key, error).await;
                    None
                }
            }
        })
    }

    /// Deletes what [`CachedStore::keep_copy`] has written.
    pub fn remove_copy(&self, name: Checksum) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            match self.disk_cache() {
                Some(cache) => cache.remove(vec![key_of(name)]).await,
                None => Ok(()),
            }
        })
    }
}

impl DiskCache {
    async fn read_whole(&self, key: Checksum) -> io::Result<Option<Bytes>> {
        self.load_early(key).await;
        let Some(copy) = self.open_copy(key).await? else {
            return Ok(None);
        };
        // Not allocated in advance, because only the first block verifies the size.
        let mut blocks = Vec::new();
        for start in (0..copy.bytes).step_by(BLOCK_BYTES as usize) {
            blocks.push(copy.read(start).await?);
        }
        Ok(Some(blocks.concat().into()))
    }
}

/// Anyone can publish a file whose checksum is the name, by publishing the text that was hashed. No one can find a file for its inverse.
fn key_of(name: Checksum) -> Checksum {
    Checksum(name.0.map(|byte| !byte))
}
