//! The S3 client for any compatible store: retries, timeouts and headers.

use std::time::Duration;

use aws_sdk_s3::Client;
use aws_sdk_s3::config::retry::{ClassifyRetry, RetryAction, RetryConfig};
use aws_sdk_s3::config::timeout::TimeoutConfig;
use aws_sdk_s3::config::{
    Builder, RequestChecksumCalculation, ResponseChecksumValidation, StalledStreamProtectionConfig,
};
use aws_smithy_runtime_api::client::interceptors::context::InterceptorContext;
use aws_smithy_runtime_api::client::retries::classifiers::RetryClassifierPriority;
use aws_smithy_types::retry::ErrorKind;

use super::encryption::request_encryption;
use super::options::S3Options;

const ATTEMPTS: u32 = 3;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum speed of an upload. Slower ones time out.
const UPLOAD_BYTES_PER_SECOND: u64 = 1024 * 1024;
/// R2 and Google Cloud Storage accept one write a second for each name.
pub(super) const THROTTLING_PAUSE: Duration = Duration::from_millis(1100);

/// What the SDK does after status 429. By default, it retries too early or not at all, depending on the error code.
#[derive(Debug)]
pub(super) struct ThrottlingPolicy(pub(super) RetryAction);

impl ClassifyRetry for ThrottlingPolicy {
    fn classify_retry(&self, call: &InterceptorContext) -> RetryAction {
        match call.response() {
            Some(response) if response.status().as_u16() == 429 => self.0.clone(),
            _ => RetryAction::NoActionIndicated,
        }
    }

    fn name(&self) -> &'static str {
        "status 429"
    }

    fn priority(&self) -> RetryClassifierPriority {
        RetryClassifierPriority::run_after(RetryClassifierPriority::transient_error_classifier())
    }
}

/// Adds everything that does not depend on the environment.
pub(crate) fn configured(base: Builder, options: &S3Options) -> Client {
    let stall = StalledStreamProtectionConfig::enabled().grace_period(options.timeout / 2);
    let wait = RetryAction::retryable_error_with_explicit_delay(
        ErrorKind::ThrottlingError,
        THROTTLING_PAUSE,
    );
    let mut builder = base
        .force_path_style(options.path_style)
        .retry_config(RetryConfig::standard().with_max_attempts(ATTEMPTS))
        .retry_classifier(ThrottlingPolicy(wait))
        .timeout_config(short_call(options.timeout))
        .stalled_stream_protection(stall.build())
        // Our uploads set their checksum themselves, if the store accepts one.
        .request_checksum_calculation(RequestChecksumCalculation::WhenRequired)
        // We verify what we read. The SDK would do it a second time, and report corrupt data as a broken connection.
        .response_checksum_validation(ResponseChecksumValidation::WhenRequired);
    if let Some(endpoint) = options.endpoint_without_userinfo() {
        builder = builder.endpoint_url(endpoint);
    }
    if let Some(encryption) = &options.encryption {
        builder = request_encryption(builder, encryption);
    }
    Client::from_conf(builder.build())
}

pub(super) fn connect_timeout(timeout: Duration) -> Duration {
    CONNECT_TIMEOUT.min(timeout / 2)
}

/// Timeouts for a short call. One attempt gets half of the time, so that a dead connection leaves time for a retry.
fn short_call(timeout: Duration) -> TimeoutConfig {
    limits(timeout, timeout / 2, timeout)
}

/// Timeouts for an upload of `bytes` bytes. One attempt may use all of the time, because the stall protection closes connections
/// that make no progress.
pub(crate) fn upload(timeout: Duration, bytes: u64) -> TimeoutConfig {
    let for_all = timeout + Duration::from_secs(bytes / UPLOAD_BYTES_PER_SECOND);
    limits(timeout, for_all, for_all)
}

/// Timeouts for one of the many calls that upload a large object. Several attempts get the time of an upload, because one lost answer must not
/// cost the whole object.
pub(crate) fn part(timeout: Duration, bytes: u64) -> TimeoutConfig {
    let for_one = timeout + Duration::from_secs(bytes / UPLOAD_BYTES_PER_SECOND);
    limits(timeout, for_one, for_one * ATTEMPTS)
}

fn limits(configured: Duration, for_one: Duration, for_all: Duration) -> TimeoutConfig {
    TimeoutConfig::builder()
        .connect_timeout(connect_timeout(configured))
        .operation_attempt_timeout(for_one)
        .operation_timeout(for_all)
        .build()
}
