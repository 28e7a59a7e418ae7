//! Names the members that lack a revocation, a denial or a removal. They may serve reads without a quorum, so the caller must know.

use std::cell::RefCell;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use cratekeeper_api::lacking_members::HEADER;
use cratekeeper_services::app::App;
use futures::future::BoxFuture;
use http::{HeaderMap, HeaderValue, StatusCode};
use url::form_urlencoded::byte_serialize;

use crate::request::cookies::LACKING_MEMBERS;

/// Long enough for a browser to follow a redirect.
const COOKIE_SECONDS: u64 = 10;

tokio::task_local! {
    /// The value of [`HEADER`] for the current request.
    static LACKING: RefCell<String>;
}

/// Answers a request, and adds the members that [`note`] has found.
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

/// Finds the members that lack an acknowledged change. The leader has already waited for all lease holders, so this only asks for their reports.
/// If the leader does not answer within a second, all other members count.
pub async fn note(app: &App, sequence: u64) {
    let members = match app.cluster.status().await {
        Ok(status) => status.members,
        Err(error) => {
            tracing::warn!(%error, sequence, "cannot find out which members lack a change");
            return;
        }
    };

    let lacking = members.iter().filter(|member| member.sequence.is_none_or(|it| it < sequence));
    let names: Vec<String> =
        lacking.map(|member| byte_serialize(member.name.as_bytes()).collect()).collect();
    // A member that has this change also has the earlier ones of the request.
    let _earlier = LACKING.try_with(|noted| noted.replace(names.join(",")));
}

/// Returns the members that lack the change of this request, or of the form that has redirected to it.
pub fn for_page(app: &App, headers: &HeaderMap) -> Option<String> {
    noted().or_else(|| LACKING_MEMBERS.read(headers, &app.settings.public_url).map(str::to_owned))
}

fn noted() -> Option<String> {
    LACKING.try_with(|noted| noted.borrow().clone()).ok().filter(|names| !names.is_empty())
}
