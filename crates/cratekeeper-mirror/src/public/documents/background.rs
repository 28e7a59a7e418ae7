//! The checks of documents for which no client waits. Through them, the mirror notices what an upstream has removed.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Checksum, Format, PublicId};
use tokio::time::{Instant, sleep};

use super::checking::Question;
use super::{Documents, Task, WAIT_MAX};
use crate::REPEAT_INTERVAL;
use crate::checks::FRESH_FOR;
use crate::failure::FailureKind;

/// Number of packages in use whose answers show whether the upstream is sound, and how many of them are checked in one round.
const SAMPLE_MAX: usize = 1_000;
const SAMPLE_PER_ROUND_MAX: usize = 200;
/// Maximum number of queued checks that run at the same time. A Go list can take a minute, and clients need the same connections.
pub(super) const CONCURRENT_MAX: usize = 16;
/// Upstreams remove most malware within days, so a file counts as old after this time in use.
const OLD_AFTER_MS: u64 = 7 * DAY_MS;
/// Time after which the download of an old file starts a check.
const OLD_FRESH_FOR: Duration = Duration::from_secs(60 * 60);

impl Documents {
    /// Like [`Documents::check_soon`], but hourly for an old file. Its first use shows that without the document, and no upstream can forge it.
    pub fn check_after_download(&self, id: &PublicId, first_used_ms: Option<u64>) {
        if self.was_answered(id, Question::IfChanged, FRESH_FOR) {
            return;
        }
        let cluster = &self.0.checker.cluster;
        let is_old =
            || first_used_ms.is_some_and(|at| at.saturating_add(OLD_AFTER_MS) <= cluster.time_ms());
        if !(self.was_answered(id, Question::IfChanged, OLD_FRESH_FOR) && is_old()) {
            self.check_soon(id);
        }
    }

    /// Starts a check if one is due, and does not wait for it. Builds with a lock file read no documents, but must notice removals.
    ///
    /// A Maven list that no client has wanted is not read. Nothing can be removed from it, and a build would cause hundreds of requests. That of
    /// a Go module is, because the answer shows a takedown.
    pub fn check_soon(&self, id: &PublicId) {
        if id.format() == Format::Image
            || self.was_answered(id, Question::IfChanged, FRESH_FOR)
            // Nothing that the check finds could be recorded.
            || self.0.checker.records.is_store_down()
        {
            return;
        }
        let has_takedowns = id.format() == Format::Go;
        if !has_takedowns && let Some(record) = self.0.checker.records.in_memory(id) {
            if record.document.has_list {
                drop(self.join(id, Question::IfChanged));
            }
            return;
        }

        let paused_at = self.0.paused_at.peek(id);
        if paused_at.is_some_and(|at| at.elapsed() < FRESH_FOR) {
            return;
        }
        let (shared, id) = (Arc::clone(&self.0), id.clone());
        let task = (id.clone(), Task::BackgroundCheck);
        self.0.tasks.join(task, |_| async move {
            let _permit = shared.background_permits.acquire().await;
            if shared.checker.records.is_store_down() {
                return;
            }
            let pause = || shared.paused_at.put(id.clone(), Instant::now());
            if id.format().facts().is_probed && !shared.checker.has_read_list(&id).await {
                pause();
                if !has_takedowns {
                    return;
                }
            }

            let result = shared.checker.check_unread(&id).await;
            if matches!(&result, Err(it) if matches!(it.kind, FailureKind::Unavailable { .. })) {
                pause();
            }
            shared.note(&id, Question::IfChanged, &result);
        });
    }

    /// Repeats the checks of packages from which the upstream has taken something back, and tidies the records. Never returns.
    pub(in crate::public) async fn maintain(&self) {
        let repeating = async {
            loop {
                sleep(REPEAT_INTERVAL).await;
                if self.0.checker.circuit_breaker.lock().needs_answers() {
                    self.check_sample().await;
                }
                for id in self.0.checker.doubted() {
                    // The log has the reason of a failure, and the next round repeats the check.
                    let _result = self.wait(&id, Question::IfChanged, WAIT_MAX).await;
                }
            }
        };
        tokio::join!(repeating, self.0.checker.records.keep_tidy());
    }

    /// Gives the circuit breaker answers about other packages. On a quiet mirror, clients cause too few.
    async fn check_sample(&self) {
        let shared = Arc::clone(&self.0);
        let sampling = spawn_blocking(move || {
            // After a failure, the next round tries again.
            let mut used = shared.checker.cluster.read().public_packages().unwrap_or_default();
            used.retain(|id| *id.upstream() == shared.prober.name);
            // Neighbors in the alphabet often fail together.
            used.sort_by_cached_key(|id| Checksum::of(id.name().as_bytes()).0);
            used.truncate(SAMPLE_MAX);
            used
        });
        let sample = sampling.await.unwrap_or_default();
        let is_due = |id: &&PublicId| !self.was_answered(id, Question::IfChanged, FRESH_FOR);
        for id in sample.iter().filter(is_due).take(SAMPLE_PER_ROUND_MAX) {
            self.check_soon(id);
        }
    }
}
