//! What decides about the versions in a list, in addition to the document and the time.

use cratekeeper_domain::PublicId;
use cratekeeper_services::app::App;

use crate::error::ApiError;

/// Read it before the verdicts. Then a list is never older than its basis.
#[derive(Debug, Clone, Copy)]
pub(super) struct Basis {
    /// Sequence of the newest event about the policy.
    policy: u64,
    /// The same about the package: its files in use, and its removed versions.
    package: u64,
    /// Revision of the advisories.
    advisories: u64,
}

impl Basis {
    pub(super) fn read(app: &App, id: &PublicId) -> Result<Basis, ApiError> {
        Ok(Basis {
            policy: app.cluster.read().policy_sequence()?,
            package: app.cluster.read().public_sequence(id)?,
            advisories: app.mirrors.osv.revision_of(id.format().into()),
        })
    }

    pub(super) fn is_same(self, other: Basis) -> bool {
        let has_same_policy = self.policy == other.policy;
        has_same_policy && self.package == other.package && self.advisories == other.advisories
    }

    /// Returns the sequence for the ETag. A node that has not applied it could return an older list.
    pub(super) fn sequence(self) -> u64 {
        self.package.max(self.policy)
    }
}
