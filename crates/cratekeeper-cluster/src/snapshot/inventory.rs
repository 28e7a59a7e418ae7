//! The snapshots on this node's disk, in `snapshots/<term>-<leader>-<index>-<random>`. The newest is kept. It replaces the older ones,
//! except one that a transfer uses. That one stays until the next snapshot or start.

use std::cmp::Ordering;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Weak;

use cratekeeper_state::{StorageError, sync_directory};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::manifest::{InUse, SnapshotDirectory};
use crate::raft_types::SnapshotMeta;
use crate::raft_types::convert;
use crate::snapshot::Snapshot;
use cratekeeper_base::with_causes;

/// Name prefix of snapshots that are still being built. Leftovers are deleted at start.
pub(super) const UNFINISHED: &str = ".tmp-";

pub(crate) struct Snapshots {
    pub(crate) directory: PathBuf,
    pub(super) cluster: String,
    inventory: Mutex<Inventory>,
    failure: Mutex<Option<BuildFailure>>,
}

/// Why the last build failed.
#[derive(Debug, Clone)]
pub(crate) struct BuildFailure {
    pub(crate) at: Instant,
    pub(crate) why: String,
}

#[derive(Default)]
struct Inventory {
    newest: Option<SnapshotDirectory>,
    /// Replaced snapshots that may still be in transfer.
    older: Vec<(PathBuf, Weak<InUse>)>,
}

impl Snapshots {
    /// Keeps the newest complete snapshot, and deletes all others and the leftovers of a crash.
    pub(crate) fn open(directory: &Path, cluster: &str) -> Result<Snapshots, StorageError> {
        fs::create_dir_all(directory)?;
        let mut found = Vec::new();
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let unfinished =
                path.file_name().is_none_or(|name| name.to_string_lossy().starts_with(UNFINISHED));
            match SnapshotDirectory::open(path.clone()) {
                Ok(snapshot) if !unfinished && snapshot.manifest.cluster == cluster => {
                    found.push(snapshot)
                }
                Ok(_) => fs::remove_dir_all(&path)?,
                Err(error) => {
                    if error.kind() == io::ErrorKind::InvalidData {
                        tracing::error!(%error, path = %path.display(), "deleting a corrupt snapshot; the next one is built from the state");
                    }
                    fs::remove_dir_all(&path)?;
                }
            }
        }
        found.sort_by_key(order);
        let newest = found.pop();
        newest.iter().for_each(measure);
        for older in found {
            fs::remove_dir_all(&older.path)?;
        }
        Ok(Snapshots {
            directory: directory.to_owned(),
            cluster: cluster.to_owned(),
            inventory: Mutex::new(Inventory { newest, older: Vec::new() }),
            failure: Mutex::default(),
        })
    }

    pub(crate) fn newest(&self) -> Option<Snapshot> {
        let snapshot = self.inventory.lock().newest.clone()?;
        let meta = meta_of(&snapshot).ok()?;
        Some(Snapshot { meta, snapshot })
    }

    /// A corrupt file in the newest snapshot, if one was found. Another snapshot must replace this one, because it cannot be sent to other
    /// nodes.
    pub(crate) fn corrupt_file(&self) -> Option<PathBuf> {
        self.newest_directory()?.corrupt_file()
    }

    pub(crate) fn newest_directory(&self) -> Option<SnapshotDirectory> {
        self.inventory.lock().newest.clone()
    }

    /// Adds a finished snapshot to the inventory, and returns the newest one afterwards. That can be another: a build runs in parallel with
    /// Raft, so a newer snapshot may have been installed in the meantime. The directory must be complete and synced.
    pub(super) fn put(
        &self,
        snapshot: SnapshotDirectory,
    ) -> Result<SnapshotDirectory, StorageError> {
        sync_directory(&self.directory)?;
        let mut inventory = self.inventory.lock();
        let (newest, outdated) = match inventory.newest.take() {
            Some(newest) if !is_outdated(&newest, &snapshot) => (newest, Some(snapshot)),
            replaced => (snapshot, replaced),
        };
        measure(&newest);
        inventory.newest = Some(newest.clone());
        // This drops the outdated snapshot. A transfer may still hold a clone.
        let outdated = outdated.map(|it| (it.path.clone(), it.in_use()));
        inventory.older.extend(outdated);
        inventory.older.retain(|(path, in_use)| in_use.strong_count() > 0 || !is_deleted(path));
        Ok(newest)
    }

    /// Returns the path for a new snapshot up to `meta`. No other snapshot ever had it, so deleting an old one never affects a new one.
    pub(super) fn new_path(&self, meta: &SnapshotMeta) -> PathBuf {
        let (term, leader, index) = match &meta.last_log_id {
            None => (0, 0, 0),
            Some(id) => (id.leader_id.term, id.leader_id.node_id, id.index),
        };
        let random = uuid::Uuid::new_v4().simple();
        self.directory.join(format!("{term:010}-{leader:010}-{index:020}-{random}"))
    }

    pub(super) fn note_built(&self) {
        *self.failure.lock() = None;
    }

    pub(super) fn note_failed(&self, error: &StorageError) {
        let why = with_causes(error);
        tracing::error!(why, "cannot create a snapshot; retrying in a minute");
        let at = Instant::now();
        *self.failure.lock() = Some(BuildFailure { at, why });
    }

    /// Why the last build failed. `None` if it succeeded.
    pub(crate) fn failure(&self) -> Option<BuildFailure> {
        self.failure.lock().clone()
    }
}

