//! Index files that are ready to send: the joined lines of a crate, cached in memory up to a limit in bytes.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::SizedCache;
use cratekeeper_base::memory::CacheLimit;
use cratekeeper_domain::CanonicalName;
use cratekeeper_wire::pb::state::CrateRow;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, prefix};
use super::generation::Generations;
use super::moment::Moment;
use super::queries::crate_row;
use crate::results::IndexFile;

/// The key is the canonical name.
pub(crate) struct IndexFiles(SizedCache<String, Arc<IndexFile>>);

impl IndexFiles {
    pub(crate) fn new(bytes_max: usize) -> IndexFiles {
        IndexFiles(SizedCache::new(CacheLimit::Pooled(bytes_max)))
    }

    /// Returns the index file of the crate with the lower-case name `lower_name`. For cargo, names that match only in canonical form are
    /// different names.
    pub(crate) fn get(
        &self,
        generations: &Generations,
        lower_name: &str,
    ) -> Result<Option<Arc<IndexFile>>, StorageError> {
        let canonical = lower_name.replace('-', "_");
        if let Some(file) = self.0.get(&canonical) {
            return Ok((file.lower_name == lower_name).then_some(file));
        }

        // Clients ask for many names that do not exist. Those need no snapshot, which takes the lock of the database.
        if file_position(&generations.live(), &canonical)?.is_none() {
            return Ok(None);
        }

        let Some(file) = read(&generations.live(), &canonical)?.map(Arc::new) else {
            return Ok(None);
        };
        self.insert(generations, canonical, &file)?;
        Ok((file.lower_name == lower_name).then_some(file))
    }

    /// Call this after the write that changed these crates, and before the change is reported to anyone.
    pub(crate) fn forget(&self, crates: &[&CanonicalName]) {
        // With one lock, crates that were published together leave the cache together.
        let mut cached = self.0.lock();
        for name in crates {
            cached.remove(name.as_str());
        }
    }

    pub(crate) fn forget_all(&self) {
        self.0.clear();
    }

    fn insert(
        &self,
        generations: &Generations,
        canonical: String,
        file: &Arc<IndexFile>,
    ) -> Result<(), StorageError> {
        let mut cached = self.0.lock();
        // Since the file was read, a write or another generation may have removed this crate from the cache. Inserting the old file now
        // would keep it forever, so its position is compared with the current one.
        if file_position(&generations.live(), &canonical)? == Some(file.position) {
            cached.insert(canonical, file.clone(), weight(file));
        }
        Ok(())
    }
}

/// Estimates the memory of a file. Its compressed forms, if it gets any, add about a quarter.
fn weight(file: &IndexFile) -> usize {
    file.bytes.len() / 4 * 5
}

/// Returns the position of the last event that has changed the index file.
fn file_position(database: &Database, canonical: &str) -> Result<Option<u64>, StorageError> {
    Ok(crate_row(database, canonical)?.map(|row| row.file_position))
}

/// Reads row and lines as of one point in time. Otherwise an old file could get a new ETag.
fn read(database: &Database, canonical: &str) -> Result<Option<IndexFile>, StorageError> {
    let moment = Moment::now(database);
    let krate = moment.message::<CrateRow>(Family::Crates, canonical.as_bytes())?;
    let Some(row) = krate.filter(|row| row.lines > 0) else {
        return Ok(None);
    };

    let mut bytes = Vec::new();
    moment.visit(Family::Lines, &prefix(canonical), |_, line| {
        bytes.extend_from_slice(line);
        Ok(())
    })?;

    let hash = hex::encode(row.file_leaf.get(..8).unwrap_or_default());
    Ok(Some(IndexFile {
        lower_name: row.name.to_ascii_lowercase(),
        // The buffer can be twice as large as its content.
        bytes: Bytes::copy_from_slice(&bytes),
        etag: format!("\"{}-{hash}\"", row.file_position),
        position: row.file_position,
        forms: Default::default(),
    }))
}
