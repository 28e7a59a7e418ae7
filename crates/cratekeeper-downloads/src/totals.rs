//! All downloads since counting began, by package and version. They are in 32 objects, each for a part of the packages. The leader adds each day
//! to them a week after it has ended. Each object names the last day that it contains. So no day counts twice: not after a crash, not if two nodes
//! lead, and not if an older copy of the object comes back.
//!
//! ```text
//! 2026-11-21 2027-03-01
//! anvils 1.0.0=1200/300 1.1.0=40/0
//! image:platform/api *=52/51
//! ```

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use cratekeeper_store::{RecordStore, RecordStoreError};
use futures::future::try_join_all;
use parking_lot::Mutex;
use time::Date;

use super::known::KnownRecords;
use super::record::{
    Count, Counts, INCOMPLETE, RECORD_BYTES_MAX, counts_in, find, for_each_package, is_image, pack,
    parse_day, text_of,
};

/// Number of objects. With 250,000 packages and 2 million versions, each has less than 2 MiB before its compression.
const PARTS: u8 = 32;
/// Number of objects that are read or written at the same time.
const PARTS_AT_ONCE: usize = 8;
/// An object of this size gets no more versions, but still new packages.
const VERSIONS_BYTES_MAX: usize = RECORD_BYTES_MAX / 4 * 3;
/// Stands for all versions without numbers of their own.
pub(super) const OTHER_VERSIONS: &str = "*";

/// The objects in the store, and what this node knows about them.
pub(super) struct Totals {
    records: RecordStore,
    parts: Mutex<BTreeMap<u8, ReadPart>>,
}

/// What an object contained when it was read.
#[derive(Clone)]
pub(super) struct ReadPart {
    on: Date,
    /// `None` if it did not exist.
    pub(super) part: Option<Part>,
}

/// The totals of some packages.
#[derive(Debug, Clone)]
pub(super) struct Part {
    bytes: Bytes,
    /// First day that it contains.
    pub(super) since: Date,
    /// Last day that it contains.
    pub(super) through: Date,
    pub(super) lacks_some: bool,
}

impl Totals {
    pub(super) fn new(records: RecordStore) -> Totals {
        Totals { records, parts: Mutex::default() }
    }

    /// Returns the object for a package, or `None` if it was not read yet.
    pub(super) fn part_of(&self, package: &str) -> Option<ReadPart> {
        self.parts.lock().get(&place_of(package)).cloned()
    }

    /// Returns all objects that exist, by place.
    pub(super) fn parts(&self) -> BTreeMap<u8, Part> {
        let parts = self.parts.lock();
        let existing = parts.iter().filter_map(|(place, read)| Some((*place, read.part.clone()?)));
        existing.collect()
    }

    /// Reads the objects once a day. Adds all known days up to `last` if there is one, which is only the case on the leader.
    pub(super) async fn update(
        &self,
        known: &Arc<KnownRecords>,
        today: Date,
        last: Option<Date>,
    ) -> anyhow::Result<()> {
        let days = known.records().map(|(day, _)| day);
        let newest = days.filter(|day| Some(*day) <= last).last();
        let outdated = {
            let parts = self.parts.lock();
            let is_current = |read: &ReadPart| {
                let through = read.part.as_ref().map(|part| part.through);
                read.on == today && through >= newest
            };
            let outdated = (0..PARTS).filter(|place| !parts.get(place).is_some_and(is_current));
            outdated.collect::<Vec<u8>>()
        };
        for places in outdated.chunks(PARTS_AT_ONCE) {
            let updates = places.iter().map(async |place| {
                // If another node has replaced the object in the meantime, it probably contains everything.
                while !self.update_part(*place, known, today, newest).await? {}
                anyhow::Ok(())
            });
            try_join_all(updates).await?;
        }
        Ok(())
    }

    /// Returns false if another node has replaced the object.
    async fn update_part(
        &self,
        place: u8,
        known: &Arc<KnownRecords>,
        today: Date,
        newest: Option<Date>,
    ) -> anyhow::Result<bool> {
        let name = format!("total-{place:02}");
        let object = self.records.get(&name).await?;
        let stamp = object.as_ref().map(|object| object.stamp.clone());
        let remembered = self.parts.lock().get(&place).and_then(|read| read.part.clone());
        let known = Arc::clone(known);
        let adding = spawn_blocking(move || {
            let stored = object.and_then(|object| Part::read(object.bytes));
            let stored_through = stored.as_ref().map(|(part, _)| part.through);
            // If the object is lost, this node may still know it.
            let before = stored.or_else(|| Part::read(remembered?.bytes));
            let part = match newest {
                Some(newest) => Part::with_days(before, place, &known, newest)?,
                None => before.map(|(part, _)| part),
            };
            io::Result::Ok((part, stored_through))
        });
        let (part, stored_through) = adding.await??;
        if let (Some(part), Some(_)) = (&part, newest)
            && Some(part.through) != stored_through
        {
            match self.records.replace(&name, part.bytes.clone(), stamp.as_ref()).await {
                Err(RecordStoreError::Changed(_)) => return Ok(false),
                replaced => replaced?,
            };
        }
        self.parts.lock().insert(place, ReadPart { on: today, part });
        Ok(true)
    }
}

