//! Computes forecasts in the background when someone asks for them, and keeps the last one.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::patience;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{RetentionRules, day_of};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Instant, timeout};

use super::survey::{Forecast, survey};
use crate::app::App;

const FORECAST_WAIT_MAX: Duration = Duration::from_millis(500);
const DRY_RUN_WAIT_MAX: Duration = Duration::from_secs(2);
/// A client that has not fetched its dry run within this time has given up.
const DRY_RUN_AGE_MAX: Duration = Duration::from_secs(60);
/// A forecast is used for this many times as long as its pass took. So passes never need more than 2 % of a processor.
const PAUSE_FACTOR: u32 = 50;
/// While the next one is computed, a forecast up to this age is better than none. An older one can lack what goes soon.
const FORECAST_AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// With up to this many releases, a pass is so cheap that each event outdates the forecast.
const SMALL_RELEASES_MAX: usize = 1_000;

/// A result that waits for its client.
pub(super) struct DryRun {
    rules: Arc<RetentionRules>,
    result: anyhow::Result<Arc<Forecast>>,
    finished_at: Instant,
}

/// Returns the forecast with the current rules, which can be up to a day old in a large registry. `None` if it is not ready within half a second.
pub fn forecast(app: &Arc<App>) -> BoxFuture<'_, Option<Arc<Forecast>>> {
    async move {
        let last = last_forecast(app);
        if last.as_ref().is_some_and(|it| is_fresh(app, it)) {
            return last;
        }

        let is_slow = last.is_some_and(|it| FORECAST_WAIT_MAX < it.cost && !is_small(&it));
        let wait = if is_slow { Duration::ZERO } else { patience(FORECAST_WAIT_MAX) };
        // The pass continues, and a later request gets its result.
        let _late = timeout(wait, refresh(app)).await;
        last_forecast(app)
    }
    .boxed()
}

/// Returns the forecast if these rules were applied now. `None` while it is computed: call this again with the same rules.
pub fn dry_run<'a>(
    app: &'a Arc<App>,
    rules: &'a RetentionRules,
) -> BoxFuture<'a, anyhow::Result<Option<Arc<Forecast>>>> {
    async move {
        let slot = &app.storage.retention.dry_run;
        let fits = |it: &DryRun| *it.rules == *rules && it.finished_at.elapsed() < DRY_RUN_AGE_MAX;
        let is_ready = || slot.lock().as_ref().is_some_and(fits);
        let computing = async {
            let turn = Arc::clone(&app.storage.retention.turn).lock_owned().await;
            if is_ready() {
                return;
            }
            let (node, proposed) = (Arc::clone(app), Arc::new(rules.clone()));
            let pass = tokio::spawn(async move {
                let surveyed = survey(&node, Some(Arc::clone(&proposed))).await;
                *node.storage.retention.dry_run.lock() = Some(DryRun {
                    rules: proposed,
                    result: surveyed.map(|(_, forecast, _)| forecast),
                    finished_at: Instant::now(),
                });
                drop(turn);
            });
            let _panicked = pass.await;
        };
        if !is_ready() {
            let _late = timeout(DRY_RUN_WAIT_MAX, computing).await;
        }

        let finished = slot.lock().take_if(|it| fits(it));
        finished.map(|it| it.result).transpose()
    }
    .boxed()
}

/// Returns the last forecast, unless it is too old, or the rules have changed since.
pub(super) fn last_forecast(app: &App) -> Option<Arc<Forecast>> {
    let position = app.cluster.storage().rules_position();
    let last = app.storage.retention.forecast.lock().clone();
    last.filter(|it| it.rules_position == position && it.began_at.elapsed() < FORECAST_AGE_MAX)
}

fn is_small(forecast: &Forecast) -> bool {
    forecast.releases <= SMALL_RELEASES_MAX
}

/// Downloads change a forecast without an event, so each one ages.
fn is_fresh(app: &App, forecast: &Forecast) -> bool {
    let has_new_events = *app.cluster.sequence().borrow() != forecast.sequence;
    forecast.began_at.elapsed() < PAUSE_FACTOR * forecast.cost
        && forecast.today == day_of(app.cluster.time_ms())
        && !(has_new_events && is_small(forecast))
}

async fn refresh(app: &Arc<App>) {
    let turn = Arc::clone(&app.storage.retention.turn).lock_owned().await;
    if last_forecast(app).is_some_and(|it| is_fresh(app, &it)) {
        return;
    }
    let node = Arc::clone(app);
    let pass = tokio::spawn(async move {
        match survey(&node, None).await {
            Ok((_, forecast, _)) => *node.storage.retention.forecast.lock() = Some(forecast),
            Err(error) if matches!(error.downcast_ref(), Some(ReadError::NotReady)) => {}
            Err(error) => {
                tracing::warn!(error = %format!("{error:#}"), "cannot find out what the retention rules will remove");
            }
        }
        drop(turn);
    });
    let _panicked = pass.await;
}
