//! Queries about the space in the store. They ignore reading limits, and those for all packages block for a moment.

use cratekeeper_domain::{Checksum, PackageId, UpstreamName};
use cratekeeper_state::usage::queries;

use crate::Cluster;
use crate::api::{MirrorUsage, MirroredTarball, PackageUsage, ReadError, StoreUsage};

impl Cluster {
    /// Returns false while this node still adds missing rows, which it does once after an upgrade. The other queries then describe the past.
    pub fn knows_usage(&self) -> Result<bool, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::is_complete(&self.node.state().live())?)
    }

    /// Returns `None` if there is no such package.
    pub fn package_usage(&self, id: &PackageId) -> Result<Option<PackageUsage>, ReadError> {
        Ok(queries::package(&self.node.state().live(), id)?)
    }

    pub fn usage_of_packages(&self) -> Result<Vec<PackageUsage>, ReadError> {
        Ok(queries::packages(&self.node.state().live())?)
    }

    /// Mirrors of crates are not included.
    pub fn usage_of_mirrors(&self) -> Result<Vec<MirrorUsage>, ReadError> {
        Ok(queries::mirrors(&self.node.state().live())?)
    }

    /// Returns them in the order of their upstreams.
    pub fn mirrored_tarballs(&self) -> Result<Vec<MirroredTarball>, ReadError> {
        Ok(queries::tarballs(&self.node.state().live())?)
    }

    /// Returns whether `mirrored_tarballs` contains this one.
    pub fn has_mirrored_tarball(
        &self,
        upstream: &UpstreamName,
        checksum: &Checksum,
    ) -> Result<bool, ReadError> {
        Ok(queries::has_tarball(&self.node.state().live(), upstream, checksum)?)
    }

    pub fn store_usage(&self) -> Result<StoreUsage, ReadError> {
        Ok(queries::store(&self.node.state().live())?)
    }
}
