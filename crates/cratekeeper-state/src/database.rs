//! One RocksDB of the state: opening, typed reads, iteration. A generation of the state is one such database.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use cratekeeper_wire::pb::{peer, state};
use cratekeeper_wire::{CHAIN_START, chain_hash};
use prost::Message;
use rocksdb::{
    ColumnFamily, ColumnFamilyDescriptor, DB, DBPinnableSlice, DBRawIterator, Direction,
    IteratorMode, PrefixRange, ReadOptions, WriteBatch, WriteOptions, properties,
};

use super::error::{ReadFailures, StorageError, missing_event};
use super::families::{
    FIRST_FORMAT, Family, META_APPLIED, META_FORMAT, META_HEAD, META_MEMBERSHIP, STATE_FORMAT,
};
use super::memory;
use super::values::{chain_of, decode, number};

/// Read-ahead for scans of many rows.
const READ_AHEAD_BYTES: usize = 256 << 10;

/// Fails if a flush or compaction has failed since the database was opened. If the original error still blocks writes, it is returned.
pub fn background_error(db: &DB) -> io::Result<()> {
    let errors = db.property_int_value(properties::BACKGROUND_ERRORS);
    match errors.map_err(io::Error::other)? {
        None | Some(0) => Ok(()),
        Some(errors) => {
            // RocksDB returns the original error to the next write.
            db.write(WriteBatch::default()).map_err(io::Error::other)?;
            Err(io::Error::other(format!("RocksDB reports {errors} background errors")))
        }
    }
}

/// Returns the error for a database that cannot be opened. RocksDB does not clearly report that another process has locked it.
pub fn opening_error(path: &Path, error: rocksdb::Error) -> StorageError {
    let text = error.to_string();
    let locked = text.contains("Resource temporarily unavailable")
        || text.contains("lock hold by current process");
    if !locked {
        return error.into();
    }
    StorageError::Io(io::Error::new(
        io::ErrorKind::ResourceBusy,
        format!(
            "another process is using {}. Stop it first, or set another data directory: each node needs its own",
            path.display()
        ),
    ))
}

/// Returns the error for a database that cannot be opened for reading.
fn reading_error(error: rocksdb::Error) -> StorageError {
    // RocksDB treats this as a mistake of the caller. But the families are created with the database, so the data is corrupt.
    if error.to_string().contains("Column family not found") {
        return StorageError::Damaged(error.into_string());
    }
    error.into()
}

/// Key and value, as RocksDB returns them.
pub(crate) type Row = (Box<[u8]>, Box<[u8]>);

pub struct Database {
    db: DB,
    path: PathBuf,
    failures: ReadFailures,
}

impl Database {
    /// Opens the database of an earlier start. Its history is checked before RocksDB writes anything, because recovered data ends up in
    /// tables, where this check would no longer find a hole.
    pub(crate) fn open_existing(path: &Path) -> Result<Database, StorageError> {
        // Without this file, RocksDB would create an empty database.
        if !path.join("CURRENT").exists() {
            return Err(StorageError::Damaged(format!(
                "the file CURRENT in {} is missing",
                path.display()
            )));
        }
        drop(Database::open_read_only(path)?);
        Database::open(path)
    }

    /// Opens or creates a database. Everything recovered is flushed first, so that whatever `applied_id` returns is durable (openraft's
    /// contract).
    pub fn open(path: &Path) -> Result<Database, StorageError> {
        Database::open_with(path, family_options)
    }

    /// Creates a database that receives a whole history before it is used. Except in `Meta`, its tables are merged only by `end_bulk`.
    pub(crate) fn create_for_bulk(path: &Path) -> Result<Database, StorageError> {
        Database::open_with(path, |family| {
            let mut options = family_options(family);
            options.set_write_buffer_size(2 * write_buffer(family));
            // Most events read from `Meta`. Without compactions, each read would search all of its tables.
            if family == Family::Meta {
                options.set_level_zero_file_num_compaction_trigger(8);
            } else {
                options.set_disable_auto_compactions(true);
            }
            options.set_level_zero_slowdown_writes_trigger(i32::MAX);
            options.set_level_zero_stop_writes_trigger(i32::MAX);
            options
        })
    }

    /// Flushes and merges everything, and opens the database again for ordinary use.
    pub(crate) fn end_bulk(self) -> Result<Database, StorageError> {
        self.flush()?;
        for family in Family::ALL {
            let family = self.family(family)?;
            self.db.compact_range_cf(family, None::<&[u8]>, None::<&[u8]>);
        }
        let path = self.path.clone();
        drop(self);
        Database::open(&path)
    }

