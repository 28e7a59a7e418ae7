//! Keeps the copy of the checksum database in the tarball store, and what was used last in memory. Records and full tiles never change, and stay
//! forever. The size of the database limits them.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{Checksum, UpstreamName};
use cratekeeper_formats::go::public::Head;
use cratekeeper_store::{CachedStore, RecordStore, RecordStoreError, Stamp};
use parking_lot::Mutex;

use super::{DATABASE, LATEST};
use crate::failure::MirrorFailure;

const NO_STORE: &str = "the blob storage of this registry does not answer";

pub(super) struct Storage {
    upstream: UpstreamName,
    store: CachedStore,
    /// If the operator configures another database, nothing of the old one is used.
    database: u32,
    kept: SizedCache<String, Bytes>,
    head: Mutex<Option<Arc<Head>>>,
}

impl Storage {
    pub(super) fn new(upstream: &UpstreamName, store: &CachedStore, database: u32) -> Storage {
        Storage {
            upstream: upstream.clone(),
            store: store.clone(),
            database,
            kept: SizedCache::new(memory::GO_CHECKSUMS),
            head: Mutex::default(),
        }
    }

    /// Returns a record or a full tile, which the caller must verify.
    pub(super) async fn get(&self, path: &str) -> Result<Option<Bytes>, MirrorFailure> {
        if let Some(content) = self.kept.get(&path.to_owned()) {
            return Ok(Some(content));
        }
        if let Some(content) = self.store.read_copy(self.key(path)).await {
            self.remember(path, &content);
            return Ok(Some(content));
        }

        let (record_store, name) = self.place(path);
        let stored = record_store.content(&name).await.map_err(|it| self.failed(&it))?;
        Ok(stored.inspect(|content| self.remember(path, content)))
    }

    /// Gives verified content to the disk cache. A corrupt copy would hide the repair of its record.
    pub(super) fn keep_copy(&self, path: &str, content: &Bytes) {
        self.store.keep_copy(self.key(path), content.clone());
    }

    pub(super) async fn put(&self, path: &str, content: Bytes) -> Result<(), MirrorFailure> {
        let (record_store, name) = self.place(path);
        let written = record_store.put(&name, content.clone()).await;
        written.map_err(|error| self.failed(&error))?;
        self.remember(path, &content);
        self.keep_copy(path, &content);
        Ok(())
    }

    /// Writes verified content unless the store itself has it. [`Storage::get`] cannot show that, because it uses copies.
    pub(super) async fn repair(&self, path: &str, content: Bytes) -> Result<(), MirrorFailure> {
        let (record_store, name) = self.place(path);
        let stored = record_store.content(&name).await.map_err(|it| self.failed(&it))?;
        if stored.as_ref() == Some(&content) {
            return Ok(());
        }
        self.put(path, content).await
    }

    /// Returns the head if it has at least this size.
    pub(super) async fn head_with(&self, size: u64) -> Result<Option<Arc<Head>>, MirrorFailure> {
        self.head_that(|head| head.size() >= size).await
    }

    /// Returns the head if it fits. Reads the store before it gives up, because another node may have written a later one.
    pub(super) async fn head_that(
        &self,
        fits: impl Fn(&Head) -> bool,
    ) -> Result<Option<Arc<Head>>, MirrorFailure> {
        let in_memory = self.head.lock().clone();
        match in_memory.filter(|head| fits(head)) {
            Some(head) => Ok(Some(head)),
            None => Ok(self.load_head().await?.0.filter(|head| fits(head))),
        }
    }

    /// Returns the later one of the heads in the store and in memory, and the stamp of the stored one.
    pub(super) async fn load_head(
        &self,
    ) -> Result<(Option<Arc<Head>>, Option<Stamp>), MirrorFailure> {
        let (record_store, name) = self.place(LATEST);
        let entry = record_store.get(&name).await.map_err(|it| self.failed(&it))?;
        match entry.as_ref().map(|it| Head::from_json(&it.bytes)) {
            Some(Some(stored)) => self.remember_head(Arc::new(stored)),
            Some(None) => {
                tracing::error!(upstream = %self.upstream, "the stored size of Go's checksum database is corrupt; the next answer of the upstream replaces it");
            }
            None => {}
        }
        Ok((self.head.lock().clone(), entry.map(|it| it.stamp)))
    }

    /// Returns false if another node has replaced the head since it was loaded.
    pub(super) async fn replace_head(
        &self,
        head: &Arc<Head>,
        stamp: Option<&Stamp>,
    ) -> Result<bool, MirrorFailure> {
        let (record_store, name) = self.place(LATEST);
        match record_store.replace(&name, head.to_json().into(), stamp).await {
            Ok(_) => self.remember_head(Arc::clone(head)),
            Err(RecordStoreError::Changed(_)) => return Ok(false),
            Err(error) => return Err(self.failed(&error)),
        }
        Ok(true)
    }

    fn remember_head(&self, head: Arc<Head>) {
        let mut known = self.head.lock();
        if known.as_ref().is_none_or(|it| it.size() <= head.size()) {
            *known = Some(head);
        }
    }

    fn remember(&self, path: &str, content: &[u8]) {
        // A buffer can be much larger than its content.
        let (exact, bytes) = (Bytes::copy_from_slice(content), path.len() + content.len());
        self.kept.insert(path.to_owned(), exact, bytes);
    }

    fn key(&self, path: &str) -> Checksum {
        Checksum::of(format!("{:08x}/{path}", self.database).as_bytes())
    }

    fn place(&self, path: &str) -> (RecordStore, String) {
        let key = self.key(path);
        let record_store = self.store.uncached().metadata_records(&self.upstream, key.0[0]);
        (record_store, key.to_string())
    }

    /// Only the log has the cause, because it names the store.
    fn failed(&self, error: &RecordStoreError) -> MirrorFailure {
        tracing::warn!(upstream = %self.upstream, error = with_causes(error), "cannot read or write the copy of Go's checksum database");
        MirrorFailure::here(&NO_STORE, DATABASE, &self.upstream)
    }
}
