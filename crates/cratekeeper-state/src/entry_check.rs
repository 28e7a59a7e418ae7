//! Tries an entry before the leader proposes it. Once committed, an entry that cannot be applied would stop every node.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::StreamId;
use cratekeeper_wire::pb::state::Head;
use cratekeeper_wire::{DecodeError, decode_append, decode_record};

use super::append::append;
use super::error::StorageError;
use super::families::{Family, META_HEAD};
use super::hot_rows::CachedMoment;
use super::staged::StagedWrites;
use super::state::State;

/// Stages the entry, and discards the result. An entry with a conflict passes: positions only grow, so apply finds the same conflict.
pub fn check_entry(state: &State, entry: Bytes) -> Result<(), StorageError> {
    let undecodable = |error: DecodeError| StorageError::Defect(error.to_string());
    catch_defect(|| {
        let live = state.live();
        let moment = CachedMoment::now(&live, &state.hot_rows);
        let mut staged = StagedWrites::new(&live).at(&moment);
        let mut head: Head = staged.get_message(Family::Meta, META_HEAD)?.unwrap_or_default();
        let first = head.sequence + 1;

        let entry = decode_append(entry).map_err(undecodable)?;
        let streams: Vec<_> = entry.events.iter().map(|it| StreamId::parse(&it.stream)).collect();
        append(&mut staged, &mut head, entry)?;

        // Apply also folds these streams; see `State::wrote`.
        for stream in [StreamId::Access, StreamId::Storage, StreamId::Audit] {
            let mut folded = state.folded(&stream)?.state;
            let stored = (first..=head.sequence).zip(&streams);
            for (sequence, _) in stored.filter(|(_, of)| of.as_ref().ok() == Some(&stream)) {
                let record =
                    staged.get(Family::Events, &sequence.to_be_bytes())?.unwrap_or_default();
                Arc::make_mut(&mut folded).fold(&decode_record(&record).map_err(undecodable)?);
            }
        }
        Ok(())
    })
}

/// Runs code that stages an entry. Checksums protect both the entry and the rows, so what is not an error of the disk is the program's.
pub fn catch_defect<T>(stage: impl FnOnce() -> Result<T, StorageError>) -> Result<T, StorageError> {
    match catch_unwind(AssertUnwindSafe(stage)) {
        Ok(Err(StorageError::Damaged(why) | StorageError::TooNew(why))) => {
            Err(StorageError::Defect(why))
        }
        Ok(result) => result,
        Err(_) => Err(StorageError::Defect("the program panicked".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{AccessEvent, Actor, CrateEvent, Event, RequestId, TeamName, Version};
    use cratekeeper_wire::{Append, encode_append};

    use super::*;

    #[test]
    fn only_entries_that_cannot_be_applied_fail_and_nothing_is_written() {
        let directory = tempfile::tempdir().expect("a directory");
        let state = State::open(directory.path(), 10, 1 << 20).expect("opens");
        let check = |event: &(StreamId, Event), position| {
            let append = Append {
                read: vec![(event.0.clone(), position)],
                events: vec![event.clone()],
                time_ms: 1,
                actor: Actor::default(),
                request: RequestId::default(),
                feature_level: 4,
            };
            check_entry(&state, encode_append(&append))
        };

        let team = TeamName::parse("tools").expect("a team");
        check(&AccessEvent::TeamCreated { team }.in_stream(), 0).expect("it can be applied");
        let version = Version::parse("1.0.0").expect("a version");
        let stream = StreamId::parse("crate:missing").expect("a stream");
        let yank = (stream, Event::Crate(CrateEvent::VersionYanked { version }));
        assert!(matches!(check(&yank, 0), Err(StorageError::Defect(_))));
        check(&yank, 1).expect("a conflict is no defect");
        assert!(matches!(catch_defect::<()>(|| panic!("planted")), Err(StorageError::Defect(_))));

        assert_eq!(state.live().head().expect("a head").sequence, 0);
        assert!(state.access().teams.is_empty() && state.damage().is_none());
    }
}