    fn open_with(
        path: &Path,
        options: impl Fn(Family) -> rocksdb::Options,
    ) -> Result<Database, StorageError> {
        let families =
            Family::ALL.map(|family| ColumnFamilyDescriptor::new(family.name(), options(family)));
        let db = DB::open_cf_descriptors(&database_options(), path, families)
            .map_err(|error| opening_error(path, error))?;
        let database = Database { db, path: path.to_owned(), failures: ReadFailures::default() };
        database.check_format()?;
        if database.format()? == 0 {
            let meta = database.family(Family::Meta)?;
            let format = FIRST_FORMAT.to_be_bytes();
            database.db.put_cf(meta, META_FORMAT, format)?;
        }
        database.flush()?;
        // Snapshots and bulk loads are checked only here. After `open_existing`, this is cheap, because everything is in tables now.
        database.check_history()?;
        Ok(database)
    }

    fn check_format(&self) -> Result<(), StorageError> {
        let format = self.format()?;
        if format <= STATE_FORMAT {
            return Ok(());
        }
        Err(StorageError::TooNew(format!(
            "the state store has format {format}, this release reads up to format {STATE_FORMAT}: start a newer release"
        )))
    }

    /// Finds two kinds of holes that RocksDB overlooks. If its list of tables has lost its end, it continues without the newest tables. And
    /// if a write-ahead log was cut exactly between two records, it continues with the next log.
    fn check_history(&self) -> Result<(), StorageError> {
        let head = self.head()?.sequence;
        let mut sequence = self.last_event_in_tables()?;
        if head <= sequence {
            return Ok(());
        }
        let mut chain = chain_hash_at(self, sequence)?.ok_or_else(|| missing_event(sequence))?;
        while sequence < head {
            sequence += 1;
            let row = self
                .get(Family::Chain, &sequence.to_be_bytes())?
                .ok_or_else(|| missing_event(sequence))?;
            let leaf = row.first_chunk().copied().unwrap_or_default();
            let next = chain_of(&row)?;
            if next != chain_hash(chain, leaf) {
                return Err(StorageError::Damaged(format!(
                    "the chain hash of event {sequence} does not follow from the one before"
                )));
            }
            chain = next;
        }
        Ok(())
    }

    /// Returns the last event before which none is missing in the tables. The events after it come from write-ahead logs.
    fn last_event_in_tables(&self) -> Result<u64, StorageError> {
        let events = Family::Events.name();
        let mut tables = Vec::new();
        for table in self.db.live_files()? {
            if let (true, Some(first), Some(last)) =
                (table.column_family_name == events, table.start_key, table.end_key)
            {
                tables.push((number(Family::Events, &first)?, number(Family::Events, &last)?));
            }
        }
        tables.sort_unstable();
        let mut reached = 0;
        for (first, last) in tables {
            if reached + 1 < first {
                break;
            }
            reached = reached.max(last);
        }
        Ok(reached)
    }

    /// Opens a database without changing anything on disk. Data from write-ahead logs stays in memory.
    pub fn open_read_only(path: &Path) -> Result<Database, StorageError> {
        let database = Database::open_families(path, &Family::ALL, database_options())?;
        database.check_format()?;
        database.check_history()?;
        Ok(database)
    }

    /// Opens only [`Family::Meta`] for reading. The other families may be corrupt.
    pub fn open_meta(path: &Path) -> Result<Database, StorageError> {
        let database = Database::open_families(path, &[Family::Meta], database_options())?;
        database.check_format()?;
        Ok(database)
    }

    /// Opens only [`Family::Events`] for reading, even if some of its files are corrupt. Any event may be missing then. That is not safe for
    /// rows that change, which could have an older value.
    pub fn open_events(path: &Path) -> Result<Database, StorageError> {
        let mut options = database_options();
        options.set_paranoid_checks(false);
        Database::open_families(path, &[Family::Events], options)
    }

    fn open_families(
        path: &Path,
        families: &[Family],
        mut options: rocksdb::Options,
    ) -> Result<Database, StorageError> {
        options.create_if_missing(false);
        options.create_missing_column_families(false);
        let descriptors = families
            .iter()
            .map(|family| ColumnFamilyDescriptor::new(family.name(), family_options(*family)));
        let db = DB::open_cf_descriptors_read_only(&options, path, descriptors, false)
            .map_err(reading_error)?;
        Ok(Database { db, path: path.to_owned(), failures: ReadFailures::default() })
    }

