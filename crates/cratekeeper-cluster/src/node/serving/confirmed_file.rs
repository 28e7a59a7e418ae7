//! The file `CONFIRMED`, which carries the last confirmation across restarts. It is empty while the node may not rely on one.

use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use cratekeeper_base::spawn_blocking;
use cratekeeper_state::{LogIndex, write_durably};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::observing::moment;
use crate::node::{Node, checked_json};
use crate::serving::{GracePeriod, Observation, SAVE_INTERVAL, SavedGracePeriod};

const FILE_NAME: &str = "CONFIRMED";
const TICK: Duration = Duration::from_millis(250);
/// Time between two syncs of the state while entries are applied. A power cut can take those since the last one.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
struct ConfirmedFile {
    incarnation: String,
    history: String,
    /// The state was synced up to this entry.
    applied: LogIndex,
    #[serde(rename = "allowance")]
    period: SavedGracePeriod,
}

/// Call this before anything can confirm the node.
pub(crate) fn start(node: &Arc<Node>) {
    if node.options.reads_without_quorum.is_zero() {
        // Without the setting, nothing would erase the file after a partition.
        return remove(node);
    }
    if let Some(saved) = load(node) {
        node.observe(Observation::SavedGracePeriod(saved));
    }
    node.keep_running("save the confirmation", keep_saving(node.clone()));
}

/// Returns the grace period of the last run, if it belongs to this state.
fn load(node: &Node) -> Option<GracePeriod> {
    let bytes = fs::read(node.options.data_dir.join(FILE_NAME)).ok()?;
    let file: ConfirmedFile = checked_json::decode(&bytes)?;
    let (history, _) = node.installation().ok()?;
    let fits = file.incarnation == node.member()?.identity.incarnation
        && file.history == history
        && file.applied <= node.state.applied();
    GracePeriod::restore(file.period, moment()).filter(|_| fits)
}

/// Unlike a write, this also works on a full disk.
pub(super) fn remove(node: &Node) {
    if let Err(error) = fs::remove_file(node.options.data_dir.join(FILE_NAME))
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, "cannot delete the file {FILE_NAME}");
    }
}

/// The only writer, so that no late write can bring back an erased confirmation.
async fn keep_saving(node: Arc<Node>) {
    let (mut saved_at, mut synced_at) = (Instant::now(), Instant::now());
    let (mut synced_index, mut had_period, mut has_failed) = (LogIndex::default(), None, false);
    while node.runs_after(TICK).await {
        // In this order, the index covers the confirmation.
        let period = node.serving().contact.grace_period;
        let applied = node.state.applied();
        let is_old = SAVE_INTERVAL <= saved_at.elapsed() + TICK;
        let must_save =
            had_period != Some(period.is_some()) || (is_old && (period.is_some() || has_failed));
        let is_unsynced = period.is_some() && applied != synced_index;

        if must_save {
            (saved_at, had_period) = (Instant::now(), Some(period.is_some()));
            let saving = Arc::clone(&node);
            let result = spawn_blocking(move || {
                // An outdated file would hide the time since then, or that the node was cut off.
                save(&saving, period, applied).inspect_err(|_| remove(&saving))
            });
            let result = result.await.unwrap_or_else(|error| Err(io::Error::other(error)));
            if !has_failed && let Err(error) = &result {
                tracing::warn!(%error, "cannot write the file {FILE_NAME}; after a restart, this node needs a quorum to serve");
            }
            has_failed = result.is_err();
        } else if is_unsynced && SYNC_INTERVAL <= synced_at.elapsed() {
            (synced_at, synced_index) = (Instant::now(), applied);
            let syncing = Arc::clone(&node);
            // The next save syncs again, and reports a failure.
            let _ = spawn_blocking(move || sync_state(&syncing)).await;
        }
    }
}

fn save(node: &Node, period: Option<GracePeriod>, applied: LogIndex) -> io::Result<()> {
    let path = node.options.data_dir.join(FILE_NAME);
    let write = |text: &str| node.writes.watch(|| write_durably(&path, text.as_bytes()));
    let Some(period) = period else { return write("") };
    sync_state(node)?;

    let (history, _) = node.installation().map_err(io::Error::other)?;
    let incarnation = node.file.lock().incarnation.clone();
    let period = period.save(moment());
    write(&checked_json::encode(&ConfirmedFile { incarnation, history, applied, period })?)?;

    // The confirmation may have been erased during the write, by a node that exits before the next one.
    if node.serving().contact.grace_period.is_none() {
        remove(node);
    }
    Ok(())
}

/// Without a leader, a restarted node does not know which entries of its log it may apply again.
fn sync_state(node: &Node) -> io::Result<()> {
    let live = node.state.live();
    node.writes.watch(|| live.raw().flush_wal(true)).map_err(io::Error::other)
}
