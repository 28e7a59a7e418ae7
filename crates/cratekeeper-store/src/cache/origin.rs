//! Reads a file from the store itself: for a fill, or for a client that the cache cannot serve.

use std::ops::Range;

use futures::future::ready;
use futures::{StreamExt, TryStreamExt};

use crate::error::{StoreError, StoreResult};
use crate::{ChunkStream, Store, StoredFile};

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
    pub(super) file: StoredFile,
    pub(super) presence: Presence,
}

impl Origin {
    /// Reads a range, or verifies the whole file.
    pub(super) async fn read(&self, range: Option<Range<u64>>) -> StoreResult<Content> {
        let (store, checksum) = (&self.store, self.file.checksum);
        if let Some((object, bytes)) = self.file.object {
            let verified = range.is_none().then_some(checksum);
            let read = store.read_object(&object, range.unwrap_or(0..bytes), verified);
            return Ok((bytes, read.await?));
        }

        let found = match self.presence {
            Presence::Required => Some(store.read(&checksum).await?),
            Presence::Optional => store.read_if_present(&checksum).await?,
        };
        let (bytes, stream) = found.ok_or(StoreError::Absent(self.file.item()))?;
        match range {
            Some(range) if range.end > bytes => Err(StoreError::Corrupt(self.file.item())),
            Some(range) => Ok((bytes, part_of(stream, range))),
            None => Ok((bytes, stream)),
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
