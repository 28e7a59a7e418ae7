//! Queries about SBOMs and reported findings. They include hidden packages.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_domain::{
    PackageId, ReleaseSboms, ReportedFindings, StreamId, StreamState, Visibility,
};
use cratekeeper_state::sbom_rows;

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Returns the lists of a version as it was published, or of the manifest with this digest.
    pub fn sboms(&self, package: &PackageId, release: &str) -> Result<ReleaseSboms, ReadError> {
        let live = self.complete_state()?.live();
        Ok(sbom_rows::of_release(&live, package, release)?)
    }

    /// Returns the releases of a package that have a list or a failure, including retired ones.
    pub fn package_sboms(
        &self,
        package: &PackageId,
    ) -> Result<BTreeMap<String, ReleaseSboms>, ReadError> {
        Ok(sbom_rows::of_package(&self.complete_state()?.live(), package)?)
    }

    /// Returns the same for all packages, as of one moment. Crates have their canonical name. Blocks for a while.
    pub fn all_sboms(&self) -> Result<Vec<(PackageId, String, ReleaseSboms)>, ReadError> {
        Ok(sbom_rows::all(&self.complete_state()?.live())?)
    }

    /// Returns the sequence of the last event that has changed any of these. 0 if there has never been a list or a failure. Read it before the lists.
    pub fn sboms_revision(&self) -> Result<u64, ReadError> {
        Ok(sbom_rows::revision(&self.complete_state()?.live())?)
    }

    /// Returns false while this node catches up.
    pub fn has_crates(&self) -> bool {
        let everything = Visibility::new(Arc::default(), None);
        self.crates(None, 1, &everything).is_ok_and(|names| !names.is_empty())
    }

    /// Returns what webhooks have reported. The first call reads all reports.
    pub fn reported_findings(&self) -> Result<Arc<ReportedFindings>, ReadError> {
        let folded = self.complete_state()?.folded(&StreamId::Findings)?;
        Ok(match &*folded.state {
            StreamState::Findings(reported) => reported.clone(),
            _ => Arc::default(),
        })
    }
}
