//! The log's database: its two column families, their rows, and how they are read.

use std::io;

use cratekeeper_state::memory;
use prost::Message;
use rocksdb::{DB, Direction, IteratorMode, ReadOptions};

use super::frame::{decode_frame, encode_frame};
use crate::raft_types::Entry;
use crate::raft_types::convert;

/// Key: index, 8 bytes big endian. Value: a frame (see [`encode_frame`]) around a `cratekeeper.peer.v1.Entry`.
pub(super) const LOG: &str = "log";
/// Key: one of the names below. Value: a frame around the message named there.
pub(super) const META: &str = "meta";
pub(crate) const FAMILIES: [&str; 2] = [LOG, META];
/// `cratekeeper.peer.v1.Vote`
pub(super) const VOTE: &[u8] = b"vote";
/// `cratekeeper.peer.v1.LogId`
pub(super) const PURGED: &[u8] = b"last_purged";
/// `cratekeeper.peer.v1.LogOwner`. Absent in the log of a node that is in no cluster yet, and where an older release wrote last.
pub(super) const OWNER: &[u8] = b"owner";
/// An empty frame. Present since this log has a PROMISE file next to it.
pub(super) const PROMISES: &[u8] = b"promises";

/// In a simulation, the set of files must not depend on the speed of a thread.
const SIMULATED: bool = cfg!(feature = "simulation");
/// Size of the rows that are not in a table yet. When one family has more, the next write begins another write-ahead log. So this is also the
/// size of those files.
pub(super) const WRITE_BUFFER_BYTES: usize = if SIMULATED { 32 << 20 } else { 8 << 20 };
/// Number of old write-ahead logs that RocksDB keeps to write to them again. A sync is much faster if the file does not grow.
const REUSED_FILES: usize = if SIMULATED { 0 } else { 3 };

/// Key and value, as RocksDB returns them.
pub(super) type Row = (Box<[u8]>, Box<[u8]>);

/// `promised`: the log is new, or a PROMISE file next to it records what it must hold. The caller compares the two once the log is open.
pub(super) fn database_options(promised: bool) -> rocksdb::Options {
    let mut options = rocksdb::Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    // After a power failure, unsynced data may be there in part, with holes before its end, because file systems write blocks back in any
    // order. That data was never reported as flushed. Corruption before it means that the volume is lost, and must not be hidden. PROMISE
    // reveals it. Without PROMISE, the log is accepted only if it is intact up to its very end. RocksDB then does not reuse files, because
    // they end in older data.
    options.set_wal_recovery_mode(if promised {
        rocksdb::DBRecoveryMode::PointInTime
    } else {
        rocksdb::DBRecoveryMode::TolerateCorruptedTailRecords
    });
    options.set_recycle_log_file_num(REUSED_FILES);
    // Otherwise, a single vote in memory would keep all later files from being reused.
    options.set_atomic_flush(true);
    options.set_track_and_verify_wals_in_manifest(true);
    options.set_paranoid_checks(true);
    options.set_max_total_wal_size(128 << 20);
    options.set_keep_log_file_num(2);
    options.set_max_background_jobs(2);
    memory::share_memtable_limit(&mut options);
    // Unit tests have many nodes in one process, and what one of them does must not make another one flush.
    #[cfg(test)]
    memory::MEMTABLES.set_buffer_size(1 << 40);
    #[cfg(feature = "simulation")]
    let options = memory::without_preallocation(options);
    options
}

pub(super) fn log_options() -> rocksdb::Options {
    let mut options = rocksdb::Options::default();
    options.set_block_based_table_factory(&memory::table_options());
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    // Writes must not wait while a slow disk writes tables. All databases together have a limit of their own.
    options.set_max_write_buffer_number(12);
    options.set_compression_type(rocksdb::DBCompressionType::Lz4);
    options.set_disable_auto_compactions(SIMULATED);
    options
}

pub(super) fn family<'a>(db: &'a DB, name: &str) -> io::Result<&'a rocksdb::ColumnFamily> {
    db.cf_handle(name)
        .ok_or_else(|| io::Error::other(format!("the log store has no column family {name}")))
}

pub(super) fn log_iterator(
    db: &DB,
    start: u64,
) -> io::Result<impl Iterator<Item = Result<Row, rocksdb::Error>> + '_> {
    let mut options = ReadOptions::default();
    options.set_total_order_seek(true);
    Ok(db.iterator_cf_opt(
        family(db, LOG)?,
        options,
        IteratorMode::From(&start.to_be_bytes(), Direction::Forward),
    ))
}

pub(super) fn put_meta(db: &DB, key: &[u8], value: &impl Message) -> io::Result<()> {
    db.put_cf(family(db, META)?, key, encode_frame(value)).map_err(io::Error::other)
}

pub(super) fn read_meta<M: Message + Default>(db: &DB, key: &[u8]) -> io::Result<Option<M>> {
    let value = db.get_cf(family(db, META)?, key).map_err(io::Error::other)?;
    value.map(|value| decode_frame(value.into())).transpose()
}

pub(super) fn decode_entry(key: &[u8], value: Box<[u8]>) -> io::Result<Entry> {
    let entry = convert::entry_from_pb(decode_frame(value.into())?).map_err(io::Error::other)?;
    if entry.log_id.index.to_be_bytes() != *key {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "the Raft log is corrupt: an entry is stored under the wrong index",
        ));
    }
    Ok(entry)
}

/// Returns the last index. If the log was purged to its end, this is the last purged index.
#[cfg(feature = "simulation")]
pub(crate) fn last_index(db: &DB) -> io::Result<Option<u64>> {
    use cratekeeper_wire::pb::peer as pb;

    let mut rows = db.iterator_cf(family(db, LOG)?, IteratorMode::End);
    let Some(row) = rows.next().transpose().map_err(io::Error::other)? else {
        return Ok(read_meta::<pb::LogId>(db, PURGED)?.map(|id| id.index));
    };
    let index = row.0[..].try_into().map_err(io::Error::other)?;
    Ok(Some(u64::from_be_bytes(index)))
}

/// Returns the IDs of the entries from `first` on, with a hash of each entry.
#[cfg(feature = "simulation")]
pub(crate) fn read_ids(db: &DB, first: u64) -> io::Result<Vec<(crate::raft_types::LogId, u32)>> {
    let mut ids = Vec::new();
    for row in log_iterator(db, first)? {
        let (key, value) = row.map_err(io::Error::other)?;
        let hash = crc32c::crc32c(&value);
        ids.push((decode_entry(&key, value)?.log_id, hash));
    }
    Ok(ids)
}
