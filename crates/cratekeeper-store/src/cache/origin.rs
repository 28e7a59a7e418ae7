//! Reads a file from the store itself: for a fill, or for a client that the cache cannot serve.

use std::ops::Range;

use futures::future::ready;
use futures::{StreamExt, TryStreamExt};

use super::ranges::{self, Scans};
use crate::error::{StoreError, StoreResult};
use crate::{CachedStore, ChunkStream, Store, StoredFile};

/// The size of a whole file, and the requested part of its bytes.
pub(super) type Content = (u64, ChunkStream);

/// Whether the store must have a file. Alerts watch reads of those that it has lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Required,
    Optional,
}

#[derive(Debug, Clone)]
pub(super) struct Origin {
    pub(super) store: Store,
    pub(super) scans: Scans,
    pub(super) file: StoredFile,
    pub(super) presence: Presence,
}

impl CachedStore {
    pub(super) fn origin(&self, file: StoredFile, presence: Presence) -> Origin {
        Origin { store: self.uncached().clone(), scans: self.scans.clone(), file, presence }
    }
}

impl Origin {
    /// Reads and verifies a range, or the whole file.
    pub(super) async fn read(&self, range: Option<Range<u64>>) -> StoreResult<Content> {
        match range {
            Some(range) => Box::pin(ranges::read(self.clone(), range)).await,
            None => self.read_whole().await,
        }
    }

    pub(super) async fn read_whole(&self) -> StoreResult<Content> {
        let (store, checksum) = (&self.store, self.file.checksum);
        let found = match (self.file.bytes(), self.presence) {
            (Some(bytes), _) => Some((bytes, store.read_file(self.file).await?)),
            (None, Presence::Required) => Some(store.read(&checksum).await?),
            (None, Presence::Optional) => store.read_if_present(&checksum).await?,
        };
        let (bytes, stream) = found.ok_or(StoreError::Absent(self.file.item()))?;
        Ok((bytes, store.mark_if_corrupt(checksum, stream)))
    }

    pub(super) async fn read_unverified(&self, range: Range<u64>) -> StoreResult<ChunkStream> {
        match self.file.object() {
            Some(object) => self.store.read_object(&object, range, None).await,
            None => Ok(part_of(self.read_whole().await?.1, range)),
        }
    }
}

/// Files by checksum are small, so a range of one is cut from the whole.
fn part_of(stream: ChunkStream, range: Range<u64>) -> ChunkStream {
    let mut offset = 0;
    let parts = stream.map_ok(move |chunk| {
        let (start, bytes) = (offset, chunk.len() as u64);
        offset += bytes;
        let within = |position: u64| position.saturating_sub(start).min(bytes) as usize;
        chunk.slice(within(range.start.min(range.end))..within(range.end))
    });
    parts.try_filter(|part| ready(!part.is_empty())).boxed()
}
