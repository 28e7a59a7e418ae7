//! Stores what is too large for the log: tarballs by checksum, and the parts of container images as objects. Supports two kinds of store: S3
//! and a directory.

mod blocking;
mod calls;
mod client;
mod condition;
mod disk;
#[cfg(test)]
mod faulty_s3;
mod incoming;
mod leftovers;
mod objects;
#[cfg(test)]
mod objects_tests;
#[cfg(not(feature = "simulation"))]
mod plain_http;
mod proof;
mod remedies;
mod s3;
mod shelf;
#[cfg(feature = "simulation")]
mod simulation;
mod source;
mod verified;

use std::error::Error;
use std::fmt;
use std::iter::successors;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, ObjectId};
use futures::Stream;

use crate::condition::Condition;
use crate::disk::Disk;
use crate::s3::S3;
use crate::shelf::Bucket;

pub use condition::Trouble;
pub use objects::{OBJECT_BYTES_MAX, ObjectWriter, new_object_id};
pub use shelf::{Object, Shelf, ShelfError, Stamp};
pub use source::{OpenSource, Source};

/// Directory or key prefix for the records about nodes.
const NODE_RECORDS: &str = "nodes";
/// The same for the records about mirrors.
const MIRROR_RECORDS: &str = "mirrors";
/// The same for the records about objects that no image needs.
const SWEEP_RECORDS: &str = "sweep";
/// The same for the numbers of downloads.
const DOWNLOAD_RECORDS: &str = "downloads";
/// The same for the positions of webhooks.
const WEBHOOK_RECORDS: &str = "webhooks";
/// Record that is written to find out whether a store accepts writes again, and its size.
const WRITE_TEST: &str = "write-test";
const WRITE_TEST_BYTES: usize = 64 * 1024;
/// How long an upload waits until it is known that the other nodes use this store, too. A cluster that has just started finds that out
/// within a second.
const SHARED_PATIENCE: Duration = Duration::from_secs(5);

/// A tarball store.
#[derive(Debug, Clone)]
pub enum Store {
    Disk(Disk),
    S3(S3),
}

#[derive(Debug, Clone)]
pub struct S3Options {
    pub bucket: String,
    /// Key prefix without a leading slash. May be empty.
    pub prefix: String,
    pub region: Option<String>,
    pub endpoint: Option<String>,
    pub path_style: bool,
    /// Static credentials. `None` uses the SDK's default chain.
    pub credentials: Option<(String, String)>,
    /// Whether to send checksum headers with uploads.
    pub checksums: bool,
    /// Timeout for a call with all its retries. An upload gets one more second per MiB.
    pub timeout: Duration,
    /// If set, answer downloads with a presigned URL that is valid for this long, instead of streaming.
    pub redirect: Option<Duration>,
}

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The store does not have it, although it should.
    #[error("the {0} is not in the store")]
    Absent(Item),
    /// The bytes in the store, or the bytes to be stored, do not match the checksum or the size.
    #[error("the bytes of the {0} do not match its checksum or its size")]
    Corrupt(Item),
    /// The store is unreachable or rejected the call. A retry may succeed.
    #[error("the tarball store is not available")]
    Unavailable(#[source] Box<dyn Error + Send + Sync>),
    /// This node must not store anything here at the moment, for this reason.
    #[error("{0}")]
    NotShared(String),
}

/// What an error is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Item {
    File(Checksum),
    Object(ObjectId),
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Item::File(checksum) => write!(f, "tarball {checksum}"),
            Item::Object(object) => write!(f, "object {object}"),
        }
    }
}

impl From<Checksum> for Item {
    fn from(checksum: Checksum) -> Item {
        Item::File(checksum)
    }
}

impl From<ObjectId> for Item {
    fn from(object: ObjectId) -> Item {
        Item::Object(object)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0} has no file CLUSTER; is it mounted?")]
struct Unclaimed(String);

impl StoreError {
    fn unavailable(cause: impl Into<Box<dyn Error + Send + Sync>>) -> StoreError {
        StoreError::Unavailable(cause.into())
    }

