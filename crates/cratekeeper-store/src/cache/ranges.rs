//! Verifies a range of a file that has no copy. A checksum only covers the whole file, so one scan reads all of it, and keeps the fingerprint
//! of each block in memory. Later ranges read only their blocks.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::Checksum;
use futures::future::{BoxFuture, Shared};
use futures::stream::{iter, try_unfold};
use futures::{FutureExt, StreamExt, TryFutureExt, TryStreamExt};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::blocks::BLOCK_BYTES;
use super::fill::BLOCK_WITHIN;
use super::origin::{Content, Origin};
use crate::error::{StoreError, StoreResult};
use crate::{CachedStore, ChunkStream, FileKey, Fingerprint, StoredFile};

/// During a scan, the client gets one byte in each interval, so that no load balancer gives up.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(3);
/// A scan stays valid for this long, so that a client can download a file in chunks.
const TRUSTED_FOR: Duration = Duration::from_secs(5 * 60);
/// Kubernetes retries a failed pull after at most five minutes, and a load balancer can choose other nodes first.
const RETRIED_WITHIN: Duration = Duration::from_secs(30 * 60);

/// Scans outlive their clients, so they need their own limit.
static SCAN_TURNS: Semaphore = Semaphore::const_new(64);

/// Returns the fingerprints, and when it has ended.
type Scan = Shared<BoxFuture<'static, Result<(Arc<[Fingerprint]>, Instant), Arc<StoreError>>>>;

#[derive(Debug, Clone)]
pub(crate) struct Scans {
    /// Running and finished ones.
    by_file: Arc<SizedCache<Checksum, (StoredFile, Scan)>>,
    /// When the rest of a layer was requested last, by its start.
    rests: Arc<SizedCache<(Checksum, u64), Instant>>,
}

impl Default for Scans {
    fn default() -> Scans {
        Scans {
            by_file: Arc::new(SizedCache::new(memory::RANGE_SCANS)),
            rests: Arc::new(SizedCache::new(memory::LAYER_RESTS)),
        }
    }
}

impl Scans {
    /// Notes a request for the rest of a layer, and returns whether it can be a retry, as after a wrong digest. A retry needs a recent scan.
    pub(super) fn note_rest(&self, checksum: Checksum, start: u64) -> bool {
        let last = self.rests.get(&(checksum, start));
        self.rests.insert((checksum, start), Instant::now(), 0);
        self.forget_older(&checksum, RETRIED_WITHIN);
        last.is_some_and(|at| at.elapsed() < RETRIED_WITHIN)
    }

    fn forget_older(&self, checksum: &Checksum, age: Duration) {
        let mut scans = self.by_file.lock();
        let is_old =
            |scan: Scan| matches!(scan.peek(), Some(Ok((_, ended))) if ended.elapsed() > age);
        if scans.get(checksum).is_some_and(|(_, scan)| is_old(scan)) {
            scans.remove(checksum);
        }
    }

    /// Returns the scan of the file, and starts one if necessary.
    fn join(&self, origin: &Origin, bytes: u64) -> Scan {
        let mut scans = self.by_file.lock();
        // Another object with the same checksum may be corrupt, although this one is intact.
        if let Some((file, known)) = scans.get(&origin.file.checksum)
            && known.peek().map_or(file == origin.file, Result::is_ok)
        {
            return known;
        }

        let started = scan(origin.clone()).map_err(Arc::new).boxed().shared();
        let memory = (bytes / BLOCK_BYTES) as usize * size_of::<Fingerprint>();
        scans.insert(origin.file.checksum, (origin.file, started.clone()), memory);
        tokio::spawn(started.clone());
        started
    }
}

impl CachedStore {
    /// Makes the next range without a copy verify the whole file again, unless that has just happened.
    pub fn forget_scan(&self, checksum: &Checksum) {
        self.scans.forget_older(checksum, TRUSTED_FOR);
    }
}

