//! The rows that show who uses the space in the store. This file turns events into changes of releases, and `ledger.rs` adds them up.
//!
//! | key, with zero bytes between its parts | value |
//! |---|---|
//! | `usage-package`, stream of a package | `UsageRow` |
//! | `usage-mirror`, upstream, format | `UsageRow` |
//! | `usage-store`, and `usage-retired` | `UsageRow` |
//! | `usage-release`, stream, version or digest or name of a public file | `UsageReleaseRow` |
//! | `usage-blob`, image, digest | `UsageFile` |
//! | `usage-object`, where it is stored | `UsageCountRow` |
//! | `usage-share`, key of a `UsageRow`, where it is stored | `UsageCountRow`, without retired releases |
//! | `usage-tarball`, upstream, checksum of a mirrored crate | day of its first use |
//! | `usage-account`, login | `UsageAccountRow` |
//! | `usage-member`, team, login | nothing |
//! | `usage-groups`, team | its groups, with zero bytes between them |

mod ledger;
pub mod queries;
mod teams;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use bytes::Bytes;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, ImageEvent, ImageName, Mark, ObjectId, PackageEvent, PublicEvent,
    StoredArchive, StreamId, Upload, UpstreamCrateId, UpstreamEvent, UpstreamName, UseEvent,
    day_of,
};
use cratekeeper_wire::pb::state::{UsageFile, UsageReleaseRow, UsageRow};
use ledger::Ledger;
use prost::Message;

use super::backfill::BackfilledProjection;
use super::error::StorageError;
use super::families::{Family, META_USAGE, named};
use super::origin::Origin;
use super::staged::StagedWrites;

pub(super) const ROWS: BackfilledProjection =
    BackfilledProjection { name: "usage", cursor: META_USAGE, project };

const PACKAGES: &str = "usage-package";
const MIRRORS: &str = "usage-mirror";
const TARBALLS: &str = "usage-tarball";
const STORE: &[u8] = b"usage-store";
const RETIRED: &[u8] = b"usage-retired";

/// Name of a crate's tarball among the files of its version. The others are documentation.
const TARBALL: &str = "tarball";

/// Ignores what it has no row for. A wrong number must never stop a node.
fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let day = day_of(origin.time_ms);
    let ledger =
        |staged, holder, shares_objects| Ledger { staged, stream, holder, shares_objects, day };

    match (stream, event) {
        (StreamId::Crate(_), Event::Crate(event)) => {
            follow_crate(ledger(staged, package_key(stream), true), event)
        }
        (StreamId::Package(id), Event::Package(event)) => {
            follow_package(ledger(staged, package_key(stream), false), id.as_str(), event)
        }
        (StreamId::Image(image), Event::Image(event)) => {
            let holder = package_key(&image.id().stream());
            follow_image(ledger(staged, holder, true), image, event)
        }
        (StreamId::Public(id), Event::Public(event)) => {
            let mirror = format!("{}\0{}", id.upstream(), id.format().as_str());
            follow_public(ledger(staged, named(MIRRORS, &mirror), true), event)
        }
        (StreamId::Use(krate, _), Event::Use(UseEvent::VersionUsed { checksum, .. }))
        | (
            StreamId::Upstream(krate),
            Event::Upstream(UpstreamEvent::LicenseRead { checksum, .. }),
        ) => note_tarball(staged, krate, checksum, day),
        (_, Event::Ownership(event)) => {
            teams::follow_owners(staged, &package_key(stream), event, origin.login)
        }
        (StreamId::Account(login), Event::Account(event)) => {
            teams::follow_account(staged, login, event)
        }
        (_, Event::Access(event)) => {
            teams::follow_access(staged, event);
            Ok(())
        }
        _ => Ok(()),
    }
}

pub(super) fn blob_key(image: &ImageName, digest: impl std::fmt::Display) -> Vec<u8> {
    named("usage-blob", format_args!("{image}\0{digest}"))
}

fn package_key(stream: &StreamId) -> Vec<u8> {
    named(PACKAGES, stream)
}

fn create(ledger: Ledger<'_, '_>, id: &str) -> Result<(), StorageError> {
    let row = UsageRow { id: id.to_owned(), ..UsageRow::default() };
    ledger.staged.put(Family::Meta, &ledger.holder, row.encode_to_vec());
    Ok(())
}

fn follow_crate(ledger: Ledger<'_, '_>, event: &CrateEvent) -> Result<(), StorageError> {
    let remove_docs = |row: &mut UsageReleaseRow| row.files.retain(|file| file.name == TARBALL);
    match event {
        CrateEvent::CrateCreated { name } => create(ledger, name.as_str()),
        CrateEvent::VersionPublished { facts, checksum, tarball_bytes, .. } => {
            ledger.change(facts.version.without_build(), |row| {
                let name = TARBALL.to_owned();
                let file = stored_file(None, checksum, *tarball_bytes);
                row.files.push(UsageFile { name, ..file });
            })
        }
        CrateEvent::DocsStored { version, docs } => ledger.change(version.without_build(), |row| {
            let file_of = |it: &StoredArchive| stored_file(it.object, &it.checksum, it.bytes);
            remove_docs(row);
            row.files.push(file_of(&docs.pages));
            row.files.extend(docs.static_files.as_ref().map(file_of));
        }),
        CrateEvent::DocsRemoved { version } => ledger.change(version.without_build(), remove_docs),
        CrateEvent::VersionRemoved { version, .. } => ledger.remove(version.without_build()),
        CrateEvent::VersionYanked { .. } | CrateEvent::VersionUnyanked { .. } => Ok(()),
    }
}

