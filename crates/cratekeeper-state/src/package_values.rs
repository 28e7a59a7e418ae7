//! Converts between the rows of file packages and what they mean.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    FileOrigin, Import, Keep, Login, Mark, Owner, Ownership, Package, PackageFile, PackageVersion,
    PublishedFile, Retirement, VersionTotals,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::event::VersionMark;
use cratekeeper_wire::pb::state::{
    DistTag, KeepRow, PackageFileRow, PackageReleaseRow, PackageRow, RetirementRow,
};

use super::error::StorageError;
use super::values::{stored, unless_empty};

/// Returns the package with all of its versions omitted.
pub(super) fn package_of(row: PackageRow) -> Result<Package, StorageError> {
    let owners = row.owners.iter().map(|owner| Owner::parse(owner));
    let tags = row.tags.into_iter();
    Ok(Package {
        created_at_ms: row.created_at_ms,
        ownership: Ownership {
            owners: stored(owners.collect())?,
            only_jobs_publish: row.only_jobs_publish,
        },
        position: row.position,
        versions: BTreeMap::new(),
        omitted: VersionTotals {
            versions: size(row.versions)?,
            available: size(row.available_versions)?,
            facts_bytes: size(row.facts_bytes)?,
        },
        dist_tags: tags.map(|tag| (tag.name, tag.version)).collect(),
        keeps: BTreeMap::new(),
    })
}

/// `sequence` is that of the newest event of the package.
pub(super) fn row_of(package: Package, sequence: u64) -> PackageRow {
    let totals = package.totals();
    let owners = package.ownership.owners.iter();
    let tags = package.dist_tags.into_iter();
    PackageRow {
        created_at_ms: package.created_at_ms,
        position: package.position,
        sequence,
        owners: owners.map(ToString::to_string).collect(),
        only_jobs_publish: package.ownership.only_jobs_publish,
        tags: tags.map(|(name, version)| DistTag { name, version }).collect(),
        versions: totals.versions as u64,
        available_versions: totals.available as u64,
        facts_bytes: totals.facts_bytes as u64,
    }
}

/// Returns the version without its files.
pub(super) fn version_of(row: &PackageReleaseRow) -> Result<PackageVersion, StorageError> {
    let boxed = |row: &RetirementRow| retirement_of(row).map(Box::new);
    Ok(PackageVersion {
        files: BTreeMap::new(),
        mark: mark_of(row.mark)?,
        message: row.message.clone(),
        facts_bytes: size(row.facts_bytes)?,
        retirement: row.retirement.as_ref().map(boxed).transpose()?,
        expired: row.expired.as_ref().map(boxed).transpose()?,
        restored_at_ms: row.restored_at_ms,
    })
}

/// Copies everything that marks and retention change.
pub(super) fn set_mark(row: &mut PackageReleaseRow, version: &PackageVersion) {
    row.set_mark(stored_mark(version.mark));
    row.message.clone_from(&version.message);
    row.retirement = version.retirement.as_deref().map(retirement_row);
    row.expired = version.expired.as_deref().map(retirement_row);
    row.restored_at_ms = version.restored_at_ms;
}

fn mark_of(mark: i32) -> Result<Mark, StorageError> {
    match VersionMark::try_from(mark) {
        Ok(VersionMark::Usable) => Ok(Mark::Usable),
        Ok(VersionMark::Yanked) => Ok(Mark::Yanked),
        Ok(VersionMark::Removed) => Ok(Mark::Removed),
        Ok(VersionMark::Unspecified) | Err(_) => Err(corrupt("the mark of a version")),
    }
}

fn stored_mark(mark: Mark) -> VersionMark {
    match mark {
        Mark::Usable => VersionMark::Usable,
        Mark::Yanked => VersionMark::Yanked,
        Mark::Removed => VersionMark::Removed,
    }
}

pub(super) fn retirement_of(row: &RetirementRow) -> Result<Retirement, StorageError> {
    Ok(Retirement {
        rule: row.rule.clone(),
        retired_at_ms: row.retired_at_ms,
        restorable_until_ms: row.restorable_until_ms,
        mark: mark_of(row.mark)?,
        message: row.message.clone(),
    })
}

pub(super) fn retirement_row(retirement: &Retirement) -> RetirementRow {
    RetirementRow {
        rule: retirement.rule.clone(),
        retired_at_ms: retirement.retired_at_ms,
        restorable_until_ms: retirement.restorable_until_ms,
        mark: stored_mark(retirement.mark).into(),
        message: retirement.message.clone(),
    }
}

pub(super) fn keep_of(row: KeepRow) -> Result<Keep, StorageError> {
    Ok(Keep {
        kept_by: unless_empty(&row.kept_by, Login::parse)?,
        reason: row.reason,
        kept_at_ms: row.kept_at_ms,
    })
}

pub(super) fn file_of(row: PackageFileRow) -> Result<PublishedFile, StorageError> {
    let file = PackageFile::from_wire(row.file, "file").ok();
    let imported = row.imported_at_ms.map(|imported_at_ms| Import {
        imported_at_ms,
        origin: FileOrigin {
            published_at_ms: row.published_at_ms,
            published_by: row.old_publisher,
            used_on_ms: row.used_on_ms,
        },
    });
    Ok(PublishedFile {
        file: file.ok_or_else(|| corrupt("a file"))?,
        published_at_ms: row.published_at_ms,
        published_by: unless_empty(&row.published_by, Login::parse)?,
        sequence: row.sequence,
        build: row.build,
        imported: imported.map(Box::new),
    })
}

fn size(number: u64) -> Result<usize, StorageError> {
    usize::try_from(number).map_err(|_| corrupt("a size"))
}

pub(super) fn corrupt(what: &str) -> StorageError {
    StorageError::Damaged(format!("{what} in the rows of a package"))
}
