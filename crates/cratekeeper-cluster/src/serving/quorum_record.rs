//! The quorum record in blob storage, and what a node without a leader concludes from it.

use std::collections::BTreeSet;
use std::time::Duration;

use cratekeeper_state::LogIndex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// One change can be the last write of a leader that has died.
const CHANGES_MIN: u32 = 2;
/// A node that has not read the record for this long could have missed a quorum.
const READ_VALID_FOR: Duration = Duration::from_secs(10);
/// A living leader changes the record twice in this time.
const WATCH_MIN: Duration = Duration::from_secs(5);

/// A leader's sign of life for the members that it does not reach.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct QuorumRecord {
    pub(crate) term: u64,
    /// Makes all writes of a term differ.
    pub(crate) counter: u64,
    /// The newest event.
    pub(crate) sequence: u64,
    /// The entry with the committed membership.
    pub(crate) membership: LogIndex,
    /// The leader, and the members that answer it.
    pub(crate) present: BTreeSet<u64>,
}

impl QuorumRecord {
    /// Each history has its own record, because a restored one uses the same numbers again.
    pub(crate) fn name(history: &str) -> String {
        format!("quorum-{history}")
    }

    /// True if the quorum has made changes without this node. A node that is present may only lack a change that was under way.
    pub(crate) fn has_passed(&self, node: u64, sequence: u64, applied: LogIndex) -> bool {
        !self.present.contains(&node) && (sequence < self.sequence || applied < self.membership)
    }
}

/// What a node has seen of the record since its last confirmation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct RecordWatch {
    /// End of the first read, and start of the last read, that returned `record`. A slow read must not count as watching.
    reads: Option<(Instant, Instant)>,
    record: Option<QuorumRecord>,
    changes: u32,
}

impl RecordWatch {
    pub(super) fn note(&mut self, record: Option<QuorumRecord>, began: Instant, ended: Instant) {
        if self.reads.is_some() && record != self.record {
            self.changes = self.changes.saturating_add(1);
            self.reads = None;
        }
        self.reads = Some((self.reads.map_or(ended, |(first, _)| first), began));
        self.record = record;
    }

    pub(super) fn shows_leader(&self) -> bool {
        self.changes >= CHANGES_MIN
    }

    pub(super) fn is_recent(&self, now: Instant) -> bool {
        self.reads.is_some_and(|(_, last)| now <= last + READ_VALID_FOR)
    }

    /// True if a living leader would have changed the record by now.
    pub(super) fn is_still(&self) -> bool {
        self.reads.is_some_and(|(first, last)| first + WATCH_MIN <= last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(counter: u64) -> QuorumRecord {
        let present = BTreeSet::from([1, 2]);
        QuorumRecord { term: 4, counter, sequence: 50, membership: LogIndex(9), present }
    }

    #[test]
    fn the_quorum_has_passed_only_an_absent_node_that_lacks_changes() {
        assert!(record(1).has_passed(3, 49, LogIndex(9)));
        assert!(record(1).has_passed(3, 50, LogIndex(8)), "it may have been removed");
        assert!(!record(1).has_passed(3, 50, LogIndex(9)));
        assert!(!record(1).has_passed(2, 49, LogIndex(8)));
    }

    #[test]
    fn one_late_write_does_not_show_a_living_leader() {
        let mut watch = RecordWatch::default();
        for (counter, shows_leader) in [(1, false), (2, false), (2, false), (3, true), (3, true)] {
            watch.note(Some(record(counter)), Instant::now(), Instant::now());
            assert_eq!(watch.shows_leader(), shows_leader, "{counter}");
        }
    }

    #[test]
    fn only_successful_reads_count_as_watching() {
        let (mut watch, start) = (RecordWatch::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        assert!(!watch.is_recent(start));

        watch.note(None, start, start);
        assert!(watch.is_recent(after(10)) && !watch.is_recent(after(11)));
        assert!(!watch.is_still());

        watch.note(None, after(5), after(5));
        assert!(watch.is_recent(after(11)) && watch.is_still());
    }

    #[test]
    fn the_duration_of_a_read_does_not_count_as_watching() {
        let (mut watch, start) = (RecordWatch::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        watch.note(None, start, after(4));
        watch.note(None, after(5), after(9));
        assert!(!watch.is_still());
    }

    #[test]
    fn a_change_of_the_record_restarts_the_wait() {
        let (mut watch, start) = (RecordWatch::default(), Instant::now());
        for (seconds, counter, is_still) in [(0, 1, false), (5, 2, false), (10, 2, true)] {
            watch.note(
                Some(record(counter)),
                start + Duration::from_secs(seconds),
                start + Duration::from_secs(seconds),
            );
            assert_eq!(watch.is_still(), is_still, "{seconds}");
        }
    }
}
