//! Tarballs in an S3 bucket, as `<prefix>/ab/<checksum>.crate`. Only bytes that this process has hashed count as correct, because a
//! server may ignore the checksum or the condition of a put.

mod objects;
mod parts;

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use aws_sdk_s3::error::SdkError;
use aws_sdk_s3::operation::head_object::{HeadObjectError, HeadObjectOutput};
use aws_sdk_s3::primitives::ByteStream;
use aws_sdk_s3::types::ChecksumMode;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use cratekeeper_domain::Checksum;
use futures::TryStreamExt;
use futures::stream::unfold;
use lru::LruCache;
use parking_lot::Mutex;

use crate::condition::Condition;
use crate::objects::OBJECTS;
use crate::proof::Proven;
use crate::remedies::explain;
use crate::shelf::Bucket;
use crate::verified;
#[cfg(not(feature = "simulation"))]
use crate::verified::CHUNK_BYTES;
use crate::{ChunkStream, Source, StoreError};
pub(crate) use parts::{PART_BYTES, PARTS_MAX, Upload};

const CONTENT_TYPE: &str = "application/gzip";
/// Metadata key for the checksum, for stores that do not accept checksum headers.
const SHA256: &str = "sha256";
/// Object with the ID of the cluster that owns the store.
const CLAIM: &str = "CLUSTER";
const CLAIM_BYTES_MAX: i64 = 4096;
/// Maximum number of entries in [`S3::unreadable`].
const UNREADABLE_MAX: NonZeroUsize = NonZeroUsize::new(10_000).expect("not zero");

#[derive(Debug, Clone)]
pub struct S3 {
    pub(crate) bucket: Bucket,
    /// The part of the bucket for objects. They are deleted through it, so a tarball never is.
    pub(crate) objects: Bucket,
    pub(crate) redirect: Option<Duration>,
    /// The object CLUSTER was seen.
    pub(crate) claimed: Arc<AtomicBool>,
    pub(crate) condition: Arc<Condition>,
    pub(crate) proven: Proven,
    /// Tarballs that this process could not read. They are stored again, because the metadata of an object stays the same if its bytes
    /// become corrupt.
    unreadable: Arc<Mutex<LruCache<Checksum, ()>>>,
    pub(crate) in_backup: bool,
}

#[derive(Debug, thiserror::Error)]
enum S3Error {
    #[error("the server did not report the size of {0}")]
    NoLength(String),
    #[error("{0} is not a cluster name; another program writes to this bucket and prefix")]
    StrangeClaim(String),
    #[error("{0} was written but does not exist")]
    LostClaim(String),
    #[error("the server did not send {0} in time")]
    TooSlow(String),
    #[error("the server did not name the upload of {0}")]
    NoUpload(String),
}

type Stored<T> = Result<T, StoreError>;

impl S3 {
    pub(crate) fn new(bucket: Bucket, redirect: Option<Duration>) -> S3 {
        S3 {
            objects: bucket.within(OBJECTS),
            bucket,
            redirect,
            claimed: Arc::default(),
            condition: Arc::default(),
            proven: Proven::default(),
            unreadable: Arc::new(Mutex::new(LruCache::new(UNREADABLE_MAX))),
            in_backup: false,
        }
    }

    pub(crate) fn for_restore(&self) -> S3 {
        S3 {
            condition: Arc::default(),
            ..self.clone()
        }
    }

    /// Returns a store in a backup.
    pub(crate) fn in_backup(bucket: Bucket) -> S3 {
        S3 {
            in_backup: true,
            ..S3::new(bucket, None)
        }
    }

    pub(crate) async fn put(&self, checksum: &Checksum, source: Source, bytes: u64) -> Stored<()> {
        verify(checksum, source.clone(), bytes).await?;
        let is_unreadable = self.unreadable.lock().contains(checksum);
        let name = name(checksum);
        match self.head(&self.bucket.key(&name)).await {
            Ok(found) if !is_unreadable && is_same(&found, checksum, bytes) => return Ok(()),
            Ok(_) => {}
            // The server responds, so an upload may succeed even if the key's policy does not allow HEAD.
            Err(SdkError::ServiceError(refused)) if refused.raw().status().is_client_error() => {}
            Err(error) => return Err(StoreError::Unavailable(explain(error))),
        }
        let put = self
            .bucket
            .client
            .put_object()
            .content_type(CONTENT_TYPE)
            .set_content_length(i64::try_from(bytes).ok())
            .body(body_of(source).await?);
        let put = if self.bucket.checksums {
            put
        } else {
            put.metadata(SHA256, checksum.to_string())
        };
        let stored = self.bucket.upload(&name, put, checksum, bytes).await;
        stored.map_err(|error| StoreError::Unavailable(explain(error)))?;
        self.unreadable.lock().pop(checksum);
        Ok(())
    }

    pub(crate) async fn presign(&self, checksum: &Checksum, validity: Duration) -> Stored<String> {
        self.bucket.presign(&name(checksum), validity).await
    }

    pub(crate) async fn read(&self, checksum: &Checksum) -> Stored<(u64, ChunkStream)> {
        let (checksum, unreadable) = (*checksum, Arc::clone(&self.unreadable));
        let failed = move || {
            unreadable.lock().put(checksum, ());
        };
        let found = self
            .bucket
            .open(&name(&checksum))
            .await
            .inspect_err(|_| failed())
            .map_err(StoreError::Unavailable)?
            .ok_or(StoreError::Absent(checksum.into()))?;
        let key = self.bucket.key(&name(&checksum));
        let bytes = length(&key, found.content_length)?;
        if bytes == 0 && checksum != Checksum::of(b"") {
            return Err(StoreError::Corrupt(checksum.into()));
        }
        let chunks = unfold(found.body, async |mut body| {
            body.next().await.map(|chunk| (chunk, body))
        });
        let stream = verified::stream(checksum.into(), checksum, &self.proven, chunks);
        Ok((bytes, Box::pin(stream.inspect_err(move |_| failed()))))
    }

