//! Chooses the crates that the disk cache should have: private versions, and the mirrored ones that were downloaded or imported. It lists
//! them after a start, and then follows the events.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, PolicyEvent, StreamId, UpstreamEvent, UpstreamName, UseEvent,
    day_of, start_of_day,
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
/// How often the task checks whether the mirrors have grown, and whether the share of crates is full.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// In a full share, a mirrored version that was downloaded within this many days counts as used on the first of them.
const RECENT_DAYS: u32 = 7;
const RANKING_INTERVAL: Duration = Duration::from_secs(6 * 60 * 60);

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
        tokio::join!(
            app.store.keep_prefetching(&report),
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
        if changes.ends_import { self.list().await } else { self.apply(changes, newest).await }
    }

    async fn apply(&mut self, changes: Changes, sequence: u64) -> anyhow::Result<()> {
        self.sequence = sequence;
        self.cache.want_crates(&changes.wanted).await;
        Ok(self.cache.forget_crates(changes.removed).await?)
    }
}

/// A mirror that was full can store a tarball long after its events. Only its size shows that.
async fn watch_mirrors(app: &App, cache: &DiskCache) {
    let mut known_bytes = mirrored_bytes(app);
    loop {
        sleep(POLL_INTERVAL).await;
        let (bytes, unstored) = (mirrored_bytes(app), cache.crate_counts().unstored);
        if bytes != known_bytes && unstored > 0 {
            known_bytes = bytes;
            cache.retry_unstored_crates();
            // That makes one request a second on average.
            sleep(Duration::from_secs(unstored as u64)).await;
        }
    }
}

fn mirrored_bytes(app: &App) -> u64 {
    app.mirrors.all().map(|mirror| mirror.space().stored_bytes).fold(0, u64::saturating_add)
}

/// The state has only the first use of a mirrored version, so a full share would lack old versions that every build needs.
/// The later uses are in the bucket, for which new events must not wait.
async fn keep_ranking(app: &App, cache: &DiskCache) {
    let upstreams: Vec<UpstreamName> = app.mirrors.all().map(|it| it.name.clone()).collect();
    loop {
        while !cache.is_full_of_crates() {
            sleep(POLL_INTERVAL).await;
        }
        for upstream in &upstreams {
            match recently_used(app, upstream.clone()).await {
                Ok(crates) => cache.want_crates(&crates).await,
                Err(error) => log_failure(&error),
            }
        }
        sleep(RANKING_INTERVAL).await;
    }
}

async fn recently_used(app: &App, upstream: UpstreamName) -> anyhow::Result<Vec<WantedCrate>> {
    let downloaded = app.downloaded_by.downloaded(&upstream, RECENT_DAYS).await;
    let used_ms = start_of_day(day_of(app.cluster.time_ms()).saturating_sub(RECENT_DAYS));
    let cluster = app.cluster.clone();
    let reading = spawn_blocking(move || {
        let mut crates = Vec::new();
        cluster.visit_licensed_versions(&upstream, &mut |krate, known| {
            if downloaded.contains(krate, &known.line.version.to_string()) {
                crates.push(WantedCrate {
                    checksum: known.line.checksum,
                    used_ms,
                    is_mirrored: true,
                });
            }
        })?;
        anyhow::Ok(crates)
    });
    reading.await?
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
    /// Whether a bundle was imported. No event names all of its tarballs.
    ends_import: bool,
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

        // A bundle can bring licenses within an index file, and those tarballs are not in that list.
        let has_bundles = app.cluster.has_imported_bundles()?;
        for mirror in app.mirrors.all().filter(|mirror| has_bundles || mirror.is_offline()) {
            app.cluster.visit_licensed_versions(&mirror.name, &mut |_, known| {
                let (checksum, used_ms) = (known.line.checksum, known.published_ms.unwrap_or(0));
                changes.add(WantedCrate { checksum, used_ms, is_mirrored: true });
            })?;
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
                (_, Event::Policy(PolicyEvent::BundleImported { .. })) => {
                    changes.ends_import = true
                }
                _ => {}
            }
        }

        // A mirror can have the same tarball as a removed version.
        if !changes.removed.is_empty() {
            let mirrored = app.cluster.mirrored_tarballs()?;
            changes.removed.retain(|checksum| mirrored.iter().all(|it| it.checksum != *checksum));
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
        self.wanted.sort_unstable_by_key(|krate| {
            (krate.checksum, krate.is_mirrored, Reverse(krate.used_ms))
        });
        self.wanted.dedup_by_key(|krate| krate.checksum);
        self.wanted.sort_unstable_by_key(|krate| Reverse((krate.used_ms, krate.checksum)));
        self.omitted += self.wanted.len().saturating_sub(CRATES_MAX);
        self.wanted.truncate(CRATES_MAX);
    }
}
