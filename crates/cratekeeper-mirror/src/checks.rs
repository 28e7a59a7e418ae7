//! Decides when the index file of a crate is checked in its upstream, and how long clients wait for it. All clients that wait for the same
//! file share one check.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::SizedCache;
use cratekeeper_domain::UpstreamCrateId;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::failure::{FailureKind, MirrorFailure};
use super::index_reader::{CheckedFile, IndexReader};
use super::shared_tasks::{SharedTasks, last_report};

/// Time after which a file is checked again.
pub const FRESH_FOR: Duration = Duration::from_secs(300);
/// The same for a client that already has our file. It looks for something newer, such as a version in its lock file.
pub const UPDATE_FRESH_FOR: Duration = Duration::from_secs(2);
/// Time for which the upstream is not asked again for a crate that it does not have.
pub(super) const MISSING_FOR: Duration = Duration::from_secs(60);
/// Maximum wait of a client that can get the recorded file instead.
const UPDATE_WAIT_MAX: Duration = Duration::from_secs(2);
/// Time for which clients do not wait for an upstream that has let another one wait without a result.
const SILENT_FOR: Duration = Duration::from_secs(60);
/// Maximum wait for a crate that is not recorded. cargo gives up after 30 s without data.
const FIRST_WAIT_MAX: Duration = Duration::from_secs(20);

/// Sequence that a node must have applied to return the file that was checked, or why there is none.
pub(crate) type CheckResult = Result<u64, MirrorFailure>;

pub struct Checks(Arc<Shared>);

/// A check to which the upstream gave a usable answer.
#[derive(Debug, Clone)]
struct RecentCheck {
    at: Instant,
    /// `None` if the upstream does not have the crate.
    file: Option<CheckedFile>,
}

struct Shared {
    reader: Arc<IndexReader>,
    running: SharedTasks<UpstreamCrateId, Option<CheckResult>>,
    /// When this node last checked which file. A restart costs one conditional request for each file.
    recent: SizedCache<UpstreamCrateId, RecentCheck>,
    started: Instant,
    silence: Silence,
}

/// How long clients wait for the upstream if they can get a recorded file instead.
#[derive(Default)]
pub(super) struct Silence {
    /// When a client has last waited without a result. `None` after the next answer.
    since: Mutex<Option<Instant>>,
}

impl Silence {
    pub(super) fn patience(&self) -> Duration {
        let since = *self.since.lock();
        if since.is_some_and(|since| since.elapsed() < SILENT_FOR) {
            Duration::ZERO
        } else {
            UPDATE_WAIT_MAX
        }
    }

    pub(super) fn begin(&self) {
        *self.since.lock() = Some(Instant::now());
    }

    pub(super) fn end(&self) {
        *self.since.lock() = None;
    }
}

impl Checks {
    pub(super) fn new(reader: IndexReader) -> Checks {
        Checks(Arc::new(Shared {
            reader: Arc::new(reader),
            running: SharedTasks::default(),
            recent: SizedCache::default(),
            started: Instant::now(),
            silence: Silence::default(),
        }))
    }

    /// Returns the time since the last check, unless another one is due. For an offline mirror, none ever is.
    pub fn fresh(&self, krate: &UpstreamCrateId, fresh_for: Duration) -> Option<Duration> {
        if self.0.reader.upstream.is_offline() {
            return Some(self.age(krate));
        }
        let age = self.0.recent.peek(krate)?.at.elapsed();
        (age < fresh_for).then_some(age)
    }

    /// Returns the time since the last check. Without one, the recorded file is at least as old as this process.
    pub fn age(&self, krate: &UpstreamCrateId) -> Duration {
        self.0.recent.peek(krate).map_or(self.0.started, |check| check.at).elapsed()
    }

    /// Asks the upstream for a crate that is not recorded.
    pub fn first<'a>(&'a self, krate: &'a UpstreamCrateId) -> BoxFuture<'a, CheckResult> {
        Box::pin(async move {
            if self.0.reader.upstream.is_offline() {
                self.0.reader.refuse_private(krate, None)?;
                let (what, upstream) = (krate.lower_name(), krate.upstream());
                return Err(MirrorFailure::offline(FailureKind::Missing, what, upstream));
            }
            self.wait(krate, FRESH_FOR, FIRST_WAIT_MAX).await
        })
    }

