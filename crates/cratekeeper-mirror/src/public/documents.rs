//! The documents of an upstream: when the copy of this node is checked, and how long clients wait for that. All clients that wait for the same
//! document share one check.

mod absences;
mod amending;
mod background;
mod bundles;
mod checking;
mod circuit_breaker;
mod copies;
mod editions;
mod merging;
mod probing;
mod reading;
mod record;
mod records;
mod removals;
mod retractions;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use checking::{Checker, Question};
use cratekeeper_base::SizedCache;
use cratekeeper_domain::{Format, PublicId};
use cratekeeper_formats::public::{PublicVersions, list_path};
use cratekeeper_upstream::FILE_HEAD_TIMEOUT;
pub(super) use editions::Edition;
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use parking_lot::Mutex;
pub use reading::Reload;
pub use record::Document;
use record::Record;
pub(super) use record::{Unreadable, inventory};
use records::Records;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::probes::Prober;
use crate::checks::{FRESH_FOR, MISSING_FOR, Silence, UPDATE_FRESH_FOR};
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::Origin;
use crate::shared_tasks::{SharedTasks, last_report};

/// Maximum wait of a client that has no alternative. Load balancers often give up after 30 seconds.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(25);
/// Maximum wait for one attempt with Maven or Go. Go's proxy needs up to a minute for a path that it has not cached (golang/go#73403), and a
/// Maven proxy can load a whole file before it answers.
const PROBE_WAIT_MAX: Duration = FILE_HEAD_TIMEOUT;
/// Maximum wait for such an attempt, if the upstream has answered about the same path before.
pub(super) const REPEAT_WAIT_MAX: Duration = Duration::from_secs(10);
/// Time between the first two attempts of a client without an alternative. It doubles up to the maximum.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL_MAX: Duration = Duration::from_secs(4);
/// Maximum wait for a document that has begun to arrive, if there is an older one. That can be weeks old, and lack what other new lists need.
const ARRIVAL_WAIT_MAX: Duration = Duration::from_secs(10);
/// Maximum wait of [`Documents::check_with_retry`]. A request without an answer fails earlier.
const RECHECK_WAIT_MAX: Duration = Duration::from_secs(12);
/// After that wait has timed out, other clients of the package do not wait for this long.
const RECHECK_PAUSE: Duration = Duration::from_secs(60);
/// Pause before the second attempt, so that a brief fault of the upstream can pass.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);
/// While checks fail, a record without new events is read this often. It can have many megabytes.
const OUTAGE_FRESH_FOR: Duration = Duration::from_secs(60);

type CheckResult = Result<Arc<Document>, MirrorFailure>;

/// What a shared task does for a package.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Task {
    /// Asks the upstream for the document.
    Check(Question),
    /// Checks the document for no client, and parses it only if it has changed.
    BackgroundCheck,
    /// Asks the upstream about the file with this name.
    Probe(String),
}

/// Progress of a task.
#[derive(Clone, Default)]
enum Progress {
    #[default]
    Asking,
    Arriving,
    Done(CheckResult),
}

