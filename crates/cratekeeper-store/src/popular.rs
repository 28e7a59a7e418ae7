//! Keeps small tarballs in memory while clients download them often. It knows only bytes: callers decide who may have them.
//!
//! A file is admitted at its second download. If memory is full, it must have had both since the least recently used file had its last one.
//! So a scan displaces no file in use. Only if other caches fill the pool can one that repeats within minutes do that.

use std::mem;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::SizedCache;
use cratekeeper_base::memory::{self, CacheLimit};
use cratekeeper_domain::Checksum;
use futures::future::ready;
use futures::stream::once;
use futures::{StreamExt, TryStreamExt};
use metrics::{Counter, counter};
use tokio::time::Instant;

use crate::buffers::START;
use crate::cache::Presence;
use crate::{CachedStore, ChunkStream, Download, StoreError};

/// A slow client keeps a file in memory even after its eviction, so a file must not need much more than a stream. For larger ones, the time
/// to send them matters more than the time to open them.
const FILE_BYTES_MAX: usize = 256 * 1024;
/// After this time, a file is read again. So the disk cache sees that its copy is in use. Without a copy, the loss of the file is reported.
const REREAD_AFTER: Duration = Duration::from_secs(5 * 60);
/// Number of other files whose last download is known. They need about 2 MiB.
const CANDIDATES_MAX: usize = 16_384;

static HITS: LazyLock<Counter> =
    LazyLock::new(|| counter!("cratekeeper_tarball_memory_hits_total"));

/// Whether a download may come from memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemoryUse {
    Allowed,
    /// The download does not make the file more popular either.
    Bypassed,
}

#[derive(Debug, Clone)]
pub(crate) struct PopularFiles {
    files: Arc<SizedCache<Checksum, PopularFile>>,
    candidates: Arc<SizedCache<Checksum, Instant>>,
}

#[derive(Clone)]
struct PopularFile {
    bytes: Bytes,
    read_at: Instant,
    used_at: Instant,
}

impl Default for PopularFiles {
    fn default() -> PopularFiles {
        PopularFiles::new(memory::POPULAR_FILES)
    }
}

impl PopularFiles {
    fn new(limit: CacheLimit) -> PopularFiles {
        PopularFiles {
            files: Arc::new(SizedCache::new(limit)),
            candidates: Arc::new(SizedCache::with_entries(CANDIDATES_MAX)),
        }
    }

    fn get(&self, checksum: &Checksum) -> Option<Bytes> {
        let (now, mut files) = (Instant::now(), self.files.lock());
        let file = files.get_mut(checksum)?;
        file.used_at = now;
        (now < file.read_at + REREAD_AFTER).then(|| file.bytes.clone())
    }

    /// Notes a download that memory could not serve. Returns whether the file should be kept.
    fn admit(&self, checksum: Checksum, bytes: usize) -> bool {
        let (now, earlier) = (Instant::now(), self.candidates.peek(&checksum));
        self.candidates.put(checksum, now);

        let mut files = self.files.lock();
        let is_reread = files.get_mut(&checksum).is_some();
        let is_ahead =
            |time: Instant| files.oldest_if_full(bytes).is_none_or(|oldest| oldest.used_at < time);
        is_reread || earlier.is_some_and(|time| now < time + REREAD_AFTER && is_ahead(time))
    }

    /// Passes a stream on, and keeps its bytes if the file is popular.
    fn offer(&self, checksum: Checksum, bytes: u64, stream: ChunkStream) -> ChunkStream {
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        if bytes > FILE_BYTES_MAX || !self.admit(checksum, bytes) {
            return stream;
        }

        let (files, mut content) = (Arc::clone(&self.files), Vec::with_capacity(START + bytes));
        content.resize(START, 0);
        let keep = move |chunk: &Bytes| {
            content.extend_from_slice(chunk);
            // The last chunk comes only after the verification. No one has to ask for the end of the stream.
            if content.len() == START + bytes {
                let (now, whole) = (Instant::now(), Bytes::from(mem::take(&mut content)));
                let file = PopularFile { bytes: whole.slice(START..), read_at: now, used_at: now };
                files.insert(checksum, file, whole.len());
            }
        };
        stream.inspect_ok(keep).boxed()
    }
}

