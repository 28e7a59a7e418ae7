//! Reads, writes and cleans the records of changing files, and carries them in bundles. The name of a record is the SHA-256 of its path.

use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory, spawn_blocking};
use cratekeeper_domain::format::plain::file_name;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Checksum, UpstreamName};
use cratekeeper_store::spool::{HELD_BYTES_MAX, SpooledFile};
use cratekeeper_store::{
    ChunkStream, ListedEntry, RecordStore, RecordStoreError, Store, new_object_id,
};
use futures::future::BoxFuture;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::record::{CONCURRENT_READS_MAX, CONTENT_BYTES_MAX, Header, Presence, Record};
use crate::failure::MirrorFailure;
use crate::shared_tasks::SharedTasks;
use crate::stored_bytes::StoredBytes;

/// Maximum time that a client waits for a record, if it can get its answer without it.
const READ_WAIT_MAX: Duration = Duration::from_secs(2);
const WRITE_ATTEMPTS_MAX: usize = 5;
const RENEW_AFTER_MS: u64 = 7 * DAY_MS;
/// A record that is further in the future has a wrong time, and must not block others.
const CLOCK_ERROR_MS: u64 = 60_000;
/// Minimum size with which a record counts. Any client can cause records of missing files.
const COUNTED_BYTES_MIN: u64 = 4 << 10;
/// Parts of the names that clients try, and whose 404 they also need in an outage. Other missing files get no new record.
const OPTIONAL_NAMES: [&str; 9] =
    ["Release", "Packages", "Sources", "Translation", ".asc", ".gpg", ".sig", ".sha256", ".prov"];

/// Limits the reads, because the size of a record is known only after it was read.
static READS: Semaphore = Semaphore::const_new(CONCURRENT_READS_MAX);

#[derive(Clone)]
pub struct Records {
    upstream: UpstreamName,
    store: Store,
    stored: Arc<StoredBytes>,
    renewing: Arc<SharedTasks<Checksum, ()>>,
    /// For outages of the store, and for missing files without a record.
    cached: Arc<SizedCache<Checksum, Arc<Record>>>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum ImportOutcome {
    /// The store has this record, or a newer one.
    Stored,
    Full,
    Invalid,
}

impl Records {
    pub(crate) fn new(
        upstream: &UpstreamName,
        store: &Store,
        stored: &Arc<StoredBytes>,
    ) -> Records {
        Records {
            upstream: upstream.clone(),
            store: store.clone(),
            stored: Arc::clone(stored),
            renewing: Arc::default(),
            cached: Arc::new(SizedCache::new(memory::CHANGING_FILES)),
        }
    }

    /// Returns a copy that the upstream can confirm, or `None` if there is none. Fails if the store is slow.
    pub(super) async fn recent(&self, path: &str) -> anyhow::Result<Option<Arc<Record>>> {
        let key = key_of(path);
        match self.in_memory(key) {
            // Such a record is too large to read it for each request.
            Some(record) if record.content.len() > HELD_BYTES_MAX => Ok(Some(record)),
            Some(_) => Ok(self.last(path).await?),
            None => timeout(READ_WAIT_MAX, self.load(key)).await?,
        }
    }

    /// Returns the record in the store. The copy in memory counts only if the store fails or is slow.
    pub(super) async fn last(&self, path: &str) -> Result<Option<Arc<Record>>, MirrorFailure> {
        let key = key_of(path);
        let Some(copy) = self.in_memory(key) else {
            return self.load(key).await.map_err(|error| self.failure(&error));
        };
        Ok(match timeout(READ_WAIT_MAX, self.load(key)).await {
            Ok(Ok(loaded)) => loaded.or((!copy.header.is_present()).then_some(copy)),
            _ => Some(copy),
        })
    }

    async fn load(&self, key: Checksum) -> anyhow::Result<Option<Arc<Record>>> {
        let _turn = READS.acquire().await;
        let found = self.folder(key).content(&key.to_string()).await?;
        let Some(record) = found.as_ref().and_then(Record::parse) else {
            return Ok(None);
        };
        if let Some(same) = self.in_memory(key).filter(|it| it.header == record.header) {
            return Ok(Some(same));
        }

        let intact = spawn_blocking(move || record.is_intact().then_some(record)).await?;
        Ok(intact.map(|it| self.remember(it)))
    }

    /// Makes the next request fetch the file again.
    pub(super) fn note_unreadable(
        &self,
        record: &Record,
        error: impl Into<anyhow::Error>,
    ) -> MirrorFailure {
        record.is_lost.store(true, Ordering::Relaxed);
        self.failure(&error.into())
    }

