//! The version log in memory: one entry for each version of a crate, in the order of the history. It depends only on events, so all nodes have
//! the same one.

use std::cmp::Reverse;

use cratekeeper_domain::{
    Event, InstallationEvent, Job, Login, RecordedEvent, SessionEvent, SessionId, StreamId,
};
use cratekeeper_wire::pb::state;
use cratekeeper_wire::{EventKind, HashTree, LogEntry, TreeHead};
use memchr::memmem;

use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::Family;
use super::folded::sequence_at;
use super::history::{event, stream_events};
use super::values::{decode, number, recorded};
use crate::results::{LogRestore, LogSince, ProvenVersion, SeenLog};

/// Hashes are kept, and entries are read again when a client needs them. A version needs 72 bytes.
#[derive(Default)]
pub struct VersionLog {
    tree: HashTree,
    /// Sequence of each entry.
    sequences: Vec<u64>,
    /// Sequence up to which all versions are in the tree or in `unread`. It only grows, also when a snapshot replaces the database.
    read_until: u64,
    /// Sequences of the versions from before the start that are not in the tree yet, newest first.
    unread: Vec<u64>,
}

impl VersionLog {
    /// Adds what was published since the last call. The first call reads the event of each version, but no other events. `database`
    /// must not be older than that of an earlier call.
    pub fn catch_up(&mut self, database: &Database) -> Result<(), StorageError> {
        self.catch_up_by(database, usize::MAX).map(drop)
    }

    /// Like `catch_up`, but stops after events of this size. Returns false if nothing is left.
    pub fn catch_up_by(&mut self, database: &Database, bytes: usize) -> Result<bool, StorageError> {
        if self.read_until == 0 {
            self.find_versions(database)?;
        }
        let mut read = 0;
        while let Some(&sequence) = self.unread.last() {
            if bytes <= read {
                return Ok(true);
            }
            let stored = database.get(Family::Events, &sequence.to_be_bytes())?;
            let record = stored.ok_or_else(|| missing_event(sequence))?;
            read += record.len();
            self.add(database, sequence, &record)?;
            self.unread.pop();
        }
        self.unread.shrink_to_fit();
        self.read_new_events(database, bytes.saturating_sub(read))
    }

    /// Finds the events of all versions so far, including removed ones. Most of a history can be about images, mirrors and other packages.
    fn find_versions(&mut self, database: &Database) -> Result<(), StorageError> {
        // A row is written with its event, and never deleted. So the rows include all events up to this one.
        let newest = database.head()?.sequence;
        let mut unread = Vec::new();
        let mut rows = database.rows(Family::Versions, b"")?;
        while let Some((_, row)) = rows.item() {
            unread.push(decode::<state::VersionRow>(Family::Versions, row)?.sequence);
            rows.next();
        }
        let status = rows.status();
        status.inspect_err(|error| database.failures().note(error))?;
        unread.retain(|sequence| *sequence <= newest);
        unread.sort_unstable_by_key(|sequence| Reverse(*sequence));
        (self.unread, self.read_until) = (unread, newest);
        Ok(())
    }

    /// Adds the entry for an event, if it publishes a version.
    fn add(
        &mut self,
        database: &Database,
        sequence: u64,
        record: &[u8],
    ) -> Result<(), StorageError> {
        if let Some(entry) = entry(database, &recorded(record)?)? {
            self.tree.push(entry.to_json().as_bytes());
            self.sequences.push(sequence);
        }
        Ok(())
    }

    fn read_new_events(&mut self, database: &Database, bytes: usize) -> Result<bool, StorageError> {
        let mut read = 0;
        // Most events are about something else, and some are large. So only those that may publish a version are decoded.
        let publication = memmem::Finder::new(EventKind::VersionPublished.name());
        let mut rows = database.rows(Family::Events, b"")?;
        rows.seek((self.read_until + 1).to_be_bytes());
        while let Some((key, record)) = rows.item() {
            if bytes <= read {
                return Ok(true);
            }
            read += record.len();
            let sequence = number(Family::Events, key)?;
            if sequence != self.read_until + 1 {
                return Err(missing_event(self.read_until + 1));
            }
            if publication.find(record).is_some() {
                self.add(database, sequence, record)?;
            }
            self.read_until = sequence;
            rows.next();
        }
        let status = rows.status();
        status.inspect_err(|error| database.failures().note(error))?;
        Ok(false)
    }

