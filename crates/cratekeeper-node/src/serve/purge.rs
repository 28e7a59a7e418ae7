//! Purges the bytes of removed packages from the caches of this node. It follows the history, so a node that was down misses nothing.

mod position;
mod removed_files;

use std::collections::HashSet;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use cratekeeper_domain::Checksum;
use cratekeeper_services::app::App;
use cratekeeper_web::PageState;
use tokio::time::{Instant, sleep};

use self::position::Position;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// A request can find a file just before its removal, and read it just after the purge. So each file is purged again after this time, or twice
/// this time.
const REPEAT_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// Number of events after which their files are purged, so that a corrupt event does not keep those of earlier ones.
const STEP_EVENTS: u64 = 500;
/// A node that lacks more events empties its caches, instead of reading them all.
const BACKLOG_EVENTS_MAX: u64 = 1_000_000;

struct Purger {
    app: Arc<App>,
    pages: Arc<PageState>,
    history: String,
    /// After a failure, the position stays where it is, so that the next start tries again.
    has_failed: bool,
    /// What was purged since the last repetition, and in the interval before.
    current: Period,
    previous: Period,
}

#[derive(Default)]
struct Period {
    files: HashSet<Checksum>,
    /// Sequence of its last event.
    sequence: u64,
}

/// Never returns. `at_start` is the sequence before the node has served requests.
pub(super) async fn follow(pages: Arc<PageState>, at_start: u64) {
    let mut purger = Purger::resume(pages, at_start).await;
    let mut repeated_at = Instant::now();
    loop {
        if let Err(fault) = purger.catch_up().await {
            let error = with_causes(&*fault);
            tracing::warn!(error, "cannot purge removed packages from the caches");
            sleep(RETRY_INTERVAL).await;
        }
        if repeated_at.elapsed() >= REPEAT_INTERVAL {
            purger.repeat().await;
            repeated_at = Instant::now();
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl Purger {
    /// Continues where the last process has stopped. Only the disk cache can have files from before the start.
    async fn resume(pages: Arc<PageState>, at_start: u64) -> Purger {
        let app = Arc::clone(&pages.app);
        let history = loop {
            match app.cluster.history() {
                Ok(head) if !head.history.is_empty() => break head.history,
                // The node has not joined a cluster yet.
                _ => sleep(POLL_INTERVAL).await,
            }
        };
        let mut purger = Purger {
            app,
            pages,
            history,
            has_failed: false,
            current: Period::default(),
            previous: Period::default(),
        };

        let mut sequence = at_start;
        if let Some(cache) = purger.app.cached_store.disk_cache().cloned() {
            match Position::read(&cache).await {
                Some(known) if known.history == purger.history => {
                    sequence = known.sequence.min(at_start);
                }
                // A restored registry can lack packages that no event has removed.
                Some(_) => purger.clear().await,
                None => sequence = 0,
            }
        }
        (purger.current.sequence, purger.previous.sequence) = (sequence, sequence);
        purger.save().await;
        purger
    }

    async fn catch_up(&mut self) -> anyhow::Result<()> {
        let newest = *self.app.cluster.sequence().borrow();
        if newest.saturating_sub(self.current.sequence) > BACKLOG_EVENTS_MAX {
            self.clear().await;
            self.current.sequence = newest;
        }

        while self.current.sequence < newest {
            let (cluster, after) = (self.app.cluster.clone(), self.current.sequence);
            let reading =
                spawn_blocking(move || removed_files::after(&cluster, after, STEP_EVENTS));
            let Some((sequence, files)) = reading.await?? else {
                break;
            };
            self.purge(&files).await;
            self.current.files.extend(files);
            self.current.sequence = sequence;
        }
        Ok(())
    }

    /// Purges the files of the previous period again. Only then does a restart skip its events.
    async fn repeat(&mut self) {
        let files = mem::take(&mut self.previous.files);
        self.purge(&files).await;
        self.save().await;
        self.previous =
            Period { files: mem::take(&mut self.current.files), sequence: self.current.sequence };
    }

    async fn save(&self) {
        if let Some(cache) = self.app.cached_store.disk_cache().filter(|_| !self.has_failed) {
            let position =
                Position { history: self.history.clone(), sequence: self.previous.sequence };
            position.write(cache).await;
        }
    }

    async fn purge(&mut self, files: &HashSet<Checksum>) {
        for checksum in files {
            self.pages.forget_file(checksum);
            self.app.cached_store.forget_popular(checksum);
        }
        self.remove_copies(files.iter().copied().collect()).await;
    }

    async fn clear(&mut self) {
        self.pages.forget_files();
        self.app.cached_store.forget_all_popular();
        if let Some(cache) = self.app.cached_store.disk_cache() {
            let all = cache.checksums().await;
            self.remove_copies(all).await;
        }
    }

    async fn remove_copies(&mut self, files: Vec<Checksum>) {
        if let Some(cache) = self.app.cached_store.disk_cache().filter(|_| !files.is_empty())
            && let Err(error) = cache.remove(files).await
        {
            let directory = cache.directory().display();
            tracing::warn!(%error, %directory, "cannot delete removed packages from the disk cache; repair or delete its directory");
            self.has_failed = true;
        }
    }
}
