//! A tarball that clients read while it is being received. The last bytes stay here until the whole tarball is verified, so no client ever
//! gets a complete tarball with wrong bytes.

use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_store::spool::{HELD_BYTES_MAX, PieceReader, Spool, SpooledFile};
use cratekeeper_store::{Edition, FileKey, Fingerprint, Source, Store};
use futures::Stream;
use futures::stream::try_unfold;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, sleep};

use super::disk_space::SpaceClaim;
use super::failure::{FailureKind, MirrorFailure};

/// These last bytes are held back. All others are in the file of the spool.
const HELD_BACK_BYTES: u64 = HELD_BYTES_MAX as u64;
/// Clients get the other bytes in steps of this size.
const STEP_BYTES: u64 = 64 * 1024;
const CHUNK_BYTES_MAX: usize = 128 * 1024;
/// A response starts when this much can be sent. Most tarballs are smaller, so nearly every failure has a correct status.
const START_BYTES: u64 = 1024 * 1024;
/// After this time, a response starts with fewer bytes, because its deadline is near.
const SLOW_AFTER: Duration = Duration::from_secs(15);
/// Time that a client gets to return to this node for a file that is not stored.
const UNREAD_TIME_MAX: Duration = Duration::from_secs(120);

/// Limits the total size of the files that wait for their clients.
static UNREAD_MIB: Semaphore = Semaphore::const_new(1024);

/// Ends with an error if the tarball cannot be received completely, or is corrupt.
pub(crate) type TarballBytes = Pin<Box<dyn Stream<Item = Result<Bytes, MirrorFailure>> + Send>>;

/// State of the file, as clients see it.
#[derive(Default)]
pub(super) struct Growth {
    /// Expected size, if it is known.
    bytes: Option<u64>,
    /// The upstream's `Last-Modified`.
    pub(super) modified_ms: Option<u64>,
    /// Whether the upstream's `Content-Type` is that of a web page.
    is_html: bool,
    /// Where the released bytes are.
    source: Option<Source>,
    released: u64,
    /// Responses can start before the end.
    pub(super) has_started: bool,
    /// One has done so.
    is_exposed: AtomicBool,
    /// Notified by each response that starts.
    response: Arc<Notify>,
    /// The verified tarball, or why there is none.
    end: Option<Result<Arc<SpooledFile>, MirrorFailure>>,
    /// The receiving side is gone. Its task, and so the channel, can live longer.
    is_closed: bool,
    /// The temporary file exists until its last client has finished.
    space: Option<SpaceClaim>,
}

impl Growth {
    /// Returns up to where a client can read this part before the verification.
    fn unverified_end(&self, part: &Range<u64>) -> u64 {
        self.released.min(part.end.saturating_sub(HELD_BACK_BYTES))
    }
}

/// The side that receives the tarball.
pub(super) struct GrowingFile {
    growth: watch::Sender<Growth>,
    began: Instant,
}

impl GrowingFile {
    pub(super) fn new(growth: watch::Sender<Growth>) -> GrowingFile {
        GrowingFile { growth, began: Instant::now() }
    }

    /// Returns a file that no client reads.
    pub(super) fn unread() -> GrowingFile {
        GrowingFile::new(watch::Sender::default())
    }

    /// Starts from the beginning. This is only possible while no response has started.
    pub(super) fn restart(&self, bytes: Option<u64>) {
        self.growth.send_replace(Growth { bytes, ..Growth::default() });
    }

    /// Notes the upstream's headers, after a restart.
    pub(super) fn describe(&self, modified_ms: Option<u64>, is_html: bool) {
        self.growth.send_modify(|it| (it.modified_ms, it.is_html) = (modified_ms, is_html));
    }

    pub(super) fn is_html(&self) -> bool {
        self.growth.borrow().is_html
    }

    pub(super) fn modified_ms(&self) -> Option<u64> {
        self.growth.borrow().modified_ms
    }

    pub(super) fn announced_bytes(&self) -> Option<u64> {
        self.growth.borrow().bytes
    }

    /// Replaces the claim for the temporary file, and returns the previous one.
    pub(super) fn replace_space(&self, mut space: Option<SpaceClaim>) -> Option<SpaceClaim> {
        self.growth.send_if_modified(|growth| {
            std::mem::swap(&mut growth.space, &mut space);
            false
        });
        space
    }

