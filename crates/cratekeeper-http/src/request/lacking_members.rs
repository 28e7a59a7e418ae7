//! Names the members that lack a revocation, a denial or a removal. They may serve reads without a quorum, so the caller must know.

use std::cell::RefCell;
use std::time::Duration;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use cratekeeper_api::lacking_members::HEADER;
use cratekeeper_services::app::App;
use futures::future::BoxFuture;
use http::{HeaderMap, HeaderValue, StatusCode};
use tokio::time::{Instant, sleep};
use url::form_urlencoded::byte_serialize;

use crate::request::cookies::LACKING_MEMBERS;

/// Long enough for a browser to follow a redirect.
const COOKIE_SECONDS: u64 = 10;
/// A change waits only for lease holders. Other connected members, such as one that has just started, get this long to apply it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

tokio::task_local! {
    /// The value of [`HEADER`] for the current request.
    static LACKING: RefCell<String>;
}

/// Answers a request, and adds the members that `note` has found.
pub fn report(app: &App, request: Request, next: Next) -> BoxFuture<'_, Response> {
    Box::pin(LACKING.scope(RefCell::default(), async move {
        let mut response = next.run(request).await;
        if let Some(members) = noted()
            && let Ok(value) = HeaderValue::from_str(&members)
        {
            response.headers_mut().insert(HEADER, value);
            if response.status() == StatusCode::SEE_OTHER {
                let (headers, url) = (response.headers_mut(), &app.settings.public_url);
                let _is_valid = LACKING_MEMBERS.set(headers, url, &members, COOKIE_SECONDS);
            }
        }
        response
    }))
}

/// Finds the members that lack the event `sequence`. If the leader does not answer within a second, all other members count.
pub(crate) async fn note(app: &App, sequence: u64) {
    let deadline = Instant::now() + CATCH_UP_TIMEOUT;
    let lacking = loop {
        let mut members = match app.cluster.status().await {
            Ok(status) => status.members,
            Err(error) => {
                tracing::warn!(%error, sequence, "cannot find out which members lack a change");
                return;
            }
        };
        members.retain(|member| member.sequence.is_none_or(|it| it < sequence));

        let is_any_connected = members.iter().any(|member| member.sequence.is_some());
        if !is_any_connected || deadline <= Instant::now() {
            break members;
        }
        sleep(POLL_INTERVAL).await;
    };

    let names: Vec<String> = lacking.iter().map(|member| encode(&member.name)).collect();
    // A member that has this change also has the earlier ones of the request.
    let _earlier = LACKING.try_with(|noted| noted.replace(names.join(",")));
}

/// Returns the members that lack the change of this request, or of the form that has redirected to it.
pub fn for_page(app: &App, headers: &HeaderMap) -> Option<String> {
    noted().or_else(|| read_cookie(app, headers))
}

/// Returns only names of members, because other programs on the same host can set the cookie.
fn read_cookie(app: &App, headers: &HeaderMap) -> Option<String> {
    let cookie = LACKING_MEMBERS.read(headers, &app.settings.public_url)?;
    let mut names: Vec<String> = app.cluster.member_names().iter().map(|it| encode(it)).collect();
    names.retain(|name| cookie.split(',').any(|it| it == name.as_str()));
    (!names.is_empty()).then(|| names.join(","))
}

fn encode(name: &str) -> String {
    byte_serialize(name.as_bytes()).collect()
}

fn noted() -> Option<String> {
    LACKING.try_with(|noted| noted.borrow().clone()).ok().filter(|names| !names.is_empty())
}