    fn with_causes(&self) -> String {
        with_causes(self)
    }
}

fn with_causes(error: &dyn Error) -> String {
    let causes = successors(Some(error), |error| (*error).source());
    let causes: Vec<_> = causes.map(ToString::to_string).collect();
    causes.join(": ")
}

pub type ChunkStream = Pin<Box<dyn Stream<Item = Result<Bytes, StoreError>> + Send>>;

/// How to answer a download.
pub enum Download {
    /// Stream of `bytes` bytes. If they do not match the checksum, the stream ends with `Corrupt` before its last chunk.
    Stream { bytes: u64, stream: ChunkStream },
    /// Redirect the client to this URL. The existence of the tarball was not checked. cargo verifies what it downloads.
    Redirect(String),
}

impl Store {
    /// Opens the directory, and creates it if necessary. If that fails, for example because a share is not mounted yet, the next write
    /// tries it again.
    pub async fn disk(directory: PathBuf) -> Store {
        calls::prepare("disk");
        Store::Disk(Disk::open(directory).await)
    }

    /// Sends no requests yet, except if the SDK has to look up a region that is missing in the options.
    pub async fn s3(options: S3Options) -> Result<Store, StoreError> {
        calls::prepare("s3");
        let bucket = Bucket::connect(&options).await;
        Ok(Store::S3(S3::new(bucket, options.redirect)))
    }

    /// From now on, stores new tarballs with fewer syncs, in a place where releases before 0.3 do not find them.
    pub fn store_flat(&self) {
        if let Store::Disk(disk) = self {
            disk.store_flat();
        }
    }

    /// Verifies the bytes of `source` and stores them under `checksum`. They are durable when this returns. Storing the same bytes
    /// twice creates one object.
    /// Fails with `Corrupt` and stores nothing if the size is not `tarball_bytes` or the checksum does not match.
    pub async fn put(
        &self,
        checksum: &Checksum,
        source: impl Into<Source>,
        tarball_bytes: u64,
    ) -> Result<(), StoreError> {
        self.must_be_shared(SHARED_PATIENCE).await?;
        let put = self.put_here(checksum, source.into(), tarball_bytes).await;
        self.note_write(&put);
        put
    }

    async fn must_be_shared(&self, patience: Duration) -> Result<(), StoreError> {
        let shared = self.condition().wait_resolved(Trouble::NotShared, patience);
        shared.await.map_err(StoreError::NotShared)
    }

    async fn put_here(
        &self,
        checksum: &Checksum,
        source: Source,
        tarball_bytes: u64,
    ) -> Result<(), StoreError> {
        self.must_be_claimed().await?;
        let put = async {
            match self {
                Store::Disk(disk) => disk.put(checksum, source, tarball_bytes).await,
                Store::S3(s3) => s3.put(checksum, source, tarball_bytes).await,
            }
        };
        self.call("put", Box::pin(put)).await?;
        self.count_stored(tarball_bytes);
        Ok(())
    }

    /// Fails if no cluster has claimed this store, because then it is not the store that the other nodes use. Checks until it has
    /// seen a claim once.
    async fn must_be_claimed(&self) -> Result<(), StoreError> {
        let seen = match self {
            Store::Disk(disk) => &disk.claimed,
            Store::S3(s3) => &s3.claimed,
        };
        if seen.load(Ordering::Acquire) || self.claimed_by().await?.is_some() {
            return Ok(());
        }
        Err(StoreError::unavailable(Unclaimed(self.describe())))
    }

    /// Remembers whether the store accepts writes.
    fn note_write(&self, written: &Result<(), StoreError>) {
        match written {
            Ok(()) => {
                self.note(Trouble::NotWritable, None);
            }
            Err(error) => self.note_failure(error),
        }
    }

    fn note_failure(&self, error: &StoreError) {
        match error {
            StoreError::Unavailable(_) => {
                self.note(Trouble::NotWritable, Some(error.with_causes()));
            }
            // The upload was wrong, not the store, or nothing was written.
            StoreError::Absent(_) | StoreError::Corrupt(_) | StoreError::NotShared(_) => {}
        }
    }

