//! The rows of an image: its tags, manifests and blobs, and which of them others name. A busy image has too many events to fold, so decisions
//! and clients read these rows. They are updated in the same batch that stores an event.

use std::collections::BTreeSet;

use bytes::Bytes;
use cratekeeper_domain::{
    ContentDigest, ImageEvent, ImageManifest, ImageName, Mark, ObjectId, Retirement, Tag,
};
use cratekeeper_wire::pb::state::{ImageBlobRow, ImageManifestRow, ImageRetiredRow, ImageTagRow};
use prost::Message;

use super::error::StorageError;
use super::families::{
    Family, image_blob, image_expired, image_manifest, image_missing, image_referrer,
    image_retired, image_tag, image_tagged,
};
use super::image_blocks::{add_block, remove_block};
use super::image_queries::{digest_of, with_push};
use super::origin::Origin;
use super::package_values::retirement_row;
use super::staged::StagedWrites;
use super::tag_order::{add_tag, insert_tag, take_tag};

pub(super) fn project_image(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    event: &ImageEvent,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    match event {
        ImageEvent::BlobAdded { digest, bytes, object } => {
            let key = image_blob(digest, image);
            let known: Option<ImageBlobRow> = staged.get_message(Family::Meta, &key)?;
            let row = ImageBlobRow {
                object: id_bytes(object),
                bytes: *bytes,
                manifests: known.map_or(0, |known| known.manifests),
                unused_since_ms: origin.time_ms,
            };
            put(staged, &key, &row);
            Ok(())
        }
        ImageEvent::ManifestPushed { manifest } => push_manifest(staged, image, manifest, origin),
        ImageEvent::TagSet { tag, digest } => set_tag(staged, image, tag, digest, origin),
        ImageEvent::TagRemoved { tag, digest } => remove_tag(staged, image, tag, digest),
        ImageEvent::ManifestRetired { digest, tags, rule, restorable_until_ms } => {
            let retirement = Retirement {
                rule: rule.clone(),
                retired_at_ms: origin.time_ms,
                restorable_until_ms: *restorable_until_ms,
                mark: Mark::Usable,
                message: String::new(),
            };
            retire_manifest(staged, image, digest, tags, &retirement)
        }
        ImageEvent::ManifestRestored { digest, tags } => {
            restore_manifest(staged, image, digest, tags, origin)
        }
        ImageEvent::ManifestExpired { digest } => {
            let (row, manifest) = take_retired(staged, image, digest)?;
            put(staged, &image_expired(image, digest), &row);
            count_blobs(staged, image, &manifest, origin, -1)
        }
        ImageEvent::ManifestRemoved { digest } => remove_manifest(staged, image, digest, origin),
        ImageEvent::ManifestBlocked { digest, .. } => {
            add_block(staged, image, digest, origin.sequence)
        }
        ImageEvent::ManifestUnblocked { digest } => remove_block(staged, image, digest),
        ImageEvent::BlobsRemoved { digests } => {
            for digest in digests {
                staged.delete(Family::Meta, &image_blob(digest, image));
            }
            Ok(())
        }
    }
}

fn push_manifest(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    manifest: &ImageManifest,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let key = image_manifest(image, manifest.digest);
    let known: Option<ImageManifestRow> = staged.get_message(Family::Meta, &key)?;
    // Another push can add layers that were only available elsewhere before.
    let (parts, index_blobs) = match &known {
        Some(known) => {
            let known = pushed(staged, known)?;
            (known.parts, known.index_blobs)
        }
        None => (BTreeSet::new(), BTreeSet::new()),
    };
    let row = ImageManifestRow {
        object: id_bytes(&manifest.object),
        sequence: origin.sequence,
        restored_at_ms: known.as_ref().and_then(|known| known.restored_at_ms),
        indexes: match known {
            Some(known) => known.indexes,
            None => take_missing(staged, image, &manifest.digest)?,
        },
    };
    put(staged, &key, &row);
    if let Some(subject) = &manifest.subject {
        let key = image_referrer(image, subject, manifest.digest);
        staged.put(Family::Meta, &key, Vec::new());
    }
    let added = ImageManifest {
        parts: &manifest.parts - &parts,
        index_blobs: &manifest.index_blobs - &index_blobs,
        ..manifest.clone()
    };
    let expired = image_expired(image, &manifest.digest);
    if staged.get(Family::Meta, &expired)?.is_some() {
        staged.delete(Family::Meta, &expired);
    }
    count_platforms(staged, image, &added, 1)?;
    count_blobs(staged, image, &added, origin, 1)
}

