//! Queries about the crates of this registry.

use cratekeeper_domain::{
    CanonicalName, CrateName, StoredDocs, StreamId, Version, VersionFacts, Visibility,
};
use cratekeeper_state::queries;

use super::ReadView;
use crate::api::{CrateSummary, ReadError, TarballEntry, VersionSummary};

impl ReadView<'_> {
    /// Returns the index file as it was at this time. Versions that were removed since are missing. Empty if there is no such crate. Reads all
    /// later events of the crate, so it blocks for a moment.
    pub fn past_index_file(&self, lower_name: &str, time_ms: u64) -> Result<Vec<u8>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(cratekeeper_state::past_index_file(&live, lower_name, time_ms)?)
    }

    pub fn has_crate(&self, name: &CanonicalName) -> Result<bool, ReadError> {
        Ok(self.crate_name(name)?.is_some())
    }

    /// Returns whether a crate has a version that was not removed.
    pub fn has_versions(&self, name: &CanonicalName) -> Result<bool, ReadError> {
        let has_versions = self.find(|state| {
            let live = state.live();
            queries::crate_name(&live, name)?
                .map(|_| queries::has_versions(&live, name))
                .transpose()
        })?;
        Ok(has_versions == Some(true))
    }

    /// Returns whether a version exists and was not removed.
    pub fn has_version(&self, name: &CanonicalName, version: &Version) -> Result<bool, ReadError> {
        let row = self.find(|state| queries::version_row(&state.live(), name, version))?;
        Ok(row.is_some_and(|row| !row.removed))
    }

    /// Returns the name of a crate as it was published.
    pub fn crate_name(&self, name: &CanonicalName) -> Result<Option<CrateName>, ReadError> {
        self.find(|state| queries::crate_name(&state.live(), name))
    }

    pub fn krate(&self, name: &CanonicalName) -> Result<Option<CrateSummary>, ReadError> {
        self.find(|state| {
            let folded = state.folded(&StreamId::Crate(name.clone()))?;
            queries::krate(&state.live(), name, &folded.state)
        })
    }

    /// Returns the versions of a crate in order of publication, also those that were removed. Empty if there is no such crate. For thousands of
    /// crates, this is faster than `krate`, which also reads their events.
    pub fn versions(&self, name: &CanonicalName) -> Result<Vec<VersionSummary>, ReadError> {
        Ok(queries::versions(&self.complete_state()?.live(), name)?)
    }

    /// Returns crates that the client can see, in order of canonical name.
    pub fn crates(
        &self,
        after: Option<&CanonicalName>,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Vec<CrateName>, ReadError> {
        let state = self.complete_state()?;
        let is_visible = |name: &CanonicalName| state.can_see(visibility, name);
        Ok(queries::crates(&state.live(), after, limit, is_visible)?)
    }

    /// Also returns removed versions. The summary shows that they are removed.
    pub fn version(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<(VersionSummary, VersionFacts)>, ReadError> {
        self.find(|state| queries::version(&state.live(), name, version))
    }

    /// What a download needs. `None` for a removed version.
    pub fn tarball(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<TarballEntry>, ReadError> {
        self.find(|state| state.tarball(name, version))
    }

    /// Returns the documentation of a version. `None` if there is none, or no such version.
    pub fn docs(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<StoredDocs>, ReadError> {
        self.find(|state| queries::docs(&state.live(), name, version))
    }
}
