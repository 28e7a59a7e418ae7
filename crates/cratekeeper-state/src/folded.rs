//! A cache of folded streams, so that decisions and authentication do not become slower as a stream grows. A cached state belongs to one
//! position. If a decision uses it, that position is checked at apply.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cratekeeper_base::run_in_place;
use cratekeeper_domain::{
    Event, Package, PublicPackage, RecordedEvent, StreamId, StreamState, UpstreamCrateId,
    UpstreamEvent,
};
use cratekeeper_wire::decode_record;
use lru::LruCache;
use parking_lot::Mutex;

use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::{Family, numbered};
use super::values::number;

/// Number of write counters. Streams that share a counter sometimes cause each other an extra read of the database.
const COUNTERS: usize = 4096;
/// Maximum number of events that are folded between other tasks. Each takes some 20 µs, and a stream can have hundreds of thousands.
const EVENTS_INLINE_MAX: u64 = 500;

/// A stream folded up to `position`.
#[derive(Clone)]
pub struct FoldedStream {
    pub position: u64,
    /// Sequence of the event at `position`.
    pub sequence: u64,
    pub state: Arc<StreamState>,
    /// The stream's write counter, as read before the database. Only the cache sets it.
    written: Option<u64>,
}

impl FoldedStream {
    fn nothing(stream: &StreamId) -> FoldedStream {
        FoldedStream {
            position: 0,
            sequence: 0,
            state: Arc::new(StreamState::new(stream)),
            written: None,
        }
    }

    /// Returns the stream of a package that was read from its rows. `sequence` is that of its newest event.
    pub(super) fn of_package(package: Option<Package>, sequence: u64) -> FoldedStream {
        FoldedStream {
            position: package.as_ref().map_or(0, |package| package.position),
            sequence,
            state: Arc::new(StreamState::Package(package.map(Arc::new))),
            written: None,
        }
    }

    /// Returns the stream of a public package that was read from its rows.
    pub(super) fn of_public(package: PublicPackage, position: u64, sequence: u64) -> FoldedStream {
        FoldedStream {
            position,
            sequence,
            state: Arc::new(StreamState::Public(package)),
            written: None,
        }
    }

    /// Folds a whole stream, without the cache. Of a stream that is not folded, this only reads the position.
    pub(crate) fn load(
        database: &Database,
        stream: &StreamId,
    ) -> Result<FoldedStream, StorageError> {
        let mut folded = FoldedStream::nothing(stream);
        let key = stream.to_string();
        let head = head(database, &key)?;
        if !stream.is_folded() {
            if head > 0 {
                folded.position = head;
                folded.sequence = sequence_at(database, &key, head)?;
            }
            return Ok(folded);
        }
        if matches!(stream, StreamId::Upstream(_)) {
            (folded.position, _) = replaced(database, &key, head)?;
        }
        folded.catch_up(database, &key, head)?;
        Ok(folded)
    }

    pub(super) fn catch_up(
        &mut self,
        database: &Database,
        key: &str,
        head: u64,
    ) -> Result<(), StorageError> {
        if self.position < head {
            metrics::counter!("cratekeeper_events_folded_total").increment(head - self.position);
        }
        // Usually there is only one event to read. An iterator for it would cost more than everything else.
        for position in self.position + 1..=head {
            let recorded = recorded_at(database, key, position)?;
            (self.position, self.sequence) = (recorded.position, recorded.sequence);
            Arc::make_mut(&mut self.state).fold(&recorded);
        }
        Ok(())
    }
}

fn recorded_at(
    database: &Database,
    key: &str,
    position: u64,
) -> Result<RecordedEvent, StorageError> {
    let sequence = sequence_at(database, key, position)?;
    let record = database
        .get(Family::Events, &sequence.to_be_bytes())?
        .ok_or_else(|| missing_event(sequence))?;
    let recorded =
        decode_record(&record).map_err(|error| StorageError::TooNew(error.to_string()))?;
    if recorded.position != position {
        return Err(gap(key, position));
    }
    Ok(recorded)
}

/// Returns the sequence of the event at a position of a stream.
pub(super) fn sequence_at(
    database: &Database,
    key: &str,
    position: u64,
) -> Result<u64, StorageError> {
    let sequence = database
        .get(Family::Streams, &numbered(key, position))?
        .ok_or_else(|| gap(key, position))?;
    number(Family::Streams, &sequence)
}

fn gap(key: &str, position: u64) -> StorageError {
    StorageError::Damaged(format!("stream {key} has a gap at position {position}"))
}

