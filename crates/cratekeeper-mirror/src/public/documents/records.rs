//! Reads and writes the records of an upstream, which all nodes share. Those that were used last stay in memory, and others on the disk.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{Checksum, Format, PublicId, UpstreamName};
use cratekeeper_store::{CachedStore, Entry, RecordStore, RecordStoreError, Stamp, Store};
use tokio::sync::{Mutex as Turn, MutexGuard, watch};
use tokio::time::{Instant, sleep, timeout};

use super::copies::{Copies, NamedEntry};
use super::editions::Edition;
use super::record::{Answers, Document, Record, changed_ms};
use crate::checks::Silence;
use crate::failure::MirrorFailure;
use crate::public::work::UNPACKING;
use crate::shared_tasks::{SharedTasks, last_report};

/// A store that fails faster than this delays no one, so it is asked each time.
const SLOW_FAILURE: Duration = Duration::from_millis(500);
const TIDY_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
const NO_STORE: &str = "the blob storage of this registry does not answer";

type Found = Result<Option<Arc<Record>>, MirrorFailure>;

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Records(Arc<Shared>);

struct Shared {
    upstream: UpstreamName,
    store: Store,
    kept: SizedCache<PublicId, Arc<Record>>,
    answers: SizedCache<PublicId, Answers>,
    /// `None` if only the first line of the record was read last.
    editions: SizedCache<PublicId, Option<Edition>>,
    copies: Copies,
    loading: SharedTasks<PublicId, Option<Found>>,
    reading_copies: SharedTasks<PublicId, Option<Arc<Record>>>,
    /// Begins when a client has waited for a read without a result.
    silence: Silence,
    /// Begins with a slow failure.
    outage: Silence,
    /// One for each folder.
    turns: [Turn<()>; 256],
}

/// What the store has.
#[derive(Default)]
pub(super) struct LoadedRecord {
    /// `None` if it is missing or corrupt.
    pub(super) record: Option<Arc<Record>>,
    pub(super) stamp: Option<Stamp>,
}

impl Records {
    pub(super) fn new(upstream: &UpstreamName, store: &CachedStore) -> Records {
        Records(Arc::new(Shared {
            upstream: upstream.clone(),
            store: store.uncached().clone(),
            kept: SizedCache::new(memory::UPSTREAM_DOCUMENTS),
            answers: SizedCache::new(memory::UPSTREAM_ANSWERS),
            editions: SizedCache::default(),
            copies: Copies::new(store),
            loading: SharedTasks::default(),
            reading_copies: SharedTasks::default(),
            silence: Silence::default(),
            outage: Silence::default(),
            turns: std::array::from_fn(|_| Turn::default()),
        }))
    }

