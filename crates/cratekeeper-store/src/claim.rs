//! The claim, which names the cluster that owns a store. Files and objects are only written to a store that has one.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::timeout;

use crate::error::StoreError;
use crate::store::Store;

/// Ends each error about a store without a claim.
pub const REFILL_ADVICE: &str =
    "If its files are lost, run `cratekeeper restore --packages-only --from BACKUP`";

/// A directory that needs this long for the claim counts as away.
const HANG_MIN: Duration = Duration::from_secs(2);

#[derive(Debug, thiserror::Error)]
#[error("{0} has no file CLUSTER; is it mounted? {advice}", advice = REFILL_ADVICE)]
struct Unclaimed(String);

impl Store {
    /// Claims this store for `cluster` when a cluster is founded, unless another cluster has claimed it. Returns the cluster that
    /// holds the claim afterwards.
    /// Checks first, then writes conditionally and reads the claim back. Some S3 servers ignore `If-None-Match`. With these, two
    /// clusters that claim at the same moment may both see success, and the last claim stays.
    pub fn claim<'a>(&'a self, cluster: &'a str) -> BoxFuture<'a, Result<String, StoreError>> {
        let claim = async move {
            match self {
                Store::Disk(disk) => disk.claim(cluster).await,
                Store::S3(s3) => s3.claim(cluster).await,
            }
        };
        Box::pin(self.call("claim", Box::pin(claim)))
    }

    /// Transfers the claim from `from` to `to`, if `from` holds it, and returns the holder afterwards. Two concurrent calls may both
    /// see success, and the last claim stays.
    pub fn reclaim<'a>(
        &'a self,
        from: &'a str,
        to: &'a str,
    ) -> BoxFuture<'a, Result<String, StoreError>> {
        let reclaim = async move {
            match self {
                Store::Disk(disk) => disk.reclaim(from, to).await,
                Store::S3(s3) => s3.reclaim(from, to).await,
            }
        };
        Box::pin(self.call("reclaim", Box::pin(reclaim)))
    }

    /// Returns the cluster that has claimed this store, if any. A joining node rejects a store that its cluster has not claimed.
    pub fn claimed_by(&self) -> BoxFuture<'_, Result<Option<String>, StoreError>> {
        let claimed_by = async move {
            match self {
                Store::Disk(disk) => disk.claimed_by().await,
                Store::S3(s3) => s3.claimed_by().await,
            }
        };
        Box::pin(self.call("claimed_by", Box::pin(claimed_by)))
    }

    /// Like [`Store::claimed_by`], but also notices if the claim returns or changes.
    pub async fn watch_claim(&self) -> Result<Option<String>, StoreError> {
        let mut reading = self.claimed_by();
        let found = match timeout(HANG_MIN, &mut reading).await {
            Ok(found) => found,
            Err(_) => {
                // A share that hangs may return as an older copy.
                if self.is_directory() {
                    *self.condition().last_claim.lock() = Some(None);
                }
                reading.await
            }
        };
        let claim = match &found {
            Ok(claim) => claim.clone(),
            // A directory that has lost its claim fails like one that is not mounted.
            Err(_) if self.is_directory() => None,
            Err(_) => return found,
        };
        let previous = self.condition().last_claim.lock().replace(claim.clone());
        if claim.is_some() && previous.is_some_and(|it| it != claim) {
            self.condition().was_replaced.store(true, Ordering::Relaxed);
        }
        found
    }

    /// What [`Store::watch_claim`] has found last.
    pub fn last_claim(&self) -> Option<String> {
        self.condition().last_claim.lock().clone().flatten()
    }

    /// Returns whether the claim has returned or changed since the last call. The store may then lack files that it had before.
    pub fn take_replacement(&self) -> bool {
        self.condition().was_replaced.swap(false, Ordering::Relaxed)
    }

    /// Fails if no cluster has claimed this store, because then it is not the store that the other nodes use. Checks until it has
    /// seen a claim once.
    pub(crate) async fn must_be_claimed(&self) -> Result<(), StoreError> {
        let seen = match self {
            Store::Disk(disk) => &disk.claimed,
            Store::S3(s3) => &s3.claimed,
        };
        if seen.load(Ordering::Acquire) || self.claimed_by().await?.is_some() {
            return Ok(());
        }
        Err(StoreError::unavailable(Unclaimed(self.describe())))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::pin::pin;

    use futures::poll;
    use rustix::fs::{CWD, Mode, mkfifoat};

    use super::*;
    use crate::layout::CLAIM;

    #[tokio::test]
    async fn a_share_that_has_hung_may_be_another_copy() {
        let directory = tempfile::tempdir().unwrap();
        let store = Store::disk(directory.path().to_owned()).await;
        store.claim("ours").await.unwrap();
        store.watch_claim().await.unwrap();
        store.watch_claim().await.unwrap();
        assert!(!store.take_replacement());

        // Reading a pipe hangs until the test writes to it.
        let claim = directory.path().join(CLAIM);
        fs::remove_file(&claim).unwrap();
        mkfifoat(CWD, &claim, Mode::RUSR | Mode::WUSR).unwrap();
        tokio::time::pause();
        let mut watching = pin!(store.watch_claim());
        assert!(poll!(&mut watching).is_pending());
        tokio::time::advance(2 * HANG_MIN).await;
        assert!(poll!(&mut watching).is_pending());

        tokio::time::resume();
        std::thread::spawn(move || fs::write(claim, "ours\n"));
        assert_eq!(watching.await.unwrap().as_deref(), Some("ours"));
        assert!(store.take_replacement());
    }
}
