//! Starts the run of the retention rules once a day, on the leader. It deletes no object: the sweep does that later.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn};
use cratekeeper_domain::day_of;
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::run;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::leader::owned_history;

/// The pause after a failure doubles from the first of these to the second.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(10 * 60);

pub(in crate::serve) struct DailyRetention {
    app: Arc<App>,
    /// A run that does not trust the calendar writes no event, so remember its day.
    completed_on: Option<u32>,
    /// Position of the rules that need no run.
    needless_with: u64,
    retry: Duration,
}

impl LeaderTask for DailyRetention {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        cluster.cleanup_time_ms()
    }

    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let today = day_of(turn.now_ms);
            if !self.is_due(today) {
                return Duration::ZERO;
            }

            let began_at = Instant::now();
            match self.apply(today).await {
                Ok(()) => {
                    self.app.storage.retention.set_failure(None);
                    self.retry = Duration::ZERO;
                }
                // The next leader continues.
                Err(_) if self.app.cluster.cleanup_time_ms().is_none() => return Duration::ZERO,
                Err(error) => {
                    let text = format!("{error:#}");
                    if self.app.storage.retention.set_failure(Some(&text)) {
                        tracing::warn!(error = %text, "cannot finish the retention run; trying again soon");
                    }
                    // A pass over a large registry must not be repeated without a pause.
                    self.retry =
                        (2 * self.retry.max(began_at.elapsed())).clamp(RETRY_MIN, RETRY_MAX);
                }
            }
            self.retry
        })
    }
}

impl DailyRetention {
    pub(in crate::serve) fn new(app: Arc<App>) -> DailyRetention {
        DailyRetention { app, completed_on: None, needless_with: 0, retry: Duration::ZERO }
    }

    fn is_due(&self, today: u32) -> bool {
        let cluster = &self.app.cluster;
        cluster.storage().rules_position() != self.needless_with
            && self.completed_on != Some(today)
            && !has_completed(&self.app, today)
            && self.app.downloads.unknown_uses(cluster).is_none()
    }

    async fn apply(&mut self, today: u32) -> anyhow::Result<()> {
        let app = &self.app;
        let storage = app.cluster.storage();
        if storage.rules().rules.is_empty() && !app.cluster.read().has_pending_deletions()? {
            self.needless_with = storage.rules_position();
            return Ok(());
        }

        owned_history(&app.cluster, &app.store).await?;
        // Only now does a new leader know everything that the last one has done.
        if !has_completed(app, today) {
            run(app, today).await?;
            self.completed_on = Some(today);
        }
        Ok(())
    }
}

fn has_completed(app: &App, today: u32) -> bool {
    app.cluster.storage().last_run.as_ref().is_some_and(|run| today <= run.summary.day)
}
