//! Index files that are ready to send: the joined lines of a crate, cached in memory up to a limit in bytes.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::SizedCache;
use cratekeeper_wire::pb::state;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, prefix};
use super::generation::Generations;
use crate::api::IndexFile;

/// The key is the canonical name.
pub(crate) struct IndexFiles(SizedCache<String, Arc<IndexFile>>);

impl IndexFiles {
    pub(crate) fn new(bytes_max: usize) -> IndexFiles {
        IndexFiles(SizedCache::new(bytes_max))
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
        let Some(file) = read(&generations.live(), &canonical)? else {
            return Ok(None);
        };
        let file = Arc::new(file);
        self.insert(generations, canonical, &file)?;
        Ok((file.lower_name == lower_name).then_some(file))
    }

    /// Call this after the write that changed these crates, and before the change is reported to anyone.
    pub(crate) fn forget<'a>(&self, canonical_names: impl IntoIterator<Item = &'a str>) {
        let mut cached = self.0.lock();
        for name in canonical_names {
            cached.remove(name);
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
        let row = generations
            .live()
            .get_message::<state::CrateRow>(Family::Crates, canonical.as_bytes())?;
        if row.is_some_and(|row| row.file_position == file.position) {
            cached.insert(canonical, file.clone(), weight(file));
        }
        Ok(())
    }
}

/// Estimates the memory of a file. Its compressed forms, if it gets any, add about a quarter.
fn weight(file: &IndexFile) -> usize {
    file.bytes.len() / 4 * 5
}

/// Reads row and lines as of one point in time. Otherwise an old file could get a new ETag.
fn read(database: &Database, canonical: &str) -> Result<Option<IndexFile>, StorageError> {
    loop {
        let Some(row) =
            database.get_message::<state::CrateRow>(Family::Crates, canonical.as_bytes())?
        else {
            return Ok(None);
        };
        let mut bytes = Vec::new();
        let lines = prefix(canonical);
        for item in database.scan(Family::Lines, &lines, &lines)? {
            bytes.extend_from_slice(&item?.1);
        }
        let again =
            database.get_message::<state::CrateRow>(Family::Crates, canonical.as_bytes())?;
        if again.as_ref().map(|row| row.file_position) != Some(row.file_position) {
            continue;
        }
        if row.lines == 0 {
            return Ok(None);
        }
        let hash = hex::encode(row.file_leaf.get(..8).unwrap_or_default());
        return Ok(Some(IndexFile {
            lower_name: row.name.to_ascii_lowercase(),
            // The buffer can be twice as large as its content.
            bytes: Bytes::copy_from_slice(&bytes),
            etag: format!("\"{}-{hash}\"", row.file_position),
            position: row.file_position,
            forms: Default::default(),
        }));
    }
}
