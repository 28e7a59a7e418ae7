//! Documentation on a host name of its own: which requests belong there, and who may read it.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Request};
use axum::response::{IntoResponse, Response};
use cratekeeper_http::cargo::documentation::is_for_docs_host;
use cratekeeper_http::error::{ApiError, found};
use cratekeeper_http::request::accept::accepts;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_services::addresses::docs_url::{SIGNED_IN, plain_host};
use cratekeeper_services::addresses::requested_host;
use cratekeeper_services::app::App;
use http::header::AUTHORIZATION;
use http::request::Parts;
use http::uri::PathAndQuery;
use url::form_urlencoded::byte_serialize;

/// Leads browsers to the host that has what they ask for. Pages and the API are never next to scripts of authors.
pub async fn separated(
    app: &App,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let uri = request.uri();
    let path = uri.path_and_query().map_or("/", PathAndQuery::as_str);
    let docs = app.settings.docs_url.as_ref();
    let elsewhere = match docs.and_then(|docs| docs.at(path)) {
        Some(url) => {
            let host = requested_host(uri, request.headers()).unwrap_or_default();
            let is_here = url.host_str() == Some(plain_host(host).as_str());
            (!is_here).then(|| url.to_string())
        }
        // Pages about errors need the styles.
        None if is_for_docs_host(app, &request) && !path.starts_with("/assets/") => {
            Some(format!("{}{path}", app.settings.public_url))
        }
        None => None,
    };
    match elsewhere {
        Some(url) => found(&url).unwrap_or_else(IntoResponse::into_response),
        None => answer(request).await,
    }
}

/// Returns a reader who may read the registry. Browsers have a cookie for this host, and programs send a token. The error leads a browser without the
/// cookie to the registry, which signs it in.
pub(super) async fn reader(parts: &mut Parts, app: &Arc<App>) -> Result<Caller, Response> {
    let caller = if parts.headers.contains_key(AUTHORIZATION) {
        Caller::from_request_parts(parts, app).await.map(Some)
    } else {
        Caller::reading_docs(parts, app).await
    };
    let admitted = match caller {
        Ok(Some(caller)) => match without_sign(parts) {
            Some(address) => {
                return Err(found(&address).unwrap_or_else(IntoResponse::into_response));
            }
            None => caller.may_read().map(|()| caller),
        },
        Ok(None) => return Err(sign_in(parts, app).unwrap_or_else(IntoResponse::into_response)),
        Err(error) => Err(error),
    };
    admitted.map_err(IntoResponse::into_response)
}

/// Returns the path and query without the sign that the browser was just signed in. `None` if there is none.
fn without_sign(parts: &Parts) -> Option<String> {
    let rest = parts.uri.query()?.strip_suffix(SIGNED_IN)?;
    let path = parts.uri.path();
    if rest.is_empty() {
        return Some(path.to_owned());
    }
    Some(format!("{path}?{}", rest.strip_suffix('&')?))
}

fn sign_in(parts: &Parts, app: &App) -> Result<Response, ApiError> {
    let public_url = &app.settings.public_url;
    // Each admission adds a sign. A second one is allowed, because the key for cookies may have changed right after the first.
    let parameters = parts.uri.query().unwrap_or_default().rsplit('&');
    if parameters.take(2).eq([SIGNED_IN; 2]) {
        // A reload keeps the signs, so it would fail again.
        return Err(ApiError::forbidden(format!(
            "your browser does not send the cookie for documentation. Allow cookies of {public_url}, and open the documentation from there"
        )));
    }
    // A browser must not load the sign-in page as a script or style.
    if !parts.method.is_safe() || !accepts(&parts.headers, "text/html") {
        return Err(ApiError::signed_out("sign in to read this documentation"));
    }
    let wanted = parts.uri.path_and_query().map_or("", PathAndQuery::as_str);
    let wanted: String = byte_serialize(wanted.as_bytes()).collect();
    found(&format!("{public_url}/login/docs?to={wanted}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_never_shows_that_a_browser_was_signed_in() {
        let clean = |uri: &str| {
            let (parts, ()) = Request::get(uri).body(()).expect("a request").into_parts();
            without_sign(&parts)
        };
        assert_eq!(clean("/docs/a/?signed-in").as_deref(), Some("/docs/a/"));
        let searched = clean("/docs/a?search=b&signed-in");
        assert_eq!(searched.as_deref(), Some("/docs/a?search=b"));
        for other in ["/docs/a", "/docs/a?search=signed-in", "/docs/signed-in"] {
            assert_eq!(clean(other), None, "{other}");
        }
    }
}
