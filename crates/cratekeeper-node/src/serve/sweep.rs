//! Frees space in the store. Only the leader does this. Once a day, a sweep deletes objects that no image, package, documentation or changing file names.
//! Before that, [`cleaning`] removes blobs from an image if none of its manifests has named them for a day, and [`public_files`] takes
//! the objects from public files that no client downloads. [`retention`] removes old releases.
//!
//! Deletion is the only thing here that can lose data, so it has several conditions:
//! - An object is deleted only if it was found without a name at least twice, a day apart. An upload that is in progress is named within 12
//!   hours, or never. So younger objects do not count, and no object gets a name after it has counted.
//! - It stays for as long as backups must be restorable. A restore can name it again, so all waiting times then begin again.
//! - Immediately before, the leader asks a majority whether it has missed anything, and checks that the store still belongs to this history.

mod cleaning;
mod deletion;
mod leader;
mod progress;
pub(super) mod public_files;
#[cfg(test)]
mod random_tests;
mod record;
mod records;
pub(super) mod retention;
mod step;

use std::time::Duration;

use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn, Timer};
use cratekeeper_store::Store;
use futures::future::BoxFuture;

/// How often a node checks whether a sweep can begin.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Never returns. An object without a name stays for at least `restorable`.
pub(super) async fn keep_sweeping(
    cluster: Cluster,
    store: Store,
    has_images: bool,
    restorable: Duration,
) {
    // Create these now, so that alerts and dashboards can use them before the first deletion and the first sweep.
    metrics::counter!("cratekeeper_image_deleted_objects_total").increment(0);
    step::report(0);
    if has_images {
        cleaning::report(0);
    }

    let task = Sweep {
        cluster: cluster.clone(),
        store,
        restorable,
        has_images,
        cleaning: Timer::default(),
        step: Timer::default(),
    };
    cluster.run_as_leader(task).await;
}

/// Cleaning and the steps of a sweep have their own timers, but never run at the same time.
struct Sweep {
    cluster: Cluster,
    store: Store,
    restorable: Duration,
    has_images: bool,
    cleaning: Timer,
    step: Timer,
}

impl LeaderTask for Sweep {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        let now_ms = cluster.cleanup_time_ms();
        // Only the leader reports the size of all blobs.
        if self.has_images && now_ms.is_none() {
            cleaning::report(0);
        }
        now_ms
    }

    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let cluster = &self.cluster;
            if turn.is_first {
                self.cleaning = Timer::default();
                self.step = Timer::default();
            }

            if self.has_images
                && self.cleaning.is_due(turn.now_ms)
                && let Err(error) = cleaning::clean(cluster, turn.now_ms, &mut self.cleaning).await
                // A node that has just started tries again in a moment.
                && cluster.readiness().ready
            {
                tracing::warn!(error = %format!("{error:#}"), "cannot remove unused blobs of images");
            }
            if self.step.is_due(turn.now_ms)
                && let Err(error) = step::run(cluster, &self.store, self.restorable, &mut self.step).await
                // Otherwise, the next leader continues.
                && cluster.cleanup_time_ms().is_some()
            {
                tracing::warn!(error = %format!("{error:#}"), "cannot delete unused objects");
            }
            Duration::ZERO
        })
    }
}
