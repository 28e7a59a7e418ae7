//! Builds a snapshot: a checkpoint made of hard links. It is never taken at the same time as apply, but is hashed and published in parallel
//! with it. The metadata is read from the checkpoint itself, so that it always matches the content.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use cratekeeper_base::spawn_blocking;
use cratekeeper_faults::point;
use cratekeeper_state::{Database, Generation, StorageError, is_damage, sync_tree};
use cratekeeper_wire::pb::peer as pb;
use openraft::storage::RaftSnapshotBuilder;
use rocksdb::checkpoint::Checkpoint;

use super::inventory::{Snapshots, UNFINISHED, meta_of};
use super::manifest::{self, SnapshotDirectory};
use crate::raft_types::convert;
use crate::raft_types::{RaftRows, SnapshotMeta, TypeConfig};
use crate::snapshot::Snapshot;

/// A checkpoint that was taken and waits to be hashed.
pub(crate) struct SnapshotBuilder {
    snapshots: Arc<Snapshots>,
    checkpoint: PathBuf,
    /// Whether taking the checkpoint succeeded. `None` after the build.
    taken: Option<Result<(), StorageError>>,
    required: bool,
}

/// Version of the storage engine that wrote the files of a snapshot. Only recorded to help investigations.
const ROCKSDB_VERSION: &str = "11";

impl Snapshots {
    /// Takes the checkpoint. Must not run at the same time as apply. `required`: Raft cannot continue without this snapshot.
    pub(crate) async fn begin(
        self: &Arc<Snapshots>,
        live: Arc<Generation>,
        required: bool,
    ) -> SnapshotBuilder {
        let checkpoint =
            self.directory.join(format!("{UNFINISHED}{}", uuid::Uuid::new_v4().simple()));
        let path = checkpoint.clone();
        let taking = spawn_blocking(move || take_checkpoint(&live, &path));
        let taken = taking.await.map_err(io::Error::other);
        point!("snapshot-taken");
        SnapshotBuilder {
            snapshots: self.clone(),
            checkpoint,
            taken: Some(taken.map_err(StorageError::from).flatten()),
            required,
        }
    }
}

/// Flushes the state and links its files.
fn take_checkpoint(live: &Generation, path: &Path) -> Result<(), StorageError> {
    // Someone may have deleted the directory to free space.
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
    }
    Ok(Checkpoint::new(live.raw())?.create_checkpoint(path)?)
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotDirectory;

    /// For openraft, an error is fatal. But a full disk, for example, does not prevent the node from serving. So after a failure, this
    /// returns an empty snapshot, which openraft ignores. `Node::mend_snapshot` tries again later.
    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        let taken =
            self.taken.take().ok_or_else(|| io::Error::other("the snapshot was already built"))?;
        let (snapshots, checkpoint) = (self.snapshots.clone(), self.checkpoint.clone());
        let built = spawn_blocking(move || {
            let built = taken
                .and_then(|()| describe(&snapshots, &checkpoint))
                .and_then(|described| publish(&snapshots, &checkpoint, described));
            if built.is_err() {
                // It would keep deleted files of the state on the disk. Leftovers disappear at the next start.
                let _ = fs::remove_dir_all(&checkpoint);
            }
            built
        });
        match built.await? {
            Ok(snapshot) => {
                self.snapshots.note_built();
                Ok(snapshot)
            }
            Err(error) if self.required || is_damage(&error) => Err(error.into()),
            Err(error) => {
                self.snapshots.note_failed(&error);
                Ok(no_snapshot(&self.checkpoint))
            }
        }
    }
}

/// A snapshot of nothing, which is never newer than what openraft knows.
fn no_snapshot(path: &Path) -> Snapshot {
    Snapshot {
        meta: SnapshotMeta::default(),
        snapshot: SnapshotDirectory::new(path.to_owned(), pb::SnapshotManifest::default()),
    }
}

