//! Limits the time until the response to a read begins. An upstream can stall for minutes, and load balancers would drop a node that is
//! silent for so long. Fetches are tasks of their own, so they continue, and the client's next request joins them.

use std::pin::pin;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use cratekeeper_services::addresses::{OldRequest, TrailingSlash};
use cratekeeper_services::app::App;
use http::header::{AUTHORIZATION, USER_AGENT};
use http::{HeaderMap, Method, Uri, Version};
use tokio::time::{Instant, timeout_at};

use super::length::with_length;
use crate::error::{ApiError, temporarily_at};
use crate::limits::{DEADLINE_GRACE, WAIT_REDIRECTS_MAX};

/// The last parameter of a redirect's target. It counts the redirects, and keeps clients from seeing a loop.
const COUNTER: &str = "cratekeeper-wait=";

/// Prefixes of the user agents that follow a redirect to a path, and send their token again. Others must get an error: `curl --fail` would
/// save an empty file, and report success.
const FOLLOWING_CLIENTS: [&str; 18] = [
    "cargo",
    "npm/",
    "pnpm/",
    "yarn/",
    "pip/",
    "uv/",
    "Apache-Maven/",
    "GoCommand/",
    "Go-http-client/",
    "docker/",
    "containerd/",
    "containers/",
    "buildkit/",
    "cri-o/",
    "skopeo/",
    "crane/",
    "oras/",
    "Helm/",
];

/// Answers a request. If a read takes too long, the client is asked to repeat it.
pub async fn answered_in_time(
    app: &App,
    mut request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let deadline = Instant::now() + app.settings.request_timeout;
    // Changes and calls of the API have deadlines of their own.
    let is_limited = request.method().is_safe() && !request.uri().path().starts_with("/api/");
    let needs_length = request.version() == Version::HTTP_10 && request.method() != Method::HEAD;
    let redirect = if is_limited { Redirect::prepare(app, &mut request) } else { None };

    let answering = pin!(async {
        let response = answer(request).await;
        if !needs_length {
            return response;
        }
        Box::pin(with_length(app, response, deadline)).await.into_response()
    });
    if !is_limited {
        return answering.await;
    }

    match (timeout_at(deadline + DEADLINE_GRACE, answering).await, redirect) {
        (Ok(response), _) => response,
        (Err(_), Some(redirect)) => temporarily_at(&redirect.target()).into_response(),
        (Err(_), None) => ApiError::pending().into_response(),
    }
}

/// A redirect to the address that the client has requested. The listener may have changed its path since.
struct Redirect<'a> {
    registry_url: &'a str,
    uri: Uri,
    old_path: Option<String>,
    has_trailing_slash: bool,
    number: u8,
}

impl<'a> Redirect<'a> {
    /// Removes the counter from the request. Returns `None` if the client gets no further redirect.
    fn prepare(app: &'a App, request: &mut Request) -> Option<Redirect<'a>> {
        let earlier = take_counter(request.uri_mut()).unwrap_or(0);
        let (uri, headers, marks) = (request.uri(), request.headers(), request.extensions());
        (earlier < WAIT_REDIRECTS_MAX && follows_redirects(headers)).then(|| Redirect {
            registry_url: app.settings.url_for(uri, headers),
            uri: uri.clone(),
            old_path: marks.get::<OldRequest>().map(|old| old.path.clone()),
            has_trailing_slash: marks.get::<TrailingSlash>().is_some(),
            number: earlier + 1,
        })
    }

    /// Names no host, because clients send their token only to the one that they have asked.
    fn target(self) -> String {
        let path = self.old_path.unwrap_or_else(|| {
            // A proxy has removed the path of the registry's URL.
            let prefix = self.registry_url.splitn(4, '/').nth(3).map(|it| format!("/{it}"));
            let slash = if self.has_trailing_slash && self.uri.path() != "/" { "/" } else { "" };
            format!("{}{}{slash}", prefix.unwrap_or_default(), self.uri.path())
        });
        let query = self.uri.query().map(|it| format!("{it}&")).unwrap_or_default();
        format!("{path}?{query}{COUNTER}{}", self.number)
    }
}

fn follows_redirects(headers: &HeaderMap) -> bool {
    let agent = headers.get(USER_AGENT).map_or(&b""[..], |it| it.as_bytes());
    if agent.starts_with(b"Debian APT-HTTP/") {
        // apt would drop a token that is part of its URL.
        return !headers.contains_key(AUTHORIZATION);
    }
    FOLLOWING_CLIENTS.iter().any(|prefix| agent.starts_with(prefix.as_bytes()))
}

fn take_counter(uri: &mut Uri) -> Option<u8> {
    let count = uri.query()?.rsplit('&').next()?.strip_prefix(COUNTER)?.parse().ok()?;
    let text = uri.to_string();
    *uri = text.rsplit_once(['?', '&'])?.0.parse().ok()?;
    Some(count)
}
