//! Reads a file for a client: from its copy, from a copy that is being written, or from the bucket.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::Arc;

use cratekeeper_domain::Checksum;
use cratekeeper_faults::system_time;
use futures::StreamExt;
use futures::future::{BoxFuture, ready};
use futures::stream::once;
use rustix::io::Errno;

use super::blocks::CopyFile;
use super::fill::{Fill, Handover};
use super::index::Entry;
use super::origin::{Content, Origin, Presence};
use super::reader::Reader;
use super::{DiskCache, READS, State, WRITES};
use crate::directory_calls::READ_WITHIN;
use crate::error::{StoreError, StoreResult};
use crate::page_cache::open_cached;
use crate::{CachedStore, ChunkStream, StoredFile};

/// A hit is recorded on the disk if the last record is older than this.
const TOUCH_AFTER_SECONDS: u64 = 60 * 60;

impl CachedStore {
    /// Returns the size of the whole file, and its bytes or a range of them, for a client. Fails like [`crate::Store::read_file`].
    pub fn read_cached(
        &self,
        file: StoredFile,
        range: Option<Range<u64>>,
    ) -> BoxFuture<'_, Result<(u64, ChunkStream), StoreError>> {
        Box::pin(self.read_for_client(file, range, Presence::Required))
    }

    /// Like [`CachedStore::read_cached`], but verifies the rest of a layer without a copy only for a retry. containerd requests
    /// each chunk as such a rest, and image clients verify digests.
    pub async fn read_layer(
        &self,
        file: StoredFile,
        range: Option<Range<u64>>,
    ) -> Result<ChunkStream, StoreError> {
        let rest = range.clone().filter(|it| it.start > 0 && Some(it.end) == file.bytes());
        if let (Some(rest), Some(object), None) = (rest, file.object(), self.cached_bytes(file))
            && !self.scans.note_rest(file.checksum, rest.start)
        {
            return self.uncached().read_object(&object, rest, None).await;
        }
        Ok(self.read_cached(file, range).await?.1)
    }

    /// Returns the size of the file if the cache has a complete copy. Accesses neither the disk nor the bucket.
    pub fn cached_bytes(&self, file: StoredFile) -> Option<u64> {
        let entry = *self.disk_cache()?.0.state.lock().index.peek(&file.checksum)?;
        file.can_have(entry.bytes).then_some(entry.bytes)
    }

    pub(crate) async fn read_for_client(
        &self,
        file: StoredFile,
        range: Option<Range<u64>>,
        presence: Presence,
    ) -> StoreResult<Content> {
        let part = range.filter(|range| range.start > 0 || Some(range.end) != file.bytes());
        // Most hits need no origin.
        let origin = || self.origin(file, presence);
        let Some(cache) = self.disk_cache() else {
            return Box::pin(origin().read(part)).await;
        };

        cache.load_early(file.checksum).await;
        match cache.read_hit(file, part.clone(), origin).await {
            Ok(Some(content)) => {
                cache.0.measures.hits.increment(1);
                return Ok(content);
            }
            Ok(None) => {}
            Err(error) => cache.note_failed_read(file.checksum, error).await,
        }
        Box::pin(cache.read_missing(origin(), part)).await
    }
}

/// How a file without a copy is read.
enum Route {
    Start(Fill, Handover),
    Join(Fill),
    /// Its fill has just ended.
    Copy,
    Bypass,
}

impl DiskCache {
    /// Looks for a copy that the listing may not have reached.
    pub(super) async fn load_early(&self, checksum: Checksum) {
        let is_needless =
            |state: &State| state.is_stalled() || state.index.peek(&checksum).is_some();
        if self.0.loaded.initialized() || is_needless(&self.0.state.lock()) {
            return;
        }
        let cache = self.clone();
        let found = READS.run(READ_WITHIN, move || cache.0.directory.find(&checksum));
        match Box::pin(found).await {
            Ok(Some(entry)) => self.change(|state| state.index.insert_oldest(checksum, entry)),
            Ok(None) => {}
            Err(_) => self.note_stall(),
        }
    }

    /// Reads the first block before it returns, so the size is verified.
    async fn read_hit(
        &self,
        file: StoredFile,
        part: Option<Range<u64>>,
        origin: impl FnOnce() -> Origin,
    ) -> io::Result<Option<Content>> {
        let Some(copy) = self.open_copy(file.checksum).await? else {
            return Ok(None);
        };
        let (bytes, is_whole) = (copy.bytes, part.is_none());
        let range = part.unwrap_or(0..bytes);
        let mut first = copy.read(range.start.min(bytes - 1)).await?;
        if !file.can_have(bytes) || range.is_empty() || range.end > bytes {
            // The copy is intact, so the bucket answers this as it would without a cache.
            return Ok(None);
        }

        first.truncate(usize::try_from(range.end - range.start).unwrap_or(usize::MAX));
        let rest = range.start + first.len() as u64..range.end;
        let beginning = once(ready(Ok(first)));
        if rest.is_empty() {
            return Ok(Some((bytes, beginning.boxed())));
        }
        let reader = Reader::of_copy(self, origin(), copy, rest, is_whole);
        Ok(Some((bytes, beginning.chain(reader.into_stream()).boxed())))
    }

