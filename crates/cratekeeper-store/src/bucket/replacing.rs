//! Conditional writes. Servers differ here: some ignore the condition, some reject it, and some need another spelling. So the ETag is
//! also compared before and after each write, and only another ETag counts as a conflict.

use std::sync::atomic::Ordering;

use aws_sdk_s3::config::Builder;
use aws_sdk_s3::config::retry::RetryAction;
use aws_sdk_s3::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_s3::operation::put_object::PutObjectError;
use bytes::Bytes;
use tokio::time::sleep;

use super::Bucket;
use super::client::{THROTTLING_PAUSE, ThrottlingPolicy, upload};
use super::remedies::is_refusal;
use crate::entry::{Entry, Stamp};
use crate::error::Cause;

const ATTEMPTS_MAX: u32 = 4;

/// How a request states its condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Spelling {
    Standard,
    /// Ceph compares `If-Match` with an ETag that has no quotes.
    Bare,
    /// For servers that reject all conditions. Ceph 16 does so for objects with versions.
    Omitted,
}

#[derive(Debug, thiserror::Error)]
#[error("{0} was written but does not exist")]
struct Lost(String);

impl Bucket {
    /// Returns the new stamp, or `None` if another writer was faster.
    pub(crate) async fn replace(
        &self,
        name: &str,
        bytes: &Bytes,
        expected: Option<&Stamp>,
    ) -> Result<Option<Stamp>, Cause> {
        let is_expected = |found: Option<&Entry>| found.map(|entry| &entry.stamp) == expected;
        if !self.head_confirms(name, expected).await?
            && !is_expected(self.get(name).await?.as_ref())
        {
            return Ok(None);
        }

        let is_bare = self.wants_bare_etags.load(Ordering::Relaxed);
        let mut spelling = if is_bare { Spelling::Bare } else { Spelling::Standard };
        let mut attempts = 1;
        loop {
            let error = match self.put_if(name, bytes, expected, spelling).await {
                Ok(written) => return self.read_back(name, bytes, written).await,
                Err(error) => error,
            };
            match (error.raw_response().map(|it| it.status().as_u16()), error.code()) {
                (Some(412), _) if spelling == Spelling::Standard => spelling = Spelling::Bare,
                (Some(412), _) if self.has_versions(name).await => spelling = Spelling::Omitted,
                (Some(412), _) => spelling = Spelling::Standard,
                (Some(501), _) | (_, Some("NotImplemented")) => spelling = Spelling::Omitted,
                (Some(429), _) => sleep(THROTTLING_PAUSE).await,
                // Another write or a deletion was in progress.
                (Some(409), _) | (_, Some("NoSuchKey")) => {}
                _ => return Err(self.explain_write(error)),
            }

            let found = self.get(name).await?;
            if !is_expected(found.as_ref()) {
                // If it has these bytes, this write has succeeded, and the response was lost.
                return Ok(found.filter(|entry| entry.bytes == *bytes).map(|entry| entry.stamp));
            }
            if attempts == ATTEMPTS_MAX {
                return Err(self.explain_write(error));
            }
            attempts += 1;
        }
    }

    /// Returns the new ETag, if the server reports it.
    async fn put_if(
        &self,
        name: &str,
        bytes: &Bytes,
        expected: Option<&Stamp>,
        spelling: Spelling,
    ) -> Result<Option<Stamp>, SdkError<PutObjectError>> {
        let put = self.put_of(bytes).bucket(&self.name).key(self.key(name));
        let conditional = match (spelling, expected) {
            (Spelling::Omitted, _) => put,
            (_, None) => put.if_none_match("*"),
            (Spelling::Standard, Some(Stamp(tag))) => put.if_match(tag),
            (Spelling::Bare, Some(Stamp(tag))) => put.if_match(tag.trim_matches('"')),
        };

        // 429 often means that another node has just written. If the server ignores conditions, a blind retry would undo that.
        let settings = Builder::new()
            .retry_classifier(ThrottlingPolicy(RetryAction::RetryForbidden))
            .timeout_config(upload(self.timeout, bytes.len() as u64));
        let written = conditional.customize().config_override(settings).send().await?;

        if expected.is_some() {
            self.wants_bare_etags.store(spelling != Spelling::Standard, Ordering::Relaxed);
        }
        Ok(written.e_tag.map(Stamp))
    }

    /// Returns the stamp of an accepted write, unless another write has replaced it.
    async fn read_back(
        &self,
        name: &str,
        bytes: &Bytes,
        written: Option<Stamp>,
    ) -> Result<Option<Stamp>, Cause> {
        if written.is_some() && self.head_confirms(name, written.as_ref()).await? {
            return Ok(written);
        }
        let found = self.get(name).await?.ok_or_else(|| Lost(self.key(name)))?;
        Ok((found.bytes == *bytes).then_some(found.stamp))
    }

    async fn has_versions(&self, name: &str) -> bool {
        let found = self.client.head_object().bucket(&self.name).key(self.key(name)).send().await;
        found.is_ok_and(|object| object.version_id.is_some())
    }

    /// Compares the stamp without a download. After `false`, a download decides, because some policies and proxies reject HEAD.
    async fn head_confirms(&self, name: &str, stamp: Option<&Stamp>) -> Result<bool, Cause> {
        match self.client.head_object().bucket(&self.name).key(self.key(name)).send().await {
            Ok(found) => Ok(stamp.is_some() && found.e_tag.map(Stamp).as_ref() == stamp),
            Err(SdkError::ServiceError(error)) if error.raw().status().as_u16() == 404 => {
                Ok(stamp.is_none())
            }
            Err(error) if is_refusal(&error) => Ok(false),
            Err(error) => Err(self.explain(error)),
        }
    }
}
