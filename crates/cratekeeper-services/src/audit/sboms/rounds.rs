//! Keeps the index and the survey current. It starts with the first list, the first crate that advisories can concern, or the first request.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_base::{on_own_thread, with_causes};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, SbomObject, Visibility};
use cratekeeper_downloads::UnknownUses;
use cratekeeper_formats::sbom::Sbom;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use tokio::task::{JoinError, yield_now};
use tokio::time::{Instant, timeout};

use super::SMALL_RELEASES_MAX;
use super::crate_reader::CrateReader;
use super::index::ListKey;
use super::survey::{Comparisons, Survey};
use super::usage::{Usage, UsedPackage};
use super::watch::Watch;
use crate::app::App;
use crate::audit::sboms::workers::Workers;
use crate::releases::in_use::releases_in_use;
use crate::releases::platforms::platforms;

const TICK: Duration = Duration::from_secs(1);
/// Time until unreadable lists are read again, and until releases in use are looked for without a request.
const INTERVAL: Duration = Duration::from_secs(60);
/// The releases in use are valid for this many times as long as it took to find them.
const PAUSE_FACTOR: u32 = 20;
/// After a longer pass, pages do not wait for a round.
const SLOW_PASS: Duration = Duration::from_millis(200);
/// Maximum numbers of objects that a round reads, and that it reads at the same time.
const READS_PER_ROUND_MAX: usize = 1_000;
const READS_IN_FLIGHT_MAX: usize = 8;

/// What the thread remembers between rounds.
#[derive(Default)]
struct Rounds {
    /// The revision of the lists that `unread` is about.
    revision: u64,
    /// The newest last.
    unread: Vec<(ListKey, SbomObject)>,
    retry_at: Option<Instant>,
    crates: CrateReader,
    /// The last round has read crates, and more are waiting.
    has_more_crates: bool,
    /// There is something to watch, even without requests.
    has_lists: bool,
    usage: Usage,
    last_pass: Option<Pass>,
    comparisons: Comparisons,
    watch: Watch,
    /// The last survey is complete and current, and this node has reported its findings as the leader.
    is_reported: bool,
    /// The lists or the releases in use have changed since the last survey.
    is_outdated: bool,
}

/// A search of all packages for the releases in use.
struct Pass {
    ended_at: Instant,
    duration: Duration,
    has_few_releases: bool,
}

/// Never returns while the node runs.
pub fn keep_current(app: Arc<App>) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut requests = app.audit.sboms.requested.subscribe();
        while !has_work(&app) && timeout(TICK, requests.changed()).await.is_err() {}

        let working = async move {
            let mut rounds = Rounds::default();
            let mut has_failed = false;
            loop {
                let requested = *requests.borrow_and_update();
                let is_requested = requested > *app.audit.sboms.served.borrow();
                let outcome = rounds.run(&app, is_requested).await;
                let is_slow = rounds.last_pass.as_ref().is_some_and(|it| it.duration > SLOW_PASS);
                app.audit.sboms.is_slow.store(is_slow, Ordering::Relaxed);
                app.audit.sboms.served.send_replace(requested);

                if let (Err(error), false) = (&outcome, has_failed) {
                    let error = with_causes(&**error);
                    tracing::warn!(
                        error,
                        "cannot compare lists of contents with advisories; trying again soon"
                    );
                }
                has_failed = outcome.is_err();
                if has_failed || (rounds.unread.is_empty() && !rounds.has_more_crates) {
                    let _idle = timeout(TICK, requests.changed()).await;
                }
            }
        };
        let ended: anyhow::Result<()> = on_own_thread(Box::pin(working)).await;
        if let Err(Ok(Ok(panic))) = ended.map_err(|it| it.downcast().map(JoinError::try_into_panic))
        {
            std::panic::resume_unwind(panic);
        }
    })
}

fn has_work(app: &App) -> bool {
    app.audit.sboms.wants_pass.load(Ordering::Relaxed)
        || app.cluster.read().sboms_revision().is_ok_and(|it| it > 0)
        || (app.mirrors.osv.has_list(Format::Crate) && app.cluster.read().has_crates())
}