    /// Checks a file that is recorded, unless that has happened within `fresh_for`.
    pub fn update<'a>(
        &'a self,
        krate: &'a UpstreamCrateId,
        fresh_for: Duration,
    ) -> BoxFuture<'a, CheckResult> {
        Box::pin(async move { self.wait(krate, fresh_for, self.0.silence.patience()).await })
    }

    /// Starts a check for which no client waits.
    pub fn start(&self, krate: &UpstreamCrateId) {
        drop(self.join(krate, FRESH_FOR));
    }

    /// Checks all crates again from which the upstream has taken something back. That counts only if it lasts.
    pub(super) async fn repeat_open(&self) {
        for krate in self.0.reader.retractions.open() {
            // The log has the reason of a failure, and the next round repeats the check.
            let _result = self.wait(&krate, Duration::ZERO, FIRST_WAIT_MAX).await;
        }
    }

    /// Waits for the running check, or starts one. It continues if it takes longer than `patience`.
    async fn wait(
        &self,
        krate: &UpstreamCrateId,
        fresh_for: Duration,
        patience: Duration,
    ) -> CheckResult {
        let reports = self.join(krate, fresh_for);
        let late = || MirrorFailure::late(krate.lower_name(), krate.upstream());
        match timeout(patience, last_report(reports)).await {
            Ok(Some(result)) => result,
            // The task has panicked, and the log has the reason.
            Ok(None) => Err(late()),
            Err(_) => {
                // A client that did not wait knows nothing new.
                if !patience.is_zero() {
                    self.0.silence.begin();
                }
                Err(late())
            }
        }
    }

    fn join(
        &self,
        krate: &UpstreamCrateId,
        fresh_for: Duration,
    ) -> watch::Receiver<Option<CheckResult>> {
        let (shared, checked) = (Arc::clone(&self.0), krate.clone());
        self.0.running.join(krate.clone(), |reports| async move {
            // Another check may have ended since the client found that one is due.
            let result = match shared.last_result(&checked, fresh_for) {
                Some(result) => result,
                None => shared.check(checked).await,
            };
            reports.send_replace(Some(result));
        })
    }
}

impl Shared {
    /// Returns the result of the last check, unless it is older than `fresh_for`.
    fn last_result(&self, krate: &UpstreamCrateId, fresh_for: Duration) -> Option<CheckResult> {
        let last = self.recent.peek(krate)?;
        let missing = || MirrorFailure::missing(krate.lower_name(), krate.upstream());
        let (result, fresh_for) = match &last.file {
            Some(file) => (Ok(file.sequence), fresh_for),
            None => (Err(missing()), fresh_for.min(MISSING_FOR)),
        };
        (last.at.elapsed() < fresh_for).then_some(result)
    }

    async fn check(&self, krate: UpstreamCrateId) -> CheckResult {
        let last = self.recent.peek(&krate).and_then(|check| check.file);
        let checked = self.reader.read(&krate, last).await;
        let file = match &checked {
            Ok(file) => Some(file.clone()),
            Err(failure) if failure.kind == FailureKind::Missing => None,
            Err(_) => return checked.map(|file| file.sequence),
        };
        self.silence.end();
        let at = Instant::now();
        self.recent.put(krate, RecentCheck { at, file });
        checked.map(|file| file.sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clients_wait_again_a_minute_after_the_upstream_was_silent() {
        let silence = Silence::default();
        assert_eq!(silence.patience(), UPDATE_WAIT_MAX);
        silence.begin();
        assert_eq!(silence.patience(), Duration::ZERO);
        tokio::time::advance(SILENT_FOR).await;
        assert_eq!(silence.patience(), UPDATE_WAIT_MAX);
        silence.begin();
        silence.end();
        assert_eq!(silence.patience(), UPDATE_WAIT_MAX);
    }
}