/// Returns the position of the last event that a later one replaces, so that a fold can start after it. Also returns the size of the index
/// lines that such a fold unpacks.
fn replaced(database: &Database, key: &str, head: u64) -> Result<(u64, usize), StorageError> {
    let mut lines_bytes = 0_usize;
    for position in (1..=head).rev() {
        let event = recorded_at(database, key, position)?.event;
        if let Event::Upstream(UpstreamEvent::IndexRead { lines, .. }) = &event {
            let text_bytes = lines.text_bytes().unwrap_or(usize::MAX);
            lines_bytes = lines_bytes.saturating_add(text_bytes);
        }
        if event.replaces_earlier() {
            return Ok((position - 1, lines_bytes));
        }
    }
    Ok((0, lines_bytes))
}

/// Returns the size of the index lines that a fold of a mirrored crate unpacks. `None` if the crate was never recorded.
pub(super) fn lines_bytes(
    database: &Database,
    krate: &UpstreamCrateId,
) -> Result<Option<usize>, StorageError> {
    let key = StreamId::Upstream(krate.clone()).to_string();
    match head(database, &key)? {
        0 => Ok(None),
        head => Ok(Some(replaced(database, &key, head)?.1)),
    }
}

/// Returns the time of a stream's last event.
pub(super) fn changed_ms(database: &Database, key: &str) -> Result<Option<u64>, StorageError> {
    match head(database, key)? {
        0 => Ok(None),
        head => Ok(Some(recorded_at(database, key, head)?.time_ms)),
    }
}

/// The position of a stream's last event.
pub(super) fn head(database: &Database, key: &str) -> Result<u64, StorageError> {
    match database.get(Family::Heads, key.as_bytes())? {
        None => Ok(0),
        Some(position) => number(Family::Heads, &position),
    }
}

pub(crate) struct FoldedStreams {
    /// Each stream has a lock. While one reader adds new events in place, the others wait for it, instead of folding the whole stream.
    cached: Mutex<LruCache<StreamId, Arc<Mutex<FoldedStream>>>>,
    /// Write counters, by the hash of the stream. A cached state is current as long as its counter does not change.
    written: Box<[AtomicU64]>,
    /// Held while many events are folded.
    long_fold: Mutex<()>,
}

impl FoldedStreams {
    pub(crate) fn new(streams_max: usize) -> FoldedStreams {
        let capacity = NonZeroUsize::new(streams_max).unwrap_or(NonZeroUsize::MIN);
        FoldedStreams {
            cached: Mutex::new(LruCache::new(capacity)),
            written: (0..COUNTERS).map(|_| AtomicU64::new(0)).collect(),
            long_fold: Mutex::default(),
        }
    }

