//! What all databases of a process share: one block cache, one limit for their memtables, and the format of their tables.

use std::sync::LazyLock;

use cratekeeper_base::memory::Budget;
use rocksdb::{BlockBasedOptions, Cache, Options, WriteBufferManager};

/// Snapshots contain tables, and older releases must be able to read them. Raise this only with a feature level.
const TABLE_FORMAT: i32 = 7;

static BLOCK_CACHE: LazyLock<Cache> =
    LazyLock::new(|| Cache::new_lru_cache(Budget::current().block_cache_bytes));

static MEMTABLES: LazyLock<WriteBufferManager> = LazyLock::new(|| {
    // Simulations and unit tests have many nodes in one process, and what one of them does must not make another one flush.
    let bytes = if cfg!(any(test, feature = "simulation")) {
        1 << 40
    } else {
        Budget::current().memtable_bytes
    };
    // Without stalls: if flushes fail, writers must get the error instead of waiting for free memory.
    WriteBufferManager::new_write_buffer_manager(bytes, false)
});

/// Counts the memtables of a database towards the common limit.
pub(crate) fn share_memtable_limit(options: &mut Options) {
    options.set_write_buffer_manager(&MEMTABLES);
}

/// Options for the tables of any column family. RocksDB creates another cache for each family that gets none.
pub(crate) fn table_options() -> BlockBasedOptions {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&BLOCK_CACHE);
    table.set_format_version(TABLE_FORMAT);
    table
}

#[cfg(test)]
mod tests {
    use rocksdb::{DB, properties};

    use super::*;
    use crate::raft::log_rows;
    use crate::raft::log_store::LogStore;
    use crate::store::{Database, Family};

    const MIB: usize = 1 << 20;

    /// Writes one MiB to each family.
    fn fill(db: &DB, families: &[&str]) {
        for name in families {
            let family = db.cf_handle(name).expect("the family exists");
            let capacity = db.property_int_value_cf(family, properties::BLOCK_CACHE_CAPACITY);
            assert_eq!(capacity, Ok(Some(Budget::current().block_cache_bytes as u64)), "{name}");
            db.put_cf(family, b"key", vec![7; MIB]).expect("writes");
        }
    }

    #[test]
    fn the_log_and_the_state_share_one_cache_and_one_memtable_limit() {
        let directory = tempfile::tempdir().expect("a directory");
        let log = LogStore::open(&directory.path().join("raftlog")).expect("opens");
        let log = log.database().upgrade().expect("the log is open");
        let state = Database::open(&directory.path().join("state")).expect("opens");
        fill(&log, &log_rows::FAMILIES);
        fill(state.raw(), &Family::ALL.map(Family::name));
        let written = (log_rows::FAMILIES.len() + Family::ALL.len()) * MIB;
        assert!(written <= MEMTABLES.get_usage());
    }
}
