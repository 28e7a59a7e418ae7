//! Turns an error into a response that its client can show. cargo gets `{"errors":[{"detail":"…"}]}`, because it prints the detail of this
//! format as it is, and shows any other body raw.

use std::any::Any;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use cratekeeper_base::{TASK_PANICKED, with_causes};
use http::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE,
    ETAG, RETRY_AFTER,
};
use http::{HeaderName, HeaderValue, StatusCode};
use hyper::ext::ReasonPhrase;
use serde_json::json;

use super::{ApiError, sentence_for};
use crate::limits::RETRY_AFTER_SECONDS;

/// One of the few headers that cargo prints when a request failed.
const X_CACHE: HeaderName = HeaderName::from_static("x-cache");
/// npm prints this header of any answer.
pub(crate) const NPM_NOTICE: HeaderName = HeaderName::from_static("npm-notice");
pub(crate) const PROBLEM_JSON: &str = "application/problem+json";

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
    /// The `detail` of RFC 9457. Since 3.10, Maven asks for it, and shows no reason phrase.
    Problem,
}

/// The body for cargo and for clients of the API.
pub(crate) fn with_detail(_: StatusCode, _: Option<&'static str>, message: &str) -> String {
    json!({ "errors": [{ "detail": message }] }).to_string()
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

/// Appends a sentence to the message if the response is a 503.
pub(crate) fn add_outage_note(response: &mut Response, note: &str) {
    if let Some(Failure(error)) = response.extensions_mut().get_mut::<Failure>()
        && let Some(error) = Arc::get_mut(error)
        && error.status == StatusCode::SERVICE_UNAVAILABLE
    {
        error.sentence = format!("{}. {note}", error.sentence.trim_end_matches('.'));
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
        // Maven takes every problem for a failure, but a missing file must send it on to the next repository.
        ErrorBody::Problem if !matches!(status, StatusCode::NOT_FOUND | StatusCode::GONE) => {
            (json!({ "status": status.as_u16(), "detail": sentence }).to_string(), PROBLEM_JSON)
        }
        ErrorBody::Text | ErrorBody::Problem => {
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
        tracing::error!(
            target: "cratekeeper_http::error",
            request = request_id,
            fault = %with_causes(fault.as_ref()),
            "{sentence}"
        );
    }
    message(status, sentence, request_id)
}

fn message(status: StatusCode, sentence: &str, request_id: &str) -> String {
    if status.is_server_error() {
        return format!("{sentence} (request {request_id})");
    }
    sentence.to_owned()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use cratekeeper_cluster::{ExecuteError, ReadError};
    use cratekeeper_domain::Rejection;
    use cratekeeper_mirror::{FailureKind, MirrorFailure};
    use http_body_util::BodyExt;

    use super::*;
    use crate::error::ErrorKind;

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
    fn a_missing_file_is_no_problem_for_maven() {
        let content_type = |status: StatusCode| {
            render(status.into_response(), "0a0b", ErrorBody::Problem).headers()[CONTENT_TYPE]
                .clone()
        };
        assert_eq!(content_type(StatusCode::FORBIDDEN), PROBLEM_JSON);
        assert_eq!(content_type(StatusCode::NOT_FOUND), "text/plain; charset=utf-8");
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
