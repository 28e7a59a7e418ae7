//! Adds the headers for server-side encryption to every write.
//!
//! Amazon S3 rejects them on the later calls of a multipart upload. MinIO applies its policy to each call, so it needs them there, too.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use aws_sdk_s3::config::interceptors::{
    BeforeDeserializationInterceptorContextRef, BeforeTransmitInterceptorContextMut,
    InterceptorContext,
};
use aws_sdk_s3::config::retry::{ClassifyRetry, RetryAction};
use aws_sdk_s3::config::{Builder, ConfigBag, Intercept, RuntimeComponents};
use aws_sdk_s3::operation::complete_multipart_upload::CompleteMultipartUploadError;
use aws_sdk_s3::operation::upload_part::UploadPartError;
use aws_smithy_runtime_api::client::orchestrator::Metadata;
use aws_smithy_types::config_bag::{Storable, StoreReplace};

use super::options::Encryption;
use crate::error::Cause;

const ALGORITHM: &str = "x-amz-server-side-encryption";
const KMS_KEY: &str = "x-amz-server-side-encryption-aws-kms-key-id";

pub(super) fn request_encryption(builder: Builder, encryption: &Encryption) -> Builder {
    let headers = EncryptionHeaders { encryption: encryption.clone(), on_parts: Arc::default() };
    builder.interceptor(headers.clone()).retry_classifier(headers)
}

#[derive(Debug, Clone)]
struct EncryptionHeaders {
    encryption: Encryption,
    /// Whether the server is known to accept the headers on parts and the completion.
    on_parts: Arc<AtomicBool>,
}

/// Whether the previous attempt of this call was denied. That can have other causes, so it must not affect other calls.
#[derive(Debug)]
struct Denial(bool);

impl Storable for Denial {
    type Storer = StoreReplace<Denial>;
}

impl Intercept for EncryptionHeaders {
    fn name(&self) -> &'static str {
        "encryption headers"
    }

    fn modify_before_signing(
        &self,
        call: &mut BeforeTransmitInterceptorContextMut<'_>,
        _components: &RuntimeComponents,
        settings: &mut ConfigBag,
    ) -> Result<(), Cause> {
        let on_parts = self.on_parts.load(Ordering::Relaxed) || was_denied(settings);
        match operation(settings) {
            "PutObject" | "CreateMultipartUpload" => {}
            "UploadPart" | "CompleteMultipartUpload" if on_parts => {}
            _ => return Ok(()),
        }

        let headers = call.request_mut().headers_mut();
        headers.try_insert(ALGORITHM, self.encryption.algorithm.clone())?;
        if let Some(key) = &self.encryption.kms_key_id {
            headers.try_insert(KMS_KEY, key.clone())?;
        }
        Ok(())
    }

    fn read_after_transmit(
        &self,
        call: &BeforeDeserializationInterceptorContextRef<'_>,
        _components: &RuntimeComponents,
        settings: &mut ConfigBag,
    ) -> Result<(), Cause> {
        let server = call.response().headers().get("server").unwrap_or_default();
        let status = call.response().status().as_u16();
        let remember = |on_parts: bool| self.on_parts.store(on_parts, Ordering::Relaxed);

        match (operation(settings), status) {
            // The denial of a large part can look like a broken connection, so do not wait for it.
            ("CreateMultipartUpload", _) if server.starts_with("MinIO") => remember(true),
            ("UploadPart", 200) if was_denied(settings) => remember(true),
            ("UploadPart" | "CompleteMultipartUpload", 400 | 501) => remember(false),
            _ => {}
        }
        settings.interceptor_state().store_put(Denial(status == 403));
        Ok(())
    }
}

/// Repeats a rejected part the other way, because a reverse proxy can hide the name of the server.
impl ClassifyRetry for EncryptionHeaders {
    fn classify_retry(&self, call: &InterceptorContext) -> RetryAction {
        match status_of_failed_part(call) {
            Some(400 | 403 | 501) => RetryAction::server_error(),
            _ => RetryAction::NoActionIndicated,
        }
    }

    fn name(&self) -> &'static str {
        "encryption headers"
    }
}

fn operation(settings: &ConfigBag) -> &str {
    settings.load::<Metadata>().map_or("", Metadata::name)
}

fn was_denied(settings: &ConfigBag) -> bool {
    matches!(settings.load::<Denial>(), Some(Denial(true)))
}

fn status_of_failed_part(call: &InterceptorContext) -> Option<u16> {
    let error = call.output_or_error()?.err()?.as_operation_error()?;
    let is_part = error.downcast_ref::<UploadPartError>().is_some()
        || error.downcast_ref::<CompleteMultipartUploadError>().is_some();
    call.response().filter(|_| is_part).map(|response| response.status().as_u16())
}
