//! Finds out whether the store is reachable and accepts writes, and reports its problems.

use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use futures::future::BoxFuture;
use tokio::time::timeout;

use crate::condition::{Restriction, StoreProblemKind};
use crate::error::StoreError;
use crate::store::Store;

/// Record that is written to find out whether a store accepts writes, and its size.
const WRITE_TEST: &str = "write-test";
const WRITE_TEST_BYTES: usize = 64 * 1024;
/// If this small write takes longer, writes hang. Other writes cannot show that, because large files may take minutes.
const WRITE_TEST_WITHIN: Duration = Duration::from_secs(20);
/// How long an upload, or the lookup of a missing file, waits until it is known that the other nodes use this store, too.
/// A cluster that has just started finds that out within a second.
pub(crate) const SHARED_PATIENCE: Duration = Duration::from_secs(5);

impl Store {
    /// Checks whether the store is reachable now.
    pub fn check(&self) -> BoxFuture<'_, Result<(), StoreError>> {
        let check = async move {
            match self {
                Store::Disk(disk) => disk.check().await,
                Store::S3(s3) => s3.check().await,
            }
        };
        Box::pin(self.call("check", Box::pin(check)))
    }

    /// Finds out whether the store accepts writes.
    pub fn test_write(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let records = self.node_records();
            let mut writing = Box::pin(async {
                self.must_be_claimed().await?;
                self.check().await?;
                let test = Bytes::from_static(&[0; WRITE_TEST_BYTES]);
                let written = records.put(WRITE_TEST, test).await;
                written.map_err(StoreError::unavailable)
            });

            let written = match timeout(WRITE_TEST_WITHIN, &mut writing).await {
                Ok(written) => written,
                Err(_) => {
                    let problem = format!("writes to {} hang. Check its server", self.describe());
                    self.note(StoreProblemKind::NotWritable, Some(problem));
                    // Another test would only block another thread.
                    writing.await
                }
            };
            self.note_write(&written);
        })
    }

    /// Finds out whether a bucket supports all operations that this node needs. Returns `false` if that should be repeated soon.
    pub fn test_operations(&self, node: u64) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            // The server of a simulation fails at random, and counts only the uploads of clients.
            let (Store::S3(s3), false) = (self, cfg!(feature = "simulation")) else {
                return true;
            };

            // One failure can be an accident, and an outage is another problem.
            let mut problem = None;
            for _ in 0..2 {
                problem = s3.self_test(node).await.err();
                if problem.is_none() {
                    break;
                }
                if s3.check().await.is_err() {
                    return false;
                }
            }

            match (&problem, self.has(StoreProblemKind::Unsupported)) {
                (Some(problem), false) => tracing::error!("{problem}"),
                (None, true) => tracing::info!("the bucket supports all operations again"),
                _ => {}
            }
            self.note(StoreProblemKind::Unsupported, problem);
            !self.has(StoreProblemKind::Unsupported)
        })
    }

    /// Like [`Store::test_operations`], but for a process that is not a node. Needs no claim, and returns the first problem.
    pub fn check_operations(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            match self {
                Store::Disk(_) => Ok(()),
                Store::S3(s3) => s3.shared_self_test().await,
            }
        })
    }

    /// Records a problem of this store for operators, or that it is resolved. Returns whether that is news.
    pub fn note(&self, trouble: StoreProblemKind, message: Option<String>) -> bool {
        self.condition().note(trouble, message)
    }

    pub fn has(&self, trouble: StoreProblemKind) -> bool {
        self.condition().get(trouble).is_some()
    }

    /// Returns why uploads fail at the moment, if this node knows a reason.
    pub fn why_not_writable(&self) -> Option<String> {
        self.condition().prevents_writes()
    }

    /// Returns all known problems, as a text for operators.
    pub fn troubles(&self) -> Option<String> {
        self.condition().describe()
    }

    /// Replaces the restriction. `None` lifts it.
    pub fn restrict(&self, restriction: Option<Restriction>) {
        self.condition().restriction.send_replace(restriction);
    }

    /// Fails if the other nodes use another store, which may have more files and newer records. After a start, this waits for the comparison,
    /// and also fails if that takes too long.
    pub async fn must_not_differ(&self) -> Result<(), StoreError> {
        let condition = self.condition();
        condition.wait_while(|it| matches!(it, Restriction::NotCompared(_)), SHARED_PATIENCE).await;
        match &*condition.restriction.borrow() {
            None | Some(Restriction::Unclear(_)) => Ok(()),
            Some(other) => Err(StoreError::NotShared(other.message())),
        }
    }

    /// Returns the result of a lookup, but fails instead of reporting a file as missing that the other nodes may have.
    pub(crate) async fn conclusive<T>(&self, found: Option<T>) -> Result<Option<T>, StoreError> {
        if found.is_none() {
            self.must_not_differ().await?;
        }
        Ok(found)
    }

    pub(crate) async fn must_be_shared(&self, patience: Duration) -> Result<(), StoreError> {
        self.condition().wait_while(|_| true, patience).await;
        self.condition().why_restricted().map_or(Ok(()), |why| Err(StoreError::NotShared(why)))
    }

    /// Remembers whether the store accepts writes.
    pub(crate) fn note_write(&self, written: &Result<(), StoreError>) {
        match written {
            Ok(()) => {
                self.note(StoreProblemKind::NotWritable, None);
            }
            Err(error) => self.note_failure(error),
        }
    }

    pub(crate) fn note_failure(&self, error: &StoreError) {
        // After other errors, the upload was wrong, not the store, or nothing was written.
        if matches!(error, StoreError::Unavailable(_)) {
            self.note(StoreProblemKind::NotWritable, Some(with_causes(&error)));
        }
    }
}
