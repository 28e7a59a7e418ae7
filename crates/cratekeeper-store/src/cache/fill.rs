//! Writes a missing copy. One task does that for all clients of the file, at the speed of the bucket, and they read the growing copy.

use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use cratekeeper_faults::system_time;
use futures::TryStreamExt;
use futures::stream::iter;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{Instant, timeout};
use tracing::Instrument;

use super::blocks::{CRC_BYTES, CopyFile};
use super::directory::Directory;
use super::index::Entry;
use super::origin::{Content, Origin};
use super::{DiskCache, State, WRITES};
use crate::directory_calls::{READ_WITHIN, WRITE_WITHIN};
use crate::error::{StoreError, StoreResult};
use crate::{ChunkStream, StoredFile};

/// Maximum number of fills at the same time. Each needs a file, a connection and a block of memory.
const FILLS_MAX: usize = 128;
/// How long the bucket may take for a block. After that, each client asks it separately.
pub(super) const BLOCK_WITHIN: Duration = Duration::from_secs(30);
/// How long no fill starts after a failed write, because each failure costs a second request to the bucket.
pub(super) const PAUSE: Duration = Duration::from_secs(5);

/// A running fill, as its clients see it.
#[derive(Debug, Clone)]
pub(super) struct Fill {
    pub(super) file: StoredFile,
    /// Closed when the fill has ended.
    pub(super) progress: watch::Receiver<Progress>,
    stop: Arc<Notify>,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// `None` until the bucket has answered.
    pub(super) copy: Option<CopyFile>,
    /// Size of the content that clients may read.
    pub(super) ready_bytes: u64,
    /// Whether the bytes in the bucket do not match the checksum.
    pub(super) is_corrupt: bool,
}

/// What the bucket has answered, if no copy is written from it. The client that has started the fill needs no second request then.
pub(super) type Handover = oneshot::Receiver<StoreResult<Content>>;

impl Fill {
    /// Starts the fill, unless the cache cannot accept this file now. With `content`, it does not read the origin.
    /// With `last_use`, the copy gets that time, so the fill does not count as a use.
    pub(super) fn start(
        cache: &DiskCache,
        state: &mut State,
        origin: &Origin,
        content: Option<Bytes>,
        last_use: Option<SystemTime>,
    ) -> Option<(Fill, Handover)> {
        // The limit can only follow the volume when the size of the earlier copies is known.
        if !cache.0.loaded.initialized() {
            return None;
        }
        let is_paused =
            state.is_stalled() || state.paused_until.is_some_and(|end| Instant::now() < end);
        let bytes_min = origin.file.bytes().unwrap_or(1);
        if is_paused || state.fills.len() >= FILLS_MAX || !state.index.admits(bytes_min) {
            return None;
        }

        let (sender, progress) = watch::channel(Progress::default());
        let stop = Arc::<Notify>::default();
        let writer = Writer {
            cache: cache.clone(),
            origin: origin.clone(),
            progress: sender,
            stop: Arc::clone(&stop),
            reserved: None,
            last_use,
        };
        let fill = Fill { file: origin.file, progress, stop };
        state.fills.insert(origin.file.checksum, fill.clone());
        let (starter, handover) = oneshot::channel();
        tokio::spawn(writer.run(content, starter).in_current_span());
        Some((fill, handover))
    }

    pub(super) fn ask_to_stop(&self) {
        self.stop.notify_one();
    }

    /// Returns when the fill has either deleted its file, or added it to the index.
    pub(super) async fn stop(mut self) {
        self.ask_to_stop();
        while self.progress.changed().await.is_ok() {}
    }
}

/// Why a fill has ended without a copy.
enum Failure {
    /// It was stopped or not admitted, or the bucket is slow or unreachable.
    Abandoned,
    Corrupt,
    Disk(io::Error),
}

struct Writer {
    cache: DiskCache,
    origin: Origin,
    progress: watch::Sender<Progress>,
    stop: Arc<Notify>,
    /// Size of the file, once space is reserved for it.
    reserved: Option<u64>,
    last_use: Option<SystemTime>,
}

impl Writer {
    async fn run(mut self, content: Option<Bytes>, starter: oneshot::Sender<StoreResult<Content>>) {
        let opened = tokio::select! {
            biased;
            () = self.stop.notified() => return self.end(Err(Failure::Abandoned)).await,
            opened = self.open(content) => opened,
        };

        let created = match &opened {
            Ok((bytes, _)) => self.create(*bytes).await,
            Err(_) => Err(Failure::Abandoned),
        };
        match (created, opened) {
            (Ok(copy), Ok((_, stream))) => {
                drop(starter);
                let written = self.write(&copy, stream).await;
                self.end(written).await;
            }
            (created, opened) => {
                self.end(created.map(drop)).await;
                drop(starter.send(opened));
            }
        }
    }

    async fn open(&self, content: Option<Bytes>) -> StoreResult<Content> {
        if let Some(given) = content {
            return Ok((given.len() as u64, Box::pin(iter([Ok(given)]))));
        }
        // A copy outlives this process, so a CRC-32C from an earlier read is not enough.
        let checksum = self.origin.file.checksum;
        self.origin.store.proven().forget(&checksum);
        self.origin.read(None).await
    }

