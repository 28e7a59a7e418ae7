//! Finds the versions that lack documentation, and decides which one the worker builds next.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use cratekeeper_api::{Crate, ListedVersion, SearchResults};
use cratekeeper_base::now_ms;
use cratekeeper_domain::limits::DAY_MS;
use tokio::time::{Instant, sleep};

use super::queue::{NewestChange, Queue};
use crate::client::{Api, Retry, if_found};
use crate::docs::CrateVersion;

/// Older versions are only documented if they are the newest one of their crate.
const NEW_WITHIN_MS: u64 = 7 * DAY_MS;
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often the worker scans all crates. The search sorts by the date of versions, so imported ones can be on any page.
const FULL_SCAN_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// Pause after the versions of a crate could not be read.
const REVISIT_AFTER_MS: u64 = 30 * 1000;
/// How often new versions can interrupt the build of an older one. In a busy registry, a long build would otherwise never finish.
const POSTPONEMENTS_MAX: u8 = 3;
/// The search returns no more.
const CRATES_MAX: usize = 10_000;
const CRATES_PER_PAGE: usize = 100;

pub(super) struct Schedule<'a> {
    api: &'a Api,
    queue: Queue,
    jobs: BTreeMap<CrateVersion, Job>,
    started_ms: u64,
    /// Changes before this time are in the queue, or done.
    since_ms: u64,
    newest_change: NewestChange,
    asked_for_changes: Option<Instant>,
    last_full_scan: Instant,
}

struct Job {
    published_ms: u64,
    /// True until the first attempt, if the version was published while the worker ran. All other jobs are the backlog.
    is_urgent: bool,
    postponements: u8,
    /// `None` after an attempt that needs no repetition, until the crate changes.
    due_ms: Option<u64>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(api: &'a Api) -> Self {
        Schedule {
            api,
            queue: Queue::default(),
            jobs: BTreeMap::new(),
            started_ms: now_ms(),
            since_ms: 0,
            newest_change: NewestChange::default(),
            asked_for_changes: None,
            last_full_scan: Instant::now(),
        }
    }

    /// Returns the version to build next, and whether an urgent one may interrupt it.
    pub(super) fn next(&self) -> Option<(CrateVersion, bool)> {
        let now_ms = now_ms();
        let due = self.jobs.iter().filter(|(_, job)| job.due_ms.is_some_and(|ms| ms <= now_ms));
        let (published, job) = due
            .max_by_key(|(_, job)| (job.is_urgent, Reverse(job.postponements), job.published_ms))?;
        Some((published.clone(), !job.is_urgent && job.postponements < POSTPONEMENTS_MAX))
    }

    /// Moves an interrupted build to the end of the backlog, so that it does not block shorter ones.
    pub(super) fn postpone(&mut self, published: &CrateVersion) {
        if let Some(job) = self.jobs.get_mut(published) {
            job.postponements += 1;
        }
    }

    /// Records an attempt, and when to repeat it.
    pub(super) fn finish(&mut self, published: &CrateVersion, again_ms: Option<u64>) {
        if let Some(job) = self.jobs.get_mut(published) {
            job.is_urgent = false;
            job.due_ms = again_ms;
        }
    }

    pub(super) async fn wait_for_urgent(&mut self) {
        while !self.jobs.values().any(|job| job.is_urgent) {
            sleep(POLL_INTERVAL).await;
            // The running build needs no registry. A lasting error is reported after it.
            let _ = self.refresh().await;
        }
    }

    /// Looks at the crates that have changed last. With thousands of crates, the first build does not wait for all of them.
    pub(super) async fn refresh(&mut self) -> anyhow::Result<()> {
        if self.asked_for_changes.is_none_or(|asked| asked.elapsed() >= POLL_INTERVAL) {
            self.asked_for_changes = Some(Instant::now());
            self.find_changes().await?;
        }

        let deadline = Instant::now() + POLL_INTERVAL;
        while Instant::now() < deadline
            && let Some(name) = self.queue.next(now_ms())
        {
            let visited = self.visit(&name).await;
            // After an error, other crates are next. The reason can be this one.
            let again_ms = visited.is_err().then(|| now_ms() + REVISIT_AFTER_MS);
            self.queue.postpone(&name, again_ms, now_ms());
            visited?;
        }
        Ok(())
    }

    async fn find_changes(&mut self) -> anyhow::Result<()> {
        if self.last_full_scan.elapsed() >= FULL_SCAN_INTERVAL {
            self.last_full_scan = Instant::now();
            self.since_ms = 0;
        }

        let searched_ms = now_ms();
        for (name, changed_ms) in self.changed().await? {
            self.newest_change.update(changed_ms, now_ms());
            self.queue.add(name, changed_ms);
        }
        self.since_ms = self.newest_change.complete_before(searched_ms);
        Ok(())
    }

    /// Returns the names of crates, and when they have changed. Stops after the first page with an old change.
    async fn changed(&self) -> anyhow::Result<Vec<(String, u64)>> {
        let mut changed = Vec::new();
        for page in 1..=CRATES_MAX / CRATES_PER_PAGE {
            let found: SearchResults = self
                .api
                .get(&["crates"])
                .query("sort", "recent-updates")
                .query("per_page", CRATES_PER_PAGE)
                .query("page", page)
                .retry(Retry::FAULTS)
                .json()
                .await?;
            let mut is_last = found.crates.len() < CRATES_PER_PAGE;
            for krate in found.crates {
                let changed_ms = krate.updated_at.ms();
                is_last |= changed_ms < self.since_ms;
                changed.push((krate.name, changed_ms));
            }
            if is_last {
                break;
            }
        }
        Ok(changed)
    }

    /// Updates the jobs of a crate.
    async fn visit(&mut self, name: &str) -> anyhow::Result<()> {
        let answer = self.api.get(&["crates", name]).retry(Retry::FAULTS).json::<Crate>().await;
        // An administrator can limit who may read it at any time.
        let Some(krate) = if_found(answer)? else {
            return Ok(());
        };

        for version in &krate.versions {
            let summary = &version.summary;
            let published =
                CrateVersion { krate: summary.krate.clone(), version: summary.version.clone() };
            let published_ms = summary.published_at.ms();
            let is_newest = krate.max_version.as_ref() == Some(&summary.version);
            if needs_docs(version) && (is_newest || now_ms() < published_ms + NEW_WITHIN_MS) {
                let is_urgent = published_ms >= self.started_ms;
                let job = Job { published_ms, is_urgent, postponements: 0, due_ms: None };
                self.jobs.entry(published).or_insert(job).due_ms.get_or_insert(0);
            } else {
                self.jobs.remove(&published);
            }
        }
        Ok(())
    }
}

pub(super) fn needs_docs(version: &ListedVersion) -> bool {
    version.docs.is_none() && !version.summary.yanked && !version.summary.removed
}