    /// What has failed while the database was read.
    pub fn failures(&self) -> &ReadFailures {
        &self.failures
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn raw(&self) -> &DB {
        &self.db
    }

    pub fn family(&self, family: Family) -> Result<&ColumnFamily, StorageError> {
        self.db.cf_handle(family.name()).ok_or_else(|| {
            StorageError::Damaged(format!("column family {} is missing", family.name()))
        })
    }

    pub fn get(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.get_pinned(family, key)?.map(|bytes| bytes.to_vec()))
    }

    fn get_pinned(
        &self,
        family: Family,
        key: &[u8],
    ) -> Result<Option<DBPinnableSlice<'_>>, StorageError> {
        // The library would allocate new options for each read.
        static OPTIONS: LazyLock<ReadOptions> = LazyLock::new(ReadOptions::default);
        let found = self.db.get_pinned_cf_opt(self.family(family)?, key, &OPTIONS);
        Ok(found.inspect_err(|error| self.failures.note(error))?)
    }

    pub(crate) fn get_message<M: Message + Default>(
        &self,
        family: Family,
        key: &[u8],
    ) -> Result<Option<M>, StorageError> {
        self.get_pinned(family, key)?.map(|bytes| decode(family, &bytes)).transpose()
    }

    /// Writes a batch atomically across all families, but does not sync it. After a power failure, the Raft log restores what is missing.
    pub(crate) fn write(&self, batch: WriteBatch) -> Result<(), StorageError> {
        Ok(self.db.write(batch)?)
    }

    /// Writes a batch without the write-ahead log. A crash before the next `flush` loses it.
    pub(crate) fn write_unlogged(&self, batch: WriteBatch) -> Result<(), StorageError> {
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        Ok(self.db.write_opt(batch, &options)?)
    }

    pub fn flush(&self) -> Result<(), StorageError> {
        for family in Family::ALL {
            self.db.flush_cf(self.family(family)?)?;
        }
        Ok(self.db.flush_wal(true)?)
    }

    /// Returns the rows whose keys begin with `prefix`, in order and from `start` on, as of one point in time.
    pub(crate) fn scan<'a>(
        &'a self,
        family: Family,
        prefix: &'a [u8],
        start: &[u8],
    ) -> Result<impl Iterator<Item = Result<Row, StorageError>> + 'a, StorageError> {
        let mut options = ReadOptions::default();
        options.set_total_order_seek(true);
        // Otherwise, a scan that finds nothing would step over all deleted rows after the prefix.
        options.set_iterate_range(PrefixRange(prefix));
        let mode = IteratorMode::From(start, Direction::Forward);
        let iterator = self.db.iterator_cf_opt(self.family(family)?, options, mode);
        Ok(iterator
            .take_while(move |item| item.as_ref().map_or(true, |(key, _)| key.starts_with(prefix)))
            .map(|item| Ok(item.inspect_err(|error| self.failures.note(error))?)))
    }

    /// Returns the rows whose keys begin with `prefix`, as of one point in time and without copying them.
    pub(crate) fn rows(
        &self,
        family: Family,
        prefix: &[u8],
    ) -> Result<DBRawIterator<'_>, StorageError> {
        let mut options = ReadOptions::default();
        options.set_total_order_seek(true);
        options.fill_cache(false);
        options.set_readahead_size(READ_AHEAD_BYTES);
        options.set_iterate_range(PrefixRange(prefix));
        let mut rows = self.db.raw_iterator_cf_opt(self.family(family)?, options);
        rows.seek_to_first();
        Ok(rows)
    }

    /// Returns the ID of the newest applied log entry, as it is stored.
    pub fn applied_id(&self) -> Result<Option<peer::LogId>, StorageError> {
        self.get_message(Family::Meta, META_APPLIED)
    }

    pub fn stored_membership(&self) -> Result<Option<peer::StoredMembership>, StorageError> {
        self.get_message(Family::Meta, META_MEMBERSHIP)
    }

    /// Returns 0 if the database is empty.
    pub fn format(&self) -> Result<u32, StorageError> {
        let Some(format) = self.get(Family::Meta, META_FORMAT)? else {
            return Ok(0);
        };
        let format = format
            .try_into()
            .map_err(|_| StorageError::Damaged("the format of the state".to_owned()))?;
        Ok(u32::from_be_bytes(format))
    }

    pub fn head(&self) -> Result<state::Head, StorageError> {
        let head = self.get_message::<state::Head>(Family::Meta, META_HEAD)?;
        Ok(head.unwrap_or_else(|| state::Head {
            sequence: 0,
            chain: vec![0; 32].into(),
            time_ms: 0,
        }))
    }
}

