//! Redirects, and successful responses whose status is not 200.

use axum::response::{IntoResponse, Response};
use http::header::LOCATION;
use http::{HeaderValue, StatusCode};

use super::ApiError;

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
    // Request targets can contain raw UTF-8, which `from_str` rejects.
    let location = HeaderValue::from_bytes(url.as_bytes())
        .map_err(|error| ApiError::broken("the registry built an invalid URL", error))?;
    let mut response = status.into_response();
    response.headers_mut().insert(LOCATION, location);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_can_contain_non_ascii_text_but_no_line_break() {
        assert!(found("/café").is_ok_and(|it| it.headers()[LOCATION] == "/café"));
        assert!(found("/a\r\nb").is_err());
    }
}
