//! The only file that chooses a status. Clients of cargo get an error as `{"errors":[{"detail":"…"}]}`, because cargo prints the detail of this
//! format as it is, and shows any other body raw.

use std::any::Any;
use std::error::Error;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use cratekeeper_api::PROBE_ANSWER;
use cratekeeper_base::{TASK_PANICKED, with_causes};
use cratekeeper_cluster::{Delay, ExecuteError, MembershipError, ReadError};
use cratekeeper_domain::{Rejection, RejectionKind, UpstreamName};
use cratekeeper_identity::IdentityFault;
use cratekeeper_mirror::{FailureKind, MirrorFailure, RefusedVersion};
use cratekeeper_services::audit::sboms::objects::SbomReadError;
use cratekeeper_services::recall::RecallError;
use cratekeeper_store::{Item, StoreError};
use http::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE,
    ETAG, LOCATION, RETRY_AFTER,
};
use http::{HeaderName, HeaderValue, StatusCode};
use hyper::ext::ReasonPhrase;
use serde_json::json;
use tokio::task::JoinError;

use crate::limits::RETRY_AFTER_SECONDS;

/// One of the few headers that cargo prints when a request failed.
const X_CACHE: HeaderName = HeaderName::from_static("x-cache");
/// npm prints this header of any answer.
pub(crate) const NPM_NOTICE: HeaderName = HeaderName::from_static("npm-notice");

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

