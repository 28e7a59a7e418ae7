//! Objects: the layers and manifests of container images. They arrive in pieces, and can be much larger than files by checksum. The sweep
//! deletes an object when nothing names it any more. Its ID is random and never used twice, so a late deletion cannot remove a new upload.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use cratekeeper_domain::{Checksum, ObjectId};
use cratekeeper_faults::system_time;
use futures::future::BoxFuture;
use uuid::{NoContext, Timestamp, Uuid};

use crate::disk::objects::ObjectFile;
use crate::error::{Item, StoreError};
use crate::health::SHARED_PATIENCE;
use crate::layout::name_of;
use crate::measures::outcome_of;
use crate::proof::Fingerprint;
use crate::s3::parts::{PART_BYTES, PARTS_MAX, Upload};
use crate::store::Store;
use crate::verified::{self, ChunkStream};

/// Maximum size of an object.
pub const OBJECT_BYTES_MAX: u64 = PART_BYTES * PARTS_MAX;

/// Returns the ID of an object whose upload begins now.
pub fn new_object_id() -> ObjectId {
    let now = system_time().duration_since(UNIX_EPOCH).unwrap_or_default();
    // Without a context, because that would keep using a wrong time after the clock was corrected.
    let timestamp = Timestamp::from_unix(NoContext, now.as_secs(), now.subsec_nanos());
    ObjectId(Uuid::new_v7(timestamp).into_bytes())
}

/// Writes a new object. Dropping it removes what was written.
pub struct ObjectWriter {
    store: Store,
    object: ObjectId,
    uploads: PathBuf,
    fingerprint: Fingerprint,
    /// `None` after a write that failed or was interrupted, because bytes may be missing.
    to: Option<Destination>,
}

enum Destination {
    Disk(Box<ObjectFile>),
    S3(Box<Upload>),
}

#[derive(Debug, thiserror::Error)]
#[error("an earlier write to the object {0} has failed")]
struct Incomplete(ObjectId);

impl ObjectWriter {
    /// After an error, or if this future is dropped, the object cannot be finished any more.
    pub fn write(&mut self, piece: Bytes) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let mut to = self.destination()?;
            let (before, more) = (self.fingerprint.bytes, piece.len() as u64);
            self.store.must_allow_growth(before, more, Some(&self.uploads)).await?;

            let written = match &mut to {
                Destination::Disk(file) => file.write(&piece).await,
                Destination::S3(upload) => upload.write(&piece).await,
            };
            written.inspect_err(|error| self.store.note_failed_upload(error))?;
            self.fingerprint.update(&piece);
            self.to = Some(to);
            Ok(())
        })
    }

    /// Makes this file the whole object without a copy, so it must not change afterwards. Call this before any write. Returns `false` if
    /// the bytes must be written instead, as for S3 or another file system.
    pub fn link<'a>(&'a mut self, source: &'a Path) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(async move {
            let Some(Destination::Disk(file)) = &mut self.to else {
                return Ok(false);
            };
            let linked = file.link(source.to_owned()).await;
            let Some(found) = linked.inspect_err(|error| self.store.note_failed_upload(error))?
            else {
                return Ok(false);
            };
            self.fingerprint = found;
            Ok(true)
        })
    }

    /// Returns the fingerprint of everything that was written.
    pub fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    /// Returns the ID of the object, which is durable now. With the checksum of everything that was written, this process can verify reads
    /// quickly from the first one on.
    pub fn finish(
        mut self,
        checksum: Option<Checksum>,
    ) -> BoxFuture<'static, Result<ObjectId, StoreError>> {
        Box::pin(async move {
            let to = self.destination()?;
            // The upload may have taken an hour.
            self.store.must_be_shared(SHARED_PATIENCE).await?;
            let finish = async {
                match to {
                    Destination::Disk(file) => file.finish().await,
                    Destination::S3(upload) => upload.finish().await,
                }
            };
            let finished = self.store.call("put", Box::pin(finish)).await;
            self.store.note_write(&finished);
            finished?;
            self.store.count_stored(self.fingerprint().bytes);
            if let Some(checksum) = checksum {
                let proven = self.store.proven();
                proven.remember(checksum, self.fingerprint());
            }
            Ok(self.object)
        })
    }

    fn destination(&mut self) -> Result<Destination, StoreError> {
        let incomplete = || StoreError::unavailable(Incomplete(self.object));
        self.to.take().ok_or_else(incomplete)
    }
}

