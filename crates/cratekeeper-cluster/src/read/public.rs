//! Queries about public packages.

use std::sync::Arc;

use cratekeeper_domain::{PublicFile, PublicId, StreamId, StreamState};
use cratekeeper_state::public_queries;

use super::ReadView;
use crate::api::{ReadError, RecordedPublicPackage};

impl ReadView<'_> {
    /// Returns everything that is recorded about a package, which can be nothing. Reads a row for each file.
    pub fn public_package(&self, id: &PublicId) -> Result<RecordedPublicPackage, ReadError> {
        let recorded = self.find(|state| {
            let folded = state.folded(&StreamId::Public(id.clone()))?;
            let sequence = folded.sequence;
            Ok(match Arc::unwrap_or_clone(folded.state) {
                StreamState::Public(package) if 0 < sequence => {
                    Some(RecordedPublicPackage { package, sequence })
                }
                _ => None,
            })
        })?;
        Ok(recorded.unwrap_or_default())
    }

    /// Returns only the sequence of [`ReadView::public_package`], which shows quickly whether the package has changed.
    pub fn public_sequence(&self, id: &PublicId) -> Result<u64, ReadError> {
        let sequence = self.find(|state| {
            let sequence = public_queries::sequence(&state.live(), id)?;
            Ok((0 < sequence).then_some(sequence))
        })?;
        Ok(sequence.unwrap_or(0))
    }

    /// Returns a file if a client has downloaded it. Reads one row.
    pub fn public_file(&self, id: &PublicId, name: &str) -> Result<Option<PublicFile>, ReadError> {
        self.find(|state| public_queries::file(&state.live(), id, name))
    }

    /// Returns whether the upstream has removed a version. Reads one row.
    pub fn is_public_version_removed(
        &self,
        id: &PublicId,
        version: &str,
    ) -> Result<bool, ReadError> {
        let removal = self.find(|state| {
            Ok(public_queries::is_removed(&state.live(), id, version)?.then_some(()))
        })?;
        Ok(removal.is_some())
    }

    /// Returns all packages about which something is recorded. Blocks for a moment if there are thousands.
    pub fn public_packages(&self) -> Result<Vec<PublicId>, ReadError> {
        Ok(public_queries::packages(&self.complete_state()?.live())?)
    }

    /// Returns the first of them whose names begin with that of `id`, in order. Looks at no others.
    pub fn public_packages_beginning(
        &self,
        id: &PublicId,
        limit: usize,
    ) -> Result<Vec<PublicId>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(public_queries::packages_beginning(&live, id, limit)?)
    }

    /// Returns a page of all recorded files. `after` is the last file of the previous page, with its package.
    pub fn public_files(
        &self,
        after: Option<(&PublicId, &str)>,
        limit: usize,
    ) -> Result<Vec<(PublicId, PublicFile)>, ReadError> {
        Ok(public_queries::files(&self.complete_state()?.live(), after, limit)?)
    }
}
