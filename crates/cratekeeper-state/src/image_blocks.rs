//! The rows of blocked manifests. A block has one for its manifest and one for each platform, so a pull needs a single lookup. They stay if the
//! manifest is removed.

use cratekeeper_domain::{ContentDigest, Event, ImageEvent, ImageName, ManifestBlock};
use cratekeeper_wire::pb::state::{ImageBlockRow, ImageManifestRow, ImageRetiredRow};

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, image_block, image_blocks, image_manifest, image_retired};
use super::history::event;
use super::image_queries::fields;
use super::image_rows::{existing, pushed, put};
use super::staged::StagedWrites;
use super::values::{decode, stored};

pub(super) fn add_block(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
    sequence: u64,
) -> Result<(), StorageError> {
    let retired: Option<ImageRetiredRow> =
        staged.get_message(Family::Meta, &image_retired(image, digest))?;
    let push_sequence = match retired {
        Some(retired) => retired.sequence,
        None => existing::<ImageManifestRow>(staged, &image_manifest(image, digest))?.sequence,
    };
    let row = ImageBlockRow { sequence, push_sequence };
    for key in keys(staged, image, row)? {
        put(staged, &key, &row);
    }
    Ok(())
}

pub(super) fn remove_block(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<(), StorageError> {
    let row = existing(staged, &image_block(digest, image, digest))?;
    for key in keys(staged, image, row)? {
        staged.delete(Family::Meta, &key);
    }
    Ok(())
}

fn keys(
    staged: &StagedWrites<'_>,
    image: &ImageName,
    row: ImageBlockRow,
) -> Result<Vec<Vec<u8>>, StorageError> {
    let push = ImageManifestRow { sequence: row.push_sequence, ..ImageManifestRow::default() };
    let manifest = pushed(staged, &push)?;
    let covered = manifest.manifests().iter().chain([&manifest.digest]);
    let keys = covered.map(|digest| image_block(digest, image, manifest.digest));
    Ok(keys.collect())
}

/// Returns the block of the manifest itself, or else that of an index that names it.
pub fn block(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<ManifestBlock>, StorageError> {
    let all = image_block(digest, image, "");
    let Some(first) = database.scan(Family::Meta, &all, &all)?.next() else {
        return Ok(None);
    };
    let own = database.get_message(Family::Meta, &image_block(digest, image, digest))?;
    let row = match own {
        Some(row) => row,
        None => decode(Family::Meta, &first?.1)?,
    };
    described(database, row).map(Some)
}

/// Returns a block of this content in the first visible image that has one.
pub fn blocked_copy(
    database: &Database,
    digest: &ContentDigest,
    is_visible: impl Fn(&ImageName) -> Result<bool, StorageError>,
) -> Result<Option<(ImageName, ManifestBlock)>, StorageError> {
    let all = image_blocks(digest);
    for item in database.scan(Family::Meta, &all, &all)? {
        let (key, row) = item?;
        let [_, _, name, _] = fields(&key)?;
        let image = stored(ImageName::parse(name))?;
        if is_visible(&image)? {
            let block = described(database, decode(Family::Meta, &row)?)?;
            return Ok(Some((image, block)));
        }
    }
    Ok(None)
}

fn described(database: &Database, row: ImageBlockRow) -> Result<ManifestBlock, StorageError> {
    let recorded = event(database, row.sequence)?;
    match recorded.event {
        Event::Image(ImageEvent::ManifestBlocked { digest, reason }) => Ok(ManifestBlock {
            digest,
            reason,
            blocked_at_ms: recorded.time_ms,
            blocked_by: recorded.actor.login,
            sequence: recorded.sequence,
            request: recorded.request,
        }),
        _ => Err(StorageError::Damaged(format!(
            "event {} is not the block of a manifest",
            row.sequence
        ))),
    }
}
