//! Queries about mirrored crates, and the policy for them.

use std::sync::Arc;

use cratekeeper_domain::{
    Policy, PublicAdvisories, StreamId, StreamState, UpstreamCrate, UpstreamCrateId, UpstreamName,
    UpstreamVersion,
};
use cratekeeper_state::queries;
use futures::FutureExt;
use futures::future::BoxFuture;

use super::Cluster;
use crate::api::{FirstUse, ReadError, UpstreamFile};

impl Cluster {
    /// Returns the index file of a mirrored crate, or `None` if it was never recorded. `known_position` is the position in the client's
    /// `If-None-Match`. If this node is behind it, this waits or asks the leader. Never returns an older file.
    pub fn upstream_file<'a>(
        &'a self,
        krate: &'a UpstreamCrateId,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<UpstreamFile>>, ReadError>> {
        self.node.upstream_file(krate, known_position).boxed()
    }

    /// Like `upstream_file`, for a request that `serves_at_once` has admitted. `None` only means that there is no immediate answer: the crate may still be recorded.
    pub fn upstream_file_at_once(
        &self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Option<Arc<UpstreamFile>> {
        self.node.upstream_file_at_once(krate, known_position)
    }

    /// Returns everything that is recorded about a mirrored crate, to compare it with a new answer of its upstream. This reads the
    /// crate's events each time, so it blocks for a moment.
    pub fn upstream_crate(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<UpstreamCrate>, ReadError> {
        let stream = StreamId::Upstream(krate.clone());
        let folded = self.node.state().folded(&stream)?;
        match Arc::unwrap_or_clone(folded.state) {
            StreamState::Upstream(krate) => self.found(krate),
            _ => self.found(None),
        }
    }

    /// Visits the versions of an upstream whose license is recorded, as far as this node knows them. Reads all its crates, which takes seconds.
    pub fn visit_licensed_versions(
        &self,
        upstream: &UpstreamName,
        visit: &mut dyn FnMut(&UpstreamCrateId, &UpstreamVersion),
    ) -> Result<(), ReadError> {
        let crates = queries::recorded_crates(&self.node.state().live())?;
        for id in crates.iter().filter(|id| id.upstream() == upstream) {
            let versions = self.upstream_crate(id)?.unwrap_or_default().versions;
            versions.values().filter(|it| it.license.is_some()).for_each(|it| visit(id, it));
        }
        Ok(())
    }

    /// Also answers before this node has caught up.
    pub fn has_imported_bundles(&self) -> Result<bool, ReadError> {
        let folded = self.node.state().folded(&StreamId::Policy)?;
        Ok(matches!(&*folded.state, StreamState::Policy(policy) if policy.has_imported_bundles()))
    }

    /// Returns which accounts have used which versions of a mirrored crate, in order of login. Blocks for a moment if there are thousands.
    pub fn uses(&self, krate: &UpstreamCrateId) -> Result<Vec<FirstUse>, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::uses(&self.node.state().live(), krate)?)
    }

    /// Returns all mirrored crates that clients have used, in order. Blocks for a moment, too.
    pub fn used_crates(&self) -> Result<Vec<UpstreamCrateId>, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::used_crates(&self.node.state().live())?)
    }

    /// Returns the policy for mirrored crates, as applied on this node.
    pub fn policy(&self) -> Result<Arc<Policy>, ReadError> {
        self.must_have_caught_up()?;
        Ok(self.node.state().policy()?.policy)
    }

    /// Adds OSV's advisories about crates to [`Cluster::policy`] and to the index files of this node, unless it has later ones.
    pub fn set_osv_advisories(&self, list: &PublicAdvisories) {
        self.node.state().set_osv_advisories(list);
    }

    /// Returns the sequence of the newest event about the policy, as applied on this node.
    pub fn policy_sequence(&self) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(self.node.state().policy()?.sequence)
    }
}
