//! What a sweep asks the cluster: the time, the history and the names.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, HistoryHead};
use cratekeeper_domain::ObjectId;
use cratekeeper_store::Store;
use tokio::time::{Instant, sleep};

use super::CHECK_INTERVAL;
use crate::serve::store::why_taken;

const BARRIER_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn time_ms(cluster: &Cluster) -> anyhow::Result<u64> {
    let time_ms = cluster.deletion_time_ms();
    time_ms.context("another node leads the cluster now")
}

/// Fails unless this leader knows everything that was acknowledged, and the store belongs to its history.
pub(super) async fn owned_history(cluster: &Cluster, store: &Store) -> anyhow::Result<HistoryHead> {
    let deadline = Instant::now() + BARRIER_TIMEOUT;
    cluster.barrier(deadline).await?;
    let here = cluster.history()?;
    ensure!(cluster.is_leader(), "another node leads the cluster now");
    if let Some(problem) = why_taken(store, &cluster.lineage()?).await? {
        bail!("{problem}");
    }
    Ok(here)
}

/// Returns all objects that have a name, in order. After an upgrade or a snapshot, this waits until the rows of all packages are complete.
pub(super) async fn named_objects(cluster: &Cluster) -> anyhow::Result<Vec<ObjectId>> {
    loop {
        let reading = cluster.clone();
        let named = spawn_blocking(move || reading.read().named_objects());
        if let Some(named) = named.await?? {
            return Ok(named);
        }
        ensure!(cluster.is_leader(), "another node leads the cluster now");
        sleep(CHECK_INTERVAL).await;
    }
}
