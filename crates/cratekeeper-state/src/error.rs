//! Errors of the state store, and how to distinguish corrupt data from a disk that is full, locked or missing.

use std::error::Error;
use std::io;
use std::sync::{Arc, OnceLock};

use cratekeeper_base::with_causes;
use cratekeeper_domain::NEWEST_LEVEL;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Errors of the storage below the state: RocksDB failed, or bytes are invalid. A missing row is not an error.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    #[error("the state store failed")]
    RocksDb(#[from] rocksdb::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("the state store is corrupt: {0}")]
    Damaged(String),
    /// This binary is older than the data that it reads.
    #[error("{0}")]
    TooNew(String),
    /// The program cannot apply a log entry whose bytes are intact.
    #[error("{0}")]
    Defect(String),
}

impl From<StorageError> for io::Error {
    fn from(error: StorageError) -> io::Error {
        io::Error::other(error)
    }
}

/// The error that an older release reports when it meets a newer history.
pub fn too_new(level: u32) -> String {
    let release = env!("CARGO_PKG_VERSION");
    format!(
        "the cluster is at feature level {level}, and release {release} knows levels up to {NEWEST_LEVEL}: \
         the level never goes back, so start this node with the release that the others run"
    )
}

pub fn missing_event(sequence: u64) -> StorageError {
    StorageError::Damaged(format!("event {sequence} is missing"))
}

/// What has failed while a store was read. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct ReadFailures {
    first_corruption: Arc<OnceLock<String>>,
    /// The data may be intact, so a successful scrub clears this.
    last_io_error: Arc<Mutex<Option<(Instant, String)>>>,
}

impl ReadFailures {
    /// Records an error if it means corrupt data or a failing disk. Ignores all others.
    pub fn note(&self, error: &(dyn Error + 'static)) {
        if is_damage(error) {
            let _ = self.first_corruption.set(with_causes(error));
        } else if std::iter::successors(Some(error), |&it| it.source()).any(is_io_error) {
            *self.last_io_error.lock() = Some((Instant::now(), with_causes(error)));
        }
    }

    pub fn corruption(&self) -> Option<String> {
        self.first_corruption.get().cloned()
    }

    pub fn io_error(&self) -> Option<String> {
        self.last_io_error.lock().as_ref().map(|(_, error)| error.clone())
    }

    pub fn forget_io_error_before(&self, time: Instant) {
        self.last_io_error.lock().take_if(|(at, _)| *at <= time);
    }
}

/// True for RocksDB's I/O errors, except for a full disk.
fn is_io_error(error: &(dyn Error + 'static)) -> bool {
    error.downcast_ref::<rocksdb::Error>().is_some_and(|error| {
        error.kind() == rocksdb::ErrorKind::IOError && !error.to_string().contains("No space left")
    })
}

/// True if an error means that data has changed since it was written, or is missing. A retry does not help then.
pub fn is_damage(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<StorageError>() {
        return match error {
            StorageError::RocksDb(error) => is_damage(error),
            StorageError::Io(error) => is_damage(error),
            StorageError::Damaged(_) => true,
            StorageError::TooNew(_) | StorageError::Defect(_) => false,
        };
    }
    if let Some(error) = error.downcast_ref::<rocksdb::Error>() {
        // If a file that RocksDB has listed is missing, RocksDB reports a read error.
        return error.kind() == rocksdb::ErrorKind::Corruption
            || error.to_string().contains("No such file or directory");
    }
    if let Some(error) = error.downcast_ref::<io::Error>() {
        return error.kind() == io::ErrorKind::InvalidData
            || error.get_ref().is_some_and(|inner| is_damage(inner));
    }
    error.source().is_some_and(is_damage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_or_locked_disks_do_not_count_as_corruption() {
        let damaged = io::Error::new(io::ErrorKind::InvalidData, "a hole");
        assert!(is_damage(&damaged));
        assert!(is_damage(&StorageError::from(io::Error::other(damaged))));
        assert!(is_damage(&StorageError::Damaged("a row".to_owned())));
        assert!(!is_damage(&StorageError::TooNew("newer".to_owned())));
        for kind in [io::ErrorKind::StorageFull, io::ErrorKind::PermissionDenied] {
            assert!(!is_damage(&io::Error::from(kind)), "{kind}");
        }
    }
}
