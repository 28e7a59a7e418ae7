//! Who asks a recall, and what the answer may show.

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Account, PackageId, Visibility};
use tokio::sync::{Mutex, Semaphore};

use super::RecallError;
use super::question::Package;

/// Maximum number of questions of owners that wait. Every reader can ask, and each question can have megabytes.
const WAITING_MAX: usize = 16;

/// A node works on one question of each kind of asker at a time. That limits its memory, and owners cannot delay those on call or a message.
static TURNS: [Mutex<()>; 3] = [const { Mutex::const_new(()) }; 3];
static WAITING: Semaphore = Semaphore::const_new(WAITING_MAX);

#[derive(Clone)]
pub enum RecallScope {
    /// Has the scope `policy` or `admin`. Reading limits still apply.
    Policy { visibility: Visibility, sees_everything: bool },
    /// Gets only the releases of packages that the account owns, and no people.
    Owner { visibility: Visibility, account: Arc<Account> },
    /// The readers of a message. They get the packages for which the function returns true, and no people.
    Audience(Arc<dyn Fn(&PackageId) -> bool + Send + Sync>),
}

impl RecallScope {
    /// Work that has begun keeps its turn even if the client disconnects, because its threads would continue anyway.
    pub(super) async fn in_turn<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, RecallError>> + Send + 'static,
    ) -> Result<T, RecallError> {
        let turn = match self {
            RecallScope::Policy { .. } => TURNS[0].lock().await,
            RecallScope::Audience(_) => TURNS[1].lock().await,
            RecallScope::Owner { .. } => {
                let _place = WAITING.try_acquire().map_err(|_| RecallError::Busy)?;
                TURNS[2].lock().await
            }
        };
        let working = tokio::spawn(async move {
            let _turn = turn;
            work.await
        });
        working.await?
    }

    pub(super) fn sees_people(&self) -> bool {
        matches!(self, RecallScope::Policy { .. })
    }

    /// Returns `None` for the readers of a message.
    pub(super) fn visibility(&self) -> Option<&Visibility> {
        match self {
            RecallScope::Policy { visibility, .. } | RecallScope::Owner { visibility, .. } => {
                Some(visibility)
            }
            RecallScope::Audience(_) => None,
        }
    }

    pub(super) fn is_owner(&self) -> bool {
        matches!(self, RecallScope::Owner { .. })
    }

    /// Returns whether the answer may name one of our packages.
    pub(super) fn sees(&self, cluster: &Cluster, id: &PackageId) -> Result<bool, ReadError> {
        match self {
            RecallScope::Policy { visibility, .. } | RecallScope::Owner { visibility, .. } => {
                cluster.can_see_package(visibility, id)
            }
            RecallScope::Audience(shows) => Ok(shows(id)),
        }
    }

    /// Returns whether the answer lists the releases of one of our packages.
    pub(super) fn lists(&self, cluster: &Cluster, id: &PackageId) -> Result<bool, ReadError> {
        if let RecallScope::Owner { account, .. } = self
            && !cluster.access().includes(&cluster.read().owners(id)?, account)
        {
            return Ok(false);
        }
        self.sees(cluster, id)
    }

    /// Returns false for a package of an upstream that the credential cannot read.
    pub(super) fn may_ask_about(&self, package: &Package) -> bool {
        let Some(visibility) = self.visibility() else {
            return true;
        };
        match package {
            Package::Public(id) => visibility.shows_public(id.package()),
            Package::Crate(_) => visibility.shows_all_crates(),
            Package::Own(_) | Package::Unmirrored(..) => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn an_abandoned_question_keeps_its_turn_until_it_ends() {
        let asker = RecallScope::Audience(Arc::new(|_| true));
        let (end, ended) = oneshot::channel::<()>();
        let abandoned = asker.in_turn(async { Ok(ended.await) }).now_or_never();
        assert!(abandoned.is_none());
        let is_free = || TURNS.each_ref().map(|turn| turn.try_lock().is_ok());
        assert_eq!(is_free(), [true, false, true]);
        drop(end);
        asker.in_turn(async { Ok(()) }).await.unwrap();
        assert_eq!(is_free(), [true; 3]);
    }
}
