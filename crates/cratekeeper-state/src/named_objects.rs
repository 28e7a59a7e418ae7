//! Finds all objects that something names. The sweep deletes the others, so an incomplete list would lose files.

use std::collections::BTreeSet;

use cratekeeper_domain::ObjectId;
use cratekeeper_wire::pb::state::{
    Head, ImageBlobRow, ImageManifestRow, ImageRetiredRow, VersionRow,
};

use super::database::Database;
use super::error::StorageError;
use super::families::{
    Family, IMAGE_BLOBS, IMAGE_MANIFESTS, IMAGE_RETIRED, META_HEAD, META_PACKAGES, PACKAGE_FILES,
    PACKAGE_VERSIONS, PUBLIC_FILES, prefix,
};
use super::image_queries::object_of;
use super::moment::Moment;
use super::package_values::{corrupt, file_of, version_of};
use super::public_rows::public_file_of;
use super::queries::docs_of;
use super::sbom_rows;
use super::values::decode;

/// Returns them in order, as of one moment. `None` while the rows of packages lack events.
pub fn named_objects(database: &Database) -> Result<Option<Vec<ObjectId>>, StorageError> {
    let moment = Moment::now(database);
    let head: Option<Head> = moment.message(Family::Meta, META_HEAD)?;
    if moment.number(Family::Meta, META_PACKAGES)? < head.map_or(0, |head| head.sequence) {
        return Ok(None);
    }
    let mut objects = Vec::new();
    add_images(&moment, &mut objects)?;
    add_files(&moment, &mut objects)?;
    add_docs(&moment, &mut objects)?;
    add_public_files(&moment, &mut objects)?;
    sbom_rows::visit_all(&moment, |_, _, lists| {
        objects.extend(lists.lists().map(|(_, stored)| stored.list.object));
    })?;
    objects.sort_unstable();
    objects.dedup();
    Ok(Some(objects))
}

fn add_images(moment: &Moment<'_>, objects: &mut Vec<ObjectId>) -> Result<(), StorageError> {
    moment.visit_uncached(Family::Meta, &prefix(IMAGE_BLOBS), |_, row| {
        let blob: ImageBlobRow = decode(Family::Meta, row)?;
        objects.push(object_of(&blob.object)?);
        Ok(())
    })?;
    moment.visit_uncached(Family::Meta, &prefix(IMAGE_MANIFESTS), |_, row| {
        let manifest: ImageManifestRow = decode(Family::Meta, row)?;
        objects.push(object_of(&manifest.object)?);
        Ok(())
    })?;
    moment.visit_uncached(Family::Meta, &prefix(IMAGE_RETIRED), |_, row| {
        let retired: ImageRetiredRow = decode(Family::Meta, row)?;
        objects.push(object_of(&retired.object)?);
        Ok(())
    })
}

/// The files of a removed version keep their rows, because pages still list them. Those of a retired version also keep their objects.
fn add_files(moment: &Moment<'_>, objects: &mut Vec<ObjectId>) -> Result<(), StorageError> {
    let mut removed = BTreeSet::new();
    moment.visit_uncached(Family::Meta, &prefix(PACKAGE_VERSIONS), |key, row| {
        if version_of(&decode(Family::Meta, row)?)?.is_gone() {
            let [id, _, version] = fields(key)?;
            removed.insert((id.to_vec(), version.to_vec()));
        }
        Ok(())
    })?;
    moment.visit_uncached(Family::Meta, &prefix(PACKAGE_FILES), |key, row| {
        let [id, version, _] = fields(key)?;
        if !removed.contains(&(id.to_vec(), version.to_vec())) {
            objects.extend(file_of(decode(Family::Meta, row)?)?.file.object);
        }
        Ok(())
    })
}

fn add_docs(moment: &Moment<'_>, objects: &mut Vec<ObjectId>) -> Result<(), StorageError> {
    moment.visit_uncached(Family::Versions, b"", |_, row| {
        if let Some(docs) = docs_of(&decode::<VersionRow>(Family::Versions, row)?)? {
            objects.extend(docs.pages.object);
            objects.extend(docs.static_files.and_then(|archive| archive.object));
        }
        Ok(())
    })
}

/// The files of removed and refused versions stay, too, because an exception can allow them again.
fn add_public_files(moment: &Moment<'_>, objects: &mut Vec<ObjectId>) -> Result<(), StorageError> {
    moment.visit_uncached(Family::Meta, &prefix(PUBLIC_FILES), |_, row| {
        objects.extend(public_file_of(row)?.object);
        Ok(())
    })
}

fn fields(key: &[u8]) -> Result<[&[u8]; 3], StorageError> {
    let fields: Vec<&[u8]> = key.split(|byte| *byte == 0).collect();
    fields.try_into().map_err(|_| corrupt("a key"))
}
