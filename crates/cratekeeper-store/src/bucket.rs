//! Requests to the keys of an S3 bucket below a prefix.

pub(crate) mod client;
#[cfg(not(feature = "simulation"))]
mod credentials;
mod encryption;
#[cfg(not(feature = "simulation"))]
mod environment;
#[cfg(not(feature = "simulation"))]
mod https;
pub(crate) mod options;
#[cfg(not(feature = "simulation"))]
mod plain_http;
pub(crate) mod remedies;
mod replacing;
mod resuming;
#[cfg(feature = "simulation")]
mod simulation;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use aws_sdk_s3::Client;
use aws_sdk_s3::config::Builder;
use aws_sdk_s3::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_s3::operation::get_object::builders::GetObjectFluentBuilder;
use aws_sdk_s3::operation::get_object::{GetObjectError, GetObjectOutput};
use aws_sdk_s3::operation::put_object::builders::PutObjectFluentBuilder;
use aws_sdk_s3::operation::put_object::{PutObjectError, PutObjectOutput};
use aws_sdk_s3::presigning::PresigningConfig;
use aws_sdk_s3::primitives::ByteStream;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use client::{configured, upload};
use cratekeeper_domain::Checksum;
use options::S3Options;
use remedies::{Remedies, TimeoutHint};

use crate::entry::{Entry, Stamp};
use crate::error::{Cause, StoreError};

#[derive(Debug, Clone)]
pub(crate) struct Bucket {
    pub(crate) client: Client,
    pub(crate) name: String,
    /// Empty, or ends with a slash.
    prefix: String,
    endpoint: Option<Arc<str>>,
    pub(crate) timeout: Duration,
    /// Whether the store accepts checksum headers.
    pub(crate) checksums: bool,
    /// The server accepts an ETag in a condition only without its quotes.
    wants_bare_etags: Arc<AtomicBool>,
    remedies: Arc<Remedies>,
}

/// Returns `None` if the answer is that there is no such object.
pub(crate) fn found(
    answer: Result<GetObjectOutput, SdkError<GetObjectError>>,
) -> Result<Option<GetObjectOutput>, Box<SdkError<GetObjectError>>> {
    match answer {
        Err(SdkError::ServiceError(error)) if error.err().is_no_such_key() => Ok(None),
        answer => answer.map(Some).map_err(Box::new),
    }
}

impl Bucket {
    pub(crate) async fn connect(options: &S3Options) -> Bucket {
        let timeout_hint = TimeoutHint::default();
        #[cfg(feature = "simulation")]
        let base = simulation::base(options);
        #[cfg(not(feature = "simulation"))]
        let base = Box::pin(environment::base(options, timeout_hint.clone())).await;
        Bucket::with(configured(base, options), options, timeout_hint)
    }

    pub(crate) fn with(client: Client, options: &S3Options, timeout_hint: TimeoutHint) -> Bucket {
        let prefix = options.prefix.trim_matches('/');
        let slash = if prefix.is_empty() { "" } else { "/" };
        Bucket {
            client,
            name: options.bucket.clone(),
            prefix: format!("{prefix}{slash}"),
            endpoint: options.endpoint_without_userinfo().map(Arc::from),
            timeout: options.timeout,
            checksums: options.checksums,
            wants_bare_etags: Arc::default(),
            remedies: Arc::new(Remedies::new(options, timeout_hint)),
        }
    }

    /// Returns the part of the bucket in this directory. All keys of its requests begin with that.
    pub(crate) fn within(&self, directory: &str) -> Bucket {
        Bucket { prefix: format!("{}{directory}/", self.prefix), ..self.clone() }
    }

    pub(crate) fn describe(&self) -> String {
        let place = format!("s3://{}/{}", self.name, self.prefix);
        match &self.endpoint {
            Some(endpoint) => format!("{place} at {endpoint}"),
            None => place,
        }
    }

    pub(crate) fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Builds a request to read the object, without sending it.
    pub(crate) fn request(&self, name: &str) -> GetObjectFluentBuilder {
        let get = self.client.get_object().bucket(&self.name);
        get.key(self.key(name))
    }

    /// Returns a URL at which clients can download the object without credentials while it is valid.
    pub(crate) async fn presign(
        &self,
        name: &str,
        validity: Duration,
    ) -> Result<String, StoreError> {
        let presigning = PresigningConfig::expires_in(validity).map_err(StoreError::unavailable)?;
        let presigned = self
            .request(name)
            .presigned(presigning)
            .await
            .map_err(|error| StoreError::Unavailable(self.explain(error)))?;
        Ok(presigned.uri().to_owned())
    }

    /// Returns the object with its body still to be read, or `None` if it does not exist.
    pub(crate) async fn open(&self, name: &str) -> Result<Option<GetObjectOutput>, Cause> {
        let found = found(self.request(name).send().await);
        found.map_err(|error| self.explain(*error))
    }

    pub(crate) async fn get(&self, name: &str) -> Result<Option<Entry>, Cause> {
        let Some(found) = self.open(name).await? else {
            return Ok(None);
        };
        let stamp = Stamp(found.e_tag().unwrap_or_default().to_owned());
        let bytes = found.body.collect().await?.into_bytes();
        Ok(Some(Entry { bytes, stamp }))
    }

    pub(crate) async fn put(&self, name: &str, bytes: &Bytes) -> Result<(), Cause> {
        let sent = self.upload(name, self.put_of(bytes), bytes.len() as u64).await;
        sent.map(drop).map_err(|error| self.explain_write(error))
    }

    pub(crate) async fn remove(&self, name: &str) -> Result<(), Cause> {
        let remove = self.client.delete_object().bucket(&self.name);
        match remove.key(self.key(name)).send().await {
            // Unlike S3, Google Cloud Storage reports that there was nothing to delete.
            Err(error) if error.code() != Some("NoSuchKey") => Err(self.explain(error)),
            _ => Ok(()),
        }
    }

    /// Builds a request to store these bytes, without sending it.
    fn put_of(&self, bytes: &Bytes) -> PutObjectFluentBuilder {
        let checksum = self.checksums.then(|| BASE64_STANDARD.encode(Checksum::of(bytes).0));
        self.client.put_object().set_checksum_sha256(checksum).body(ByteStream::from(bytes.clone()))
    }

    /// Sends `put`, whose body has this length.
    pub(crate) async fn upload(
        &self,
        name: &str,
        put: PutObjectFluentBuilder,
        bytes: u64,
    ) -> Result<PutObjectOutput, SdkError<PutObjectError>> {
        let settings = Builder::new().timeout_config(upload(self.timeout, bytes));
        put.bucket(&self.name)
            .key(self.key(name))
            .customize()
            .config_override(settings)
            .send()
            .await
    }
}
