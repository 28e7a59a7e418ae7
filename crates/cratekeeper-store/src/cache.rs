//! Copies of the files in a bucket, on the disk of a node. The cache is not part of the node's state, and never fails a download.
//!
//! | module | job |
//! |---|---|
//! | `downloads` | chooses between a copy, a fill and the bucket |
//! | `named` | keeps content that is not a file of the store |
//! | `reader` | streams a copy, and continues from the bucket if that fails |
//! | `ranges` | verifies a range of a file without a copy |
//! | `prefetch` | fetches crates before a client needs them |
//! | `fill` | writes a missing copy |
//! | `index` | knows the copies, and which to evict |
//! | `crates` | knows the crates that should have a copy, and their order |
//! | `directory` | names, lists and deletes their files |
//! | `blocks` | the format of a copy |

mod blocks;
mod crates;
mod directory;
mod downloads;
mod fill;
mod index;
mod measures;
mod named;
mod origin;
mod prefetch;
mod ranges;
mod reader;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, SetOnce};
use tokio::task::yield_now;
use tokio::time::Instant;

pub use self::crates::{CrateCounts, WantedCrate};
use self::directory::Directory;
use self::fill::Fill;
use self::index::Index;
use self::measures::Measures;
pub(crate) use self::origin::Presence;
pub(crate) use self::ranges::Scans;
use crate::directory_calls::{Calls, WRITE_WITHIN};

/// Reads and changes have separate threads, so that slow writes do not delay hits.
static READS: Calls = Calls::new();
static WRITES: Calls = Calls::new();
/// Number of listed copies that are added to the index before hits get their turn.
const LOAD_STEP: usize = 1024;
/// How far running fills may exceed a limit that was lowered after their start.
const EXCESS_BYTES_MAX: u64 = 64 << 20;
/// How long downloads use the bucket after the disk has not answered. Otherwise, each would wait for the disk first.
const STALL_PAUSE: Duration = Duration::from_secs(60);

/// The disk cache of a store in a bucket.
#[derive(Debug, Clone)]
pub struct DiskCache(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    directory: Directory,
    state: Mutex<State>,
    /// Set when the index has the copies of earlier processes.
    loaded: SetOnce<()>,
    /// Wakes the task that prefetches.
    crates_changed: Notify,
    measures: Measures,
}

#[derive(Debug)]
struct State {
    index: Index,
    fills: BTreeMap<Checksum, Fill>,
    /// When fills may start again after a failed write. `None` if a later one has succeeded.
    paused_until: Option<Instant>,
    /// When a read has last timed out.
    stalled_at: Option<Instant>,
}

impl State {
    fn is_stalled(&self) -> bool {
        self.stalled_at.is_some_and(|at| at.elapsed() < STALL_PAUSE)
    }
}

impl DiskCache {
    /// Opens the cache in `directory`. The copies that are already there are listed in the background, and then reduced to the limit.
    pub fn open(directory: PathBuf, limit_bytes: u64) -> DiskCache {
        let cache = DiskCache(Arc::new(Shared {
            directory: Directory::new(directory),
            state: Mutex::new(State {
                index: Index::new(limit_bytes),
                fills: BTreeMap::new(),
                paused_until: None,
                stalled_at: None,
            }),
            loaded: SetOnce::new(),
            crates_changed: Notify::new(),
            measures: Measures::prepare(limit_bytes),
        }));
        tokio::spawn(cache.clone().load());
        cache
    }

    /// Returns the directory, which may not exist yet. The cache leaves files of others in it alone.
    pub fn directory(&self) -> &Path {
        self.0.directory.root()
    }

    /// Waits until the copies of earlier processes are known.
    pub async fn loaded(&self) {
        self.0.loaded.wait().await;
    }

    /// Returns the space of all copies, including that reserved for unfinished ones.
    pub fn used_bytes(&self) -> u64 {
        self.0.state.lock().index.used_bytes()
    }

