//! Queries about public packages.

use std::sync::Arc;

use cratekeeper_domain::{PublicFile, PublicId, PublicPackage, StreamId, StreamState};
use cratekeeper_state::public_queries;

use crate::Cluster;
use crate::api::{ReadError, RecordedPublicPackage};

impl Cluster {
    /// Returns everything that is recorded about a package, which can be nothing. Reads a row for each file.
    pub fn public_package(&self, id: &PublicId) -> Result<RecordedPublicPackage, ReadError> {
        let folded = self.node.state().folded(&StreamId::Public(id.clone()))?;
        let package = match Arc::unwrap_or_clone(folded.state) {
            StreamState::Public(package) => package,
            _ => PublicPackage::default(),
        };
        let sequence = self.known_sequence(folded.sequence)?;
        Ok(RecordedPublicPackage { package, sequence })
    }

    /// Returns only the sequence of [`Cluster::public_package`], which shows quickly whether the package has changed.
    pub fn public_sequence(&self, id: &PublicId) -> Result<u64, ReadError> {
        self.known_sequence(public_queries::sequence(&self.node.state().live(), id)?)
    }

    /// Returns a file if a client has downloaded it. Reads one row.
    pub fn public_file(&self, id: &PublicId, name: &str) -> Result<Option<PublicFile>, ReadError> {
        self.found(public_queries::file(&self.node.state().live(), id, name)?)
    }

    /// Returns whether the upstream has removed a version. Reads one row.
    pub fn is_public_version_removed(
        &self,
        id: &PublicId,
        version: &str,
    ) -> Result<bool, ReadError> {
        let is_removed = public_queries::is_removed(&self.node.state().live(), id, version)?;
        Ok(self.found(is_removed.then_some(()))?.is_some())
    }

    /// Returns all packages about which something is recorded. Blocks for a moment if there are thousands.
    pub fn public_packages(&self) -> Result<Vec<PublicId>, ReadError> {
        self.must_have_caught_up()?;
        Ok(public_queries::packages(&self.node.state().live())?)
    }

    /// Returns the first of them whose names begin with that of `id`, in order. Looks at no others.
    pub fn public_packages_beginning(
        &self,
        id: &PublicId,
        limit: usize,
    ) -> Result<Vec<PublicId>, ReadError> {
        let live = self.node.state().live();
        Ok(public_queries::packages_beginning(&live, id, limit)?)
    }

    /// Returns a page of all recorded files. `after` is the last file of the previous page, with its package.
    pub fn public_files(
        &self,
        after: Option<(&PublicId, &str)>,
        limit: usize,
    ) -> Result<Vec<(PublicId, PublicFile)>, ReadError> {
        self.must_have_caught_up()?;
        Ok(public_queries::files(&self.node.state().live(), after, limit)?)
    }

    /// Fails for a package without events while this node may still lack them.
    fn known_sequence(&self, sequence: u64) -> Result<u64, ReadError> {
        Ok(self.found((0 < sequence).then_some(sequence))?.unwrap_or(0))
    }
}
