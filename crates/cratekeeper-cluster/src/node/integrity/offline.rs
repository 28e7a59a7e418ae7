//! Reads the history of a stopped node without changing its directory. This saves the events when the other nodes are lost. It includes log
//! entries that are not applied yet. Of a corrupt directory, it reads the history up to the first gap, and reports what is missing.

mod states;
mod tail;

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use bytes::Bytes;
use cratekeeper_domain::{Event, InstallationEvent, StreamId};
use cratekeeper_state::StorageError;
use cratekeeper_wire::{CHAIN_START, chain_hash, decode_record, leaf_hash, pb};
use prost::Message;
use serde::Serialize;

use crate::api::{HistoryHead, StartError};
use crate::node::integrity::corruption::MARK;
use crate::node::storage;
use crate::raft::log_copy::{LogCopy, lock_log};
use states::States;
use tail::{Tail, read_tail};

/// A stopped node. This holds the lock of its log, so the node cannot start in the meantime.
pub struct StoppedNode {
    states: States,
    history: HistoryHead,
    report: VolumeReport,
    _lock: Option<File>,
}

/// How much of a data directory could be read.
#[derive(Debug, Serialize)]
pub struct VolumeReport {
    /// The last log entry whose events are all there, if that is known.
    pub last_entry: Option<EntryId>,
    /// Errors that were found. Other files may have had the same data.
    pub problems: Vec<String>,
    /// What the node had, or may have had, after the last event that could be read. Empty if the history is complete.
    pub missing: Vec<String>,
}

/// The ID of a log entry. Raft compares the fields in this order to find the newest log.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct EntryId {
    pub term: u64,
    pub leader: u64,
    pub index: u64,
}

impl StoppedNode {
    /// Opens a data directory. Refuses one without a history, and one whose node is running. `backup` is asked for the record of each
    /// applied event that cannot be read.
    pub fn open(
        data_dir: &Path,
        backup: &mut dyn FnMut(u64) -> Option<Bytes>,
    ) -> Result<StoppedNode, StartError> {
        let node = data_dir.display();
        let lock = lock_log(data_dir).map_err(|error| {
            StartError::Refused(format!(
                "cannot lock the Raft log in `{node}`: {error}. Stop the node, and run this command as its user"
            ))
        })?;
        let scratch = tempfile::Builder::new()
            .permissions(Permissions::from_mode(0o700))
            .tempdir()
            .map_err(|error| storage("create a directory in TMPDIR", error))?;

        let mut problems = Vec::new();
        if let Ok(mark) = fs::read_to_string(data_dir.join(MARK)) {
            problems.push(format!("the node has noted in its file {MARK}: {}", mark.trim()));
        }
        let log = LogCopy::open(data_dir, scratch.path(), &mut problems);
        let mut states = States::open(data_dir, &mut problems).map_err(unreadable)?;
        let intact = states.fill_gaps(backup, &mut problems);
        let mut tail = read_tail(&states, intact, &log, scratch.path());
        let sequence = tail.records.keys().fold(intact, |last, sequence| last.max(*sequence));
        states.added.append(&mut tail.records);

        let Some(history) = verify(&states, sequence).map_err(unreadable)? else {
            let causes: String = problems.iter().map(|problem| format!("; {problem}")).collect();
            return Err(StartError::Refused(match states.newest() {
                0 => format!(
                    "`{node}` is not the data directory of a node that has joined a cluster, or its first events are lost{causes}"
                ),
                newest => format!(
                    "`{node}` had {newest} events, but its first events are lost{causes}. A copy of an earlier backup can fill the gap: see \"Save the events of a corrupt volume\" in the documentation"
                ),
            }));
        };
        let last_entry = tail.reached.map(|id| EntryId {
            term: id.leader_id.term,
            leader: id.leader_id.node_id,
            index: id.index,
        });
        let missing = describe_missing(&states, sequence, &log, &tail);
        let report = VolumeReport { last_entry, problems, missing };
        Ok(StoppedNode { states, history, report, _lock: lock })
    }

    pub fn history(&self) -> &HistoryHead {
        &self.history
    }

    pub fn report(&self) -> &VolumeReport {
        &self.report
    }

    /// Whether the history ends with events that only this node may have. If the cluster still exists, it may have replaced them.
    pub fn may_end_differently(&self) -> bool {
        self.states.newest() < self.history.sequence
    }

    /// The chain hash at a sequence, if the history reaches it.
    pub fn chain_at(&self, sequence: u64) -> Result<Option<[u8; 32]>, StartError> {
        if self.history.sequence < sequence {
            return Ok(None);
        }
        let mut records = (1..=sequence).map(|at| self.states.record(at).map_err(unreadable));
        records
            .try_fold(CHAIN_START, |chain, record| Ok(chain_hash(chain, leaf_hash(&record?))))
            .map(Some)
    }

    /// See `Cluster::records`.
    pub fn records(
        &self,
        after: u64,
        until: u64,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, StartError> {
        self.states.records(after, until, bytes_max).map_err(unreadable)
    }
}

fn unreadable(error: StorageError) -> StartError {
    storage("read the events", error)
}

/// Compares the events up to `last` with the chain hashes that the node has stored. Returns `None` if they do not found a cluster.
fn verify(states: &States, last: u64) -> Result<Option<HistoryHead>, StorageError> {
    let installation = StreamId::Installation.to_string();
    let (mut chain, mut owner) = (CHAIN_START, None);

    for sequence in 1..=last {
        let record = states.record(sequence)?;
        chain = chain_hash(chain, leaf_hash(&record));
        if let Some(state) = states.ending_at(sequence).find(|state| *state.head.chain != chain) {
            return Err(StorageError::Damaged(format!(
                "the events up to {sequence} do not match the chain hash in {}. If the destination holds a backup, use an empty one",
                state.path.display()
            )));
        }

        if pb::event::Record::decode(record.clone()).is_ok_and(|it| it.stream == installation)
            && let Ok(Event::Installation(
                InstallationEvent::ClusterFounded { cluster, history }
                | InstallationEvent::HistoryRestored { cluster, history, .. },
            )) = decode_record(&record).map(|recorded| recorded.event)
        {
            owner = Some((cluster, history));
        }
    }
    Ok(owner.map(|(cluster, history)| HistoryHead { cluster, history, sequence: last, chain }))
}

/// Names what the state, the log and PROMISE show to have followed the event at `sequence`.
fn describe_missing(states: &States, sequence: u64, log: &LogCopy, tail: &Tail) -> Vec<String> {
    let mut missing = Vec::new();
    let mut covered = tail.reached;
    let (next, newest) = (sequence + 1, states.newest());
    if next <= newest {
        missing.push(format!("events {next} to {newest}, because event {next} cannot be read"));
        covered = states.ending_at(newest).filter_map(|state| state.applied).max();
    }

    if let Some(last) = log.last.filter(|last| covered < Some(*last)) {
        let entries = match covered {
            Some(id) if id.index < last.index => format!("{} to {}", id.index + 1, last.index),
            _ => format!("up to {}", last.index),
        };
        let cause = tail.failure.as_deref().unwrap_or("the log does not continue the saved events");
        missing.push(format!(
            "any events after {} in log entries {entries}, because {cause}",
            sequence.max(newest)
        ));
    }
    if !log.is_end_known {
        missing.push("possibly the end of the log, because the file PROMISE, which records its length, is missing or corrupt".to_owned());
    }
    missing
}
