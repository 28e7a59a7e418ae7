//! Tarballs in a directory, as `ab/<checksum>.crate`. Each is written to a temporary file, synced and renamed, so a file with its final name is
//! always complete and durable. Older releases write `ab/cd/<checksum>.crate`, which needs a new directory for almost every tarball.
//! Several nodes may share the directory. A crash leaves only files whose name begins with `.incoming-`.

mod objects;

use std::collections::{HashSet, VecDeque};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use cratekeeper_domain::Checksum;
use cratekeeper_faults::point;
use futures::Stream;
use futures::stream::try_unfold;
use parking_lot::Mutex;
use rustix::io::{pread, retry_on_intr};
use tokio::task::yield_now;

use crate::blocking::{Calls, READ_WITHIN, WRITE_WITHIN};
use crate::condition::Condition;
use crate::incoming::{Incoming, at, create_new};
use crate::leftovers::{LEFTOVER_AGE, UNFINISHED, remove_leftovers};
use crate::proof::Proven;
use crate::verified::{self, CHUNK_BYTES};
use crate::{
    ChunkStream, DOWNLOAD_RECORDS, MIRROR_RECORDS, NODE_RECORDS, SWEEP_RECORDS, Source, StoreError,
    WEBHOOK_RECORDS,
};
pub(crate) use objects::ObjectFile;

/// Directory for claims and objects that are still being written. Its existence also shows that this is a store and not an empty mount point.
/// Older releases write tarballs there, too. On file systems without a journal, their syncs then wait for each other.
const INCOMING: &str = "incoming";
/// File with the ID of the cluster that owns the store.
const CLAIM: &str = "CLUSTER";
/// How long opening the store can take. A directory that does not respond must not delay the start of a node.
const PREPARE_WITHIN: Duration = Duration::from_secs(2);
/// Number of chunks that a transfer uses at a time: one is being sent, and one is held back until the next has arrived.
const CHUNKS_IN_USE_MAX: usize = 2;
/// After this much data from memory, a download lets other tasks run. Otherwise, a layer for a fast client would keep its thread for many
/// milliseconds, and requests for small files would wait.
const TURN_BYTES: usize = 4 * CHUNK_BYTES;

#[derive(Debug, Clone)]
pub struct Disk {
    root: Arc<Path>,
    /// Set after a failed fsync, and then no fsync is tried again. The kernel may drop the data that it could not write, and report
    /// success for the next fsync.
    pub(crate) fsync_failed: Arc<AtomicBool>,
    /// The file CLUSTER was seen. If it is missing later, the root is an empty mount point.
    pub(crate) claimed: Arc<AtomicBool>,
    pub(crate) condition: Arc<Condition>,
    /// All nodes find tarballs in `ab`.
    flat: Arc<AtomicBool>,
    /// The directory is ready for writes.
    prepared: Arc<AtomicBool>,
    /// Directories whose own names are already synced to disk, and in which a crash has left nothing behind.
    named: Arc<Mutex<HashSet<PathBuf>>>,
    pub(crate) proven: Proven,
    pub(crate) in_backup: bool,
}

#[derive(Debug, thiserror::Error)]
enum DiskError {
    #[error(
        "an earlier write to {0} could not be synced; this node stores no more tarballs until it restarts"
    )]
    FsyncFailed(PathBuf),
    #[error("{0} is not a tarball store; is the volume mounted?")]
    NoStore(PathBuf),
    #[error("{0} is a link to a directory that does not exist; is the volume mounted?")]
    Dangling(PathBuf),
    #[error(
        "{0} names no cluster, because claiming this store was interrupted; if this error persists, remove the file"
    )]
    TornClaim(PathBuf),
}

type Stored<T> = Result<T, StoreError>;

/// Reads do not wait for writes, which take longer.
static READS: Calls = Calls::new();
static WRITES: Calls = Calls::new();
/// Clients do not wait for the directory of a backup, whose server may be away.
static BACKUP_CALLS: Calls = Calls::new();

impl Disk {
    pub(crate) async fn open(root: PathBuf) -> Disk {
        let disk = Disk::new(root);
        if let Err(error) = disk.write_within(PREPARE_WITHIN, |_| Ok(())).await {
            tracing::warn!(
                directory = %disk.root.display(),
                cause = error.with_causes(),
                "cannot open the tarball store; the next write tries it again"
            );
        }
        disk
    }

