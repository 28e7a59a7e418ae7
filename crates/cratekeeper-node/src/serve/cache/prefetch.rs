//! Chooses the crates that the disk cache should have: private versions, and the mirrored ones that were downloaded or imported. It lists
//! them after a start, and then follows the events.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, StreamId, UpstreamEvent, UseEvent, start_of_day,
};
use cratekeeper_downloads::LastUses;
use cratekeeper_services::app::App;
use cratekeeper_store::{CrateCounts, DiskCache, WantedCrate};
use metrics::gauge;
use tokio::time::{Instant, sleep, timeout_at};

/// Half of the copies that a cache can have.
const CRATES_MAX: usize = 500_000;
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
    /// Pins the crates that the last process has cached. Needs neither the bucket nor other nodes.
    pub(super) async fn resume(app: Arc<App>, cache: DiskCache) -> Prefetcher {
        let mut prefetcher = Prefetcher { app, cache, sequence: 0, listed_at: None };
        if let Err(error) = prefetcher.list().await {
            log_failure(&error);
        }
        prefetcher.cache.set_awaits_crates(false);
        prefetcher
    }

    /// Never returns.
    pub(super) async fn run(mut self) {
        let app = Arc::clone(&self.app);
        while app.cluster.must_have_caught_up().is_err() {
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
        tokio::join!(app.store.keep_prefetching(&report), self.follow());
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
        let is_complete = matches!(self.app.cluster.knows_usage(), Ok(true));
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
        self.apply(changes, newest).await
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

#[derive(Default)]
struct Changes {
    wanted: Vec<WantedCrate>,
    removed: Vec<Checksum>,
    /// Number of crates beyond [`CRATES_MAX`].
    omitted: usize,
}

impl Changes {
    /// Lists all crates. Those of `earlier` that are not among them are removed.
    fn of_state(app: &App, uses: &LastUses, earlier: Vec<Checksum>) -> Result<Changes, ReadError> {
        let mut changes = Changes { removed: earlier, ..Changes::default() };
        app.cluster.visit_versions(&mut |name, version| {
            let used = uses.recorded(&name.id(), &version.version.to_string());
            let used_ms = version.published_at_ms.max(used.map_or(0, start_of_day));
            changes.add(WantedCrate { checksum: version.checksum, used_ms, is_mirrored: false });
        })?;
        for tarball in app.cluster.mirrored_tarballs()? {
            if app.mirrors.get(tarball.upstream.as_str()).is_some() {
                let used_ms = start_of_day(tarball.day);
                changes.add(WantedCrate { checksum: tarball.checksum, used_ms, is_mirrored: true });
            }
        }
        changes.keep_newest();

        let mut listed: Vec<Checksum> = changes.wanted.iter().map(|it| it.checksum).collect();
        listed.sort_unstable();
        changes.removed.retain(|checksum| listed.binary_search(checksum).is_err());
        Ok(changes)
    }

    fn of_events(app: &App, after: u64, until: u64) -> Result<Changes, ReadError> {
        let mut changes = Changes::default();
        for read in app.cluster.events_in(after, until) {
            let recorded = read?;
            match (&recorded.stream, &recorded.event) {
                (
                    _,
                    Event::Crate(CrateEvent::VersionPublished {
                        checksum, published_at_ms, ..
                    }),
                ) => {
                    let used_ms = published_at_ms.unwrap_or(recorded.time_ms);
                    changes.add(WantedCrate { checksum: *checksum, used_ms, is_mirrored: false });
                }
                (
                    StreamId::Crate(name),
                    Event::Crate(CrateEvent::VersionRemoved { version, .. }),
                ) => {
                    let found = app.cluster.version(name, version)?;
                    changes.removed.extend(found.map(|(summary, _)| summary.checksum));
                }
                (StreamId::Use(krate, _), Event::Use(UseEvent::VersionUsed { checksum, .. }))
                | (
                    StreamId::Upstream(krate),
                    Event::Upstream(UpstreamEvent::LicenseRead { checksum, .. }),
                ) if app.mirrors.get(krate.upstream().as_str()).is_some() => {
                    let used_ms = recorded.time_ms;
                    changes.add(WantedCrate { checksum: *checksum, used_ms, is_mirrored: true });
                }
                _ => {}
            }
        }
        Ok(changes)
    }

    fn add(&mut self, krate: WantedCrate) {
        self.wanted.push(krate);
        if self.wanted.len() == 2 * CRATES_MAX {
            self.keep_newest();
        }
    }

    fn keep_newest(&mut self) {
        self.wanted.sort_unstable_by_key(|krate| Reverse((krate.used_ms, krate.checksum)));
        self.omitted += self.wanted.len().saturating_sub(CRATES_MAX);
        self.wanted.truncate(CRATES_MAX);
    }
}
