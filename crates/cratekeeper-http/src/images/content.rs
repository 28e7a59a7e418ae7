//! Blobs and manifests as objects in the tarball store: writes new ones, and reads them.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use cratekeeper_domain::{Checksum, ContentDigest, ImageChange, ObjectId, Rejection, StoredBlob};
use cratekeeper_formats::image::hash::{ContentHasher, matches};
use cratekeeper_services::app::App;
use cratekeeper_store::{ChunkStream, Item, ObjectWriter, StoreError, StoredFile};
use futures::TryStreamExt;

use super::Images;
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::uploads::TakenSpace;
use crate::uploads::missing::forget;

/// A new object, which is hashed while it is written. If this is dropped before the end, nothing is left of it.
pub(super) struct NewContent {
    writer: ObjectWriter,
    hasher: ContentHasher,
    pub(super) bytes: u64,
    bytes_max: u64,
    admitted: TakenSpace,
}

/// A blob that was just written to an object.
pub(super) struct NewBlob {
    pub(super) digest: ContentDigest,
    pub(super) bytes: u64,
    pub(super) object: ObjectId,
    /// Also limits the repairs that follow the upload.
    _admitted: TakenSpace,
}

impl NewBlob {
    /// Returns the change that adds the blob to an image.
    pub(super) fn change(&self) -> ImageChange {
        ImageChange::AddBlob { digest: self.digest, bytes: self.bytes, object: self.object }
    }
}

impl Images {
    pub(super) async fn begin_content(
        &self,
        app: &App,
        hasher: ContentHasher,
        admitted: TakenSpace,
    ) -> Result<NewContent, ApiError> {
        Ok(NewContent {
            writer: app.store.write_object(&app.settings.spool_dir).await?,
            hasher,
            bytes: 0,
            bytes_max: self.settings.blob_bytes_max,
            admitted,
        })
    }
}

impl NewContent {
    pub(super) async fn write(&mut self, piece: Bytes) -> Result<(), ApiError> {
        self.bytes += piece.len() as u64;
        must_fit(self.bytes, self.bytes_max)?;
        self.hasher.update(&piece);
        Ok(self.writer.write(piece).await?)
    }

    /// Adds the rest of a body.
    pub(super) async fn receive(&mut self, incoming: &mut IncomingBody) -> Result<(), ApiError> {
        while let Some(piece) = incoming.next().await? {
            self.write(piece).await?;
        }
        Ok(())
    }

    /// Adds the bytes of a blob. Does not verify them, because the client has sent the digest of the whole.
    pub(super) async fn copy(&mut self, app: &App, blob: &StoredBlob) -> Result<(), ApiError> {
        let mut pieces = read(app, blob.object, 0..blob.bytes).await?;
        while let Some(piece) = pieces.try_next().await? {
            self.write(piece).await?;
        }
        Ok(())
    }

    /// Returns the digest of all bytes so far.
    pub(super) fn digest(&self) -> ContentDigest {
        self.hasher.clone().finish()
    }

    /// Returns when the object is durable.
    pub(super) async fn finish(self) -> Result<ObjectId, ApiError> {
        let checksum = self.digest().checksum();
        Ok(self.writer.finish(checksum).await?)
    }

    /// Like [`NewContent::finish`], for a blob.
    pub(super) async fn finish_blob(self) -> Result<NewBlob, ApiError> {
        let digest = self.digest();
        Ok(NewBlob {
            digest,
            bytes: self.bytes,
            object: self.writer.finish(digest.checksum()).await?,
            _admitted: self.admitted,
        })
    }
}

/// Rejects a blob that is larger than the operator allows.
pub(super) fn must_fit(bytes: u64, bytes_max: u64) -> Result<(), ApiError> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let sentence = format!(
        "the blob is too large: the maximum is {bytes_max} bytes; ask an administrator for a higher limit"
    );
    Err(Rejection::too_large(sentence).into())
}

/// Reads a range of an object from the store itself, and does not verify it.
pub(super) async fn read(
    app: &App,
    object: ObjectId,
    range: Range<u64>,
) -> Result<ChunkStream, StoreError> {
    let opened = app.store.read_object(&object, range, None).await;
    opened.inspect_err(|error| note_loss(app, object, error))
}

/// Reads a blob or a manifest for a client, or a part of it. The disk cache only has content whose digest is a SHA-256.
pub(super) async fn read_cached(
    app: &App,
    object: ObjectId,
    bytes: u64,
    digest: &ContentDigest,
    part: Option<Range<u64>>,
) -> Result<ChunkStream, StoreError> {
    let Some(checksum) = digest.checksum() else {
        return read(app, object, part.unwrap_or(0..bytes)).await;
    };
    let file = StoredFile::in_object(checksum, object, bytes);
    let opened = app.cached_store.read_layer(file, part).await;
    opened.inspect_err(|error| note_loss(app, object, error))
}

/// If the store has lost an object, the node no longer reports that it exists.
fn note_loss(app: &App, object: ObjectId, error: &StoreError) {
    if matches!(error, StoreError::Absent(_) | StoreError::Corrupt(_)) {
        forget(app, object);
    }
}

/// Returns the checksum by which caches in memory know the content with this digest.
pub fn cache_key(digest: &ContentDigest) -> Checksum {
    let hashed = || Checksum::of(digest.as_bytes());
    digest.checksum().unwrap_or_else(hashed)
}

/// Reads a whole object into memory, and verifies it.
pub async fn read_small(
    app: &App,
    object: ObjectId,
    bytes: u64,
    digest: &ContentDigest,
) -> Result<Bytes, ApiError> {
    let mut pieces = read_cached(app, object, bytes, digest, None).await?;
    let mut whole = BytesMut::new();
    while let Some(piece) = pieces.try_next().await? {
        whole.extend_from_slice(&piece);
    }
    if matches(digest, &whole) {
        return Ok(whole.freeze());
    }
    Err(StoreError::Corrupt(Item::Object(object)).into())
}