    /// Call this after the write that changed these streams, and before the change is reported to anyone.
    pub(crate) fn wrote<'a>(&self, streams: impl IntoIterator<Item = &'a StreamId>) {
        for stream in streams {
            self.place(stream).fetch_add(1, Ordering::Release);
        }
    }

    /// Call this after another generation became live.
    pub(crate) fn wrote_all(&self) {
        for place in &self.written {
            place.fetch_add(1, Ordering::Release);
        }
    }

    fn place(&self, stream: &StreamId) -> &AtomicU64 {
        let mut hasher = DefaultHasher::new();
        stream.hash(&mut hasher);
        &self.written[usize::try_from(hasher.finish() % COUNTERS as u64).unwrap_or(0)]
    }

    /// Returns the write counter for [`Self::load`]. Read it before you get the live database. Then the next load notices anything that is
    /// written, or becomes live, in between.
    pub(crate) fn written(&self, stream: &StreamId) -> u64 {
        self.place(stream).load(Ordering::Acquire)
    }

    /// Returns the stream, folded at least up to the last event in `database` that has been reported to anyone.
    pub(crate) fn load(
        &self,
        database: &Database,
        stream: &StreamId,
        written: u64,
    ) -> Result<FoldedStream, StorageError> {
        let slot = self.slot(stream);
        let mut cached = slot.lock();
        if cached.written == Some(written) {
            return Ok(cached.clone());
        }
        let key = stream.to_string();
        let head = head(database, &key)?;
        if head.saturating_sub(cached.position) <= EVENTS_INLINE_MAX {
            cached.catch_up(database, &key, head)?;
            cached.written = Some(written);
            return Ok(cached.clone());
        }
        // A long fold works on a copy, because readers that wait for the lock of a stream block other tasks.
        drop(cached);
        run_in_place(|| {
            let _turn = self.long_fold.lock();
            // Another request may have folded them in the meantime.
            let mut copy = self.slot(stream).lock().clone();
            copy.catch_up(database, &key, head)?;
            copy.written = Some(written);
            self.put(stream, &copy);
            Ok(copy)
        })
    }

    fn slot(&self, stream: &StreamId) -> Arc<Mutex<FoldedStream>> {
        let empty = || Arc::new(Mutex::new(FoldedStream::nothing(stream)));
        Arc::clone(self.cached.lock().get_or_insert_ref(stream, empty))
    }

    fn put(&self, stream: &StreamId, folded: &FoldedStream) {
        let slot = self.slot(stream);
        let mut cached = slot.lock();
        if cached.position <= folded.position {
            cached.clone_from(folded);
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Actor, InstallationEvent};

    use super::*;
    use crate::StagedWrites;
    use crate::history::stream_events;
    use crate::test_events::store_events;

    const STREAM: StreamId = StreamId::Installation;

    fn add(database: &Database, event: InstallationEvent) {
        let events = vec![event.in_stream()];
        store_events(database, events, Actor::default(), 1, 1);
    }

    #[test]
    fn a_stream_is_read_backwards_in_pages() {
        let directory = tempfile::tempdir().expect("a directory");
        let database = Database::open(directory.path()).expect("opens");
        for node in 1..=5 {
            let incarnation = node.to_string();
            add(&database, InstallationEvent::NodeAdmitted { node, incarnation });
        }
        let positions = |stream: &StreamId, before, limit| -> Vec<u64> {
            let events = stream_events(&database, stream, before, limit).expect("reads");
            events.iter().map(|recorded| recorded.position).collect()
        };
        assert_eq!(positions(&STREAM, None, 2), [5, 4]);
        assert_eq!(positions(&STREAM, Some(4), 2), [3, 2]);
        assert_eq!(positions(&STREAM, Some(2), 2), [1]);
        assert!(positions(&STREAM, Some(1), 2).is_empty());
        assert_eq!(positions(&STREAM, Some(99), 1), [5]);
        let unknown = StreamId::parse("crate:nothing").expect("a stream");
        assert!(positions(&unknown, None, 2).is_empty());
    }

    #[test]
    fn concurrent_readers_never_fold_a_cached_stream_again() {
        let directory = tempfile::tempdir().expect("a directory");
        let database = Database::open(directory.path()).expect("opens");
        let streams = FoldedStreams::new(1);
        let admit = |node: u64| {
            let incarnation = node.to_string();
            add(&database, InstallationEvent::NodeAdmitted { node, incarnation });
            streams.wrote([&STREAM]);
        };
        let position = || {
            let folded = streams.load(&database, &STREAM, streams.written(&STREAM));
            folded.expect("folds").position
        };
        admit(1);
        assert_eq!(position(), 1);
        // From now on, a fold from the beginning fails.
        let mut staged = StagedWrites::new(&database);
        staged.delete(Family::Events, &1_u64.to_be_bytes());
        staged.write().expect("writes");
        std::thread::scope(|scope| {
            let writer = Arc::new(scope.spawn(|| (2..=300).for_each(admit)));
            for writer in std::iter::repeat_n(writer, 3) {
                scope.spawn(move || {
                    while !writer.is_finished() {
                        position();
                    }
                });
            }
        });
        assert_eq!(position(), 300);
    }

    #[test]
    fn a_write_during_a_read_invalidates_the_folded_stream() {
        let directory = tempfile::tempdir().expect("a directory");
        let open = |name| Database::open(&directory.path().join(name)).expect("opens");
        let (old, new) = (open("old"), open("new"));
        let founded =
            InstallationEvent::ClusterFounded { cluster: "c".to_owned(), history: "h".to_owned() };
        let admitted =
            |node| InstallationEvent::NodeAdmitted { node, incarnation: node.to_string() };
        add(&old, founded.clone());
        add(&new, founded);
        add(&new, admitted(1));

        let streams = FoldedStreams::new(10);
        let position = |database, written| {
            let folded = streams.load(database, &STREAM, written).expect("folds");
            folded.position
        };
        // Another generation becomes live after the counter is read, but before the stream is loaded.
        let written = streams.written(&STREAM);
        streams.wrote_all();
        assert_eq!(position(&old, written), 1);
        assert_eq!(position(&new, streams.written(&STREAM)), 2);

        let written = streams.written(&STREAM);
        add(&new, admitted(2));
        streams.wrote([&STREAM]);
        assert_eq!(position(&new, written), 2);
        assert_eq!(position(&new, streams.written(&STREAM)), 3);
    }
}
