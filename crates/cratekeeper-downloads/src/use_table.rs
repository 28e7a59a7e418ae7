//! The last day of use of many releases, in 8 bytes each: 48 bits of a hash of package and release, and 16 bits for the day. Releases with the same
//! hash share an entry, which has the later day. A manifest has a second entry for uses that are not pulls.

use cratekeeper_domain::{Checksum, PackageId};

use super::record::{Count, Counts, PackedCounts, counts_in, is_image};

const DAY_MASK: u64 = 0xFFFF;
/// The bit in which the key of that second entry differs.
pub(super) const NOT_PULLED: u64 = DAY_MASK + 1;

/// Names a release in the last uses.
#[derive(Debug, Clone, Copy)]
pub struct UseKey(pub(super) u64);

impl UseKey {
    /// For an image, `release` is the digest of a manifest.
    pub fn new(package: &PackageId, release: &str) -> UseKey {
        UseKey(key_of(package.as_str(), release))
    }
}

/// Sorted, with one entry for each hash.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct UseTable(Vec<u64>);

impl UseTable {
    pub(super) fn new(entries: impl IntoIterator<Item = u64>) -> UseTable {
        let mut table = UseTable::default();
        table.add(entries);
        table
    }

    pub(super) fn entries(&self) -> &[u64] {
        &self.0
    }

    /// Returns the days of both entries, which are neighbors.
    pub(super) fn last_days(&self, key: u64) -> [Option<u32>; 2] {
        let rest = &self.0[self.0.partition_point(|it| *it < key & !NOT_PULLED)..];
        [key, key ^ NOT_PULLED].map(|wanted| {
            rest.iter().take(2).copied().find(|it| it & !DAY_MASK == wanted).map(day_in)
        })
    }

    pub(super) fn add_record(&mut self, day: u32, counts: &PackedCounts) {
        let mut entries = Vec::new();
        counts.for_each_package(|package, versions| {
            let keys =
                counts_in(versions).map(|(release, count)| key_of_use(package, release, count));
            entries.extend(keys.map(|key| entry(key, day)));
        });
        self.add(entries);
    }

    pub(super) fn add_counts(&mut self, day: u32, counts: &Counts) {
        let keys = counts.iter().map(|(id, release, count)| key_of_use(id, release, count));
        self.add(keys.map(|key| entry(key, day)));
    }

    pub(super) fn add(&mut self, entries: impl IntoIterator<Item = u64>) {
        self.0.extend(entries);
        // Unlike the unstable sort, this one is fast if most entries are in order.
        self.0.sort();
        self.0.dedup_by(|later, earlier| {
            let is_same = (*later ^ *earlier) <= DAY_MASK;
            if is_same {
                *earlier = *later;
            }
            is_same
        });
    }

    /// Keeps the entries for whose key and day `stays` returns true.
    pub(super) fn retain(&mut self, stays: impl Fn(u64, u32) -> bool) {
        self.0.retain(|it| stays(it & !DAY_MASK, day_in(*it)));
        self.0.shrink_to_fit();
    }

    /// Removes the oldest days until at most `max` entries remain. Returns the last day that it has removed.
    pub(super) fn shorten(&mut self, max: usize) -> Option<u32> {
        let last_removed = self.0.len().checked_sub(max + 1)?;
        let mut days: Vec<u32> = self.0.iter().map(|it| day_in(*it)).collect();
        let last = *days.select_nth_unstable(last_removed).1;
        self.retain(|_, day| day > last);
        Some(last)
    }

    /// Turns later days into this one.
    pub(super) fn limit_to(&mut self, last: u32) {
        for it in &mut self.0 {
            *it = entry(*it & !DAY_MASK, day_in(*it).min(last));
        }
    }
}

/// Keys are stored, so this may never change.
pub(super) fn key_of(package: &str, release: &str) -> u64 {
    let Checksum(hash) = Checksum::of([package, release].join(" ").as_bytes());
    let first = hash.first_chunk::<8>().copied().unwrap_or_default();
    u64::from_be_bytes(first) & !DAY_MASK
}

pub(super) fn key_of_use(package: &str, release: &str, count: Count) -> u64 {
    let key = key_of(package, release);
    if count.all == 0 && is_image(package) { key ^ NOT_PULLED } else { key }
}

pub(super) fn entry(key: u64, day: u32) -> u64 {
    key | u64::from(day).min(DAY_MASK)
}

fn day_in(entry: u64) -> u32 {
    (entry & DAY_MASK) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_has_its_latest_day_and_the_oldest_days_make_room() {
        let keys = ["1", "2", "3", "4"].map(|release| key_of("npm:ui", release));
        let uses = [(0, 7), (1, 5), (0, 9), (2, 5), (0, 8), (3, 6)];
        let mut table = UseTable::new(uses.map(|(place, day)| entry(keys[place], day)));
        let days = |table: &UseTable| keys.map(|key| table.last_days(key)[0]);
        assert_eq!(days(&table), [9, 5, 5, 6].map(Some));

        assert_eq!(table.shorten(4), None);
        assert_eq!(table.shorten(3), Some(5));
        assert_eq!(days(&table), [Some(9), None, None, Some(6)]);
    }

    #[test]
    fn both_entries_are_found_in_either_order() {
        let keys = [1, 2, 3, 5].map(|it| it * NOT_PULLED);
        let table = UseTable::new(keys.into_iter().zip(1..).map(|(key, day)| entry(key, day)));
        assert_eq!(table.last_days(keys[1]), [Some(2), Some(3)]);
        assert_eq!(table.last_days(keys[2]), [Some(3), Some(2)]);
        assert_eq!(table.last_days(4 * NOT_PULLED), [None, Some(4)]);
    }

    #[test]
    fn keys_never_change() {
        assert_eq!(key_of("npm:ui", "1.0.0"), 0x2d72_5b3e_358c_0000);
    }
}
