//! Queries about sign-in, administrators and owners.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{
    IdentityHash, Login, Owner, PackageId, Session, SessionId, StreamId, StreamState, Visibility,
};
use cratekeeper_state::{administrators, queries};

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Returns the account to which an identity was linked last. It counts only while the account has this identity.
    pub fn linked_account(&self, identity: &IdentityHash) -> Result<Option<Login>, ReadError> {
        self.find(|state| {
            let folded = state.folded(&StreamId::Identity(*identity))?;
            Ok(match &*folded.state {
                StreamState::Identity(login) => login.clone(),
                _ => None,
            })
        })
    }

    /// Returns the accounts that are administrators or have ever been, in order. `None` while this node still adds missing rows.
    pub fn administrators_ever(&self) -> Result<Option<Vec<Login>>, ReadError> {
        Ok(administrators::logins(&self.complete_state()?.live())?)
    }

    /// Also returns a session that has ended.
    pub fn session(
        &self,
        login: &Login,
        session: &SessionId,
    ) -> Result<Option<Arc<Session>>, ReadError> {
        self.find(|state| state.session(login, session))
    }

    /// Returns the sessions of an account that have begun since then, in order. Blocks for a moment if there are thousands.
    pub fn sessions(&self, login: &Login, since_ms: u64) -> Result<Vec<Arc<Session>>, ReadError> {
        let live = self.complete_state()?.live();
        Ok(queries::sessions(&live, login, since_ms)?)
    }

    /// Returns the owners of a package of any format. There are none if it does not exist. Ignores read permissions.
    pub fn owners(&self, id: &PackageId) -> Result<BTreeSet<Owner>, ReadError> {
        let owners = self.find(|state| {
            let folded = state.folded(&id.stream())?;
            Ok(match &*folded.state {
                StreamState::Crate(Some(krate)) => Some(krate.ownership.owners.clone()),
                StreamState::Package(Some(package)) => Some(package.ownership.owners.clone()),
                _ => None,
            })
        })?;
        Ok(owners.unwrap_or_default())
    }
}

/// Returns `None` if the client can see everything, so that a search does not have to look for limits at every package.
pub(super) fn limited(visibility: &Visibility) -> Option<&Visibility> {
    Some(visibility).filter(|it| it.can_hide())
}