    /// Notes that a record is in use, also during an outage, so that cleaning keeps it. Also moves a large content into an object.
    pub(super) fn renew(&self, record: &Record, now_ms: u64) {
        let must_move = record.content.len() > HELD_BYTES_MAX;
        // The copy of a deleted file expires, even if clients still ask for it.
        let is_used = record.header.is_present() || record.bytes() == 0;
        let is_due = is_used && record.header.renewed_ms.abs_diff(now_ms) > RENEW_AFTER_MS;
        if !must_move && !is_due {
            return;
        }

        let (records, content) = (self.clone(), record.content.clone());
        let header = Header { renewed_ms: now_ms, ..record.header.clone() };
        self.renewing.join(key_of(&header.path), |_| async move {
            let moving =
                spawn_blocking(move || must_move.then(|| SpooledFile::in_memory(content.into())));
            records.save(&header, moving.await.ok().flatten().as_ref(), now_ms).await;
        });
    }

    /// Records an answer, or logs why it cannot. Without `content`, the record keeps its copy.
    pub(super) async fn save(&self, new: &Header, content: Option<&SpooledFile>, now_ms: u64) {
        if let Err(error) = Box::pin(self.write(new, content, now_ms + CLOCK_ERROR_MS)).await {
            self.failure(&error);
        }
    }

    /// Keeps a record with a later answer, unless its time is after `plausible_ms`.
    async fn write(
        &self,
        new: &Header,
        content: Option<&SpooledFile>,
        plausible_ms: u64,
    ) -> anyhow::Result<ImportOutcome> {
        let key = key_of(&new.path);
        let (folder, name) = (self.folder(key), key.to_string());
        let is_better = |Record { header: old, .. }: &Record| {
            (new.answered_ms < old.answered_ms && old.answered_ms <= plausible_ms)
                || (new.answer.presence == Presence::Refused && old.is_present())
        };

        self.cached.remove(&key);
        let mut with_content: Option<Bytes> = None;
        for _ in 0..WRITE_ATTEMPTS_MAX {
            let (bytes, stamp) = folder.get(&name).await?.map(|it| (it.bytes, it.stamp)).unzip();
            let old = bytes.as_ref().and_then(Record::parse);
            if old.as_ref().is_some_and(is_better) {
                return Ok(ImportOutcome::Stored);
            }
            let is_optional = OPTIONAL_NAMES.iter().any(|it| file_name(&new.path).contains(it));
            if old.is_none() && content.is_none() && (new.is_present() || !is_optional) {
                let absence = Record::parse(&new.line().into()).filter(|_| !new.is_present());
                drop(absence.map(|it| self.remember(it)));
                return Ok(ImportOutcome::Stored);
            }

            // A full mirror still replaces records. Otherwise, its copies of an index and its signature would differ in age.
            let before = old.as_ref().map_or(0, counted);
            let after = content.map_or(before, |it| it.bytes).max(COUNTED_BYTES_MIN);
            let is_replacement = old.is_some() && after <= before + CONTENT_BYTES_MAX;
            let _claim =
                if is_replacement && self.stored.has_disk_space(content.map_or(0, |it| it.bytes)) {
                    None
                } else {
                    match self.stored.claim(&new.path, after).await {
                        None => return Ok(ImportOutcome::Full),
                        claim => claim,
                    }
                };

            let encoded = match (content, &with_content) {
                (_, Some(earlier)) => earlier.clone(),
                (Some(file), None) => {
                    with_content.insert(self.encode(new, file, old).await?).clone()
                }
                (None, None) => with_old_copy(new, old),
            };
            match folder.replace(&name, encoded.clone(), stamp.as_ref()).await {
                Err(RecordStoreError::Changed(_)) => continue,
                replaced => replaced?,
            };
            self.stored.add(after);
            self.stored.subtract(before);
            // An old copy was not verified.
            drop(content.and(Record::parse(&encoded)).map(|it| self.remember(it)));
            return Ok(ImportOutcome::Stored);
        }
        bail!("other writers keep replacing the record of {}", new.path)
    }

