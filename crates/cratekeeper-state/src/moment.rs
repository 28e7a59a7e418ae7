//! The state as of one moment, for readers whose rows must agree with each other while apply continues.

use prost::Message;
use rocksdb::{PrefixRange, ReadOptions, Snapshot};

use super::database::Database;
use super::error::StorageError;
use super::families::Family;
use super::values::{decode, number};

pub(super) struct Moment<'a> {
    database: &'a Database,
    snapshot: Snapshot<'a>,
    fills_cache: bool,
}

impl<'a> Moment<'a> {
    pub(super) fn now(database: &'a Database) -> Moment<'a> {
        let snapshot = database.raw().snapshot();
        Moment { database, snapshot, fills_cache: true }
    }

    /// For readers of so many rows that these would replace everything in the cache of the database.
    pub(super) fn uncached(database: &'a Database) -> Moment<'a> {
        Moment { fills_cache: false, ..Moment::now(database) }
    }

    /// RocksDB's number of the last write that this moment includes.
    pub(super) fn last_write(&self) -> u64 {
        self.snapshot.sequence_number()
    }

    fn options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.fill_cache(self.fills_cache);
        options
    }

    pub(super) fn get(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        let handle = self.database.family(family)?;
        let found = self.snapshot.get_cf_opt(handle, key, self.options());
        Ok(found.inspect_err(|error| self.database.failures().note(error))?)
    }

    pub(super) fn message<M: Message + Default>(
        &self,
        family: Family,
        key: &[u8],
    ) -> Result<Option<M>, StorageError> {
        self.get(family, key)?.map(|row| decode(family, &row)).transpose()
    }

    /// Returns a position or a sequence. 0 if there is no such row.
    pub(super) fn number(&self, family: Family, key: &[u8]) -> Result<u64, StorageError> {
        self.get(family, key)?.map_or(Ok(0), |row| number(family, &row))
    }

    /// Calls `visit` for each row whose key begins with `prefix`, in order. It gets the rest of the key, and the value.
    pub(super) fn visit(
        &self,
        family: Family,
        prefix: &[u8],
        visit: impl FnMut(&[u8], &[u8]) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        self.visit_with(self.options(), family, prefix, visit)
    }

    /// Like `visit`, for so many rows that they would replace everything in the cache of the database.
    pub(super) fn visit_uncached(
        &self,
        family: Family,
        prefix: &[u8],
        visit: impl FnMut(&[u8], &[u8]) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        self.visit_with(options, family, prefix, visit)
    }

    fn visit_with(
        &self,
        mut options: ReadOptions,
        family: Family,
        prefix: &[u8],
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        options.set_total_order_seek(true);
        options.set_iterate_range(PrefixRange(prefix));
        let handle = self.database.family(family)?;
        let mut rows = self.snapshot.raw_iterator_cf_opt(handle, options);
        rows.seek_to_first();
        while let Some((key, value)) = rows.item() {
            visit(&key[prefix.len()..], value)?;
            rows.next();
        }
        Ok(rows.status().inspect_err(|error| self.database.failures().note(error))?)
    }
}
