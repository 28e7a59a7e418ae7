//! Builds a history from its stored records, in a database of its own. Verifying a backup, restoring one, and rebuilding all use this. The
//! records are not trusted: order, streams and time are checked before a record is folded.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::{Format, RecordedEvent, StreamId, StreamState, TokenHash};
use cratekeeper_wire::pb::{event as pb, state};
use cratekeeper_wire::{CHAIN_START, decode_record};

use super::append::{AppendOutcome, append, position_of, refold};
use super::database::Database;
use super::error::StorageError;
use super::families::{Family, Rows};
use super::folded::FoldedStream;
use super::generation::Generation;
use super::package_search;
use super::staged::StagedWrites;

/// Number of events that are staged for one write.
const EVENTS_PER_BATCH: usize = 1024;
/// A row in these families changes with nearly every event of its crate or account. These rows are written only when there are too many,
/// and at the end.
const DELAYED_FAMILIES: [Family; 3] = [Family::Heads, Family::Crates, Family::Meta];
/// Maximum number of such rows in memory. They take some hundred MiB, and the public registry has fewer.
const DELAYED_ROWS_MAX: usize = 600_000;

/// Why a history could not be replayed.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// From this sequence on, the records are not a valid history.
    #[error("the event log is invalid at sequence {sequence}: {what}")]
    Broken { sequence: u64, what: String },
    #[error("cannot write the new database")]
    Storage(#[source] StorageError),
}

/// A history that grows as records are added in order. What a crash leaves of it is useless.
pub struct Replay {
    database: Database,
    /// The database with the events, if only the data that follows from them is built.
    events: Option<Arc<Generation>>,
    head: state::Head,
    /// Rows that are not written yet.
    changing: Rows,
}

impl Replay {
    /// Creates an empty history in the directory `path`, which must not exist yet.
    pub fn create(path: &Path) -> Result<Replay, ReplayError> {
        let database = Database::create_for_bulk(path).map_err(ReplayError::Storage)?;
        let head = state::Head { sequence: 0, chain: CHAIN_START.to_vec().into(), time_ms: 0 };
        Ok(Replay { database, events: None, head, changing: Rows::new() })
    }

    /// Like `create`, but only for data that follows from the events of `live`. The events are not stored again.
    pub(crate) fn create_without_events(
        live: Arc<Generation>,
        path: &Path,
    ) -> Result<Replay, ReplayError> {
        Ok(Replay { events: Some(live), ..Replay::create(path)? })
    }

    pub fn sequence(&self) -> u64 {
        self.head.sequence
    }

    pub fn chain(&self) -> [u8; 32] {
        self.head.chain.as_ref().try_into().unwrap_or(CHAIN_START)
    }

    /// Folds the next records. After an error, this replay cannot be used anymore.
    pub fn extend(&mut self, records: &[Bytes]) -> Result<(), ReplayError> {
        for batch in records.chunks(EVENTS_PER_BATCH) {
            let events = self.events.as_ref().map(|live| &***live);
            let mut staged = StagedWrites::with(&self.database, std::mem::take(&mut self.changing))
                .with_events_from(events);
            for record in batch {
                let sequence = self.head.sequence + 1;
                fold(&mut staged, &mut self.head, record).map_err(|error| match error {
                    StorageError::Damaged(what) | StorageError::TooNew(what) => {
                        ReplayError::Broken { sequence, what }
                    }
                    error => ReplayError::Storage(error),
                })?;
            }
            self.changing =
                staged.write_unlogged(&DELAYED_FAMILIES).map_err(ReplayError::Storage)?;
            if self.changing.values().map(BTreeMap::len).sum::<usize>() > DELAYED_ROWS_MAX {
                self.flush().map_err(ReplayError::Storage)?;
            }
        }
        Ok(())
    }

    /// Writes everything that was folded so far, and returns the database.
    pub(crate) fn flush(&mut self) -> Result<&Database, StorageError> {
        let changing = std::mem::take(&mut self.changing);
        StagedWrites::with(&self.database, changing).write_unlogged(&[])?;
        Ok(&self.database)
    }

    /// Returns a stream as folded so far.
    pub fn stream(&mut self, stream: &StreamId) -> Result<StreamState, StorageError> {
        let folded = FoldedStream::load(self.flush()?, stream)?;
        Ok(StreamState::clone(&folded.state))
    }

    /// Returns whether any account has ever had a token or session with this hash.
    pub fn knows_token(&mut self, hash: &TokenHash) -> Result<bool, StorageError> {
        Ok(self.flush()?.get(Family::Tokens, &hash.0)?.is_some())
    }

    /// Returns the number of packages that are not crates, such as container images.
    pub fn count_packages(&mut self) -> Result<usize, ReplayError> {
        let database = self.flush().map_err(ReplayError::Storage)?;
        let others = Format::ALL.into_iter().filter(|it| *it != Format::Crate);
        let counts = others.map(|format| {
            let prefix = format!("{}:", format.as_str());
            let packages = package_search::packages(database, &prefix, |_| Ok(true));
            Ok(packages.map_err(ReplayError::Storage)?.len())
        });
        counts.sum()
    }

    /// Adds new events after the records.
    pub fn append(&mut self, proposed: pb::Append) -> Result<(), StorageError> {
        self.flush()?;
        let mut staged = StagedWrites::new(&self.database);
        match append(&mut staged, &mut self.head, proposed)? {
            AppendOutcome::Stored { .. } => staged.write_unlogged(&[]).map(drop),
            AppendOutcome::Conflict => Err(StorageError::Damaged("a stream that moved".to_owned())),
        }
    }

    pub fn put_meta(&mut self, key: &[u8], value: Vec<u8>) -> Result<(), StorageError> {
        let mut staged = StagedWrites::new(&self.database);
        staged.put(Family::Meta, key, value);
        staged.write_unlogged(&[]).map(drop)
    }

    /// Returns the finished database. Everything is on disk except its directory entry.
    pub fn finish(mut self) -> Result<Database, StorageError> {
        use prost::Message;
        let head = self.head.encode_to_vec();
        self.put_meta(super::families::META_HEAD, head)?;
        self.flush()?;
        self.database.end_bulk()
    }
}

fn fold(
    staged: &mut StagedWrites<'_>,
    head: &mut state::Head,
    record: &[u8],
) -> Result<(), StorageError> {
    let damaged = |what: String| Err(StorageError::Damaged(what));
    let recorded: RecordedEvent =
        decode_record(record).map_err(|error| StorageError::TooNew(error.to_string()))?;
    if recorded.sequence != head.sequence + 1 {
        return damaged(format!("the record in its place has sequence {}", recorded.sequence));
    }
    let stream = recorded.stream.to_string();
    let expected = position_of(staged, &stream)? + 1;
    if recorded.position != expected {
        return damaged(format!(
            "it has position {} in the stream {stream}, which is at {expected}",
            recorded.position
        ));
    }
    if recorded.time_ms < head.time_ms {
        return damaged("it is older than the event before it".to_owned());
    }
    refold(staged, head, record, &recorded)
}
