//! Queries about the space in the store. They ignore read permissions, and those for all packages block for a moment.

use cratekeeper_domain::{Checksum, PackageId, UpstreamName};
use cratekeeper_state::usage::queries;

use super::ReadView;
use crate::api::{MirrorUsage, MirroredTarball, PackageUsage, ReadError, StoreUsage};

impl ReadView<'_> {
    /// Returns false while this node still adds missing rows, which it does once after an upgrade. The other queries then describe the past.
    pub fn knows_usage(&self) -> Result<bool, ReadError> {
        Ok(queries::is_complete(&self.complete_state()?.live())?)
    }

    /// Returns `None` if there is no such package. This is a sum of its versions, so it is checked like a list.
    pub fn package_usage(&self, id: &PackageId) -> Result<Option<PackageUsage>, ReadError> {
        Ok(queries::package(&self.complete_state()?.live(), id)?)
    }

    pub fn usage_of_packages(&self) -> Result<Vec<PackageUsage>, ReadError> {
        Ok(queries::packages(&self.complete_state()?.live())?)
    }

    /// Mirrors of crates are not included.
    pub fn usage_of_mirrors(&self) -> Result<Vec<MirrorUsage>, ReadError> {
        Ok(queries::mirrors(&self.complete_state()?.live())?)
    }

    /// Returns them in the order of their upstreams.
    pub fn mirrored_tarballs(&self) -> Result<Vec<MirroredTarball>, ReadError> {
        Ok(queries::tarballs(&self.complete_state()?.live())?)
    }

    /// Returns whether `mirrored_tarballs` contains this one.
    pub fn has_mirrored_tarball(
        &self,
        upstream: &UpstreamName,
        checksum: &Checksum,
    ) -> Result<bool, ReadError> {
        Ok(queries::has_tarball(&self.complete_state()?.live(), upstream, checksum)?)
    }

    pub fn store_usage(&self) -> Result<StoreUsage, ReadError> {
        Ok(queries::store(&self.complete_state()?.live())?)
    }
}
