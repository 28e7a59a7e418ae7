//! Shows a crate in the form that packages of all other formats have, so that one piece of code can answer for all of them.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Krate, Login, Mark, Package, PackageFile, PackageVersion, PublishedFile, Version,
};
use cratekeeper_wire::pb::state::VersionRow;

use super::database::Database;
use super::error::StorageError;
use super::queries::{crate_row, version_rows};
use super::values::{checksum_of, stored, unless_empty};

/// `position` is that of the newest event in `krate`.
pub fn crate_as_package(
    database: &Database,
    krate: &Krate,
    position: u64,
) -> Result<Option<Package>, StorageError> {
    let name = krate.name.canonical();
    let Some(row) = crate_row(database, name.as_str())? else {
        return Ok(None);
    };
    let mut versions = BTreeMap::new();
    for version in version_rows(database, &name)? {
        versions.insert(version.version.clone(), version_of(krate, &version)?);
    }
    Ok(Some(Package {
        created_at_ms: row.created_at_ms,
        ownership: krate.ownership.clone(),
        position,
        versions,
        ..Package::default()
    }))
}

fn version_of(krate: &Krate, row: &VersionRow) -> Result<PackageVersion, StorageError> {
    let version = stored(Version::parse(&row.version))?;
    let folded = krate.versions.get(&version.without_build());
    let name = format!("{}-{version}.crate", krate.name);
    let tarball = PublishedFile {
        file: PackageFile {
            name: name.clone(),
            checksum: checksum_of(row)?,
            bytes: row.tarball_bytes,
            hashes: None,
            object: None,
        },
        published_at_ms: row.published_at_ms,
        published_by: unless_empty(&row.published_by, Login::parse)?,
        sequence: row.sequence,
        build: String::new(),
        imported: None,
    };
    Ok(PackageVersion {
        files: BTreeMap::from([(name, tarball)]),
        mark: match (row.removed, row.yanked) {
            (true, _) => Mark::Removed,
            (false, true) => Mark::Yanked,
            (false, false) => Mark::Usable,
        },
        message: folded.and_then(|it| it.removal.clone()).unwrap_or_default(),
        ..PackageVersion::default()
    })
}
