//! Queries about mirrored crates, and the policy for them.

use std::sync::Arc;

use cratekeeper_domain::{Policy, UpstreamCrate, UpstreamCrateId};
use cratekeeper_state::queries;

use super::ReadView;
use crate::api::{FirstUse, ReadError};

impl ReadView<'_> {
    /// Returns everything that is recorded about a mirrored crate, to compare it with a new answer of its upstream. This reads the
    /// crate's events each time, so it blocks for a moment.
    pub fn upstream_crate(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<UpstreamCrate>, ReadError> {
        self.find(|state| state.upstream_crate(krate))
    }

    /// Returns which accounts have used which versions of a mirrored crate, in order of login. Blocks for a moment if there are thousands.
    pub fn uses(&self, krate: &UpstreamCrateId) -> Result<Vec<FirstUse>, ReadError> {
        Ok(queries::uses(&self.complete_state()?.live(), krate)?)
    }

    /// Returns all mirrored crates that clients have used, in order. Blocks for a moment, too.
    pub fn used_crates(&self) -> Result<Vec<UpstreamCrateId>, ReadError> {
        Ok(queries::used_crates(&self.complete_state()?.live())?)
    }

    /// Returns the policy for mirrored crates, as applied on this node.
    pub fn policy(&self) -> Result<Arc<Policy>, ReadError> {
        Ok(self.complete_state()?.policy()?.policy)
    }

    /// Returns the sequence of the newest event about the policy, as applied on this node.
    pub fn policy_sequence(&self) -> Result<u64, ReadError> {
        Ok(self.complete_state()?.policy()?.sequence)
    }
}
