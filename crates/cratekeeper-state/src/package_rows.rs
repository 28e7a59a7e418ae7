//! The rows of file packages and of the owners of images: what a fold of their events results in, split so that readers get only what they need.
//! Release 0.3.0 and earlier ones do not have them.

use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    Event, Package, PackageEvent, PackageFile, PackageId, PackageVersion, StreamId, Upload,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::state::{
    KeepRow, PackageFileRow, PackageReleaseRow, PackageRow, SnapshotBuild,
};
use prost::Message;

use super::backfill::BackfilledProjection;
use super::error::{StorageError, missing_event};
use super::families::{
    Family, META_PACKAGES, package_file, package_file_name, package_keep, package_retired,
    package_row, package_version,
};
use super::origin::Origin;
use super::package_values::{package_of, row_of, set_mark, version_of};
use super::staged::StagedWrites;
use super::values::recorded;

pub(super) const ROWS: BackfilledProjection =
    BackfilledProjection { name: "packages", cursor: META_PACKAGES, project };

/// Ignores the same events as `StreamState::fold`.
fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let StreamId::Package(id) = stream else {
        return Ok(());
    };
    let key = package_row(id);
    let mut package = match staged.get_message::<PackageRow>(Family::Meta, &key)? {
        Some(row) => package_of(row)?,
        None if matches!(event, Event::Package(PackageEvent::PackageCreated)) => {
            Package { created_at_ms: origin.time_ms, ..Package::default() }
        }
        None => return Ok(()),
    };
    match event {
        Event::Ownership(change) => package.ownership.fold(change),
        Event::Package(
            PackageEvent::PackageCreated
            | PackageEvent::DeletionScheduled { .. }
            | PackageEvent::DeletionCanceled { .. },
        ) => {}
        Event::Package(PackageEvent::FilesPublished { upload }) => {
            publish(staged, id, &mut package, upload, origin)?;
        }
        Event::Package(
            change @ (PackageEvent::VersionMarked { version, .. }
            | PackageEvent::VersionRetired { version, .. }
            | PackageEvent::VersionRestored { version }
            | PackageEvent::VersionExpired { version }),
        ) => mark_version(staged, id, &mut package, version, change, origin.time_ms)?,
        Event::Package(PackageEvent::KeepSet { release, reason }) => {
            set_keep(staged, &package_keep(id, release), reason.as_deref(), origin);
        }
        Event::Package(PackageEvent::DistTagSet { tag, version }) => {
            package.set_tag(tag, version.as_deref());
        }
        _ => return Ok(()),
    }
    package.position = origin.position;
    let row = row_of(package, origin.sequence);
    staged.put(Family::Meta, &key, row.encode_to_vec());
    Ok(())
}

fn publish(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    package: &mut Package,
    upload: &Upload,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    package.be_as_old_as(upload);
    let version = &upload.version;
    let known = take_version(staged, id, package, version)?;
    let mut row = known.unwrap_or_else(|| {
        let mut new = PackageReleaseRow::default();
        set_mark(&mut new, &PackageVersion::default());
        new
    });
    for file in &upload.files {
        let published = file_row(file, upload, origin);
        let key = package_file(id, version, &file.name);
        staged.put(Family::Meta, &key, published.encode_to_vec());
        if id.format().facts().has_unique_file_names {
            let by_name = package_file_name(id, &file.name, version);
            staged.put(Family::Meta, &by_name, Vec::new());
        }
    }
    if upload.build.is_empty() {
        row.facts_bytes += upload.facts.len() as u64;
    } else {
        add_upload(&mut row.builds, &upload.build, origin.sequence);
    }
    if SNAPSHOT_BUILDS_MAX < row.builds.len() {
        forget_build(staged, id, version, &row.builds.remove(0))?;
    }
    put_version(staged, id, package, version, &row)
}

fn file_row(file: &PackageFile, upload: &Upload, origin: &Origin<'_>) -> PackageFileRow {
    let row = PackageFileRow {
        file: file.to_wire(),
        sequence: origin.sequence,
        build: upload.build.clone(),
        ..PackageFileRow::default()
    };
    match upload.imported.get(&file.name) {
        Some(old) => PackageFileRow {
            published_at_ms: old.published_at_ms,
            imported_at_ms: Some(origin.time_ms),
            old_publisher: old.published_by.clone(),
            used_on_ms: old.used_on_ms,
            ..row
        },
        None => PackageFileRow {
            published_at_ms: origin.time_ms,
            published_by: origin.login.to_owned(),
            ..row
        },
    }
}