    /// Returns whether clients may have received a part of the tarball.
    pub(super) fn has_started(&self) -> bool {
        self.growth.borrow().has_started
    }

    /// Releases what `spool` has received, except for the last bytes.
    pub(super) fn release(&self, spool: &Spool) {
        let steps = spool.bytes.saturating_sub(HELD_BACK_BYTES) / STEP_BYTES;
        let released = steps * STEP_BYTES;
        let has_started = released >= START_BYTES || (released > 0 && self.is_slow());
        if has_started == self.has_started() && released == self.growth.borrow().released {
            return;
        }
        self.growth.send_modify(|growth| {
            growth.source = spool.written();
            growth.released = released;
            growth.has_started = has_started;
        });
    }

    /// Releases all bytes of a verified tarball, or reports why there is none.
    pub(super) fn finish(&self, end: Result<Arc<SpooledFile>, MirrorFailure>) {
        self.growth.send_modify(|growth| growth.end = Some(end));
    }

    /// Reports why there is no tarball. If clients may have wrong bytes, it first makes sure that they cannot resume.
    /// `may_change` is true for a fixed file without a hash, whose next fetch can succeed with other content.
    pub(super) async fn fail(
        &self,
        store: &Store,
        key: FileKey<'_>,
        may_change: bool,
        failure: MirrorFailure,
    ) {
        // No response may start after this decision.
        self.growth.send_modify(|growth| growth.has_started = false);
        let is_exposed = self.growth.borrow().is_exposed.load(Ordering::Relaxed);

        let is_wrong = matches!(failure.kind, FailureKind::Corrupt | FailureKind::Unusable);
        if is_exposed && is_wrong {
            store.mark_suspect(key).await;
        } else if is_exposed && may_change {
            let edition =
                Edition { modified_ms: self.modified_ms(), bytes: self.announced_bytes() };
            store.mark_interrupted(key, edition).await;
        }
        self.finish(Err(failure));
    }

    /// Keeps a slow file that is not stored until a client reads it, or until a `shortage` of space. Behind a load balancer, its client
    /// may be waiting on another node at the moment.
    pub(super) async fn wait_for_reader(self, bytes: u64, shortage: &Notify) {
        let (is_slow, response) = (self.is_slow(), Arc::clone(&self.growth.borrow().response));
        drop(self);

        let mib = u32::try_from((bytes >> 20) + 1).unwrap_or(u32::MAX);
        if is_slow && let Ok(_share) = UNREAD_MIB.try_acquire_many(mib) {
            tokio::select! {
                () = response.notified() => {}
                () = shortage.notified() => {}
                () = sleep(UNREAD_TIME_MAX) => {}
            }
        }
    }

    fn is_slow(&self) -> bool {
        self.began.elapsed() >= SLOW_AFTER
    }
}

impl Drop for GrowingFile {
    fn drop(&mut self) {
        self.growth.send_modify(|growth| growth.is_closed = true);
    }
}

/// The side of a client.
pub struct GrowingFileReader(watch::Receiver<Growth>);

impl GrowingFileReader {
    pub(super) fn new(growth: watch::Receiver<Growth>) -> GrowingFileReader {
        GrowingFileReader(growth)
    }

    /// Waits until a response can start. Returns the size of the tarball, if it is known, and its bytes.
    pub async fn read(self) -> Result<(Option<u64>, TarballBytes), MirrorFailure> {
        self.read_part(None).await
    }

    /// The same for a part of the tarball. Its last bytes wait for the verification, too.
    pub(super) async fn read_part(
        mut self,
        part: Option<Range<u64>>,
    ) -> Result<(Option<u64>, TarballBytes), MirrorFailure> {
        let left = part.unwrap_or(0..u64::MAX);
        let can_start = |growth: &Growth| {
            let has_first_byte = growth.unverified_end(&left) > left.start;
            (growth.has_started && has_first_byte) || growth.end.is_some()
        };
        let bytes = match self.0.wait_for(can_start).await {
            Ok(growth) => match &growth.end {
                Some(Ok(tarball)) => Some(tarball.bytes),
                Some(Err(failure)) => return Err(failure.clone()),
                None => {
                    growth.is_exposed.store(true, Ordering::Relaxed);
                    growth.bytes
                }
            },
            Err(_) => return Err(MirrorFailure::interrupted()),
        };
        self.0.borrow().response.notify_one();

        let reading = Reading {
            growth: self.0,
            reader: PieceReader::default(),
            read: Fingerprint::default(),
            left,
        };
        let stream: TarballBytes = Box::pin(try_unfold(reading, Reading::next));
        Ok((bytes, stream))
    }

