//! Queries for images. They read one row or scan as many as they return, except for those that look at all blobs.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::TAGS_PER_REMOVAL_MAX;
use cratekeeper_domain::{
    ArtifactKind, ContentDigest, Event, ImageEvent, ImageName, ImageNeeds, ImageView, Login,
    ObjectId, SessionId, StoredBlob, StoredManifest, StoredTag, Tag,
};
use cratekeeper_wire::decode_record;
use cratekeeper_wire::pb::state::{ImageBlobRow, ImageManifestRow, ImageTagOrderRow, ImageTagRow};
use prost::Message;

use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::{
    Family, IMAGE_BLOBS, IMAGE_MANIFESTS, image_blob, image_manifest, image_referrer, image_tag,
    image_tag_order, image_tagged, prefix,
};
use super::image_blocks::block;
use super::retired_manifests::add_releases;
use super::values::{decode, stored, unless_empty};

/// Returns the rows that a decision needs, except for those of other images, which the caller may not be able to see.
pub fn view(
    database: &Database,
    image: &ImageName,
    needs: &ImageNeeds<'_>,
) -> Result<ImageView, StorageError> {
    // The first tag creates this row, and it stays.
    let tags = database.get(Family::Meta, &image_tag_order(image, ""))?;
    let mut view = ImageView { has_tags: tags.is_some(), ..ImageView::default() };
    for digest in &needs.blobs {
        let known = blob(database, image, digest)?;
        view.blobs.extend(known.map(|known| (**digest, known)));
    }
    for digest in &needs.manifests {
        let row = manifest_row(database, image, digest)?;
        view.manifests.extend(row.map(|row| (**digest, row.indexes)));
    }
    for digest in &needs.blocks {
        let known = block(database, image, digest)?;
        view.blocks.extend(known.map(|known| (**digest, known)));
    }
    if let Some(digest) = needs.pushed {
        view.pushed = manifest(database, image, digest)?.map(|known| known.manifest);
    }
    let tags_of = match needs.tags_of {
        Some(manifest) => tags_of(database, image, manifest, TAGS_PER_REMOVAL_MAX + 1)?,
        None => Vec::new(),
    };
    for tag in needs.tags.iter().copied().chain(&tags_of) {
        let known = self::tag(database, image, tag)?;
        view.tags.extend(known.map(|known| (tag.clone(), known)));
    }
    if needs.pushed.is_some() {
        view.replaced = kinds(database, image, &view.tags)?;
    }
    add_releases(database, image, needs, &mut view)?;
    Ok(view)
}

/// Returns what the existing ones of these tags name.
fn kinds(
    database: &Database,
    image: &ImageName,
    tags: &BTreeMap<Tag, StoredTag>,
) -> Result<BTreeMap<Tag, ArtifactKind>, StorageError> {
    let mut kinds = BTreeMap::new();
    for (tag, known) in tags.iter().filter(|(_, known)| !known.removed) {
        let named = manifest(database, image, &known.digest)?;
        kinds.extend(named.map(|named| (tag.clone(), named.manifest.kind())));
    }
    Ok(kinds)
}

/// Also returns a tag that was removed.
pub fn tag(
    database: &Database,
    image: &ImageName,
    tag: &Tag,
) -> Result<Option<StoredTag>, StorageError> {
    let row: Option<ImageTagRow> = database.get_message(Family::Meta, &image_tag(image, tag))?;
    row.as_ref().map(stored_tag).transpose()
}

pub(super) fn stored_tag(row: &ImageTagRow) -> Result<StoredTag, StorageError> {
    Ok(StoredTag {
        digest: digest_of(&row.digest)?,
        set_at_ms: row.set_at_ms,
        set_by: unless_empty(&row.set_by, Login::parse)?,
        set_in: unless_empty(&row.set_in, SessionId::parse)?,
        removed: row.removed,
    })
}

