//! Queries about sign-in, teams, trusted pipelines and reading limits.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{
    IdentityHash, Login, Owner, PackageId, Session, SessionId, StreamId, StreamState, Visibility,
};
use cratekeeper_state::{administrators, queries};

use crate::Cluster;
use crate::api::ReadError;

impl Cluster {
    /// Returns the account to which an identity was linked last. It counts only while the account has this identity.
    pub fn linked_account(&self, identity: &IdentityHash) -> Result<Option<Login>, ReadError> {
        let folded = self.node.state().folded(&StreamId::Identity(*identity))?;
        match &*folded.state {
            StreamState::Identity(login) => self.found(login.clone()),
            _ => self.found(None),
        }
    }

    /// Returns the accounts that are administrators or have ever been, in order. `None` while this node still adds missing rows.
    pub fn administrators_ever(&self) -> Result<Option<Vec<Login>>, ReadError> {
        self.must_have_caught_up()?;
        Ok(administrators::logins(&self.node.state().live())?)
    }

    /// Also returns a session that has ended.
    pub fn session(
        &self,
        login: &Login,
        session: &SessionId,
    ) -> Result<Option<Arc<Session>>, ReadError> {
        self.found(self.node.state().session(login, session)?)
    }

    /// Returns the sessions of an account that have begun since then, in order. Blocks for a moment if there are thousands.
    pub fn sessions(&self, login: &Login, since_ms: u64) -> Result<Vec<Arc<Session>>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(queries::sessions(&live, login, since_ms)?)
    }

    /// Returns the owners of a package of any format. There are none if it does not exist. Ignores reading limits.
    pub fn owners(&self, id: &PackageId) -> Result<BTreeSet<Owner>, ReadError> {
        let folded = self.node.state().folded(&id.stream())?;
        let owners = match &*folded.state {
            StreamState::Crate(Some(krate)) => Some(krate.ownership.owners.clone()),
            StreamState::Package(Some(package)) => Some(package.ownership.owners.clone()),
            _ => None,
        };
        Ok(self.found(owners)?.unwrap_or_default())
    }
}

/// Returns `None` if the client can see everything, so that a search does not have to look for limits at every package.
pub(super) fn limited(visibility: &Visibility) -> Option<&Visibility> {
    Some(visibility).filter(|it| it.can_hide())
}