fn publish(
    snapshots: &Arc<Snapshots>,
    checkpoint: &Path,
    mut described: pb::SnapshotManifest,
) -> Result<Snapshot, StorageError> {
    let started = Instant::now();
    described.files = hash_files(checkpoint, snapshots.newest_directory().as_ref())?;
    let bytes: u64 = described.files.iter().map(|file| file.size).sum();
    point!("snapshot-hashed");
    manifest::write_manifest(checkpoint, &described)?;
    point!("snapshot-described");
    sync_tree(checkpoint)?;
    let meta =
        manifest::meta(&described).map_err(|error| StorageError::Damaged(error.to_string()))?;
    let path = snapshots.new_path(&meta);
    fs::rename(checkpoint, &path)?;
    point!("snapshot-renamed");
    let newest = snapshots.put(SnapshotDirectory::open(path)?)?;
    point!("snapshot-shelved");
    metrics::histogram!("cratekeeper_snapshot_build_duration_seconds")
        .record(started.elapsed().as_secs_f64());
    tracing::info!(
        sequence = described.sequence,
        bytes,
        ms = started.elapsed().as_millis(),
        "snapshot created"
    );
    Ok(Snapshot { meta: meta_of(&newest)?, snapshot: newest })
}

/// Reads everything but the list of files from the checkpoint.
fn describe(
    snapshots: &Snapshots,
    checkpoint: &Path,
) -> Result<pb::SnapshotManifest, StorageError> {
    let database = Database::open_read_only(checkpoint)?;
    let (head, format) = (database.head()?, database.format()?);
    Ok(pb::SnapshotManifest {
        cluster: snapshots.cluster.clone(),
        last_log_id: database.applied()?.as_ref().map(convert::log_id_to_pb),
        membership: Some(convert::stored_membership_to_pb(&database.membership()?)),
        sequence: head.sequence,
        chain: head.chain,
        state_format: format,
        min_reader_format: format,
        rocksdb: ROCKSDB_VERSION.to_owned(),
        files: Vec::new(),
    })
}

/// Hashes the files of a checkpoint. Tables never change once written, so a table that the previous snapshot has under the same name and
/// inode keeps its hash.
fn hash_files(
    checkpoint: &Path,
    previous: Option<&SnapshotDirectory>,
) -> Result<Vec<pb::SnapshotFile>, StorageError> {
    let known: BTreeMap<&str, (&Path, &pb::SnapshotFile)> = previous
        .map(|previous| {
            let files = previous.manifest.files.iter();
            files.map(|file| (file.name.as_str(), (previous.path.as_path(), file))).collect()
        })
        .unwrap_or_default();
    let mut files = Vec::new();
    for entry in fs::read_dir(checkpoint)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if !entry.file_type()?.is_file() || is_outside_state(&name) {
            continue;
        }
        let size = entry.metadata()?.len();
        let kept = known.get(name.as_str()).filter(|(directory, file)| {
            name.ends_with(".sst")
                && file.size == size
                && same_inode(&entry.path(), &directory.join(&name))
        });
        files.push(match kept {
            Some((_, file)) => (*file).clone(),
            None => manifest::describe_file(checkpoint, &name)?,
        });
    }
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}

/// True for files that are not part of the state: RocksDB's own log and lock, which remain after the checkpoint was opened, and the
/// manifest.
pub(super) fn is_outside_state(name: &str) -> bool {
    name == "LOCK"
        || name == "LOG"
        || name.starts_with("LOG.old")
        || name == manifest::MANIFEST_FILE
        || name == manifest::MANIFEST_HASH_FILE
}

pub(crate) fn same_inode(a: &Path, b: &Path) -> bool {
    match (fs::metadata(a), fs::metadata(b)) {
        (Ok(a), Ok(b)) => a.ino() == b.ino() && a.dev() == b.dev(),
        (Err(_), _) | (_, Err(_)) => false,
    }
}
