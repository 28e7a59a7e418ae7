//! Notices objects of images that the tarball store has lost, and writes them again when a client sends their content. They keep their IDs, so
//! this needs no event, and repairs all images and backups that name them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::{ContentDigest, ImageManifest, ImageName, ObjectId, StoredBlob};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_services::app::App;
use cratekeeper_store::{Item, ObjectWriter, StoreError, StoredFile};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::task::yield_now;
use tokio::time::timeout;
use tracing::Instrument;

use super::ImageRequest;
use super::content::{NewBlob, read};
use crate::error::ApiError;
use crate::limits::{
    OBJECT_CHECK_TIME_MAX, OBJECT_CHECKS_MAX, REPAIRED_IMAGES_MAX, SAMPLED_IMAGES_MAX,
};
use crate::uploads::missing::{forget, is_missing};

/// Returns the answer for a blob or manifest whose object is missing.
fn lost(what: &str, digest: &ContentDigest) -> ApiError {
    ApiError::missing(format!(
        "the {what} {digest} is missing from the registry's store; push it again"
    ))
}

/// Fails if the store lacks the text of a manifest, but not if the store does not answer. Nodes of Kubernetes that have an image only ask for
/// its manifest, and must still start pods then.
pub(super) async fn must_have_text(app: &App, manifest: &ImageManifest) -> Result<(), ApiError> {
    let asked = is_missing(app, manifest.object, manifest.bytes);
    match timeout(OBJECT_CHECK_TIME_MAX, asked).await {
        Ok(Ok(true)) => Err(lost("manifest", &manifest.digest)),
        Ok(Ok(false) | Err(_)) | Err(_) => Ok(()),
    }
}

/// Fails if the store lacks a blob, even one in the disk cache, because a push skips the blobs that it finds. The copy only counts while the
/// store does not answer. No push can succeed then.
pub(super) async fn must_have_content(
    app: &App,
    digest: &ContentDigest,
    blob: &StoredBlob,
) -> Result<(), ApiError> {
    let is_cached = digest.checksum().is_some_and(|checksum| {
        let file = StoredFile::in_object(checksum, blob.object, blob.bytes);
        app.cached_store.cached_bytes(file).is_some()
    });
    let asked = is_missing(app, blob.object, blob.bytes);
    let is_lost = if is_cached {
        matches!(timeout(OBJECT_CHECK_TIME_MAX, asked).await, Ok(Ok(true)))
    } else {
        asked.await?
    };
    if is_lost {
        return Err(lost("blob", digest));
    }
    Ok(())
}

/// Fails if the store lacks a blob or manifest that this manifest names. The leader decides about those that the image does not have.
pub(super) async fn must_have_parts(
    app: &App,
    image: &ImageName,
    manifest: &ImageManifest,
) -> Result<(), ApiError> {
    let blobs = stream::iter(manifest.blobs().iter().copied()).map(Ok);
    let check_blob = |digest| must_have_blob(app, image, digest);
    blobs.try_for_each_concurrent(OBJECT_CHECKS_MAX, check_blob).await?;
    let manifests = stream::iter(manifest.manifests().iter().copied()).map(Ok);
    let check_manifest = |digest| must_have_manifest(app, image, digest);
    manifests.try_for_each_concurrent(OBJECT_CHECKS_MAX, check_manifest).await
}

async fn must_have_blob(
    app: &App,
    image: &ImageName,
    digest: ContentDigest,
) -> Result<(), ApiError> {
    if lacks_blob(app, image, &digest).await? {
        return Err(lost("blob", &digest));
    }
    Ok(())
}

async fn must_have_manifest(
    app: &App,
    image: &ImageName,
    digest: ContentDigest,
) -> Result<(), ApiError> {
    // An index can name thousands of large manifests, and other requests need this thread, too.
    yield_now().await;
    let known = app.cluster.read().image_manifest(image, &digest)?;
    let Some((object, bytes)) = known.map(|it| (it.manifest.object, it.manifest.bytes)) else {
        return Ok(());
    };
    if is_missing(app, object, bytes).await? {
        return Err(lost("manifest", &digest));
    }
    Ok(())
}

