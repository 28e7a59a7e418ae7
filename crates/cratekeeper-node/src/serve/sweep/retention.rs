//! Starts the run of the retention rules once a day, on the leader. It deletes no object: the sweep does that after a release has expired.

use std::sync::Arc;

use cratekeeper_domain::day_of;
use cratekeeper_services::app::App;
use cratekeeper_services::retention::run;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::leader::owned_history;
use super::{CHECK_INTERVAL, Timer, leader_time_ms};

/// The pause after a failure doubles from the first of these to the second.
const RETRY_MS_MIN: u64 = 1_000;
const RETRY_MS_MAX: u64 = 10 * 60 * 1000;

/// What this node knows in addition to the history. A run without rules or results writes no event.
#[derive(Default)]
struct Schedule {
    completed_on: Option<u32>,
    /// Position of the rules with which no run is needed: there are none, and no retired releases.
    needless_with: u64,
    retry: Timer,
    retry_ms: u64,
}

pub(super) async fn keep_running(app: &Arc<App>) {
    let cluster = &app.cluster;
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut schedule = Schedule::default();
    loop {
        ticks.tick().await;
        let storage = cluster.storage();
        if let Some(last) = &storage.last_run {
            let seconds = last.completed_at_ms as f64 / 1e3;
            metrics::gauge!("cratekeeper_retention_last_run_timestamp_seconds").set(seconds);
        }
        if storage.rules_position() == schedule.needless_with {
            continue;
        }

        if let Some(now_ms) = leader_time_ms(cluster)
            && schedule.retry.is_due(now_ms)
            && schedule.completed_on != Some(day_of(now_ms))
            && !has_completed(app, day_of(now_ms))
            && app.downloads.unknown_uses(cluster).is_none()
        {
            schedule.attempt(app, now_ms).await;
        }
    }
}

fn has_completed(app: &App, today: u32) -> bool {
    let storage = app.cluster.storage();
    let last = storage.last_run.as_ref();
    last.is_some_and(|run| today <= run.summary.day)
}

impl Schedule {
    async fn attempt(&mut self, app: &Arc<App>, now_ms: u64) {
        let (today, began_at) = (day_of(now_ms), Instant::now());
        let running = async {
            let storage = app.cluster.storage();
            if storage.rules().rules.is_empty() && !app.cluster.has_retired_releases()? {
                self.needless_with = storage.rules_position();
                return Ok(());
            }
            owned_history(&app.cluster, &app.store).await?;
            // Only now does a new leader know everything that the last one has done.
            if has_completed(app, today) {
                return Ok(());
            }
            run(app, today).await?;
            self.completed_on = Some(today);
            anyhow::Ok(())
        };

        match running.await {
            Ok(()) => {
                app.retention.set_failure(None);
                self.retry_ms = 0;
            }
            // The next leader continues.
            Err(_) if leader_time_ms(&app.cluster).is_none() => {}
            Err(error) => {
                let text = format!("{error:#}");
                if app.retention.set_failure(Some(&text)) {
                    tracing::warn!(error = %text, "cannot finish the retention run; trying again soon");
                }
                // A pass over a large registry must not be repeated without a pause.
                let cost_ms = u64::try_from(began_at.elapsed().as_millis()).unwrap_or(RETRY_MS_MAX);
                self.retry_ms = (2 * self.retry_ms.max(cost_ms)).clamp(RETRY_MS_MIN, RETRY_MS_MAX);
                self.retry = Timer::new(now_ms, cost_ms + self.retry_ms);
            }
        }
    }
}
