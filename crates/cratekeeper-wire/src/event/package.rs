//! Events of images and file packages ⇄ their payloads. Commands contain the same uploads and marks.

use bytes::Bytes;
use cratekeeper_domain::{
    Checksum, FileOrigin, Mark, OtherHashes, PackageEvent, PackageFile, ScheduledDeletion, Upload,
    VersionMark,
};
use prost::Message;

use crate::DecodeError;
use crate::event::image::{decode_object, encode_object};
use crate::pb::event as pb;
use crate::scalar::bytes;

pub(super) fn encode(event: &PackageEvent) -> Vec<u8> {
    match event {
        PackageEvent::PackageCreated => pb::PackageCreated {}.encode_to_vec(),
        PackageEvent::FilesPublished { upload } => encode_upload(upload).encode_to_vec(),
        PackageEvent::VersionMarked { version, mark, message } => {
            encode_marked(version, *mark, message).encode_to_vec()
        }
        PackageEvent::DistTagSet { tag, version } => {
            pb::DistTagSet { tag: tag.clone(), version: version.clone() }.encode_to_vec()
        }
        PackageEvent::VersionRetired { version, rule, restorable_until_ms } => pb::VersionRetired {
            version: version.clone(),
            rule: rule.clone(),
            restorable_until_ms: *restorable_until_ms,
        }
        .encode_to_vec(),
        PackageEvent::VersionRestored { version } => {
            let version = version.clone();
            pb::VersionRestored { version }.encode_to_vec()
        }
        PackageEvent::VersionExpired { version } => {
            let version = version.clone();
            pb::VersionExpired { version }.encode_to_vec()
        }
        PackageEvent::KeepSet { release, reason } => {
            let (release, reason) = (release.clone(), reason.clone());
            pb::KeepSet { release, reason }.encode_to_vec()
        }
        PackageEvent::DeletionScheduled { releases, deletion } => {
            let deletion = Some(encode_deletion(deletion));
            pb::DeletionScheduled { releases: releases.clone(), deletion }.encode_to_vec()
        }
        PackageEvent::DeletionCanceled { releases } => {
            pb::DeletionCanceled { releases: releases.clone() }.encode_to_vec()
        }
    }
}

pub(super) fn package_created(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    pb::PackageCreated::decode(payload)?;
    Ok(PackageEvent::PackageCreated)
}

pub(super) fn files_published(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let upload = Box::new(decode_upload(pb::FilesPublished::decode(payload)?)?);
    Ok(PackageEvent::FilesPublished { upload })
}

pub(super) fn version_marked(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let VersionMark { version, mark, message } =
        decode_marked(pb::VersionMarked::decode(payload)?)?;
    Ok(PackageEvent::VersionMarked { version, mark, message })
}

pub(super) fn dist_tag_set(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let pb::DistTagSet { tag, version } = pb::DistTagSet::decode(payload)?;
    Ok(PackageEvent::DistTagSet { tag, version })
}

pub(super) fn version_retired(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let retired = pb::VersionRetired::decode(payload)?;
    Ok(PackageEvent::VersionRetired {
        version: retired.version,
        rule: retired.rule,
        restorable_until_ms: retired.restorable_until_ms,
    })
}

pub(super) fn version_restored(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let version = pb::VersionRestored::decode(payload)?.version;
    Ok(PackageEvent::VersionRestored { version })
}

pub(super) fn version_expired(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let version = pb::VersionExpired::decode(payload)?.version;
    Ok(PackageEvent::VersionExpired { version })
}

pub(super) fn keep_set(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let pb::KeepSet { release, reason } = pb::KeepSet::decode(payload)?;
    Ok(PackageEvent::KeepSet { release, reason })
}

pub(super) fn deletion_scheduled(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let scheduled = pb::DeletionScheduled::decode(payload)?;
    let deletion = decode_deletion(scheduled.deletion.ok_or(DecodeError::Field("deletion"))?);
    Ok(PackageEvent::DeletionScheduled { releases: scheduled.releases, deletion })
}

pub(super) fn deletion_canceled(payload: &[u8]) -> Result<PackageEvent, DecodeError> {
    let releases = pb::DeletionCanceled::decode(payload)?.releases;
    Ok(PackageEvent::DeletionCanceled { releases })
}

