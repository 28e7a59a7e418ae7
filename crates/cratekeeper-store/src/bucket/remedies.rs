//! Adds advice to the errors of an S3-compatible store.

use std::error::Error;

use aws_sdk_s3::error::{ProvideErrorMetadata, SdkError};

use crate::error::Cause;

/// An error of the store, preceded by advice.
#[derive(Debug, thiserror::Error)]
#[error("{remedy}")]
struct Explained {
    remedy: &'static str,
    #[source]
    error: Cause,
}

/// Adds advice to the error, if there is any.
pub(crate) fn explain<E>(error: SdkError<E>) -> Cause
where
    E: ProvideErrorMetadata + Error + Send + Sync + 'static,
{
    let remedy = match &error {
        SdkError::TimeoutError(_) => Some(TIMEOUT),
        error => {
            let status = error.raw_response().map(|it| it.status().as_u16());
            let code = error.code().unwrap_or_default();
            remedy(status, code, error.message().unwrap_or_default())
        }
    };
    match remedy {
        Some(remedy) => Explained { remedy, error: error.into() }.into(),
        None => error.into(),
    }
}

/// Returns whether the server has answered that it does not do this, at least not for us.
pub(crate) fn is_refusal<E>(error: &SdkError<E>) -> bool {
    let status = error.raw_response().map(|answer| answer.status());
    status.is_some_and(|status| status.is_client_error() || status.as_u16() == 501)
}

fn remedy(status: Option<u16>, code: &str, message: &str) -> Option<&'static str> {
    let checksum = message.to_ascii_lowercase().contains("checksum");
    Some(match code {
        "ExcessHeaderValues" => CHECKSUMS,
        "InvalidArgument" | "InvalidRequest" | "NotImplemented" if checksum => CHECKSUMS,
        "InvalidAccessKeyId" | "SignatureDoesNotMatch" => SIGNATURE,
        // Garage has no codes for these.
        "AccessDenied"
            if message.contains("Invalid signature") || message.contains("No such key") =>
        {
            SIGNATURE
        }
        "AuthorizationHeaderMalformed"
        | "IllegalLocationConstraintException"
        | "PermanentRedirect" => {
            "the bucket is in another region (set `region`, or AWS_REGION in the environment)"
        }
        "NoSuchBucket" => "the bucket does not exist (create it, or correct its name)",
        "PreconditionFailed" => {
            "the store rejects a conditional write although the object is unchanged (upgrade the store, and remove proxies that cache objects or change ETags)"
        }
        "RequestTimeTooSkewed" => "the clock of this machine is wrong (synchronize it)",
        // Responses to HEAD have no error code.
        "AccessDenied" | "" if status == Some(403) => {
            "access denied (the credentials need s3:GetObject, s3:PutObject and s3:ListBucket, and s3:DeleteObject for backups and to free space; without s3:ListBucket, S3 denies access to objects that do not exist)"
        }
        _ => return None,
    })
}

const SIGNATURE: &str = "the store rejects the signature of the request (check the access key, its secret and the region)";
const CHECKSUMS: &str =
    "the store does not accept headers with checksums (set tarballs.checksums = false)";
const TIMEOUT: &str = "the store did not answer in time (uploads need at least 1 MiB/s)";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_that_the_operator_can_resolve_have_a_remedy() {
        let forbidden = Some(403);
        for (status, code, message, expected) in [
            (forbidden, "AccessDenied", "Access Denied", "s3:ListBucket"),
            (forbidden, "", "", "s3:ListBucket"),
            (forbidden, "AccessDenied", "Forbidden: Invalid signature", "secret"),
            (forbidden, "SignatureDoesNotMatch", "", "secret"),
            (Some(400), "AuthorizationHeaderMalformed", "", "AWS_REGION"),
            (Some(400), "ExcessHeaderValues", "", "tarballs.checksums"),
            (
                Some(400),
                "InvalidArgument",
                "Unsupported header 'x-amz-checksum-sha256' received",
                "tarballs.checksums",
            ),
        ] {
            let remedy = remedy(status, code, message).unwrap_or_default();
            assert!(remedy.contains(expected), "{code}: {remedy}");
        }
        // Neither error is caused by the configuration.
        let mismatch = "The checksum you specified did not match";
        assert_eq!(remedy(Some(400), "BadDigest", mismatch), None);
        assert_eq!(remedy(Some(503), "SlowDown", "Reduce your rate"), None);
    }
}
