//! Values that stay in memory until their total size is too large. Those that were not used for the longest time are removed first.

use std::borrow::Borrow;
use std::fmt;
use std::hash::Hash;

use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};

/// Size of an entry without its value, roughly.
const ENTRY_BYTES: usize = 256;
/// So many small entries need about 20 MB.
const DEFAULT_ENTRIES_MAX: usize = 100_000;

/// Threads can share the cache. Each call is atomic.
pub struct SizedCache<K: Hash + Eq, V>(Mutex<Entries<K, V>>);

/// The content of a locked cache.
pub struct Entries<K: Hash + Eq, V> {
    values: LruCache<K, (V, usize)>,
    bytes: usize,
    bytes_max: usize,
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

impl<K: Hash + Eq, V: Clone> SizedCache<K, V> {
    pub fn new(bytes_max: usize) -> SizedCache<K, V> {
        SizedCache(Mutex::new(Entries { values: LruCache::unbounded(), bytes: 0, bytes_max }))
    }

    /// Creates a cache that is limited by the number of its values. Add them with [`SizedCache::put`].
    pub fn with_entries(entries_max: usize) -> SizedCache<K, V> {
        SizedCache::new(entries_max * ENTRY_BYTES)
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
        self.lock().values.peek(key).map(|(value, _)| value.clone())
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
        entries.bytes = 0;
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
        self.values.get(key).map(|(value, _)| value.clone())
    }

    pub fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q)
    where
        K: Borrow<Q>,
    {
        if let Some((_, removed)) = self.values.pop(key) {
            self.bytes -= removed;
        }
    }

    pub fn insert(&mut self, key: K, value: V, value_bytes: usize) {
        self.remove(&key);
        let bytes = ENTRY_BYTES + value_bytes;
        if bytes > self.bytes_max {
            return;
        }

        self.bytes += bytes;
        self.values.put(key, (value, bytes));
        while self.bytes > self.bytes_max
            && let Some((_, (_, removed))) = self.values.pop_lru()
        {
            self.bytes -= removed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_value_is_removed_first() {
        let cache = SizedCache::new(30_000);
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
