//! The rows of crates: one for the crate, one for each version, and each version's line in the index file. So a publish or a yank writes three
//! small rows, however many versions the crate has. `index_files.rs` joins the lines.

use cratekeeper_domain::{
    CanonicalName, CrateEvent, StoredDocs, Version, mark_index_line, render_index_line,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::state::{CrateRow, VersionRow};
use prost::Message;

use super::error::StorageError;
use super::families::{Family, numbered, version_key};
use super::origin::Origin;
use super::staged::StagedWrites;

/// The rows of one crate, while one event changes them.
pub(super) struct CrateRows<'a, 'db> {
    pub(super) staged: &'a mut StagedWrites<'db>,
    pub(super) name: &'a CanonicalName,
    pub(super) origin: &'a Origin<'a>,
}

impl CrateRows<'_, '_> {
    /// `leaf` is the hash of the event's record.
    pub(super) fn project(
        mut self,
        event: &CrateEvent,
        leaf: &[u8; 32],
    ) -> Result<(), StorageError> {
        let origin = self.origin;
        let mut krate = match (self.krate()?, event) {
            (Some(row), _) => row,
            (None, CrateEvent::CrateCreated { name }) => CrateRow {
                name: name.as_str().to_owned(),
                created_at_ms: origin.time_ms,
                ..CrateRow::default()
            },
            (None, _) => return Err(self.not_created()),
        };

        match event {
            CrateEvent::CrateCreated { .. } => {
                self.put_crate(krate);
                return Ok(());
            }
            // Documentation changes neither the crate nor its index file.
            CrateEvent::DocsStored { version, docs } => return self.set_docs(version, Some(docs)),
            CrateEvent::DocsRemoved { version } => return self.set_docs(version, None),

            CrateEvent::VersionPublished { facts, checksum, tarball_bytes, published_at_ms } => {
                let row = VersionRow {
                    version: facts.version.to_string(),
                    checksum: checksum.0.to_vec().into(),
                    tarball_bytes: *tarball_bytes,
                    yanked: false,
                    removed: false,
                    published_at_ms: published_at_ms.unwrap_or(origin.time_ms),
                    published_by: origin.login.to_owned(),
                    sequence: origin.sequence,
                    published_in: origin.session.to_owned(),
                    docs: None,
                };
                let line = render_index_line(facts, checksum, row.yanked, row.published_at_ms);
                self.staged.put(Family::Lines, &line_key(self.name, &row), line);
                self.put_version(&facts.version, &row);

                krate.lines += 1;
                // An imported crate is as old as its first version.
                krate.created_at_ms = krate.created_at_ms.min(row.published_at_ms);
            }
            CrateEvent::VersionYanked { version } => self.set_yanked(version, true)?,
            CrateEvent::VersionUnyanked { version } => self.set_yanked(version, false)?,
            CrateEvent::VersionRemoved { version, .. } => {
                self.remove(version)?;
                krate.lines = krate.lines.saturating_sub(1);
            }
        }

        // The index file has changed. These two make up its ETag, which is therefore the same on every node.
        krate.file_position = origin.position;
        krate.file_leaf = leaf.to_vec().into();
        self.put_crate(krate);
        Ok(())
    }

    /// Records only the time of the event. Owners have no rows, because they are folded when they are read.
    pub(super) fn touch(mut self) -> Result<(), StorageError> {
        let krate = self.krate()?.ok_or_else(|| self.not_created())?;
        self.put_crate(krate);
        Ok(())
    }

    /// In the index line, only the mark changes.
    fn set_yanked(&mut self, version: &Version, yanked: bool) -> Result<(), StorageError> {
        let row = VersionRow { yanked, ..self.version(version)? };
        self.put_version(version, &row);
        if row.removed {
            return Ok(());
        }

        let key = line_key(self.name, &row);
        let line = self
            .staged
            .get(Family::Lines, &key)?
            .and_then(|line| mark_index_line(&line, yanked))
            .ok_or_else(|| {
                StorageError::Damaged(format!("the index line of {} {version}", self.name))
            })?;
        self.staged.put(Family::Lines, &key, line);
        Ok(())
    }

    /// The row of the version stays, so that queries can show it as removed.
    fn remove(&mut self, version: &Version) -> Result<(), StorageError> {
        let row = VersionRow { removed: true, docs: None, ..self.version(version)? };
        self.staged.delete(Family::Lines, &line_key(self.name, &row));
        self.put_version(version, &row);
        Ok(())
    }

    fn set_docs(
        &mut self,
        version: &Version,
        docs: Option<&StoredDocs>,
    ) -> Result<(), StorageError> {
        let row = VersionRow { docs: docs.map(Wire::to_wire), ..self.version(version)? };
        self.put_version(version, &row);
        Ok(())
    }

    fn krate(&self) -> Result<Option<CrateRow>, StorageError> {
        self.staged.get_message(Family::Crates, self.name.as_str().as_bytes())
    }

    /// Every event in the stream of a crate changes the time in its row, except for those about documentation.
    fn put_crate(&mut self, mut row: CrateRow) {
        row.updated_at_ms = self.origin.time_ms;
        self.staged.put(Family::Crates, self.name.as_str().as_bytes(), row.encode_to_vec());
    }

    fn version(&self, version: &Version) -> Result<VersionRow, StorageError> {
        let name = self.name.as_str();
        self.staged
            .get_message(Family::Versions, &version_key(name, version))?
            .ok_or_else(|| StorageError::Damaged(format!("crate {name} has no version {version}")))
    }

    fn put_version(&mut self, version: &Version, row: &VersionRow) {
        let key = version_key(self.name.as_str(), version);
        self.staged.put(Family::Versions, &key, row.encode_to_vec());
    }

    fn not_created(&self) -> StorageError {
        StorageError::Damaged(format!(
            "the stream of crate {} does not start with its creation",
            self.name
        ))
    }
}

/// These keys sort the lines in the order of publication.
fn line_key(name: &CanonicalName, version: &VersionRow) -> Vec<u8> {
    numbered(name.as_str(), version.sequence)
}