async fn scan(origin: Origin) -> StoreResult<(Arc<[Fingerprint]>, Instant)> {
    let _turn = SCAN_TURNS.acquire().await;
    let blocks = in_blocks(origin.read_whole().await?.1);
    let fingerprints: Vec<_> = blocks.map_ok(|block| Fingerprint::of(&block)).try_collect().await?;
    Ok((fingerprints.into(), Instant::now()))
}

fn in_blocks(chunks: ChunkStream) -> ChunkStream {
    Box::pin(try_unfold((chunks.fuse(), BytesMut::new()), |(mut chunks, mut buffer)| async move {
        while buffer.len() < BLOCK_BYTES as usize {
            let next = timeout(BLOCK_WITHIN, chunks.try_next()).await;
            let Some(chunk) = next.map_err(StoreError::unavailable)?? else { break };
            buffer.extend_from_slice(&chunk);
        }
        let block = buffer.split_to(buffer.len().min(BLOCK_BYTES as usize)).freeze();
        Ok((!block.is_empty()).then_some((block, (chunks, buffer))))
    }))
}

/// Reads the first chunk before it returns, so that most failures have a correct status.
pub(super) async fn read(origin: Origin, range: Range<u64>) -> StoreResult<Content> {
    let Origin { store, file, .. } = &origin;
    let bytes = match file.bytes() {
        Some(bytes) => bytes,
        None => store.size(&file.checksum).await?.ok_or(StoreError::Absent(file.item()))?,
    };
    if range.end > bytes {
        return Err(StoreError::Corrupt(file.item()));
    }

    let scan = origin.scans.join(&origin, bytes);
    let mut reader = Box::new(RangeReader { origin, bytes, scan, left: range, blocks: None });
    let first = reader.next().await?;
    let rest = try_unfold(reader, async |mut reader| {
        Ok(reader.next().await?.map(|chunk| (chunk, reader)))
    });
    Ok((bytes, iter(first.map(Ok)).chain(rest).boxed()))
}

struct RangeReader {
    origin: Origin,
    /// Size of the whole file.
    bytes: u64,
    scan: Scan,
    left: Range<u64>,
    /// Opened after the scan, because a bucket closes idle connections.
    blocks: Option<ChunkStream>,
}

impl RangeReader {
    async fn next(&mut self) -> StoreResult<Option<Bytes>> {
        let Range { start, end } = self.left;
        if start >= end {
            return Ok(None);
        }

        let chunk = match timeout(KEEP_ALIVE_INTERVAL, self.scan.clone()).await {
            Ok(Ok((fingerprints, _))) => self.next_verified(&fingerprints).await?,
            Ok(Err(error)) => match *error {
                StoreError::Absent(item) => return Err(StoreError::Absent(item)),
                StoreError::Corrupt(item) => return Err(StoreError::Corrupt(item)),
                _ => return Err(StoreError::unavailable(error)),
            },
            // The last byte waits for the verification.
            Err(_) if start + 1 == end => Bytes::new(),
            Err(_) => {
                let mut byte = self.origin.read_unverified(start..start + 1).await?;
                byte.try_next().await?.unwrap_or_default()
            }
        };
        self.left.start += chunk.len() as u64;
        Ok(Some(chunk))
    }

    async fn next_verified(&mut self, fingerprints: &[Fingerprint]) -> StoreResult<Bytes> {
        let Range { start, end } = self.left;
        let offset = start - start % BLOCK_BYTES;
        let blocks = match &mut self.blocks {
            Some(blocks) => blocks,
            unopened => {
                let aligned = offset..end.next_multiple_of(BLOCK_BYTES).min(self.bytes);
                unopened.insert(in_blocks(self.origin.read_unverified(aligned).await?))
            }
        };

        let mut block = blocks.try_next().await?.unwrap_or_default();
        if fingerprints.get((offset / BLOCK_BYTES) as usize) != Some(&Fingerprint::of(&block)) {
            let Origin { store, file, .. } = &self.origin;
            store.mark_suspect(FileKey::Content(file.checksum)).await;
            return Err(StoreError::Corrupt(file.item()));
        }
        block.truncate((end - offset).min(BLOCK_BYTES) as usize);
        Ok(block.split_off((start - offset) as usize))
    }
}