/// What clients show of an error.
#[derive(Clone, Copy)]
pub(crate) enum ErrorBody {
    /// A part of the body. The function gets the status of the error, its code, if it has one, and its message.
    Json(fn(StatusCode, Option<&'static str>, &str) -> String),
    /// The same. If a token is missing or invalid, npm does not show the body but advice of its own, and prints the header `npm-notice`.
    /// The reason phrase repeats why a mirror has no answer, or which rule has removed a version.
    JsonAndNotice(fn(StatusCode, Option<&'static str>, &str) -> String),
    /// The body, or the reason phrase of the status, which therefore repeats the message.
    Text,
}

/// The body for cargo and for clients of the API.
pub(crate) fn with_detail(_: StatusCode, _: Option<&'static str>, message: &str) -> String {
    json!({ "errors": [{ "detail": message }] }).to_string()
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

impl From<Rejection> for ApiError {
    fn from(rejection: Rejection) -> ApiError {
        let status = match rejection.kind {
            RejectionKind::Invalid => StatusCode::BAD_REQUEST,
            RejectionKind::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            RejectionKind::Unauthenticated => StatusCode::UNAUTHORIZED,
            RejectionKind::Forbidden => StatusCode::FORBIDDEN,
            RejectionKind::Missing => StatusCode::NOT_FOUND,
            RejectionKind::Conflict => StatusCode::CONFLICT,
            RejectionKind::Outdated => StatusCode::PRECONDITION_FAILED,
            RejectionKind::NotYet => StatusCode::SERVICE_UNAVAILABLE,
        };
        let is_other_content = rejection.is_other_content();
        ApiError { is_other_content, ..ApiError::new(status, rejection.sentence) }
    }
}

impl From<JoinError> for ApiError {
    fn from(error: JoinError) -> ApiError {
        if error.is_panic() {
            return ApiError::broken(TASK_PANICKED, error);
        }
        // A task is only canceled when the process stops.
        ApiError::unavailable("this node is shutting down; try again in a moment")
    }
}

impl From<IdentityFault> for ApiError {
    fn from(fault: IdentityFault) -> ApiError {
        match fault {
            IdentityFault::Invalid(_) => ApiError::new(StatusCode::UNAUTHORIZED, fault.to_string()),
            IdentityFault::Unavailable(_) => {
                ApiError::unavailable(format!("{fault}. Nothing was changed; try again"))
            }
            IdentityFault::Misconfigured(_) => {
                ApiError::unavailable(format!("{fault}. Ask an administrator to correct this"))
            }
        }
    }
}

impl From<ExecuteError> for ApiError {
    fn from(error: ExecuteError) -> ApiError {
        match error {
            ExecuteError::Rejected(rejection) => rejection.into(),
            ExecuteError::NoLeader => ApiError::unavailable(
                "the registry cannot accept changes, because a majority of its nodes is unreachable. Nothing was changed; try again in a moment",
            ),
            ExecuteError::Delayed(delay) => ApiError::unavailable(format!(
                "the registry could not accept the change in time, because {delay}. Nothing was changed; try again in a moment"
            )),
            ExecuteError::Busy => ApiError::unavailable(
                "too many changes at the same time. Nothing was changed; try again",
            ),
            // The change may still be applied, so the answer must not say that it failed.
            ExecuteError::OutcomeUnknown => ApiError {
                unknown: true,
                ..ApiError::unavailable(
                    "the change may or may not have been applied; it is safe to retry. If cargo then reports that the version already exists, it is published",
                )
            },
            ExecuteError::DiskFull => ApiError::disk_full(),
            error @ ExecuteError::Defect => ApiError::broken(error.to_string(), error),
            ExecuteError::Stopping => {
                ApiError::unavailable("this node is shutting down. Nothing was changed; try again")
            }
            ExecuteError::Storage(source) => {
                ApiError::disturbed("this node cannot access its storage at the moment", source)
            }
        }
    }
}

impl From<RecallError> for ApiError {
    fn from(error: RecallError) -> ApiError {
        match error {
            RecallError::Rejected(rejection) => rejection.into(),
            RecallError::Read(error) => error.into(),
            RecallError::Busy | RecallError::NoStore => ApiError::unavailable(error.to_string()),
            RecallError::Failed(fault) => ApiError::broken("the recall failed", fault),
        }
    }
}

impl From<Delay> for ApiError {
    fn from(delay: Delay) -> ApiError {
        ApiError::unavailable(format!(
            "this node could not answer in time, because {delay}; try again in a moment"
        ))
    }
}

impl From<ReadError> for ApiError {
    fn from(error: ReadError) -> ApiError {
        match error {
            ReadError::Storage(source) => {
                ApiError::disturbed("this node cannot read its storage at the moment", source)
            }
            ReadError::Behind => {
                ApiError::unavailable("this node lacks recent changes at the moment; try again")
            }
            ReadError::NotReady => {
                ApiError::unavailable("this node is not ready yet; try again in a moment")
            }
        }
    }
}

impl From<MembershipError> for ApiError {
    fn from(error: MembershipError) -> ApiError {
        match error {
            MembershipError::Refused(sentence) => ApiError::new(StatusCode::CONFLICT, sentence),
            MembershipError::Rejected(rejection) => rejection.into(),
            MembershipError::NoLeader => ApiError::unavailable(
                "the cluster has no leader that a majority follows; try again in a moment",
            ),
            MembershipError::Unfinished => ApiError::unavailable(
                "the membership change did not finish in time and may still be applied; check `cratekeeper cluster status` before you retry",
            ),
        }
    }
}

impl From<SbomReadError> for ApiError {
    fn from(error: SbomReadError) -> ApiError {
        match error {
            SbomReadError::Store(cause) => cause.into(),
            SbomReadError::Content(_) => {
                ApiError::broken("cannot read the list of contents", error)
            }
        }
    }
}

impl From<StoreError> for ApiError {
    fn from(error: StoreError) -> ApiError {
        match &error {
            // An event refers to this file, so the store has lost it. The answer must not be "no such version".
            StoreError::Absent(Item::Object(_)) => ApiError::broken(
                "this file is missing from the registry's store; contact the registry's administrator",
                error,
            ),
            StoreError::Corrupt(Item::Object(_)) => ApiError::broken(
                "this file is corrupt in the registry's store; contact the registry's administrator",
                error,
            ),
            StoreError::Absent(_) => ApiError::broken(
                "the tarball is missing from the registry's store although the version exists; contact the registry's administrator",
                error,
            ),
            StoreError::Corrupt(_) => ApiError::broken(
                "the tarball in the registry's store is corrupt; contact the registry's administrator",
                error,
            ),
            StoreError::Unavailable(_) => ApiError::disturbed(
                "the registry cannot use its tarball store at the moment; try again in a moment",
                error,
            ),
            StoreError::NoSpace { is_local: true } => ApiError::no_local_space(),
            StoreError::NoSpace { is_local: false } => ApiError::no_space(),
            StoreError::NotShared(_) => ApiError::disturbed(
                "this node accepts no tarballs at the moment, because the other nodes may use another tarball store. Nothing was changed; try again in a moment, or contact the registry's administrator",
                error,
            ),
        }
    }
}

impl From<MirrorFailure> for ApiError {
    fn from(failure: MirrorFailure) -> ApiError {
        let (status, cache, retry_after) = match failure.kind {
            FailureKind::Missing => (StatusCode::NOT_FOUND, "upstream-missing", None),
            FailureKind::Denied => (StatusCode::FORBIDDEN, "denied", None),
            FailureKind::NoSpace => (StatusCode::SERVICE_UNAVAILABLE, "upstream-unavailable", None),
            FailureKind::Silent { retry_after }
            | FailureKind::Throttled { retry_after }
            | FailureKind::Unavailable { retry_after } => {
                let seconds = retry_after.as_millis().div_ceil(1000).max(1);
                let seconds = u32::try_from(seconds).unwrap_or(u32::MAX);
                (StatusCode::SERVICE_UNAVAILABLE, "upstream-unavailable", Some(seconds))
            }
            FailureKind::Unusable => (StatusCode::BAD_GATEWAY, "upstream-unusable", None),
            FailureKind::Corrupt => (StatusCode::BAD_GATEWAY, "upstream-corrupt", None),
        };
        ApiError {
            retry_after,
            cache: Some(cache),
            refused: failure.refused,
            is_throttled: matches!(failure.kind, FailureKind::Throttled { .. }),
            ..ApiError::new(status, failure.message)
        }
    }
}

/// Carries the error from the handler to [`render`], which knows the request ID.
#[derive(Clone)]
struct Failure(Arc<ApiError>);

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let range = self.file_bytes.map(|bytes| [(CONTENT_RANGE, format!("bytes */{bytes}"))]);
        let mut response = (self.status, range, ()).into_response();
        response.extensions_mut().insert(Failure(Arc::new(self)));
        response
    }
}

/// Marks an error that is already explained to people, so that [`render`] leaves its page alone.
#[derive(Clone)]
struct Explained;

impl ApiError {
    /// Returns the message for the client. That of an internal error names the request, under which the log has the cause.
    pub fn message(&self, request_id: &str) -> String {
        message(self.status, &self.sentence, request_id)
    }

    /// Answers with a page instead of JSON. `page` gets the status and the message.
    pub fn into_page(
        self,
        request_id: &str,
        page: impl FnOnce(StatusCode, &str) -> String,
    ) -> Response {
        let message = explain(self.status, Some(&self), request_id);
        let mut response = Response::new(Body::from(page(self.status, &message)));
        *response.status_mut() = self.status;
        add_retry_after(&mut response, Some(&self));
        response.extensions_mut().insert(Explained);
        response
    }
}

/// Takes the error out of a response that has no page. It can be one of axum or tower.
pub fn unexplained(response: &mut Response) -> Option<ApiError> {
    let status = response.status();
    let is_error = status.is_client_error() || status.is_server_error();
    if !is_error || response.extensions().get::<Explained>().is_some() {
        return None;
    }
    let failure = response.extensions_mut().remove::<Failure>();
    let error = failure.and_then(|Failure(error)| Arc::into_inner(error));
    Some(error.unwrap_or_else(|| ApiError::new(status, sentence_for(status))))
}

/// Returns the outcome of a request in one word, for a metric.
pub(crate) fn outcome_of(response: &Response) -> &'static str {
    let status = response.status();
    if !status.is_client_error() && !status.is_server_error() {
        return "accepted";
    }
    match response.extensions().get::<Failure>() {
        Some(Failure(error)) => error.kind().label(),
        // An error of axum or tower.
        None => ApiError::new(status, "").kind().label(),
    }
}

/// Says when the client may try again, if that is known.
fn add_retry_after(response: &mut Response, error: Option<&ApiError>) {
    let seconds = error.and_then(|error| error.retry_after).or(match response.status() {
        StatusCode::SERVICE_UNAVAILABLE => Some(RETRY_AFTER_SECONDS),
        _ => None,
    });
    if let Some(seconds) = seconds {
        response.headers_mut().insert(RETRY_AFTER, seconds.into());
    }
}

/// Answers a request whose handler panicked. This is a bug, and it affects only that request.
pub fn panicked(panic: Box<dyn Any + Send + 'static>) -> Response {
    let message = panic
        .downcast_ref::<&str>()
        .map(ToString::to_string)
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "a panic without a message".to_owned());
    ApiError::broken(TASK_PANICKED, message).into_response()
}

/// Answers that the client's copy is current.
pub fn not_modified() -> Response {
    StatusCode::NOT_MODIFIED.into_response()
}

/// Answers that the call has succeeded and returns no data. Only calls that other registries also have need this.
pub(crate) fn no_content() -> Response {
    StatusCode::NO_CONTENT.into_response()
}

/// Answers that something was created, and is at this path.
pub(crate) fn created(path: &str) -> Result<Response, ApiError> {
    leads_to(StatusCode::CREATED, path)
}

/// Answers that the request was accepted, and returns no data.
pub(crate) fn accepted() -> Response {
    StatusCode::ACCEPTED.into_response()
}

/// Marks an answer that contains only a part of the requested file.
pub(crate) fn partial(mut response: Response) -> Response {
    *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    response
}

/// Redirects the client to `url` for this request only, with the same method.
pub(crate) fn temporarily_at(url: &str) -> Result<Response, ApiError> {
    leads_to(StatusCode::TEMPORARY_REDIRECT, url)
}

/// Redirects the client to `url`: to a tarball, or to the sign-in provider.
pub fn found(url: &str) -> Result<Response, ApiError> {
    leads_to(StatusCode::FOUND, url)
}

/// Leads a browser from a form to the page at `path`.
pub fn see_other(path: &str) -> Result<Response, ApiError> {
    leads_to(StatusCode::SEE_OTHER, path)
}

fn leads_to(status: StatusCode, url: &str) -> Result<Response, ApiError> {
    let location = HeaderValue::from_str(url)
        .map_err(|error| ApiError::broken("the registry built an invalid URL", error))?;
    let mut response = status.into_response();
    response.headers_mut().insert(LOCATION, location);
    Ok(response)
}

/// Returns whether the response is a 401, which must explain how to get a token.
pub fn asks_for_token(response: &Response) -> bool {
    response.status() == StatusCode::UNAUTHORIZED
}

/// Reports the rate limit of an upstream as 429. Clients of images wait only after that status, while other clients retry after 503.
pub(crate) fn pass_on_throttling(response: &mut Response) {
    let failure = response.extensions().get::<Failure>();
    if failure.is_some_and(|Failure(error)| error.is_throttled) {
        *response.status_mut() = StatusCode::TOO_MANY_REQUESTS;
    }
}

/// Writes the body of every error response, including those of axum and tower, and logs internal errors.
pub(crate) fn render(mut response: Response, request_id: &str, body: ErrorBody) -> Response {
    let status = response.status();
    if !status.is_client_error() && !status.is_server_error() {
        return response;
    }
    if response.extensions().get::<Explained>().is_some() {
        return response;
    }
    let failure = response.extensions_mut().remove::<Failure>();
    let error = failure.as_ref().map(|Failure(error)| &**error);
    let sentence = explain(status, error, request_id);

    let code = error.and_then(|error| error.code);
    let (body, content_type) = match body {
        ErrorBody::Json(body) => (body(status, code, &sentence), "application/json"),
        ErrorBody::JsonAndNotice(body) => {
            if asks_for_token(&response)
                && let Ok(notice) = HeaderValue::try_from(readable(&sentence))
            {
                response.headers_mut().insert(NPM_NOTICE, notice);
            }
            // pnpm and Yarn show nothing of the body.
            if error.is_some_and(|it| it.is_removal || (it.cache.is_some() && !it.is_missing()))
                && let Some(reason) = reason_phrase(&sentence)
            {
                response.extensions_mut().insert(reason);
            }
            (body(status, code, &sentence), "application/json")
        }
        ErrorBody::Text => {
            if let Some(reason) = reason_phrase(&sentence) {
                response.extensions_mut().insert(reason);
            }
            (sentence, "text/plain; charset=utf-8")
        }
    };
    let headers = response.headers_mut();
    for name in [CONTENT_ENCODING, CONTENT_LENGTH, ETAG, ACCEPT_RANGES] {
        headers.remove(name);
    }
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if let Some(reason) = error.and_then(|error| error.cache) {
        headers.insert(X_CACHE, HeaderValue::from_static(reason));
    }
    add_retry_after(&mut response, error);
    *response.body_mut() = Body::from(body);
    response
}

/// Returns the message for the status line. HTTP/2 has none.
fn reason_phrase(message: &str) -> Option<ReasonPhrase> {
    ReasonPhrase::try_from(readable(message).into_bytes()).ok()
}

/// Returns the message in a form that every client can read in the head of a response.
fn readable(message: &str) -> String {
    let readable = |c: char| {
        if c.is_ascii() && !c.is_control() { c } else { '?' }
    };
    message.chars().map(readable).collect()
}

/// Returns the message for the client, and logs an internal error.
fn explain(status: StatusCode, error: Option<&ApiError>, request_id: &str) -> String {
    let sentence = error.map_or_else(|| sentence_for(status), |error| &error.sentence);
    if let Some(fault) = error.and_then(|error| error.fault.as_ref()) {
        tracing::error!(request = request_id, fault = %with_causes(fault.as_ref()), "{sentence}");
    }
    message(status, sentence, request_id)
}

fn message(status: StatusCode, sentence: &str, request_id: &str) -> String {
    if status.is_server_error() {
        return format!("{sentence} (request {request_id})");
    }
    sentence.to_owned()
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http_body_util::BodyExt;

    use super::*;

    async fn shown(response: Response) -> String {
        let response = render(response, "0a0b", ErrorBody::Json(with_detail));
        let status = response.status();
        let retry = response.headers().get(RETRY_AFTER).is_some();
        let bytes = response.into_body().collect().await.expect("a body").to_bytes();
        format!("{status} retry={retry} {}", String::from_utf8_lossy(&bytes))
    }

    #[tokio::test]
    async fn a_rejection_is_shown_word_for_word() {
        let error = ApiError::from(Rejection::conflict("`a` \"is\" taken"));
        assert_eq!(
            shown(error.into_response()).await,
            r#"409 Conflict retry=false {"errors":[{"detail":"`a` \"is\" taken"}]}"#
        );
    }

    #[tokio::test]
    async fn a_storage_fault_returns_503_without_its_cause() {
        let error = ApiError::from(ReadError::Storage("bad block 17".into()));
        assert_eq!(
            shown(error.into_response()).await,
            r#"503 Service Unavailable retry=true {"errors":[{"detail":"this node cannot read its storage at the moment (request 0a0b)"}]}"#
        );
    }

    #[tokio::test]
    async fn a_silent_upstream_returns_503_and_when_to_retry() {
        let failure = MirrorFailure {
            kind: FailureKind::Unavailable { retry_after: Duration::from_millis(1200) },
            message: "no".to_owned(),
            refused: None,
        };
        let body = ErrorBody::Json(with_detail);
        let response = render(ApiError::from(failure).into_response(), "0a0b", body);
        assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(response.headers()[RETRY_AFTER], "2");
        assert_eq!(response.headers()[X_CACHE], "upstream-unavailable");
    }

    #[tokio::test]
    async fn an_unknown_outcome_is_not_reported_as_a_failure() {
        let text = shown(ApiError::from(ExecuteError::OutcomeUnknown).into_response()).await;
        assert!(text.starts_with("503") && !text.contains("fail"), "{text}");
        // cargo reports this after a publish whose answer was lost.
        assert!(text.contains("already exists"), "{text}");
    }

    #[test]
    fn other_content_differs_from_other_conflicts() {
        assert!(ApiError::from(Rejection::other_content("a.jar", "")).is_other_content());
        assert!(!ApiError::from(Rejection::conflict("the name is taken")).is_other_content());
    }

    #[test]
    fn an_unknown_outcome_has_a_kind_of_its_own() {
        assert_eq!(ApiError::from(ExecuteError::NoLeader).kind(), ErrorKind::Unavailable);
        assert_eq!(ApiError::from(ExecuteError::OutcomeUnknown).kind(), ErrorKind::OutcomeUnknown);
    }

    #[tokio::test]
    async fn a_panic_is_a_fault_but_a_canceled_task_is_not() {
        let panic = tokio::spawn(async { panic!("secret") }).await.expect_err("a panic");
        let text = shown(ApiError::from(panic).into_response()).await;
        assert!(text.starts_with("500") && !text.contains("secret"), "{text}");

        let task = tokio::spawn(std::future::pending::<()>());
        task.abort();
        let canceled = task.await.expect_err("no result");
        assert_eq!(ApiError::from(canceled).kind(), ErrorKind::Unavailable);
    }

    #[tokio::test]
    async fn errors_from_libraries_become_json() {
        let response = (StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed").into_response();
        assert_eq!(
            shown(response).await,
            r#"405 Method Not Allowed retry=false {"errors":[{"detail":"method not allowed at this address; see the `allow` header of this response"}]}"#
        );
    }

    #[test]
    fn a_message_is_repeated_in_the_status_line() {
        let error = ApiError::invalid("`ü` is\nno name").into_response();
        let response = render(error, "0a0b", ErrorBody::Text);
        let reason = response.extensions().get::<ReasonPhrase>();
        assert_eq!(reason.expect("a reason").as_bytes(), b"`?` is?no name");
    }

    #[test]
    fn pnpm_and_yarn_show_why_a_mirror_refuses_a_file() {
        let body = ErrorBody::JsonAndNotice(|_, _, message| message.to_owned());
        let reason = |error: ApiError| {
            let response = render(error.into_response(), "0a0b", body);
            response.extensions().get::<ReasonPhrase>().cloned()
        };
        let refusal = MirrorFailure::denied("ms 2.0.0", &"rule \"prüfen\"\nrefuses it");
        assert_eq!(
            reason(refusal.into()).expect("a reason").as_bytes(),
            b"cannot download ms 2.0.0: rule \"pr?fen\"?refuses it."
        );
        assert!(reason(ApiError::invalid("no name")).is_none());
    }

    #[test]
    fn npm_shows_why_a_token_is_refused() {
        let body = ErrorBody::JsonAndNotice(|_, _, message| message.to_owned());
        let notice = |error: ApiError| {
            let response = render(error.into_response(), "0a0b", body);
            response.headers().get(NPM_NOTICE).cloned()
        };
        let shown = notice(ApiError::signed_out("the token is not valid"));
        assert_eq!(shown.expect("a notice"), "the token is not valid");
        assert_eq!(notice(ApiError::invalid("no name")), None);
    }

    #[tokio::test]
    async fn successful_responses_are_not_changed() {
        assert_eq!(shown("fine".into_response()).await, "200 OK retry=false fine");
    }
}