impl Store {
    /// Begins a new object with a new ID. It exists when [`ObjectWriter::finish`] returns.
    /// `uploads` is a directory for temporary files. With S3, up to two parts of the object are there.
    pub fn write_object<'a>(
        &'a self,
        uploads: &'a Path,
    ) -> BoxFuture<'a, Result<ObjectWriter, StoreError>> {
        self.copy_object(new_object_id(), uploads)
    }

    /// Like [`Store::write_object`], for an object of another store, or one that this store has lost. Replaces what is left of it. The
    /// caller must write the bytes that the object had.
    pub fn copy_object<'a>(
        &'a self,
        object: ObjectId,
        uploads: &'a Path,
    ) -> BoxFuture<'a, Result<ObjectWriter, StoreError>> {
        Box::pin(async move {
            self.must_be_shared(SHARED_PATIENCE).await?;
            let begin = async {
                self.must_be_claimed().await?;
                Ok(match self {
                    Store::Disk(disk) => {
                        Destination::Disk(Box::new(disk.write_object(object).await?))
                    }
                    Store::S3(s3) => Destination::S3(Box::new(Upload::new(s3, object, uploads))),
                })
            };
            let begun = Box::pin(begin).await;
            Ok(ObjectWriter {
                store: self.clone(),
                object,
                uploads: uploads.to_owned(),
                fingerprint: Fingerprint::default(),
                to: Some(begun.inspect_err(|error| self.note_failed_upload(error))?),
            })
        })
    }

    /// Counts an upload that fails before its last call, like those that fail in it.
    fn note_failed_upload(&self, error: &StoreError) {
        self.count("put", outcome_of(error));
        self.note_failure(error);
    }

    /// Reads the bytes in this range. With the checksum of the whole object, which needs the whole range, the stream ends with `Corrupt`
    /// before its last chunk if the bytes do not match.
    pub fn read_object<'a>(
        &'a self,
        object: &'a ObjectId,
        range: Range<u64>,
        checksum: Option<Checksum>,
    ) -> BoxFuture<'a, Result<ChunkStream, StoreError>> {
        Box::pin(async move {
            let read = async {
                let bytes = range.end.saturating_sub(range.start);
                let chunks = match self {
                    Store::Disk(disk) => disk.read_object(object, range).await?,
                    Store::S3(s3) => s3.read_object(object, range).await?,
                };
                let item = Item::Object(*object);
                Ok(match checksum {
                    Some(checksum) => verified::stream(item, checksum, self.proven(), chunks),
                    None => verified::stream_of_length(item, bytes, chunks),
                })
            };
            let stream = self.call("get", Box::pin(read)).await?;
            Ok(self.count_read(stream))
        })
    }

    /// Returns a URL at which clients can download the object, if the store is configured to redirect. Does not check whether it exists.
    pub fn object_url<'a>(
        &'a self,
        object: &'a ObjectId,
    ) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        Box::pin(async move {
            if let Store::S3(s3) = self
                && let Some(validity) = s3.redirect
            {
                let name = name_of(object);
                let presign = Box::pin(s3.objects.presign(&name, validity));
                return self.call("get", presign).await.map(Some);
            }
            Ok(None)
        })
    }

    /// Returns at most 1,000 objects that follow `after`, and none at the end. They are in the order of the store, not of their IDs: pass the
    /// last one as the next `after`.
    pub fn list_objects(
        &self,
        after: Option<ObjectId>,
    ) -> BoxFuture<'_, Result<Vec<ObjectId>, StoreError>> {
        let list = async move {
            match self {
                Store::Disk(disk) => disk.list_objects(after).await,
                Store::S3(s3) => s3.list_objects(after).await,
            }
        };
        Box::pin(self.call("list", Box::pin(list)))
    }

    /// Returns the size of the object, or `None` if it does not exist.
    pub fn object_bytes<'a>(
        &'a self,
        object: &'a ObjectId,
    ) -> BoxFuture<'a, Result<Option<u64>, StoreError>> {
        let size = async move {
            let bytes = match self {
                Store::Disk(disk) => disk.object_bytes(object).await?,
                Store::S3(s3) => s3.object_bytes(object).await?,
            };
            self.conclusive(bytes).await
        };
        Box::pin(self.call("size", Box::pin(size)))
    }

    /// Fails with `Absent` or `Corrupt` unless the object exists with this size. That counts like a download that fails, because alerts watch
    /// those, and a client that learns of the loss starts none.
    pub fn check_object<'a>(
        &'a self,
        object: &'a ObjectId,
        bytes: u64,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let error = match self.object_bytes(object).await? {
                Some(found) if found == bytes => return Ok(()),
                Some(_) => StoreError::Corrupt(Item::Object(*object)),
                None => StoreError::Absent(Item::Object(*object)),
            };
            // A loss is not certain before the stores are compared, and no upload could repair it until then.
            self.must_be_shared(SHARED_PATIENCE).await?;
            self.count("get", outcome_of(&error));
            Err(error)
        })
    }

    /// Succeeds if the object does not exist.
    pub fn delete_object<'a>(
        &'a self,
        object: &'a ObjectId,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            self.must_be_shared(SHARED_PATIENCE).await?;
            let delete = async {
                self.must_be_claimed().await?;
                match self {
                    Store::Disk(disk) => disk.delete_object(object).await,
                    Store::S3(s3) => s3.delete_object(object).await,
                }
            };
            self.call("delete", Box::pin(delete)).await
        })
    }

    /// Removes what is left of uploads that began at least this long ago and were never finished. Some S3 servers do this themselves, and
    /// cannot be asked for it.
    pub fn end_old_uploads(&self, age: Duration) -> BoxFuture<'_, Result<(), StoreError>> {
        let end = async move {
            match self {
                Store::Disk(disk) => disk.end_old_uploads(age).await,
                Store::S3(s3) => s3.end_old_uploads(age).await,
            }
        };
        Box::pin(self.call("end_old_uploads", Box::pin(end)))
    }
}