/// The chain hash at a sequence, if the history reaches it.
pub fn chain_hash_at(database: &Database, sequence: u64) -> Result<Option<[u8; 32]>, StorageError> {
    if sequence == 0 {
        return Ok(Some(CHAIN_START));
    }
    let row = database.get(Family::Chain, &sequence.to_be_bytes())?;
    row.map(|row| chain_of(&row)).transpose()
}

fn database_options() -> rocksdb::Options {
    let mut options = rocksdb::Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    // Recovering only a prefix is fine here, because the Raft log restores the rest.
    options.set_wal_recovery_mode(rocksdb::DBRecoveryMode::PointInTime);
    options.set_atomic_flush(true);
    options.set_paranoid_checks(true);
    options.set_max_total_wal_size(128 << 20);
    options.set_keep_log_file_num(2);
    options.set_max_background_jobs(2);
    memory::share_memtable_limit(&mut options);
    #[cfg(feature = "simulation")]
    let options = memory::without_preallocation(options);
    options
}

fn write_buffer(family: Family) -> usize {
    match family {
        Family::Events | Family::Lines | Family::Meta => 16 << 20,
        Family::Chain
        | Family::Streams
        | Family::Heads
        | Family::Crates
        | Family::Versions
        | Family::Tokens
        | Family::TokenIds => 4 << 20,
    }
}

