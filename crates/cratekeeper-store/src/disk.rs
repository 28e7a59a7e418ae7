//! A store in a directory: prepares it, runs calls on other threads, and detects that it is not mounted or no longer safe for writes.
//! Several nodes may share the directory. A crash leaves only files whose name begins with `.incoming-`.

mod claim;
mod durable;
mod files;
pub(crate) mod objects;
pub(crate) mod reading;
mod volume;

use std::collections::HashSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_base::with_causes;
use parking_lot::Mutex;

use self::volume::Volume;
use crate::claim::REFILL_ADVICE;
use crate::condition::Condition;
use crate::directory_calls::{Calls, READ_WITHIN, WRITE_WITHIN};
use crate::error::{StoreError, StoreResult, at};
use crate::layout::{CLAIM, RECORDS};
use crate::leftovers::{LEFTOVER_AGE, UNFINISHED, remove_leftovers};
use crate::proof::VerifiedFiles;

/// Directory for claims and objects that are still being written. Its existence also shows that this is a store and not an empty mount point.
pub(crate) const INCOMING: &str = "incoming";
/// How long opening the store can take. A directory that does not respond must not delay the start of a node.
const PREPARE_WITHIN: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct Disk {
    root: Arc<Path>,
    /// Set after a failed fsync, and then no fsync is tried again. The kernel may drop the data that it could not write, and report
    /// success for the next fsync.
    pub(crate) fsync_failed: Arc<AtomicBool>,
    /// The file CLUSTER was seen. If it is missing later, the root is an empty mount point.
    pub(crate) claimed: Arc<AtomicBool>,
    pub(crate) condition: Arc<Condition>,
    /// The directory is ready for writes.
    prepared: Arc<AtomicBool>,
    /// Directories whose own names are already synced to disk, and in which a crash has left nothing behind.
    named: Arc<Mutex<HashSet<PathBuf>>>,
    volume: Arc<Volume>,
    pub(crate) proven: VerifiedFiles,
    pub(crate) in_backup: bool,
}

#[derive(Debug, thiserror::Error)]
enum DiskError {
    #[error(
        "an earlier write to {0} could not be synced; this node stores no more tarballs until it restarts"
    )]
    FsyncFailed(PathBuf),
    #[error("{0} is not a blob storage directory; is the volume mounted? {advice}", advice = REFILL_ADVICE)]
    NoStore(PathBuf),
    #[error("{0} is a link to a directory that does not exist; is the volume mounted?")]
    Dangling(PathBuf),
    #[error(
        "{0} names no cluster, because claiming this store was interrupted; if this error persists, remove the file"
    )]
    TornClaim(PathBuf),
}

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
                cause = with_causes(&error),
                "cannot open the tarball store; the next write tries it again"
            );
        }
        disk
    }

    /// Returns a store in a backup. Only a write creates its directory.
    pub(crate) fn in_backup(root: PathBuf) -> Disk {
        Disk { in_backup: true, ..Disk::new(root) }
    }

    fn new(root: PathBuf) -> Disk {
        Disk {
            root: Arc::from(root),
            fsync_failed: Arc::new(AtomicBool::new(false)),
            claimed: Arc::default(),
            condition: Arc::default(),
            prepared: Arc::default(),
            named: Arc::default(),
            volume: Arc::default(),
            proven: VerifiedFiles::default(),
            in_backup: false,
        }
    }

    pub(crate) async fn check(&self) -> StoreResult<()> {
        self.look(Disk::is_writable).await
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

    pub(crate) async fn free_bytes(&self) -> StoreResult<Option<u64>> {
        self.look(|disk| {
            let found =
                rustix::fs::statvfs(&*disk.root).map_err(|error| at(&disk.root)(error.into()))?;
            // Some file systems that are not disks report nothing.
            let is_known = found.f_blocks > 0;
            Ok(is_known.then(|| found.f_bavail.saturating_mul(found.f_frsize)))
        })
        .await
    }

    async fn look<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Disk) -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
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
        work: impl FnOnce(&Disk) -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
        self.write_within(WRITE_WITHIN, work).await
    }

    async fn write_within<T: Send + 'static>(
        &self,
        within: Duration,
        work: impl FnOnce(&Disk) -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
        let disk = self.clone();
        let work = move || {
            disk.prepare()?;
            work(&disk)
        };
        let done = self.calls(&WRITES).run(within, work).await;
        done.map_err(StoreError::unavailable)?
    }

    /// Creates the directory if necessary, and removes what a crash has left behind. Does nothing once that has succeeded.
    fn prepare(&self) -> StoreResult<()> {
        if self.prepared.load(Ordering::Acquire) {
            return Ok(());
        }
        if let Some(link) = dangling_link(&self.root) {
            return Err(StoreError::unavailable(DiskError::Dangling(link)));
        }
        let incoming = self.root.join(INCOMING);
        fs::create_dir_all(&incoming).map_err(at(&incoming))?;
        self.fsync_dir(&self.root)?;
        let records = RECORDS.map(|name| (self.root.join(name), UNFINISHED));
        for (directory, prefix) in [(incoming, "")].into_iter().chain(records) {
            let removed = remove_leftovers(&directory, prefix, LEFTOVER_AGE);
            removed.map_err(|(path, error)| at(&path)(error))?;
        }
        self.prepared.store(true, Ordering::Release);
        Ok(())
    }

    pub(crate) fn is_there(&self) -> StoreResult<()> {
        let has = |name: &str| {
            let mark = self.root.join(name);
            mark.try_exists().map_err(at(&mark))
        };
        let is_new = !self.claimed.load(Ordering::Acquire);
        if has(CLAIM)? || (is_new && has(INCOMING)?) {
            return Ok(());
        }
        let root = self.root.to_path_buf();
        Err(StoreError::unavailable(DiskError::NoStore(root)))
    }

    fn is_writable(&self) -> StoreResult<()> {
        self.is_there()?;
        self.may_write()
    }

    fn may_write(&self) -> StoreResult<()> {
        if self.fsync_failed.load(Ordering::SeqCst) {
            let root = self.root.to_path_buf();
            return Err(StoreError::unavailable(DiskError::FsyncFailed(root)));
        }
        Ok(())
    }

    fn fsync_dir(&self, path: &Path) -> StoreResult<()> {
        self.fsync(&File::open(path).map_err(at(path))?, path)
    }

    fn fsync(&self, file: &File, path: &Path) -> StoreResult<()> {
        file.sync_all().inspect_err(|_| self.remember_failed_fsync()).map_err(at(path))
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
