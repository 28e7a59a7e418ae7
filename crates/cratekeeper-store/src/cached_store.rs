//! Answers the downloads of clients.

use cratekeeper_domain::Checksum;
use futures::future::BoxFuture;

use crate::cache::Presence;
use crate::error::StoreError;
use crate::popular::MemoryUse;
use crate::store::Store;
use crate::verified::ChunkStream;

/// How to answer a download.
pub enum Download {
    /// Stream of `bytes` bytes. If they do not match the checksum, the stream ends with `Corrupt` before its last chunk.
    Stream { bytes: u64, stream: ChunkStream },
    /// Redirect the client to this URL. The existence of the file was not checked. cargo verifies what it downloads.
    Redirect(String),
}

impl Store {
    /// Returns what to answer to a client that downloads the file. Uses the disk cache.
    pub fn get<'a>(
        &'a self,
        checksum: &'a Checksum,
        memory: MemoryUse,
    ) -> BoxFuture<'a, Result<Download, StoreError>> {
        Box::pin(async move {
            if let Store::S3(s3) = self
                && let Some(validity) = s3.redirect
            {
                let presign = Box::pin(s3.presign(checksum, validity));
                return Ok(Download::Redirect(self.call("get", presign).await?));
            }
            self.download(checksum, memory, Presence::Required).await
        })
    }

    /// Like [`Store::get`], but for a file that the store may not have.
    pub fn find<'a>(
        &'a self,
        checksum: &'a Checksum,
        memory: MemoryUse,
    ) -> BoxFuture<'a, Result<Option<Download>, StoreError>> {
        Box::pin(async move {
            if matches!(self, Store::S3(s3) if s3.redirect.is_some()) {
                // A signed URL does not show whether the file exists.
                return if self.contains(checksum).await? {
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
