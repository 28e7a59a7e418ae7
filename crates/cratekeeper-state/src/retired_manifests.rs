//! Queries for manifests that a retention rule has removed, and for the decisions about them.

use cratekeeper_domain::limits::TAGS_PER_REMOVAL_MAX;
use cratekeeper_domain::{
    ContentDigest, ImageName, ImageNeeds, ImageView, RetiredManifest, Tag, TaggedManifest,
};
use cratekeeper_wire::pb::state::{ImageManifestRow, ImageRetiredRow};

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, image_expired, image_retired};
use super::image_queries::{digest_of, manifest, manifest_row, tag, tags_of, with_push};
use super::moment::Moment;
use super::package_values::{corrupt, retirement_of};
use super::values::{decode, stored};

/// Also returns one that has expired.
pub fn find(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
) -> Result<Option<RetiredManifest>, StorageError> {
    let moment = Moment::now(database);
    if let Some(row) = moment.message(Family::Meta, &image_retired(image, digest))? {
        return retired_of(&moment, &row, false).map(Some);
    }
    let expired = moment.message(Family::Meta, &image_expired(image, digest))?;
    expired.map(|row| retired_of(&moment, &row, true)).transpose()
}

/// Returns those that can be restored in order of digest, after `after`.
pub fn list(
    database: &Database,
    image: &ImageName,
    after: Option<&ContentDigest>,
    limit: usize,
) -> Result<Vec<RetiredManifest>, StorageError> {
    let all = image_retired(image, "");
    let start = after.map_or_else(|| all.clone(), |it| image_retired(image, format!("{it}\0")));
    let rows = database.scan(Family::Meta, &all, &start)?.take(limit);
    // After the scan has begun, so that it has the events of all these rows.
    let moment = Moment::now(database);
    let retired = rows.map(|item| retired_of(&moment, &decode(Family::Meta, &item?.1)?, false));
    retired.collect()
}

pub(super) fn retired_of(
    moment: &Moment<'_>,
    row: &ImageRetiredRow,
    is_expired: bool,
) -> Result<RetiredManifest, StorageError> {
    let pushed = ImageManifestRow { sequence: row.sequence, ..ImageManifestRow::default() };
    let retirement = row.retirement.as_ref().ok_or_else(|| corrupt("a retirement"))?;
    let missing = row.missing.iter().map(|it| digest_of(it));
    Ok(RetiredManifest {
        stored: with_push(&pushed, moment.get(Family::Events, &row.sequence.to_be_bytes())?)?,
        tags: stored(row.tags.iter().map(|it| Tag::parse(it)).collect())?,
        retirement: retirement_of(retirement)?,
        missing: missing.collect::<Result<_, _>>()?,
        is_expired,
    })
}

/// Adds what a decision must know about manifests that are retired, or that it may retire.
pub(super) fn add_releases(
    database: &Database,
    image: &ImageName,
    needs: &ImageNeeds<'_>,
    view: &mut ImageView,
) -> Result<(), StorageError> {
    for digest in &needs.releases {
        if needs.only_existence
            && let Some(row) = manifest_row(database, image, digest)?
        {
            view.manifests.insert(*digest, row.indexes);
            continue;
        }
        let Some(known) = manifest(database, image, digest)? else {
            add_retired(database, image, digest, view)?;
            continue;
        };
        let mut tags = Vec::new();
        for name in tags_of(database, image, digest, TAGS_PER_REMOVAL_MAX + 1)? {
            tags.extend(tag(database, image, &name)?.map(|it| (name, it)));
        }
        view.releases.insert(*digest, TaggedManifest { stored: known, tags });
    }

    let tagged = needs.retired_with.and_then(|it| view.tags.get(it));
    match needs.retired.copied().or(tagged.map(|it| it.digest)) {
        Some(digest) => add_retired(database, image, &digest, view),
        None => Ok(()),
    }
}

fn add_retired(
    database: &Database,
    image: &ImageName,
    digest: &ContentDigest,
    view: &mut ImageView,
) -> Result<(), StorageError> {
    let Some(retired) = find(database, image, digest)? else {
        return Ok(());
    };
    for name in &retired.tags {
        let known = tag(database, image, name)?;
        view.tags.extend(known.map(|it| (name.clone(), it)));
    }
    for part in retired.stored.manifest.manifests() {
        let row = manifest_row(database, image, part)?;
        view.manifests.extend(row.map(|it| (*part, it.indexes)));
    }
    view.retired.insert(*digest, retired);
    Ok(())
}