    pub(super) async fn open_copy(&self, checksum: Checksum) -> io::Result<Option<CopyFile>> {
        let Some((bytes, must_touch)) = self.note_hit(&checksum) else {
            return Ok(None);
        };
        let path = self.0.directory.copy(&checksum);
        let file = Arc::new(match open_cached(&path) {
            Ok(file) => file,
            Err(_) => Box::pin(READS.run(READ_WITHIN, || File::open(path))).await??,
        });

        if must_touch {
            let used = Arc::clone(&file);
            tokio::spawn(WRITES.run(READ_WITHIN, move || used.set_modified(system_time())));
        }
        Ok(Some(CopyFile { file, checksum, bytes }))
    }

    /// Returns the size of the copy, and whether this hit must be recorded on the disk.
    fn note_hit(&self, checksum: &Checksum) -> Option<(u64, bool)> {
        let now = system_time();
        let mut state = self.0.state.lock();
        if state.is_stalled() {
            return None;
        }
        let entry = state.index.hit(checksum)?;
        let current = Entry::new(entry.bytes, now);
        let must_touch = current.touched.abs_diff(entry.touched) > TOUCH_AFTER_SECONDS;
        if must_touch {
            *entry = current;
            state.index.pin(*checksum);
        }
        Some((current.bytes, must_touch))
    }

    async fn read_missing(&self, origin: Origin, part: Option<Range<u64>>) -> StoreResult<Content> {
        let measures = &self.0.measures;
        // A range may be a tiny part of its file, so it evicts no copies.
        let route = part.as_ref().map_or_else(|| self.route(&origin), |_| Route::Bypass);
        let mut fill = match route {
            Route::Start(fill, handover) => {
                if let Ok(answer) = handover.await {
                    let outcome = answer.as_ref().map_or(&measures.misses, |_| &measures.bypasses);
                    outcome.increment(1);
                    return answer;
                }
                measures.misses.increment(1);
                fill
            }
            Route::Join(fill) => {
                measures.shared.increment(1);
                fill
            }
            Route::Copy | Route::Bypass => {
                if matches!(route, Route::Copy)
                    && let Ok(Some(content)) =
                        self.read_hit(origin.file, None, || origin.clone()).await
                {
                    measures.hits.increment(1);
                    return Ok(content);
                }
                measures.bypasses.increment(1);
                return origin.read(part).await;
            }
        };

        let begun = fill.progress.wait_for(|progress| progress.copy.is_some());
        let growing = begun.await.ok().and_then(|progress| progress.copy.clone());
        match growing {
            Some(copy) => Ok((copy.bytes, Reader::of_fill(self, origin, copy, fill).into_stream())),
            // The fill may have asked before this file was stored.
            None => origin.read(None).await,
        }
    }

    fn route(&self, origin: &Origin) -> Route {
        let mut state = self.0.state.lock();
        if let Some(fill) = state.fills.get(&origin.file.checksum) {
            // Another object with the same checksum may be corrupt, although this one is intact.
            return if fill.file == origin.file {
                Route::Join(fill.clone())
            } else {
                Route::Bypass
            };
        }
        if state.index.peek(&origin.file.checksum).is_some() {
            return Route::Copy;
        }
        let started = Fill::start(self, &mut state, origin, None, None);
        started.map_or(Route::Bypass, |(fill, handover)| Route::Start(fill, handover))
    }

    /// Drops the copy, unless the failure says nothing about it.
    pub(super) fn note_failed_read(
        &self,
        checksum: Checksum,
        error: io::Error,
    ) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if error.kind() == ErrorKind::TimedOut {
                self.note_stall();
                return;
            }
            let errno = Errno::from_io_error(&error);
            if matches!(errno, Some(Errno::MFILE | Errno::NFILE))
                || self.change(|state| state.index.remove(&checksum)).is_none()
                || error.kind() == ErrorKind::NotFound
            {
                return;
            }

            self.0.measures.corrupt_copies.increment(1);
            tracing::warn!(%checksum, %error, "dropping a corrupt copy from the disk cache");
            let cache = self.clone();
            let deleted = WRITES.run(READ_WITHIN, move || cache.0.directory.delete(&[checksum]));
            if let Err(failure) = deleted.await.flatten() {
                self.note_failed_write(&failure);
            }
        })
    }
}
