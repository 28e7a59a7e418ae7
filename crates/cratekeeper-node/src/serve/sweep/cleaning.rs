//! Removes blobs that no manifest of their image has named for a day. The decision about each checks that again, so pushes need no pause.
//! Afterwards, the size of the others is measured, because that looks at the same rows.

use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Actor, ImageChange};

use super::Timer;

const CLEAN_INTERVAL_MS: u64 = 60 * 60 * 1000;
/// Maximum number of blobs in one command, which must fit into a message between nodes.
const BLOBS_PER_COMMAND_MAX: usize = 1_000;
/// Maximum number of blobs that are removed at once. The next check continues.
const BLOBS_PER_CLEANING_MAX: usize = 10_000;
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

/// Removes all that is unused at this time, and sets the timer for the next cleaning.
pub(super) async fn clean(cluster: &Cluster, now_ms: u64, timer: &mut Timer) -> anyhow::Result<()> {
    *timer = Timer::new(now_ms, CLEAN_INTERVAL_MS);
    let reading = cluster.clone();
    let unused =
        spawn_blocking(move || reading.read().unused_blobs(now_ms, BLOBS_PER_CLEANING_MAX))
            .await??;
    let mut found = 0;
    for (image, blobs) in unused {
        for blobs in blobs.chunks(BLOBS_PER_COMMAND_MAX) {
            found += blobs.len();
            let blobs = blobs.to_vec();
            let command = ImageChange::Clean { blobs }.of(image.clone()).into();
            cluster.execute_within(Actor::default(), command, COMMAND_TIMEOUT).await?;
        }
    }
    if found >= BLOBS_PER_CLEANING_MAX {
        *timer = Timer::default();
    }
    if found > 0 {
        tracing::info!(blobs = found, "removed unused blobs of images");
    }
    let reading = cluster.clone();
    report(spawn_blocking(move || reading.read().image_blob_bytes()).await??);
    Ok(())
}

/// Sets the metric with the size of all blobs.
pub(super) fn report(bytes: u64) {
    metrics::gauge!("cratekeeper_image_stored_bytes").set(bytes as f64);
}
