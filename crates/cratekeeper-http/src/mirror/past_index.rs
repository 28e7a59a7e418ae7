//! `GET /at/{moment}/upstream/{upstream}/index/…`: the index of a mirror as it was at an earlier time.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use cratekeeper_api::MirrorConfig;
use cratekeeper_domain::{PolicyVerdict, Version};
use cratekeeper_services::app::App;
use http::HeaderMap;

use super::index::mirror_config;
use super::lookup;
use super::offline_file::offline_file;
use crate::cargo::past_index::past_file_response;
use crate::error::ApiError;
use crate::request::extractors::{KnownReader, UrlHere};
use crate::request::read_blocking::read_blocking;
use crate::time::past_moment;

/// Get the configuration of a mirror for the index of an earlier time.
#[utoipa::path(
    get, path = "/at/{moment}/upstream/{upstream}/index/config.json", operation_id = "get_past_mirror_config", tag = "mirrors",
    params(
        ("moment" = String, Path, description = "A day in UTC, which means its end, or a time in RFC 3339.", example = "2026-12-01"),
        ("upstream" = String, Path, description = "Name of the mirrored registry.", example = "crates-io"),
    ),
    responses(
        (status = 200, description = "The configuration of the mirror.", body = MirrorConfig),
        (status = 400, description = "The moment is invalid, or not over yet."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such mirror."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn config(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    UrlHere(url): UrlHere,
    Path((moment, upstream)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    past_moment(&moment, app.cluster.time_ms())?;
    let mirror = lookup::mirror(&app, caller.as_ref(), &upstream).await?;
    Ok(mirror_config(&app, mirror, &url))
}

/// Get the index file of a mirrored crate as it was at an earlier time.
///
/// It has the versions that existed then. The rules for mirrored crates are those of today. Yanks count if they were recorded before that time.
#[utoipa::path(
    get, path = "/at/{moment}/upstream/{upstream}/index/{*path}", operation_id = "get_past_mirror_file", tag = "mirrors",
    params(
        ("moment" = String, Path, description = "A day in UTC, which means its end, or a time in RFC 3339.", example = "2026-12-01"),
        ("upstream" = String, Path, description = "Name of the mirrored registry.", example = "crates-io"),
        ("path" = String, Path, description = "Path of the index file, as in `/index/{path}`.", example = "se/rd/serde"),
        ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies."),
    ),
    responses(
        (status = 200, description = "The index file.", body = String, content_type = "text/plain",
            headers(("etag" = String, description = "Changes when the file changes."))),
        (status = 304, description = "The client's copy is current."),
        (status = 400, description = "The moment is invalid, or not over yet."),
        (status = 403, description = "The token does not allow reading, or the crate is private here. `detail` gives the reason."),
        (status = 404, description = "There is no such mirror, or there was no such crate."),
        (status = 502, description = "The answer of the mirrored registry cannot be used."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn file(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    headers: HeaderMap,
    Path((moment, upstream, path)): Path<(String, String, String)>,
) -> Result<Response, ApiError> {
    let time_ms = past_moment(&moment, app.cluster.time_ms())?;
    let mirror = lookup::mirror(&app, caller.as_ref(), &upstream).await?;
    let krate = mirror.krate_at(&path);
    let krate = krate.ok_or_else(|| ApiError::missing("there is no crate with this name"))?;
    // This also checks whether the client may use the crate, and records it if it is new.
    let found = lookup::index_file(&app, mirror, caller.as_ref(), &krate, None, |_| false).await?;
    let current = if mirror.is_offline() {
        offline_file(&app, &krate, &found.file).await?
    } else {
        found.file
    };
    let file = read_blocking(&app, move |app| {
        let is_free = |version: &Version| {
            current
                .tarballs
                .get(version)
                .is_some_and(|it| it.rules().verdict == PolicyVerdict::Free)
        };
        let recorded = app.cluster.read().upstream_crate(&krate)?;
        Ok(recorded.map_or_else(Vec::new, |it| it.file_at(time_ms, is_free)))
    });
    past_file_response(&app, &headers, file.await?)
}
