//! The record about a data directory that a node keeps in the tarball store, and what follows from it: whether another directory is an older
//! copy, and which of two processes may continue with copies of the same directory.

use std::cmp::Ordering;
use std::path::Path;

use cratekeeper_state::LogIndex;
use crc32c::crc32c;
use serde::{Deserialize, Serialize};

use crate::node::checked_json;
use crate::node::integrity::corruption::START_EMPTY;

const FORMAT: u32 = 1;
/// Advice for people who start copies of all machines, for example to try an upgrade.
const GIVE_COPIES_A_STORE: &str =
    "To run copies of the nodes in a test network, give them a copy of the blob storage.";

/// How far a data directory has come, and which process uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(super) format: u32,
    pub(super) node: u64,
    pub(super) starts: u64,
    pub(super) term: u64,
    /// Last log entry that is committed and was synced here.
    pub(super) index: LogIndex,
    /// Last log entry at the newest start. An older copy with more entries than this was used separately. Releases before 0.3 do not write
    /// this and the following numbers.
    #[serde(default, skip_serializing_if = "LogIndex::is_zero")]
    pub(crate) began: LogIndex,
    /// Random number of the process that uses the directory.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) run: u64,
    /// The last copy with this many starts was started while the original was running, and had to stop.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) disowned: u64,
    /// Checksum of the history's ID. Releases before 0.7 do not write this and the following number.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) history: u64,
    /// Last applied event. It shows a restore what its backup lacks.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) sequence: u64,
}

/// Returns the last event that a node has applied according to its record, or 0 if that is unknown. `None` if it has another history.
pub fn recorded_sequence(record: &[u8], history: &str) -> Option<u64> {
    match Progress::decode(record).filter(|it| it.history != 0) {
        Some(progress) => {
            (progress.history == history_checksum(history)).then_some(progress.sequence)
        }
        None => Some(0),
    }
}

/// Returns 0 for the empty ID of a node that has no events yet.
pub(super) fn history_checksum(history: &str) -> u64 {
    crc32c(history.as_bytes()).into()
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// What a running process does about its record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordAction {
    /// No other process uses the record.
    Holds,
    /// A copy of the directory was started later. This process continues, and the copy must stop.
    TakesBack,
    Yields,
}

impl Progress {
    /// A directory without a start.
    pub(super) fn new(node: u64) -> Progress {
        Progress {
            format: FORMAT,
            node,
            starts: 0,
            term: 0,
            index: LogIndex(0),
            began: LogIndex(0),
            run: 0,
            disowned: 0,
            history: 0,
            sequence: 0,
        }
    }

    /// Whether this directory lacks entries or votes of the recorded one.
    pub(super) fn is_behind(&self, recorded: &Progress) -> bool {
        if self.term < recorded.term || self.index < recorded.index {
            return true;
        }
        // The recorded start may be that of an older copy, which the leader refused. It began with fewer entries than this directory has.
        let began_behind = !recorded.began.is_zero() && recorded.began < self.index;
        self.starts < recorded.starts && (!began_behind || self.is_disowned(recorded))
    }

    /// Decides which of two processes may continue with copies of the same directory: the one that was running first, because clients have
    /// relied on it. `undisputed` is false if it was frozen or cut off, because the other one may have replaced it.
    pub(super) fn standing(&self, recorded: &Progress, undisputed: bool) -> RecordAction {
        match self.starts.cmp(&recorded.starts) {
            Ordering::Greater => RecordAction::Holds,
            // Two copies were started at the same time. Only one of them can have the higher number.
            Ordering::Equal if self.run < recorded.run => RecordAction::Yields,
            Ordering::Equal => RecordAction::Holds,
            Ordering::Less if undisputed && !self.is_disowned(recorded) => RecordAction::TakesBack,
            Ordering::Less => RecordAction::Yields,
        }
    }

    /// True for a copy that was started while the original was running.
    fn is_disowned(&self, recorded: &Progress) -> bool {
        recorded.disowned > 0 && self.starts == recorded.disowned
    }