/// What the caller requires of a document. The upstream is asked if the stored one does not meet that, or if there is none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need<'a> {
    /// The upstream has confirmed it within 5 minutes. If the upstream does not answer, an older one is enough.
    Fresh,
    /// The upstream has confirmed it within 2 seconds. If the upstream does not answer, an older one is enough.
    Newest,
    /// It lists this file. Its age does not matter.
    File(&'a str),
    /// It lists this version, and is [fresh](Need::Fresh).
    Version(&'a str),
}

impl Need<'_> {
    fn is_missing_in(self, document: &Document) -> bool {
        match self {
            Need::Fresh | Need::Newest => false,
            Need::File(file) => document.versions.by_file(file).is_none(),
            Need::Version(version) => document.versions.get(version).is_none(),
        }
    }
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Documents(Arc<Shared>);

/// Each table of times has its own limit. So requests for made-up files cannot evict the times of checks, which would make all of them due.
struct Shared {
    checker: Checker,
    prober: Arc<Prober>,
    tasks: SharedTasks<(PublicId, Task), Progress>,
    background_permits: Semaphore,
    silence: Silence,
    /// Number of checks that the upstream has answered.
    answer_count: AtomicU64,

    /// When the upstream last answered a question. A restart costs one conditional request for each document.
    answered_at: SizedCache<(PublicId, Question), Instant>,
    /// Until when the upstream is not asked again for a file that it lacks.
    missing_until: SizedCache<(PublicId, String), Instant>,
    /// When a background check last found no list in the record of a package, or failed because of this registry.
    paused_at: SizedCache<PublicId, Instant>,
    /// When [`Documents::check_with_retry`] last timed out.
    timed_out_at: SizedCache<PublicId, Instant>,
    /// When this node last read a record to find changes of other nodes, and the sequence of the package then.
    reloaded_at: SizedCache<PublicId, (Instant, Option<u64>)>,
}

impl Documents {
    pub(super) fn new(prober: &Arc<Prober>) -> Documents {
        Documents(Arc::new(Shared {
            checker: Checker {
                upstream: prober.upstream.clone(),
                cluster: prober.cluster.clone(),
                measures: Arc::clone(&prober.measures),
                records: Records::new(&prober.name, &prober.store),
                circuit_breaker: Mutex::default(),
                budget: Mutex::default(),
                asked_ms: SizedCache::default(),
                unwritten: Arc::default(),
            },
            prober: Arc::clone(prober),
            tasks: SharedTasks::default(),
            background_permits: Semaphore::new(background::CONCURRENT_MAX),
            silence: Silence::default(),
            answer_count: AtomicU64::default(),
            answered_at: SizedCache::default(),
            missing_until: SizedCache::default(),
            paused_at: SizedCache::default(),
            timed_out_at: SizedCache::default(),
            reloaded_at: SizedCache::default(),
        }))
    }

    /// Returns the versions of a package. Fails for a private name.
    pub async fn versions(
        &self,
        id: &PublicId,
        need: Need<'_>,
    ) -> Result<Arc<PublicVersions>, MirrorFailure> {
        let (document, _) = self.find(id, need, None).await?;
        Ok(Arc::clone(&document.versions))
    }

    /// Returns a document and where it comes from. `seen` is the revision that the client has. It gets no older one, unless the record was
    /// restored. For a client with the current revision, "fresh" means 2 seconds. It looks for something newer, such as a version in its lock file.
    pub fn find<'a>(
        &'a self,
        id: &'a PublicId,
        need: Need<'a>,
        seen: Option<u64>,
    ) -> BoxFuture<'a, Result<(Arc<Document>, Origin), MirrorFailure>> {
        Box::pin(async move {
            let found = self.public_record(id, seen.unwrap_or(0)).await?;
            let known = match (self.with_past_sights(id, found).await, need) {
                (found, _) if id.format() == Format::Image => {
                    let record = found.ok_or_else(|| missing(id))?;
                    return Ok((Arc::clone(&record.document), Origin::Cache));
                }
                (found, Need::File(file)) if id.format().facts().is_probed => {
                    return Box::pin(self.with_file(id, file, found)).await;
                }
                (None, _) => {
                    let first = self.check_first(id, Question::First).await?;
                    return Ok((first, Origin::Upstream));
                }
                (Some(known), _) if !known.document.has_list => {
                    return Box::pin(self.with_list(id, known)).await;
                }
                (Some(known), _) => known,
            };

            let document = Arc::clone(&known.document);
            match need {
                _ if need.is_missing_in(&document) => {
                    self.check_without_etag(id, need, known).await
                }
                Need::File(_) => Ok((document, Origin::Cache)),
                Need::Fresh | Need::Version(_) if seen < Some(document.revision) => {
                    Ok(self.check_if_due(id, document, FRESH_FOR).await)
                }
                Need::Fresh | Need::Version(_) | Need::Newest => {
                    Ok(self.check_if_due(id, document, UPDATE_FRESH_FOR).await)
                }
            }
        })
    }

    /// Returns the failure that a package would get if the upstream did not have it, also while the upstream is down. Does not send the name.
    pub async fn pretend_missing(&self, id: &PublicId, need: Need<'_>) -> MirrorFailure {
        let asking = async {
            let known = self.0.checker.records.get(id).await?;
            let has_absences = list_path(id).is_some() && !self.0.checker.upstream.is_offline();
            match need {
                _ if id.format() == Format::Image => Err(missing(id)),
                Need::File(file) if has_absences && id.format().facts().is_probed => {
                    self.pretend_absent(id, Some(file), known).await
                }
                Need::File(_) | Need::Fresh | Need::Newest if has_absences => {
                    self.pretend_absent(id, None, known).await
                }
                _ => self.check_first(id, Question::Nameless).await,
            }
        };
        asking.await.err().unwrap_or_else(|| missing(id))
    }

    /// Asks the upstream now, and fails without its answer.
    pub fn check_now<'a>(
        &'a self,
        id: &'a PublicId,
    ) -> BoxFuture<'a, Result<Arc<PublicVersions>, MirrorFailure>> {
        Box::pin(async move {
            if id.format() == Format::Image {
                return self.versions(id, Need::Newest).await;
            }
            let document = self.wait(id, Question::Whole, WAIT_MAX).await?;
            Ok(Arc::clone(&document.versions))
        })
    }

    /// Asks for a package without a record.
    async fn check_first(&self, id: &PublicId, question: Question) -> CheckResult {
        if self.0.checker.upstream.is_offline() {
            let (what, upstream) = (id.name(), id.upstream());
            return Err(MirrorFailure::offline_public(FailureKind::Missing, what, upstream));
        }
        if self.was_answered(id, question, MISSING_FOR) {
            return Err(missing(id));
        }

        let join = || self.join(id, question);
        let document = self.wait_with_retries(id, join).await?;
        if document.is_empty() {
            return Err(self.takedown(id).unwrap_or_else(|| missing(id)));
        }
        Ok(document)
    }

    /// Waits for the task that `join` returns. Tries again while the upstream is down, because the build would fail.
    async fn wait_with_retries(
        &self,
        id: &PublicId,
        join: impl Fn() -> watch::Receiver<Progress>,
    ) -> CheckResult {
        let deadline = Instant::now() + WAIT_MAX;
        let mut interval = RETRY_INTERVAL;
        loop {
            let left = || deadline.saturating_duration_since(Instant::now());
            let patience = if self.is_no_module(id) && self.0.checker.upstream.health().failures > 0
            {
                REPEAT_WAIT_MAX
            } else if id.format().facts().is_probed {
                PROBE_WAIT_MAX
            } else {
                left()
            };
            let result = result_of(id, join(), patience).await;

            let pause = self.0.checker.upstream.health().pause().max(interval);
            match &result {
                Err(_) if self.is_no_module(id) => return result,
                Err(MirrorFailure { kind: FailureKind::Silent { .. }, .. }) if pause < left() => {
                    sleep(pause).await
                }
                Err(failure) if failure.kind == FailureKind::Unusable => {
                    Box::pin(self.record_refusal(id)).await;
                    return result;
                }
                _ => return result,
            }
            interval = RETRY_INTERVAL_MAX.min(2 * interval);
        }
    }

    /// Checks a document, unless that has happened within `fresh_for`. If the check fails or is slow, returns the stored one.
    async fn check_if_due(
        &self,
        id: &PublicId,
        known: Arc<Document>,
        fresh_for: Duration,
    ) -> (Arc<Document>, Origin) {
        if self.was_answered(id, Question::IfChanged, fresh_for) {
            return (known, Origin::Cache);
        }

        let answer_count = || self.0.answer_count.load(Ordering::Relaxed);
        let (patience, count_before) = (self.0.silence.patience(), answer_count());
        let mut reports = self.join(id, Question::IfChanged);
        if !patience.is_zero() {
            let beginning = reports.wait_for(|it| !matches!(it, Progress::Asking));
            let has_begun = timeout(patience, beginning).await.is_ok();
            let result =
                if has_begun { result_within(reports, ARRIVAL_WAIT_MAX).await } else { None };
            match result {
                Some(Ok(checked)) => return (checked, Origin::Upstream),
                // If others were answered in the meantime, only this package is slow.
                None if answer_count() == count_before => self.0.silence.begin(),
                None | Some(Err(_)) => {}
            }
        }

        // Another node may have added versions.
        let reading = self.stored(id, Reload::After(OUTAGE_FRESH_FOR));
        let stored = reading.await.ok().flatten();
        let newer = stored.filter(|it| it.revision > known.revision);
        (newer.unwrap_or(known), Origin::Stale)
    }

    /// Asks without an ETag, for a client that knows more than the document. Some upstreams return 304 although they have new versions.
    async fn check_without_etag(
        &self,
        id: &PublicId,
        need: Need<'_>,
        record: Arc<Record>,
    ) -> Result<(Arc<Document>, Origin), MirrorFailure> {
        let known = Arc::clone(&record.document);
        // The client may have its list from another node.
        if let Some(shared) = self.0.checker.records.reload(id, Some(record)).await
            && !need.is_missing_in(&shared.document)
        {
            return Ok((Arc::clone(&shared.document), Origin::Upstream));
        }
        if self.was_answered(id, Question::Whole, UPDATE_FRESH_FOR) {
            return Ok((known, Origin::Cache));
        }
        let checked = self.wait(id, Question::Whole, WAIT_MAX).await?;
        Ok((checked, Origin::Upstream))
    }

    /// Waits for a check of a known document. Returns `None` if two attempts fail, or if the upstream hangs.
    pub fn check_with_retry<'a>(
        &'a self,
        id: &'a PublicId,
    ) -> BoxFuture<'a, Option<Arc<Document>>> {
        Box::pin(async move {
            let timed_out_at = &self.0.timed_out_at;
            let last = timed_out_at.peek(id);
            if last.is_some_and(|at| at.elapsed() < RECHECK_PAUSE) {
                return None;
            }

            let attempt = || self.wait(id, Question::IfChanged, WAIT_MAX);
            let again = |_| sleep(RECHECK_INTERVAL).then(|()| attempt());
            let checked = timeout(RECHECK_WAIT_MAX, attempt().or_else(again)).await;
            if checked.is_err() {
                timed_out_at.put(id.clone(), Instant::now());
            }
            checked.ok()?.ok()
        })
    }

    /// Returns whether the upstream has answered a question recently. Always true for an offline mirror, so that no check is ever due.
    fn was_answered(&self, id: &PublicId, question: Question, within: Duration) -> bool {
        let key = (id.clone(), question);
        let last = self.0.answered_at.peek(&key);
        last.is_some_and(|at| at.elapsed() < within) || self.0.checker.upstream.is_offline()
    }

    /// Waits for the running check, or starts one. It continues if it takes longer than `patience`.
    async fn wait(&self, id: &PublicId, question: Question, patience: Duration) -> CheckResult {
        result_of(id, self.join(id, question), patience).await
    }

    fn join(&self, id: &PublicId, question: Question) -> watch::Receiver<Progress> {
        let (shared, id) = (Arc::clone(&self.0), id.clone());
        let key = (id.clone(), Task::Check(question));
        self.0.tasks.join(key, |reports| async move {
            let announce = || drop(reports.send_replace(Progress::Arriving));
            let result = shared.checker.check(&id, question, announce).await;
            shared.note(&id, question, &result);
            reports.send_replace(Progress::Done(result));
        })
    }
}

