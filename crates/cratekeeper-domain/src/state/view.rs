//! The states that one decision reads.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::access::NameOwner;
use crate::name::{
    CanonicalName, CrateName, IdentityHash, Login, PackageId, Pattern, PublicId, SessionId,
    StreamId, UpstreamCrateId,
};
use crate::state::access::Access;
use crate::state::account::Account;
use crate::state::audit::{Audit, ReleaseSboms, ReportedFindings};
use crate::state::image::ImageView;
use crate::state::installation::Installation;
use crate::state::krate::Krate;
use crate::state::mirror::policy::Policy;
use crate::state::mirror::public_package::PublicPackage;
use crate::state::mirror::upstream::UpstreamCrate;
use crate::state::mirror::uses::UsedVersions;
use crate::state::neighbors::Neighbors;
use crate::state::package::Package;
use crate::state::session::Session;
use crate::state::storage::Storage;
use crate::state::stream::StreamState;

/// Everything a decision may read: the folded streams named by [`Command::reads`](crate::Command::reads), the crates named by
/// [`Command::dependency_names`](crate::Command::dependency_names), and the parts of an image named by
/// [`ImageCommand::needs`](crate::ImageCommand::needs).
#[derive(Debug, Clone, Default)]
pub struct View {
    /// Of packages that are not crates, these need only the parts that [`PackageCommand::needs`](crate::PackageCommand::needs) names.
    pub streams: BTreeMap<StreamId, Arc<StreamState>>,
    /// Canonical name → published spelling, for the dependencies that exist.
    pub known_crates: BTreeMap<CanonicalName, CrateName>,
    pub image: ImageView,
    /// The lists of the releases that an [`SbomCommand`](crate::SbomCommand) names.
    pub sboms: BTreeMap<String, ReleaseSboms>,
    /// Found by [`NeighborSearch`](crate::NeighborSearch).
    pub neighbors: Neighbors,
}

impl View {
    pub fn krate(&self, name: &CanonicalName) -> Option<&Krate> {
        match self.streams.get(&StreamId::Crate(name.clone()))?.as_ref() {
            StreamState::Crate(krate) => krate.as_ref(),
            _ => None,
        }
    }

    pub fn package(&self, id: &PackageId) -> Option<&Package> {
        match self.streams.get(&id.stream())?.as_ref() {
            StreamState::Package(package) => package.as_deref(),
            _ => None,
        }
    }

    pub fn account(&self, login: &Login) -> Option<&Account> {
        match self.streams.get(&StreamId::Account(login.clone()))?.as_ref() {
            StreamState::Account(account) => account.as_deref(),
            _ => None,
        }
    }

    pub fn installation(&self) -> Option<&Installation> {
        match self.streams.get(&StreamId::Installation)?.as_ref() {
            StreamState::Installation(installation) => installation.as_ref(),
            _ => None,
        }
    }

    pub fn upstream(&self, krate: &UpstreamCrateId) -> Option<&UpstreamCrate> {
        match self.streams.get(&StreamId::Upstream(krate.clone()))?.as_ref() {
            StreamState::Upstream(krate) => krate.as_ref(),
            _ => None,
        }
    }

    pub fn public(&self, id: &PublicId) -> Option<&PublicPackage> {
        match self.streams.get(&StreamId::Public(id.clone()))?.as_ref() {
            StreamState::Public(package) => Some(package),
            _ => None,
        }
    }

    pub fn policy(&self) -> Option<&Policy> {
        match self.streams.get(&StreamId::Policy)?.as_ref() {
            StreamState::Policy(policy) => Some(policy.as_ref()),
            _ => None,
        }
    }

    pub fn access(&self) -> &Access {
        match self.streams.get(&StreamId::Access).map(|state| &**state) {
            Some(StreamState::Access(access)) => access,
            _ => Access::initial(),
        }
    }

    pub fn storage(&self) -> Option<&Storage> {
        match self.streams.get(&StreamId::Storage)?.as_ref() {
            StreamState::Storage(storage) => Some(storage),
            _ => None,
        }
    }

    pub(crate) fn audit(&self) -> Option<&Audit> {
        match self.streams.get(&StreamId::Audit)?.as_ref() {
            StreamState::Audit(audit) => Some(audit),
            _ => None,
        }
    }

    pub(crate) fn reported_findings(&self) -> Option<&ReportedFindings> {
        match self.streams.get(&StreamId::Findings)?.as_ref() {
            StreamState::Findings(reported) => Some(reported),
            _ => None,
        }
    }

    /// Returns the account to which an identity was linked last.
    pub fn identity(&self, identity: &IdentityHash) -> Option<&Login> {
        match self.streams.get(&StreamId::Identity(*identity))?.as_ref() {
            StreamState::Identity(login) => login.as_ref(),
            _ => None,
        }
    }

    pub fn session(&self, login: &Login, session: &SessionId) -> Option<&Session> {
        let stream = StreamId::Session(login.clone(), session.clone());
        match self.streams.get(&stream)?.as_ref() {
            StreamState::Session(session) => session.as_deref(),
            _ => None,
        }
    }

    pub fn uses(&self, krate: &UpstreamCrateId, login: Option<&Login>) -> Option<&UsedVersions> {
        let stream = StreamId::Use(krate.clone(), login.cloned());
        match self.streams.get(&stream)?.as_ref() {
            StreamState::Use(used) => Some(used),
            _ => None,
        }
    }

    /// Returns the private names of the policy.
    pub(crate) fn private_names(&self) -> &[Pattern] {
        self.policy().map_or(&[][..], |policy| &policy.private_names)
    }

    /// See [`Access::namespace_of`].
    pub(crate) fn namespace_of(&self, id: &PackageId) -> Option<(&Pattern, &NameOwner)> {
        self.access().namespace_around(id.as_str(), self.private_names())
    }
}