    /// With a checksum, because one wrong digit would turn the newest directory into an older copy.
    pub(crate) fn encode(&self) -> serde_json::Result<String> {
        checked_json::encode(self)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Progress> {
        checked_json::decode(bytes)
    }
}

/// Why a directory cannot be used that was copied before the recorded start.
pub(super) fn older_copy(data_dir: &Path, here: &Progress, recorded: &Progress) -> String {
    let (directory, node) = (data_dir.display(), here.node);
    if here.is_disowned(recorded) {
        return format!(
            "the data directory {directory} is an older copy of node {node}: it was started while the node was running with the original, and only the original continued. {GIVE_COPIES_A_STORE} {START_EMPTY}"
        );
    }
    if here.starts < recorded.starts && !recorded.began.is_zero() && recorded.began < here.index {
        return format!(
            "the data directory {directory} is an older copy of node {node}, but both were used separately: this one ends at log entry {}, and the other one reached entry {}. \
             Each may hold publishes that the other lacks, so keep both. {GIVE_COPIES_A_STORE} {START_EMPTY}",
            here.index, recorded.index
        );
    }
    format!(
        "the data directory {directory} is an older copy of node {node}: it ends at log entry {} in its start number {}, but the node had reached entry {} in start {}. \
         Running it could lose published crates. If the newer directory still exists, put it back. {START_EMPTY}",
        here.index, here.starts, recorded.index, recorded.starts,
    )
}

/// Why a running process must leave its directory to another one.
pub(super) fn in_use(data_dir: &Path, here: &Progress, recorded: &Progress) -> String {
    let (directory, node) = (data_dir.display(), here.node);
    if here.is_disowned(recorded) {
        return format!(
            "the data directory {directory} is a copy, and node {node} is running with the original. Only one of them can use the blob storage. {GIVE_COPIES_A_STORE}"
        );
    }
    format!(
        "another process is using a copy of the data directory {directory} as node {node}. This one ends at log entry {}, the other one at entry {}. \
         Keep both directories, and start only one of them: usually the one with more entries",
        here.index, recorded.index
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(starts: u64, term: u64, index: u64) -> Progress {
        Progress { starts, term, index: LogIndex(index), ..Progress::new(2) }
    }

    #[test]
    fn fewer_starts_terms_or_entries_reveal_an_older_copy() {
        let recorded = progress(3, 7, 100);
        for same_or_newer in [recorded, progress(4, 7, 100), progress(3, 8, 250)] {
            assert!(!same_or_newer.is_behind(&recorded), "{same_or_newer:?}");
        }
        for older in [progress(2, 7, 100), progress(3, 6, 100), progress(4, 8, 99)] {
            assert!(older.is_behind(&recorded), "{older:?}");
        }
        // An older copy was started with 90 entries, and then refused.
        let refused = Progress { began: LogIndex(90), ..recorded };
        assert!(!progress(2, 7, 100).is_behind(&refused));
        assert!(progress(2, 6, 100).is_behind(&refused));
        assert!(progress(2, 7, 90).is_behind(&refused));
        let disowned = Progress { disowned: 2, ..refused };
        assert!(progress(2, 7, 100).is_behind(&disowned));
    }

    #[test]
    fn of_two_copies_the_one_that_was_running_first_continues() {
        let started = |starts, run| Progress { run, ..progress(starts, 7, 100) };
        let (original, copy) = (started(3, 50), started(4, 60));
        assert_eq!(original.standing(&original, true), RecordAction::Holds);
        assert_eq!(original.standing(&copy, true), RecordAction::TakesBack);
        assert_eq!(original.standing(&copy, false), RecordAction::Yields);

        let continued = Progress { disowned: copy.starts, ..started(5, 50) };
        assert_eq!(copy.standing(&continued, true), RecordAction::Yields);
        assert_eq!(continued.standing(&continued, true), RecordAction::Holds);
        let restarted = Progress { disowned: copy.starts, ..started(6, 70) };
        assert_eq!(copy.standing(&restarted, true), RecordAction::Yields);
        let another = started(7, 80);
        assert_eq!(restarted.standing(&another, true), RecordAction::TakesBack);

        let twins = [started(4, 1), started(4, 2)];
        let standings = [twins[0].standing(&twins[1], true), twins[1].standing(&twins[0], true)];
        assert_eq!(standings, [RecordAction::Yields, RecordAction::Holds]);
    }

    #[test]
    fn the_error_never_calls_a_copy_newer_that_was_used_separately() {
        let recorded = Progress { began: LogIndex(13), ..progress(2, 8, 14) };
        let why = older_copy(Path::new("/data"), &progress(1, 7, 73), &recorded);
        for part in ["ends at log entry 73", "reached entry 14", "keep both"] {
            assert!(why.contains(part), "{why}");
        }
        assert!(!why.contains("newer directory"), "{why}");
        let why = older_copy(Path::new("/data"), &progress(1, 7, 12), &recorded);
        assert!(why.contains("put it back"), "{why}");
    }

    #[test]
    fn a_flipped_bit_in_a_progress_record_is_detected() {
        let text = progress(3, 7, 100).encode().expect("encodes");
        // The same bytes as in release 0.2.0.
        let stored = r#"{"format":1,"node":2,"starts":3,"term":7,"index":100}"#;
        assert!(text.starts_with(&format!("{stored}\n")), "{text}");
        let decoded = Progress::decode(text.as_bytes());
        assert_eq!(decoded, Some(progress(3, 7, 100)));
        for at in 0..text.len() {
            let mut flipped = text.clone().into_bytes();
            flipped[at] ^= 1;
            assert_eq!(Progress::decode(&flipped), None, "byte {at}");
        }
    }
}