fn follow_package(
    ledger: Ledger<'_, '_>,
    id: &str,
    event: &PackageEvent,
) -> Result<(), StorageError> {
    match event {
        PackageEvent::PackageCreated => create(ledger, id),
        PackageEvent::FilesPublished { upload } => {
            ledger.change(&upload.version, |row| add_upload(&mut row.files, upload))
        }
        PackageEvent::VersionRetired { version, .. } => {
            ledger.change(version, |row| row.retired = true)
        }
        PackageEvent::VersionRestored { version } => {
            ledger.change(version, |row| row.retired = false)
        }
        PackageEvent::VersionExpired { version }
        | PackageEvent::VersionMarked { version, mark: Mark::Removed, .. } => {
            ledger.remove(version)
        }
        PackageEvent::VersionMarked { .. }
        | PackageEvent::DistTagSet { .. }
        | PackageEvent::KeepSet { .. }
        | PackageEvent::DeletionScheduled { .. }
        | PackageEvent::DeletionCanceled { .. } => Ok(()),
    }
}

/// Replaces files and forgets builds like the fold of a package.
fn add_upload(files: &mut Vec<UsageFile>, upload: &Upload) {
    for file in &upload.files {
        files.retain(|known| known.name != file.name);
        files.push(UsageFile {
            name: file.name.clone(),
            build: upload.build.clone(),
            ..stored_file(file.object, &file.checksum, file.bytes)
        });
    }

    let mut newest = BTreeSet::new();
    for file in files.iter().rev() {
        if !file.build.is_empty() && newest.len() < SNAPSHOT_BUILDS_MAX {
            newest.insert(file.build.clone());
        }
    }
    files.retain(|file| file.build.is_empty() || newest.contains(&file.build));
}

/// A blob counts only through the manifests that name it. It stays in the same object as long as one does.
fn follow_image(
    ledger: Ledger<'_, '_>,
    image: &ImageName,
    event: &ImageEvent,
) -> Result<(), StorageError> {
    match event {
        ImageEvent::BlobAdded { digest, bytes, object } => {
            let row = object_file(*object, *bytes).encode_to_vec();
            ledger.staged.put(Family::Meta, &blob_key(image, digest), row);
            Ok(())
        }
        ImageEvent::BlobsRemoved { digests } => {
            for digest in digests {
                ledger.staged.delete(Family::Meta, &blob_key(image, digest));
            }
            Ok(())
        }
        ImageEvent::ManifestPushed { manifest } => {
            let mut files = vec![object_file(manifest.object, manifest.bytes)];
            for digest in manifest.blobs() {
                let key = blob_key(image, digest);
                files.extend(ledger.staged.get_message::<UsageFile>(Family::Meta, &key)?);
            }
            ledger.change(manifest.digest, |row| {
                (row.files, row.retired) = (files, false);
            })
        }
        ImageEvent::ManifestRetired { digest, .. } => {
            ledger.change(digest, |row| row.retired = true)
        }
        ImageEvent::ManifestRestored { digest, .. } => {
            ledger.change(digest, |row| row.retired = false)
        }
        ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest } => {
            ledger.remove(digest)
        }
        ImageEvent::TagSet { .. }
        | ImageEvent::TagRemoved { .. }
        | ImageEvent::ManifestBlocked { .. }
        | ImageEvent::ManifestUnblocked { .. } => Ok(()),
    }
}

fn follow_public(ledger: Ledger<'_, '_>, event: &PublicEvent) -> Result<(), StorageError> {
    match event {
        PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file } => {
            let copy = file.object.map(|object| object_file(object, file.bytes));
            ledger.change(&file.name, |row| row.files = Vec::from_iter(copy))
        }
        PublicEvent::PublicFileAccepted { file, .. } => ledger.remove(file),
        PublicEvent::PublicVersionRemoved { .. }
        | PublicEvent::PublicVersionRestored { .. }
        | PublicEvent::PublicVersionReported { .. } => Ok(()),
    }
}

fn note_tarball(
    staged: &mut StagedWrites<'_>,
    krate: &UpstreamCrateId,
    checksum: &Checksum,
    day: u32,
) -> Result<(), StorageError> {
    let key = tarball_key(krate.upstream(), checksum);
    if staged.get(Family::Meta, &key)?.is_none() {
        staged.put(Family::Meta, &key, day.to_be_bytes().to_vec());
    }
    Ok(())
}

fn tarball_key(upstream: &UpstreamName, checksum: &Checksum) -> Vec<u8> {
    let mut key = named(TARBALLS, format_args!("{upstream}\0"));
    key.extend_from_slice(&checksum.0);
    key
}

fn stored_file(object: Option<ObjectId>, checksum: &Checksum, bytes: u64) -> UsageFile {
    match object {
        Some(object) => object_file(object, bytes),
        None => UsageFile {
            stored_as: Bytes::copy_from_slice(&checksum.0),
            bytes,
            ..UsageFile::default()
        },
    }
}

fn object_file(object: ObjectId, bytes: u64) -> UsageFile {
    UsageFile { stored_as: Bytes::copy_from_slice(&object.0), bytes, ..UsageFile::default() }
}
