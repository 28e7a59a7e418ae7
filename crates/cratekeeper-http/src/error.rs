//! The errors of requests. Only this module chooses a status.

mod conversions;
mod rendering;
mod success;

use std::error::Error;

use cratekeeper_api::PROBE_ANSWER;
use cratekeeper_base::with_causes;
use cratekeeper_domain::{Rejection, UpstreamName};
use cratekeeper_mirror::RefusedVersion;
use http::StatusCode;
pub(crate) use rendering::{
    ErrorBody, NPM_NOTICE, PROBLEM_JSON, add_outage_note, outcome_of, pass_on_throttling, render,
    with_detail,
};
pub use rendering::{asks_for_token, panicked, unexplained};
pub(crate) use success::{accepted, created, no_content, partial, temporarily_at};
pub use success::{found, not_modified, see_other};

/// The reason why a request failed.
#[derive(Debug)]
pub struct ApiError {
    status: StatusCode,
    sentence: String,
    /// Seconds after which the client may try again, if known.
    retry_after: Option<u32>,
    /// Error of the registry, logged with the answer.
    fault: Option<Box<dyn Error + Send + Sync>>,
    /// True if the change may have been made.
    unknown: bool,
    /// Reason why a mirror has no answer, for the header `x-cache`.
    cache: Option<&'static str>,
    /// True if the cause is the rate limit of an upstream.
    is_throttled: bool,
    /// Name of the error in the protocol of the client, if its errors have names.
    code: Option<&'static str>,
    /// Set if the policy refuses a version.
    refused: Option<Box<RefusedVersion>>,
    /// True if a retention rule has removed what the client has asked for.
    is_removal: bool,
    /// True if an uploaded file exists with other bytes.
    is_other_content: bool,
    /// Size of the file that lacks the requested range.
    file_bytes: Option<u64>,
}

/// The category of an [`ApiError`]. Callers decide by it, never by a message or a label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The request is malformed.
    Invalid,
    /// The request exceeds a size limit.
    TooLarge,
    /// The credential is missing or invalid.
    Unauthenticated,
    /// The caller lacks a permission, or the policy refuses the request.
    Forbidden,
    /// The requested thing does not exist, or has been removed.
    Missing,
    /// The request contradicts the current state.
    Conflict,
    /// The client stopped sending.
    TooSlow,
    /// A retry may succeed.
    Unavailable,
    /// The change may or may not have been applied.
    OutcomeUnknown,
    /// The registry or an upstream is broken.
    Fault,
}

impl ErrorKind {
    /// Returns the value for the label `outcome` of a metric.
    pub fn label(self) -> &'static str {
        match self {
            ErrorKind::Invalid => "invalid",
            ErrorKind::TooLarge => "too_large",
            ErrorKind::Unauthenticated => "unauthenticated",
            ErrorKind::Forbidden => "forbidden",
            ErrorKind::Missing => "missing",
            ErrorKind::Conflict => "conflict",
            ErrorKind::TooSlow => "too_slow",
            ErrorKind::Unavailable => "unavailable",
            ErrorKind::OutcomeUnknown => "unknown",
            ErrorKind::Fault => "fault",
        }
    }
}

impl ApiError {
    fn new(status: StatusCode, sentence: impl Into<String>) -> ApiError {
        ApiError {
            status,
            sentence: sentence.into(),
            retry_after: None,
            fault: None,
            unknown: false,
            cache: None,
            is_throttled: false,
            code: None,
            refused: None,
            is_removal: false,
            is_other_content: false,
            file_bytes: None,
        }
    }

    /// Names the error in the protocol of the client, if the request is invalid or something is missing. An earlier name stays.
    pub(crate) fn or_codes(mut self, invalid: &'static str, missing: &'static str) -> ApiError {
        let code = match self.status {
            StatusCode::BAD_REQUEST => Some(invalid),
            StatusCode::NOT_FOUND => Some(missing),
            _ => None,
        };
        self.code = self.code.or(code);
        self
    }

    /// If the policy has refused a version, adds the URL of its page to the message, and returns the version. Does so only once.
    pub(crate) fn link_refused(&mut self, registry_url: &str) -> Option<Box<RefusedVersion>> {
        let refused = self.refused.take()?;
        self.sentence = refused.with_page(&self.sentence, registry_url);
        Some(refused)
    }

