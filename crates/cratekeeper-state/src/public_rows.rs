//! The rows of public packages. They never lack events, because no release without these rows stores such an event.

use cratekeeper_domain::{PublicEvent, PublicFile, PublicId, PublicPackage};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::state::PublicFileRow;
use prost::Message;

use super::error::StorageError;
use super::families::{Family, public_file, public_removed, public_reported};
use super::staged::StagedWrites;
use super::values::decode;

pub(super) fn project_public(
    staged: &mut StagedWrites<'_>,
    id: &PublicId,
    event: &PublicEvent,
    time_ms: u64,
) -> Result<(), StorageError> {
    let name = match event {
        PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file } => &file.name,
        PublicEvent::PublicFileAccepted { file, .. } => file,
        PublicEvent::PublicVersionRemoved { version } => {
            staged.put(Family::Meta, &public_removed(id, version), Vec::new());
            return Ok(());
        }
        PublicEvent::PublicVersionRestored { version } => {
            staged.delete(Family::Meta, &public_removed(id, version));
            return Ok(());
        }
        PublicEvent::PublicVersionReported { version, advisories, .. } => {
            let lines = advisories.join("\n").into_bytes();
            staged.put(Family::Meta, &public_reported(id, version), lines);
            return Ok(());
        }
    };
    let key = public_file(id, name);
    let mut part = PublicPackage::default();
    if let Some(row) = staged.get(Family::Meta, &key)? {
        part.files.insert(name.clone(), public_file_of(&row)?);
    }
    part.fold(event, time_ms);
    if let Some(file) = part.files.get(name) {
        let row = PublicFileRow {
            file: file.fetched().to_wire(),
            first_used_ms: file.first_used_ms,
            changed_ms: file.changed_ms,
        };
        staged.put(Family::Meta, &key, row.encode_to_vec());
    }
    Ok(())
}

pub(super) fn public_file_of(bytes: &[u8]) -> Result<PublicFile, StorageError> {
    let row: PublicFileRow = decode(Family::Meta, bytes)?;
    let file = Wire::from_wire(row.file, "file")
        .map_err(|error| StorageError::Damaged(format!("a file of a public package: {error}")))?;
    Ok(PublicFile::new(file, row.first_used_ms, row.changed_ms))
}