impl CachedStore {
    /// Returns a file if it is in memory, and counts that as a hit.
    pub fn get_popular(&self, checksum: &Checksum) -> Option<Bytes> {
        let bytes = self.popular.get(checksum)?;
        HITS.increment(1);
        Some(bytes)
    }

    /// Drops a file from memory.
    pub fn forget_popular(&self, checksum: &Checksum) {
        self.popular.files.remove(checksum);
    }

    pub fn forget_all_popular(&self) {
        self.popular.files.clear();
    }

    /// Returns a file from memory, or else from the disk cache or the store.
    pub(crate) async fn download(
        &self,
        checksum: &Checksum,
        memory: MemoryUse,
        presence: Presence,
    ) -> Result<Download, StoreError> {
        if memory == MemoryUse::Allowed
            && let Some(content) = self.get_popular(checksum)
        {
            return Ok(Download::Stream {
                bytes: content.len() as u64,
                stream: once(ready(Ok(content))).boxed(),
            });
        }
        let (bytes, stream) = self.read_for_client((*checksum).into(), None, presence).await?;
        let stream = match memory {
            MemoryUse::Allowed => self.popular.offer(*checksum, bytes, stream),
            MemoryUse::Bypassed => stream,
        };
        Ok(Download::Stream { bytes, stream })
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::ops::Range;

    use futures::stream::iter;
    use tokio::time::advance;

    use super::*;
    use crate::proof::VerifiedFiles;
    use crate::verified;

    const FILE_BYTES: usize = 10_000;

    /// It has room for ten files.
    fn small() -> PopularFiles {
        PopularFiles::new(CacheLimit::Reserved(FILE_BYTES * 11))
    }

    /// Downloads a file whose store has `stored`. Returns whether it came from memory.
    async fn download(popular: &PopularFiles, content: &[u8], stored: &[u8]) -> bool {
        advance(Duration::from_millis(1)).await;
        let checksum = Checksum::of(content);
        if let Some(bytes) = popular.get(&checksum) {
            assert_eq!(bytes, content);
            return true;
        }

        let chunks = Vec::from_iter(
            stored.chunks(4_000).map(|it| Ok::<_, io::Error>(Bytes::copy_from_slice(it))),
        );
        let stream =
            verified::stream(checksum.into(), checksum, &VerifiedFiles::default(), iter(chunks));
        popular.offer(checksum, stored.len() as u64, stream).count().await;
        false
    }

    /// Downloads each of these files once.
    async fn count_hits(popular: &PopularFiles, files: Range<u8>) -> usize {
        let mut hits = 0;
        for content in files.map(|number| vec![number; FILE_BYTES]) {
            hits += usize::from(download(popular, &content, &content).await);
        }
        hits
    }

    #[tokio::test(start_paused = true)]
    async fn repeated_scans_displace_no_file_in_use() {
        let popular = small();
        for expected in [0, 0, 10] {
            assert_eq!(count_hits(&popular, 0..10).await, expected);
        }
        for _ in 0..5 {
            assert_eq!(count_hits(&popular, 10..110).await, 0);
            assert_eq!(count_hits(&popular, 0..10).await, 10);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn files_that_become_popular_replace_unused_ones() {
        let popular = small();
        for files in [0..10, 10..20, 0..10] {
            for _ in 0..2 {
                assert_eq!(count_hits(&popular, files.clone()).await, 0);
            }
            assert_eq!(count_hits(&popular, files).await, 10);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_popular_file_is_read_again_after_a_while() {
        let popular = small();
        for expected in [0, 0, 1] {
            assert_eq!(count_hits(&popular, 0..1).await, expected);
        }
        advance(REREAD_AFTER).await;
        for expected in [0, 1] {
            assert_eq!(count_hits(&popular, 0..1).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn corrupt_and_large_files_are_never_kept() {
        let (popular, large) = (PopularFiles::default(), vec![1; FILE_BYTES_MAX + 1]);
        let (content, corrupt) = (vec![2; FILE_BYTES], vec![3; FILE_BYTES]);
        for _ in 0..3 {
            assert!(!download(&popular, &content, &corrupt).await);
            assert!(!download(&popular, &content, &content[..8_000]).await);
            assert!(!download(&popular, &large, &large).await);
        }
    }
}
