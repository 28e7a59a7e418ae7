//! Turns the errors of the SDK into messages that name the cause, and the setting that repairs it.

use std::error::Error;
use std::iter::successors;
use std::sync::Arc;

use aws_credential_types::provider::error::CredentialsError;
use aws_sdk_s3::error::{ErrorMetadata, ProvideErrorMetadata, SdkError};
use parking_lot::Mutex;

use super::Bucket;
use super::options::{S3Options, SettingSource};
use crate::error::Cause;

const TIMEOUT: &str = "the store did not answer in time";
/// Maximum length of the server's own words in an error.
const QUOTED_CHARACTERS_MAX: usize = 500;
/// The beginnings of causes that only name a layer of the SDK.
const SDK_LAYERS: [&str; 11] = [
    "an error occurred while loading credentials",
    "a non-recoverable error",
    "client error (",
    "dispatch failure",
    "io error",
    "non-recoverable identity",
    "other",
    "response error",
    "service error",
    "unexpected credentials error",
    "unhandled error",
];

/// What a timeout of the latest request means, if it goes through a proxy. The SDK's timeouts cancel the HTTP client, and lose its errors.
pub(super) type TimeoutHint = Arc<Mutex<Option<String>>>;

/// A cause that already contains its remedy.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Explanation(pub(super) String);

/// What the advice about one bucket depends on.
#[derive(Debug)]
pub(super) struct Remedies {
    source: SettingSource,
    /// The section with the access key. `None` if the SDK finds the credentials.
    key_source: Option<SettingSource>,
    has_endpoint: bool,
    path_style: bool,
    timeout_hint: TimeoutHint,
}

/// An error response of the store.
struct Refusal<'a> {
    status: u16,
    /// Empty for HEAD, and if the server is not S3.
    code: &'a str,
    message: &'a str,
    request_id: Option<&'a str>,
    has_body: bool,
    is_write: bool,
}

impl Bucket {
    pub(crate) fn explain<E>(&self, error: SdkError<E>) -> Cause
    where
        E: ProvideErrorMetadata + Error + 'static,
    {
        Box::new(Explanation(self.remedies.describe(&error, false)))
    }

    /// For calls to which a policy about encryption applies.
    pub(crate) fn explain_write<E>(&self, error: SdkError<E>) -> Cause
    where
        E: ProvideErrorMetadata + Error + 'static,
    {
        Box::new(Explanation(self.remedies.describe(&error, true)))
    }
}

/// Returns whether the server has answered that it does not do this, at least not for us.
pub(crate) fn is_refusal<E>(error: &SdkError<E>) -> bool {
    let status = error.raw_response().map(|answer| answer.status());
    status.is_some_and(|status| status.is_client_error() || status.as_u16() == 501)
}

impl Remedies {
    pub(super) fn new(options: &S3Options, timeout_hint: TimeoutHint) -> Remedies {
        Remedies {
            source: options.source,
            key_source: options.credentials.is_some().then_some(options.credentials_source),
            has_endpoint: options.endpoint.is_some(),
            path_style: options.path_style,
            timeout_hint,
        }
    }

    fn describe<E>(&self, error: &SdkError<E>, is_write: bool) -> String
    where
        E: ProvideErrorMetadata + Error + 'static,
    {
        match error {
            SdkError::TimeoutError(_) => match self.timeout_hint.lock().clone() {
                Some(hint) => format!("{TIMEOUT}: {hint}"),
                None => format!("{TIMEOUT} (check {}; uploads need 1 MiB/s)", self.address()),
            },
            SdkError::ServiceError(answer) => self.describe_refusal(&Refusal {
                status: answer.raw().status().as_u16(),
                code: error.code().unwrap_or_default(),
                message: error.message().unwrap_or_default(),
                request_id: answer.raw().headers().get("x-amz-request-id"),
                has_body: answer.raw().body().bytes().is_some_and(|body| !body.is_empty()),
                is_write,
            }),
            _ => self.describe_failure(error),
        }
    }