    pub(crate) fn for_restore(&self) -> Disk {
        Disk {
            condition: Arc::default(),
            ..self.clone()
        }
    }

    /// Returns a store in a backup. Only a write creates its directory.
    pub(crate) fn in_backup(root: PathBuf) -> Disk {
        let disk = Disk {
            in_backup: true,
            ..Disk::new(root)
        };
        disk.store_flat();
        disk
    }

    fn new(root: PathBuf) -> Disk {
        Disk {
            root: Arc::from(root),
            fsync_failed: Arc::new(AtomicBool::new(false)),
            claimed: Arc::default(),
            condition: Arc::default(),
            flat: Arc::default(),
            prepared: Arc::default(),
            named: Arc::default(),
            proven: Proven::default(),
            in_backup: false,
        }
    }

    pub(crate) async fn put(&self, checksum: &Checksum, source: Source, bytes: u64) -> Stored<()> {
        let checksum = *checksum;
        self.write(move |disk| disk.store(&checksum, &source, bytes))
            .await
    }

    pub(crate) async fn read(&self, checksum: &Checksum) -> Stored<(u64, ChunkStream)> {
        let checksum = *checksum;
        let opened = self.look(move |disk| {
            let Some((file, place)) = disk.find(&checksum)? else {
                disk.is_there()?;
                return Err(StoreError::Absent(checksum.into()));
            };
            let bytes = file.metadata().map_err(at(&place))?.len();
            Ok((file, bytes))
        });
        let (file, bytes) = opened.await?;
        if bytes == 0 && checksum != Checksum::of(b"") {
            return Err(StoreError::Corrupt(checksum.into()));
        }
        // The next byte shows whether the file has become longer.
        let chunks = chunks(file, 0..bytes + 1);
        let stream = verified::stream(checksum.into(), checksum, &self.proven, chunks);
        Ok((bytes, stream))
    }

    /// Returns the file with the tarball, or `None` if there is none.
    pub(crate) async fn file(&self, checksum: &Checksum) -> Stored<Option<PathBuf>> {
        let checksum = *checksum;
        self.look(move |disk| {
            let found = disk.find(&checksum)?;
            if found.is_none() {
                disk.is_there()?;
            }
            Ok(found.map(|(_, place)| place))
        })
        .await
    }

    pub(crate) async fn sizes(&self, checksums: Vec<Checksum>) -> Stored<Vec<Option<u64>>> {
        self.look(move |disk| checksums.iter().map(|it| disk.size(it)).collect())
            .await
    }

    pub(crate) async fn check(&self) -> Stored<()> {
        self.look(|disk| {
            disk.is_there()?;
            disk.may_write()
        })
        .await
    }

    pub(crate) async fn claim(&self, cluster: &str) -> Stored<String> {
        let cluster = cluster.to_owned();
        self.write(move |disk| disk.claim_now(&cluster)).await
    }

    pub(crate) async fn reclaim(&self, from: &str, to: &str) -> Stored<String> {
        let (from, to) = (from.to_owned(), to.to_owned());
        self.write(move |disk| disk.reclaim_now(&from, &to)).await
    }