impl Part {
    pub(super) fn find(&self, package: &str) -> BTreeMap<String, Count> {
        find(&self.bytes, package)
    }

    /// See [`for_each_package`].
    pub(super) fn for_each_package(&self, add: impl FnMut(&str, &str)) {
        for_each_package(&self.bytes, add);
    }

    /// Returns `None` if the object is corrupt.
    fn read(bytes: Bytes) -> Option<(Part, Counts)> {
        let text = text_of(&bytes)?;
        let mut lines = text.lines();
        let mut first = lines.next()?.split(' ');
        let (since, through) = (parse_day(first.next()?)?, parse_day(first.next()?)?);
        let mut counts = Counts::default();
        counts.read(lines)?;
        counts.lacks_some |= first.next() == Some(INCOMPLETE);
        let part = Part { bytes, since, through, lacks_some: counts.lacks_some };
        Some((part, counts))
    }

    fn new(since: Date, through: Date, counts: &Counts) -> io::Result<Part> {
        let mut text = format!("{since} {through}");
        if counts.lacks_some {
            write!(text, " {INCOMPLETE}").map_err(io::Error::other)?;
        }
        counts.write(&mut text).map_err(io::Error::other)?;
        Ok(Part { bytes: pack(&text)?, since, through, lacks_some: counts.lacks_some })
    }

    /// Adds the known days up to `newest` that are not included yet.
    fn with_days(
        before: Option<(Part, Counts)>,
        place: u8,
        known: &KnownRecords,
        newest: Date,
    ) -> io::Result<Option<Part>> {
        let through = before.as_ref().map(|(part, _)| part.through);
        let is_new = |day: Date| Some(day) > through && day <= newest;
        let mut days = known.records().filter(|(day, _)| is_new(*day)).peekable();
        let Some((first, _)) = days.peek() else {
            return Ok(before.map(|(part, _)| part));
        };
        let since = before.as_ref().map_or(*first, |(part, _)| part.since);
        let mut counts = before.map(|(_, counts)| counts).unwrap_or_default();
        counts.lacks_some |= known.lacks_some(through, newest);
        for (_, record) in days {
            record.counts.for_each_package("", |package, versions| {
                if place_of(package) == place {
                    for (version, count) in counts_in(versions) {
                        add(&mut counts, package, version, count);
                    }
                }
            });
        }
        Part::new(since, newest, &counts).map(Some)
    }
}

/// Returns the place of the object for a package.
pub(super) fn place_of(package: &str) -> u8 {
    let [first, ..] = Checksum::of(package.as_bytes()).0;
    first % PARTS
}

/// Returns the version under which a download is added to the total. Images have only one number, because pipelines push new manifests all the time.
pub(super) fn counted_as<'a>(package: &str, version: &'a str) -> &'a str {
    if is_image(package) { OTHER_VERSIONS } else { version }
}

fn add(counts: &mut Counts, package: &str, version: &str, count: Count) {
    let version = counted_as(package, version);
    let has_space = counts.bytes() < VERSIONS_BYTES_MAX || counts.contains(package, version);
    let version = if has_space { version } else { OTHER_VERSIONS };
    counts.add_within(RECORD_BYTES_MAX, package, version, count);
}

#[cfg(test)]
mod tests {
    use time::macros::date;

    use super::*;

    #[test]
    fn a_registry_with_two_million_versions_fits() {
        let ids = (0..250_000).map(|number| format!("some-crate-{number}"));
        let ids: Vec<String> = ids.filter(|id| place_of(id) == 7).collect();
        let mut counts = Counts::default();
        let (day, mut all) = (date!(2026 - 11 - 21), 0);
        for id in &ids {
            for minor in 0..8 {
                all = (all + 7919) % 100_000;
                let count = Count { all, by_jobs: all / 3 };
                add(&mut counts, id, &format!("1.{minor}.0"), count);
            }
        }
        let part = Part::new(day, day, &counts).unwrap();
        assert!(!part.lacks_some);
        assert_eq!(part.find(&ids[0]).len(), 8, "each version has its number");
        // So a node needs up to 16 MiB for all of them.
        assert!(part.bytes.len() < 512 * 1024, "{}", part.bytes.len());

        // With more versions, the last ones share a number.
        let one = Count { all: 1, by_jobs: 0 };
        for (id, minor) in ids.iter().flat_map(|id| (8..100).map(move |minor| (id, minor))) {
            add(&mut counts, id, &format!("1.{minor}.0"), one);
        }
        assert!(!counts.lacks_some && counts.bytes() <= RECORD_BYTES_MAX);
        let last = counts.of(ids.last().unwrap());
        assert_eq!((last.len(), last[OTHER_VERSIONS].all), (9, 92));
    }
}