    pub fn head(&self) -> TreeHead {
        let head = self.tree.head_at(self.tree.size());
        head.expect("the log has its own size")
    }

    /// Returns the number of the entry for the version that an event has published, from 1. `None` if the event is newer than the log.
    pub fn number_of(&self, sequence: u64) -> Option<u64> {
        let index = self.sequences.binary_search(&sequence).ok()?;
        Some(index as u64 + 1)
    }

    /// Returns the entry for a version, and its proof. `None` if the version is newer than the log.
    pub fn prove(
        &self,
        database: &Database,
        version: &state::VersionRow,
    ) -> Result<Option<ProvenVersion>, StorageError> {
        let Some(number) = self.number_of(version.sequence) else {
            return Ok(None);
        };
        let index = number - 1;
        let entry = entry_at(database, version.sequence)?;
        Ok(entry.map(|entry| ProvenVersion {
            index,
            entry: entry.to_json(),
            proof: self.tree.prove_entry(index),
            yanked: version.yanked,
            removed: version.removed,
        }))
    }

    /// Returns what has happened to the log since a client has seen it. `None` if its history never became a part of this one.
    pub fn since(
        &self,
        database: &Database,
        seen: &SeenLog<'_>,
    ) -> Result<Option<LogSince>, StorageError> {
        let Some(restores) = self.restores_since(database, seen.history)? else {
            return Ok(None);
        };
        let is_complete = restores.iter().all(|restore| seen.size <= restore.kept);
        let then = self.tree.head_at(seen.size).filter(|_| is_complete);
        let growth = then.map(|then| (then, self.tree.prove_growth(seen.size)));
        Ok(Some(LogSince { restores, growth }))
    }

    /// Returns the restores after the beginning of a history, oldest first.
    fn restores_since(
        &self,
        database: &Database,
        history: &str,
    ) -> Result<Option<Vec<LogRestore>>, StorageError> {
        let mut restores = Vec::new();
        for recorded in stream_events(database, &StreamId::Installation, None, usize::MAX)? {
            let Event::Installation(event) = &recorded.event else {
                continue;
            };
            let (begun, restored) = match event {
                InstallationEvent::ClusterFounded { history, .. } => (history, None),
                InstallationEvent::HistoryRestored { history, sequence, .. } => {
                    (history, Some(*sequence))
                }
                InstallationEvent::NodeAdmitted { .. }
                | InstallationEvent::NodeRemoved { .. }
                | InstallationEvent::FeatureLevelRaised { .. } => continue,
            };
            if begun == history {
                restores.reverse();
                return Ok(Some(restores));
            }
            restores.extend(restored.map(|sequence| LogRestore {
                time_ms: recorded.time_ms,
                kept: self.size_at(sequence),
            }));
        }
        Ok(None)
    }

    /// Returns the number of versions up to a sequence of the history.
    fn size_at(&self, sequence: u64) -> u64 {
        self.sequences.partition_point(|it| *it <= sequence) as u64
    }
}

/// Reads the entry for the event with this sequence.
pub fn entry_at(database: &Database, sequence: u64) -> Result<Option<LogEntry>, StorageError> {
    entry(database, &event(database, sequence)?)
}

/// Returns the entry for an event, if it publishes a version of a crate.
fn entry(database: &Database, recorded: &RecordedEvent) -> Result<Option<LogEntry>, StorageError> {
    let job = match (&recorded.actor.login, &recorded.actor.session) {
        (Some(login), Some(session)) => job(database, login, session)?,
        _ => None,
    };
    Ok(LogEntry::new(recorded, job.as_ref()))
}

/// Returns the job that has begun a session, unless a person did.
fn job(
    database: &Database,
    login: &Login,
    session: &SessionId,
) -> Result<Option<Job>, StorageError> {
    let stream = StreamId::Session(login.clone(), session.clone());
    let begun = event(database, sequence_at(database, &stream.to_string(), 1)?)?;
    Ok(match begun.event {
        Event::Session(SessionEvent::SessionBegun { job, .. }) => job,
        _ => None,
    })
}
