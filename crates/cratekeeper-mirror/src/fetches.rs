//! Fetches tarballs from an upstream, and stores them. All clients that need the same tarball share one fetch.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_base::{SizedCache, spawn_blocking};
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{
    Checksum, Rejection, UpstreamCrateId, UpstreamName, UsedVersion, Version,
    validate_mirrored_tarball,
};
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_store::{CachedStore, FileKey, StoreError};
use cratekeeper_upstream::Upstream;
use tokio::time::sleep;

use super::failure::{FailureKind, MirrorFailure};
use super::growing_file::{GrowingFile, GrowingFileReader, Growth};
use super::measures::{Anomaly, Measures};
use super::receiving::Receiver;
use super::shared_tasks::SharedTasks;
use super::stored_bytes::StoredBytes;
use super::storing::{StoreScheduler, WaitingClient};

/// A stored tarball stays available here for a moment. A client may have looked for it in the store just before.
const LINGER: Duration = Duration::from_secs(1);

/// The tarball of a mirrored version.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct MirroredTarball {
    pub krate: UpstreamCrateId,
    /// As the upstream spells it.
    pub name: String,
    pub version: Version,
    pub checksum: Checksum,
}

impl MirroredTarball {
    /// Returns what [`Uses`](super::uses::Uses) records about a download.
    pub fn used(&self) -> UsedVersion {
        UsedVersion {
            krate: self.krate.clone(),
            version: self.version.clone(),
            checksum: self.checksum,
        }
    }
}

impl fmt::Display for MirroredTarball {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

pub struct Fetches {
    pub(super) fetcher: Arc<Fetcher>,
    running: SharedTasks<MirroredTarball, Growth>,
}

pub(super) struct Fetcher {
    pub(super) name: UpstreamName,
    pub(super) upstream: Upstream,
    pub(super) cluster: Cluster,
    pub(super) store: CachedStore,
    pub(super) stored: StoredBytes,
    pub(super) storing: StoreScheduler,
    /// Tarballs that this node knows to be verified.
    pub(super) verified: SizedCache<MirroredTarball, ()>,
    pub(super) receiver: Receiver,
    pub(super) measures: Arc<Measures>,
}

impl Fetches {
    pub(super) fn new(fetcher: Fetcher) -> Fetches {
        Fetches { fetcher: Arc::new(fetcher), running: SharedTasks::default() }
    }

    pub fn is_running(&self, tarball: &MirroredTarball) -> bool {
        self.running.is_running(tarball)
    }

    /// How much the mirror has stored, and may store.
    pub(super) fn stored(&self) -> &StoredBytes {
        &self.fetcher.stored
    }

    /// Call this for a client that waits for a tarball. It goes before the storing of others.
    pub fn client_waits(&self) -> WaitingClient<'_> {
        self.fetcher.storing.client_waits()
    }

    /// Starts a fetch, unless one is running, and follows it.
    pub fn fetch(&self, tarball: MirroredTarball) -> GrowingFileReader {
        let fetcher = Arc::clone(&self.fetcher);
        let growth = self.running.join(tarball.clone(), |growth| async move {
            fetcher.fetch(&tarball, GrowingFile::new(growth)).await;
        });
        GrowingFileReader::new(growth)
    }

    /// Reads the license of a version, and records it for all nodes. It is in the tarball, which must be fetched first.
    pub async fn read_license(&self, tarball: MirroredTarball) -> Result<(), MirrorFailure> {
        let (fetcher, what) = (&self.fetcher, tarball.to_string());
        let stored = if self.is_running(&tarball) {
            Ok(false)
        } else if fetcher.store.cached_bytes(tarball.checksum.into()).is_some() {
            Ok(true)
        } else {
            fetcher.store.uncached().contains(&tarball.checksum).await
        };
        if matches!(stored, Ok(true)) && fetcher.read_stored_license(&tarball).await {
            return Ok(());
        }
        if !fetcher.upstream.is_offline() {
            return self.fetch(tarball).finished().await.map(drop);
        }
        Err(match stored {
            Ok(false) => MirrorFailure::offline(FailureKind::Denied, &what, &fetcher.name),
            Ok(true) | Err(_) => {
                let why = "its stored tarball cannot be read";
                MirrorFailure::here(&why, &what, &fetcher.name)
            }
        })
    }
}

