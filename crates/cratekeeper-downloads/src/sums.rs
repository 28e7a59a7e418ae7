//! Numbers of downloads for lists of packages.

use std::collections::BTreeMap;
use std::sync::Arc;

use time::{Date, OffsetDateTime};

use super::known::KnownRecords;
use super::record::counts_in;
use super::totals::{Part, place_of};

/// Downloads by package ID. Packages without downloads are missing.
pub(super) struct Sums {
    /// Those of the last 90 days.
    pub(super) recent: Arc<BTreeMap<String, u32>>,
    /// True if some of them may be missing.
    pub(super) lacks_some: bool,
    /// All since counting began.
    pub(super) totals: BTreeMap<String, u64>,
}

impl Sums {
    /// For a node that has not read the records yet.
    pub(super) fn unknown() -> Sums {
        Sums { recent: Arc::default(), lacks_some: true, totals: BTreeMap::new() }
    }

    /// Reads all records, which takes long in a large registry.
    pub(super) fn new(
        now: OffsetDateTime,
        known: &KnownRecords,
        parts: &BTreeMap<u8, Part>,
    ) -> Sums {
        let (mut recent, mut totals) = (BTreeMap::new(), BTreeMap::new());
        for part in parts.values() {
            part.for_each_package(|package, versions| add(&mut totals, package, sum(versions)));
        }
        let is_in_total = |day: Date, package: &str| {
            let part = parts.get(&place_of(package));
            part.is_some_and(|part| day <= part.through)
        };
        for (day, record) in known.records() {
            record.counts.for_each_package("", |package, versions| {
                let count = sum(versions);
                add(&mut recent, package, count);
                if !is_in_total(day, package) {
                    add(&mut totals, package, count);
                }
            });
        }
        let shorten = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
        let recent = recent.into_iter().map(|(package, count)| (package, shorten(count)));
        Sums {
            recent: Arc::new(recent.collect()),
            lacks_some: !known.is_current(now) || known.lacks_some(None, now.date()),
            totals,
        }
    }
}

/// Returns the downloads of all versions in the line of a package.
fn sum(versions: &str) -> u64 {
    counts_in(versions).fold(0, |sum: u64, (_, count)| sum.saturating_add(count.all))
}

fn add(sums: &mut BTreeMap<String, u64>, package: &str, count: u64) {
    match sums.get_mut(package) {
        Some(sum) => *sum = sum.saturating_add(count),
        None => {
            sums.insert(package.to_owned(), count);
        }
    }
}
