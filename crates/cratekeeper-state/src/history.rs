//! Reads events: by sequence, by stream, or as the stored records.

use bytes::Bytes;
use cratekeeper_domain::{RecordedEvent, RequestId, StreamId};

use super::database::{Database, chain_hash_at};
use super::error::{StorageError, missing_event};
use super::families::Family;
use super::folded::{head, sequence_at};
use super::values::recorded;

/// Returns events in order, starting after sequence `after`.
pub fn events(
    database: &Database,
    after: u64,
    limit: usize,
) -> Result<Vec<RecordedEvent>, StorageError> {
    database
        .scan(Family::Events, b"", &(after + 1).to_be_bytes())?
        .take(limit)
        .map(|row| recorded(&row?.1))
        .collect()
}

/// Returns events of a stream, newest first: those before position `before`, or all.
pub fn stream_events(
    database: &Database,
    stream: &StreamId,
    before: Option<u64>,
    limit: usize,
) -> Result<Vec<RecordedEvent>, StorageError> {
    let key = stream.to_string();
    let newest = head(database, &key)?;
    let last = before.map_or(newest, |before| newest.min(before.saturating_sub(1)));
    (1..=last)
        .rev()
        .take(limit)
        .map(|position| event(database, sequence_at(database, &key, position)?))
        .collect()
}

/// Returns what `request` did to `stream`, newest first. The search goes back from the stream's newest position to sequence `after`.
pub fn done_by(
    database: &Database,
    request: RequestId,
    (stream, newest): &(StreamId, u64),
    after: u64,
) -> Result<Vec<RecordedEvent>, StorageError> {
    let key = stream.to_string();
    let mut done = Vec::new();
    for position in (1..=*newest).rev() {
        let sequence = sequence_at(database, &key, position)?;
        if sequence <= after {
            break;
        }
        let recorded = event(database, sequence)?;
        if recorded.request == request {
            done.push(recorded);
        }
    }
    Ok(done)
}

/// Returns the stored records after `after` and up to `until`, in order: at least one if there is any, then as many as fit into
/// `bytes_max`.
pub fn records(
    database: &Database,
    after: u64,
    until: u64,
    bytes_max: usize,
) -> Result<Vec<Bytes>, StorageError> {
    let mut records = Vec::new();
    let (mut next, mut bytes) = (after + 1, 0);
    for item in database.scan(Family::Events, b"", &next.to_be_bytes())? {
        let (key, record) = item?;
        if next > until || (bytes > 0 && bytes + record.len() > bytes_max) {
            break;
        }
        if *key != next.to_be_bytes() {
            return Err(missing_event(next));
        }
        bytes += record.len();
        next += 1;
        records.push(record.into_vec().into());
    }
    Ok(records)
}

/// The chain hash at a sequence as hex, if the history reaches it.
pub fn chain_at(database: &Database, sequence: u64) -> Result<Option<String>, StorageError> {
    Ok(chain_hash_at(database, sequence)?.map(hex::encode))
}

pub fn find_event(
    database: &Database,
    sequence: u64,
) -> Result<Option<RecordedEvent>, StorageError> {
    database.get(Family::Events, &sequence.to_be_bytes())?.as_deref().map(recorded).transpose()
}

/// Returns an event that a row refers to. If it is missing, the store is corrupt.
pub(super) fn event(database: &Database, sequence: u64) -> Result<RecordedEvent, StorageError> {
    find_event(database, sequence)?.ok_or_else(|| missing_event(sequence))
}

/// Returns the events after `after`, and holds only one batch in memory. `read_batch` returns some [`records`] after a sequence. The iterator
/// ends at an empty batch, or after an error.
pub fn in_batches(
    after: u64,
    read_batch: impl Fn(u64) -> Result<Vec<Bytes>, StorageError>,
) -> impl Iterator<Item = Result<RecordedEvent, StorageError>> {
    let mut cursor = Some(after);
    let mut batch = Vec::new().into_iter();
    std::iter::from_fn(move || {
        let previous = cursor.take()?;
        if batch.len() == 0 {
            match read_batch(previous) {
                Ok(records) => batch = records.into_iter(),
                Err(error) => return Some(Err(error)),
            }
        }
        Some(recorded(&batch.next()?).inspect(|event| cursor = Some(event.sequence)))
    })
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{AccessEvent, Actor, TeamName};
    use cratekeeper_wire::{Append, decode_append, encode_append};

    use super::*;
    use crate::{StagedWrites, append};

    #[test]
    fn batches_of_any_size_return_each_event_once() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path()).unwrap();
        let team = TeamName::parse("tools").unwrap();
        let entry = encode_append(&Append {
            read: Vec::new(),
            events: vec![AccessEvent::TeamCreated { team }.in_stream(); 5],
            time_ms: 1,
            actor: Actor::default(),
            request: RequestId::default(),
            feature_level: 4,
        });
        let mut staged = StagedWrites::new(&database);
        append(&mut staged, &mut database.head().unwrap(), decode_append(entry).unwrap()).unwrap();
        staged.write().unwrap();

        for bytes_max in [1, 200, usize::MAX] {
            let between = |after, until| -> Vec<u64> {
                in_batches(after, |after| records(&database, after, until, bytes_max))
                    .map(|event| event.unwrap().sequence)
                    .collect()
            };
            assert_eq!(between(1, 4), [2, 3, 4]);
            assert_eq!(between(3, u64::MAX), [4, 5]);
            assert!(between(2, 2).is_empty());
        }
    }

    #[test]
    fn an_error_is_the_last_item() {
        let items: Vec<_> = in_batches(0, |_| Err(missing_event(1))).take(2).collect();
        assert!(matches!(items[..], [Err(_)]));
    }
}
