//! A store in an S3 bucket, and what this process remembers about it.

mod claim;
mod files;
mod objects;
pub(crate) mod parts;
mod self_test;
mod sizes;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use aws_sdk_s3::primitives::ByteStream;
use cratekeeper_base::SizedCache;
use cratekeeper_domain::Checksum;

use crate::bucket::Bucket;
use crate::condition::Condition;
use crate::error::{StoreError, StoreResult};
use crate::layout::OBJECTS;
use crate::proof::VerifiedFiles;
use crate::source::Source;
#[cfg(not(feature = "simulation"))]
use crate::verified::CHUNK_BYTES;

/// Maximum number of entries in [`S3::unreadable`].
const UNREADABLE_MAX: usize = 10_000;

#[derive(Debug, Clone)]
pub struct S3 {
    pub(crate) bucket: Bucket,
    /// The part of the bucket for objects. They are deleted through it, so a tarball never is.
    pub(crate) objects: Bucket,
    pub(crate) redirect: Option<Duration>,
    /// The object CLUSTER was seen.
    pub(crate) claimed: Arc<AtomicBool>,
    pub(crate) condition: Arc<Condition>,
    pub(crate) proven: VerifiedFiles,
    /// Tarballs that this process could not read. They are stored again, because the metadata of an object stays the same if its bytes
    /// become corrupt.
    unreadable: Arc<SizedCache<Checksum, ()>>,
    pub(crate) in_backup: bool,
}

#[derive(Debug, thiserror::Error)]
enum S3Error {
    #[error("the server did not report the size of {0}")]
    NoLength(String),
    #[error("{0} is not a cluster name; another program writes to this bucket and prefix")]
    InvalidClaim(String),
    #[error("{0} was written but does not exist")]
    LostClaim(String),
    #[error("the server did not send {0} in time")]
    TooSlow(String),
    #[error("the server did not name the upload of {0}")]
    NoUpload(String),
}

impl S3 {
    pub(crate) fn new(bucket: Bucket, redirect: Option<Duration>) -> S3 {
        S3 {
            objects: bucket.within(OBJECTS),
            bucket,
            redirect,
            claimed: Arc::default(),
            condition: Arc::default(),
            proven: VerifiedFiles::default(),
            unreadable: Arc::new(SizedCache::with_entries(UNREADABLE_MAX)),
            in_backup: false,
        }
    }

    /// Returns a store in a backup.
    pub(crate) fn in_backup(bucket: Bucket) -> S3 {
        S3 { in_backup: true, ..S3::new(bucket, None) }
    }

    pub(crate) fn describe(&self) -> String {
        format!("s3 {}", self.bucket.describe())
    }
}

async fn body_of(source: Source) -> StoreResult<ByteStream> {
    match source {
        Source::Memory(bytes) => Ok(ByteStream::from(bytes)),
        // Read immediately, because reader threads would make the order of events unpredictable.
        #[cfg(feature = "simulation")]
        Source::File(path) => {
            let bytes = std::fs::read(path).map_err(StoreError::unavailable)?;
            Ok(ByteStream::from(bytes))
        }
        #[cfg(not(feature = "simulation"))]
        Source::File(path) => {
            let body = ByteStream::read_from().path(path).buffer_size(CHUNK_BYTES);
            body.build().await.map_err(StoreError::unavailable)
        }
    }
}