    /// After a failed write: finds out whether the store accepts writes again.
    pub async fn retry_write(&self) {
        if self.condition().get(Trouble::NotWritable).is_none() {
            return;
        }
        let records = self.node_records();
        let written = async {
            self.must_be_claimed().await?;
            self.check().await?;
            let test = Bytes::from_static(&[0; WRITE_TEST_BYTES]);
            let written = records.put(WRITE_TEST, test).await;
            written.map_err(StoreError::unavailable)
        };
        self.note_write(&written.await);
    }

    /// Records a problem of this store for operators, or that it is resolved. Returns whether that is news.
    pub fn note(&self, trouble: Trouble, message: Option<String>) -> bool {
        self.condition().note(trouble, message)
    }

    pub fn has(&self, trouble: Trouble) -> bool {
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

    fn condition(&self) -> &Condition {
        match self {
            Store::Disk(disk) => &disk.condition,
            Store::S3(s3) => &s3.condition,
        }
    }

    /// Returns what to answer to a client that downloads the tarball.
    pub async fn get(&self, checksum: &Checksum) -> Result<Download, StoreError> {
        if let Store::S3(s3) = self
            && let Some(validity) = s3.redirect
        {
            let presign = Box::pin(s3.presign(checksum, validity));
            return Ok(Download::Redirect(self.call("get", presign).await?));
        }
        let (bytes, stream) = self.read(checksum).await?;
        Ok(Download::Stream { bytes, stream })
    }

    /// Like [`Store::get`], but for a tarball that the store may not have.
    pub async fn find(&self, checksum: &Checksum) -> Result<Option<Download>, StoreError> {
        if matches!(self, Store::S3(s3) if s3.redirect.is_some()) {
            // A signed URL does not show whether the tarball exists.
            return if self.contains(checksum).await? {
                Ok(Some(self.get(checksum).await?))
            } else {
                Ok(None)
            };
        }
        let find = async {
            match self.open(checksum).await {
                Err(StoreError::Absent(_)) => Ok(None),
                opened => opened.map(Some),
            }
        };
        let found = self.call("find", Box::pin(find)).await?;
        Ok(found.map(|(bytes, stream)| Download::Stream {
            bytes,
            stream: self.count_read(stream),
        }))
    }

    /// Returns the size of the tarball and a stream of its bytes, even if clients are redirected. The stream ends like
    /// [`Download::Stream`].
    pub async fn read(&self, checksum: &Checksum) -> Result<(u64, ChunkStream), StoreError> {
        let read = Box::pin(self.open(checksum));
        let (bytes, stream) = self.call("get", read).await?;
        Ok((bytes, self.count_read(stream)))
    }

    /// Returns where the tarball can be read without a request, if the store is a directory. Its bytes are not verified.
    pub async fn file(&self, checksum: &Checksum) -> Result<Option<Source>, StoreError> {
        let file = async {
            match self {
                Store::Disk(disk) => disk.file(checksum).await,
                Store::S3(_) => Ok(None),
            }
        };
        let file = self.call("size", Box::pin(file)).await?;
        Ok(file.as_ref().map(Source::from))
    }

    async fn open(&self, checksum: &Checksum) -> Result<(u64, ChunkStream), StoreError> {
        match self {
            Store::Disk(disk) => disk.read(checksum).await,
            Store::S3(s3) => s3.read(checksum).await,
        }
    }

    /// Returns whether the tarball exists. Does not read its bytes; use `get` to verify them.
    pub async fn contains(&self, checksum: &Checksum) -> Result<bool, StoreError> {
        Ok(self.size(checksum).await?.is_some())
    }

    /// Returns the size of the tarball, or `None` if it does not exist. Does not read its bytes.
    pub async fn size(&self, checksum: &Checksum) -> Result<Option<u64>, StoreError> {
        Ok(self.sizes(vec![*checksum]).await?.pop().flatten())
    }

    /// Like [`Store::size`], for several tarballs. In a directory, this costs much less than a call for each of them.
    pub async fn sizes(&self, checksums: Vec<Checksum>) -> Result<Vec<Option<u64>>, StoreError> {
        let sizes = async {
            match self {
                Store::Disk(disk) => disk.sizes(checksums).await,
                Store::S3(s3) => s3.sizes(checksums).await,
            }
        };
        self.call("size", Box::pin(sizes)).await
    }

    /// Checks whether the store is reachable now.
    pub async fn check(&self) -> Result<(), StoreError> {
        let check = async {
            match self {
                Store::Disk(disk) => disk.check().await,
                Store::S3(s3) => s3.check().await,
            }
        };
        self.call("check", Box::pin(check)).await
    }

    /// Claims this store for `cluster` when a cluster is founded, unless another cluster has claimed it. Returns the cluster that
    /// holds the claim afterwards.
    /// Checks first, then writes conditionally and reads the claim back. Some S3 servers ignore `If-None-Match`. With these, two
    /// clusters that claim at the same moment may both see success, and the last claim stays.
    pub async fn claim(&self, cluster: &str) -> Result<String, StoreError> {
        let claim = async {
            match self {
                Store::Disk(disk) => disk.claim(cluster).await,
                Store::S3(s3) => s3.claim(cluster).await,
            }
        };
        self.call("claim", Box::pin(claim)).await
    }

    /// Transfers the claim from `from` to `to`, if `from` holds it, and returns the holder afterwards. Only for a restore that an
    /// operator started: of two concurrent calls, both may see success, and the last claim stays.
    pub async fn reclaim(&self, from: &str, to: &str) -> Result<String, StoreError> {
        let reclaim = async {
            match self {
                Store::Disk(disk) => disk.reclaim(from, to).await,
                Store::S3(s3) => s3.reclaim(from, to).await,
            }
        };
        self.call("reclaim", Box::pin(reclaim)).await
    }

    /// Returns the cluster that has claimed this store, if any. A joining node rejects a store that its cluster has not claimed.
    pub async fn claimed_by(&self) -> Result<Option<String>, StoreError> {
        let claimed_by = async {
            match self {
                Store::Disk(disk) => disk.claimed_by().await,
                Store::S3(s3) => s3.claimed_by().await,
            }
        };
        self.call("claimed_by", Box::pin(claimed_by)).await
    }

    /// Returns the small objects with information about the nodes that use this store.
    pub fn node_records(&self) -> Shelf {
        self.records(NODE_RECORDS)
    }

    /// Returns the small objects with information about the mirrors whose tarballs are in this store.
    pub fn mirror_records(&self) -> Shelf {
        self.records(MIRROR_RECORDS)
    }

    /// Returns the small objects with which the sweep remembers what no image needs.
    pub fn sweep_records(&self) -> Shelf {
        self.records(SWEEP_RECORDS)
    }

    /// Returns the small objects with the numbers of downloads.
    pub fn download_records(&self) -> Shelf {
        self.records(DOWNLOAD_RECORDS)
    }

    /// Returns the small objects that say how far the receivers of webhooks are.
    pub fn webhook_records(&self) -> Shelf {
        self.records(WEBHOOK_RECORDS)
    }

    fn records(&self, directory: &str) -> Shelf {
        match self {
            Store::Disk(disk) => Shelf::inside(disk.path(directory)),
            Store::S3(s3) => Shelf::within(&s3.bucket, directory),
        }
    }

    /// Returns whether the tarballs are in a directory. If they are, a backup contains them, too.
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
    pub async fn free_bytes(&self) -> Result<Option<u64>, StoreError> {
        match self {
            Store::Disk(disk) => disk.free_bytes().await,
            Store::S3(_) => Ok(None),
        }
    }

    /// Returns access to this store for a restore. Its node is in no cluster yet, so it has not compared the store with that of others, and
    /// could store nothing.
    pub fn for_restore(&self) -> Store {
        match self {
            Store::Disk(disk) => Store::Disk(disk.for_restore()),
            Store::S3(s3) => Store::S3(s3.for_restore()),
        }
    }

    /// Kind and location of the store (`s3` or `disk`), for logs and status.
    pub fn describe(&self) -> String {
        match self {
            Store::Disk(disk) => disk.describe(),
            Store::S3(s3) => s3.describe(),
        }
    }
}
