//! Objects in an S3 bucket, as `<prefix>/images/ab/ID`.

use std::io;
use std::ops::Range;
use std::time::{Duration, SystemTime};

use aws_sdk_s3::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_s3::operation::abort_multipart_upload::AbortMultipartUploadError;
use aws_sdk_s3::types::MultipartUpload;
use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_domain::ObjectId;
use cratekeeper_faults::system_time;
use futures::StreamExt;
use futures::stream::{BoxStream, empty};

use super::S3;
use crate::bucket::found;
use crate::bucket::remedies::is_refusal;
use crate::error::{StoreError, StoreResult};
use crate::layout::{LISTED_MAX, name_of};

impl S3 {
    pub(crate) async fn read_object(
        &self,
        object: &ObjectId,
        range: Range<u64>,
    ) -> StoreResult<BoxStream<'static, io::Result<Bytes>>> {
        let bytes = range.end.saturating_sub(range.start);
        if bytes == 0 {
            // S3 has no empty ranges.
            return Ok(empty().boxed());
        }
        let request = self.objects.request(&name_of(object)).range(format!(
            "bytes={}-{}",
            range.start,
            range.end - 1
        ));
        let existing = match found(request.send().await) {
            // The object ends before this range.
            Err(error) if error.code() == Some("InvalidRange") => {
                return Err(StoreError::Corrupt((*object).into()));
            }
            answer => {
                answer.map_err(|error| StoreError::Unavailable(self.objects.explain(*error)))?
            }
        };
        let answer = existing.ok_or(StoreError::Absent((*object).into()))?;
        if answer.content_length.map(i64::cast_unsigned) != Some(bytes) {
            return Err(StoreError::Corrupt((*object).into()));
        }
        Ok(self.objects.resumable_body(name_of(object), range, answer))
    }

    pub(crate) async fn object_bytes(&self, object: &ObjectId) -> StoreResult<Option<u64>> {
        self.size_of(&self.objects.key(&name_of(object))).await
    }

    pub(crate) async fn delete_object(&self, object: &ObjectId) -> StoreResult<()> {
        let removed = self.objects.remove(&name_of(object)).await;
        removed.map_err(StoreError::Unavailable)
    }

    pub(crate) async fn list_objects(&self, after: Option<ObjectId>) -> StoreResult<Vec<ObjectId>> {
        let mut after = after.map(|object| self.objects.key(&name_of(&object)));
        loop {
            let list = self
                .objects
                .client
                .list_objects_v2()
                .bucket(&self.objects.name)
                .prefix(self.objects.key(""))
                .max_keys(i32::try_from(LISTED_MAX).unwrap_or(i32::MAX));
            let page = list
                .set_start_after(after.clone())
                .send()
                .await
                .map_err(|error| StoreError::Unavailable(self.objects.explain(error)))?;
            // A server that ignores `start-after` must not cause an endless loop.
            let all = page.contents().iter().filter_map(|listed| listed.key());
            let mut keys = all.filter(|key| after.as_deref().is_none_or(|after| *key > after));
            let objects: Vec<ObjectId> =
                keys.clone().filter_map(|key| self.object_at(key)).collect();
            let last = keys.next_back().map(str::to_owned);
            if !objects.is_empty() || last.is_none() || page.is_truncated() != Some(true) {
                return Ok(objects);
            }
            // None of these files belongs to the registry.
            after = last;
        }
    }

    /// Returns the object that is stored with this key, if there can be one.
    fn object_at(&self, key: &str) -> Option<ObjectId> {
        let name = key.strip_prefix(&self.objects.key(""))?;
        let (_, id) = name.split_once('/')?;
        let object = ObjectId::parse(id).ok()?;
        (name_of(&object) == name).then_some(object)
    }

    pub(crate) async fn end_old_uploads(&self, age: Duration) -> StoreResult<()> {
        let mut markers = (None, None);
        loop {
            let list = self
                .objects
                .client
                .list_multipart_uploads()
                .bucket(&self.objects.name)
                .prefix(self.objects.key(""))
                .set_key_marker(markers.0.clone());
            let page = match list.set_upload_id_marker(markers.1.clone()).send().await {
                Err(error) if is_refusal(&error) => {
                    tracing::warn!(
                        cause = with_causes(&*self.objects.explain(error)),
                        "cannot list unfinished uploads to the tarball store; configure a lifecycle rule that ends them after a day"
                    );
                    return Ok(());
                }
                page => {
                    page.map_err(|error| StoreError::Unavailable(self.objects.explain(error)))?
                }
            };
            for upload in page.uploads() {
                // Some servers ignore the prefix.
                let object = upload.key().and_then(|key| self.object_at(key));
                if let (Some(object), Some(id)) = (object, upload.upload_id())
                    && is_older(upload, age)
                {
                    self.end_upload(&object, id).await?;
                }
            }
            let next = (page.next_key_marker, page.next_upload_id_marker);
            if page.is_truncated != Some(true) || next == markers {
                return Ok(());
            }
            markers = next;
        }
    }

    /// Ends an old upload. If the server refuses that, it ends it itself, or has done so already.
    async fn end_upload(&self, object: &ObjectId, id: &str) -> StoreResult<()> {
        match self.abort(&name_of(object), id).await {
            Err(error) if !is_refusal(&error) => {
                Err(StoreError::Unavailable(self.objects.explain(error)))
            }
            Err(error) => {
                let cause = with_causes(&*self.objects.explain(error));
                tracing::warn!(%object, cause, "cannot end an old upload");
                Ok(())
            }
            Ok(()) => {
                tracing::info!(%object, "ended an old upload");
                Ok(())
            }
        }
    }

    /// Ends an upload in parts, and deletes these.
    pub(super) async fn abort(
        &self,
        name: &str,
        id: &str,
    ) -> Result<(), SdkError<AbortMultipartUploadError>> {
        let abort = self
            .objects
            .client
            .abort_multipart_upload()
            .bucket(&self.objects.name)
            .key(self.objects.key(name));
        abort.upload_id(id).send().await.map(drop)
    }
}

fn is_older(upload: &MultipartUpload, age: Duration) -> bool {
    let began = upload.initiated().map(|time| SystemTime::try_from(*time)).and_then(Result::ok);
    let elapsed = began.and_then(|began| system_time().duration_since(began).ok());
    elapsed.is_some_and(|elapsed| elapsed >= age)
}
