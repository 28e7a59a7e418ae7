//! Writes that are collected for one `WriteBatch`. They can be read before they are written, so later entries of a batch see earlier ones.

use std::collections::BTreeMap;

use prost::Message;
use rocksdb::WriteBatch;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, Rows};
use super::hot_rows::{CachedMoment, HotRows};
use super::moment::Moment;
use super::values::{decode, number};

pub struct StagedWrites<'a> {
    database: &'a Database,
    written: Rows,
    /// The database with the events, if they must not be stored a second time.
    events: Option<&'a Database>,
    hot: Option<&'a HotRows>,
    moment: Option<&'a CachedMoment<'a>>,
}

impl<'a> StagedWrites<'a> {
    pub fn new(database: &'a Database) -> StagedWrites<'a> {
        StagedWrites::with(database, Rows::new())
    }

    /// Continues with rows that were staged before but not written.
    pub(crate) fn with(database: &'a Database, written: Rows) -> StagedWrites<'a> {
        StagedWrites { database, written, events: None, hot: None, moment: None }
    }

    /// Reads and writes through the cache `hot`. Only apply may do this, because the cache must see every write to its rows.
    pub fn cached_in(self, hot: &'a HotRows) -> StagedWrites<'a> {
        StagedWrites { hot: Some(hot), ..self }
    }

    /// Reads the database as of `moment`, so that apply can continue.
    pub(super) fn at(self, moment: &'a CachedMoment<'a>) -> StagedWrites<'a> {
        StagedWrites { moment: Some(moment), ..self }
    }

    /// Reads events from `events`. Events that are put are not stored, because they are already there.
    pub(crate) fn with_events_from(self, events: Option<&'a Database>) -> StagedWrites<'a> {
        StagedWrites { events, ..self }
    }

    pub fn get(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        if let (Family::Events, Some(events)) = (family, self.events) {
            return events.get(family, key);
        }
        let written = self.written.get(&family).and_then(|rows| rows.get(key));
        match (written, self.hot, self.moment) {
            (Some(staged), ..) => Ok(staged.clone()),
            (None, Some(hot), _) => hot.get(self.database, family, key),
            (None, None, Some(moment)) => moment.get(family, key),
            (None, None, None) => self.database.get(family, key),
        }
    }

    /// Returns all rows whose keys begin with `prefix`.
    pub(crate) fn rows(
        &self,
        family: Family,
        prefix: &[u8],
    ) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, StorageError> {
        let mut rows = BTreeMap::new();
        let moment = match self.moment {
            Some(cached) => &cached.moment,
            None => &Moment::now(self.database),
        };
        moment.visit(family, prefix, |rest, value| {
            rows.insert([prefix, rest].concat(), value.to_vec());
            Ok(())
        })?;

        let written =
            self.written.get(&family).into_iter().flat_map(|rows| rows.range(prefix.to_vec()..));
        for (key, value) in written.take_while(|(key, _)| key.starts_with(prefix)) {
            match value {
                Some(value) => rows.insert(key.clone(), value.clone()),
                None => rows.remove(key),
            };
        }
        Ok(rows)
    }

    pub fn get_message<M: Message + Default>(
        &self,
        family: Family,
        key: &[u8],
    ) -> Result<Option<M>, StorageError> {
        self.get(family, key)?.map(|bytes| decode(family, &bytes)).transpose()
    }

    /// Returns the sequence at this key of [`Family::Meta`], or 0 if there is none.
    pub(crate) fn sequence(&self, key: &[u8]) -> Result<u64, StorageError> {
        self.get(Family::Meta, key)?.map_or(Ok(0), |row| number(Family::Meta, &row))
    }

    pub fn put(&mut self, family: Family, key: &[u8], value: Vec<u8>) {
        self.stage(family, key, Some(value));
    }

    pub(crate) fn delete(&mut self, family: Family, key: &[u8]) {
        self.stage(family, key, None);
    }

    fn stage(&mut self, family: Family, key: &[u8], value: Option<Vec<u8>>) {
        if family == Family::Events && self.events.is_some() {
            return;
        }
        self.written.entry(family).or_default().insert(key.to_vec(), value);
    }

    /// Writes everything in one batch.
    pub fn write(self) -> Result<(), StorageError> {
        self.database.write(batch(self.database, &self.written)?)?;
        if let Some(hot) = self.hot {
            hot.wrote(self.database, self.written);
        }
        Ok(())
    }

    /// Like `write`, but without the write-ahead log, for a database that is deleted unless it is flushed at its end. Rows of the families
    /// in `later` are not written, but returned for the next batch.
    pub(crate) fn write_unlogged(mut self, later: &[Family]) -> Result<Rows, StorageError> {
        let kept = later.iter().filter_map(|family| self.written.remove_entry(family)).collect();
        let batch = batch(self.database, &self.written)?;
        self.database.write_unlogged(batch)?;
        Ok(kept)
    }
}

fn batch(database: &Database, rows: &Rows) -> Result<WriteBatch, StorageError> {
    let mut batch = WriteBatch::default();
    for (family, rows) in rows {
        let family = database.family(*family)?;
        for (key, value) in rows {
            match value {
                Some(value) => batch.put_cf(family, key, value),
                None => batch.delete_cf(family, key),
            }
        }
    }
    Ok(batch)
}