    pub(crate) async fn claimed_by(&self) -> Stored<Option<String>> {
        self.look(Disk::read_claim).await
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub(crate) fn describe(&self) -> String {
        format!("disk {}", self.root.display())
    }

    pub(crate) fn incoming(&self) -> PathBuf {
        self.root.join(INCOMING)
    }

    pub(crate) async fn free_bytes(&self) -> Stored<Option<u64>> {
        self.look(|disk| {
            let found = rustix::fs::statvfs(&*disk.root);
            let found = found.map_err(|error| at(&disk.root)(error.into()))?;
            // Some file systems that are not disks report nothing.
            let is_known = found.f_blocks > 0;
            Ok(is_known.then(|| found.f_bavail.saturating_mul(found.f_frsize)))
        })
        .await
    }

    async fn look<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Disk) -> Stored<T> + Send + 'static,
    ) -> Stored<T> {
        let disk = self.clone();
        let calls = self.calls(&READS);
        let done = calls.run(READ_WITHIN, move || work(&disk)).await;
        done.map_err(StoreError::unavailable)?
    }

    fn calls(&self, usual: &'static Calls) -> &'static Calls {
        if self.in_backup { &BACKUP_CALLS } else { usual }
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Disk) -> Stored<T> + Send + 'static,
    ) -> Stored<T> {
        self.write_within(WRITE_WITHIN, work).await
    }

    async fn write_within<T: Send + 'static>(
        &self,
        within: Duration,
        work: impl FnOnce(&Disk) -> Stored<T> + Send + 'static,
    ) -> Stored<T> {
        let disk = self.clone();
        let work = move || {
            disk.prepare()?;
            work(&disk)
        };
        let done = self.calls(&WRITES).run(within, work).await;
        done.map_err(StoreError::unavailable)?
    }

    /// From now on, writes new tarballs to `ab` instead of `ab/cd`. Nodes of older releases do not find them there.
    pub(crate) fn store_flat(&self) {
        self.flat.store(true, Ordering::Release);
    }

    /// Returns where a tarball can be: in `ab`, and in `ab/cd`.
    fn places(&self, checksum: &Checksum) -> [PathBuf; 2] {
        let name = checksum.to_string();
        let (outer, file) = (self.root.join(&name[..2]), format!("{name}.crate"));
        [outer.join(&file), outer.join(&name[2..4]).join(file)]
    }

    /// Nodes that store the same tarball at the same time can use both places. If one of them cannot be read, the other one is used.
    fn find(&self, checksum: &Checksum) -> Stored<Option<(File, PathBuf)>> {
        let mut failed = None;
        for place in self.places(checksum) {
            match File::open(&place) {
                Ok(file) => return Ok(Some((file, place))),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => failed = failed.or(Some(at(&place)(error))),
            }
        }
        failed.map_or(Ok(None), Err)
    }

    fn size(&self, checksum: &Checksum) -> Stored<Option<u64>> {
        let Some((file, place)) = self.find(checksum)? else {
            self.is_there()?;
            return Ok(None);
        };
        Ok(Some(file.metadata().map_err(at(&place))?.len()))
    }

    /// Creates the directory if necessary, and removes what a crash has left behind. Does nothing once that has succeeded.
    fn prepare(&self) -> Stored<()> {
        if self.prepared.load(Ordering::Acquire) {
            return Ok(());
        }
        if let Some(link) = dangling_link(&self.root) {
            return Err(StoreError::unavailable(DiskError::Dangling(link)));
        }
        let incoming = self.root.join(INCOMING);
        fs::create_dir_all(&incoming).map_err(at(&incoming))?;
        self.fsync_dir(&self.root)?;
        let records = [
            NODE_RECORDS,
            MIRROR_RECORDS,
            SWEEP_RECORDS,
            DOWNLOAD_RECORDS,
            WEBHOOK_RECORDS,
        ];
        let records = records.map(|name| (self.root.join(name), UNFINISHED));
        for (directory, prefix) in [(incoming, "")].into_iter().chain(records) {
            let removed = remove_leftovers(&directory, prefix, LEFTOVER_AGE);
            removed.map_err(|(path, error)| at(&path)(error))?;
        }
        self.prepared.store(true, Ordering::Release);
        Ok(())
    }

    fn store(&self, checksum: &Checksum, source: &Source, bytes: u64) -> Stored<()> {
        self.is_there()?;
        self.may_write()?;
        let place = if let Some((mut found, place)) = self.find(checksum)? {
            let (found_checksum, _) =
                verified::copy(&mut found, &mut io::sink()).map_err(at(&place))?;
            if found_checksum == *checksum {
                // The process that renamed the file may have crashed, or may still crash, before the directory was synced.
                self.fsync(&found, &place)?;
                return self.settle(&place);
            }
            tracing::warn!(%checksum, "replacing a corrupt tarball on the disk");
            place
        } else {
            let [flat, nested] = self.places(checksum);
            if self.flat.load(Ordering::Acquire) {
                flat
            } else {
                nested
            }
        };
        let directory = parent(&place);
        self.create_directory(directory)?;
        let incoming = Incoming::below(directory);
        self.write_verified(&incoming.path, checksum, source, bytes)?;
        point!("tarball-written");
        incoming.rename(&place)?;
        point!("tarball-renamed");
        self.settle(&place)
    }

    fn write_verified(
        &self,
        path: &Path,
        checksum: &Checksum,
        source: &Source,
        bytes: u64,
    ) -> Stored<()> {
        let mut to = create_new(path).map_err(at(path))?;
        let copied = match source {
            // Most tarballs are small and in memory. A buffer for the copy would cost more than the copy.
            Source::Memory(tarball) => to
                .write_all(tarball)
                .map(|()| (Checksum::of(tarball), tarball.len() as u64)),
            Source::File(_) => {
                let mut from = source.open().map_err(StoreError::unavailable)?;
                verified::copy(&mut from, &mut to)
            }
        };
        if copied.map_err(at(path))? != (*checksum, bytes) {
            return Err(StoreError::Corrupt((*checksum).into()));
        }
        self.sync_new(&to, path)
    }

    /// Syncs a file that is deleted if this fails.
    fn sync_new(&self, file: &File, path: &Path) -> Stored<()> {
        let synced = file.sync_all();
        // A network file system reports only here that it is full. This file is deleted, and there may be space for the next one.
        if synced.as_ref().is_err_and(|error| !is_full(error)) {
            self.remember_failed_fsync();
        }
        synced.map_err(at(path))
    }

    fn create_directory(&self, directory: &Path) -> Stored<()> {
        if !directory.is_dir() {
            // If it was deleted, its parent may have been deleted too.
            let mut named = self.named.lock();
            for deleted in self.below_root(directory) {
                named.remove(deleted);
            }
            drop(named);
            fs::create_dir_all(directory).map_err(at(directory))?;
        }
        Ok(())
    }

    /// Returns a directory of tarballs and its parents, without the root.
    fn below_root<'a>(&'a self, directory: &'a Path) -> impl Iterator<Item = &'a Path> {
        directory.ancestors().take_while(|it| **it != *self.root)
    }

    /// Ensures that the tarball's name and its parent directories are synced to disk, whichever process created them.
    fn settle(&self, place: &Path) -> Stored<()> {
        self.fsync_dir(parent(place))?;
        for directory in self.below_root(parent(place)) {
            if !self.named.lock().contains(directory) {
                self.fsync_dir(parent(directory))?;
                if let Err((path, error)) = remove_leftovers(directory, UNFINISHED, LEFTOVER_AGE) {
                    tracing::warn!(path = %path.display(), %error, "cannot remove unfinished uploads");
                }
                self.named.lock().insert(directory.to_owned());
            }
        }
        Ok(())
    }

    fn claim_now(&self, cluster: &str) -> Stored<String> {
        if let Some(holder) = self.read_claim()? {
            return Ok(holder);
        }
        self.may_write()?;
        let path = self.root.join(CLAIM);
        let incoming = Incoming::below(&self.root.join(INCOMING));
        self.write_claim(&incoming.path, cluster)
            .map_err(at(&path))?;
        // A hard link appears atomically and never replaces a file. File systems without links fall back to creating the file,
        // which does not replace one either.
        let claimed = match fs::hard_link(&incoming.path, &path) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => {
                self.write_claim(&path, cluster)
            }
            linked => linked,
        };
        match claimed {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(at(&path)(error)),
            _ => self.fsync_dir(&self.root)?,
        }
        let holder = self.read_claim()?;
        holder.ok_or_else(|| StoreError::unavailable(DiskError::TornClaim(path)))
    }

    fn reclaim_now(&self, from: &str, to: &str) -> Stored<String> {
        let path = self.root.join(CLAIM);
        if self.read_claim()?.as_deref() == Some(from) {
            self.may_write()?;
            let incoming = Incoming::below(&self.root.join(INCOMING));
            self.write_claim(&incoming.path, to).map_err(at(&path))?;
            incoming.rename(&path)?;
            self.fsync_dir(&self.root)?;
        }
        let holder = self.read_claim()?;
        holder.ok_or_else(|| StoreError::unavailable(DiskError::TornClaim(path)))
    }

    fn write_claim(&self, path: &Path, cluster: &str) -> io::Result<()> {
        let mut file = create_new(path)?;
        writeln!(file, "{cluster}")?;
        file.sync_all()
            .inspect_err(|_| self.remember_failed_fsync())
    }

    fn read_claim(&self) -> Stored<Option<String>> {
        let path = self.root.join(CLAIM);
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.is_there()?;
                return Ok(None);
            }
            read => read.map_err(at(&path))?,
        };
        match text.strip_suffix('\n') {
            Some(cluster) => {
                self.claimed.store(true, Ordering::Release);
                Ok(Some(cluster.to_owned()))
            }
            None => Err(StoreError::unavailable(DiskError::TornClaim(path))),
        }
    }

    fn is_there(&self) -> Stored<()> {
        let mark = if self.claimed.load(Ordering::Acquire) {
            self.root.join(CLAIM)
        } else {
            self.root.join(INCOMING)
        };
        if mark.try_exists().map_err(at(&mark))? {
            return Ok(());
        }
        let root = self.root.to_path_buf();
        Err(StoreError::unavailable(DiskError::NoStore(root)))
    }

    fn may_write(&self) -> Stored<()> {
        if self.fsync_failed.load(Ordering::SeqCst) {
            let root = self.root.to_path_buf();
            return Err(StoreError::unavailable(DiskError::FsyncFailed(root)));
        }
        Ok(())
    }

    fn fsync_dir(&self, path: &Path) -> Stored<()> {
        self.fsync(&File::open(path).map_err(at(path))?, path)
    }

    fn fsync(&self, file: &File, path: &Path) -> Stored<()> {
        file.sync_all()
            .inspect_err(|_| self.remember_failed_fsync())
            .map_err(at(path))
    }

    fn remember_failed_fsync(&self) {
        self.fsync_failed.store(true, Ordering::SeqCst);
    }
}

