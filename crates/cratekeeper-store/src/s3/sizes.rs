//! Asks an S3 server whether a file or an object exists, and for its size.

use aws_sdk_s3::error::SdkError;
use aws_sdk_s3::operation::head_object::{HeadObjectError, HeadObjectOutput};
use aws_sdk_s3::types::ChecksumMode;

use super::{S3, S3Error};
use crate::error::{StoreError, StoreResult};

impl S3 {
    pub(super) async fn size_of(&self, key: &str) -> StoreResult<Option<u64>> {
        match self.head(key).await {
            Ok(found) => length(key, found.content_length).map(Some),
            Err(error) if error.as_service_error().is_some_and(|it| it.is_not_found()) => {
                // A response to HEAD has no body, so a missing object looks the same as a missing bucket.
                self.check().await?;
                Ok(None)
            }
            Err(error) => Err(StoreError::Unavailable(self.bucket.explain(error))),
        }
    }

    pub(super) async fn head(
        &self,
        key: &str,
    ) -> Result<HeadObjectOutput, SdkError<HeadObjectError>> {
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

pub(super) fn length(key: &str, length: Option<i64>) -> StoreResult<u64> {
    let length = length.and_then(|it| u64::try_from(it).ok());
    length.ok_or_else(|| StoreError::unavailable(S3Error::NoLength(key.to_owned())))
}