    /// Returns the record with this content, after its object is stored. Garbage collection deletes the old one days later.
    async fn encode(
        &self,
        new: &Header,
        file: &SpooledFile,
        old: Option<Record>,
    ) -> anyhow::Result<Bytes> {
        let mut header = Header { object: None, ..new.clone() };
        if file.bytes <= HELD_BYTES_MAX as u64 {
            let (mut encoded, source) = (header.line(), file.source.clone());
            let reading =
                spawn_blocking(move || source.open()?.read_to_end(&mut encoded).map(|_| encoded));
            return Ok(reading.await??.into());
        }

        let same = old.filter(|it| it.header.answer.sha256 == new.answer.sha256);
        let object = match same.and_then(|it| it.object()) {
            Some(it) if self.store.has_intact_object(&it, file.checksum, file.bytes).await? => it,
            _ => {
                let object = new_object_id();
                file.link_as(object, &self.store, &self.stored.disk.spool_dir).await?;
                object
            }
        };
        header.object = Some((object.to_string(), file.bytes));
        Ok(header.line().into())
    }

    /// Empties the records that no client has requested since this time, which also frees their copies in backups. Returns their number.
    pub fn clean(&self, unused_since_ms: u64) -> BoxFuture<'_, anyhow::Result<usize>> {
        let before_ms = unused_since_ms.saturating_sub(RENEW_AFTER_MS);
        Box::pin(async move {
            let mut cleaned = 0;
            for key in self.keys(|it| it.modified_ms < before_ms).await? {
                let (folder, name) = (self.folder(key), key.to_string());
                let Some(entry) = folder.get(&name).await? else {
                    continue;
                };
                let record = Record::parse(&entry.bytes);
                if record.as_ref().is_some_and(|it| before_ms <= it.header.renewed_ms) {
                    continue;
                }
                match folder.replace(&name, Bytes::new(), Some(&entry.stamp)).await {
                    Err(RecordStoreError::Changed(_)) => continue,
                    replaced => replaced?,
                };
                self.stored.subtract(record.as_ref().map_or(0, counted));
                cleaned += 1;
            }
            Ok(cleaned)
        })
    }

    /// Returns the records that were written since this time.
    pub fn changed(&self, since_ms: u64) -> BoxFuture<'_, Result<Vec<Checksum>, MirrorFailure>> {
        Box::pin(async move {
            let listed = self.keys(|it| since_ms <= it.modified_ms).await;
            listed.map_err(|error| self.failure(&error))
        })
    }

    /// Returns a record for a bundle, unless it is missing or corrupt.
    pub fn export(
        &self,
        key: Checksum,
    ) -> BoxFuture<'_, Result<Option<ChunkStream>, MirrorFailure>> {
        Box::pin(async move {
            let Some(record) = self.load(key).await.map_err(|error| self.failure(&error))? else {
                return Ok(None);
            };
            record.with_content(&self.store).await.map_err(|it| self.failure(&it.into()))
        })
    }

    /// Stores what [`Records::export`] has returned in another registry, whose clock can differ much from ours.
    pub fn import(
        &self,
        key: Checksum,
        line: Bytes,
        file: SpooledFile,
        now_ms: u64,
    ) -> BoxFuture<'_, Result<ImportOutcome, MirrorFailure>> {
        Box::pin(async move {
            let fits = |it: &Header| {
                key_of(&it.path) == key && it.answer.sha256 == file.checksum.to_string()
            };
            let Some(header) = Record::parse(&line).map(|it| it.header).filter(fits) else {
                return Ok(ImportOutcome::Invalid);
            };
            let written = self.write(&header, Some(&file), now_ms + DAY_MS).await;
            written.map_err(|error| self.failure(&error))
        })
    }

    async fn keys(
        &self,
        is_wanted: impl Fn(&ListedEntry) -> bool,
    ) -> anyhow::Result<Vec<Checksum>> {
        let all = self.store.all_changing_records(&self.upstream).list_all().await?;
        let wanted = all.iter().filter(|it| 0 < it.bytes && is_wanted(it));
        let keys = wanted.filter_map(|it| Checksum::parse(it.name.rsplit('/').next()?).ok());
        Ok(keys.collect())
    }

    fn in_memory(&self, key: Checksum) -> Option<Arc<Record>> {
        self.cached.get(&key)
    }

    fn remember(&self, record: Record) -> Arc<Record> {
        let bytes = record.content.len().max(COUNTED_BYTES_MIN as usize);
        let shared = Arc::new(record);
        self.cached.insert(key_of(&shared.header.path), Arc::clone(&shared), bytes);
        shared
    }

    fn folder(&self, key: Checksum) -> RecordStore {
        self.store.changing_records(&self.upstream, key.0[0])
    }

    /// Logs the cause, which can name the store, and returns what clients may see.
    fn failure(&self, error: &anyhow::Error) -> MirrorFailure {
        tracing::warn!(upstream = %self.upstream, error = format!("{error:#}"), "cannot read or write the copy of a changing file");
        MirrorFailure::here(&"its copy is not available", "the file", &self.upstream)
    }
}