    /// The requested thing does not exist.
    pub fn missing(sentence: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::NOT_FOUND, sentence)
    }

    /// A retention rule has removed the requested thing. It does not count as missing, so that no handler looks for it elsewhere.
    pub(crate) fn removed(sentence: impl Into<String>) -> ApiError {
        ApiError { is_removal: true, ..ApiError::missing(sentence) }
    }

    /// Reports such a removal as a refusal, for clients that would ask a public registry after "not found".
    pub(crate) fn refuse_removal(mut self) -> ApiError {
        if self.is_removal {
            self.status = StatusCode::FORBIDDEN;
        }
        self
    }

    /// The answer to a probe of `cratekeeper setup`. No proxy sends this status, and clients neither cache it nor retry after it.
    pub(crate) fn probed() -> ApiError {
        ApiError::new(StatusCode::IM_A_TEAPOT, PROBE_ANSWER)
    }

    /// The requested bytes do not exist, or do not follow those that the client has sent before.
    pub(crate) fn other_range(sentence: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::RANGE_NOT_SATISFIABLE, sentence)
    }

    /// A file of this size has none of the requested bytes.
    pub(crate) fn no_such_part(bytes: u64) -> ApiError {
        let error = ApiError::other_range(format!("the file has only {bytes} bytes"));
        ApiError { file_bytes: Some(bytes), ..error }
    }

    /// The address exists, but not for this method.
    pub(crate) fn other_method() -> ApiError {
        let status = StatusCode::METHOD_NOT_ALLOWED;
        ApiError::new(status, sentence_for(status))
    }

    /// Like [`ApiError::other_method`], with what to do instead.
    pub(crate) fn use_other_method(advice: &str) -> ApiError {
        ApiError::new(
            StatusCode::METHOD_NOT_ALLOWED,
            format!("method not allowed at this address. {advice}"),
        )
    }

    /// The client stopped sending in the middle of a body.
    pub fn too_slow(sentence: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::REQUEST_TIMEOUT, sentence)
    }

    /// The client has sent too many requests. It may try again in `seconds`.
    pub(crate) fn too_many(sentence: impl Into<String>, seconds: u32) -> ApiError {
        ApiError {
            retry_after: Some(seconds),
            ..ApiError::new(StatusCode::TOO_MANY_REQUESTS, sentence)
        }
    }

    /// Temporarily unavailable. The same request may succeed soon, on this node or another.
    pub fn unavailable(sentence: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, sentence)
    }

    /// A component of the registry failed, but may recover.
    pub fn disturbed(
        sentence: impl Into<String>,
        fault: impl Into<Box<dyn Error + Send + Sync>>,
    ) -> ApiError {
        ApiError {
            fault: Some(fault.into()),
            ..ApiError::new(StatusCode::SERVICE_UNAVAILABLE, sentence)
        }
    }

    /// Something in the registry is broken, and a retry will probably not help.
    pub fn broken(
        sentence: impl Into<String>,
        fault: impl Into<Box<dyn Error + Send + Sync>>,
    ) -> ApiError {
        ApiError {
            fault: Some(fault.into()),
            ..ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, sentence)
        }
    }

    /// The disk has no free space for changes or uploads.
    pub(crate) fn disk_full() -> ApiError {
        ApiError::unavailable(
            "the registry is low on disk space. Nothing was changed; contact its administrator",
        )
    }

    /// An upload would use up the reserve of this node. A retry can reach another one.
    pub(crate) fn no_local_space() -> ApiError {
        ApiError::unavailable(
            "this node has too little free space for the file. Nothing was stored; try again, or ask an administrator to enlarge its volume",
        )
    }

    /// Corrects the message if a layer has earlier parts. They must stay, because a retry or another upload can need them.
    pub(crate) fn after_parts(mut self, stored_bytes: u64) -> ApiError {
        if stored_bytes > 0 {
            let kept = "Earlier parts stay until garbage collection deletes them, by default after 8 to 11 days";
            self.sentence = self.sentence.replace("Nothing was stored", kept);
        }
        self
    }

    /// An upload would use up the reserve of the store's volume.
    fn no_space() -> ApiError {
        ApiError::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            "the file is too large for the free space of the registry. Nothing was stored; ask an administrator to enlarge its volume",
        )
    }

    /// A read has reached its deadline. The CLI repeats it after this `x-cache`.
    pub(crate) fn pending() -> ApiError {
        let sentence = "the response is not ready yet, probably because an upstream is slow. The registry keeps fetching from it; try again in a moment";
        ApiError { cache: Some("pending"), ..ApiError::unavailable(sentence) }
    }

    /// This node still builds its rows of scheduled deletions, so an empty list could be wrong.
    pub(crate) fn marks_unknown() -> ApiError {
        ApiError::unavailable(
            "this node is still reading which versions are marked for deletion; try again in a moment",
        )
    }

    /// The tarballs of an upstream need as much space as they may.
    pub(crate) fn mirror_full(upstream: &UpstreamName) -> ApiError {
        ApiError::new(
            StatusCode::INSUFFICIENT_STORAGE,
            format!(
                "the mirror is full; raise upstream.{upstream}.stored_bytes_max, or enlarge the volume"
            ),
        )
    }

    /// Returns the message with its causes, for the log.
    pub fn described(&self) -> String {
        match &self.fault {
            Some(fault) => format!("{}: {}", self.sentence, with_causes(fault.as_ref())),
            None => self.sentence.clone(),
        }
    }

    /// True if the requested thing does not exist.
    pub fn is_missing(&self) -> bool {
        self.status == StatusCode::NOT_FOUND && !self.is_removal
    }

    /// Returns whether rights or existing names forbid a command.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self.status, StatusCode::FORBIDDEN | StatusCode::CONFLICT)
    }

    /// Returns whether an uploaded file exists with other bytes.
    pub(crate) fn is_other_content(&self) -> bool {
        self.is_other_content
    }

    /// Returns whether the command was based on a state that has changed since.
    pub fn is_outdated(&self) -> bool {
        self.status == StatusCode::PRECONDITION_FAILED
    }

    /// Returns the category of the error.
    pub fn kind(&self) -> ErrorKind {
        match self.status {
            _ if self.unknown => ErrorKind::OutcomeUnknown,
            StatusCode::BAD_REQUEST
            | StatusCode::METHOD_NOT_ALLOWED
            | StatusCode::RANGE_NOT_SATISFIABLE => ErrorKind::Invalid,
            StatusCode::PAYLOAD_TOO_LARGE => ErrorKind::TooLarge,
            StatusCode::UNAUTHORIZED => ErrorKind::Unauthenticated,
            StatusCode::FORBIDDEN => ErrorKind::Forbidden,
            StatusCode::NOT_FOUND | StatusCode::IM_A_TEAPOT => ErrorKind::Missing,
            StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED => ErrorKind::Conflict,
            StatusCode::REQUEST_TIMEOUT => ErrorKind::TooSlow,
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
                ErrorKind::Unavailable
            }
            _ => ErrorKind::Fault,
        }
    }

    /// A page needs a visitor who has signed in.
    pub fn signed_out(sentence: impl Into<String>) -> ApiError {
        Rejection::unauthenticated(sentence).into()
    }

    /// The request is understood and not allowed.
    pub fn forbidden(sentence: impl Into<String>) -> ApiError {
        Rejection::forbidden(sentence).into()
    }

    /// Shorthand for the most common rejection.
    pub fn invalid(sentence: impl Into<String>) -> ApiError {
        Rejection::invalid(sentence).into()
    }
}

/// Returns the message for errors that libraries such as axum return.
fn sentence_for(status: StatusCode) -> &'static str {
    match status {
        StatusCode::METHOD_NOT_ALLOWED => {
            "method not allowed at this address; see the `allow` header of this response"
        }
        StatusCode::PAYLOAD_TOO_LARGE => "the body is too large",
        StatusCode::REQUEST_TIMEOUT => "the request did not arrive in time",
        status if status.is_client_error() => {
            "invalid request: its address or headers are malformed"
        }
        _ => "the registry could not answer the request",
    }
}