/// Returns the part of the path that is a link without a target, like a share that is not mounted.
fn dangling_link(path: &Path) -> Option<PathBuf> {
    let links = path.ancestors().filter(|part| part.is_symlink());
    let dangling = links.filter(|link| !link.exists());
    dangling.last().map(Path::to_owned)
}

fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded
    )
}

/// A file that is being read for a download.
struct Reading {
    file: Arc<File>,
    /// What is still to be read.
    range: Range<u64>,
    /// Chunks handed out last. Their memory is reused once the receiver has released it, while it is still in the processor's cache.
    handed: VecDeque<Bytes>,
    /// Size of what was read since other tasks could run.
    turn_bytes: usize,
}

impl Reading {
    /// Returns a buffer for the rest of the range, up to one chunk.
    fn buffer(&mut self) -> BytesMut {
        let left = self.range.end.saturating_sub(self.range.start);
        let room = usize::try_from(left).map_or(CHUNK_BYTES, |left| left.min(CHUNK_BYTES));
        let oldest = (self.handed.len() == CHUNKS_IN_USE_MAX).then(|| self.handed.pop_front());
        let reused = oldest
            .flatten()
            .and_then(|chunk| chunk.try_into_mut().ok())
            .filter(|buffer| buffer.len() >= room);
        let mut buffer = reused.unwrap_or_else(|| BytesMut::zeroed(room));
        buffer.truncate(room);
        buffer
    }

