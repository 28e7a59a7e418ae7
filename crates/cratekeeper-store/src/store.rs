//! The store of a registry, and where it is: in a directory or in a bucket.

use std::path::PathBuf;

use futures::future::BoxFuture;

use crate::condition::Condition;
use crate::disk::Disk;
use crate::error::StoreError;
use crate::proof::VerifiedFiles;
use crate::s3::S3;

/// Contains the files, objects and records of a registry. All nodes use the same store.
#[derive(Debug, Clone)]
pub enum Store {
    Disk(Disk),
    S3(S3),
}

impl Store {
    /// Name of the store in messages. The URL of a bucket already shows its kind.
    pub fn name(&self) -> String {
        match self {
            Store::Disk(disk) => disk.describe(),
            Store::S3(s3) => s3.bucket.describe(),
        }
    }

    /// Kind (`s3` or `disk`) and location of the store. Nodes store this text and clients parse it, so it must not change.
    pub fn describe(&self) -> String {
        match self {
            Store::Disk(disk) => disk.describe(),
            Store::S3(s3) => s3.describe(),
        }
    }

    /// Returns whether the store is a directory. If it is, a backup contains its packages, too.
    pub fn is_directory(&self) -> bool {
        matches!(self, Store::Disk(_))
    }

    /// Returns the directory for files on their way to this store, which are deleted after a crash. `None` if the store is a bucket.
    pub fn incoming(&self) -> Option<PathBuf> {
        match self {
            Store::Disk(disk) => Some(disk.incoming()),
            Store::S3(_) => None,
        }
    }

    /// Returns the free space, or `None` if it is unknown.
    pub fn free_bytes(&self) -> BoxFuture<'_, Result<Option<u64>, StoreError>> {
        Box::pin(async move {
            match self {
                Store::Disk(disk) => disk.free_bytes().await,
                Store::S3(_) => Ok(None),
            }
        })
    }

    pub(crate) fn condition(&self) -> &Condition {
        match self {
            Store::Disk(disk) => &disk.condition,
            Store::S3(s3) => &s3.condition,
        }
    }

    pub(crate) fn proven(&self) -> &VerifiedFiles {
        match self {
            Store::Disk(disk) => &disk.proven,
            Store::S3(s3) => &s3.proven,
        }
    }
}