fn family_options(family: Family) -> rocksdb::Options {
    let mut options = rocksdb::Options::default();
    let mut table = memory::table_options();
    table.set_bloom_filter(10.0, false);
    options.set_block_based_table_factory(&table);
    options.set_compression_type(rocksdb::DBCompressionType::Lz4);
    options.set_write_buffer_size(write_buffer(family));
    // Most rows that are read are not in the memtable, and a filter saves the search.
    options.set_memtable_whole_key_filtering(true);
    options.set_memtable_prefix_bloom_ratio(0.02);
    // In a simulation, the set of files must not depend on the speed of a thread.
    options.set_disable_auto_compactions(cfg!(feature = "simulation"));
    options
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::{Duration, Instant};

    use cratekeeper_wire::leaf_hash;

    use super::*;
    use crate::StagedWrites;

    fn event(database: &Database, sequence: u64) {
        let record = vec![7; 100];
        let previous = database.head().expect("reads").chain;
        let leaf = leaf_hash(&record);
        let chain = chain_hash(previous.as_ref().try_into().expect("a hash"), leaf);
        let head = state::Head { sequence, chain: chain.to_vec().into(), time_ms: 0 };
        let key = sequence.to_be_bytes();
        let mut staged = StagedWrites::new(database);
        staged.put(Family::Events, &key, record);
        staged.put(Family::Chain, &key, [leaf, chain].concat());
        staged.put(Family::Meta, META_HEAD, head.encode_to_vec());
        staged.write().expect("writes");
    }

    fn newest_write_ahead_log(path: &Path) -> PathBuf {
        let files = fs::read_dir(path).expect("lists").map(|it| it.expect("lists").path());
        let logs = files.filter(|file| file.extension().is_some_and(|it| it == "log"));
        logs.max().expect("there is a write-ahead log")
    }

    fn length(file: &Path) -> u64 {
        fs::metadata(file).expect("it exists").len()
    }

    fn cut(file: &Path, length: u64) {
        let file = fs::OpenOptions::new().write(true).open(file);
        file.and_then(|file| file.set_len(length)).expect("cuts");
    }

    /// Copies a database next to it, as a power cut would leave it.
    fn copy(path: &Path) -> PathBuf {
        let copy = path.with_extension("copy");
        fs::create_dir(&copy).expect("creates");
        for entry in fs::read_dir(path).expect("lists") {
            let entry = entry.expect("lists");
            fs::copy(entry.path(), copy.join(entry.file_name())).expect("copies");
        }
        copy
    }

    /// The file in which RocksDB lists its tables.
    fn manifest(path: &Path) -> PathBuf {
        let current = fs::read_to_string(path.join("CURRENT")).expect("reads");
        path.join(current.trim())
    }

    #[test]
    fn a_compaction_of_corrupt_tables_reports_corruption() {
        let directory = tempfile::tempdir().expect("a directory");
        let database = Database::open(directory.path()).expect("opens");
        // Tables with overlapping keys are read to be merged. Others are only moved.
        let flush = || {
            let mut staged = StagedWrites::new(&database);
            staged.put(Family::Lines, b"first", vec![7; 100]);
            staged.put(Family::Lines, b"last", vec![7; 100]);
            staged.write().expect("writes");
            database.flush()
        };
        for _ in 0..3 {
            flush().expect("flushes");
        }
        background_error(database.raw()).expect("nothing has failed");
        for entry in fs::read_dir(directory.path()).expect("lists") {
            let path = entry.expect("lists").path();
            if path.extension().is_some_and(|it| it == "sst") {
                // Overwrite the file in place, as a faulty disk would.
                let table = fs::OpenOptions::new().write(true).open(&path);
                io::Write::write_all(&mut table.expect("opens"), &[0xff; 8]).expect("writes");
            }
        }
        // The fourth table of a family triggers a merge of them all, perhaps while other families are still being flushed.
        if let Err(error) = flush() {
            assert!(crate::is_damage(&error), "{error}");
        }
        let deadline = Instant::now() + Duration::from_secs(20);
        let error = loop {
            match background_error(database.raw()) {
                Err(error) => break error,
                Ok(()) => assert!(Instant::now() < deadline, "nothing fails"),
            }
            std::thread::yield_now();
        };
        assert!(crate::is_damage(&error), "{error}");
        assert!(error.to_string().contains(".sst"), "{error}");
    }

    #[test]
    fn a_truncated_list_of_tables_is_detected() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("state");
        let database = Database::open(&path).expect("opens");
        let early = length(&manifest(&path));
        event(&database, 1);
        event(&database, 2);
        database.flush().expect("flushes");
        event(&database, 3);
        drop(database);
        let copy = copy(&path);

        let database = Database::open_existing(&path).expect("opens");
        assert_eq!(database.head().expect("reads").sequence, 3);
        cut(&manifest(&copy), early);
        assert_corrupt(&copy, "event 1 is missing");
    }

    /// Opens the database twice, because the first attempt must not write recovered data to tables.
    fn assert_corrupt(path: &Path, what: &str) {
        for _ in 0..2 {
            let error = Database::open_existing(path).err().expect("is refused");
            assert!(crate::is_damage(&error), "{error}");
            assert!(error.to_string().ends_with(what), "{error}");
        }
    }

    #[test]
    fn a_gap_between_write_ahead_logs_is_detected() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("state");
        let database = Database::open(&path).expect("opens");
        event(&database, 1);
        let older = newest_write_ahead_log(&path);
        let end_of_first = length(&older);
        event(&database, 2);
        let copy = copy(&path);
        database.flush().expect("flushes");
        event(&database, 3);
        let newer = newest_write_ahead_log(&path);
        assert!(older < newer, "a flush begins a new write-ahead log");

        let in_copy = |log: &Path| copy.join(log.file_name().expect("a name"));
        cut(&in_copy(&older), end_of_first);
        fs::copy(&newer, in_copy(&newer)).expect("copies");
        assert_corrupt(&copy, "event 2 is missing");
    }

    #[test]
    fn the_newest_write_ahead_log_may_be_truncated() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("state");
        let database = Database::open(&path).expect("opens");
        event(&database, 1);
        database.flush().expect("flushes");
        event(&database, 2);
        let log = newest_write_ahead_log(&path);
        let end_of_second = length(&log);
        event(&database, 3);
        drop(database);
        for lost in [0, 10] {
            cut(&log, end_of_second - lost);
            let database = Database::open_read_only(&path).expect("a prefix is intact");
            let held = if lost == 0 { 2 } else { 1 };
            assert_eq!(database.head().expect("reads").sequence, held);
        }
        Database::open_existing(&path).expect("opens");
    }

    #[test]
    fn tables_have_the_format_that_older_releases_read() {
        let directory = tempfile::tempdir().expect("a directory");
        let database = Database::open(directory.path()).expect("opens");
        event(&database, 1);
        database.flush().expect("flushes");
        let tables = database.raw().live_files().expect("lists");
        assert!(!tables.is_empty());
        for table in tables {
            let name = table.name.trim_start_matches('/');
            let bytes = fs::read(directory.path().join(name)).expect("reads");
            // A table ends with its format, 4 bytes, and a magic number, 8 bytes.
            let format = bytes[bytes.len() - 12..].first_chunk().copied();
            assert_eq!(format.map(u32::from_le_bytes), Some(7), "{name}");
        }
    }
}