/// Whether `other` must replace `newest`. Of two snapshots of the same state, the older one stays, because a transfer may be using it.
fn is_outdated(newest: &SnapshotDirectory, other: &SnapshotDirectory) -> bool {
    match order(newest).cmp(&order(other)) {
        Ordering::Less => true,
        Ordering::Equal => newest.corrupt_file().is_some(),
        Ordering::Greater => false,
    }
}

/// Deletes a directory. If that fails, the next snapshot or the next start tries again.
fn is_deleted(path: &Path) -> bool {
    match fs::remove_dir_all(path) {
        Ok(()) => true,
        Err(error) if error.kind() == io::ErrorKind::NotFound => true,
        Err(error) => {
            tracing::warn!(%error, path = %path.display(), "cannot delete an old snapshot");
            false
        }
    }
}

pub(super) fn meta_of(snapshot: &SnapshotDirectory) -> Result<SnapshotMeta, StorageError> {
    snapshot.meta().map_err(|error| StorageError::Damaged(error.to_string()))
}

fn measure(newest: &SnapshotDirectory) {
    let bytes: u64 = newest.manifest.files.iter().map(|file| file.size).sum();
    metrics::gauge!("cratekeeper_snapshot_bytes").set(bytes as f64);
}

fn order(snapshot: &SnapshotDirectory) -> Option<crate::raft_types::LogId> {
    snapshot.manifest.last_log_id.as_ref().map(convert::log_id_from_pb)
}

#[cfg(test)]
mod tests {
    use openraft::vote::RaftLeaderId;

    use super::*;
    use crate::raft_types::LogId;
    use crate::snapshot::manifest::{SnapshotManifest, write_manifest};

    fn add(snapshots: &Snapshots, index: u64) -> SnapshotDirectory {
        type LeaderId = openraft::type_config::alias::LeaderIdOf<crate::raft_types::TypeConfig>;
        let last = LogId::new(LeaderId::new(1, 1), index);
        let manifest = SnapshotManifest {
            cluster: "tests".to_owned(),
            last_log_id: Some(convert::log_id_to_pb(&last)),
            membership: Some(convert::stored_membership_to_pb(&Default::default())),
            ..SnapshotManifest::default()
        };
        let path = snapshots
            .new_path(&SnapshotMeta { last_log_id: Some(last), ..SnapshotMeta::default() });
        fs::create_dir(&path).expect("a directory");
        write_manifest(&path, &manifest).expect("writes");
        SnapshotDirectory::open(path).expect("opens")
    }

    fn on_disk(snapshots: &Snapshots) -> usize {
        fs::read_dir(&snapshots.directory).expect("lists").count()
    }

    #[test]
    fn an_older_snapshot_never_replaces_a_newer_one() {
        let directory = tempfile::tempdir().expect("a directory");
        let snapshots = Snapshots::open(directory.path(), "tests").expect("opens");
        let index = |snapshot: &SnapshotDirectory| order(snapshot).map(|id| id.index);
        // A build of 532 ends after 577 was installed. Then 577 is built again.
        for (put, newest) in [(577, 577), (532, 577), (577, 577), (532, 577), (600, 600)] {
            let kept = snapshots.put(add(&snapshots, put)).expect("puts");
            assert_eq!(index(&kept), Some(newest), "after {put}");
            kept.verify().expect("it is complete");
            SnapshotDirectory::open(kept.path.clone()).expect("it is still on disk");
        }
        let again = Snapshots::open(directory.path(), "tests").expect("opens");
        let newest = again.newest_directory().expect("a snapshot");
        assert_eq!((index(&newest), on_disk(&again)), (Some(600), 1));
    }

    #[test]
    fn a_snapshot_in_transfer_stays_until_the_transfer_ends() {
        let directory = tempfile::tempdir().expect("a directory");
        let snapshots = Snapshots::open(directory.path(), "tests").expect("opens");
        let sending = snapshots.put(add(&snapshots, 1)).expect("puts");
        // The same state is built again, and replaced.
        for index in [1, 2, 3] {
            snapshots.put(add(&snapshots, index)).expect("puts");
            assert!(sending.path.exists(), "after {index}");
        }
        let path = sending.path.clone();
        drop(sending);
        // Someone has deleted it by hand.
        fs::remove_dir_all(path).expect("it can go");
        snapshots.put(add(&snapshots, 4)).expect("puts");
        assert_eq!(on_disk(&snapshots), 1);
    }
}