    /// Describes a call without a complete response.
    fn describe_failure(&self, error: &(dyn Error + 'static)) -> String {
        let chain = Vec::from_iter(successors(Some(error), |&cause| cause.source()));
        let explanation = chain.iter().find_map(|cause| cause.downcast_ref::<Explanation>());
        let credentials = chain.iter().find_map(|cause| cause.downcast_ref::<CredentialsError>());
        let (causes, keys) = (join_causes(&chain), self.keys());

        match (credentials, explanation) {
            (Some(CredentialsError::CredentialsNotLoaded(_)), _) => {
                format!("no credentials were found (set {})", keys_in(self.source))
            }
            (Some(_), Some(cause)) => format!("cannot get credentials: {cause}"),
            (Some(_), None) if causes.contains("cargo feature") => {
                "AWS profiles with single sign-on or `aws login` are not supported (run `eval \"$(aws configure export-credentials --format env)\"` first)".to_owned()
            }
            (Some(_), None) => format!("cannot get credentials (check {keys}): {causes}"),
            (None, Some(cause)) => cause.to_string(),
            (None, None) if causes.contains("region must be") || causes.contains("Invalid region") => {
                format!("the region is missing or invalid (set {})", self.source.name("region"))
            }
            (None, None) => format!("cannot reach the store (check {}): {causes}", self.address()),
        }
    }

    fn describe_refusal(&self, refusal: &Refusal<'_>) -> String {
        let status = match refusal.request_id.filter(|_| refusal.status >= 500) {
            // The store's operator needs the ID to find the failure.
            Some(id) => format!("status {} (request ID {id})", refusal.status),
            None => format!("status {}", refusal.status),
        };
        let parts = [status.as_str(), refusal.code, refusal.message.trim_end_matches('.')];
        let answer = Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(": ");
        let quoted = String::from_iter(answer.chars().take(QUOTED_CHARACTERS_MAX));
        match self.remedy(refusal) {
            Some(remedy) => format!("{remedy}: {quoted}"),
            None => format!("the store returns {quoted}"),
        }
    }

    fn remedy(&self, refusal: &Refusal<'_>) -> Option<String> {
        let Refusal { status, code, message, has_body, is_write, .. } = *refusal;
        let text = format!("{code} {message}").to_ascii_lowercase();
        let has = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
        let is_invalid = matches!(code, "InvalidArgument" | "InvalidRequest" | "NotImplemented");

        let [region, encryption, kms_key] =
            ["region", "encryption", "kms_key_id"].map(|key| self.source.name(key));
        let (keys, address) = (self.keys(), self.address());
        let (bucket, no_checksums) = match self.source {
            SettingSource::Tarballs => ("tarballs.bucket", "set tarballs.checksums = false"),
            SettingSource::Backup => ("the name after s3://", "set tarballs.checksums = false"),
            SettingSource::CommandLine => ("the name after s3://", "add --no-checksums"),
        };

        // Garage has no codes for wrong keys.
        let is_wrong_key = matches!(code, "InvalidAccessKeyId" | "SignatureDoesNotMatch")
            || (status == 403 && has(&["invalid signature", "no such key"]));
        let is_wrong_region = status == 301
            || has(&["authorizationheadermalformed", "illegallocationconstraint", "invalidregion"]);
        let is_about_encryption =
            text.starts_with("kms") || has(&[" kms:"]) || (is_invalid && has(&["encrypt", "kms"]));

        Some(match code {
            _ if is_wrong_key => {
                format!("the store rejects the signature of the request (check {keys})")
            }
            _ if is_wrong_region => format!("the bucket is in another region (set {region})"),
            _ if code == "ExcessHeaderValues" || (is_invalid && has(&["checksum"])) => {
                format!("the store does not accept headers with checksums ({no_checksums})")
            }
            _ if is_about_encryption => format!(
                "the store cannot use this encryption (check {encryption} and {kms_key}, and allow kms:GenerateDataKey and kms:Decrypt)"
            ),
            "ExpiredToken" | "InvalidToken" | "InvalidTokenId" => {
                "the session token is invalid or has expired (renew the credentials, or correct AWS_SESSION_TOKEN)".to_owned()
            }
            "NoSuchBucket" | "InvalidBucketName" => {
                format!("the bucket does not exist (create it, or check {bucket} and {address})")
            }
            "PreconditionFailed" => {
                "the store rejects a conditional write although the object is unchanged (upgrade the store, and remove proxies that cache objects or change ETags)".to_owned()
            }
            "RequestTimeTooSkewed" => "the clock of this machine is wrong (synchronize it)".to_owned(),
            "AccessDenied" | "" if status == 403 && is_write => format!(
                "access denied (the credentials need s3:PutObject; if a policy demands encryption, set {encryption} and {kms_key} to match it)"
            ),
            "AccessDenied" | "" if status == 403 => format!(
                "access denied (check {bucket}; the credentials need s3:GetObject, s3:PutObject and s3:ListBucket, and s3:DeleteObject for backups and to free space; without s3:ListBucket, S3 denies access to objects that do not exist)"
            ),
            _ if has(&["api port"]) || (code.is_empty() && has_body && status < 429) => {
                format!("the server does not respond like S3 (check {address})")
            }
            _ => return None,
        })
    }

    /// Names the settings that decide where requests go.
    fn address(&self) -> String {
        let endpoint = self.source.name("endpoint");
        match (self.has_endpoint, self.path_style) {
            (true, true) => endpoint,
            (true, false) => format!("{endpoint}, or turn on {}", self.source.name("path_style")),
            (false, _) => format!("{}, or set {endpoint}", self.source.name("region")),
        }
    }

    /// Names the settings with the credentials in use.
    fn keys(&self) -> String {
        keys_in(self.key_source.unwrap_or(SettingSource::CommandLine))
    }
}

fn keys_in(source: SettingSource) -> String {
    if source == SettingSource::CommandLine {
        return "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the AWS profile or role"
            .to_owned();
    }
    format!("{} and {}", source.name("access_key_id"), source.name("secret_access_key"))
}

fn join_causes(chain: &[&(dyn Error + 'static)]) -> String {
    let mut texts =
        Vec::from_iter(chain.iter().map(|cause| match cause.downcast_ref::<ErrorMetadata>() {
            Some(answer) => answer.message().or(answer.code()).unwrap_or("no reason").to_owned(),
            None => cause.to_string(),
        }));
    texts.retain(|text| !SDK_LAYERS.iter().any(|layer| text.starts_with(layer)));
    texts.dedup_by(|inner, outer| outer.ends_with(inner.as_str()));
    texts.join(": ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remedy(status: u16, code: &str, message: &str) -> Option<String> {
        let refusal =
            Refusal { status, code, message, request_id: None, has_body: true, is_write: false };
        Remedies::new(&S3Options::default(), TimeoutHint::default()).remedy(&refusal)
    }

    #[test]
    fn only_server_errors_contain_the_request_id() {
        let remedies = Remedies::new(&S3Options::default(), TimeoutHint::default());
        for status in [403, 503] {
            let refusal = Refusal {
                status,
                code: "",
                message: "",
                request_id: Some("A1B2"),
                has_body: true,
                is_write: false,
            };
            assert_eq!(remedies.describe_refusal(&refusal).contains("A1B2"), status == 503);
        }
    }

    #[test]
    fn errors_that_the_operator_can_resolve_have_a_remedy() {
        for (status, code, message, expected) in [
            (403, "AccessDenied", "Access Denied", "s3:ListBucket"),
            (403, "", "", "s3:ListBucket"),
            (403, "AccessDenied", "Forbidden: Invalid signature", "AWS_SECRET_ACCESS_KEY"),
            (403, "AccessDenied", "Forbidden: No such key: GK1", "AWS_ACCESS_KEY_ID"),
            (403, "SignatureDoesNotMatch", "", "AWS_SECRET_ACCESS_KEY"),
            (400, "AuthorizationHeaderMalformed", "", "--region"),
            (301, "PermanentRedirect", "", "--region"),
            (400, "ExcessHeaderValues", "", "--no-checksums"),
            (400, "InvalidArgument", "Unsupported header x-amz-checksum-sha256", "--no-checksums"),
            (400, "KMS.NotFoundException", "", "--kms-key-id"),
            (404, "kms:KeyNotFound", "", "--kms-key-id"),
            (403, "AccessDenied", "not authorized to perform: kms:Decrypt", "--kms-key-id"),
            (501, "NotImplemented", "KMS is not configured", "--encryption"),
            (400, "", "", "--endpoint"),
        ] {
            let remedy = remedy(status, code, message).unwrap_or_default();
            assert!(remedy.contains(expected), "{code}: {remedy}");
        }
        // Neither error is caused by the configuration.
        assert_eq!(remedy(400, "BadDigest", "The checksum you specified did not match"), None);
        assert_eq!(remedy(503, "SlowDown", "Reduce your rate"), None);
    }
}
