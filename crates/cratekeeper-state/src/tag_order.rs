//! The tags of an image in the order in which they were set. Each row names the neighbors of a tag, so that a removal reads three rows,
//! however many tags there are.

use cratekeeper_domain::{ImageName, Tag};
use cratekeeper_wire::pb::state::{ImageTagOrderRow, ImageTagRow};
use prost::Message;

use super::error::StorageError;
use super::families::{Family, image_tag, image_tag_order};
use super::staged::StagedWrites;

/// The row without a tag is a neighbor of the oldest and of the newest tag.
const NO_TAG: &str = "";

/// Maximum number of older tags that a restored one passes on the way to its place. Apply waits for that.
const STEPS_MAX: usize = 500;

/// Returns the tag that was set last, if the image has any.
pub(super) fn newest_tag(
    staged: &StagedWrites<'_>,
    image: &ImageName,
) -> Result<Option<String>, StorageError> {
    let newest = neighbors(staged, image, NO_TAG)?.older;
    Ok((newest != NO_TAG).then_some(newest))
}

/// Adds a tag, which must not be there, as the newest one.
pub(super) fn add_tag(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
) -> Result<(), StorageError> {
    let newest = neighbors(staged, image, NO_TAG)?.older;
    connect(staged, image, &newest, tag.as_str())?;
    connect(staged, image, tag.as_str(), NO_TAG)
}

/// Adds a tag that was set long ago, after the older ones.
pub(super) fn insert_tag(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
    set_at_ms: u64,
) -> Result<(), StorageError> {
    let mut older = NO_TAG.to_owned();
    let mut newer = neighbors(staged, image, NO_TAG)?.newer;
    for _ in 0..STEPS_MAX {
        let next: Option<ImageTagRow> =
            staged.get_message(Family::Meta, &image_tag(image, &newer))?;
        if next.is_none_or(|it| set_at_ms < it.set_at_ms) {
            break;
        }
        let following = neighbors(staged, image, &newer)?.newer;
        older = std::mem::replace(&mut newer, following);
    }
    connect(staged, image, &older, tag.as_str())?;
    connect(staged, image, tag.as_str(), &newer)
}

/// Removes a tag, which must be there.
pub(super) fn take_tag(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    tag: &Tag,
) -> Result<(), StorageError> {
    let key = image_tag_order(image, tag);
    let row: Option<ImageTagOrderRow> = staged.get_message(Family::Meta, &key)?;
    let row = row.ok_or_else(|| {
        StorageError::Damaged(format!("the tag {tag} of the image {image} has no place"))
    })?;
    staged.delete(Family::Meta, &key);
    connect(staged, image, &row.older, &row.newer)
}

/// Makes two tags neighbors.
fn connect(
    staged: &mut StagedWrites<'_>,
    image: &ImageName,
    older: &str,
    newer: &str,
) -> Result<(), StorageError> {
    // One after the other, because both can be the row without a tag.
    let row = ImageTagOrderRow { newer: newer.to_owned(), ..neighbors(staged, image, older)? };
    put(staged, image, older, &row);
    let row = ImageTagOrderRow { older: older.to_owned(), ..neighbors(staged, image, newer)? };
    put(staged, image, newer, &row);
    Ok(())
}

fn neighbors(
    staged: &StagedWrites<'_>,
    image: &ImageName,
    tag: &str,
) -> Result<ImageTagOrderRow, StorageError> {
    let row = staged.get_message(Family::Meta, &image_tag_order(image, tag))?;
    Ok(row.unwrap_or_default())
}

fn put(staged: &mut StagedWrites<'_>, image: &ImageName, tag: &str, row: &ImageTagOrderRow) {
    let key = image_tag_order(image, tag);
    staged.put(Family::Meta, &key, row.encode_to_vec());
}