impl Shared {
    /// Remembers that the upstream has answered. A first question counts only if the package is missing, because it has a record otherwise.
    fn note<T>(&self, id: &PublicId, question: Question, result: &Result<T, MirrorFailure>) {
        let answered = match (result, question) {
            (Ok(_), Question::Whole) => vec![Question::Whole, Question::IfChanged],
            (Ok(_), _) => vec![Question::IfChanged],
            (Err(failure), question) if failure.kind == FailureKind::Missing => vec![question],
            (Err(_), _) => return,
        };

        self.silence.end();
        self.answer_count.fetch_add(1, Ordering::Relaxed);
        for question in answered {
            self.answered_at.put((id.clone(), question), Instant::now());
        }
    }
}

fn missing(id: &PublicId) -> MirrorFailure {
    MirrorFailure::missing(id.name(), id.upstream())
}

async fn result_of(
    id: &PublicId,
    reports: watch::Receiver<Progress>,
    patience: Duration,
) -> CheckResult {
    let result = result_within(reports, patience).await;
    result.unwrap_or_else(|| Err(MirrorFailure::late(id.name(), id.upstream())))
}

/// Also returns `None` if the check has panicked. The log has the reason.
async fn result_within(
    reports: watch::Receiver<Progress>,
    patience: Duration,
) -> Option<CheckResult> {
    match timeout(patience, last_report(reports)).await.ok()? {
        Progress::Done(result) => Some(result),
        Progress::Asking | Progress::Arriving => None,
    }
}
