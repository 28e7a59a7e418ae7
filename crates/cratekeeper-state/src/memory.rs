//! What all databases of a process share: one block cache, one limit for their memtables, and the format of their tables.

use std::sync::LazyLock;

use cratekeeper_base::memory::Budget;
use rocksdb::{BlockBasedOptions, Cache, Options, WriteBufferManager};

/// Snapshots contain tables, and older releases must be able to read them. Raise this only with a feature level.
const TABLE_FORMAT: i32 = 7;

static BLOCK_CACHE: LazyLock<Cache> =
    LazyLock::new(|| Cache::new_lru_cache(Budget::current().block_cache_bytes));

pub static MEMTABLES: LazyLock<WriteBufferManager> = LazyLock::new(|| {
    // Simulations and unit tests have many databases in one process, and what one of them does must not make another one flush.
    let bytes = if cfg!(any(test, feature = "simulation")) {
        1 << 40
    } else {
        Budget::current().memtable_bytes
    };
    // Without stalls: if flushes fail, writers must get the error instead of waiting for free memory.
    WriteBufferManager::new_write_buffer_manager(bytes, false)
});

/// Counts the memtables of a database towards the common limit.
pub fn share_memtable_limit(options: &mut Options) {
    options.set_write_buffer_manager(&MEMTABLES);
}

/// Options for the tables of any column family. RocksDB creates another cache for each family that gets none.
pub fn table_options() -> BlockBasedOptions {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&BLOCK_CACHE);
    table.set_format_version(TABLE_FORMAT);
    table
}

/// Turns off preallocation, which slows simulations down. RocksDB reserves tens of MiB for each log file. If files are in memory, that
/// memory is used immediately.
#[cfg(feature = "simulation")]
pub fn without_preallocation(mut options: Options) -> Options {
    options.get_options_from_string("allow_fallocate=false").unwrap_or(options)
}
