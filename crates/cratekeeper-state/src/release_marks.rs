//! The rows that only retention reads: its marks, and the uses that events show. Release 0.5.0 neither writes nor verifies them.
//!
//! `mark-deletion` ‖ 0 ‖ ID ‖ 0 ‖ version or digest → `event.v1.ScheduledDeletion` · `mark-use` ‖ 0 ‖ ID ‖ 0 ‖ version or digest → time at
//! which it last lost a tag or was restored · `mark-tag` ‖ 0 ‖ ID ‖ 0 ‖ tag → version or digest, because the other rows of tags can be ahead.

use cratekeeper_domain::{
    Event, ImageEvent, Mark, PackageEvent, PackageId, ReleaseMarks, StreamId, day_of,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::event as pb;
use prost::Message;

use super::backfill::BackfilledProjection;
use super::database::Database;
use super::error::StorageError;
use super::families::{Family, META_MARKS, named, prefix};
use super::moment::Moment;
use super::origin::Origin;
use super::staged::StagedWrites;
use super::values::{decode, number};

pub(super) const ROWS: BackfilledProjection =
    BackfilledProjection { name: "marks", cursor: META_MARKS, project };

const DELETIONS: &str = "mark-deletion";
const USES: &str = "mark-use";
const TAGS: &str = "mark-tag";

fn key(kind: &str, id: &PackageId, name: &str) -> Vec<u8> {
    named(kind, format_args!("{id}\0{name}"))
}

fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    match (stream, event) {
        (StreamId::Package(id), Event::Package(event)) => {
            Writer { staged, id, origin }.follow_package(event)
        }
        (StreamId::Image(image), Event::Image(event)) => {
            Writer { staged, id: &image.id(), origin }.follow_image(event)
        }
        _ => Ok(()),
    }
}

/// Changes the rows of one package.
struct Writer<'a, 'b> {
    staged: &'a mut StagedWrites<'b>,
    id: &'a PackageId,
    origin: &'a Origin<'a>,
}

impl Writer<'_, '_> {
    fn follow_package(&mut self, event: &PackageEvent) -> Result<(), StorageError> {
        match event {
            PackageEvent::DeletionScheduled { releases, deletion } => {
                for release in releases {
                    let row: pb::ScheduledDeletion = deletion.to_wire();
                    self.put(DELETIONS, release, row.encode_to_vec());
                }
            }
            PackageEvent::DeletionCanceled { releases } => {
                for release in releases {
                    self.delete(DELETIONS, release);
                }
            }
            PackageEvent::KeepSet { release, .. } => self.delete(DELETIONS, release),
            PackageEvent::DistTagSet { tag, version } => self.set_tag(tag, version.clone())?,
            PackageEvent::VersionRestored { version } => self.restore(version)?,
            PackageEvent::VersionExpired { version }
            | PackageEvent::VersionMarked { version, mark: Mark::Removed, .. } => {
                self.forget(version)
            }
            _ => {}
        }
        Ok(())
    }

    fn follow_image(&mut self, event: &ImageEvent) -> Result<(), StorageError> {
        match event {
            ImageEvent::TagSet { tag, digest } => {
                self.set_tag(tag.as_str(), Some(digest.to_string()))?
            }
            ImageEvent::TagRemoved { tag, .. } => self.set_tag(tag.as_str(), None)?,
            ImageEvent::ManifestRetired { tags, .. } => {
                for tag in tags {
                    self.delete(TAGS, tag.as_str());
                }
            }
            ImageEvent::ManifestRestored { digest, tags } => {
                for tag in tags {
                    self.put(TAGS, tag.as_str(), digest.to_string().into_bytes());
                }
                self.restore(&digest.to_string())?;
            }
            ImageEvent::ManifestExpired { digest } | ImageEvent::ManifestRemoved { digest } => {
                self.forget(&digest.to_string());
            }
            _ => {}
        }
        Ok(())
    }

    /// A rollback needs the release that has just lost the tag.
    fn set_tag(&mut self, tag: &str, release: Option<String>) -> Result<(), StorageError> {
        if let Some(previous) = self.get(TAGS, tag)? {
            self.note_use(&String::from_utf8_lossy(&previous));
        }
        match release {
            Some(release) => self.put(TAGS, tag, release.into_bytes()),
            None => self.delete(TAGS, tag),
        }
        Ok(())
    }

    /// The cluster marks a hidden release right before it brings it back. Only that restore is not a use.
    fn restore(&mut self, release: &str) -> Result<(), StorageError> {
        if !self.origin.login.is_empty() || self.get(DELETIONS, release)?.is_none() {
            self.note_use(release);
            self.delete(DELETIONS, release);
        }
        Ok(())
    }

    fn note_use(&mut self, release: &str) {
        self.put(USES, release, self.origin.time_ms.to_be_bytes().to_vec());
    }

    fn forget(&mut self, release: &str) {
        self.delete(DELETIONS, release);
        self.delete(USES, release);
    }

    fn get(&self, kind: &str, name: &str) -> Result<Option<Vec<u8>>, StorageError> {
        self.staged.get(Family::Meta, &key(kind, self.id, name))
    }

    fn put(&mut self, kind: &str, name: &str, value: Vec<u8>) {
        self.staged.put(Family::Meta, &key(kind, self.id, name), value);
    }

    fn delete(&mut self, kind: &str, name: &str) {
        self.staged.delete(Family::Meta, &key(kind, self.id, name));
    }
}

/// Returns `None` while the rows lack events.
pub fn read(database: &Database, id: &PackageId) -> Result<Option<ReleaseMarks>, StorageError> {
    if !ROWS.is_complete(database)? {
        return Ok(None);
    }

    let (moment, mut marks) = (Moment::uncached(database), ReleaseMarks::default());
    let text = |release: &[u8]| String::from_utf8_lossy(release).into_owned();
    moment.visit(Family::Meta, &key(DELETIONS, id, ""), |release, row| {
        let stored: pb::ScheduledDeletion = decode(Family::Meta, row)?;
        let deletion = Wire::from_wire(stored, "deletion")
            .map_err(|error| StorageError::Damaged(error.to_string()))?;
        marks.scheduled.insert(text(release), deletion);
        Ok(())
    })?;
    moment.visit(Family::Meta, &key(USES, id, ""), |release, row| {
        marks.touched_on.insert(text(release), day_of(number(Family::Meta, row)?));
        Ok(())
    })?;
    Ok(Some(marks))
}

/// Returns whether any release is marked.
pub fn has_any(database: &Database) -> Result<bool, StorageError> {
    let all = prefix(DELETIONS);
    let first = database.scan(Family::Meta, &all, &all)?.next();
    Ok(first.transpose()?.is_some())
}