pub fn encode_deletion(deletion: &ScheduledDeletion) -> pb::ScheduledDeletion {
    let ScheduledDeletion { rule, scheduled_on, delete_on } = deletion.clone();
    pb::ScheduledDeletion { rule, scheduled_on, delete_on }
}

pub fn decode_deletion(deletion: pb::ScheduledDeletion) -> ScheduledDeletion {
    let pb::ScheduledDeletion { rule, scheduled_on, delete_on } = deletion;
    ScheduledDeletion { rule, scheduled_on, delete_on }
}

pub(crate) fn encode_upload(upload: &Upload) -> pb::FilesPublished {
    let imported = upload.imported.iter().map(|(name, origin)| pb::FileOrigin {
        name: name.clone(),
        published_at_ms: origin.published_at_ms,
        published_by: origin.published_by.clone(),
        used_on_ms: origin.used_on_ms,
    });
    pb::FilesPublished {
        version: upload.version.clone(),
        files: upload.files.iter().map(encode_package_file).collect(),
        description: upload.description.clone(),
        facts: Bytes::copy_from_slice(&upload.facts),
        build: upload.build.clone(),
        imported: imported.collect(),
    }
}

pub(crate) fn decode_upload(upload: pb::FilesPublished) -> Result<Upload, DecodeError> {
    let files = upload.files.into_iter().map(decode_package_file);
    let imported = upload.imported.into_iter().map(|it| {
        let origin = FileOrigin {
            published_at_ms: it.published_at_ms,
            published_by: it.published_by,
            used_on_ms: it.used_on_ms,
        };
        (it.name, origin)
    });
    Ok(Upload {
        version: upload.version,
        files: files.collect::<Result<_, _>>()?,
        description: upload.description,
        facts: upload.facts.into(),
        build: upload.build,
        imported: imported.collect(),
    })
}

pub fn encode_package_file(file: &PackageFile) -> pb::PackageFile {
    let hashes = file.hashes.as_deref().map(|hashes| pb::OtherHashes {
        md5: Bytes::copy_from_slice(&hashes.md5),
        sha1: Bytes::copy_from_slice(&hashes.sha1),
        sha512: Bytes::copy_from_slice(&hashes.sha512),
    });
    pb::PackageFile {
        name: file.name.clone(),
        checksum: Bytes::copy_from_slice(&file.checksum.0),
        bytes: file.bytes,
        hashes,
        object: encode_object(file.object),
    }
}

pub fn decode_package_file(file: pb::PackageFile) -> Result<PackageFile, DecodeError> {
    let decode = |hashes: pb::OtherHashes| {
        Ok::<_, DecodeError>(Box::new(OtherHashes {
            md5: bytes(&hashes.md5, "md5")?,
            sha1: bytes(&hashes.sha1, "sha1")?,
            sha512: bytes(&hashes.sha512, "sha512")?,
        }))
    };
    Ok(PackageFile {
        name: file.name,
        checksum: Checksum(bytes(&file.checksum, "checksum")?),
        bytes: file.bytes,
        hashes: file.hashes.map(decode).transpose()?,
        object: decode_object(&file.object)?,
    })
}

pub(crate) fn encode_marked(version: &str, mark: Mark, message: &str) -> pb::VersionMarked {
    let mark = match mark {
        Mark::Usable => pb::VersionMark::Usable,
        Mark::Yanked => pb::VersionMark::Yanked,
        Mark::Removed => pb::VersionMark::Removed,
    };
    pb::VersionMarked {
        version: version.to_owned(),
        mark: mark.into(),
        message: message.to_owned(),
    }
}

pub(crate) fn decode_marked(marked: pb::VersionMarked) -> Result<VersionMark, DecodeError> {
    let mark = match pb::VersionMark::try_from(marked.mark) {
        Ok(pb::VersionMark::Usable) => Mark::Usable,
        Ok(pb::VersionMark::Yanked) => Mark::Yanked,
        Ok(pb::VersionMark::Removed) => Mark::Removed,
        Ok(pb::VersionMark::Unspecified) | Err(_) => return Err(DecodeError::Field("mark")),
    };
    Ok(VersionMark { version: marked.version, mark, message: marked.message })
}