    pub(crate) async fn sizes(&self, checksums: Vec<Checksum>) -> Stored<Vec<Option<u64>>> {
        let mut sizes = Vec::with_capacity(checksums.len());
        for checksum in &checksums {
            let key = self.bucket.key(&name(checksum));
            sizes.push(self.size_of(&key).await?);
        }
        Ok(sizes)
    }

    async fn size_of(&self, key: &str) -> Stored<Option<u64>> {
        match self.head(key).await {
            Ok(found) => length(key, found.content_length).map(Some),
            Err(error) if error.as_service_error().is_some_and(|it| it.is_not_found()) => {
                // A response to HEAD has no body, so a missing object looks the same as a missing bucket.
                self.check().await?;
                Ok(None)
            }
            Err(error) => Err(StoreError::Unavailable(explain(error))),
        }
    }

    pub(crate) async fn check(&self) -> Stored<()> {
        self.claimed_by().await.map(|_| ())
    }

    pub(crate) async fn claim(&self, cluster: &str) -> Stored<String> {
        if let Some(holder) = self.claimed_by().await? {
            return Ok(holder);
        }
        let claim = Bytes::copy_from_slice(cluster.as_bytes());
        let replaced = self.bucket.replace(CLAIM, &claim, None).await;
        replaced.map_err(StoreError::Unavailable)?;
        self.holder().await
    }

    pub(crate) async fn reclaim(&self, from: &str, to: &str) -> Stored<String> {
        if self.claimed_by().await?.as_deref() == Some(from) {
            let claim = Bytes::copy_from_slice(to.as_bytes());
            let put = self.bucket.put(CLAIM, &claim).await;
            put.map_err(StoreError::Unavailable)?;
        }
        self.holder().await
    }

    /// Returns the cluster that holds the claim after a write.
    async fn holder(&self) -> Stored<String> {
        let lost = || StoreError::unavailable(S3Error::LostClaim(self.bucket.key(CLAIM)));
        self.claimed_by().await?.ok_or_else(lost)
    }

    pub(crate) async fn claimed_by(&self) -> Stored<Option<String>> {
        let found = self.bucket.open(CLAIM).await;
        let Some(found) = found.map_err(StoreError::Unavailable)? else {
            return Ok(None);
        };
        let key = self.bucket.key(CLAIM);
        let strange = || StoreError::unavailable(S3Error::StrangeClaim(key.clone()));
        if found
            .content_length
            .is_none_or(|bytes| bytes > CLAIM_BYTES_MAX)
        {
            return Err(strange());
        }
        let body = tokio::time::timeout(self.bucket.timeout, found.body.collect())
            .await
            .map_err(|_| StoreError::unavailable(S3Error::TooSlow(key.clone())))?;
        let bytes = body.map_err(StoreError::unavailable)?.to_vec();
        let cluster = String::from_utf8(bytes).map_err(|_| strange())?;
        // Operators who write the object by hand often add a line break.
        let cluster = cluster.trim_end().to_owned();
        if cluster.is_empty() {
            return Err(strange());
        }
        self.claimed.store(true, Ordering::Release);
        Ok(Some(cluster))
    }

    pub(crate) fn describe(&self) -> String {
        format!("s3 {}", self.bucket.describe())
    }

    async fn head(&self, key: &str) -> Result<HeadObjectOutput, SdkError<HeadObjectError>> {
        let checksums = self.bucket.checksums.then_some(ChecksumMode::Enabled);
        self.bucket
            .client
            .head_object()
            .bucket(&self.bucket.name)
            .key(key)
            .set_checksum_mode(checksums)
            .send()
            .await
    }
}

fn length(key: &str, length: Option<i64>) -> Stored<u64> {
    let length = length.and_then(|it| u64::try_from(it).ok());
    length.ok_or_else(|| StoreError::unavailable(S3Error::NoLength(key.to_owned())))
}

fn name(checksum: &Checksum) -> String {
    let name = checksum.to_string();
    format!("{}/{name}.crate", &name[..2])
}

async fn body_of(source: Source) -> Stored<ByteStream> {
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

/// Returns whether the object contains these bytes. If the server stores neither the checksum nor the metadata, the answer is no
/// and the bytes are sent again.
fn is_same(found: &HeadObjectOutput, checksum: &Checksum, bytes: u64) -> bool {
    let length = found.content_length.and_then(|it| u64::try_from(it).ok());
    let verified = found.checksum_sha256.as_ref() == Some(&BASE64_STANDARD.encode(checksum.0));
    let named = found.metadata().and_then(|it| it.get(SHA256)) == Some(&checksum.to_string());
    length == Some(bytes) && (verified || named)
}

/// Verifies the bytes before an upload, because some servers ignore the checksum header.
async fn verify(checksum: &Checksum, source: Source, bytes: u64) -> Stored<()> {
    let hashed = crate::blocking::spawn_blocking(move || {
        verified::copy(&mut source.open()?, &mut std::io::sink())
    })
    .await
    .map_err(StoreError::unavailable)?;
    if hashed.map_err(StoreError::unavailable)? != (*checksum, bytes) {
        return Err(StoreError::Corrupt((*checksum).into()));
    }
    Ok(())
}
