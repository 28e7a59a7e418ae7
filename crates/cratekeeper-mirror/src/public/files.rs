//! Finds the files of public packages: in the store, or else in the upstream. All clients that need the same file share one fetch.

mod accepting;
mod fetching;
mod gem;
mod hashes;
mod hiding;
mod layers;
mod listing;
mod metadata;
mod plain;
mod revalidation;
mod stored;

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

pub use accepting::CurrentFile;
use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::{Cluster, ExecuteError};
use cratekeeper_domain::{Checksum, FetchedFile, Format, PublicFile, PublicId};
use cratekeeper_formats::public::Algorithm;
use cratekeeper_store::CachedStore;
use cratekeeper_upstream::Upstream;
use fetching::FileRequest;
use futures::future::BoxFuture;
use listing::ProbedDate;
pub use plain::FixedFile;
use revalidation::Revalidations;
use stored::CacheMiss;
pub use stored::ReadFrom;
use tokio::sync::Semaphore;

use super::PublicMirror;
use super::documents::Edition;
use super::probes::Prober;
use super::uses::{FileId, Uses};
use crate::Osv;
use crate::disk_space::DiskSpace;
use crate::failure::MirrorFailure;
use crate::growing_file::{GrowingFile, GrowingFileReader, Growth, TarballBytes};
use crate::measures::Origin;
use crate::receiving::Receiver;
use crate::shared_tasks::SharedTasks;
use crate::stored_bytes::{SHARE_INTERVAL, Space, StoredBytes};
use crate::storing::StoreScheduler;

/// Maximum number of wheels of one upstream whose blocks are in memory.
const OPEN_WHEELS_MAX: usize = 16;

pub struct Files {
    cluster: Cluster,
    store: CachedStore,
    pub(super) receiver: Receiver,
    running: SharedTasks<FileId, Growth>,
    storing: StoreScheduler,
    pub(super) stored: Arc<StoredBytes>,
    /// By package and version.
    dates: SizedCache<(PublicId, String), (Edition, ProbedDate)>,
    uses: Uses,
    revalidations: Revalidations,
    metadata: metadata::Records,
    running_metadata: SharedTasks<Checksum, Option<Result<Bytes, MirrorFailure>>>,
    /// Each upstream has its own, so that a stalled one delays no other.
    wheel_turns: Semaphore,
    /// By the SHA-256 of the file, so no entry can be outdated.
    hashes: SizedCache<(Checksum, Algorithm), String>,
}

/// The wanted bytes of a file, and its whole size if that is known.
pub(crate) type OpenFile = (Option<u64>, TarballBytes);

impl Files {
    pub(super) fn new(prober: &Prober, disk: &Arc<DiskSpace>) -> Files {
        let (name, cluster, store) = (&prober.name, &prober.cluster, &prober.store);
        let stored = Arc::new(StoredBytes::new(
            store.uncached().mirror_records(),
            name,
            prober.upstream.stored_bytes_max(),
            prober.upstream.is_offline(),
            disk,
        ));
        Files {
            cluster: cluster.clone(),
            store: store.clone(),
            receiver: Receiver::new(name, cluster, disk, &prober.measures),
            dates: SizedCache::new(memory::FILE_DATES),
            running: SharedTasks::default(),
            revalidations: Revalidations::default(),
            storing: StoreScheduler::default(),
            hashes: SizedCache::new(memory::FILE_HASHES),
            uses: Uses::new(cluster.clone(), Arc::clone(&stored)),
            metadata: metadata::Records::new(name, store, Arc::clone(&stored)),
            running_metadata: SharedTasks::default(),
            wheel_turns: Semaphore::new(OPEN_WHEELS_MAX),
            stored,
        }
    }

    /// Returns a file that the history has, or will have in a moment.
    pub fn known(&self, id: &PublicId, name: &str) -> Result<Option<FetchedFile>, MirrorFailure> {
        let found = self.uses.find(&(id.clone(), name.to_owned()));
        found.map_err(|error| MirrorFailure::here(&error, name, id.upstream()))
    }

    /// Returns whether the upstream delivers exactly this file. Only its bytes show that: a document can be old, or may have had another hash
    /// from its beginning.
    pub(super) async fn is_at(&self, upstream: &Upstream, url: &str, file: &PublicFile) -> bool {
        let (request, unread) = (|| upstream.file(url), GrowingFile::unread());
        let receiving = self.receiver.receive(&file.name, request, &unread, |_| {});
        let received = Box::pin(receiving).await;
        received.is_ok_and(|content| content.checksum == file.checksum)
    }

    /// Call this with the size of files whose objects have lost their names.
    pub fn has_cleaned(&self, bytes: u64) {
        self.stored.subtract(bytes);
    }