    /// Returns the space that the volume reports as used: without what unfinished copies have yet to write.
    pub fn written_bytes(&self) -> u64 {
        let state = self.0.state.lock();
        let fills = state.fills.values();
        let unfinished: u64 = fills.map(|fill| fill.progress.borrow().ready_bytes).sum();
        state.index.complete_bytes() + unfinished
    }

    /// Changes the limit, and evicts what exceeds it.
    pub fn set_limit(&self, limit_bytes: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.measures.limit_bytes.set(limit_bytes as f64);
            self.change(|state| state.index.set_limit(limit_bytes));
            self.trim().await;

            let state = self.0.state.lock();
            if state.index.used_bytes() > limit_bytes.saturating_add(EXCESS_BYTES_MAX) {
                state.fills.values().for_each(Fill::ask_to_stop);
            }
        })
    }

    /// Returns the checksums of all copies, including unfinished ones.
    pub fn checksums(&self) -> BoxFuture<'_, Vec<Checksum>> {
        Box::pin(async move {
            self.loaded().await;
            let state = self.0.state.lock();
            let all = state.index.checksums().chain(state.fills.keys());
            all.copied().collect()
        })
    }

    /// Deletes these copies, including unfinished ones. Downloads that have begun continue.
    pub fn remove(&self, checksums: Vec<Checksum>) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            self.loaded().await;
            for checksum in &checksums {
                let running = self.0.state.lock().fills.get(checksum).cloned();
                if let Some(fill) = running {
                    fill.stop().await;
                }
                self.change(|state| state.index.remove(checksum));
            }
            self.delete(checksums).await
        })
    }

    async fn load(self) {
        let cache = self.clone();
        let listed = spawn_blocking(move || cache.0.directory.list()).await;
        for copies in listed.unwrap_or_default().chunks(LOAD_STEP) {
            self.change(|state| {
                for (checksum, entry) in copies {
                    state.index.insert_oldest(*checksum, *entry);
                }
            });
            yield_now().await;
        }

        self.trim().await;
        self.0.loaded.set(()).ok();
    }

    async fn trim(&self) {
        let victims = self.change(|state| state.index.evict());
        if let Err(error) = self.delete_evicted(victims).await {
            self.note_failed_write(&error);
        }
    }

    async fn delete_evicted(&self, victims: Vec<Checksum>) -> io::Result<()> {
        self.0.measures.evictions.increment(victims.len() as u64);
        self.delete(victims).await
    }

    async fn delete(&self, checksums: Vec<Checksum>) -> io::Result<()> {
        if checksums.is_empty() {
            return Ok(());
        }
        let cache = self.clone();
        let delete = move || cache.0.directory.delete(&checksums);
        WRITES.run(WRITE_WITHIN, delete).await?
    }

    /// Changes the state, and reports the space that is used afterwards.
    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.0.state.lock();
        let result = change(&mut state);
        let used_bytes = state.index.used_bytes();
        self.0.measures.used_bytes.set(used_bytes as f64);
        result
    }

    /// Pauses hits and fills.
    fn note_stall(&self) {
        let mut state = self.0.state.lock();
        if state.is_stalled() {
            return;
        }
        state.stalled_at = Some(Instant::now());
        drop(state);

        let directory = self.directory().display();
        tracing::warn!(%directory, "the disk cache does not respond; downloads use the bucket for a minute");
    }

    /// Pauses fills. Only the first of several failures is logged.
    fn note_failed_write(&self, error: &io::Error) {
        self.0.measures.write_failures.increment(1);
        let pause = if error.kind() == io::ErrorKind::TimedOut { STALL_PAUSE } else { fill::PAUSE };
        let earlier = self.0.state.lock().paused_until.replace(Instant::now() + pause);
        if earlier.is_none() {
            let directory = self.directory().display();
            tracing::warn!(%directory, %error, "cannot write to the disk cache; downloads of files without a copy use the bucket");
        }
    }
}
