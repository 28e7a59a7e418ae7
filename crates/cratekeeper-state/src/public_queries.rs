//! Reads public packages from their rows. Nothing is cached: most packages have a few rows, and there are tens of thousands of packages.

use cratekeeper_domain::{PublicFile, PublicId, PublicPackage, StreamId};

use super::database::Database;
use super::error::StorageError;
use super::families::{
    Family, PUBLIC_FILES, numbered, prefix, public_file, public_removed, public_reported,
};
use super::folded::FoldedStream;
use super::moment::Moment;
use super::package_values::corrupt;
use super::public_rows::public_file_of;
use super::queries::streams;
use super::values::stored;

/// Returns the stream of a package, as of one moment.
pub(super) fn package(database: &Database, id: &PublicId) -> Result<FoldedStream, StorageError> {
    let moment = Moment::now(database);
    let stream = StreamId::Public(id.clone()).to_string();
    let position = moment.number(Family::Heads, stream.as_bytes())?;
    let mut package = PublicPackage::default();
    if position == 0 {
        return Ok(FoldedStream::of_public(package, 0, 0));
    }
    moment.visit(Family::Meta, &public_file(id, ""), |_, row| {
        let file = public_file_of(row)?;
        package.files.insert(file.name.clone(), file);
        Ok(())
    })?;
    moment.visit(Family::Meta, &public_removed(id, ""), |version, _| {
        package.removed.insert(text(version)?.to_owned());
        Ok(())
    })?;
    moment.visit(Family::Meta, &public_reported(id, ""), |version, row| {
        let ids = text(row)?.lines().map(str::to_owned).collect();
        package.reported.insert(text(version)?.to_owned(), ids);
        Ok(())
    })?;
    let sequence = moment.number(Family::Streams, &numbered(&stream, position))?;
    Ok(FoldedStream::of_public(package, position, sequence))
}

/// Returns the sequence of the newest event of a package, or 0.
pub fn sequence(database: &Database, id: &PublicId) -> Result<u64, StorageError> {
    Ok(FoldedStream::load(database, &StreamId::Public(id.clone()))?.sequence)
}

pub fn file(
    database: &Database,
    id: &PublicId,
    name: &str,
) -> Result<Option<PublicFile>, StorageError> {
    let row = database.get(Family::Meta, &public_file(id, name))?;
    row.as_deref().map(public_file_of).transpose()
}

pub fn is_removed(database: &Database, id: &PublicId, version: &str) -> Result<bool, StorageError> {
    Ok(database.get(Family::Meta, &public_removed(id, version))?.is_some())
}

/// Returns all packages that have an event.
pub fn packages(database: &Database) -> Result<Vec<PublicId>, StorageError> {
    let mut packages = Vec::new();
    for stream in streams(database, "public:", "public:")? {
        if let StreamId::Public(id) = stream? {
            packages.push(id);
        }
    }
    Ok(packages)
}

/// Returns the first of them whose names begin with that of `id`, in order.
pub fn packages_beginning(
    database: &Database,
    id: &PublicId,
    limit: usize,
) -> Result<Vec<PublicId>, StorageError> {
    let beginning = StreamId::Public(id.clone()).to_string();
    let mut packages = Vec::new();
    for stream in streams(database, &beginning, &beginning)?.take(limit) {
        if let StreamId::Public(found) = stream? {
            packages.push(found);
        }
    }
    Ok(packages)
}

/// Returns the files that follow `after`, in the order of their keys.
pub fn files(
    database: &Database,
    after: Option<(&PublicId, &str)>,
    limit: usize,
) -> Result<Vec<(PublicId, PublicFile)>, StorageError> {
    let all = prefix(PUBLIC_FILES);
    // No key is between another one and that key with a zero byte.
    let start =
        after.map_or_else(|| all.clone(), |(id, name)| [public_file(id, name), vec![0]].concat());
    let mut files = Vec::new();
    for item in database.scan(Family::Meta, &all, &start)?.take(limit) {
        let (key, row) = item?;
        let fields = text(&key[all.len()..])?.split_once('\0');
        let (id, _) = fields.ok_or_else(|| corrupt("a key"))?;
        files.push((stored(PublicId::parse_stored(id))?, public_file_of(&row)?));
    }
    Ok(files)
}

fn text(bytes: &[u8]) -> Result<&str, StorageError> {
    std::str::from_utf8(bytes).map_err(|_| corrupt("a text"))
}
