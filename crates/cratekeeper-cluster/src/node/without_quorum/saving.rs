//! The file `CONFIRMED`, which carries the last confirmation across restarts. It is empty while the node may not rely on one.

use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use cratekeeper_base::spawn_blocking;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::TICK;
use super::allowance::{Allowance, Moment, SAVE_INTERVAL, SavedAllowance};
use crate::log_index::LogIndex;
use crate::node::{Node, checked_json};
use crate::store::write_durably;

const FILE_NAME: &str = "CONFIRMED";
/// Time between two saves while entries are applied. A power cut can take those since the last save.
const BUSY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
struct ConfirmedFile {
    incarnation: String,
    history: String,
    /// The state was synced up to this entry.
    applied: LogIndex,
    allowance: SavedAllowance,
}

/// Returns the allowance of the last run, if it belongs to this state.
pub(super) fn load(node: &Node) -> Option<Allowance> {
    let bytes = fs::read(node.options.data_dir.join(FILE_NAME)).ok()?;
    let file: ConfirmedFile = checked_json::decode(&bytes)?;
    let (history, _) = node.installation().ok()?;
    let fits = file.incarnation == node.member()?.identity.incarnation
        && file.history == history
        && file.applied <= node.state.applied();
    Allowance::restore(file.allowance, Moment::now()).filter(|_| fits)
}

/// For a node without the setting, which would not erase the file when it is cut off.
pub(super) fn remove(node: &Node) {
    if let Err(error) = fs::remove_file(node.options.data_dir.join(FILE_NAME))
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, "cannot delete the file {FILE_NAME}");
    }
}

/// The only writer, so that no late write can bring back an erased confirmation.
pub(super) async fn keep_saving(node: Arc<Node>) {
    let (mut saved_at, mut saved_index) = (Instant::now(), LogIndex::default());
    let (mut had_allowance, mut has_failed) = (None, false);
    while node.runs_after(TICK).await {
        // In this order, the index covers the confirmation.
        let allowance = node.without_quorum.lock().allowance;
        let applied = node.state.applied();
        let interval = if applied == saved_index { SAVE_INTERVAL } else { BUSY_INTERVAL };
        let is_due = (allowance.is_some() || has_failed) && interval <= saved_at.elapsed() + TICK;
        if !is_due && had_allowance == Some(allowance.is_some()) {
            continue;
        }

        (saved_at, saved_index) = (Instant::now(), applied);
        had_allowance = Some(allowance.is_some());
        let saving = Arc::clone(&node);
        let result = spawn_blocking(move || save(&saving, allowance, applied)).await;
        let result = result.unwrap_or_else(|error| Err(io::Error::other(error)));
        if !has_failed && let Err(error) = &result {
            tracing::warn!(%error, "cannot write the file {FILE_NAME}; after a restart, this node may need a quorum to serve");
        }
        has_failed = result.is_err();
    }
}

fn save(node: &Node, allowance: Option<Allowance>, applied: LogIndex) -> io::Result<()> {
    let path = node.options.data_dir.join(FILE_NAME);
    let Some(allowance) = allowance else { return write_durably(&path, b"") };

    // Without a leader, a restarted node does not know which entries of its log it may apply again.
    node.state.live().raw().flush_wal(true).map_err(io::Error::other)?;

    let (history, _) = node.installation().map_err(io::Error::other)?;
    let incarnation = node.file.lock().incarnation.clone();
    let allowance = allowance.save(Moment::now());
    let text = checked_json::encode(&ConfirmedFile { incarnation, history, applied, allowance })?;
    write_durably(&path, text.as_bytes())
}
