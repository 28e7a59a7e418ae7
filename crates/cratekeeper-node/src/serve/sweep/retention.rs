//! Starts the run of the retention rules once a day, on the leader. It deletes no object: the sweep does that later.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::LeaderSchedule;
use cratekeeper_domain::{Feature, day_of};
use cratekeeper_services::app::App;
use cratekeeper_services::retention::run;
use tokio::time::Instant;

use super::leader::owned_history;
use super::leader_time_ms;

/// The pause after a failure doubles from the first of these to the second.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(10 * 60);

/// Never returns.
pub(in crate::serve) async fn keep_applying(app: Arc<App>) {
    let (cluster, mut schedule) = (&app.cluster, LeaderSchedule::default());
    // A run that does not trust the calendar writes no event. So remember its day, or the position of the rules that need no run.
    let (mut completed_on, mut needless_with, mut retry) = (None, 0, Duration::ZERO);
    loop {
        let today = day_of(schedule.next(|| leader_time_ms(cluster)).await.now_ms);
        let (storage, began_at) = (cluster.storage(), Instant::now());
        if storage.rules_position() == needless_with
            || !cluster.feature_level().is_ok_and(|it| Feature::SCHEDULED_DELETIONS.level <= it)
            || completed_on == Some(today)
            || has_completed(&app, today)
            || app.downloads.unknown_uses(cluster).is_some()
        {
            continue;
        }

        let running = async {
            if storage.rules().rules.is_empty() && !cluster.has_pending_deletions()? {
                needless_with = storage.rules_position();
                return Ok(());
            }
            owned_history(cluster, &app.store).await?;
            // Only now does a new leader know everything that the last one has done.
            if !has_completed(&app, today) {
                run(&app, today).await?;
                completed_on = Some(today);
            }
            anyhow::Ok(())
        };

        match running.await {
            Ok(()) => {
                app.retention.set_failure(None);
                retry = Duration::ZERO;
            }
            // The next leader continues.
            Err(_) if leader_time_ms(cluster).is_none() => {}
            Err(error) => {
                let text = format!("{error:#}");
                if app.retention.set_failure(Some(&text)) {
                    tracing::warn!(error = %text, "cannot finish the retention run; trying again soon");
                }
                // A pass over a large registry must not be repeated without a pause.
                retry = (2 * retry.max(began_at.elapsed())).clamp(RETRY_MIN, RETRY_MAX);
                schedule.pause(retry);
            }
        }
    }
}

fn has_completed(app: &App, today: u32) -> bool {
    let storage = app.cluster.storage();
    let last = storage.last_run.as_ref();
    last.is_some_and(|run| today <= run.summary.day)
}
