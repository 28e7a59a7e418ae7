//! The ways in which S3 services differ. Each option turns on one of them.
//!
//! | option | effect |
//! |---|---|
//! | `--bare-etags` | 412 if `If-Match` has quotes |
//! | `--no-etag-matches` | 412 for each `If-Match` |
//! | `--ignores-conditions` | conditions of writes have no effect |
//! | `--rejects-conditions` | 501 for conditional writes |
//! | `--conflicts` | 409 for the first conditional write to each name |
//! | `--throttles=CODE` | 429 with this code if the name was written less than a second ago |
//! | `--no-checksums` | 400 for headers with checksums |
//! | `--no-part-checksums` | 501 for parts with SHA-256 |
//! | `--ignores-ranges` | each download has the whole object |
//! | `--versions` | each answer names a version of the object |
//! | `--needs-length` | 411 for a POST without `Content-Length` |
//! | `--strict-deletions` | 404 for the deletion of a missing object |
//! | `--needs-kms-key` | 403 for a new object without the KMS key `company`, and 400 for other calls with encryption headers |
//! | `--parts-need-kms-key` | parts and their completion need that key, too |
//! | `--denies=OPERATION` | 403 for this operation, such as `UploadPart` |

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use http::header::{CONTENT_LENGTH, IF_MATCH};
use http::{HeaderMap, Method, StatusCode};
use parking_lot::Mutex;
use s3s::access::{S3Access, S3AccessContext};
use s3s::dto::{DeleteObjectInput, GetObjectInput, PutObjectInput};
use s3s::{S3Error, S3ErrorCode, S3Request, S3Result, s3_error};

/// Also allows access to one bucket only. Requests must be signed.
#[derive(Default)]
pub(crate) struct Dialect {
    bucket: String,
    objects: PathBuf,
    options: Vec<String>,
    written_at: Mutex<HashMap<String, Instant>>,
    conflicted: Mutex<HashSet<String>>,
}

impl Dialect {
    pub(crate) fn new(directory: &str, bucket: &str, options: &[String]) -> Dialect {
        Dialect {
            bucket: bucket.to_owned(),
            objects: Path::new(directory).join(bucket),
            options: options.to_vec(),
            ..Dialect::default()
        }
    }

    fn has(&self, option: &str) -> bool {
        self.options.iter().any(|it| it == option)
    }

    fn check_encryption(&self, operation: &str, headers: &HeaderMap) -> S3Result<()> {
        let is_needed = match operation {
            "PutObject" | "CreateMultipartUpload" => true,
            "UploadPart" | "CompleteMultipartUpload" => self.has("--parts-need-kms-key"),
            _ => false,
        };
        let sent = ["x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"]
            .map(|name| headers.get(name)?.to_str().ok());

        match (is_needed, sent) {
            (true, [Some("aws:kms"), Some("company")]) | (false, [None, None]) => Ok(()),
            (true, _) => Err(s3_error!(AccessDenied)),
            (false, _) => Err(s3_error!(InvalidArgument)),
        }
    }

    fn throttle(&self, key: &str) -> S3Result<()> {
        let Some(code) = self.options.iter().find_map(|it| it.strip_prefix("--throttles=")) else {
            return Ok(());
        };
        let mut written_at = self.written_at.lock();
        if written_at.get(key).is_some_and(|last| last.elapsed() < Duration::from_secs(1)) {
            return Err(refusal(StatusCode::TOO_MANY_REQUESTS, code));
        }
        written_at.insert(key.to_owned(), Instant::now());
        Ok(())
    }
}

#[async_trait::async_trait]
impl S3Access for Dialect {
    async fn check(&self, request: &mut S3AccessContext<'_>) -> S3Result<()> {
        let operation = request.s3_op().name();

        let has_checksum = request.headers().keys().any(|it| it.as_str().contains("-checksum-"));
        if has_checksum && self.has("--no-checksums") {
            return Err(refusal(StatusCode::BAD_REQUEST, "ExcessHeaderValues"));
        }
        if has_checksum && operation == "UploadPart" && self.has("--no-part-checksums") {
            return Err(s3_error!(NotImplemented));
        }
        if self.has("--needs-kms-key") {
            self.check_encryption(operation, request.headers())?;
        }
        if request.credentials().is_none() || self.has(&format!("--denies={operation}")) {
            return Err(s3_error!(AccessDenied));
        }
        let lacks_length =
            request.method() == Method::POST && !request.headers().contains_key(CONTENT_LENGTH);
        if lacks_length && self.has("--needs-length") {
            return Err(s3_error!(MissingContentLength));
        }

        // Check the bucket here, because the file system reports a missing object even if the whole bucket is missing.
        match request.s3_path().get_bucket_name() {
            Some(bucket) if bucket != self.bucket => Err(s3_error!(NoSuchBucket)),
            _ => Ok(()),
        }
    }

    async fn delete_object(&self, request: &mut S3Request<DeleteObjectInput>) -> S3Result<()> {
        if self.has("--strict-deletions") && !self.objects.join(&request.input.key).exists() {
            return Err(s3_error!(NoSuchKey));
        }
        Ok(())
    }

    async fn get_object(&self, request: &mut S3Request<GetObjectInput>) -> S3Result<()> {
        if self.has("--ignores-ranges") {
            request.input.range = None;
        }
        Ok(())
    }

    async fn put_object(&self, request: &mut S3Request<PutObjectInput>) -> S3Result<()> {
        if let Some(tag) = request.headers.get(IF_MATCH) {
            let has_quotes = tag.as_bytes().starts_with(b"\"");
            if self.has("--no-etag-matches") || (has_quotes && self.has("--bare-etags")) {
                return Err(s3_error!(PreconditionFailed));
            }
        }

        let put = &mut request.input;
        if self.has("--ignores-conditions") {
            (put.if_match, put.if_none_match) = (None, None);
        }
        if put.if_match.is_some() || put.if_none_match.is_some() {
            if self.has("--rejects-conditions") {
                return Err(s3_error!(NotImplemented));
            }
            if self.has("--conflicts") && self.conflicted.lock().insert(put.key.clone()) {
                return Err(refusal(StatusCode::CONFLICT, "ConditionalRequestConflict"));
            }
        }
        self.throttle(&put.key)
    }
}

fn refusal(status: StatusCode, code: &str) -> S3Error {
    let mut error = S3Error::new(S3ErrorCode::Custom(code.into()));
    error.set_status_code(status);
    error
}