impl Rounds {
    async fn run(&mut self, app: &Arc<App>, is_requested: bool) -> anyhow::Result<()> {
        self.update_unread(app)?;
        self.read_lists(app).await;
        if self.unread.is_empty() {
            app.audit.sboms.indexed.send_replace(self.revision);
        }

        let is_wanted = app.audit.sboms.wants_pass.load(Ordering::Relaxed);
        let newest = *app.cluster.sequence().borrow();
        self.read_crates(app).await?;
        if !self.has_lists && !self.is_outdated && !is_wanted && !is_requested {
            return Ok(());
        }
        if self.is_pass_due(is_requested, is_wanted) {
            app.audit.sboms.wants_pass.store(false, Ordering::Relaxed);
            self.find_releases_in_use(app, true).await?;
            self.usage.sequence = newest;
        } else if is_requested || self.is_outdated {
            if self.usage.basis.writes != app.cluster.package_writes() {
                self.find_releases_in_use(app, false).await?;
            }
            self.is_outdated |= self.usage.follow(app, newest)?;
        }
        self.usage.examine(app).await?;
        self.read_indexes(app).await;
        let survey = self.current_survey(app)?;
        app.audit.sboms.followed.store(self.usage.sequence, Ordering::Release);

        // Reports about a part of the lists or releases would lack packages.
        let awaits_crates =
            self.crates.is_busy() && self.crates.prioritize(&survey.unread_crates().collect());
        let is_complete = self.unread.is_empty() && !awaits_crates && !survey.basis.lacks_downloads;
        let may_report = is_complete && app.cluster.leads_quorum();
        if may_report && self.has_lists && !self.is_reported {
            self.watch.report(app, &survey).await?;
        }
        self.is_reported = may_report;
        Ok(())
    }

    fn is_pass_due(&self, is_requested: bool, is_wanted: bool) -> bool {
        let Some(pass) = &self.last_pass else {
            return true;
        };
        if pass.has_few_releases && ((is_requested && is_wanted) || self.is_outdated) {
            return true;
        }

        let age = pass.ended_at.elapsed();
        let is_stale = age > INTERVAL || self.usage.basis.lacks_downloads;
        (is_wanted || (self.has_lists && is_stale)) && age > pass.duration * PAUSE_FACTOR
    }

    fn current_survey(&mut self, app: &App) -> Result<Arc<Survey>, ReadError> {
        let last = Arc::clone(&app.audit.sboms.survey.read());
        if !self.is_outdated && last.has_current_advisories(app) {
            return Ok(last);
        }

        let survey = Arc::new(Survey::new(app, self.revision, &self.usage, &mut self.comparisons)?);
        *app.audit.sboms.survey.write() = Arc::clone(&survey);
        self.is_outdated = false;
        self.is_reported = false;
        Ok(survey)
    }

    /// Drops the lists that no release has anymore, and notes those that the index lacks.
    fn update_unread(&mut self, app: &App) -> Result<(), ReadError> {
        let revision = app.cluster.read().sboms_revision()?;
        let must_retry = self.retry_at.is_some_and(|at| at < Instant::now());
        if revision == self.revision && !must_retry {
            return Ok(());
        }

        let mut named: HashMap<ListKey, SbomObject> = HashMap::new();
        for (_, _, sboms) in app.cluster.read().all_sboms()? {
            for (origin, stored) in sboms.lists() {
                named.insert((stored.list.checksum, origin), stored.list);
            }
        }
        app.audit.sboms.has_many_lists.store(named.len() > SMALL_RELEASES_MAX, Ordering::Relaxed);

        let mut index = app.audit.sboms.index.write();
        index.retain(|key| named.contains_key(key));
        named.retain(|key, _| !index.lists.contains_key(key));
        self.unread = Vec::from_iter(named);
        self.unread.sort_by_key(|(_, list)| list.object);

        self.revision = revision;
        self.has_lists = true;
        self.retry_at = None;
        self.is_outdated = true;
        Ok(())
    }

