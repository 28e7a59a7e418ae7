//! The events that only the log of a stopped node has. Its entries are applied in memory, so a backup never gets one that cannot be restored.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_state::{
    Database, Family, LogIndex, Replay, ReplayError, StagedWrites, StorageError, append,
    catch_defect, missing_event,
};
use cratekeeper_wire::pb::event as pb;
use cratekeeper_wire::pb::state::Head;
use cratekeeper_wire::{decode_append, decode_record};
use openraft::EntryPayload;
use prost::Message;

use super::states::States;
use crate::raft::log_copy::LogCopy;
use crate::raft_types::{Entry, LogId};

/// Size of the records that are folded before the next ones are read.
const BATCH_BYTES: usize = 4 << 20;

#[derive(Default)]
pub(super) struct Tail {
    pub(super) records: BTreeMap<u64, Bytes>,
    /// The last entry whose events are all there, if that is known.
    pub(super) reached: Option<LogId>,
    /// Why the next entry is left out although it is intact.
    pub(super) failure: Option<String>,
}

/// A place in both the history and the log: the entry at `index` follows the event at `sequence`.
#[derive(Clone, Copy)]
struct Start {
    sequence: u64,
    index: LogIndex,
    previous: Option<LogId>,
}

/// Continues the history after the event `intact`, up to the first entry that is missing or cannot be applied.
pub(super) fn read_tail(states: &States, intact: u64, log: &LogCopy, scratch: &Path) -> Tail {
    let Some(start) = find_start(states, intact, log) else { return Tail::default() };
    let mut tail = Tail { reached: start.previous, ..Tail::default() };
    if log.entry(start.index.0).is_none() {
        return tail;
    }

    for position in states.ending_at(start.sequence) {
        let state = Database::open_read_only(&position.path);
        match state.and_then(|state| apply_entries(&state, log, start)) {
            Ok(applied) if applied.failure.is_none() => return applied,
            Ok(applied) => tail = applied,
            Err(_) => {}
        }
    }

    // The derived rows may be corrupt. If an entry also fails with new ones, the cause is in the program.
    let rebuilt = rebuild(states, start.sequence, &scratch.join("state"));
    match rebuilt.and_then(|state| apply_entries(&state, log, start).map_err(ReplayError::Storage))
    {
        Ok(applied) => applied,
        Err(error) => {
            let (place, cause) = (scratch.display(), with_causes(&error));
            tail.failure = Some(format!("the state cannot be rebuilt in {place}: {cause}"));
            tail
        }
    }
}

/// Searches the log backward for the entry that has stored the event `intact`. The position of a state is only the second choice: after the
/// loss of its newest tables, it can be ahead of the events.
fn find_start(states: &States, intact: u64, log: &LogCopy) -> Option<Start> {
    if intact == 0 {
        return Some(Start { sequence: 0, index: LogIndex(0), previous: None });
    }
    let record = pb::Record::decode(states.record(intact).ok()?).ok()?;
    let Some(applied) = states.ending_at(intact).filter_map(|state| state.applied).max() else {
        return (0..=log.last?.index).rev().find_map(|index| start_in(&log.entry(index)?, &record));
    };

    let mut start =
        Start { sequence: intact, index: LogIndex(applied.index + 1), previous: Some(applied) };
    // Right after the installation of a snapshot, the log can still have entries that were never committed.
    if log.entry(applied.index).is_none_or(|entry| entry.log_id != applied) {
        return Some(start);
    }
    for entry in (0..=applied.index).rev().map_while(|index| log.entry(index)) {
        if let Some(found) = start_in(&entry, &record) {
            return Some(found);
        }
        start = Start { sequence: intact, index: LogIndex(entry.log_id.index), previous: None };
    }
    Some(start)
}

/// If `entry` has stored `record`, returns where to continue: after the entry, or before it if it has further events.
fn start_in(entry: &Entry, record: &pb::Record) -> Option<Start> {
    let EntryPayload::Normal(proposal) = &entry.payload else { return None };
    let proposed = pb::Append::decode(proposal.bytes.clone()).ok()?;
    // A retry has the same request ID, but a later time.
    if proposed.request != record.request || record.time_ms < proposed.time_ms {
        return None;
    }
    let stored = 1 + proposed.events.iter().rposition(|event| {
        event.stream == record.stream
            && event.kind == record.kind
            && event.payload == record.payload
    })?;

    let id = entry.log_id;
    if stored == proposed.events.len() {
        return Some(Start {
            sequence: record.sequence,
            index: LogIndex(id.index + 1),
            previous: Some(id),
        });
    }
    let sequence = record.sequence.checked_sub(stored as u64)?;
    Some(Start { sequence, index: LogIndex(id.index), previous: None })
}

fn rebuild(states: &States, until: u64, path: &Path) -> Result<Database, ReplayError> {
    let mut replay = Replay::create(path)?;
    while replay.sequence() < until {
        let records = states.records(replay.sequence(), until, BATCH_BYTES);
        replay.extend(&records.map_err(ReplayError::Storage)?)?;
    }
    replay.finish().map_err(ReplayError::Storage)
}

fn apply_entries(state: &Database, log: &LogCopy, start: Start) -> Result<Tail, StorageError> {
    let mut tail = Tail { reached: start.previous, ..Tail::default() };
    let (mut staged, mut head) = (StagedWrites::new(state), state.head()?);

    for entry in (start.index.0..).map_while(|index| log.entry(index)) {
        let id = entry.log_id;
        // An entry of an older term was replaced.
        if Some(id) < tail.reached {
            break;
        }

        // After a failure, `staged` holds a part of the entry, and is not read again.
        match catch_defect(|| apply(&mut staged, &mut head, entry)) {
            Ok(records) => tail.records.extend(records),
            Err(StorageError::Defect(cause)) => {
                tail.failure =
                    Some(format!("this program cannot apply log entry {}: {cause}", id.index));
                break;
            }
            Err(error) => return Err(error),
        }
        tail.reached = Some(id);
    }
    Ok(tail)
}

/// Stages an entry, and returns its records with their sequences.
fn apply(
    staged: &mut StagedWrites<'_>,
    head: &mut Head,
    entry: Entry,
) -> Result<Vec<(u64, Bytes)>, StorageError> {
    let EntryPayload::Normal(proposal) = entry.payload else { return Ok(Vec::new()) };
    let invalid = |error| StorageError::Defect(with_causes(&error));
    let first = head.sequence + 1;
    append(staged, head, decode_append(proposal.bytes).map_err(invalid)?)?;

    let records = (first..=head.sequence).map(|sequence| {
        let row = staged.get(Family::Events, &sequence.to_be_bytes())?;
        let record = row.ok_or_else(|| missing_event(sequence))?;
        decode_record(&record).map_err(invalid)?;
        Ok((sequence, record.into()))
    });
    records.collect()
}
