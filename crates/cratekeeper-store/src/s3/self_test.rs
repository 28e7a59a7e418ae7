//! Tries each operation that a node needs from a bucket, so that the operator learns of a missing one before clients do.

use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::{random_bytes, with_causes};
use cratekeeper_domain::ObjectId;
use futures::future::BoxFuture;
use tokio::time::sleep;
use uuid::Uuid;

use super::S3;
use super::parts::upload_as_part;
use crate::bucket::Bucket;
use crate::error::{Cause, StoreError};
use crate::layout::NODE_RECORDS;
use crate::record_store::{Place, RecordStore};

const RECORD: &str = "record";
const PARTS: &str = "parts";
/// The folder and the content of all checks of a configuration. With equal content, one check can read what another has written.
const CHECK_FOLDER: &str = "check";
const CHECK_CONTENT: &str = "written by `cratekeeper config check --online`\n";
const CHECK_RETRIES: u32 = 3;
/// No upload gets this ID.
const UNUSED: ObjectId = ObjectId([0; 16]);

impl S3 {
    /// Returns a message about the first operation that fails. Two small objects stay for each node, because it may not delete them.
    pub(crate) async fn self_test(&self, node: u64) -> Result<(), String> {
        let folder = test_folder(&self.bucket, &node.to_string());
        self.try_operations(&folder, &Bytes::from(Uuid::new_v4().to_string())).await
    }

    /// Like the self-test of a node, but needs no node ID, and can run on several machines at the same time.
    pub(crate) async fn shared_self_test(&self) -> Result<(), String> {
        let (folder, content) =
            (test_folder(&self.bucket, CHECK_FOLDER), Bytes::from(CHECK_CONTENT));
        write_check_record(&self.bucket).await?;

        // Some stores end or throttle an upload if another one has the same name.
        for _ in 0..CHECK_RETRIES {
            if Box::pin(self.try_operations(&folder, &content)).await.is_ok() {
                return Ok(());
            }
            let [jitter] = random_bytes::<1>();
            sleep(Duration::from_millis(4 * u64::from(jitter))).await;
        }
        Box::pin(self.try_operations(&folder, &content)).await
    }

    async fn try_operations(&self, folder: &Bucket, content: &Bytes) -> Result<(), String> {
        replace(folder, content).await.map_err(failure(
            "replace a record (PutObject with If-Match)",
            "Mirrors, backups and webhooks need this. Allow s3:PutObject, and use a store with conditional writes and consistent reads",
        ))?;
        read_range(folder, content).await.map_err(failure(
            "read a range (GetObject with Range)",
            "Downloads need this. Let the store and its proxies accept the header Range",
        ))?;
        list(folder).await.map_err(failure(
            "list objects (ListObjectsV2)",
            "Backups and garbage collection need this. Allow s3:ListBucket, or upgrade the store",
        ))?;
        self.upload(folder, content).await.map_err(failure(
            "accept a multipart upload (UploadPart)",
            "Files over 16 MiB need this. Enable multipart uploads, or set tarballs.checksums = false",
        ))?;
        self.delete_unused().await.map_err(cause_of).map_err(failure(
            "delete an object (DeleteObject)",
            "Garbage collection needs this. Allow s3:DeleteObject for the folder `images`",
        ))
    }

    async fn upload(&self, folder: &Bucket, content: &Bytes) -> Result<(), Cause> {
        let inside = S3 { objects: folder.clone(), ..self.clone() };
        upload_as_part(inside, PARTS.to_owned(), content).await.map_err(cause_of)?;
        let is_stored = folder.get(PARTS).await?.is_some_and(|entry| entry.bytes == *content);
        is_stored.then_some(()).ok_or_else(|| "the upload was not completed".into())
    }

    /// A registry that has only crates needs no permission to delete.
    async fn delete_unused(&self) -> Result<(), StoreError> {
        if self.list_objects(None).await?.is_empty() {
            return Ok(());
        }
        self.delete_object(&UNUSED).await
    }
}

impl RecordStore {
    /// Finds out whether a bucket accepts writes, by overwriting one small object. Does nothing in a directory.
    pub fn check_writes(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            match &self.0 {
                Place::Directory(_) => Ok(()),
                Place::S3(bucket) => write_check_record(bucket).await,
            }
        })
    }
}

fn test_folder(bucket: &Bucket, name: &str) -> Bucket {
    bucket.within(&format!("{NODE_RECORDS}/self-test/{name}"))
}

async fn write_check_record(bucket: &Bucket) -> Result<(), String> {
    let written = test_folder(bucket, CHECK_FOLDER).put(RECORD, &Bytes::from(CHECK_CONTENT)).await;
    written.map_err(|cause| format!("cannot write to {}: {cause}", bucket.describe()))
}

async fn replace(folder: &Bucket, content: &Bytes) -> Result<(), Cause> {
    if folder.get(RECORD).await?.is_none() {
        folder.replace(RECORD, &Bytes::from_static(b"new"), None).await?;
    }
    let stored = folder.get(RECORD).await?.ok_or("a new object is missing")?;
    let replaced = folder.replace(RECORD, content, Some(&stored.stamp)).await?;
    // If the content was there before, the conflict is with another check.
    let is_current = replaced.is_some() || stored.bytes == *content;
    is_current.then_some(()).ok_or_else(|| "the store returns an outdated object".into())
}

async fn read_range(folder: &Bucket, content: &Bytes) -> Result<(), Cause> {
    let found = folder
        .request(RECORD)
        .range("bytes=2-9")
        .send()
        .await
        .map_err(|error| folder.explain(error))?;
    let is_right = found.body.collect().await?.into_bytes() == content[2..=9];
    is_right.then_some(()).ok_or_else(|| "the store returns other bytes".into())
}

async fn list(folder: &Bucket) -> Result<(), Cause> {
    let listed = RecordStore(Place::S3(folder.clone())).list(PARTS).await?;
    let is_listed = listed.iter().any(|entry| entry.name == RECORD);
    is_listed.then_some(()).ok_or_else(|| "the list lacks an object".into())
}

fn cause_of(error: StoreError) -> Cause {
    match error {
        StoreError::Unavailable(cause) => cause,
        other => other.into(),
    }
}

fn failure(operation: &str, remedy: &str) -> impl FnOnce(Cause) -> String {
    move |cause| format!("the bucket cannot {operation}: {}. {remedy}", with_causes(&*cause))
}
