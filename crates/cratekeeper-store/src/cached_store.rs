//! Puts the caches of a node in front of its store, and answers the downloads of clients.

use cratekeeper_domain::Checksum;
use futures::future::BoxFuture;

use crate::cache::{DiskCache, Presence, Scans};
use crate::error::StoreError;
use crate::popular::{MemoryUse, PopularFiles};
use crate::store::Store;
use crate::verified::ChunkStream;

/// A store with the caches of this node. A cached copy can hide the loss of its original. Clones share the caches.
#[derive(Debug, Clone)]
pub struct CachedStore {
    store: Store,
    disk_cache: Option<DiskCache>,
    pub(crate) popular: PopularFiles,
    pub(crate) scans: Scans,
}

/// How to answer a download.
pub enum Download {
    /// Stream of `bytes` bytes. If they do not match the checksum, the stream ends with `Corrupt` before its last chunk.
    Stream { bytes: u64, stream: ChunkStream },
    /// Redirect the client to this URL. The existence of the file was not checked. cargo verifies what it downloads.
    Redirect(String),
}

impl CachedStore {
    pub fn new(store: Store, disk_cache: Option<DiskCache>) -> CachedStore {
        CachedStore { store, disk_cache, popular: PopularFiles::default(), scans: Scans::default() }
    }

    /// Returns the store itself, for writes, records and checks.
    pub fn uncached(&self) -> &Store {
        &self.store
    }

    pub fn disk_cache(&self) -> Option<&DiskCache> {
        self.disk_cache.as_ref()
    }

    /// Returns what to answer to a client that downloads the file.
    pub fn get<'a>(
        &'a self,
        checksum: &'a Checksum,
        memory: MemoryUse,
    ) -> BoxFuture<'a, Result<Download, StoreError>> {
        Box::pin(async move {
            if let Store::S3(s3) = &self.store
                && let Some(validity) = s3.redirect
            {
                let presign = Box::pin(s3.presign(checksum, validity));
                return Ok(Download::Redirect(self.store.call("get", presign).await?));
            }
            self.download(checksum, memory, Presence::Required).await
        })
    }

    /// Like [`CachedStore::get`], but for a file that the store may not have.
    pub fn find<'a>(
        &'a self,
        checksum: &'a Checksum,
        memory: MemoryUse,
    ) -> BoxFuture<'a, Result<Option<Download>, StoreError>> {
        Box::pin(async move {
            if matches!(&self.store, Store::S3(s3) if s3.redirect.is_some()) {
                // A signed URL does not show whether the file exists.
                return if self.store.contains(checksum).await? {
                    Ok(Some(self.get(checksum, memory).await?))
                } else {
                    Ok(None)
                };
            }
            match self.download(checksum, memory, Presence::Optional).await {
                Ok(found) => Ok(Some(found)),
                Err(StoreError::Absent(_)) => Ok(None),
                Err(error) => Err(error),
            }
        })
    }
}
