//! The queries that also answer on a node that has not caught up. Each group has its reason. All others belong in `read/`.

use std::sync::Arc;

use cratekeeper_domain::{
    Access, Audit, CanonicalName, ContentDigest, CrateName, Ecosystem, Format, ImageName, Login,
    ManifestBlock, PackageId, PublicAdvisories, PublicId, Storage, StreamId, StreamState,
    UpstreamCrateId, UpstreamName, UpstreamVersion, Visibility,
};
use cratekeeper_state::{image_blocks, queries, usage};
use cratekeeper_wire::LogEntry;

use super::Cluster;
use crate::api::{MirroredTarball, ReadError, VersionSummary};

/// Rules for an item that another query finds. Such an item is served before the node has caught up, so these must answer, too.
impl Cluster {
    /// Returns teams, trusted pipelines and read permissions, as applied on this node. They are always in memory.
    pub fn access(&self) -> Arc<Access> {
        self.node.state().access()
    }

    /// Returns whether a client can see a crate. True if there is no such crate.
    pub fn can_see(
        &self,
        visibility: &Visibility,
        name: &CanonicalName,
    ) -> Result<bool, ReadError> {
        Ok(self.node.state().can_see(visibility, name)?)
    }

    /// Returns whether a client can see a package. True if there is no such package.
    pub fn can_see_package(
        &self,
        visibility: &Visibility,
        id: &PackageId,
    ) -> Result<bool, ReadError> {
        Ok(self.node.state().can_see_package(visibility, id)?)
    }

    /// Returns why clients cannot pull a manifest: its own block, or else that of an index that names it.
    pub fn image_block(
        &self,
        image: &ImageName,
        digest: &ContentDigest,
    ) -> Result<Option<ManifestBlock>, ReadError> {
        let live = self.node.state().live();
        Ok(image_blocks::block(&live, image, digest)?)
    }

    /// Returns the retention rules, their last run and the warnings about quotas, as applied on this node. They are always in memory.
    pub fn storage(&self) -> Arc<Storage> {
        self.node.state().storage()
    }

    /// Returns whether downloads by this account are not uses. Cheap enough for each download.
    pub fn ignores_downloads_by(&self, login: &Login) -> bool {
        self.storage().rules().ignore_downloads_by.contains(login)
    }

    /// Returns the named ecosystems and the dismissals, as applied on this node. They are always in memory.
    pub fn audit(&self) -> Arc<Audit> {
        self.node.state().audit()
    }

    /// Returns whether audits need the advisories of an ecosystem. The lock files in crates are lists that no event names.
    pub fn is_audited(&self, ecosystem: Ecosystem) -> bool {
        self.audit().ecosystems.contains(&ecosystem)
            || (ecosystem == Format::Crate.into() && self.read().has_crates())
    }
}

/// The memory of this node, which describes no other node.
impl Cluster {
    /// Returns a number that changes with each change of a package or namespace, or of who can see packages. Another node, or this one after a restart, has
    /// other numbers. Read it before you read the packages.
    pub fn package_writes(&self) -> u64 {
        self.node.state().package_writes()
    }

    /// Returns a number that changes with each event of a package, and sometimes without one. Reads no row. Call this before you read the package.
    pub fn public_writes(&self, id: &PublicId) -> u64 {
        self.node.state().writes(&StreamId::Public(id.clone()))
    }

    /// Returns the number of an entry in the version log, from 1. `None` if the log is in use, or does not have the entry yet, because the node
    /// reads it after the start.
    pub fn log_number(&self, entry: &LogEntry) -> Option<u64> {
        let log = self.node.state().version_log.try_lock()?;
        log.number_of(entry.sequence)
    }

    /// Adds OSV's advisories about crates to `ReadView::policy` and to the index files of this node, unless it has later ones.
    pub fn set_osv_advisories(&self, list: &PublicAdvisories) {
        self.node.state().set_osv_advisories(list);
    }
}

/// For the disk cache, which pins its crates at the start, before this node has reached any other.
impl Cluster {
    /// Visits all versions that are not removed, as far as this node knows them. Ignores read permissions, and blocks for a while.
    pub fn visit_versions(
        &self,
        visit: &mut dyn FnMut(&CrateName, &VersionSummary),
    ) -> Result<(), ReadError> {
        let state = self.node.state();
        let names = queries::crates(&state.live(), None, usize::MAX, |_| Ok(true))?;
        for name in &names {
            let versions = queries::versions(&state.live(), &name.canonical())?;
            versions.iter().filter(|it| !it.removed).for_each(|it| visit(name, it));
        }
        Ok(())
    }

    /// Visits the versions of an upstream whose license is recorded, as far as this node knows them. Reads all its crates, which takes seconds.
    pub fn visit_licensed_versions(
        &self,
        upstream: &UpstreamName,
        visit: &mut dyn FnMut(&UpstreamCrateId, &UpstreamVersion),
    ) -> Result<(), ReadError> {
        let state = self.node.state();
        let crates = queries::recorded_crates(&state.live())?;
        for id in crates.iter().filter(|id| id.upstream() == upstream) {
            let versions = state.upstream_crate(id)?.unwrap_or_default().versions;
            versions.values().filter(|it| it.license.is_some()).for_each(|it| visit(id, it));
        }
        Ok(())
    }

    /// Like `ReadView::mirrored_tarballs`, as far as this node knows them.
    pub fn known_mirrored_tarballs(&self) -> Result<Vec<MirroredTarball>, ReadError> {
        Ok(usage::queries::tarballs(&self.node.state().live())?)
    }

    pub fn has_imported_bundles(&self) -> Result<bool, ReadError> {
        let folded = self.node.state().folded(&StreamId::Policy)?;
        Ok(matches!(&*folded.state, StreamState::Policy(policy) if policy.has_imported_bundles()))
    }
}