impl Fetcher {
    async fn fetch(&self, tarball: &MirroredTarball, file: GrowingFile) {
        let mut received = self.receive(tarball, &file).await;
        let is_corrupt = matches!(&received, Err(failure) if failure.kind == FailureKind::Corrupt);
        if is_corrupt && !file.has_started() {
            received = self.receive(tarball, &file).await;
        }
        let (received, license) = match received {
            Ok(received) => received,
            Err(failure) => {
                return file
                    .fail(self.store.uncached(), FileKey::Content(tarball.checksum), false, failure)
                    .await;
            }
        };
        file.finish(Ok(Arc::clone(&received)));
        let turn = self.storing.turn().await;
        let stored = self.store(tarball, &received).await;
        let is_full = matches!(stored, Ok(false));
        match stored {
            Ok(_) => self.record_license(tarball, license).await,
            Err(error) => {
                tracing::warn!(checksum = %tarball.checksum, error = with_causes(&error), "cannot store the tarball of an upstream; clients received it, but it must be fetched again");
            }
        }
        drop(turn);

        if is_full {
            file.wait_for_reader(received.bytes, &self.receiver.disk.shortage).await;
        } else {
            drop(file);
        }
        sleep(LINGER).await;
    }

    /// Stores a verified tarball. Returns `false` if the mirror has reached its limit.
    async fn store(
        &self,
        tarball: &MirroredTarball,
        received: &SpooledFile,
    ) -> Result<bool, StoreError> {
        let (checksum, bytes) = (&tarball.checksum, received.bytes);
        let space = self.stored.claim(&tarball.to_string(), bytes).await;
        // A corrupt copy can always be replaced, because that takes no space.
        if space.is_none() && !self.store.uncached().contains(checksum).await? {
            return Ok(false);
        }
        let source = received.source.clone();
        self.store.uncached().put(checksum, source, bytes).await?;
        self.verified.put(tarball.clone(), ());
        self.stored.add(bytes);
        Ok(true)
    }

    /// Receives and verifies a tarball. Also returns its license.
    async fn receive(
        &self,
        tarball: &MirroredTarball,
        file: &GrowingFile,
    ) -> Result<(Arc<SpooledFile>, String), MirrorFailure> {
        let what = tarball.to_string();
        let version = tarball.version.to_string();
        let request = || self.upstream.tarball(&tarball.name, &version, &tarball.checksum);
        let received = self.receiver.receive(&what, request, file, |_| {}).await?;
        let license = self.verify(tarball, &received).await?;
        Ok((received, license))
    }

    /// Returns the license in the manifest.
    pub(super) async fn verify(
        &self,
        tarball: &MirroredTarball,
        received: &Arc<SpooledFile>,
    ) -> Result<String, MirrorFailure> {
        let what = tarball.to_string();
        if received.checksum != tarball.checksum {
            if self.is_replaced(tarball, received.checksum).await {
                return Err(MirrorFailure::replaced(&what, &tarball.krate, &tarball.version));
            }
            self.measures.note_corrupt(&what);
            tracing::error!(upstream = %self.name, tarball = what, expected = %tarball.checksum, received = %received.checksum, "an upstream has returned a corrupt tarball; it was not stored");
            return Err(MirrorFailure::corrupt(&what, &self.name));
        }
        let (file, validated) = (Arc::clone(received), tarball.clone());
        let validating = spawn_blocking(move || validate_archive(&file, &validated)).await;
        let valid = validating.map_err(io::Error::other).and_then(|valid| valid);
        let valid = valid.map_err(|error| self.receiver.not_written(&what, &error))?;
        valid.map_err(|rejection| {
            self.measures.anomalies(Anomaly::Corrupt, 1);
            tracing::error!(upstream = %self.name, tarball = what, reason = %rejection, "refused a dangerous tarball of an upstream; it was not stored");
            MirrorFailure::denied(&what, &rejection)
        })
    }

    /// Whether the index of the upstream has this new checksum, too. That was reported when the index was read.
    async fn is_replaced(&self, tarball: &MirroredTarball, received: Checksum) -> bool {
        let (cluster, tarball) = (self.cluster.clone(), tarball.clone());
        let reading = spawn_blocking(move || {
            let krate = cluster.read().upstream_crate(&tarball.krate).ok()??;
            let refused = krate.versions.get(&tarball.version)?.refused.as_ref()?;
            Some(refused.checksum == received)
        });
        matches!(reading.await, Ok(Some(true)))
    }
}

/// The outer error is that of reading the file.
fn validate_archive(
    received: &SpooledFile,
    tarball: &MirroredTarball,
) -> io::Result<Result<String, Rejection>> {
    let mut reading = received.open()?;
    let (name, version) = (&tarball.name, &tarball.version);
    let valid = validate_mirrored_tarball(&mut reading, received.bytes, name, version);
    match reading.failed() {
        Some(error) => Err(error),
        None => Ok(valid),
    }
}