/// Returns the tags that exist, in order and after `after`.
pub fn tags(
    database: &Database,
    image: &ImageName,
    after: Option<&Tag>,
    limit: usize,
) -> Result<Vec<(Tag, StoredTag)>, StorageError> {
    let all = image_tag_order(image, "");
    let after = after.map_or("", Tag::as_str);
    let mut tags = Vec::new();
    for item in database.scan(Family::Meta, &all, &image_tag_order(image, next(after)))? {
        if tags.len() == limit {
            break;
        }
        let (key, _) = item?;
        let [_, _, name] = fields(&key)?;
        let name = stored(Tag::parse(name))?;
        // It may have been removed after the scan began.
        if let Some(known) = tag(database, image, &name)?.filter(|known| !known.removed) {
            tags.push((name, known));
        }
    }
    Ok(tags)
}

/// Returns the tags that were set before `before`, newest first. Without it, begins with the newest tag.
pub fn newest_tags(
    database: &Database,
    image: &ImageName,
    before: Option<&Tag>,
    limit: usize,
) -> Result<Vec<(Tag, StoredTag)>, StorageError> {
    // All rows are as of one moment. Otherwise, a tag that is set again in the meantime would lead back to the newest ones.
    let (then, family) = (database.raw().snapshot(), database.family(Family::Meta)?);
    let older_than = |tag: &str| {
        let row = then.get_cf(family, image_tag_order(image, tag));
        let row = row.inspect_err(|error| database.failures().note(error))?;
        let row = row.map(|row| decode::<ImageTagOrderRow>(Family::Meta, &row));
        let row = row.transpose()?;
        let older = row.map(|row| row.older).filter(|older| !older.is_empty());
        older.map(|older| stored(Tag::parse(&older))).transpose()
    };
    let mut tags = Vec::new();
    let mut next = older_than(before.map_or("", Tag::as_str))?;
    while let Some(name) = next.filter(|_| tags.len() < limit) {
        next = older_than(name.as_str())?;
        // It may have been removed in the meantime.
        if let Some(known) = tag(database, image, &name)?.filter(|known| !known.removed) {
            tags.push((name, known));
        }
    }
    Ok(tags)
}

/// Returns the tags that name a manifest, in order.
pub fn tags_of(
    database: &Database,
    image: &ImageName,
    manifest: &ContentDigest,
    limit: usize,
) -> Result<Vec<Tag>, StorageError> {
    let all = image_tagged(image, manifest, "");
    let mut tags = Vec::new();
    for item in database.scan(Family::Meta, &all, &all)?.take(limit) {
        let (key, _) = item?;
        let [_, _, _, name] = fields(&key)?;
        tags.push(stored(Tag::parse(name))?);
    }
    Ok(tags)
}

