//! A stream that is always in memory, because many requests need it: teams and reading limits, the retention rules, or dismissals.

use std::sync::Arc;

use arc_swap::ArcSwap;
use cratekeeper_domain::{Access, Audit, Storage, StreamId, StreamState};

use super::database::Database;
use super::error::StorageError;
use super::folded::{FoldedStream, head};

pub(crate) struct CurrentStream {
    stream: StreamId,
    folded: ArcSwap<FoldedStream>,
}

impl CurrentStream {
    pub(crate) fn load(
        database: &Database,
        stream: StreamId,
    ) -> Result<CurrentStream, StorageError> {
        let folded = ArcSwap::from_pointee(FoldedStream::load(database, &stream)?);
        Ok(CurrentStream { stream, folded })
    }

    pub(crate) fn access(&self) -> Arc<Access> {
        match &*self.folded.load().state {
            StreamState::Access(access) => access.clone(),
            _ => Arc::default(),
        }
    }

    pub(crate) fn storage(&self) -> Arc<Storage> {
        match &*self.folded.load().state {
            StreamState::Storage(storage) => storage.clone(),
            _ => Arc::default(),
        }
    }

    pub(crate) fn audit(&self) -> Arc<Audit> {
        match &*self.folded.load().state {
            StreamState::Audit(audit) => audit.clone(),
            _ => Arc::default(),
        }
    }

    pub(crate) fn folded(&self) -> FoldedStream {
        FoldedStream::clone(&self.folded.load())
    }

    /// Adds the events that are new in the database. Call this before they are reported to anyone. Only apply writes them, so this never
    /// runs twice at the same time.
    pub(crate) fn refresh(&self, database: &Database) -> Result<(), StorageError> {
        let key = self.stream.to_string();
        let mut folded = self.folded();
        folded.catch_up(database, &key, head(database, &key)?)?;
        self.folded.store(Arc::new(folded));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{AccessEvent, Actor, TeamName};

    use super::*;
    use crate::State;
    use crate::test_events::store_events;

    fn create_team(database: &Database, name: &str) {
        let team = TeamName::parse(name).expect("a team");
        let events = vec![AccessEvent::TeamCreated { team }.in_stream()];
        store_events(database, events, Actor::default(), 1, 4);
    }

    fn teams(state: &State) -> Vec<String> {
        let access = state.access();
        access.teams.keys().map(TeamName::to_string).collect()
    }

    #[test]
    fn access_is_current_after_events_snapshots_and_restarts() {
        let directory = tempfile::tempdir().expect("a directory");
        let open = || State::open(directory.path(), 10, 1 << 20).expect("opens");
        let state = open();
        assert!(teams(&state).is_empty());
        create_team(&state.live(), "first");
        state.wrote(&[StreamId::Access].into()).expect("reads");
        assert_eq!(teams(&state), ["first"]);

        // A snapshot contains the same history and more.
        let (number, path) = state.generations.next_path().expect("a path");
        let newer = Database::open(&path).expect("opens");
        for team in ["first", "second"] {
            create_team(&newer, team);
        }
        state.switch(number, newer).expect("switches");
        assert_eq!(teams(&state), ["first", "second"]);
        let folded = state.folded(&StreamId::Access).expect("reads");
        assert_eq!((folded.position, folded.sequence), (2, 2));

        drop(state);
        assert_eq!(teams(&open()), ["first", "second"]);
    }
}