fn key_of(path: &str) -> Checksum {
    Checksum::of(path.as_bytes())
}

/// Returns the size with which a record counts for `stored_bytes_max`.
fn counted(record: &Record) -> u64 {
    record.bytes().max(COUNTED_BYTES_MIN)
}

/// Returns the record after a renewal or a 404. Only the stored record can name the object, because a replaced one may be deleted.
fn with_old_copy(new: &Header, old: Option<Record>) -> Bytes {
    let Some(Record { mut header, content, .. }) = old else {
        return new.line().into();
    };
    header.renewed_ms = new.renewed_ms;
    if !new.is_present() {
        header.answered_ms = new.answered_ms;
        header.answer = header.answer.into_absent(new.answer.presence);
    }
    [&header.line()[..], &content].concat().into()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use cratekeeper_base::now_ms;

    use super::*;
    use crate::disk_space::DiskSpace;

    /// They have space for two small files.
    async fn records(directory: &Path) -> Records {
        let store = Store::disk(directory.join("store")).await;
        let name = UpstreamName::parse("debian").unwrap();
        let disk = DiskSpace::new(directory, directory, &store, 0, None);
        let stored = StoredBytes::new(store.mirror_records(), &name, 8 << 10, false, &disk);
        Records::new(&name, &store, &Arc::new(stored))
    }

    type Answer = (Header, Option<SpooledFile>);

    fn file(path: &str, content: &str, time_ms: u64) -> Answer {
        let mut header = Header::new(path, time_ms);
        header.answer.sha256 = Checksum::of(content.as_bytes()).to_string();
        (header, Some(SpooledFile::in_memory(content.into())))
    }

    fn absent(path: &str, presence: Presence, time_ms: u64) -> Answer {
        let (mut header, _) = file(path, "", time_ms);
        header.answer.presence = presence;
        (header, None)
    }

    async fn write(records: &Records, (header, content): Answer) -> ImportOutcome {
        records.write(&header, content.as_ref(), 100).await.unwrap()
    }

    async fn content(records: &Records, path: &str) -> Option<Bytes> {
        let record = records.load(key_of(path)).await.unwrap();
        record.map(|it| it.content.clone())
    }

    #[tokio::test]
    async fn neither_an_earlier_answer_nor_a_refusal_replaces_a_copy() {
        let directory = tempfile::tempdir().unwrap();
        let records = records(directory.path()).await;
        write(&records, file("a", "from a wrong clock", 101)).await;
        write(&records, file("a", "later", 20)).await;
        write(&records, file("a", "earlier", 10)).await;
        write(&records, absent("a", Presence::Refused, 30)).await;
        assert!(records.last("a").await.unwrap().unwrap().header.is_present());
        assert_eq!(content(&records, "a").await.unwrap(), "later");
    }

    #[tokio::test]
    async fn a_full_mirror_only_replaces_records() {
        let directory = tempfile::tempdir().unwrap();
        let records = records(directory.path()).await;
        write(&records, file("a", "old", 1)).await;
        write(&records, absent("InRelease", Presence::Missing, 1)).await;
        assert_eq!(write(&records, file("c", "", 1)).await, ImportOutcome::Full);
        write(&records, file("a", "new", 2)).await;
        assert_eq!(content(&records, "a").await.unwrap(), "new");
    }

    #[tokio::test]
    async fn cleaning_keeps_records_that_were_renewed() {
        let directory = tempfile::tempdir().unwrap();
        let (records, now) = (records(directory.path()).await, now_ms());
        write(&records, file("unused", "a", now)).await;
        write(&records, file("used", "b", now)).await;
        assert_eq!(records.clean(now + 6 * DAY_MS).await.unwrap(), 0);

        let later = now + 30 * DAY_MS;
        records.renew(&records.last("used").await.unwrap().unwrap(), later);
        while records.last("used").await.unwrap().unwrap().header.renewed_ms != later {
            tokio::task::yield_now().await;
        }
        assert_eq!(records.clean(later).await.unwrap(), 1);
        assert_eq!(content(&records, "unused").await, None);
        assert_eq!(records.changed(0).await.unwrap(), [key_of("used")]);
    }
}
