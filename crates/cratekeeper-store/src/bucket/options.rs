//! How to reach a bucket.

use std::time::Duration;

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
