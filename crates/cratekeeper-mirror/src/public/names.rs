//! Caches which names are public. For a Go module, the check reads the database for each part of its path.

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::PackageId;

use super::owner::is_public;

/// Changes with everything that decides who owns a name.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Revision {
    package_writes: u64,
    policy_sequence: u64,
}

pub struct PublicNames(SizedCache<PackageId, (Revision, bool)>);

impl Default for PublicNames {
    fn default() -> PublicNames {
        PublicNames(SizedCache::new(memory::PUBLIC_NAMES))
    }
}

impl PublicNames {
    /// Like [`is_public`]. The result includes all changes that this node has applied.
    pub fn is_public(&self, cluster: &Cluster, id: &PackageId) -> Result<bool, ReadError> {
        // This comes first, so that a change during the lookup invalidates its result.
        let revision = Revision {
            package_writes: cluster.package_writes(),
            policy_sequence: cluster.read().policy_sequence()?,
        };
        let kept = self.0.get(id);
        if let Some((_, public)) = kept.filter(|(then, _)| *then == revision) {
            return Ok(public);
        }
        let (public, bytes) = (is_public(cluster, id)?, id.as_str().len());
        self.0.insert(id.clone(), (revision, public), bytes);
        Ok(public)
    }
}
