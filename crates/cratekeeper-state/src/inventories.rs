//! Reads whole packages and images for retention, each as of one moment. A pass reads all of them, so nothing here fills the cache of the database.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{
    ContentDigest, ImageInventory, ImageName, Package, PackageId, PackagePart, StreamId,
    StreamState, Tag, TaggedManifest,
};
use cratekeeper_wire::pb::state::{Head, ImageManifestRow, ImageTagRow, UsageFile};

use super::database::Database;
use super::error::StorageError;
use super::families::{
    Family, IMAGE_RETIRED, META_HEAD, META_MARKS, META_PACKAGES, PACKAGE_RETIRED, image_manifest,
    image_retired, image_tag, prefix,
};
use super::image_queries::{fields, stored_tag, with_push};
use super::moment::Moment;
use super::package_queries::read_at;
use super::package_values::corrupt;
use super::retired_manifests::retired_of;
use super::usage::blob_key;
use super::values::{decode, stored};

/// Returns `None` while the rows of packages lack events, like the next two.
pub fn package_ids(database: &Database) -> Result<Option<Vec<PackageId>>, StorageError> {
    let moment = Moment::uncached(database);
    let head: Option<Head> = moment.message(Family::Meta, META_HEAD)?;
    let followed = moment.number(Family::Meta, META_PACKAGES)?;
    if followed.min(moment.number(Family::Meta, META_MARKS)?) < head.map_or(0, |head| head.sequence)
    {
        return Ok(None);
    }

    let mut ids = Vec::new();
    moment.visit(Family::Meta, &prefix("package"), |key, _| {
        let [id] = fields(key)?;
        ids.push(stored(PackageId::parse(id))?);
        Ok(())
    })?;
    Ok(Some(ids))
}

pub fn package(database: &Database, id: &PackageId) -> Result<Option<Package>, StorageError> {
    package_at(&Moment::uncached(database), id)
}

pub fn image(
    database: &Database,
    image: &ImageName,
) -> Result<Option<ImageInventory>, StorageError> {
    let moment = Moment::uncached(database);
    let Some(package) = package_at(&moment, &image.id())? else {
        return Ok(None);
    };
    let stream = StreamId::Image(image.clone()).to_string();
    let mut inventory = ImageInventory {
        package_position: package.position,
        image_position: moment.number(Family::Heads, stream.as_bytes())?,
        keeps: package.keeps,
        ..ImageInventory::default()
    };
    add_manifests(&moment, image, &mut inventory)?;
    add_tags(&moment, image, &mut inventory)?;
    add_blobs(&moment, image, &mut inventory)?;
    add_blocks(&moment, image, &mut inventory)?;
    Ok(Some(inventory))
}

/// Returns the packages of which release 0.5.0 has hidden something.
pub fn with_hidden(database: &Database) -> Result<BTreeSet<PackageId>, StorageError> {
    let (moment, mut ids) = (Moment::uncached(database), BTreeSet::new());
    for (rows, format) in [(PACKAGE_RETIRED, ""), (IMAGE_RETIRED, "image:")] {
        moment.visit(Family::Meta, &prefix(rows), |key, _| {
            let [name, _] = fields(key)?;
            ids.insert(stored(PackageId::parse(&format!("{format}{name}")))?);
            Ok(())
        })?;
    }
    Ok(ids)
}

/// A package that does not exist is empty.
fn package_at(moment: &Moment<'_>, id: &PackageId) -> Result<Option<Package>, StorageError> {
    let folded = read_at(moment, id, &[PackagePart::Everything])?;
    Ok(folded.map(|it| match Arc::unwrap_or_clone(it.state) {
        StreamState::Package(Some(package)) => Arc::unwrap_or_clone(package),
        _ => Package::default(),
    }))
}

fn add_manifests(
    moment: &Moment<'_>,
    image: &ImageName,
    inventory: &mut ImageInventory,
) -> Result<(), StorageError> {
    moment.visit(Family::Meta, &image_manifest(image, ""), |_, bytes| {
        let row: ImageManifestRow = decode(Family::Meta, bytes)?;
        let push = moment.get(Family::Events, &row.sequence.to_be_bytes())?;
        let known = TaggedManifest { stored: with_push(&row, push)?, tags: Vec::new() };
        inventory.manifests.insert(known.stored.manifest.digest, known);
        Ok(())
    })?;
    moment.visit(Family::Meta, &image_retired(image, ""), |_, bytes| {
        let retired = retired_of(moment, &decode(Family::Meta, bytes)?, false)?;
        inventory.retired.insert(retired.stored.manifest.digest, retired);
        Ok(())
    })
}

fn add_tags(
    moment: &Moment<'_>,
    image: &ImageName,
    inventory: &mut ImageInventory,
) -> Result<(), StorageError> {
    moment.visit(Family::Meta, &image_tag(image, ""), |key, bytes| {
        let row: ImageTagRow = decode(Family::Meta, bytes)?;
        if row.removed {
            return Ok(());
        }
        let ([name], known) = (fields(key)?, stored_tag(&row)?);
        let named = inventory.manifests.get_mut(&known.digest);
        let tags = &mut named.ok_or_else(|| corrupt("a tag without a manifest"))?.tags;
        tags.push((stored(Tag::parse(name))?, known));
        Ok(())
    })
}

/// The keys begin with the digest. Blocks are rare, so reading those of all images is cheaper than a search for each manifest.
fn add_blocks(
    moment: &Moment<'_>,
    image: &ImageName,
    inventory: &mut ImageInventory,
) -> Result<(), StorageError> {
    moment.visit(Family::Meta, &prefix("image-block"), |key, _| {
        let [digest, name, _] = fields(key)?;
        if name == image.as_str() {
            inventory.blocked.insert(stored(ContentDigest::parse(digest))?);
        }
        Ok(())
    })
}

/// Reads the rows of usage, in which the blobs of an image are next to each other. Sizes can be missing while these rows catch up.
fn add_blobs(
    moment: &Moment<'_>,
    image: &ImageName,
    inventory: &mut ImageInventory,
) -> Result<(), StorageError> {
    moment.visit(Family::Meta, &blob_key(image, ""), |key, bytes| {
        let [digest] = fields(key)?;
        let row: UsageFile = decode(Family::Meta, bytes)?;
        inventory.blob_bytes.insert(stored(ContentDigest::parse(digest))?, row.bytes);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::StagedWrites;
    use crate::families::image_block;

    #[test]
    fn an_inventory_has_only_the_blocks_of_its_image() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path()).unwrap();
        let [own, other] = ["shop/api", "shop/api-docs"].map(|it| ImageName::parse(it).unwrap());
        let [index, platform] = [1, 2].map(|it| ContentDigest::Sha256([it; 32]));
        let mut staged = StagedWrites::new(&database);
        staged.put(Family::Meta, &image_block(&platform, &own, index), Vec::new());
        staged.put(Family::Meta, &image_block(&index, &other, index), Vec::new());
        staged.write().unwrap();

        assert_eq!(image(&database, &own).unwrap().unwrap().blocked, BTreeSet::from([platform]));
    }
}
