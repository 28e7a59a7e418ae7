//! Values that stay in memory until their total size is too large. Those that were not used for the longest time are removed first.

mod pool;

use std::borrow::Borrow;
use std::fmt;
use std::hash::Hash;
use std::sync::Arc;

use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};

use self::pool::{Member, Pool};
use crate::memory::{Budget, CacheLimit};

/// Size of an entry without its value, roughly.
const ENTRY_BYTES: usize = 256;
/// So many small entries need about 20 MB.
const DEFAULT_ENTRIES_MAX: usize = 100_000;
/// The pool takes nothing from a cache that is below its maximum divided by this.
const PROTECTED_PART: usize = 16;

static POOL: Pool = Pool::new(|| Budget::current().pool_bytes);

/// Threads can share the cache. Each call is atomic.
pub struct SizedCache<K: Hash + Eq, V>(Arc<Mutex<Entries<K, V>>>);

/// The content of a locked cache.
pub struct Entries<K: Hash + Eq, V> {
    values: LruCache<K, Entry<V>>,
    bytes: usize,
    bytes_max: usize,
    pool: Option<&'static Pool>,
}

struct Entry<V> {
    value: V,
    bytes: usize,
    /// Time of the last use, on the clock of the pool.
    used: u64,
}

/// A cache for small facts, such as the time of the last check of each package.
impl<K: Hash + Eq, V: Clone> Default for SizedCache<K, V> {
    fn default() -> SizedCache<K, V> {
        SizedCache::with_entries(DEFAULT_ENTRIES_MAX)
    }
}

impl<K: Hash + Eq, V> fmt::Debug for SizedCache<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SizedCache")
    }
}

impl<K: Hash + Eq + Send + 'static, V: Clone + Send + 'static> SizedCache<K, V> {
    /// Creates a cache with one of the limits in [`crate::memory`].
    pub fn new(limit: CacheLimit) -> SizedCache<K, V> {
        match limit {
            CacheLimit::Pooled(bytes_max) => SizedCache::in_pool(bytes_max, &POOL),
            CacheLimit::Reserved(bytes_max) => SizedCache::empty(bytes_max, None),
        }
    }

    fn in_pool(bytes_max: usize, pool: &'static Pool) -> SizedCache<K, V> {
        let cache = Self::empty(bytes_max, Some(pool));
        let member = Arc::downgrade(&cache.0);
        pool.join(member);
        cache
    }
}

impl<K: Hash + Eq, V: Clone> SizedCache<K, V> {
    /// Creates a cache that is limited only by the number of its values. Add them with [`SizedCache::put`].
    pub fn with_entries(entries_max: usize) -> SizedCache<K, V> {
        SizedCache::empty(entries_max * ENTRY_BYTES, None)
    }

    fn empty(bytes_max: usize, pool: Option<&'static Pool>) -> SizedCache<K, V> {
        let entries = Entries { values: LruCache::unbounded(), bytes: 0, bytes_max, pool };
        SizedCache(Arc::new(Mutex::new(entries)))
    }

    /// Locks the cache for several steps that must be atomic together.
    pub fn lock(&self) -> MutexGuard<'_, Entries<K, V>> {
        self.0.lock()
    }

    pub fn get(&self, key: &K) -> Option<V> {
        self.lock().get(key)
    }

    /// Like [`SizedCache::get`], but does not count as a use.
    pub fn peek(&self, key: &K) -> Option<V> {
        self.lock().values.peek(key).map(|entry| entry.value.clone())
    }

    pub fn remove<Q: Hash + Eq + ?Sized>(&self, key: &Q)
    where
        K: Borrow<Q>,
    {
        self.lock().remove(key);
    }

    pub fn clear(&self) {
        let mut entries = self.lock();
        entries.values.clear();
        let bytes = entries.bytes;
        entries.subtract(bytes);
    }

    /// Adds a value whose size does not count.
    pub fn put(&self, key: K, value: V) {
        self.insert(key, value, 0);
    }

    /// Adds a value of this size. One that is too large by itself is not kept, because it would replace all others.
    pub fn insert(&self, key: K, value: V, value_bytes: usize) {
        self.lock().insert(key, value, value_bytes);
    }
}

impl<K: Hash + Eq, V: Clone> Entries<K, V> {
    pub fn get(&mut self, key: &K) -> Option<V> {
        self.get_mut(key).cloned()
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let entry = self.values.get_mut(key)?;
        entry.used = self.pool.map_or(0, Pool::now);
        Some(&mut entry.value)
    }

    /// Returns the least recently used value, if another one of this size would exceed the cache's own limit. A full pool does not count,
    /// because other caches may have older values.
    pub fn oldest_if_full(&self, value_bytes: usize) -> Option<&V> {
        let is_full = self.bytes + ENTRY_BYTES + value_bytes > self.bytes_max;
        self.values.peek_lru().filter(|_| is_full).map(|(_, entry)| &entry.value)
    }