    async fn read_lists(&mut self, app: &App) {
        let index = &app.audit.sboms.index;
        // Only this thread decodes, so that no other one keeps memory.
        let read = |(key, list): (ListKey, SbomObject)| async move {
            let reading = async {
                anyhow::ensure!(!index.read().is_full(), "the index in memory is full");
                let (_, pieces) = app.cached_store.read_cached(list.into(), None).await?;
                let bytes: Vec<u8> = pieces.map_ok(Vec::from).try_concat().await?;
                let decoded = Sbom::from_stored_without_licenses(&bytes)?;
                index.write().add(key, &decoded);
                Ok(())
            };
            reading.await.err()
        };

        let postponed = self.unread.len().saturating_sub(READS_PER_ROUND_MAX);
        let next = self.unread.split_off(postponed);
        self.is_outdated |= !next.is_empty();

        let reads = Vec::from_iter(next.into_iter().map(read));
        let outcomes: Vec<_> =
            stream::iter(reads).buffer_unordered(READS_IN_FLIGHT_MAX).collect().await;
        if let Some(error) = outcomes.into_iter().flatten().next() {
            tracing::warn!(
                error = with_causes(&*error),
                "cannot read some lists of contents; trying again in a minute"
            );
            self.retry_at = Some(Instant::now() + INTERVAL);
        }
    }

    async fn read_crates(&mut self, app: &Arc<App>) -> anyhow::Result<()> {
        let progress = self.crates.read_some(app).await?;
        let closes_gaps =
            progress.has_crates && app.audit.sboms.survey.read().unread_crates().next().is_some();
        // The lists of old versions change no survey, and there can be minutes of them after a start.
        let has_new_releases = self.usage.basis.writes != app.cluster.package_writes();
        self.is_outdated |= closes_gaps || (progress.has_lists && has_new_releases);
        self.has_lists |= progress.has_lists;
        self.has_more_crates = progress.has_crates && self.crates.is_busy();
        Ok(())
    }

    /// A pass reads all packages, for their downloads and dependencies. Between passes, this reads only those that have changed.
    async fn find_releases_in_use(&mut self, app: &App, is_pass: bool) -> Result<(), ReadError> {
        let began_at = Instant::now();
        let (as_of_ms, writes) = (app.cluster.time_ms(), app.cluster.package_writes());
        let uses = app.downloads.last_uses(&app.cluster).await;
        // Without reading limits, everyone sees all packages.
        let everything = Visibility::new(Arc::default(), None);
        let found = app.cluster.read().packages_below("", &everything)?;

        let (usage, mut releases) = (&mut self.usage, 0);
        let ids = BTreeSet::from_iter(found.ok_or(ReadError::NotReady)?);
        usage.packages.retain(|id, _| ids.contains(id));
        self.is_outdated = true;
        for id in ids {
            let position = app.cluster.read().position(&id.stream())?;
            if is_pass || usage.packages.get(&id).is_none_or(|it| it.position != position) {
                let used = releases_in_use(&app.cluster, &id, &uses)?;
                releases += used.in_use.len() + used.not_in_use;
                usage.packages.insert(id, UsedPackage { position, used, dependencies: Vec::new() });
                // A node that stops can end the pass only here.
                yield_now().await;
            }
        }

        // Recalls and the list of problems wait for this round, even while the store hangs.
        let has_images = usage.packages.keys().any(|id| id.image().is_some());
        if has_images && let Ok(workers) = timeout(TICK, Workers::running(app)).await {
            usage.workers = workers;
        }
        usage.basis.writes = writes;
        usage.prune_platforms();
        let lacks_downloads = uses.unknown == Some(UnknownUses::UnreadRecords);
        usage.basis.lacks_downloads |= lacks_downloads;

        if is_pass {
            usage.examine(app).await?;
            (usage.basis.as_of_ms, usage.basis.lacks_downloads) = (as_of_ms, lacks_downloads);
            self.last_pass = Some(Pass {
                ended_at: Instant::now(),
                duration: began_at.elapsed(),
                has_few_releases: releases <= SMALL_RELEASES_MAX,
            });
        }
        Ok(())
    }

    /// Only the text of an index shows which of its manifests are attestations, which need no list.
    async fn read_indexes(&mut self, app: &App) {
        let known = &self.usage.platforms;
        let unread =
            self.usage.indexes().filter(|it| self.revision > 0 && !known.contains_key(&it.1));
        let reads =
            Vec::from_iter(unread.take(READS_PER_ROUND_MAX).map(|(image, digest)| async move {
                let read: anyhow::Result<_> =
                    platforms(&app.cluster, &app.store, &image, digest).await;
                (digest, read.unwrap_or_default())
            }));
        let read: Vec<_> =
            stream::iter(reads).buffer_unordered(READS_IN_FLIGHT_MAX).collect().await;
        self.is_outdated |= !read.is_empty();
        self.usage.platforms.extend(read);
    }
}
