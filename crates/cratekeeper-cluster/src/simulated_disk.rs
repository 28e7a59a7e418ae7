//! The disk of a simulated node: what it has really synced, and how slow it is.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use parking_lot::Mutex;
use rocksdb::DB;

/// Disks by the path of the Raft log on them. One process is one simulation, so there is one table.
static DISKS: Mutex<BTreeMap<PathBuf, Disk>> = Mutex::new(BTreeMap::new());

/// What hangs, by data directory.
static HANGS: Mutex<BTreeMap<PathBuf, &[DiskWork]>> = Mutex::new(BTreeMap::new());

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskWork {
    Sync,
    Apply,
    Checkpoint,
}

/// State of the disk under one Raft log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Disk {
    /// Bytes of each write-ahead log that a sync has covered.
    pub synced: BTreeMap<PathBuf, u64>,
    /// The last log index that a sync has covered.
    pub synced_index: Option<u64>,
    /// Shortest and longest duration of an fsync.
    pub sync_takes: (Duration, Duration),
}

/// Returns a copy of the state of the disk at `log`. An unknown disk is fast and has synced nothing.
pub fn disk(log: &Path) -> Disk {
    DISKS.lock().get(log).cloned().unwrap_or_default()
}

/// Sets how long each fsync at `log` takes from now on.
pub fn slow_disk(log: &Path, shortest: Duration, longest: Duration) {
    let mut disks = DISKS.lock();
    disks.entry(log.to_owned()).or_default().sync_takes = (shortest, longest);
}

/// Sets how many bytes of each write-ahead log the disk at `log` has already synced. Call this before the log is opened.
pub fn disk_begins_with(log: &Path, synced: BTreeMap<PathBuf, u64>) {
    DISKS.lock().entry(log.to_owned()).or_default().synced = synced;
}

/// Forgets the disk at `log`.
pub fn forget_disk(log: &Path) {
    DISKS.lock().remove(log);
}

/// From now on, exactly this work hangs in a data directory.
pub fn hang_disk(data_dir: &Path, work: &'static [DiskWork]) {
    HANGS.lock().insert(data_dir.to_owned(), work);
}

pub(crate) async fn wait_while_hung(path: &Path, work: DiskWork) {
    let hangs =
        || HANGS.lock().iter().any(|(at, hung)| path.starts_with(at) && hung.contains(&work));
    while hangs() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

pub(crate) fn sync_delay(log: &Path) -> Duration {
    let (shortest, longest) = disk(log).sync_takes;
    let spread = longest.saturating_sub(shortest);
    let mut random = [0];
    let drawn = getrandom::fill(&mut random).is_ok();
    shortest + spread * u32::from(random[0]) / 256 * u32::from(drawn)
}

/// Called when everything written to `db` so far has been synced, up to the log entry `last_index`.
pub(crate) fn note_synced(db: &DB, last_index: Option<u64>) {
    let mut disks = DISKS.lock();
    let disk = disks.entry(db.path().to_owned()).or_default();
    disk.synced_index = last_index;
    if let Ok(logs) = write_ahead_logs(db.path()) {
        disk.synced = logs.into_iter().collect();
    }
}

/// The write-ahead logs of the RocksDB at `path` with their sizes, oldest first.
pub fn write_ahead_logs(path: &Path) -> io::Result<Vec<(PathBuf, u64)>> {
    let mut logs = Vec::new();
    for entry in std::fs::read_dir(path)? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|it| it == "log") {
            logs.push((entry.path(), entry.metadata()?.len()));
        }
    }
    logs.sort();
    Ok(logs)
}
