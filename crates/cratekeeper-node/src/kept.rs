//! Values that stay in memory until their total size is too large. Those that were not used for the longest time are removed first.

use std::hash::Hash;

use lru::LruCache;

/// Size of an entry without its value, roughly.
const ENTRY_BYTES: usize = 256;

pub(crate) struct Kept<K: Hash + Eq, V> {
    values: LruCache<K, (V, usize)>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Hash + Eq, V: Clone> Kept<K, V> {
    pub(crate) fn new(bytes_max: usize) -> Kept<K, V> {
        Kept {
            values: LruCache::unbounded(),
            bytes: 0,
            bytes_max,
        }
    }

    pub(crate) fn get(&mut self, key: &K) -> Option<V> {
        self.values.get(key).map(|(value, _)| value.clone())
    }

    pub(crate) fn remove(&mut self, key: &K) {
        if let Some((_, removed)) = self.values.pop(key) {
            self.bytes -= removed;
        }
    }

    /// Adds a value of this size. One that is too large by itself is not kept, because it would replace all others.
    pub(crate) fn insert(&mut self, key: K, value: V, value_bytes: usize) {
        let bytes = ENTRY_BYTES + value_bytes;
        if bytes > self.bytes_max {
            return;
        }
        self.bytes += bytes;
        if let Some((_, replaced)) = self.values.put(key, (value, bytes)) {
            self.bytes -= replaced;
        }
        while self.bytes > self.bytes_max {
            let Some((_, (_, removed))) = self.values.pop_lru() else {
                break;
            };
            self.bytes -= removed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_value_is_removed_first() {
        let mut kept = Kept::new(30_000);
        for key in ["first", "second", "second"] {
            kept.insert(key, key.len(), 10_000);
        }
        assert_eq!(kept.get(&"first"), Some(5));
        kept.insert("third", 0, 10_000);
        assert_eq!(kept.get(&"second"), None);
        assert!(kept.get(&"first").is_some() && kept.get(&"third").is_some());
        assert!(kept.bytes <= 30_000);
        kept.insert("too large", 0, 40_000);
        assert!(kept.get(&"too large").is_none() && kept.get(&"third").is_some());
    }
}
