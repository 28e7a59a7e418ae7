//! One step of a sweep: lists some folders, records which of their objects have no name, and deletes those that have waited long enough. Most
//! stores need only one step. A step that is interrupted is repeated.

use std::time::Duration;

use anyhow::Context;
use cratekeeper_cluster::{Cluster, HistoryHead};
use cratekeeper_mirror::public::changing;
use cratekeeper_store::{Folders, Store};

use super::Timer;
use super::deletion::delete;
use super::leader::{named_objects, owned_history, time_ms};
use super::progress::{Progress, SWEEP_INTERVAL_MS};
use super::record::Names;
use super::records::Records;

/// Name of the record with the [`Progress`].
const PROGRESS: &str = "progress";
const RETRY_INTERVAL_MS: u64 = 10 * 60 * 1000;
/// A step ends with the folder in which it reaches this number of objects. Each step reads all names, so there should be few.
const OBJECTS_PER_STEP: usize = 1_000_000;
/// Uploads are finished or abandoned much earlier.
const UPLOAD_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// The result of a step that does not have to be repeated.
struct Swept {
    at_ms: u64,
    /// Why something was not deleted. The next sweep tries again, and the other folders do not wait for that.
    failure: Option<anyhow::Error>,
}

/// Does the next step, unless another leader has swept lately, and sets the timer for the one after it.
pub(super) async fn run(
    cluster: &Cluster,
    store: &Store,
    restorable: Duration,
    timer: &mut Timer,
) -> anyhow::Result<()> {
    let began_ms = time_ms(cluster)?;
    *timer = Timer::new(began_ms, RETRY_INTERVAL_MS);
    let here = owned_history(cluster, store).await?;
    let record_store = store.sweep_records();
    let stored = record_store.get(PROGRESS).await?;
    let (bytes, stamp) = stored.map(|stored| (stored.bytes, stored.stamp)).unzip();
    let last = Progress::of(&here.history, &bytes.unwrap_or_default());
    let pause_ms = last.pause_ms(began_ms);
    if pause_ms > 0 {
        // The leader of that time may have stopped.
        report(last.succeeded_at_ms);
        *timer = Timer::new(began_ms, pause_ms);
        return Ok(());
    }
    let listing = store.list_folders(last.next_folder, OBJECTS_PER_STEP);
    let folders = listing.await?;
    if folders.objects.is_empty() && stamp.is_none() {
        // A registry that has never had an object needs no records, and no right to delete.
        report(began_ms);
        *timer = Timer::new(began_ms, SWEEP_INTERVAL_MS);
        return Ok(());
    }
    let swept = sweep(cluster, store, restorable, &here, &folders, began_ms).await?;
    let next = last.after(folders.next, swept.failure.is_some(), swept.at_ms);
    let written = record_store.replace(PROGRESS, serde_json::to_vec(&next)?.into(), stamp.as_ref());
    written.await.context("record the progress of garbage collection")?;
    report(next.succeeded_at_ms);
    *timer = Timer::new(swept.at_ms, next.pause_ms(swept.at_ms));
    swept.failure.map_or(Ok(()), Err)
}

/// Sweeps folders that were listed after the leader had confirmed `here`.
async fn sweep(
    cluster: &Cluster,
    store: &Store,
    restorable: Duration,
    here: &HistoryHead,
    folders: &Folders,
    began_ms: u64,
) -> anyhow::Result<Swept> {
    let records = Records::new(store.sweep_records(), &here.history);
    // The names are read after the listing, because an object exists before it gets one.
    let mut named = Box::pin(changing::named_objects(store)).await?;
    named.extend(named_objects(cluster).await?);
    named.sort_unstable();
    let at_ms = time_ms(cluster)?;
    let names = Names::new(named, began_ms, at_ms);
    let updating = records.update(&folders.objects, names, restorable);
    let found = updating.await?;
    let deleted = delete(cluster, store, here, found.due).await?;
    let mut failure = deleted.failure;
    if folders.next.is_none() {
        failure = failure.or(store.end_old_uploads(UPLOAD_AGE).await.err());
    }
    tracing::info!(
        objects = folders.objects.len(),
        deleted = deleted.objects,
        waiting = found.unnamed - deleted.objects,
        "looked for objects that are not in use"
    );
    let failure = failure.map(anyhow::Error::new);
    Ok(Swept { at_ms, failure })
}

/// Sets the metric with the time of the last sweep.
pub(super) fn report(swept_at_ms: u64) {
    let seconds = swept_at_ms as f64 / 1e3;
    metrics::gauge!("cratekeeper_image_last_sweep_timestamp_seconds").set(seconds);
}