    /// Waits until no other task of this node changes the record. Otherwise, most of their writes would fail.
    pub(super) async fn turn(&self, id: &PublicId) -> MutexGuard<'_, ()> {
        let (folder, _) = place(id.name());
        self.0.turns[usize::from(folder)].lock().await
    }

    pub(super) fn in_memory(&self, id: &PublicId) -> Option<Arc<Record>> {
        self.0.kept.get(id)
    }

    /// Returns the edition of the document that was kept last, also after it has left the memory.
    pub(super) fn edition(&self, id: &PublicId) -> Option<Edition> {
        let last = self.0.editions.peek(id).flatten();
        last.or_else(|| Some(Edition::of(&self.in_memory(id)?.document)))
    }

    /// Returns whether [`Records::get`] may answer without the store.
    pub(super) fn is_kept(&self, id: &PublicId) -> bool {
        self.in_memory(id).is_some() || self.0.copies.has(id)
    }

    /// Returns whether a request has failed slowly in the last minute, and none has succeeded since.
    pub(super) fn is_store_down(&self) -> bool {
        self.0.outage.patience().is_zero()
    }

    /// Fails immediately while the store is down, for a write that a later request repeats. A read in the background notices the end of the outage.
    pub(super) fn must_be_up(&self, id: &PublicId) -> Result<(), MirrorFailure> {
        if !self.is_store_down() {
            return Ok(());
        }
        self.start_loading(id);
        Err(MirrorFailure::here(&NO_STORE, id.name(), id.upstream()))
    }

    /// Returns the answers in a record, and parses no document. Returns `None` after any failure, which [`Records::get`] reports.
    pub(super) async fn answers(&self, id: &PublicId) -> Option<Answers> {
        if let Some(answers) = self.0.answers.get(id) {
            return Some(answers);
        }
        // A newer ETag than that of the copy would make the copy count as fresh.
        let entry = match self.0.copies.read(id).await {
            Some(copy) => copy,
            None => self.read(id).await.ok()??,
        };
        let answers = Answers::decode(&entry.bytes).ok()?;
        self.keep_answers(id, &answers, None);
        Some(answers)
    }

    /// Returns when the document in the store last changed, or `None` if the record is missing or corrupt.
    pub(super) async fn changed_ms(&self, id: &PublicId) -> Result<Option<u64>, MirrorFailure> {
        let (record_store, name) = self.place(id);
        let read = record_store.content(&name).await;
        let record = read.map_err(|error| failed(id, &with_causes(&error)))?;
        Ok(record.and_then(|bytes| changed_ms(&bytes).ok()))
    }

    /// Returns the record from memory or the disk, or else from the store.
    pub(super) async fn get(&self, id: &PublicId) -> Found {
        if let Some(record) = self.in_memory(id) {
            return Ok(Some(record));
        }
        if self.0.copies.has(id) {
            let (records, wanted) = (self.clone(), id.clone());
            let reports = self.0.reading_copies.join(id.clone(), |reports| async move {
                reports.send_replace(records.read_copy(&wanted).await);
            });
            if let Some(record) = last_report(reports).await {
                return Ok(Some(record));
            }
        }

        let found = last_report(self.start_loading(id)).await;
        found.unwrap_or_else(|| Err(failed(id, &"the task has ended")))
    }

    /// Brings a record back from the disk.
    async fn read_copy(&self, id: &PublicId) -> Option<Arc<Record>> {
        let (Entry { bytes, stamp }, wanted) = (self.0.copies.read(id).await?, id.clone());
        let decoding = UNPACKING.run(move || Record::decode(&wanted, &bytes, None));
        let record = Arc::new(Record { stamp: Some(stamp), ..decoding.await.ok()?.ok()? });

        // What has arrived in the meantime is at least as new.
        let (bytes, mut kept) = (record.bytes(), self.0.kept.lock());
        kept.get(id).or_else(|| {
            self.keep_answers(id, &record.answers, Some(&record.document));
            kept.insert(id.clone(), Arc::clone(&record), bytes);
            Some(record)
        })
    }

    /// Reads the store in a task that all clients share.
    pub(super) fn start_loading(&self, id: &PublicId) -> watch::Receiver<Option<Found>> {
        let (records, wanted) = (self.clone(), id.clone());
        self.0.loading.join(id.clone(), |reports| async move {
            let loaded = records.load(&wanted).await;
            if loaded.is_ok() {
                records.0.silence.end();
            }
            reports.send_replace(Some(loaded.map(|it| it.record)));
        })
    }

    /// Waits briefly for the task of [`Records::start_loading`], unless the store hangs.
    pub(super) async fn wait_for_loading(&self, id: &PublicId) {
        let patience = self.0.silence.patience();
        if !patience.is_zero()
            && !self.is_store_down()
            && let Some(reports) = self.0.loading.get(id)
            && timeout(patience, last_report(reports)).await.is_err()
        {
            self.0.silence.begin();
        }
    }

    /// Like [`Records::get`], but reads the store again if the record is older than `revision`. After a restore, the result can still be older.
    pub(super) async fn at_least(&self, id: &PublicId, revision: u64) -> Found {
        let known = self.get(id).await?;
        if revision <= known.as_ref().map_or(0, |it| it.document.revision) {
            return Ok(known);
        }
        // A shared read may have begun before the other node wrote.
        Ok(self.load(id).await?.record.or(known))
    }

    /// Reads a `known` record from the store again, to get the changes of other nodes. Returns `known` if that fails, or if the store is down.
    pub(super) async fn reload(
        &self,
        id: &PublicId,
        known: Option<Arc<Record>>,
    ) -> Option<Arc<Record>> {
        let remembered = known?;
        if self.must_be_up(id).is_err() {
            return Some(remembered);
        }
        let loaded = self.load(id).await.ok();
        loaded.and_then(|it| it.record).or(Some(remembered))
    }

    /// Reads the store.
    pub(super) async fn load(&self, id: &PublicId) -> Result<LoadedRecord, MirrorFailure> {
        let before = self.in_memory(id);
        let read = self.read(id).await;
        let Some(entry) = read.map_err(|error| failed(id, &with_causes(&error)))? else {
            return Ok(LoadedRecord::default());
        };
        let stamp = Some(entry.stamp.clone());
        let known = before.as_ref().map(|it| Arc::clone(&it.document));
        let wanted = id.clone();
        let decoding = UNPACKING.run(move || {
            let decoded = Record::decode(&wanted, &entry.bytes, known);
            decoded.map(|record| (record, NamedEntry::new(entry.bytes, entry.stamp)))
        });
        let record = match decoding.await.map_err(|error| failed(id, &error))? {
            Ok((mut record, named)) => {
                record.stamp.clone_from(&stamp);
                Some(self.keep(id, record, named, before.as_ref()))
            }
            Err(reason) => {
                tracing::error!(%id, %reason, "the record of a public package is corrupt; the next answer of the upstream replaces it");
                None
            }
        };
        Ok(LoadedRecord { record, stamp })
    }

    /// Replaces the entry with the stamp of `record`. Returns `None` if the store has another one.
    pub(super) async fn replace(&self, id: &PublicId, mut record: Record) -> Found {
        let before = self.in_memory(id);
        let (record_store, name) = self.place(id);
        let bytes = record.encode().map_err(|error| failed(id, &error))?;
        let replacing = record_store.replace(&name, bytes.clone(), record.stamp.as_ref());
        let stamp = match self.observe(replacing).await {
            Ok(stamp) => stamp,
            Err(RecordStoreError::Changed(_)) => return Ok(None),
            Err(error) => return Err(failed(id, &with_causes(&error))),
        };

        record.stamp = Some(stamp.clone());
        let named = NamedEntry::new(bytes, stamp);
        Ok(Some(self.keep(id, record, named, before.as_ref())))
    }

    async fn read(&self, id: &PublicId) -> Result<Option<Entry>, RecordStoreError> {
        let (record_store, name) = self.place(id);
        self.observe(record_store.get(&name)).await
    }

    /// Notes what a request shows about the store.
    async fn observe<T>(
        &self,
        request: impl Future<Output = Result<T, RecordStoreError>>,
    ) -> Result<T, RecordStoreError> {
        let began = Instant::now();
        let result = request.await;
        if !matches!(result, Err(RecordStoreError::Unavailable { .. })) {
            self.0.outage.end();
        } else if began.elapsed() >= SLOW_FAILURE {
            self.0.outage.begin();
        }
        result
    }

    /// Keeps a record in memory, unless another task has brought a newer one since `before`. Returns the one that stays.
    fn keep(
        &self,
        id: &PublicId,
        record: Record,
        named: NamedEntry,
        before: Option<&Arc<Record>>,
    ) -> Arc<Record> {
        let bytes = record.bytes();
        let mut kept = self.0.kept.lock();
        let is_newer = |other: &Arc<Record>| {
            before.is_none_or(|before| !Arc::ptr_eq(before, other))
                && record.document.revision < other.document.revision
        };
        kept.get(id).filter(is_newer).unwrap_or_else(|| {
            self.keep_answers(id, &record.answers, Some(&record.document));
            self.0.copies.replace(id, named);
            let shared = Arc::new(record);
            kept.insert(id.clone(), Arc::clone(&shared), bytes);
            shared
        })
    }

    fn keep_answers(&self, id: &PublicId, answers: &Answers, document: Option<&Document>) {
        let edition = document.map(Edition::of);
        self.0.editions.put(id.clone(), edition);
        self.0.answers.insert(id.clone(), answers.clone(), answers.bytes());
    }

    /// Lists the store, and returns all packages that have a record.
    pub(super) async fn packages(&self, format: Format) -> Result<Vec<PublicId>, MirrorFailure> {
        let upstream = &self.0.upstream;
        let listed = self.0.store.all_document_records(upstream).list_all().await;
        let entries = listed.map_err(|error| {
            tracing::warn!(%upstream, error = with_causes(&error), "cannot list the records of public packages");
            MirrorFailure::here(&NO_STORE, "the list of packages", upstream)
        })?;

        let names = entries.iter().filter_map(|it| package_at(&it.name, format));
        let ids = names.filter_map(|name| PublicId::new(upstream.clone(), format, &name).ok());
        Ok(ids.collect())
    }

    /// Removes what crashes have left behind, once a day. Never returns.
    pub(super) async fn keep_tidy(&self) {
        loop {
            sleep(TIDY_INTERVAL).await;
            for folder in u8::MIN..=u8::MAX {
                if let Err(error) = self.record_store(folder).tidy("").await {
                    let error = with_causes(&error);
                    tracing::warn!(error, "cannot tidy the records of public packages");
                    break;
                }
            }
        }
    }

    fn place(&self, id: &PublicId) -> (RecordStore, String) {
        let (folder, name) = place(id.name());
        (self.record_store(folder), name)
    }

    fn record_store(&self, folder: u8) -> RecordStore {
        self.0.store.document_records(&self.0.upstream, folder)
    }
}

