//! The Raft log and the state share their memory.

use cratekeeper_base::memory::Budget;
use cratekeeper_state::memory::MEMTABLES;
use cratekeeper_state::{Database, Family};
use rocksdb::{DB, properties};

use super::log_rows;
use super::log_store::LogStore;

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