    /// Returns whether the mirror may store another file of this size.
    pub fn has_room(&self, bytes: u64) -> bool {
        self.stored.has_room(bytes)
    }

    pub fn is_full(&self) -> bool {
        self.stored.is_full()
    }

    pub fn free_bytes(&self) -> u64 {
        self.stored.free_bytes()
    }

    pub fn space(&self) -> Space {
        self.stored.space()
    }

    /// Returns whether a download of this file needs no upstream.
    pub fn is_stored(&self, id: &PublicId, name: &str) -> bool {
        matches!(self.known(id, name), Ok(Some(file)) if file.object.is_some())
    }

    /// Call this with the size of a file that a bundle has brought.
    pub fn has_imported(&self, bytes: u64) {
        self.stored.add(bytes);
    }

    /// Records uses and used space. Never returns.
    pub(super) async fn maintain(&self) {
        let sharing = async {
            loop {
                self.stored.share().await;
                tokio::time::sleep(SHARE_INTERVAL).await;
            }
        };
        tokio::join!(sharing, self.uses.keep_recording());
    }

    /// Records the files that this node has fetched and stored.
    pub async fn record_waiting(&self) -> Result<(), ExecuteError> {
        self.uses.record().await
    }

    /// Records what waits, then the files that are still being stored, and then the used space. For a node that stops.
    pub async fn record_last(&self) -> Result<(), ExecuteError> {
        self.uses.record().await?;
        for growth in self.running.all() {
            drop(GrowingFileReader::new(growth).finished().await);
        }
        self.uses.record().await?;
        self.stored.share().await;
        Ok(())
    }
}

impl PublicMirror {
    /// Returns the bytes of a file or of a part. The whole file is in use from then on. The caller has applied the rules to it.
    pub fn open<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        name: &'a str,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> BoxFuture<'a, Result<OpenFile, MirrorFailure>> {
        self.open_known(id, name, None, part, from)
    }

    /// Like [`PublicMirror::open`], for a caller that may have looked for the file before.
    pub fn open_known<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        name: &'a str,
        earlier: Option<&'a FetchedFile>,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> BoxFuture<'a, Result<OpenFile, MirrorFailure>> {
        Box::pin(async move {
            // A fetch makes its file known before it ends. In this order, no client misses both.
            let running = self.files.running.get(&(id.clone(), name.to_owned()));
            let reader = match running {
                Some(growth) => GrowingFileReader::new(growth),
                None => {
                    let known = match earlier.filter(|it| it.object.is_some()) {
                        Some(stored) => Some(Cow::Borrowed(stored)),
                        None => self.files.known(id, name)?.map(Cow::Owned),
                    };
                    let lack = match &known {
                        Some(file) => match self.read_stored(id, file, part.clone(), from).await {
                            Ok(open) => return Ok(open),
                            Err(lack) => lack,
                        },
                        None => CacheMiss::NoObject,
                    };
                    self.fetch(id, name, known.map(Cow::into_owned), lack, None)
                }
            };
            let waiting = self.files.storing.client_waits();
            let open = reader.read_part(part).await?;
            drop(waiting);
            self.measures.tarballs.count(Origin::Upstream);
            Ok(open)
        })
    }

    /// Fetches a new file for a rule that needs its license, and returns what is then known. No client gets its bytes. Fails if a rule hides it.
    pub fn examine<'a>(
        self: &'a Arc<Self>,
        osv: &'a Arc<Osv>,
        id: &'a PublicId,
        name: &'a str,
    ) -> BoxFuture<'a, Result<FetchedFile, MirrorFailure>> {
        Box::pin(async move {
            let reader = self.fetch(id, name, None, CacheMiss::NoObject, Some(Arc::clone(osv)));
            reader.finished().await?;
            self.files.known(id, name)?.ok_or_else(MirrorFailure::interrupted)
        })
    }

    /// Starts a fetch, unless one is running, and follows it.
    fn fetch(
        self: &Arc<Self>,
        id: &PublicId,
        name: &str,
        known: Option<FetchedFile>,
        lack: CacheMiss,
        examined_with: Option<Arc<Osv>>,
    ) -> GrowingFileReader {
        let wanted =
            FileRequest { id: id.clone(), name: name.to_owned(), known, lack, examined_with };
        let (mirror, file) = (Arc::clone(self), (wanted.id.clone(), wanted.name.clone()));
        let growth = self.files.running.join(file, |growth| async move {
            let file = GrowingFile::new(growth);
            match wanted.id.format() {
                Format::Image => Box::pin(mirror.fetch_content(&wanted, file)).await,
                _ => Box::pin(mirror.fetch_and_keep(&wanted, file)).await,
            }
        });
        GrowingFileReader::new(growth)
    }
}
