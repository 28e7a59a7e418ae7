//! Keeps archives with documentation in memory, because a single page needs some 15 files.

use std::sync::Arc;

use cratekeeper_base::{SizedCache, memory, spawn_blocking};
use cratekeeper_domain::{Checksum, StoredArchive};
use cratekeeper_formats::docs::DocsArchive;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::{DOCS_READ_MAX, TARBALL_PAUSE_MAX};
use cratekeeper_services::app::App;
use cratekeeper_store::StoreError;
use futures::StreamExt;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::timeout;
use tracing::Instrument;

static READING: Semaphore = Semaphore::const_new(DOCS_READ_MAX);

/// An archive, as soon as a request has read it.
type Opened = Arc<OnceCell<Arc<DocsArchive>>>;

/// Archives by checksum. Each is read only once, however many requests need it.
pub(crate) struct Archives(SizedCache<Checksum, Opened>);

impl Default for Archives {
    fn default() -> Archives {
        Archives(SizedCache::new(memory::DOCS_ARCHIVES))
    }
}

impl Archives {
    pub(crate) fn remove(&self, checksum: &Checksum) {
        self.0.remove(checksum);
    }

    pub(crate) fn clear(&self) {
        self.0.clear();
    }

    pub(super) async fn open(
        &self,
        app: &Arc<App>,
        stored: StoredArchive,
    ) -> Result<Arc<DocsArchive>, ApiError> {
        let opened = self.find(stored);
        if let Some(archive) = opened.get() {
            return Ok(Arc::clone(archive));
        }
        let app = Arc::clone(app);
        let reading = async move {
            let archive = opened.get_or_try_init(|| read(&app, stored)).await;
            archive.cloned()
        };
        // This continues when the visitor does not wait any longer. Otherwise, a slow store would have to begin again for each visit.
        tokio::spawn(reading.in_current_span()).await?
    }

    fn find(&self, stored: StoredArchive) -> Opened {
        let mut kept = self.0.lock();
        if let Some(known) = kept.get(&stored.checksum) {
            return known;
        }
        let new = Opened::default();
        // The list of its files needs some memory, too.
        let bytes = usize::try_from(stored.bytes / 4 * 5).unwrap_or(usize::MAX / 2);
        kept.insert(stored.checksum, Arc::clone(&new), bytes);
        new
    }
}

async fn read(app: &App, stored: StoredArchive) -> Result<Arc<DocsArchive>, ApiError> {
    let _turn = READING.acquire().await;
    let (_, mut stream) = app.cached_store.read_cached(stored.into(), None).await?;
    let mut bytes = Vec::with_capacity(usize::try_from(stored.bytes).unwrap_or_default());
    loop {
        let next = timeout(TARBALL_PAUSE_MAX, stream.next()).await;
        let next = next.map_err(|elapsed| StoreError::Unavailable(elapsed.into()))?;
        match next {
            Some(piece) => bytes.extend_from_slice(&piece?),
            None => break,
        }
    }
    let broken = "the documentation in the registry's store cannot be read";
    let opened = spawn_blocking(move || DocsArchive::open(bytes)).await?;
    let archive = opened.map_err(|fault| ApiError::broken(broken, fault))?;
    Ok(Arc::new(archive))
}