pub fn manifest(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<StoredManifest>, StorageError> {
    let row = manifest_row(database, image, digest)?;
    row.map(|row| stored_manifest(database, &row)).transpose()
}

pub fn manifest_row(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<ImageManifestRow>, StorageError> {
    database.get_message(Family::Meta, &image_manifest(image, digest))
}

fn stored_manifest(
    database: &Database,
    row: &ImageManifestRow,
) -> Result<StoredManifest, StorageError> {
    let push = database.get(Family::Events, &row.sequence.to_be_bytes())?;
    with_push(row, push)
}

/// Returns what a row and the record of the push contain. The row does not repeat the record, because each push of an index writes the rows of
/// all manifests that it names.
pub(super) fn with_push(
    row: &ImageManifestRow,
    push: Option<Vec<u8>>,
) -> Result<StoredManifest, StorageError> {
    let push = push.ok_or_else(|| missing_event(row.sequence))?;
    let push = decode_record(&push).map_err(|error| StorageError::TooNew(error.to_string()))?;
    match push.event {
        Event::Image(ImageEvent::ManifestPushed { manifest }) => Ok(StoredManifest {
            manifest: *manifest,
            indexes: row.indexes,
            pushed_at_ms: push.time_ms,
            pushed_by: push.actor.login,
            restored_at_ms: row.restored_at_ms,
        }),
        _ => Err(StorageError::Damaged(format!(
            "event {} is not the push of a manifest",
            row.sequence
        ))),
    }
}

/// Returns the manifests of an image in order of digest, after `after`.
pub fn manifests(
    database: &Database,
    image: &ImageName,
    after: Option<&ContentDigest>,
    limit: usize,
) -> Result<Vec<StoredManifest>, StorageError> {
    let all = image_manifest(image, "");
    let start = image_manifest(image, next(&text_of(after)));
    let rows = database.scan(Family::Meta, &all, &start)?.take(limit);
    let manifests = rows.map(|item| stored_manifest(database, &decode(Family::Meta, &item?.1)?));
    manifests.collect()
}

/// Returns the manifests with this subject in order of digest, after `after`.
pub fn referrers(
    database: &Database,
    image: &ImageName,
    subject: &ContentDigest,
    after: Option<&ContentDigest>,
    limit: usize,
) -> Result<Vec<StoredManifest>, StorageError> {
    let all = image_referrer(image, subject, "");
    let start = image_referrer(image, subject, next(&text_of(after)));
    let mut referrers = Vec::new();
    for item in database.scan(Family::Meta, &all, &start)? {
        if referrers.len() == limit {
            break;
        }
        let (key, _) = item?;
        let [_, _, _, digest] = fields(&key)?;
        let digest = stored(ContentDigest::parse(digest))?;
        // It may have been removed after the scan began.
        referrers.extend(manifest(database, image, &digest)?);
    }
    Ok(referrers)
}

pub fn blob(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<StoredBlob>, StorageError> {
    let row = database.get_message(Family::Meta, &image_blob(digest, image))?;
    row.map(|row| stored_blob(&row)).transpose()
}

fn stored_blob(row: &ImageBlobRow) -> Result<StoredBlob, StorageError> {
    Ok(StoredBlob {
        object: object_of(&row.object)?,
        bytes: row.bytes,
        manifests: row.manifests,
        unused_since_ms: row.unused_since_ms,
    })
}

/// Returns the first images with this blob, in order.
pub fn images_with_blob(
    database: &Database,
    digest: &ContentDigest,
    limit: usize,
) -> Result<Vec<ImageName>, StorageError> {
    let all = image_blob(digest, "");
    let mut images = Vec::new();
    for item in database.scan(Family::Meta, &all, &all)?.take(limit) {
        let (key, _) = item?;
        let [_, _, image] = fields(&key)?;
        images.push(stored(ImageName::parse(image))?);
    }
    Ok(images)
}

/// Returns the next visible images that have a manifest, in order.
pub fn images(
    database: &Database,
    after: Option<&ImageName>,
    limit: usize,
    is_visible: impl Fn(&ImageName) -> Result<bool, StorageError>,
) -> Result<Vec<ImageName>, StorageError> {
    let all = prefix(IMAGE_MANIFESTS);
    let mut start = after.map_or_else(|| all.clone(), end_of_manifests);
    let mut images = Vec::new();
    // An image can have thousands of manifests, so each step looks for the next image.
    while images.len() < limit {
        let Some(item) = database.scan(Family::Meta, &all, &start)?.next() else {
            break;
        };
        let (key, _) = item?;
        let [_, image, _] = fields(&key)?;
        let image = stored(ImageName::parse(image))?;
        start = end_of_manifests(&image);
        if is_visible(&image)? {
            images.push(image);
        }
    }
    Ok(images)
}

/// Returns whether `is_meant` accepts an image that has a manifest, and whose name has this first part.
pub fn any_below<E: From<StorageError>>(
    database: &Database,
    first_part: &str,
    is_meant: impl Fn(&ImageName) -> Result<bool, E>,
) -> Result<bool, E> {
    let all = [prefix(IMAGE_MANIFESTS).as_slice(), first_part.as_bytes(), b"/"].concat();
    let mut start = all.clone();
    while let Some(item) = database.scan(Family::Meta, &all, &start)?.next() {
        let (key, _) = item?;
        let [_, name, _] = fields(&key)?;
        let image = stored(ImageName::parse(name))?;
        if is_meant(&image)? {
            return Ok(true);
        }
        start = end_of_manifests(&image);
    }
    Ok(false)
}

/// Returns a key after those of all manifests of an image, and before those of the next image.
fn end_of_manifests(image: &ImageName) -> Vec<u8> {
    let mut key = image_manifest(image, "");
    key.pop();
    key.push(1);
    key
}

/// Returns blobs that the cluster may remove, by image. Looks at all blobs.
pub fn unused_blobs(
    database: &Database,
    now_ms: u64,
    limit: usize,
) -> Result<Vec<(ImageName, Vec<ContentDigest>)>, StorageError> {
    let mut unused: BTreeMap<ImageName, Vec<ContentDigest>> = BTreeMap::new();
    let mut left = limit;
    visit(database, IMAGE_BLOBS, |key, row: ImageBlobRow| {
        if left > 0 && stored_blob(&row)?.is_unused(now_ms) {
            let [_, digest, image] = fields(key)?;
            let digest = stored(ContentDigest::parse(digest))?;
            let image = stored(ImageName::parse(image))?;
            unused.entry(image).or_default().push(digest);
            left -= 1;
        }
        Ok(())
    })?;
    Ok(unused.into_iter().collect())
}

/// Returns the size of all blobs in the store. Images that share the object of a blob need its space only once. Looks at all blobs.
pub fn blob_bytes(database: &Database) -> Result<u64, StorageError> {
    let (mut total, mut digest, mut objects) = (0_u64, String::new(), BTreeSet::new());
    visit(database, IMAGE_BLOBS, |key, row: ImageBlobRow| {
        // Only rows of the same digest, which follow each other, can have the same object.
        let [_, next, _] = fields(key)?;
        if next != digest {
            next.clone_into(&mut digest);
            objects.clear();
        }
        if objects.insert(row.object) {
            total = total.saturating_add(row.bytes);
        }
        Ok(())
    })?;
    Ok(total)
}

/// Reads all rows of a kind, without filling the cache of the database.
fn visit<M: Message + Default>(
    database: &Database,
    kind: &str,
    mut visit: impl FnMut(&[u8], M) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let mut rows = database.rows(Family::Meta, &prefix(kind))?;
    while let Some((key, row)) = rows.item() {
        visit(key, decode(Family::Meta, row)?)?;
        rows.next();
    }
    let status = rows.status();
    status.inspect_err(|error| database.failures().note(error))?;
    Ok(())
}

/// Splits a key into the kind of its row, and what the row is about.
pub(super) fn fields<const N: usize>(key: &[u8]) -> Result<[&str; N], StorageError> {
    let fields = std::str::from_utf8(key).map(|key| key.split('\0').collect::<Vec<_>>());
    let fields = fields.ok().and_then(|fields| fields.try_into().ok());
    fields.ok_or_else(|| StorageError::Damaged("the key of a row about an image".to_owned()))
}

/// Returns the first text after this one.
fn next(text: &str) -> String {
    format!("{text}\0")
}

fn text_of(digest: Option<&ContentDigest>) -> String {
    digest.map(ContentDigest::to_string).unwrap_or_default()
}

pub(super) fn digest_of(bytes: &[u8]) -> Result<ContentDigest, StorageError> {
    ContentDigest::from_bytes(bytes).ok_or_else(|| StorageError::Damaged("a digest".to_owned()))
}

pub(super) fn object_of(bytes: &[u8]) -> Result<ObjectId, StorageError> {
    match bytes.try_into() {
        Ok(bytes) => Ok(ObjectId(bytes)),
        Err(_) => Err(StorageError::Damaged("the ID of an object".to_owned())),
    }
}