    /// Waits until the node has tried to store the tarball. Returns its size.
    pub async fn finished(mut self) -> Result<u64, MirrorFailure> {
        let closed = self.0.wait_for(|growth| growth.is_closed).await;
        let growth = closed.map_err(|_| MirrorFailure::interrupted())?;
        match &growth.end {
            Some(Ok(tarball)) => Ok(tarball.bytes),
            Some(Err(failure)) => Err(failure.clone()),
            None => Err(MirrorFailure::interrupted()),
        }
    }
}

/// A response that is being sent.
struct Reading {
    growth: watch::Receiver<Growth>,
    reader: PieceReader,
    read: Fingerprint,
    /// The bytes that the client still wants.
    left: Range<u64>,
}

impl Reading {
    async fn next(mut self) -> Result<Option<(Bytes, Reading)>, MirrorFailure> {
        let Range { start, end } = self.left;
        let unverified_end = |growth: &Growth| growth.unverified_end(&(start..end));
        let has_more = |growth: &Growth| unverified_end(growth) > start || growth.end.is_some();
        let (source, readable_end) = match self.growth.wait_for(has_more).await {
            Ok(growth) => match &growth.end {
                Some(Ok(tarball)) => (Some(tarball.source.clone()), tarball.bytes.min(end)),
                Some(Err(failure)) => return Err(failure.clone()),
                None => (growth.source.clone(), unverified_end(&growth)),
            },
            Err(_) => return Err(MirrorFailure::interrupted()),
        };
        if readable_end <= start {
            return Ok(None);
        }
        let source = source.ok_or_else(MirrorFailure::interrupted)?;
        let readable = usize::try_from(readable_end - start).unwrap_or(usize::MAX);
        let reading = self.read_chunk(&source, readable.min(CHUNK_BYTES_MAX));
        let chunk = reading.await.map_err(|error| {
            tracing::error!(%error, "cannot read a tarball while it is received");
            MirrorFailure::interrupted()
        })?;
        Ok(Some((chunk, self)))
    }