    /// Reads data that is in memory on this thread. Uses a blocking thread for data that must come from disk.
    async fn next(&mut self) -> io::Result<Option<Bytes>> {
        if self.range.is_empty() {
            return Ok(None);
        }
        let mut buffer = self.buffer();
        let offset = self.range.start;
        let (buffer, read) = match crate::blocking::read_cached(&self.file, &mut buffer, offset) {
            Some(read) => {
                self.turn_bytes += read;
                if self.turn_bytes >= TURN_BYTES {
                    self.turn_bytes = 0;
                    yield_now().await;
                }
                (buffer, read)
            }
            None => {
                self.turn_bytes = 0;
                let file = self.file.clone();
                let waiting = READS.run(READ_WITHIN, move || {
                    let read = retry_on_intr(|| pread(&file, &mut buffer[..], offset))?;
                    Ok::<_, io::Error>((buffer, read))
                });
                waiting.await??
            }
        };
        let whole = buffer.freeze();
        let chunk = whole.slice(..read);
        self.handed.push_back(whole);
        self.range.start += read as u64;
        Ok((!chunk.is_empty()).then_some(chunk))
    }
}

/// Reads this range, or less if the file ends before.
fn chunks(file: File, range: Range<u64>) -> impl Stream<Item = io::Result<Bytes>> + Send {
    let reading = Reading {
        file: Arc::new(file),
        range,
        handed: VecDeque::new(),
        turn_bytes: 0,
    };
    try_unfold(reading, async |mut reading| {
        Ok(reading.next().await?.map(|chunk| (chunk, reading)))
    })
}