/// Returns the folder and the name of a record. Some file systems ignore case, so names with capital letters end with their hash. So do those
/// with a colon, which some refuse.
fn place(package: &str) -> (u8, String) {
    let hash = Checksum::of(package.as_bytes()).0;
    let mut name = package.replace(['/', ':'], "+");
    if package.contains(|c: char| c.is_ascii_uppercase() || c == ':') {
        name = format!("{name}~{}", hex::encode(&hash[..8]));
    }
    (hash[0], name)
}

/// Returns the package whose [`place`] is this path.
fn package_at(path: &str, format: Format) -> Option<String> {
    let (_, name) = path.split_once('/')?;
    let without_hash = name.rsplit_once('~').map_or(name, |(start, _)| start);
    let separator = if format == Format::Maven { ":" } else { "/" };
    let spellings = [without_hash, name].map(|it| it.replace('+', separator));
    spellings.into_iter().find(|it| place(it).1 == name)
}

/// Only the log has the cause, because it names the store.
fn failed(id: &PublicId, cause: &dyn Display) -> MirrorFailure {
    tracing::warn!(%id, %cause, "cannot read or write the record of a public package");
    MirrorFailure::here(&NO_STORE, id.name(), id.upstream())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_places_of_records_never_change() {
        assert_eq!(place("react"), (0x27, "react".to_owned()));
        assert_eq!(place("@types/node").1, "@types+node");
        assert!(place("org.slf4j:slf4j-api").1.starts_with("org.slf4j+slf4j-api~"));
        assert_eq!(place("JSONStream").1, "JSONStream~e8984fe3553d6334");
    }
}
