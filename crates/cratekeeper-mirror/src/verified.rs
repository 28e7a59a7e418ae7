//! Finds out which stored tarballs a mirror may deliver. The store also has the tarballs of private crates, and the index of an upstream can
//! name any checksum. So a mirror delivers only what was verified for that version. The recorded license shows that.

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, ReadError};

use super::fetches::{Fetches, MirroredTarball};

impl Fetches {
    /// Returns whether a tarball in the store may be delivered as this version. If nothing shows that, this verifies the copy.
    pub async fn is_verified(&self, tarball: &MirroredTarball) -> Result<bool, ReadError> {
        if self.was_verified(tarball) {
            return Ok(true);
        }
        let fetcher = &self.fetcher;
        let is_verified = has_license(&fetcher.cluster, tarball).await?
            || fetcher.read_stored_license(tarball).await;
        if is_verified {
            fetcher.verified.put(tarball.clone(), ());
        }
        Ok(is_verified)
    }

    /// Like [`Fetches::is_verified`], but uses only its cached results.
    pub fn was_verified(&self, tarball: &MirroredTarball) -> bool {
        self.fetcher.verified.peek(tarball).is_some()
    }

    /// Records that an administrator has brought this tarball from another registry.
    pub async fn has_imported(
        &self,
        tarball: &MirroredTarball,
        license: String,
    ) -> Result<(), ReadError> {
        let fetcher = &self.fetcher;
        if !has_license(&fetcher.cluster, tarball).await? {
            fetcher.record_license(tarball, license).await;
        }
        fetcher.verified.put(tarball.clone(), ());
        Ok(())
    }
}

/// Returns whether the license of this tarball is recorded. Only a mirror that has verified it records one.
pub async fn has_license(cluster: &Cluster, tarball: &MirroredTarball) -> Result<bool, ReadError> {
    let (cluster, tarball) = (cluster.clone(), tarball.clone());
    // The fold of a large crate takes a moment.
    spawn_blocking(move || {
        let recorded = cluster.read().upstream_crate(&tarball.krate)?.unwrap_or_default();
        let known = recorded.versions.get(&tarball.version);
        Ok(known.is_some_and(|known| {
            known.line.checksum == tarball.checksum && known.license.is_some()
        }))
    })
    .await?
}