fn parent(path: &Path) -> &Path {
    path.parent().expect("a tarball lies below the root")
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::atomic::AtomicUsize;

    use futures::{TryStreamExt, poll};
    use tempfile::TempDir;
    use uuid::Uuid;

    use super::*;
    use crate::{Download, Store, Trouble};

    async fn new_store() -> (TempDir, Store) {
        let directory = TempDir::new().unwrap();
        let store = Store::disk(directory.path().join("tarballs")).await;
        (directory, store)
    }

    /// Creates a file with these bytes outside of the store.
    fn upload(directory: &TempDir, bytes: &[u8]) -> PathBuf {
        let path = directory.path().join(Uuid::new_v4().to_string());
        fs::write(&path, bytes).unwrap();
        path
    }

    async fn put(directory: &TempDir, store: &Store, bytes: &[u8]) -> Checksum {
        let checksum = Checksum::of(bytes);
        store.claim("tests").await.unwrap();
        let file = upload(directory, bytes);
        let put = store.put(&checksum, &file, bytes.len() as u64).await;
        put.unwrap();
        checksum
    }

    async fn read(store: &Store, checksum: &Checksum) -> Result<Vec<u8>, StoreError> {
        let Download::Stream { bytes, stream } = store.get(checksum).await? else {
            panic!("a directory never redirects");
        };
        let chunks: Vec<_> = stream.try_collect().await?;
        let read = chunks.concat();
        assert_eq!(read.len() as u64, bytes);
        Ok(read)
    }

    fn path_of(directory: &TempDir, checksum: &Checksum) -> PathBuf {
        let name = checksum.to_string();
        let outer = directory.path().join("tarballs").join(&name[..2]);
        outer.join(&name[2..4]).join(format!("{name}.crate"))
    }

    /// Counts the files that are neither tarballs nor the claim.
    fn unfinished(directory: &Path) -> usize {
        let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
        let unfinished = entries.map(|entry| match entry.path() {
            path if path.is_dir() => unfinished(&path),
            path => usize::from(!path.ends_with(CLAIM) && path.extension().is_none()),
        });
        unfinished.sum()
    }

    #[tokio::test]
    async fn a_large_download_lets_other_tasks_run() {
        let (directory, store) = new_store().await;
        let checksum = put(&directory, &store, &vec![1; 8 * TURN_BYTES]).await;
        let Ok(Download::Stream { stream, .. }) = store.get(&checksum).await else {
            panic!("the tarball exists");
        };
        let turns = Arc::new(AtomicUsize::new(0));
        let counted = turns.clone();
        let other = tokio::spawn(async move {
            loop {
                counted.fetch_add(1, Ordering::SeqCst);
                yield_now().await;
            }
        });
        let chunks: Vec<_> = stream.try_collect().await.unwrap();
        other.abort();
        assert_eq!(chunks.concat().len(), 8 * TURN_BYTES);
        assert!(turns.load(Ordering::SeqCst) >= 8, "{turns:?}");
    }

    #[tokio::test]
    async fn a_tarball_can_be_stored_twice_and_read() {
        let (directory, store) = new_store().await;
        for bytes in [vec![], b"small".to_vec(), vec![3; 5 * CHUNK_BYTES + 17]] {
            for _ in 0..2 {
                let checksum = put(&directory, &store, &bytes).await;
                assert_eq!(read(&store, &checksum).await.unwrap(), bytes);
                assert!(store.contains(&checksum).await.unwrap());
                assert!(store.find(&checksum).await.unwrap().is_some());
            }
        }
        assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
        store.check().await.unwrap();
    }

    #[tokio::test]
    async fn tarballs_of_older_releases_stay_where_they_are() {
        let (directory, store) = new_store().await;
        let older = put(&directory, &store, b"older").await;
        store.store_flat();
        let newer = put(&directory, &store, b"newer").await;
        assert!(path_of(&directory, &older).exists());
        let name = newer.to_string();
        let flat = format!("tarballs/{}/{name}.crate", &name[..2]);
        assert!(directory.path().join(flat).exists());

        put(&directory, &store, b"older").await;
        let again = Store::disk(directory.path().join("tarballs")).await;
        put(&directory, &again, b"newer").await;
        assert!(!path_of(&directory, &newer).exists(), "stored twice");
        for (checksum, bytes) in [(older, b"older"), (newer, b"newer")] {
            assert_eq!(read(&again, &checksum).await.unwrap(), bytes);
            assert_eq!(again.size(&checksum).await.unwrap(), Some(5));
        }
    }

    #[tokio::test]
    async fn concurrent_uploads_of_the_same_tarball_succeed() {
        let (directory, store) = new_store().await;
        let bytes = vec![9; 2 * CHUNK_BYTES];
        let puts = (0..8).map(|_| put(&directory, &store, &bytes));
        let checksums = futures::future::join_all(puts).await;
        assert_eq!(read(&store, &checksums[0]).await.unwrap(), bytes);
        assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
    }

    #[tokio::test]
    async fn an_unmounted_share_never_means_a_missing_tarball() {
        let (directory, store) = new_store().await;
        let checksum = Checksum::of(b"never");
        let absent = read(&store, &checksum).await;
        assert!(matches!(absent, Err(StoreError::Absent(_))));
        assert!(!store.contains(&checksum).await.unwrap());
        assert!(store.find(&checksum).await.unwrap().is_none());

        fs::remove_dir(directory.path().join("tarballs").join(INCOMING)).unwrap();
        let away = read(&store, &checksum).await;
        assert!(matches!(away, Err(StoreError::Unavailable(_))));
        assert!(store.contains(&checksum).await.is_err());
        assert!(store.find(&checksum).await.is_err());
        assert!(store.claimed_by().await.is_err());
        assert!(store.check().await.is_err());
        let file = upload(&directory, b"never");
        assert!(store.put(&checksum, &file, 5).await.is_err());
    }

    #[tokio::test]
    async fn a_tarball_with_the_wrong_checksum_is_not_stored() {
        let (directory, store) = new_store().await;
        store.claim("tests").await.unwrap();
        let file = upload(&directory, b"honest");
        let honest = Checksum::of(b"honest");
        for source in [Source::from(&file), Bytes::from_static(b"honest").into()] {
            for (checksum, bytes) in [(Checksum::of(b"other"), 6), (honest, 5), (honest, 7)] {
                let refused = store.put(&checksum, source.clone(), bytes).await;
                assert!(matches!(refused, Err(StoreError::Corrupt(_))));
                assert!(!path_of(&directory, &checksum).exists());
            }
        }
        assert_eq!(unfinished(&directory.path().join("tarballs")), 0);
    }

    #[tokio::test]
    async fn a_corrupt_tarball_is_detected_and_can_be_replaced() {
        let (directory, store) = new_store().await;
        let bytes = vec![5; 3 * CHUNK_BYTES];
        let checksum = put(&directory, &store, &bytes).await;
        let path = path_of(&directory, &checksum);
        let mut flipped = bytes.clone();
        flipped[CHUNK_BYTES] = 6;
        let longer = [&bytes[..], b"more"].concat();
        for damaged in [&flipped[..], &bytes[..100], &[], &longer] {
            fs::write(&path, damaged).unwrap();
            let noticed = read(&store, &checksum).await;
            assert!(matches!(noticed, Err(StoreError::Corrupt(_))));
            put(&directory, &store, &bytes).await;
            assert_eq!(read(&store, &checksum).await.unwrap(), bytes);
        }
    }

    #[tokio::test]
    async fn a_store_is_read_only_after_a_failed_fsync() {
        let (directory, store) = new_store().await;
        let checksum = put(&directory, &store, b"before").await;
        let Store::Disk(disk) = &store else {
            panic!("a disk was opened");
        };
        disk.fsync_failed.store(true, Ordering::SeqCst);
        assert_eq!(read(&store, &checksum).await.unwrap(), b"before");
        assert!(store.check().await.is_err());
        let file = upload(&directory, b"before");
        let refused = store.put(&checksum, &file, 6).await;
        assert!(matches!(refused, Err(StoreError::Unavailable(_))));
    }

    #[tokio::test]
    async fn a_share_that_is_mounted_later_can_be_used_without_a_restart() {
        let directory = TempDir::new().unwrap();
        let share = directory.path().join("share");
        let link = directory.path().join("link");
        std::os::unix::fs::symlink(&share, &link).unwrap();
        let store = Store::disk(link.join("tarballs")).await;
        let away = store.claim("tests").await.unwrap_err();
        let cause = away.with_causes();
        assert!(cause.contains("is a link to a directory that"), "{cause}");
        fs::create_dir(share).unwrap();
        put(&directory, &store, b"at last").await;
    }

    #[tokio::test]
    async fn a_store_that_is_not_shared_accepts_no_tarballs() {
        let (directory, store) = new_store().await;
        put(&directory, &store, b"before").await;
        let why = "node 1 uses another store".to_owned();
        assert!(store.note(Trouble::NotShared, Some(why.clone())));
        let refused = store.must_be_shared(Duration::ZERO).await;
        assert!(matches!(refused, Err(StoreError::NotShared(it)) if it == why));
        assert_eq!(store.why_not_writable(), Some(why));
    }

    #[tokio::test]
    async fn uploads_wait_until_the_store_is_compared() {
        let (directory, store) = new_store().await;
        put(&directory, &store, b"before").await;
        store.note(Trouble::NotShared, Some("not compared yet".to_owned()));
        let file = upload(&directory, b"early");
        let checksum = Checksum::of(b"early");
        let mut early = pin!(store.put(&checksum, &file, 5));
        assert!(poll!(early.as_mut()).is_pending());
        store.note(Trouble::NotShared, None);
        early.await.unwrap();
        assert_eq!(store.troubles(), None);
    }

    #[tokio::test]
    async fn a_restore_uses_a_store_that_was_not_compared() {
        let (directory, store) = new_store().await;
        put(&directory, &store, b"before").await;
        store.note(Trouble::NotShared, Some("not compared yet".to_owned()));
        let checksum = put(&directory, &store.for_restore(), b"restored").await;
        assert_eq!(read(&store, &checksum).await.unwrap(), b"restored");
        assert!(store.why_not_writable().is_some());
        assert!(store.free_bytes().await.unwrap() > Some(0));
    }

    #[tokio::test]
    async fn a_failed_write_is_reported_until_one_succeeds() {
        let (directory, store) = new_store().await;
        put(&directory, &store, b"before").await;
        let root = directory.path().join("tarballs");
        let aside = directory.path().join("aside");
        fs::rename(&root, &aside).unwrap();
        let file = upload(&directory, b"after");
        let checksum = Checksum::of(b"after");
        assert!(store.put(&checksum, &file, 5).await.is_err());
        store.retry_write().await;
        let why = store.why_not_writable().unwrap();
        assert!(why.contains("is the volume mounted?"), "{why}");
        fs::rename(&aside, &root).unwrap();
        store.retry_write().await;
        assert_eq!(store.why_not_writable(), None);
    }

    #[tokio::test]
    async fn old_unfinished_uploads_are_removed() {
        let (directory, store) = new_store().await;
        let checksum = put(&directory, &store, b"stored").await;
        drop(store);
        let root = directory.path().join("tarballs");
        let tarball = path_of(&directory, &checksum);
        for place in [root.join(INCOMING), parent(&tarball).to_owned()] {
            let [old, young] = ["old", "young"].map(|it| place.join(format!("{UNFINISHED}{it}")));
            fs::write(&young, b"another node is writing this").unwrap();
            let file = File::create(&old).unwrap();
            let long_ago = std::time::SystemTime::now() - 2 * LEFTOVER_AGE;
            file.set_modified(long_ago).unwrap();
            let again = Store::disk(root.clone()).await;
            put(&directory, &again, b"stored").await;
            assert!(young.exists() && !old.exists());
        }
    }

    #[tokio::test]
    async fn a_store_belongs_to_the_first_cluster() {
        let (directory, store) = new_store().await;
        assert_eq!(store.claimed_by().await.unwrap(), None);
        assert_eq!(store.claim("first").await.unwrap(), "first");
        assert_eq!(store.claim("first").await.unwrap(), "first");
        let root = directory.path().join("tarballs");
        let shared = Store::disk(root.clone()).await;
        assert_eq!(shared.claim("second").await.unwrap(), "first");
        assert_eq!(shared.claimed_by().await.unwrap().as_deref(), Some("first"));

        fs::write(root.join(CLAIM), b"fir").unwrap();
        assert!(shared.claimed_by().await.is_err());
        assert!(shared.claim("second").await.is_err());
    }
}
