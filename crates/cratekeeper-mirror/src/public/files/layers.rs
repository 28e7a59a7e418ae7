//! Fetches the manifests and blobs of public images. Clients follow one request through a temporary file, as for all packages. A layer for which
//! that has no space is relayed instead.

mod relay;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{ContentDigest, FetchedFile, PublicId};
use cratekeeper_formats::public::Integrity;
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_upstream::{Fault, Transfer};
use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::fetching::FileRequest;
use super::stored::{CacheMiss, ReadFrom};
use crate::failure::{FailureKind, MirrorFailure};
use crate::growing_file::{GrowingFile, TarballBytes};
use crate::public::PublicMirror;
use crate::public::owner::must_be_public;

/// Maximum size of the temporary files of all layers, in MiB. Other files need the space more, because they cannot be relayed.
const SPOOLED_MIB_MAX: usize = 2048;
/// Time after which the layers are fetched that a client has skipped.
const COMPLETION_DELAY: Duration = Duration::from_secs(30);

static SPOOLED_MIB: Semaphore = Semaphore::const_new(SPOOLED_MIB_MAX);

/// What the record of an image says about one of its files.
struct Content {
    digest: ContentDigest,
    /// One of the versions that contain it.
    version: String,
    /// `None` for a manifest.
    blob_bytes: Option<u64>,
    /// Its name in messages.
    what: String,
}

impl PublicMirror {
    /// Like [`PublicMirror::open`], for a blob of any size.
    pub fn open_blob<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        name: &'a str,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> BoxFuture<'a, Result<TarballBytes, MirrorFailure>> {
        Box::pin(async move {
            if !self.upstream.is_offline() && !self.files.is_stored(id, name) {
                self.complete_soon(id, name).await;
            }
            self.open_or_relay(id, name, part, from).await
        })
    }

    /// Fetches a manifest that this node only has in memory, as after a cleaning. Other nodes need it while the upstream is down.
    pub(crate) fn store_again(
        self: &Arc<Self>,
        id: &PublicId,
        name: &str,
    ) -> Result<(), MirrorFailure> {
        let known = self.files.known(id, name)?;
        let can_store = |it: &FetchedFile| it.object.is_none() && self.files.has_room(it.bytes);
        if known.as_ref().is_some_and(can_store) && !self.upstream.is_offline() {
            drop(self.fetch(id, name, known, CacheMiss::NoObject, None));
        }
        Ok(())
    }

