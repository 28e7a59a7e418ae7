//! Since when objects have had no name, and the rules that decide when they may be deleted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use cratekeeper_domain::limits::UPLOAD_LASTS_MS;
use cratekeeper_domain::{Checksum, ObjectId};

/// Minimum time between the first sweep that finds an object without a name, and the one that deletes it.
const DELETED_AFTER_MS_MIN: u64 = 24 * 60 * 60 * 1000;
/// An object that is younger may still get a name. This is longer than the leader accepts one, because clocks differ.
const NAMED_WITHIN_MS: u64 = 2 * UPLOAD_LASTS_MS;
/// Maximum number of objects in the record of one folder, which then has 9 MB. All folders together can have 51 million.
const RECORDED_MAX: usize = 200_000;

/// The objects that have a name, or can still get one.
pub(super) struct Names {
    /// In order.
    named: Vec<ObjectId>,
    /// Times of creation of objects whose event may arrive later.
    recent_ms: RangeInclusive<u64>,
    now_ms: u64,
}

impl Names {
    /// `named` is in order, and was read between these times. It includes all events that were acknowledged at the first one.
    pub(super) fn new(named: Vec<ObjectId>, began_ms: u64, now_ms: u64) -> Names {
        let earliest_ms = began_ms.min(now_ms).saturating_sub(NAMED_WITHIN_MS);
        let latest_ms = began_ms.max(now_ms).saturating_add(NAMED_WITHIN_MS);
        Names { named, recent_ms: earliest_ms..=latest_ms, now_ms }
    }

    fn lack_forever(&self, object: &ObjectId) -> bool {
        // Otherwise, an object that gets a name after the first sweep, and loses it before the second, would be deleted too early.
        let can_get_name = self.recent_ms.contains(&object.created_ms());
        !can_get_name && self.named.binary_search(object).is_err()
    }
}

/// What a sweep has recorded for the next one, which another node may do.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Record {
    history: String,
    swept_at_ms: u64,
    /// Objects without a name, each with the time of the sweep that found it first.
    pub(super) unnamed: BTreeMap<ObjectId, u64>,
}

impl Record {
    /// The first line has the history and the time, the last one a checksum, and all others an object and its time. A wrong time could delete
    /// an object too early.
    pub(super) fn encode(&self) -> String {
        let mut text = format!("{} {}\n", self.history, self.swept_at_ms);
        for (object, first_ms) in &self.unnamed {
            text.push_str(&format!("{object} {first_ms}\n"));
        }
        let checksum = Checksum::of(text.as_bytes());
        format!("{text}{checksum}\n")
    }

    fn decode(text: &str) -> Option<Record> {
        let content = text.trim_end().rfind('\n')? + 1;
        let (text, checksum) = text.split_at(content);
        if Checksum::of(text.as_bytes()).to_string() != checksum.trim_end() {
            return None;
        }
        let mut lines = text.lines();
        let (history, swept_at_ms) = lines.next()?.split_once(' ')?;
        let unnamed = lines.map(|line| {
            let (object, first_ms) = line.split_once(' ')?;
            Some((ObjectId::parse(object).ok()?, first_ms.parse().ok()?))
        });
        Some(Record {
            history: history.to_owned(),
            swept_at_ms: swept_at_ms.parse().ok()?,
            unnamed: unnamed.collect::<Option<_>>()?,
        })
    }

    /// Returns what the last sweep of this history has recorded. After a restore, everything begins again, because older events name
    /// objects again.
    pub(super) fn of(history: &str, text: &str) -> Record {
        let record = Record::decode(text).filter(|record| record.history == history);
        record.unwrap_or_else(|| Record { history: history.to_owned(), ..Record::default() })
    }