    pub fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q)
    where
        K: Borrow<Q>,
    {
        if let Some(removed) = self.values.pop(key) {
            self.subtract(removed.bytes);
        }
    }

    pub fn insert(&mut self, key: K, value: V, value_bytes: usize) {
        self.remove(&key);
        let bytes = ENTRY_BYTES + value_bytes;
        if bytes > self.bytes_max {
            return;
        }

        while self.bytes + bytes > self.bytes_max {
            self.remove_oldest();
        }
        self.bytes += bytes;
        self.values.put(key, Entry { value, bytes, used: self.pool.map_or(0, Pool::now) });

        if let Some(pool) = self.pool {
            pool.add(bytes);
            pool.shrink(self);
        }
    }
}

impl<K: Hash + Eq, V> Entries<K, V> {
    fn subtract(&mut self, bytes: usize) {
        self.bytes -= bytes;
        if let Some(pool) = self.pool {
            pool.subtract(bytes);
        }
    }
}

impl<K: Hash + Eq, V> Member for Entries<K, V> {
    fn oldest_use(&self) -> Option<u64> {
        // The newest value stays. Otherwise, two large values that one request needs could keep displacing each other.
        let can_shrink = self.values.len() > 1 && self.bytes > self.bytes_max / PROTECTED_PART;
        self.values.peek_lru().filter(|_| can_shrink).map(|(_, entry)| entry.used)
    }

    fn remove_oldest(&mut self) -> usize {
        let bytes = self.values.pop_lru().map_or(0, |(_, entry)| entry.bytes);
        self.subtract(bytes);
        bytes
    }
}

impl<K: Hash + Eq, V> Drop for Entries<K, V> {
    fn drop(&mut self) {
        self.subtract(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn two_caches(pool: &'static Pool) -> [SizedCache<u8, ()>; 2] {
        [(); 2].map(|()| SizedCache::in_pool(16 * MIB, pool))
    }

    fn fill(cache: &SizedCache<u8, ()>, mib: u8) {
        (0..mib).for_each(|key| cache.insert(key, (), MIB - ENTRY_BYTES));
    }

    fn keys(cache: &SizedCache<u8, ()>) -> Vec<u8> {
        (0..u8::MAX).filter(|key| cache.peek(key).is_some()).collect()
    }

    #[test]
    fn a_full_pool_removes_the_oldest_value_of_any_cache() {
        static SMALL: Pool = Pool::new(|| 5 * MIB);
        let [first, second] = two_caches(&SMALL);
        fill(&first, 6);
        assert_eq!(keys(&first), [1, 2, 3, 4, 5]);

        first.get(&1);
        fill(&second, 3);
        assert_eq!((keys(&first), keys(&second)), (vec![1, 5], vec![0, 1, 2]));
    }

    #[test]
    fn a_full_pool_does_not_make_a_cache_full() {
        static SMALL: Pool = Pool::new(|| 5 * MIB);
        let [first, second] = two_caches(&SMALL);
        fill(&first, 5);
        fill(&second, 2);
        assert!(second.lock().oldest_if_full(MIB).is_none());
        assert!(second.lock().oldest_if_full(14 * MIB).is_some());
    }

    #[test]
    fn a_small_pool_still_caches_large_values() {
        static SMALL: Pool = Pool::new(|| MIB);
        let caches = two_caches(&SMALL);
        for cache in &caches {
            cache.insert(7, (), 15 * MIB);
        }
        assert_eq!(caches.each_ref().map(keys), [[7], [7]]);
    }

    #[test]
    fn a_full_pool_never_waits_for_a_locked_cache() {
        static SMALL: Pool = Pool::new(|| 5 * MIB);
        let [first, second] = two_caches(&SMALL);
        fill(&first, 3);

        let _locked = first.lock();
        fill(&second, 3);
        assert_eq!(keys(&second), [1, 2]);
    }

    #[test]
    fn every_kind_of_removal_returns_memory_to_the_pool() {
        static SMALL: Pool = Pool::new(|| 5 * MIB);
        let [first, second] = two_caches(&SMALL);
        fill(&first, 3);
        first.remove(&0);
        first.clear();
        fill(&first, 2);
        fill(&first, 2);
        drop(first);

        fill(&second, 6);
        assert_eq!(keys(&second), [1, 2, 3, 4, 5]);
    }

    #[test]
    fn the_least_recently_used_value_is_removed_first() {
        let cache = SizedCache::new(CacheLimit::Reserved(30_000));
        for key in ["first", "second", "second"] {
            cache.insert(key, key.len(), 10_000);
        }
        assert_eq!(cache.get(&"first"), Some(5));
        cache.insert("third", 0, 10_000);
        assert_eq!(cache.get(&"second"), None);
        assert!(cache.get(&"first").is_some() && cache.get(&"third").is_some());
        assert!(cache.lock().bytes <= 30_000);
        cache.insert("too large", 0, 40_000);
        assert!(cache.get(&"too large").is_none() && cache.get(&"third").is_some());
        cache.insert("third", 1, 40_000);
        assert_eq!(cache.get(&"third"), None, "the old value is outdated");
    }

    #[test]
    fn peeking_does_not_keep_a_value() {
        let cache = SizedCache::with_entries(2);
        cache.put(1, "first");
        cache.put(2, "second");
        assert_eq!(cache.peek(&1), Some("first"));

        cache.put(3, "third");
        assert_eq!([1, 2, 3].map(|key| cache.peek(&key)), [None, Some("second"), Some("third")]);
    }
}
