//! `GET /at/{moment}/index/…`: the index as it was at an earlier time, to resolve dependencies as of then. cargo uses it in place of the current one.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::MirrorConfig;
use cratekeeper_domain::{Checksum, name_at_index_path};
use cratekeeper_services::app::App;
use http::header::{CONTENT_TYPE, ETAG};
use http::{HeaderMap, HeaderValue, StatusCode};

use super::index::read_only::read_only_config;
use crate::error::ApiError;
use crate::request::extractors::{KnownReader, Reader, UrlHere};
use crate::request::lookup::crates;
use crate::response::caching::freshness;
use crate::response::etag;
use crate::time::past_moment;

/// Get the configuration of the index of an earlier time.
#[utoipa::path(
    get, path = "/at/{moment}/index/config.json", operation_id = "get_past_index_config", tag = "index",
    params(("moment" = String, Path, description = "A day in UTC, which means its end, or a time in RFC 3339.", example = "2026-12-01")),
    responses(
        (status = 200, description = "The configuration of the index.", body = MirrorConfig),
        (status = 400, description = "The moment is invalid, or not over yet."),
        (status = 403, description = "The token does not allow reading."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn config(
    State(app): State<Arc<App>>,
    _reader: Reader,
    UrlHere(url): UrlHere,
    Path(moment): Path<String>,
) -> Result<Response, ApiError> {
    past_moment(&moment, app.cluster.time_ms())?;
    Ok(read_only_config(&app, &url, "/api/v1/crates"))
}

/// Get the index file of a crate as it was at an earlier time.
///
/// It has the versions that existed then, with the yanks of that time. Versions that an administrator has removed since are missing.
#[utoipa::path(
    get, path = "/at/{moment}/index/{*path}", operation_id = "get_past_index_file", tag = "index",
    params(
        ("moment" = String, Path, description = "A day in UTC, which means its end, or a time in RFC 3339.", example = "2026-12-01"),
        ("path" = String, Path, description = "Path of the index file, as in `/index/{path}`.", example = "se/rd/serde"),
        ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies."),
    ),
    responses(
        (status = 200, description = "The index file.", body = String, content_type = "text/plain",
            headers(("etag" = String, description = "Changes when the file changes."))),
        (status = 304, description = "The client's copy is current."),
        (status = 400, description = "The moment is invalid, or not over yet."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There was no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn file(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    headers: HeaderMap,
    Path((moment, path)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    let time_ms = past_moment(&moment, app.cluster.time_ms())?;
    let name = name_at_index_path(&path).unwrap_or_default();
    let file = crates::past_index_file(&app, caller.as_ref(), &name, time_ms).await?;
    past_file_response(&app, &headers, file)
}

/// Returns the response with an index file of an earlier time. An empty one means that there was no such crate.
pub(crate) fn past_file_response(
    app: &App,
    asked: &HeaderMap,
    file: Vec<u8>,
) -> Result<Response, ApiError> {
    if file.is_empty() {
        return Err(ApiError::missing(
            "there was no such crate at that time, or it cannot be used any more",
        ));
    }
    let hash = hex::encode(&Checksum::of(&file).0[..8]);
    let etag = format!("\"then-{hash}\"");
    let mut response = if etag::matches(asked, &etag) {
        StatusCode::NOT_MODIFIED.into_response()
    } else {
        let kind = HeaderValue::from_static("text/plain; charset=utf-8");
        ([(CONTENT_TYPE, kind)], Body::from(file)).into_response()
    };
    let headers = response.headers_mut();
    headers.extend(HeaderValue::try_from(etag).map(|etag| (ETAG, etag)));
    freshness(app, headers);
    Ok(response)
}