    /// Returns the record of a sweep that has found `objects`, and has read `names` afterwards.
    pub(super) fn next(&self, objects: &[ObjectId], names: &Names) -> Record {
        let first_ms = |object: &ObjectId| {
            self.unnamed.get(object).map_or(names.now_ms, |known_ms| names.now_ms.min(*known_ms))
        };
        let mut unnamed: Vec<(ObjectId, u64)> = (objects.iter())
            .filter(|object| names.lack_forever(object))
            .map(|object| (*object, first_ms(object)))
            .collect();
        // In a full record, those that have waited longest keep their place.
        unnamed.sort_by_key(|(_, first_ms)| *first_ms);
        Record {
            history: self.history.clone(),
            swept_at_ms: names.now_ms,
            unnamed: unnamed.into_iter().take(RECORDED_MAX).collect(),
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.unnamed.len() >= RECORDED_MAX
    }

    /// Returns the objects that may be deleted.
    pub(super) fn due(&self, restorable: Duration) -> Vec<ObjectId> {
        let restorable_ms = u64::try_from(restorable.as_millis()).unwrap_or(u64::MAX);
        let kept_ms = restorable_ms.max(DELETED_AFTER_MS_MIN);
        let unnamed = self.unnamed.iter();
        let due = unnamed.filter(|(_, first_ms)| {
            let age_ms = self.swept_at_ms.checked_sub(**first_ms);
            age_ms.is_some_and(|age_ms| age_ms >= kept_ms)
        });
        due.map(|(object, _)| *object).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 24 * 60 * 60 * 1000;

    fn object(number: u8) -> ObjectId {
        ObjectId([number; 16])
    }

    fn created_at(time_ms: u64) -> ObjectId {
        ObjectId((u128::from(time_ms) << 80).to_be_bytes())
    }

    fn record(swept_at_ms: u64, unnamed: &[(u8, u64)]) -> Record {
        let unnamed = unnamed.iter().map(|(number, ms)| (object(*number), *ms));
        Record { history: "019a9f8c".to_owned(), swept_at_ms, unnamed: unnamed.collect() }
    }

    fn swept(last: &Record, objects: &[ObjectId], named: &[ObjectId], now_ms: u64) -> Record {
        let names = Names::new(named.to_vec(), now_ms, now_ms);
        last.next(objects, &names)
    }

    #[test]
    fn a_record_keeps_what_a_sweep_has_found() {
        let record = record(5, &[(1, 2), (3, 4)]);
        let text = record.encode();
        assert_eq!(Record::decode(&text), Some(record));
        for place in 0..text.len() - 1 {
            let (before, after) = text.split_at(place);
            assert_eq!(Record::decode(before), None, "{before}");
            let changed = format!("{before}x{}", &after[1..]);
            assert_eq!(Record::decode(&changed), None, "{changed}");
        }
    }

    #[test]
    fn an_object_is_never_deleted_when_it_is_first_found() {
        let record = record(
            10 * DAY_MS,
            &[
                (1, 10 * DAY_MS),
                (2, 9 * DAY_MS + 1),
                (3, 9 * DAY_MS),
                (4, 2 * DAY_MS),
                // The clock was wrong.
                (5, 11 * DAY_MS),
            ],
        );
        assert_eq!(record.due(Duration::ZERO), [object(3), object(4)]);
        let week = Duration::from_secs(7 * 24 * 60 * 60);
        assert_eq!(record.due(week), [object(4)]);
    }

    #[test]
    fn an_object_does_not_count_while_it_can_get_a_name() {
        let [old, new, named] = [0, 10 * DAY_MS, 1].map(created_at);
        let last = record(9 * DAY_MS, &[]);
        let next = swept(&last, &[old, new, named], &[named], 10 * DAY_MS + 1);
        assert_eq!(next.unnamed, BTreeMap::from([(old, 10 * DAY_MS + 1)]));
        let after = swept(&next, &[old, new], &[], 12 * DAY_MS);
        let expected = [(old, 10 * DAY_MS + 1), (new, 12 * DAY_MS)];
        assert_eq!(after.unnamed, BTreeMap::from(expected));
        // If the clock was ahead, everything begins again.
        let corrected = swept(&after, &[old], &[], 5 * DAY_MS);
        assert_eq!(corrected.unnamed, BTreeMap::from([(old, 5 * DAY_MS)]));
    }

    #[test]
    fn an_object_that_becomes_old_during_a_sweep_does_not_count() {
        let names = Names::new(Vec::new(), 10 * DAY_MS, 15 * DAY_MS);
        let counts = [8, 10, 12, 15].map(|day| names.lack_forever(&created_at(day * DAY_MS)));
        assert_eq!(counts, [true, false, false, false]);
    }

    #[test]
    fn an_object_keeps_its_place_in_a_full_record() {
        let objects: Vec<ObjectId> = (0..=RECORDED_MAX as u64).map(created_at).collect();
        let last = *objects.last().unwrap();
        let first = swept(&Record::default(), &[last], &[], 10 * DAY_MS);
        let full = swept(&first, &objects, &[], 11 * DAY_MS);
        assert!(full.is_full() && !first.is_full());
        assert_eq!(full.unnamed.len(), RECORDED_MAX);
        assert_eq!(full.due(Duration::ZERO), [last]);
    }

    #[test]
    fn a_record_counts_only_for_its_history() {
        let record = record(5, &[(1, 2)]);
        let text = record.encode();
        assert_eq!(Record::of("019a9f8c", &text), record);
        for (history, text) in [("019b0000", &*text), ("019a9f8c", "corrupt"), ("019a9f8c", "")] {
            let empty = Record::of(history, text);
            assert_eq!((&*empty.history, empty.unnamed.len()), (history, 0));
        }
    }
}
