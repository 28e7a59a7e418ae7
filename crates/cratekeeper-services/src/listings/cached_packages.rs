//! The packages that clients have downloaded through the mirrors, with their sizes and last uses. A node collects them when the first client asks,
//! keeps them in memory, and from then on reads only what has changed. A package needs about 450 bytes.

mod history;
mod index;
mod records;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cratekeeper_base::{patience, with_causes};
pub use index::{Index, MirroredId};
use parking_lot::{RwLock, RwLockReadGuard};
use records::RecordReader;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::app::App;

/// Maximum times for which a client waits for the history, and for the store. It then gets what is known so far.
const HISTORY_WAIT_MAX: Duration = Duration::from_secs(2);
const STORE_WAIT_MAX: Duration = Duration::from_millis(300);

#[derive(Default)]
pub struct CachedPackages {
    index: RwLock<Index>,
    is_collected: AtomicBool,
    /// The index includes all events up to this one.
    sequence: Arc<Mutex<Option<u64>>>,
    reader: Arc<Mutex<RecordReader>>,
}

impl CachedPackages {
    /// Returns the packages as of the last update. This can block for a moment.
    pub fn index(&self) -> RwLockReadGuard<'_, Index> {
        self.index.read()
    }

    /// Returns whether the first update has finished. Until then, the index is empty.
    pub fn is_collected(&self) -> bool {
        self.is_collected.load(Ordering::Acquire)
    }
}

/// Adds what has changed. Returns false if that fails, or takes too long. It then continues without the caller.
/// A caller that needs no sizes only starts to read the store.
pub async fn update(app: &Arc<App>, needs_sizes: bool) -> bool {
    let limit = if needs_sizes { STORE_WAIT_MAX } else { Duration::ZERO };
    update_names(app).await && timeout(patience(limit), read_store(app)).await == Ok(true)
}

/// Like [`update`], without sizes and last uses.
pub async fn update_names(app: &Arc<App>) -> bool {
    timeout(patience(HISTORY_WAIT_MAX), read_history(app)).await == Ok(true)
}

async fn read_history(app: &Arc<App>) -> bool {
    let mut sequence = Arc::clone(&app.listings.cached_packages.sequence).lock_owned().await;
    let shared = Arc::clone(app);
    detached(async move {
        *sequence = Some(history::read(&shared, *sequence).await?);
        shared.listings.cached_packages.is_collected.store(true, Ordering::Release);
        Ok(true)
    })
    .await
}

async fn read_store(app: &Arc<App>) -> bool {
    let mut reader = Arc::clone(&app.listings.cached_packages.reader).lock_owned().await;
    let shared = Arc::clone(app);
    detached(async move {
        reader.refresh(&shared).await?;
        // A new crate should have its size immediately.
        let recent_ms = 2 * records::INTERVAL.as_secs() * 1000;
        records::measure(&shared, shared.cluster.time_ms().saturating_sub(recent_ms)).await?;
        Ok(reader.has_succeeded)
    })
    .await
}

/// Runs work that continues if its caller stops waiting. A failure counts as false.
async fn detached(work: impl Future<Output = anyhow::Result<bool>> + Send + 'static) -> bool {
    let task = tokio::spawn(async move {
        work.await.unwrap_or_else(|fault| {
            let error = with_causes(&*fault);
            tracing::warn!(error, "cannot update the list of cached packages");
            false
        })
    });
    task.await.unwrap_or(false)
}