/// Returns how many indexes name a manifest that the image lacks, and removes the row with this number.
fn take_missing(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    manifest: &ContentDigest,
) -> Result<u64, StorageError> {
    let key = image_missing(image, manifest);
    let Some(row): Option<ImageManifestRow> = staged.get_message(Family::Meta, &key)? else {
        return Ok(0);
    };
    staged.delete(Family::Meta, &key);
    Ok(row.indexes)
}

/// Returns the manifest of a row.
pub(super) fn pushed(
    staged: &StagedWrites<'_>,
    row: &ImageManifestRow,
) -> Result<ImageManifest, StorageError> {
    let push = staged.get(Family::Events, &row.sequence.to_be_bytes())?;
    Ok(with_push(row, push)?.manifest)
}

fn remove_manifest(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let manifest = match staged.get(Family::Meta, &image_retired(image, digest))? {
        Some(_) => take_retired(staged, image, digest)?.1,
        None => take_manifest(staged, image, digest)?.1,
    };
    count_blobs(staged, image, &manifest, origin, -1)
}

/// Removes the rows through which clients find a manifest. Its blobs still count it.
fn take_manifest(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<(ImageManifestRow, ImageManifest), StorageError> {
    let key = image_manifest(image, digest);
    let row: ImageManifestRow = existing(staged, &key)?;
    staged.delete(Family::Meta, &key);
    let manifest = pushed(staged, &row)?;
    if let Some(subject) = &manifest.subject {
        staged.delete(Family::Meta, &image_referrer(image, subject, digest));
    }
    count_platforms(staged, image, &manifest, -1)?;
    Ok((row, manifest))
}

fn retire_manifest(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
    tags: &[Tag],
    retirement: &Retirement,
) -> Result<(), StorageError> {
    for tag in tags {
        remove_tag(staged, image, tag, digest)?;
    }
    let (row, manifest) = take_manifest(staged, image, digest)?;
    // Its indexes follow in the same command.
    if row.indexes > 0 {
        let waiting = ImageManifestRow { indexes: row.indexes, ..ImageManifestRow::default() };
        put(staged, &image_missing(image, digest), &waiting);
    }

    let mut missing = Vec::new();
    for part in manifest.manifests() {
        if staged.get(Family::Meta, &image_manifest(image, part))?.is_none()
            && staged.get(Family::Meta, &image_retired(image, part))?.is_none()
        {
            missing.push(Bytes::copy_from_slice(part.as_bytes()));
        }
    }
    let retired = ImageRetiredRow {
        object: row.object,
        sequence: row.sequence,
        retirement: Some(retirement_row(retirement)),
        tags: tags.iter().map(Tag::to_string).collect(),
        missing,
    };
    put(staged, &image_retired(image, digest), &retired);
    Ok(())
}

fn restore_manifest(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
    tags: &[Tag],
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let manifest_key = image_manifest(image, digest);
    if let Some(mut marked) = staged.get_message::<ImageManifestRow>(Family::Meta, &manifest_key)? {
        marked.restored_at_ms = Some(origin.time_ms);
        put(staged, &manifest_key, &marked);
        return Ok(());
    }

    let (retired, manifest) = take_retired(staged, image, digest)?;
    let row = ImageManifestRow {
        object: retired.object,
        sequence: retired.sequence,
        indexes: take_missing(staged, image, digest)?,
        restored_at_ms: Some(origin.time_ms),
    };
    put(staged, &manifest_key, &row);
    if let Some(subject) = &manifest.subject {
        staged.put(Family::Meta, &image_referrer(image, subject, digest), Vec::new());
    }

    for tag in tags {
        let key = image_tag(image, tag);
        let mut known: ImageTagRow = existing(staged, &key)?;
        known.removed = false;
        put(staged, &key, &known);
        staged.put(Family::Meta, &image_tagged(image, digest, tag), Vec::new());
        insert_tag(staged, image, tag, known.set_at_ms)?;
    }
    count_platforms(staged, image, &manifest, 1)
}

fn take_retired(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<(ImageRetiredRow, ImageManifest), StorageError> {
    let key = image_retired(image, digest);
    let row: ImageRetiredRow = existing(staged, &key)?;
    staged.delete(Family::Meta, &key);
    let push = ImageManifestRow { sequence: row.sequence, ..ImageManifestRow::default() };
    Ok((row, pushed(staged, &push)?))
}

fn counted(
    count: u64,
    change: i64,
    image: &ImageName,
    part: &ContentDigest,
) -> Result<u64, StorageError> {
    let wrong = || StorageError::Damaged(format!("a count of {part} in the image {image}"));
    count.checked_add_signed(change).ok_or_else(wrong)
}

/// Changes the number of indexes that name each platform of this one.
fn count_platforms(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    manifest: &ImageManifest,
    change: i64,
) -> Result<(), StorageError> {
    for part in manifest.manifests() {
        let key = image_manifest(image, part);
        let known: Option<ImageManifestRow> = staged.get_message(Family::Meta, &key)?;
        if let Some(mut row) = known {
            row.indexes = counted(row.indexes, change, image, part)?;
            put(staged, &key, &row);
            continue;
        }
        // Someone may push this platform later. Then it must stay as long as the index.
        let row = ImageManifestRow {
            indexes: counted(take_missing(staged, image, part)?, change, image, part)?,
            ..ImageManifestRow::default()
        };
        if row.indexes > 0 {
            put(staged, &image_missing(image, part), &row);
        }
    }
    Ok(())
}

/// Changes the number of manifests that name each blob of this one.
fn count_blobs(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    manifest: &ImageManifest,
    origin: &Origin<'_>,
    change: i64,
) -> Result<(), StorageError> {
    for part in manifest.blobs() {
        let key = image_blob(part, image);
        let mut row: ImageBlobRow = existing(staged, &key)?;
        row.manifests = counted(row.manifests, change, image, part)?;
        row.unused_since_ms = origin.time_ms;
        put(staged, &key, &row);
    }
    Ok(())
}

fn set_tag(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
    digest: &ContentDigest,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let key = image_tag(image, tag);
    let before: Option<ImageTagRow> = staged.get_message(Family::Meta, &key)?;
    if let Some(before) = before.filter(|before| !before.removed) {
        detach(staged, image, tag, &before)?;
    }
    let row = ImageTagRow {
        digest: Bytes::copy_from_slice(digest.as_bytes()),
        set_at_ms: origin.time_ms,
        set_by: origin.login.to_owned(),
        set_in: origin.session.to_owned(),
        removed: false,
    };
    put(staged, &key, &row);
    staged.put(Family::Meta, &image_tagged(image, digest, tag), Vec::new());
    add_tag(staged, image, tag)
}

fn remove_tag(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
    digest: &ContentDigest,
) -> Result<(), StorageError> {
    let key = image_tag(image, tag);
    let row: ImageTagRow = existing(staged, &key)?;
    if row.removed {
        // It went with its manifest, and must not return with it.
        let retired_key = image_retired(image, digest);
        let mut retired: ImageRetiredRow = existing(staged, &retired_key)?;
        retired.tags.retain(|it| it != tag.as_str());
        put(staged, &retired_key, &retired);
        return Ok(());
    }

    detach(staged, image, tag, &row)?;
    let removed = true;
    put(staged, &key, &ImageTagRow { removed, ..row });
    Ok(())
}

/// Removes the rows that only a tag has that exists.
fn detach(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
    row: &ImageTagRow,
) -> Result<(), StorageError> {
    let digest = digest_of(&row.digest)?;
    staged.delete(Family::Meta, &image_tagged(image, &digest, tag));
    take_tag(staged, image, tag)
}

/// Returns a row that must be there, because decisions have checked that.
pub(super) fn existing<M: Message + Default>(
    staged: &StagedWrites<'_>,
    key: &[u8],
) -> Result<M, StorageError> {
    staged.get_message(Family::Meta, key)?.ok_or_else(|| {
        let key = String::from_utf8_lossy(key);
        StorageError::Damaged(format!("the row {} is missing", key.escape_debug()))
    })
}

pub(super) fn put(staged: &mut StagedWrites<'_>, key: &[u8], row: &impl Message) {
    staged.put(Family::Meta, key, row.encode_to_vec());
}

fn id_bytes(object: &ObjectId) -> Bytes {
    Bytes::copy_from_slice(&object.0)
}
