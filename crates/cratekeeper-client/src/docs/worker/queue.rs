//! Crates that the worker has to look at. The last change comes first.

use std::collections::BTreeMap;

/// A node can have applied a change later than its time says.
const APPLIED_WITHIN_MS: u64 = 60 * 1000;

/// Also contains the crates that need nothing. Otherwise, the next search would add the last ones again.
#[derive(Default)]
pub(super) struct Queue(BTreeMap<String, Visit>);

struct Visit {
    changed_ms: u64,
    /// Not before this time.
    due_ms: u64,
}

impl Queue {
    /// Adds a crate that has changed. If it waits after this change, it continues to wait.
    pub(super) fn add(&mut self, krate: String, changed_ms: u64) {
        let known = self.0.get(&krate);
        if known.is_none_or(|visit| visit.changed_ms < changed_ms) {
            let due_ms = 0;
            self.0.insert(krate, Visit { changed_ms, due_ms });
        }
    }

    pub(super) fn next(&self, now_ms: u64) -> Option<String> {
        let due = self.0.iter().filter(|(_, visit)| visit.due_ms <= now_ms);
        let (krate, _) = due.max_by_key(|(_, visit)| visit.changed_ms)?;
        Some(krate.clone())
    }

    /// Lets a crate wait until this time, or until it changes.
    pub(super) fn postpone(&mut self, krate: &str, until_ms: Option<u64>, now_ms: u64) {
        if let Some(visit) = self.0.get_mut(krate) {
            let applied_ms = visit.changed_ms + APPLIED_WITHIN_MS;
            // The node that was asked may not have known the change.
            let again_ms = Some(applied_ms).filter(|applied_ms| now_ms < *applied_ms);
            visit.due_ms = until_ms.or(again_ms).unwrap_or(u64::MAX);
        }
    }
}

/// The newest change that searches have found. It decides how far back the next search must go.
#[derive(Default)]
pub(super) struct NewestChange {
    changed_ms: u64,
    /// By the worker's clock, which can differ from the registry's.
    found_ms: u64,
}

impl NewestChange {
    pub(super) fn update(&mut self, changed_ms: u64, now_ms: u64) {
        if self.changed_ms < changed_ms {
            *self = NewestChange { changed_ms, found_ms: now_ms };
        }
    }

    /// Returns the time before which a search that began at `searched_ms` has missed no change.
    pub(super) fn complete_before(&self, searched_ms: u64) -> u64 {
        if searched_ms < self.found_ms + APPLIED_WITHIN_MS {
            self.changed_ms.saturating_sub(APPLIED_WITHIN_MS)
        } else {
            self.changed_ms + 1
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_changes_is_searched_for_only_a_minute() {
        let mut newest = NewestChange::default();
        for (now_ms, expected) in [(5, 840_000), (60_004, 840_000), (60_005, 900_001)] {
            newest.update(900_000, now_ms);
            newest.update(899_000, now_ms);
            assert_eq!(newest.complete_before(now_ms), expected);
        }
    }

    #[test]
    fn new_changes_come_before_old_ones() {
        let mut queue = Queue::default();
        for (krate, changed_ms) in [("old", 1), ("new", 3), ("middle", 2)] {
            queue.add(krate.to_owned(), changed_ms);
        }
        assert_eq!(queue.next(9).as_deref(), Some("new"));
        queue.postpone("new", Some(20), 9);
        queue.add("new".to_owned(), 3);
        assert_eq!(queue.next(9).as_deref(), Some("middle"));
        assert_eq!(queue.next(20).as_deref(), Some("new"));
        queue.add("new".to_owned(), 4);
        assert_eq!(queue.next(9).as_deref(), Some("new"));
    }

    #[test]
    fn a_crate_that_needs_nothing_waits_for_its_next_change() {
        let mut queue = Queue::default();
        queue.add("anvils".to_owned(), 1);
        queue.postpone("anvils", None, 9);
        assert_eq!(queue.next(9), None);
        let applied_ms = 1 + APPLIED_WITHIN_MS;
        assert_eq!(queue.next(applied_ms).as_deref(), Some("anvils"));
        queue.postpone("anvils", None, applied_ms);
        queue.add("anvils".to_owned(), 1);
        assert_eq!(queue.next(u64::MAX - 1), None);
        queue.add("anvils".to_owned(), 2);
        assert_eq!(queue.next(applied_ms).as_deref(), Some("anvils"));
    }
}
