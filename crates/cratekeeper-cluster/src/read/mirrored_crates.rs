//! Queries about mirrored crates, and the policy for them.

use std::sync::Arc;

use cratekeeper_domain::{Policy, StreamId, StreamState, UpstreamCrate, UpstreamCrateId};
use cratekeeper_state::queries;

use crate::Cluster;
use crate::api::{FirstUse, ReadError};

impl Cluster {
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

    /// Returns the sequence of the newest event about the policy, as applied on this node.
    pub fn policy_sequence(&self) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(self.node.state().policy()?.sequence)
    }
}