/// Returns whether the image has this blob, but the store lacks its object. The caller may push to the image.
pub(super) async fn lacks_blob(
    app: &App,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<bool, ApiError> {
    match app.cluster.read().image_blob(image, digest)? {
        Some(blob) => is_missing(app, blob.object, blob.bytes).await,
        None => Ok(false),
    }
}

/// Like [`is_missing`], but always asks the store. A client may send the content because another node has noticed the loss.
pub(super) async fn is_missing_now(
    app: &App,
    object: ObjectId,
    bytes: u64,
) -> Result<bool, ApiError> {
    forget(app, object);
    is_missing(app, object, bytes).await
}

/// Writes the object of a manifest again if it is missing. `text` has the digest of the manifest.
pub(super) async fn repair_manifest(
    app: &App,
    manifest: &ImageManifest,
    text: Bytes,
) -> Result<(), ApiError> {
    if !is_missing_now(app, manifest.object, manifest.bytes).await? {
        return Ok(());
    }
    let mut writer = app.store.copy_object(manifest.object, &app.settings.spool_dir).await?;
    writer.write(text).await?;
    finish(writer, &manifest.digest).await
}

/// Copies an uploaded blob to the missing objects with its digest. Returns when the image of the request has the blob.
pub(super) async fn repair_blob(request: &ImageRequest, blob: NewBlob) -> Result<(), ApiError> {
    let app = Arc::clone(&request.app);
    let known = app.cluster.read().image_blob(&request.image, &blob.digest)?;
    let own = known.map(|known| known.object).filter(|own| *own != blob.object);
    let repairing = async move {
        let mut was_missing = false;
        if let Some(own) = own
            && is_missing_now(&app, own, blob.bytes).await?
        {
            copy(&app, &blob, own).await?;
            was_missing = true;
        }
        // Other images can be hidden. So neither the answer nor its time may depend on them.
        let others = async move {
            if let Err(error) = repair_other_images(&app, &blob, was_missing).await {
                tracing::warn!(digest = %blob.digest, error = error.described(), "cannot check or repair a blob in other images");
            }
        };
        tokio::spawn(others.in_current_span());
        Ok(())
    };
    // A large copy takes longer than some balancers wait, so it continues without the client.
    tokio::spawn(repairing.in_current_span()).await?
}

/// Looks at all images only after a loss, because thousands of them can have a small blob such as `{}`, each in an object of its own.
async fn repair_other_images(app: &App, blob: &NewBlob, was_missing: bool) -> Result<(), ApiError> {
    if !was_missing {
        let some = other_objects(app, blob, SAMPLED_IMAGES_MAX).await?;
        if missing_among(app, some, blob.bytes).await?.is_empty() {
            return Ok(());
        }
    }
    let all = other_objects(app, blob, REPAIRED_IMAGES_MAX).await?;
    // They may have been lost together with the first one.
    for object in &all {
        forget(app, *object);
    }
    // The upload has space for one object at a time.
    for object in missing_among(app, all, blob.bytes).await? {
        copy(app, blob, object).await?;
    }
    Ok(())
}

/// Returns the objects in which some images have the content of this blob.
async fn other_objects(
    app: &App,
    blob: &NewBlob,
    images_max: usize,
) -> Result<BTreeSet<ObjectId>, ApiError> {
    let mut objects = BTreeSet::new();
    for image in app.cluster.read().images_with_blob(&blob.digest, images_max)? {
        yield_now().await;
        let known = app.cluster.read().image_blob(&image, &blob.digest)?;
        objects.extend(known.map(|known| known.object));
    }
    objects.remove(&blob.object);
    Ok(objects)
}

async fn missing_among(
    app: &App,
    objects: BTreeSet<ObjectId>,
    bytes: u64,
) -> Result<Vec<ObjectId>, ApiError> {
    let check = |object| async move {
        let is_lost = is_missing(app, object, bytes).await;
        is_lost.map(|is_lost| is_lost.then_some(object))
    };
    let checks = stream::iter(objects).map(check).buffered(OBJECT_CHECKS_MAX);
    let missing: Vec<Option<ObjectId>> = checks.try_collect().await?;
    Ok(missing.into_iter().flatten().collect())
}

/// Writes the content of a blob to an object, and verifies it before the object exists.
async fn copy(app: &App, blob: &NewBlob, to: ObjectId) -> Result<(), ApiError> {
    let mut writer = app.store.copy_object(to, &app.settings.spool_dir).await?;
    let mut hasher = ContentHasher::like(&blob.digest);
    let mut pieces = read(app, blob.object, 0..blob.bytes).await?;
    while let Some(piece) = pieces.try_next().await? {
        hasher.update(&piece);
        writer.write(piece).await?;
    }
    if hasher.finish() != blob.digest {
        return Err(StoreError::Corrupt(Item::Object(blob.object)).into());
    }
    finish(writer, &blob.digest).await
}

async fn finish(writer: ObjectWriter, digest: &ContentDigest) -> Result<(), ApiError> {
    let object = writer.finish(digest.checksum()).await?;
    tracing::info!(%object, %digest, "repaired a missing object");
    Ok(())
}
