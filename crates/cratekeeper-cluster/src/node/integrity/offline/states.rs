//! The events in the state and the snapshots of a stopped node. An event never changes, so any intact copy of it will do.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_state::{Database, Family, StorageError, missing_event};
use cratekeeper_wire::pb::state::Head;

use crate::raft_types::{LogId, RaftRows};

/// The position of a generation of the state, or of a snapshot.
pub(super) struct StatePosition {
    pub(super) path: PathBuf,
    pub(super) head: Head,
    pub(super) applied: Option<LogId>,
}

#[derive(Default)]
pub(super) struct States {
    events: Vec<Database>,
    pub(super) positions: Vec<StatePosition>,
    /// Records from the log or a backup, by sequence.
    pub(super) added: BTreeMap<u64, Bytes>,
}

impl States {
    /// Opens as much as possible, and adds to `problems` what has failed. Fails only for the data of a newer release.
    pub(super) fn open(
        data_dir: &Path,
        problems: &mut Vec<String>,
    ) -> Result<States, StorageError> {
        let mut states = States::default();
        let listings = ["state", "snapshots"].map(|name| fs::read_dir(data_dir.join(name)));
        let paths = listings.into_iter().flatten().flatten().flatten().map(|entry| entry.path());

        for path in paths.filter(|path| path.is_dir()) {
            let events = Database::open_events(&path).map(|events| states.events.push(events));
            let position = read_position(&path).map(|position| states.positions.push(position));
            match position.and(events) {
                Ok(()) => {}
                Err(error @ StorageError::TooNew(_)) => return Err(error),
                Err(error) => {
                    problems.push(format!(
                        "cannot read {}: {}",
                        path.display(),
                        with_causes(&error)
                    ));
                }
            }
        }
        Ok(states)
    }

    /// Returns the newest event that the node is known to have applied.
    pub(super) fn newest(&self) -> u64 {
        self.positions.iter().map(|position| position.head.sequence).max().unwrap_or(0)
    }

    pub(super) fn ending_at(&self, sequence: u64) -> impl Iterator<Item = &StatePosition> {
        self.positions.iter().filter(move |position| position.head.sequence == sequence)
    }

    /// Reads a single row, because a scan also fails for corrupt tables that it does not need.
    pub(super) fn record(&self, sequence: u64) -> Result<Bytes, StorageError> {
        if let Some(record) = self.added.get(&sequence) {
            return Ok(record.clone());
        }

        let mut failure = None;
        for database in &self.events {
            match database.get(Family::Events, &sequence.to_be_bytes()) {
                Ok(Some(record)) => return Ok(record.into()),
                Ok(None) => {}
                Err(error) => failure = Some(error),
            }
        }
        Err(failure.unwrap_or_else(|| missing_event(sequence)))
    }

    /// Returns the records after `after` up to `until`, and stops once they have `bytes_max`.
    pub(super) fn records(
        &self,
        after: u64,
        until: u64,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, StorageError> {
        let (mut records, mut bytes) = (Vec::new(), 0);
        for sequence in after + 1..=until {
            let record = self.record(sequence)?;
            bytes += record.len();
            records.push(record);
            if bytes_max <= bytes {
                break;
            }
        }
        Ok(records)
    }

    /// Fills gaps from `backup`. Returns the last event before the first gap that remains.
    pub(super) fn fill_gaps(
        &mut self,
        backup: &mut dyn FnMut(u64) -> Option<Bytes>,
        problems: &mut Vec<String>,
    ) -> u64 {
        let mut intact = 0;
        loop {
            let next = intact + 1;
            if let Err(error) = self.record(next) {
                if self.newest() < next {
                    return intact;
                }
                if self.added.is_empty() {
                    problems.push(format!("cannot read event {next}: {}", with_causes(&error)));
                }
                let Some(record) = backup(next) else { return intact };
                self.added.insert(next, record);
            }
            intact = next;
        }
    }
}

fn read_position(path: &Path) -> Result<StatePosition, StorageError> {
    let meta = Database::open_meta(path)?;
    Ok(StatePosition { path: path.to_owned(), head: meta.head()?, applied: meta.applied()? })
}
