//! Frees the space of images. A blob that no manifest names for a day is removed from its image ([`cleaning`]). An object that no image names for
//! long is deleted from the store ([`sweep`]). Only the leader does this.

mod cleaning;
mod sweep;

use std::time::Duration;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::Feature;
use cratekeeper_store::Store;
use tokio::time::{MissedTickBehavior, interval};

/// How often a node checks whether it is the leader and something is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// When something is due, by the time of the cluster. At first, it is due immediately.
#[derive(Debug, Clone, Copy, Default)]
struct Timer {
    set_at_ms: u64,
    due_ms: u64,
}

impl Timer {
    fn new(now_ms: u64, pause_ms: u64) -> Timer {
        Timer {
            set_at_ms: now_ms,
            due_ms: now_ms.saturating_add(pause_ms),
        }
    }

    fn is_due(&self, now_ms: u64) -> bool {
        // If it was set in the future, the clock was wrong.
        self.due_ms <= now_ms || now_ms < self.set_at_ms
    }
}

/// Runs until it is aborted. `restorable` is the time for which deleted objects stay, so that a backup from before still finds them.
pub(super) async fn free_space(cluster: Cluster, store: Store, restorable: Duration) {
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // With a lower level, there are no images, and an alert would complain that nothing is swept.
    while !cluster
        .feature_level()
        .is_ok_and(|level| level >= Feature::IMAGES.level)
    {
        ticks.tick().await;
    }
    // Create these now, so that alerts and dashboards can use them before the first deletion and the first sweep.
    metrics::counter!("cratekeeper_image_deleted_objects_total").increment(0);
    metrics::gauge!("cratekeeper_image_last_sweep_timestamp_seconds").set(0.0);
    metrics::gauge!("cratekeeper_image_stored_bytes").set(0.0);
    let (mut cleaning, mut sweep) = (Timer::default(), Timer::default());
    loop {
        ticks.tick().await;
        let Some(now_ms) = leader_time_ms(&cluster) else {
            // Another leader may do it in the meantime.
            (cleaning, sweep) = (Timer::default(), Timer::default());
            metrics::gauge!("cratekeeper_image_stored_bytes").set(0.0);
            continue;
        };
        if cleaning.is_due(now_ms)
            && let Err(error) = cleaning::clean(&cluster, now_ms, &mut cleaning).await
            // A node that has just started tries again in a moment.
            && cluster.readiness().ready
        {
            tracing::warn!(error = %format!("{error:#}"), "cannot remove unused blobs of images");
        }
        if sweep.is_due(now_ms)
            && let Err(error) = sweep::sweep(&cluster, &store, restorable, &mut sweep).await
        {
            tracing::warn!(error = %format!("{error:#}"), "cannot delete unused objects of images");
        }
    }
}

/// Returns `None` if this node must not remove anything now.
fn leader_time_ms(cluster: &Cluster) -> Option<u64> {
    let level = cluster.feature_level().ok()?;
    let now_ms = cluster.deletion_time_ms()?;
    (level >= Feature::IMAGES.level && !cluster.is_draining()).then_some(now_ms)
}

#[cfg(test)]
mod tests {
    use super::Timer;

    #[test]
    fn a_wrong_clock_never_stops_a_timer() {
        let timer = Timer::new(1_000, 10);
        assert!(Timer::default().is_due(0));
        assert!(!timer.is_due(1_000) && !timer.is_due(1_009));
        assert!(timer.is_due(1_010) && timer.is_due(999));
    }
}