    async fn create(&mut self, bytes: u64) -> Result<CopyFile, Failure> {
        let reservation = self.cache.change(|state| state.index.reserve(bytes));
        let victims = reservation.ok_or(Failure::Abandoned)?;
        self.reserved = Some(bytes);
        let evictions = &self.cache.0.measures.evictions;
        evictions.increment(victims.len() as u64);

        let checksum = self.origin.file.checksum;
        let file = self.on_disk(move |directory| {
            directory.delete(&victims)?;
            directory.create(&checksum)
        });
        let copy = CopyFile { file: Arc::new(file.await?), checksum, bytes };
        let announce = |progress: &mut Progress| progress.copy = Some(copy.clone());
        self.progress.send_modify(announce);
        Ok(copy)
    }

    /// Writes all blocks, and announces all but the last one.
    async fn write(&self, copy: &CopyFile, mut stream: ChunkStream) -> Result<(), Failure> {
        let mut rest = Bytes::new();
        let mut start = 0;
        while start < copy.bytes {
            let bytes = copy.block_bytes(start);
            let block = self.receive(next_block(&mut stream, &mut rest, bytes));
            let written = copy.write(start, block.await?).await;
            written.map_err(Failure::Disk)?;
            start += bytes as u64;
            if start < copy.bytes {
                self.progress.send_modify(|it| it.ready_bytes = start);
            }
        }

        // The stream has verified the checksum if it ends without an error.
        let surplus = self.receive(next_chunk(&mut stream)).await?;
        if surplus.is_some() || !rest.is_empty() {
            return Err(Failure::Corrupt);
        }
        let (complete, last_use) = (copy.clone(), self.last_use);
        let finishing = self.on_disk(move |directory| {
            // The time only affects the order after a restart.
            drop(last_use.map(|time| complete.file.set_modified(time)));
            directory.finish(&complete.checksum)
        });
        finishing.await
    }

    /// Makes the result known: first to new clients, and then to those that wait.
    async fn end(self, result: Result<(), Failure>) {
        let file = self.origin.file;
        if let Err(Failure::Disk(error)) = &result {
            self.cache.note_failed_write(error);
        }
        if result.is_err() && self.reserved.is_some() {
            // If this fails too, the next start deletes the file.
            let discard = self.on_disk(move |directory| directory.discard(&file.checksum));
            // Clients must not wait for a disk that hangs a second time.
            if !matches!(&result, Err(Failure::Disk(error)) if error.kind() == io::ErrorKind::TimedOut)
            {
                drop(discard.await);
            }
        }

        let complete = self.reserved.filter(|_| result.is_ok());
        self.cache.change(|state| {
            state.fills.remove(&file.checksum);
            if let Some(bytes) = self.reserved {
                state.index.release(bytes);
            }
            if let Some(bytes) = complete {
                let entry = Entry::new(bytes, self.last_use.unwrap_or_else(system_time));
                state.index.insert(file.checksum, entry);
                state.paused_until = None;
            }
        });
        self.progress.send_modify(|progress| {
            progress.ready_bytes = complete.unwrap_or(progress.ready_bytes);
            progress.is_corrupt = matches!(result, Err(Failure::Corrupt));
        });
        if complete.is_some() {
            // The limit may have been lowered in the meantime.
            self.cache.trim().await;
        }
    }

    async fn receive<T>(
        &self,
        next: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        tokio::select! {
            biased;
            () = self.stop.notified() => Err(Failure::Abandoned),
            received = timeout(BLOCK_WITHIN, next) => received.unwrap_or(Err(Failure::Abandoned)),
        }
    }

    /// Starts `work` immediately. It continues if the result is dropped, because a skipped deletion leaks space until the next start.
    fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Directory) -> io::Result<T> + Send + 'static,
    ) -> impl Future<Output = Result<T, Failure>> {
        let cache = self.cache.clone();
        let call = tokio::spawn(WRITES.run(WRITE_WITHIN, move || work(&cache.0.directory)));
        async move {
            // Clients wait for this, as for a read.
            let waited = timeout(READ_WITHIN, call).await;
            let joined = waited.map_err(|_| Failure::Disk(io::ErrorKind::TimedOut.into()))?;
            let done = joined.map_err(io::Error::other).flatten();
            done.flatten().map_err(Failure::Disk)
        }
    }
}

/// Returns the next `bytes` bytes. `rest` is what the stream has returned beyond the previous block.
async fn next_block(
    stream: &mut ChunkStream,
    rest: &mut Bytes,
    bytes: usize,
) -> Result<Vec<u8>, Failure> {
    let mut block = Vec::with_capacity(bytes + CRC_BYTES as usize);
    while block.len() < bytes {
        if rest.is_empty() {
            *rest = next_chunk(stream).await?.ok_or(Failure::Corrupt)?;
        }
        block.extend_from_slice(&rest.split_to(rest.len().min(bytes - block.len())));
    }
    Ok(block)
}

async fn next_chunk(stream: &mut ChunkStream) -> Result<Option<Bytes>, Failure> {
    stream.try_next().await.map_err(|error| match error {
        StoreError::Corrupt(_) => Failure::Corrupt,
        _ => Failure::Abandoned,
    })
}