    async fn open_or_relay(
        self: &Arc<Self>,
        id: &PublicId,
        name: &str,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> Result<TarballBytes, MirrorFailure> {
        match self.open(id, name, part.clone(), from).await {
            Err(failure) if failure.kind == FailureKind::NoSpace => {
                Box::pin(self.relay(id, name, part)).await
            }
            opened => opened.map(|(_, chunks)| chunks),
        }
    }

    /// Clients skip the layers that they have from other images. A new machine needs all of them, also while the upstream is down.
    async fn complete_soon(self: &Arc<Self>, id: &PublicId, blob: &str) {
        let Ok(Some(known)) = self.image(id).await else {
            return;
        };
        for (digest, manifest) in known.image.parents(blob) {
            // Clients that only inspect an image also read its configuration.
            let Some(config) = manifest.config.clone().filter(|it| it != blob) else {
                continue;
            };
            let (mirror, package) = (Arc::clone(self), id.clone());
            let blobs: Vec<String> = manifest.blobs.keys().cloned().collect();
            let key = (id.clone(), digest.to_owned());
            self.images.completing.join(key, |_| async move {
                sleep(COMPLETION_DELAY).await;
                if mirror.files.is_stored(&package, &config) {
                    Box::pin(mirror.complete(&package, &blobs)).await;
                }
            });
        }
    }

    /// The log has the reason of a failure, and a client that needs the layer tries again.
    pub async fn complete(self: &Arc<Self>, id: &PublicId, blobs: &[String]) {
        for name in blobs {
            let is_relayed = self.images.relayed.is_running(&(id.clone(), name.clone()));
            if is_relayed || self.files.is_stored(id, name) {
                continue;
            }
            let content = self.content(id, name).await.ok();
            let bytes = content.and_then(|it| it.blob_bytes);
            if bytes.is_some_and(|it| self.files.stored.has_room(it))
                && let Ok(chunks) = self.open_or_relay(id, name, None, ReadFrom::Store).await
            {
                chunks.count().await;
            }
        }
    }

    /// Like [`PublicMirror::fetch_and_keep`], within the space for temporary files.
    pub(super) async fn fetch_content(&self, wanted: &FileRequest, file: GrowingFile) {
        let content = match self.content(&wanted.id, &wanted.name).await {
            Ok(content) => content,
            Err(failure) => return file.finish(Err(failure)),
        };

        let bytes = content.blob_bytes.unwrap_or(0);
        let share = SPOOLED_MIB.try_acquire_many(u32::try_from(bytes >> 20).unwrap_or(u32::MAX));
        let mut space = self.files.receiver.disk.empty_claim();
        if self.upstream.is_offline() || (share.is_ok() && space.cover(bytes)) {
            file.replace_space(Some(space));
            return self.fetch_and_keep(wanted, file).await;
        }
        drop(share);

        // Each client of this fetch now sends a request of its own.
        file.finish(Err(MirrorFailure::no_space(&wanted.id)));
        // A client can have noticed the loss at the end of its download, and be gone.
        if let CacheMiss::Lost(object) = wanted.lack {
            self.repair_layer(&wanted.id, &content, object).await;
        }
    }

    /// Returns the content of a file, and what the history must know about it.
    pub(super) async fn verified_content(
        &self,
        wanted: &FileRequest,
        file: &GrowingFile,
    ) -> Result<(Arc<SpooledFile>, FetchedFile), MirrorFailure> {
        let content = self.content(&wanted.id, &wanted.name).await?;
        // A pull waits for all its layers, so those that have arrived are stored later.
        let _waiting = self.files.storing.client_waits();
        let request = || self.request(&wanted.id, &content);
        let integrity = match content.digest {
            ContentDigest::Sha256(hash) => Integrity::Sha256(hash),
            ContentDigest::Sha512(hash) => Integrity::Sha512(hash),
        };
        let receiving = self.receive(&content.what, request, integrity, file);
        let received = receiving.await?;
        let (spooled, matches) = (received.content, received.matches);
        self.verify(&content, matches, spooled.bytes)?;
        let used = FetchedFile {
            name: wanted.name.clone(),
            version: content.version,
            checksum: spooled.checksum,
            bytes: spooled.bytes,
            license: String::new(),
            object: None,
        };
        Ok((spooled, used))
    }

    /// Fails for a name that has become private.
    async fn content(&self, id: &PublicId, name: &str) -> Result<Content, MirrorFailure> {
        must_be_public(&self.files.cluster, id)?;
        let what = format!("{}@{name}", id.name());
        let missing = || MirrorFailure::missing(&what, &self.name);
        let known = self.image_with(id, |it| !it.versions_of(name, |_| true).is_empty());
        let image = known.await?.ok_or_else(missing)?.image;
        let first = image.versions_of(name, |_| true).pop();
        let version = if image.is_version(name) { Some(name) } else { first };
        Ok(Content {
            digest: ContentDigest::parse(name).map_err(|_| missing())?,
            version: version.ok_or_else(missing)?.to_owned(),
            blob_bytes: self.blob_bytes(id, &image, name)?,
            what,
        })
    }

    /// A blob can never be larger than its manifest says, because the space for it is limited.
    async fn request(&self, id: &PublicId, content: &Content) -> Result<Transfer, Fault> {
        let Some(bytes) = content.blob_bytes else {
            let name = content.digest.to_string();
            let text = self.upstream.manifest(id.name(), &name).await?.bytes;
            return Ok(Transfer::of(text.len() as u64, Box::pin(stream::iter([Ok(text)]))));
        };
        let transfer = self.upstream.blob(id.name(), &content.digest).await?;
        let mut left = bytes;
        let limited = transfer.stream.map(move |received| {
            let chunk = received?;
            let rest = left.checked_sub(chunk.len() as u64);
            let larger = || Fault::Unusable("a blob is larger than its manifest says".to_owned());
            left = rest.ok_or_else(larger)?;
            Ok(chunk)
        });
        Ok(Transfer::of(bytes, Box::pin(limited)))
    }

    fn verify(&self, content: &Content, matches: bool, bytes: u64) -> Result<(), MirrorFailure> {
        if matches && content.blob_bytes.is_none_or(|it| it == bytes) {
            return Ok(());
        }
        self.measures.note_corrupt(&content.what);
        tracing::error!(upstream = %self.name, tarball = content.what, "an upstream has returned a tarball with a wrong checksum; it was not stored");
        Err(MirrorFailure::corrupt(&content.what, &self.name))
    }
}
