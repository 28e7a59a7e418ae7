//! Installs a snapshot. It moves to `snapshots/`, the next generation is built from hard links and checked, and then becomes live. After a
//! crash, either the old or the new generation is live. openraft installs the snapshot in `snapshots/` again if it is newer
//! (`restore_from_snapshot`).

use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use cratekeeper_faults::point;
use cratekeeper_state::{Database, State, StorageError};

use super::build::is_outside_state;
use super::inventory::{Snapshots, meta_of};
use super::manifest::SnapshotDirectory;
use crate::raft_types::{RaftRows, SnapshotMeta};

impl Snapshots {
    /// Installs a snapshot, unless it is older than what is applied. Every file was verified when it was received, and is verified again if
    /// it has been on disk since.
    pub(crate) fn install(
        self: &Arc<Snapshots>,
        state: &State,
        meta: &SnapshotMeta,
        snapshot: SnapshotDirectory,
    ) -> Result<(), StorageError> {
        let started = Instant::now();
        if meta.last_log_id < state.live().applied()? {
            tracing::warn!("skipped a snapshot that is older than the applied state");
            return Ok(());
        }
        let snapshot = self.adopt(meta, snapshot)?;
        point!("install-shelved");
        let (number, path) = state.generations.next_path()?;
        link_files(&snapshot, &path)?;
        point!("install-linked");
        let database = Database::open(&path)?;
        check(&database, meta, &snapshot)?;
        point!("install-checked");
        state.switch(number, database)?;
        point!("install-switched");
        metrics::histogram!("cratekeeper_snapshot_install_duration_seconds")
            .record(started.elapsed().as_secs_f64());
        tracing::info!(
            sequence = snapshot.manifest.sequence,
            ms = started.elapsed().as_millis(),
            "snapshot installed"
        );
        Ok(())
    }

    /// Moves a received snapshot from `incoming/` to `snapshots/`. One that is already there stays.
    fn adopt(
        &self,
        meta: &SnapshotMeta,
        snapshot: SnapshotDirectory,
    ) -> Result<SnapshotDirectory, StorageError> {
        if snapshot.path.parent() == Some(&self.directory) {
            // The snapshot was verified when it was received, but may have become corrupt on disk.
            snapshot.verify()?;
            return Ok(snapshot);
        }
        let path = self.new_path(meta);
        cratekeeper_state::sync_tree(&snapshot.path).map_err(at("sync", &snapshot.path))?;
        fs::rename(&snapshot.path, &path).map_err(at("shelve", &snapshot.path))?;
        let adopted = snapshot.moved(path);
        self.put(adopted.clone())?;
        Ok(adopted)
    }
}

/// Tables are shared by hard link. Files that RocksDB writes to again are copied.
fn link_files(snapshot: &SnapshotDirectory, target: &Path) -> Result<(), StorageError> {
    fs::create_dir_all(target).map_err(at("create", target))?;
    for file in &snapshot.manifest.files {
        let (from, to) = (snapshot.path.join(&file.name), target.join(&file.name));
        if is_outside_state(&file.name) {
            continue;
        }
        if file.name.ends_with(".sst") {
            fs::hard_link(&from, &to).map_err(at("link", &from))?;
        } else {
            fs::copy(&from, &to).map_err(at("copy", &from))?;
        }
    }
    Ok(())
}

/// Adds the failed action and its path to an error.
fn at(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> io::Error {
    let path = path.display().to_string();
    move |error| io::Error::new(error.kind(), format!("{what} {path}: {error}"))
}

fn check(
    database: &Database,
    meta: &SnapshotMeta,
    snapshot: &SnapshotDirectory,
) -> Result<(), StorageError> {
    let head = database.head()?;
    let same = database.applied()? == meta.last_log_id
        && database.membership()? == meta.last_membership
        && head.sequence == snapshot.manifest.sequence
        && head.chain == snapshot.manifest.chain
        && meta_of(snapshot)? == *meta;
    if same {
        Ok(())
    } else {
        Err(StorageError::Damaged(
            "the content of a snapshot does not match its manifest".to_owned(),
        ))
    }
}
