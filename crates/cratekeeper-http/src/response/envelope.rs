//! Processing around every request: a request ID, a log line, metrics, and errors as JSON.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use axum::body::HttpBody;
use axum::extract::{MatchedPath, Request};
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_base::{REQUEST_ID, REQUEST_ID_FOR_CARGO, random_bytes};
use cratekeeper_domain::{RequestId, TokenText};
use cratekeeper_services::addresses::{OldAddress, OldRequest};
use cratekeeper_services::app::App;
use http::header::{
    CACHE_CONTROL, CONNECTION, USER_AGENT, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use http::{HeaderMap, HeaderValue, Method, Version};
use http_body_util::Full;
use hyper::ext::ReasonPhrase;
use tracing::field::Empty;
use tracing::{Instrument, Span};

use crate::error;
use crate::limits::CLIENT_REQUEST_ID_CHARS_MAX;
use crate::request::browser::is_browser;
use crate::request::caller::Caller;
use crate::request::client_address::ClientAddress;
use crate::request::credential::count_check;
use crate::request::log_fields::LogFields;
use crate::request::trace;
use crate::request::unread::UnreadBody;
use crate::response::caching::forbid_transformation;
use crate::response::measure::{CountingBody, FinishedRequest};
use crate::response::protocol::Protocol;

/// Target of the log line of each request.
pub const LOG_TARGET: &str = module_path!();

/// Wraps a request from its first byte to the last byte of its answer.
pub async fn envelope(
    app: &App,
    mut request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let id = new_request_id();
    let fields = LogFields::default();
    let client = ClientAddress::of(&request, &app.settings.trusted_proxies);
    let route = request.extensions().get::<MatchedPath>().cloned();
    let mut active = ActiveRequest::new(
        &request,
        route.map_or(Route::None, Route::Matched),
        id,
        client,
        fields.clone(),
        Instant::now(),
    );
    let old = request.extensions().get::<OldRequest>();
    active.old_address = old.map(|old| Arc::clone(&old.address));

    if let Some(client) = client {
        request.extensions_mut().insert(client);
    }
    request.extensions_mut().insert(id);
    request.extensions_mut().insert(fields);
    let span = active.span(request.headers());

    let version = request.version();
    let protocol = Protocol::of(app, &request);
    let error_body = protocol.error_body(request.headers());
    let is_browser = is_browser(request.headers());
    let is_npm =
        request.headers().get(USER_AGENT).is_some_and(|it| it.as_bytes().starts_with(b"npm/"));
    let url_here = app.settings.url_for(request.uri(), request.headers());
    let unread = UnreadBody::default();
    if !request.body().is_end_stream() {
        let received = active.received.clone();
        request = request.map(|body| unread.of(CountingBody::body(body, received, ())));
    }

    // Pinned in place, because each move would copy the state of all inner layers.
    let mut response = pin!(answer(request)).instrument(span.clone()).await;
    if matches!(protocol, Protocol::Images) {
        error::pass_on_throttling(&mut response);
    }
    response = span.in_scope(|| error::render(response, active.id(), error_body));
    if is_npm && matches!(protocol, Protocol::Npm) {
        // npm prints both the status line and the body, so it would show the message twice.
        response.extensions_mut().remove::<ReasonPhrase>();
    }
    if error::asks_for_token(&response) {
        // A browser would ask for a password, and then send it with every request, even with those that other websites cause.
        let protocol = if is_browser { Protocol::Cargo } else { protocol };
        let challenge = protocol.challenge(&app.settings.public_url, url_here);
        if let Ok(challenge) = HeaderValue::from_str(&challenge) {
            response.headers_mut().entry(WWW_AUTHENTICATE).or_insert(challenge);
        }
    }
    active.add_headers(response.headers_mut());
    forbid_transformation(&mut response);

    let rest = unread.rest(app.settings.body_idle_timeout);
    // A client that waits for permission to send its body may never send it. Then its next request must not be taken for the body. While
    // this node drains, clients should reconnect to another one. HTTP/2 announces that itself when the port closes.
    if version <= Version::HTTP_11 && (rest.is_some() || app.cluster.is_draining()) {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }

    let status = response.status().as_u16();
    span.record("http.response.status_code", status);
    if response.status().is_server_error() {
        span.record("otel.status_code", "ERROR");
    }
    active.record_status(status);
    let sent = active.sent.clone();
    response.map(|body| CountingBody::body(body, sent, (active, rest)))
}

/// An answer that lacks only what [`fast_path`] adds.
pub(crate) struct ReadyAnswer {
    /// The router's name for the route, for logs and metrics.
    pub(crate) route: &'static str,
    pub(crate) caller: Option<Caller>,
    pub(crate) response: Response<Full<Bytes>>,
}

/// Applies the same processing to an answer of the fast path, which skips the router.
pub(crate) fn fast_path<B>(
    app: &App,
    peer: SocketAddr,
    request: &Request<B>,
    started: Instant,
    ReadyAnswer { route, caller, mut response }: ReadyAnswer,
) -> Response<Full<Bytes>> {
    // Counted only now, because the router counts the requests that the fast path leaves to it.
    if caller.is_some() {
        count_check("accepted");
    }

    let fields = caller.and_then(|it| it.log).unwrap_or_default();
    let client = ClientAddress::resolve(peer, request.headers(), &app.settings.trusted_proxies);
    let mut active = ActiveRequest::new(
        request,
        Route::Known(route),
        new_request_id(),
        Some(client),
        fields,
        started,
    );
    active.add_headers(response.headers_mut());
    forbid_transformation(&mut response);
    active.record_status(response.status().as_u16());
    active.sent.store(response.body().size_hint().lower(), Ordering::Relaxed);
    response
}

/// Returns whether traces are on. If so, every request needs a span.
pub(crate) fn are_traced() -> bool {
    tracing::span_enabled!(target: "cratekeeper::request", tracing::Level::INFO)
}

/// Route of a request for logs and metrics. It does not depend on the rest of the path.
enum Route {
    Matched(MatchedPath),
    Known(&'static str),
    None,
}

/// A request in progress, with the data for its log line and metrics. It ends with the body of its answer.
struct ActiveRequest {
    /// In hexadecimal digits.
    id: [u8; 32],
    /// ID that the client has sent.
    client_id: Option<String>,
    /// ID of the trace that contains the request, if it is traced.
    trace_id: Option<String>,
    client: Option<ClientAddress>,
    method: &'static str,
    route: Route,
    old_address: Option<Arc<OldAddress>>,
    started: Instant,
    fields: LogFields,
    received: Arc<AtomicU64>,
    sent: Arc<AtomicU64>,
    /// Status and time to the first byte, as soon as there is an answer.
    head: Option<(u16, Duration)>,
}

impl ActiveRequest {
    fn new<B>(
        request: &Request<B>,
        route: Route,
        id: RequestId,
        client: Option<ClientAddress>,
        fields: LogFields,
        started: Instant,
    ) -> ActiveRequest {
        in_flight().increment(1.0);
        let mut digits = [0; 32];
        let _fits = hex::encode_to_slice(id.0, &mut digits);
        ActiveRequest {
            id: digits,
            client_id: client_request_id(request.headers()),
            trace_id: None,
            client,
            method: method_label(request.method()),
            route,
            old_address: None,
            started,
            fields,
            received: Arc::default(),
            sent: Arc::default(),
            head: None,
        }
    }

    fn id(&self) -> &str {
        str::from_utf8(&self.id).unwrap_or_default()
    }

    fn route(&self) -> &str {
        match &self.route {
            Route::Matched(path) => path.as_str(),
            Route::Known(route) => route,
            Route::None => "none",
        }
    }

    /// Adds the headers that every response has.
    fn add_headers(&self, headers: &mut HeaderMap) {
        if let Ok(value) = HeaderValue::from_maybe_shared(Bytes::from_owner(self.id)) {
            headers.insert(REQUEST_ID, value.clone());
            headers.insert(REQUEST_ID_FOR_CARGO, value);
        }
        headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        // Many caches keep responses without this header, and do not look at the token. Routes that allow caches to keep something say so.
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    }

    /// Creates the span of the request. It is disabled if traces are off.
    fn span(&mut self, headers: &HeaderMap) -> Span {
        let span = tracing::info_span!(
            target: "cratekeeper::request",
            "request",
            otel.name = format!("{} {}", self.method, self.route()),
            otel.kind = "server",
            otel.status_code = Empty,
            http.request.method = self.method,
            http.route = self.route(),
            http.response.status_code = Empty,
            request = self.id(),
            trace_id = Empty,
        );
        self.trace_id = trace::continue_from(&span, headers);
        if let Some(trace_id) = &self.trace_id {
            span.record("trace_id", trace_id);
        }
        span
    }

    fn record_status(&mut self, status: u16) {
        self.head = Some((status, self.started.elapsed()));
    }
}

impl Drop for ActiveRequest {
    /// Logs on drop, because a client that disconnects ends the request without an answer, and that must be logged, too.
    fn drop(&mut self) {
        let elapsed = self.started.elapsed();
        in_flight().decrement(1.0);
        let finished = FinishedRequest {
            method: self.method,
            route: self.route(),
            status: self.head.map(|(status, _)| status),
            duration: self.head.map_or(elapsed, |(_, duration)| duration),
            received: self.received.load(Ordering::Relaxed),
            sent: self.sent.load(Ordering::Relaxed),
        };
        finished.measure();
        tracing::info!(
            request = self.id(),
            client_request = self.client_id,
            trace_id = self.trace_id,
            client = self.client.map(|client| tracing::field::display(client.0)),
            method = self.method,
            route = finished.route,
            old_address = self.old_address.as_ref().map(|it| it.url.as_str()),
            status = finished.status,
            login = self.fields.login(),
            token = self.fields.token(),
            package = self.fields.package(),
            received_bytes = finished.received,
            sent_bytes = finished.sent,
            duration_ms = elapsed.as_secs_f64() * 1000.0,
            "answered"
        );
    }
}

fn in_flight() -> &'static metrics::Gauge {
    static IN_FLIGHT: LazyLock<metrics::Gauge> =
        LazyLock::new(|| metrics::gauge!("cratekeeper_http_requests_in_flight"));
    &IN_FLIGHT
}

/// Returns a new ID. Half of it is random, so that processes do not have to coordinate, and half is a counter.
fn new_request_id() -> RequestId {
    static PROCESS: LazyLock<[u8; 8]> = LazyLock::new(random_bytes);
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let mut id = [0; 16];
    id[..8].copy_from_slice(&*PROCESS);
    id[8..].copy_from_slice(&COUNT.fetch_add(1, Ordering::Relaxed).to_be_bytes());
    RequestId(id)
}

/// Returns a fixed label for the method. Clients can send any word as a method, and each new label would use memory.
fn method_label(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "HEAD" => "HEAD",
        "PUT" => "PUT",
        "POST" => "POST",
        "PATCH" => "PATCH",
        "DELETE" => "DELETE",
        _ => "other",
    }
}

/// Returns the client's own request ID if it is safe to log. A token that was sent in the wrong header is not.
fn client_request_id(headers: &HeaderMap) -> Option<String> {
    let text = headers.get(REQUEST_ID)?.to_str().ok()?;
    let is_safe = !text.is_empty()
        && text.len() <= CLIENT_REQUEST_ID_CHARS_MAX
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:/".contains(&byte))
        && !TokenText::occurs_in(text);
    is_safe.then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_harmless_request_ids_reach_the_log() {
        let with = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(REQUEST_ID, HeaderValue::from_str(value).expect("a header"));
            client_request_id(&headers)
        };
        assert_eq!(with("build-17/3"), Some("build-17/3".to_owned()));
        assert_eq!(with("a b"), None);
        assert_eq!(with(&"x".repeat(65)), None);
        assert_eq!(with(TokenText::from_random([7; 32]).as_str()), None);
        assert_eq!(client_request_id(&HeaderMap::new()), None);
    }
}
