//! A cache of the rows that apply has read or written lately. Apply writes these rows through the cache, so it always matches the database.
//! Changing the same crate again, or publishing from the same account, then needs no search in the tables.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use lru::LruCache;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, Rows};
use super::generation::Generation;
use super::moment::Moment;

/// The families that are read while an event is folded.
const FAMILIES: [Family; 5] =
    [Family::Meta, Family::Heads, Family::Crates, Family::Versions, Family::Lines];
/// Maximum number of rows per family.
const ROWS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("not zero");
/// Larger rows are not cached. They are rare, and a few of them would fill the memory.
const ROW_BYTES_MAX: usize = 2048;

type Hot = LruCache<Vec<u8>, Option<Vec<u8>>>;

#[derive(Default)]
pub struct HotRows(Mutex<Kept>);

#[derive(Default)]
struct Kept {
    /// The generation that the rows belong to.
    generation: u64,
    /// RocksDB's number of the last write that the rows include. `None` until apply has written.
    last_write: Option<u64>,
    families: BTreeMap<Family, Hot>,
}

impl HotRows {
    /// Clears the cache if the generation changed. Call this before any read or write.
    pub fn follow_generation(&self, generation: &Generation) {
        let mut kept = self.0.lock();
        if kept.families.is_empty() || kept.generation != generation.number {
            *kept = Kept {
                generation: generation.number,
                last_write: None,
                families: FAMILIES.map(|it| (it, Hot::new(ROWS_MAX))).into(),
            };
        }
    }

    /// Call this for a write that does not go through the cache, while apply waits for it.
    pub fn clear(&self) {
        *self.0.lock() = Kept::default();
    }

    pub(super) fn get(
        &self,
        database: &Database,
        family: Family,
        key: &[u8],
    ) -> Result<Option<Vec<u8>>, StorageError> {
        let mut kept = self.0.lock();
        let Some(rows) = kept.families.get_mut(&family) else {
            return database.get(family, key);
        };
        if let Some(row) = rows.get(key) {
            return Ok(row.clone());
        }
        let row = database.get(family, key)?;
        keep(rows, key.to_vec(), row.clone());
        Ok(row)
    }

    /// Call this after the write.
    pub(super) fn wrote(&self, database: &Database, written: Rows) {
        let mut kept = self.0.lock();
        kept.last_write = Some(database.raw().latest_sequence_number());
        for (family, written) in written {
            let Some(rows) = kept.families.get_mut(&family) else {
                continue;
            };
            for (key, row) in written {
                keep(rows, key, row);
            }
        }
    }
}

/// A moment that uses the cache until apply writes again. The rows that it adds are those that apply needs next.
pub(super) struct CachedMoment<'a> {
    pub(super) moment: Moment<'a>,
    generation: u64,
    hot: &'a HotRows,
}

impl<'a> CachedMoment<'a> {
    pub(super) fn now(live: &'a Generation, hot: &'a HotRows) -> CachedMoment<'a> {
        CachedMoment { moment: Moment::now(live), generation: live.number, hot }
    }

    pub(super) fn get(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        if let Some(row) = self.cached(family).and_then(|mut rows| rows.get(key).cloned()) {
            return Ok(row);
        }

        // The cache is not locked here, so that apply never waits for this read.
        let row = self.moment.get(family, key)?;
        if let Some(mut rows) = self.cached(family) {
            keep(&mut rows, key.to_vec(), row.clone());
        }
        Ok(row)
    }

    /// Locks the cached rows of a family, if they are those of this moment.
    fn cached(&self, family: Family) -> Option<MappedMutexGuard<'a, Hot>> {
        let kept = self.hot.0.lock();
        if kept.generation != self.generation || kept.last_write != Some(self.moment.last_write()) {
            return None;
        }
        MutexGuard::try_map(kept, |kept| kept.families.get_mut(&family)).ok()
    }
}

fn keep(rows: &mut Hot, key: Vec<u8>, row: Option<Vec<u8>>) {
    if row.as_ref().is_some_and(|row| row.len() > ROW_BYTES_MAX) {
        rows.pop(&key);
    } else {
        rows.put(key, row);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::StagedWrites;
    use crate::generation::Generations;

    /// Writes one row through the cache, as apply does.
    fn write(live: &Generation, hot: &HotRows, key: &[u8], row: Option<Vec<u8>>) {
        let mut staged = StagedWrites::new(live).cached_in(hot);
        match row {
            Some(row) => staged.put(Family::Lines, key, row),
            None => staged.delete(Family::Lines, key),
        }
        staged.write().expect("writes");
    }

    #[test]
    fn cached_rows_equal_those_in_the_database() {
        let directory = tempfile::tempdir().expect("a directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let live = generations.live();
        let hot = HotRows::default();
        hot.follow_generation(&live);
        let small = vec![1; 10];
        let large = vec![2; ROW_BYTES_MAX + 1];
        let rows = [None, Some(small.clone()), Some(large), None, Some(small)];
        for row in rows {
            write(&live, &hot, b"key", row.clone());
            for _ in 0..2 {
                let kept = hot.get(&live, Family::Lines, b"key").expect("reads");
                assert_eq!(kept, row);
                assert_eq!(live.get(Family::Lines, b"key").expect("reads"), row);
            }
        }
    }

    #[test]
    fn a_moment_uses_the_row_cache_only_until_the_next_write() {
        let directory = tempfile::tempdir().expect("a directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let live = generations.live();
        let hot = HotRows::default();
        hot.follow_generation(&live);
        write(&live, &hot, b"key", Some(vec![1]));
        let earlier = CachedMoment::now(&live, &hot);
        assert!(earlier.cached(Family::Lines).is_some());

        for row in [Some(vec![2]), Some(vec![3; ROW_BYTES_MAX + 1]), None] {
            write(&live, &hot, b"key", row.clone());
            assert_eq!(earlier.get(Family::Lines, b"key").expect("reads"), Some(vec![1]));
            let later = CachedMoment::now(&live, &hot);
            assert_eq!(later.get(Family::Lines, b"key").expect("reads"), row);
            assert_eq!(hot.get(&live, Family::Lines, b"key").expect("reads"), row);
        }
    }

    #[test]
    fn a_cleared_row_cache_returns_what_others_have_written() {
        let directory = tempfile::tempdir().expect("a directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let live = generations.live();
        let hot = HotRows::default();
        hot.follow_generation(&live);
        write(&live, &hot, b"key", Some(vec![1]));
        let mut staged = StagedWrites::new(&live);
        staged.put(Family::Lines, b"key", vec![2]);
        staged.write().expect("writes");
        hot.clear();
        for _ in 0..2 {
            let row = hot.get(&live, Family::Lines, b"key").expect("reads");
            assert_eq!(row, Some(vec![2]));
            hot.follow_generation(&live);
        }
    }

    #[test]
    fn a_new_generation_clears_the_row_cache() {
        let directory = tempfile::tempdir().expect("a directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let hot = HotRows::default();
        let old = generations.live();
        hot.follow_generation(&old);
        write(&old, &hot, b"key", Some(vec![1]));

        let (number, path) = generations.next_path().expect("a path");
        let next = Database::open(&path).expect("opens");
        generations.switch(number, next).expect("switches");
        let new = generations.live();
        hot.follow_generation(&new);
        assert_eq!(hot.get(&new, Family::Lines, b"key").expect("reads"), None);
    }
}
