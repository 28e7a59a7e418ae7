//! Chooses the crates that the disk cache should have: private versions, and the mirrored ones that were downloaded or imported. It lists
//! them after a start, and then follows the events.

mod changes;
mod mirrors;

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use cratekeeper_services::app::App;
use cratekeeper_store::{CrateCounts, DiskCache};
use metrics::gauge;
use tokio::time::{Instant, sleep, timeout_at};

use self::changes::{CRATES_MAX, Changes};
use self::mirrors::{keep_ranking, watch_mirrors};

/// Time in which new events are collected.
const BATCH_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// A node that lacks more events lists the crates instead.
const BACKLOG_EVENTS_MAX: u64 = 10_000;
/// The first reviews come early, because a node learns the last uses some time after its start.
const FIRST_REVIEW: Duration = Duration::from_secs(10);
const REVIEW_INTERVAL: Duration = Duration::from_secs(60 * 60);

pub(super) struct Prefetcher {
    app: Arc<App>,
    cache: DiskCache,
    /// Sequence of the last event that is handled.
    sequence: u64,
    /// Sequence at the last listing. `None` if that may have been incomplete.
    listed_at: Option<u64>,
}

impl Prefetcher {
    pub(super) fn new(app: Arc<App>, cache: DiskCache) -> Prefetcher {
        Prefetcher { app, cache, sequence: 0, listed_at: None }
    }

    /// Never returns.
    pub(super) async fn run(mut self) {
        // This pins the crates of the last process, and needs neither the bucket nor other nodes.
        if let Err(error) = self.list().await {
            log_failure(&error);
        }
        self.cache.set_awaits_crates(false);

        let (app, cache) = (Arc::clone(&self.app), self.cache.clone());
        while !app.cluster.read().has_complete_lists() {
            sleep(BATCH_INTERVAL).await;
        }
        while let Err(error) = self.list().await {
            log_failure(&error);
            sleep(RETRY_INTERVAL).await;
        }

        let cached = gauge!("cratekeeper_prefetch_cached_crates");
        let missing = gauge!("cratekeeper_prefetch_missing_crates");
        let report = |counts: CrateCounts| {
            cached.set(counts.cached as f64);
            missing.set(counts.missing as f64);
            app.cluster.report_cached_crates(counts.cached as u64, counts.missing as u64);
        };
        tokio::join!(
            app.cached_store.keep_prefetching(&report),
            self.follow(),
            watch_mirrors(&app, &cache),
            Box::pin(keep_ranking(&app, &cache))
        );
    }

    async fn follow(&mut self) {
        let mut changes = self.app.cluster.sequence();
        changes.mark_changed();
        let (mut interval, mut review_at) = (FIRST_REVIEW, Instant::now() + FIRST_REVIEW);
        loop {
            let _in_time = timeout_at(review_at, changes.changed()).await;
            let newest = *changes.borrow_and_update();
            let mut must_list = newest.saturating_sub(self.sequence) > BACKLOG_EVENTS_MAX;
            if review_at <= Instant::now() {
                must_list |= self.needs_review(interval < REVIEW_INTERVAL);
                interval = REVIEW_INTERVAL.min(6 * interval);
                review_at = Instant::now() + interval;
            }

            let result = if must_list { self.list().await } else { self.catch_up(newest).await };
            if let Err(error) = result {
                log_failure(&error);
                self.listed_at = None;
                changes.mark_changed();
                sleep(RETRY_INTERVAL).await;
            }
            sleep(BATCH_INTERVAL).await;
        }
    }

    /// No event reports a download on another node, or a tarball that a mirror has stored late. A new listing finds both.
    fn needs_review(&self, is_early: bool) -> bool {
        let CrateCounts { cached, missing, unstored } = self.cache.crate_counts();
        match self.listed_at {
            None => true,
            Some(_) if is_early => missing > 0,
            Some(listed) => {
                listed < self.sequence && (missing + unstored > 0 || cached > CRATES_MAX)
            }
        }
    }

    async fn list(&mut self) -> anyhow::Result<()> {
        let sequence = *self.app.cluster.sequence().borrow();
        let is_complete = matches!(self.app.cluster.read().knows_usage(), Ok(true));
        let uses = self.app.downloads.last_uses(&self.app.cluster).await;
        let (app, earlier) = (Arc::clone(&self.app), self.cache.wanted_crates());
        let changes = spawn_blocking(move || Changes::of_state(&app, &uses, earlier)).await??;

        self.cache.set_omitted_crates(changes.omitted);
        self.listed_at = is_complete.then_some(sequence);
        self.apply(changes, sequence).await
    }

    async fn catch_up(&mut self, newest: u64) -> anyhow::Result<()> {
        let (app, after) = (Arc::clone(&self.app), self.sequence);
        if newest <= after {
            return Ok(());
        }
        let changes = spawn_blocking(move || Changes::of_events(&app, after, newest)).await??;
        if changes.ends_import { self.list().await } else { self.apply(changes, newest).await }
    }

    async fn apply(&mut self, changes: Changes, sequence: u64) -> anyhow::Result<()> {
        self.sequence = sequence;
        self.cache.want_crates(&changes.wanted).await;
        Ok(self.cache.forget_crates(changes.removed).await?)
    }
}

fn log_failure(fault: &anyhow::Error) {
    let error = with_causes(&**fault);
    tracing::warn!(error, "cannot update the crates of the disk cache; trying again soon");
}
