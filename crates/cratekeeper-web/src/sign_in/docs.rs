//! `GET /login/docs`: lets a browser that is signed in read documentation, which has a host name of its own. That host leads visitors here.

use axum::response::{IntoResponse, Response};
use cratekeeper_domain::Credential;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::cookies::{TOKEN_SECONDS, admit_to_docs};
use cratekeeper_services::addresses::docs_url::SIGNED_IN;
use http::HeaderValue;
use http::header::REFRESH;

use crate::visit::{AnyVisit, Visit};

pub(crate) async fn read_docs(AnyVisit(visit): AnyVisit) -> Response {
    visit.respond(admit(&visit).await)
}

/// Sets the cookie, and leads the browser back to the documentation that it has asked for.
async fn admit(visit: &Visit) -> Result<Response, ApiError> {
    let settings = &visit.app.settings;
    let wanted = visit.parameter("to").unwrap_or_default();
    let docs = settings.docs_url.as_ref();
    let docs = docs.and_then(|docs| docs.at(&wanted));
    let mut docs = docs.ok_or_else(|| ApiError::missing("there is no documentation here"))?;
    let caller = visit.caller()?;
    let seconds = match &caller.credential {
        Credential::Session(session) => session.expires_at_ms.saturating_sub(visit.now_ms()) / 1000,
        Credential::Token(_) | Credential::Job { .. } => TOKEN_SECONDS,
    };
    docs.query_pairs_mut().append_key_only(SIGNED_IN);
    let mut response = format!("Continue at {docs}").into_response();
    let headers = response.headers_mut();
    admit_to_docs(&visit.headers, headers, &visit.app, seconds).await?;
    // Browsers block redirects from the form of a sign-in to another host.
    let refresh = HeaderValue::from_str(&format!("0;url={docs}"));
    let refresh =
        refresh.map_err(|error| ApiError::broken("cannot lead to this address", error))?;
    headers.insert(REFRESH, refresh);
    Ok(response)
}
