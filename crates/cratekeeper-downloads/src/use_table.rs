//! The last day of use of many releases, in 8 bytes each: 48 bits of a hash of package and release, and 16 bits for the day. Releases with the same
//! hash share an entry, which has the later day. A manifest has a second entry for uses that are not pulls, and a third one for pulls in bulk.

use cratekeeper_domain::{Checksum, PackageId};

use super::record::{Count, Counts, PackedCounts, Versions, counts_in, is_image};

const DAY_MASK: u64 = 0xFFFF;
/// The bit in which the key of that second entry differs.
const NOT_PULLED: u64 = DAY_MASK + 1;
/// The same for the third entry.
const PULLED_IN_BULK: u64 = 2 * NOT_PULLED;
/// How the keys of the entries of a release differ from its own.
pub(super) const VARIANTS: [u64; 3] = [0, NOT_PULLED, PULLED_IN_BULK];
/// A day on which this many manifests of an image are pulled can be a scan, which must not overwrite the day on which pods pulled theirs.
const BULK_MANIFESTS_MIN: usize = 10;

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

    /// Returns the days of the [`VARIANTS`], which are neighbors.
    pub(super) fn last_days(&self, key: u64) -> [Option<u32>; 3] {
        let first = key & !(NOT_PULLED | PULLED_IN_BULK);
        let rest = &self.0[self.0.partition_point(|it| *it < first)..];
        VARIANTS.map(|variant| {
            rest.iter().take(4).copied().find(|it| it & !DAY_MASK == key ^ variant).map(day_in)
        })
    }

    pub(super) fn add_record(&mut self, day: u32, counts: &PackedCounts, prefix: &str) {
        let mut all = Vec::new();
        counts.for_each_package(prefix, |package, versions| {
            all.extend(entries(package, counts_in(versions), day));
        });
        self.add(all);
    }

    pub(super) fn add_counts(&mut self, day: u32, counts: &Counts) {
        self.add(
            counts.packages().flat_map(|(package, versions)| entries_of(package, versions, day)),
        );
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

fn entries_of(package: &str, versions: &Versions, day: u32) -> Vec<u64> {
    entries(package, versions.iter().map(|(release, count)| (release.as_str(), *count)), day)
}

/// Returns the entries for all uses of a package on one day.
fn entries<'a>(package: &str, uses: impl Iterator<Item = (&'a str, Count)>, day: u32) -> Vec<u64> {
    let keys =
        Vec::from_iter(uses.map(|(release, count)| (key_of(package, release), count.all > 0)));
    let is_bulk = keys.iter().filter(|(_, is_pulled)| *is_pulled).count() >= BULK_MANIFESTS_MIN;

    let of_release = |(key, is_pulled): (u64, bool)| {
        let variants: &[u64] = match (is_image(package), is_pulled, is_bulk) {
            (false, ..) | (true, true, false) => &[0],
            (true, false, _) => &[NOT_PULLED],
            (true, true, true) => &[NOT_PULLED, PULLED_IN_BULK],
        };
        variants.iter().map(move |variant| entry(key ^ variant, day))
    };
    keys.into_iter().flat_map(of_release).collect()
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
    fn all_entries_are_found_in_any_order() {
        let keys = [1, 2, 3, 5].map(|it| it * NOT_PULLED);
        let table = UseTable::new(keys.into_iter().zip(1..).map(|(key, day)| entry(key, day)));
        assert_eq!(table.last_days(keys[1]), [Some(2), Some(3), None]);
        assert_eq!(table.last_days(keys[2]), [Some(3), Some(2), Some(1)]);
        assert_eq!(table.last_days(4 * NOT_PULLED), [None, Some(4), None]);
    }

    #[test]
    fn keys_never_change() {
        assert_eq!(key_of("npm:ui", "1.0.0"), 0x2d72_5b3e_358c_0000);
    }
}