/// Adds an upload to its build, which becomes the newest one.
fn add_upload(builds: &mut Vec<SnapshotBuild>, name: &str, sequence: u64) {
    let mut build = match builds.iter().position(|build| build.name == name) {
        Some(index) => builds.remove(index),
        None => SnapshotBuild { name: name.to_owned(), uploads: Vec::new() },
    };
    build.uploads.push(sequence);
    builds.push(build);
}

/// Finds the files in the events. A scan of the rows would have to skip those of all builds that were forgotten before.
fn forget_build(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    version: &str,
    build: &SnapshotBuild,
) -> Result<(), StorageError> {
    for sequence in &build.uploads {
        let record = staged
            .get(Family::Events, &sequence.to_be_bytes())?
            .ok_or_else(|| missing_event(*sequence))?;
        let Event::Package(PackageEvent::FilesPublished { upload }) = recorded(&record)?.event
        else {
            let what = format!("event {sequence} published no files");
            return Err(StorageError::Damaged(what));
        };
        for file in &upload.files {
            let key = package_file(id, version, &file.name);
            let row: Option<PackageFileRow> = staged.get_message(Family::Meta, &key)?;
            if row.is_some_and(|row| row.build == build.name) {
                delete_file(staged, id, version, &file.name);
            }
        }
    }
    Ok(())
}

fn mark_version(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    package: &mut Package,
    version: &str,
    event: &PackageEvent,
    time_ms: u64,
) -> Result<(), StorageError> {
    let Some(mut row) = take_version(staged, id, package, version)? else {
        return Ok(());
    };
    let mut known = version_of(&row)?;
    if known.loses_files(event) {
        let files = package_file(id, version, "");
        for key in staged.rows(Family::Meta, &files)?.into_keys() {
            let name = String::from_utf8_lossy(&key[files.len()..]);
            delete_file(staged, id, version, &name);
        }
        row.builds.clear();
    }

    known.fold_mark(event, time_ms);
    if known.retirement.is_some() {
        staged.put(Family::Meta, &package_retired(id, version), Vec::new());
    } else if row.retirement.is_some() {
        staged.delete(Family::Meta, &package_retired(id, version));
    }
    set_mark(&mut row, &known);
    put_version(staged, id, package, version, &row)
}

fn set_keep(staged: &mut StagedWrites<'_>, key: &[u8], reason: Option<&str>, origin: &Origin<'_>) {
    let Some(reason) = reason else {
        return staged.delete(Family::Meta, key);
    };
    let row = KeepRow {
        reason: reason.to_owned(),
        kept_at_ms: origin.time_ms,
        kept_by: origin.login.to_owned(),
    };
    staged.put(Family::Meta, key, row.encode_to_vec());
}

fn delete_file(staged: &mut StagedWrites<'_>, id: &PackageId, version: &str, name: &str) {
    staged.delete(Family::Meta, &package_file(id, version, name));
    if id.format().facts().has_unique_file_names {
        staged.delete(Family::Meta, &package_file_name(id, name, version));
    }
}

/// Returns the row of a version, and leaves it out of the totals of the package until `put_version`.
fn take_version(
    staged: &StagedWrites<'_>,
    id: &PackageId,
    package: &mut Package,
    version: &str,
) -> Result<Option<PackageReleaseRow>, StorageError> {
    let row = staged.get_message(Family::Meta, &package_version(id, version))?;
    let known: Option<PackageVersion> = row.as_ref().map(version_of).transpose()?;
    if let Some(known) = known {
        package.omitted.subtract(&known);
    }
    Ok(row)
}

fn put_version(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    package: &mut Package,
    version: &str,
    row: &PackageReleaseRow,
) -> Result<(), StorageError> {
    package.omitted.add(&version_of(row)?);
    let key = package_version(id, version);
    staged.put(Family::Meta, &key, row.encode_to_vec());
    Ok(())
}