    /// Fails for the last chunk of a whole tarball if the disk has changed any of its bytes.
    async fn read_chunk(&mut self, source: &Source, bytes: usize) -> io::Result<Bytes> {
        let chunk = self.reader.read(source, self.left.start, bytes).await?;
        self.left.start += chunk.len() as u64;
        self.read.update(&chunk);
        let read = self.read;
        match &self.growth.borrow().end {
            Some(Ok(tarball)) if read.bytes == tarball.bytes => tarball.must_have(read)?,
            _ => {}
        }
        Ok(chunk)
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Checksum;
    use futures::{FutureExt, TryStreamExt};

    use super::*;

    const LARGE_BYTES: usize = 3 << 20;

    /// Receives these bytes, and returns the file with its clients before it ends.
    async fn received(bytes: &[u8]) -> (tempfile::TempDir, GrowingFile, GrowingFileReader, Spool) {
        let directory = tempfile::tempdir().unwrap();
        let (sender, growth) = watch::channel(Growth::default());
        let file = GrowingFile::new(sender);
        file.restart(Some(bytes.len() as u64));
        let mut spool = Spool::new(directory.path());
        for piece in bytes.chunks(10_000) {
            spool.write(piece).await.unwrap();
            file.release(&spool);
        }
        (directory, file, GrowingFileReader::new(growth), spool)
    }

    fn corrupt() -> MirrorFailure {
        MirrorFailure::interrupted()
    }

    #[tokio::test]
    async fn clients_get_a_verified_tarball_completely() {
        for bytes in [0, 5, 70_000, LARGE_BYTES] {
            let bytes: Vec<u8> = (0..bytes).map(|place| (place % 251) as u8).collect();
            let (_directory, file, reader, spool) = received(&bytes).await;
            let late = GrowingFileReader::new(reader.0.clone());
            file.finish(Ok(Arc::new(spool.finish().await.unwrap())));
            drop(file);
            for reader in [reader, late] {
                let (size, stream) = reader.read().await.unwrap();
                assert_eq!(size, Some(bytes.len() as u64));
                let chunks: Vec<Bytes> = stream.try_collect().await.unwrap();
                assert_eq!(Checksum::of(&chunks.concat()), Checksum::of(&bytes));
            }
        }
    }

    #[tokio::test]
    async fn a_fetch_is_finished_before_its_task_ends() {
        let (_directory, file, reader, spool) = received(b"small").await;
        let _task = file.growth.clone();
        file.finish(Ok(Arc::new(spool.finish().await.unwrap())));
        let mut finishing = Box::pin(reader.finished());
        assert!(finishing.as_mut().now_or_never().is_none());
        drop(file);
        assert_eq!(finishing.now_or_never(), Some(Ok(5)));
    }

    #[tokio::test]
    async fn the_last_bytes_wait_for_the_verification() {
        let (_directory, file, reader, _spool) = received(&vec![7; LARGE_BYTES]).await;
        assert!(file.has_started());
        let (_, mut stream) = reader.read().await.unwrap();
        let mut sent = 0;
        while sent < LARGE_BYTES - 64 * 1024 {
            sent += stream.try_next().await.unwrap().unwrap().len();
        }
        assert!(stream.try_next().now_or_never().is_none());
        file.finish(Err(corrupt()));
        assert_eq!(stream.try_next().await, Err(corrupt()));
    }

    #[tokio::test]
    async fn the_last_bytes_of_a_part_wait_for_the_verification() {
        let bytes: Vec<u8> = (0..=250).cycle().take(LARGE_BYTES).collect();
        let (_directory, file, reader, spool) = received(&bytes).await;
        let (_, mut stream) = reader.read_part(Some(5..100_000)).await.unwrap();
        let first = stream.try_next().await.unwrap().unwrap();
        assert_eq!(first.len() as u64, 99_995 - HELD_BACK_BYTES);
        file.finish(Ok(Arc::new(spool.finish().await.unwrap())));
        let rest: Vec<Bytes> = stream.try_collect().await.unwrap();
        assert!([&first[..], &rest.concat()].concat() == bytes[5..100_000]);
    }

    #[tokio::test]
    async fn no_response_starts_without_its_first_byte() {
        let (_directory, _file, reader, _spool) = received(&vec![7; LARGE_BYTES]).await;
        let end = LARGE_BYTES as u64;
        let last_bytes = GrowingFileReader::new(reader.0.clone()).read_part(Some(end - 10..end));
        assert!(last_bytes.now_or_never().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_file_starts_early_and_waits_for_its_end() {
        let (_directory, file, reader, spool) = received(&vec![7; 500_000]).await;
        sleep(SLOW_AFTER).await;
        file.release(&spool);
        let (_, stream) = reader.read().now_or_never().unwrap().unwrap();
        let reading = tokio::spawn(stream.try_collect::<Vec<Bytes>>());

        sleep(10 * SLOW_AFTER).await;
        file.finish(Ok(Arc::new(spool.finish().await.unwrap())));
        assert_eq!(reading.await.unwrap().unwrap().concat().len(), 500_000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_file_stays_until_it_is_read() {
        let (_directory, file, reader, spool) = received(b"small").await;
        sleep(SLOW_AFTER).await;
        file.finish(Ok(Arc::new(spool.finish().await.unwrap())));

        let shortage = Notify::new();
        let mut waiting = Box::pin(file.wait_for_reader(5, &shortage));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(reader.read().await.is_ok());
        assert!(waiting.now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_tarball_that_the_disk_has_changed_breaks_off() {
        let (_directory, file, reader, spool) = received(&vec![7; LARGE_BYTES]).await;
        let Some(Source::File(path)) = spool.written() else {
            panic!("a large tarball is a file");
        };
        file.finish(Ok(Arc::new(spool.finish().await.unwrap())));
        std::fs::write(path, vec![6; LARGE_BYTES]).unwrap();
        let (_, stream) = reader.read().await.unwrap();
        assert!(stream.try_collect::<Vec<Bytes>>().await.is_err());
    }

    #[tokio::test]
    async fn a_small_corrupt_tarball_fails_before_the_response() {
        let (_directory, file, reader, _spool) = received(&vec![7; 500_000]).await;
        assert!(!file.has_started());
        file.finish(Err(corrupt()));
        assert_eq!(reader.read().await.err(), Some(corrupt()));
    }
}
