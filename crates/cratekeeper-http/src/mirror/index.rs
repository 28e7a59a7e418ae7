//! `GET /upstream/{upstream}/index/…`: the sparse index of a mirror.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use cratekeeper_api::MirrorConfig;
use cratekeeper_cluster::UpstreamFile;
use cratekeeper_mirror::{Mirror, Origin};
use cratekeeper_services::app::App;
use futures::FutureExt;
use http::header::AGE;
use http::{HeaderMap, HeaderValue, Uri};
use http_body_util::Full;

use super::lookup::{self, FoundFile, fresh_for};
use super::offline_file::{offline_file, unpack};
use crate::cargo::fast_path;
use crate::cargo::index::index_response;
use crate::cargo::index::read_only::read_only_config;
use crate::cargo::index::wrong_url::refuse_git;
use crate::error::ApiError;
use crate::request::extractors::{KnownReader, UrlHere};
use crate::request::probe::end_probe;
use crate::response::compressed::{Encoding, accepts_gzip};
use crate::response::envelope::ReadyAnswer;
use crate::response::etag;

/// Get the configuration of a mirror.
#[utoipa::path(
    get, path = "/upstream/{upstream}/index/config.json", operation_id = "get_mirror_config", tag = "mirrors",
    params(("upstream" = String, Path, description = "Name of the mirrored registry.", example = "crates-io")),
    responses(
        (status = 200, description = "The configuration of the mirror.", body = MirrorConfig),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such mirror."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn config(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    UrlHere(url): UrlHere,
    Path(upstream): Path<String>,
) -> Result<Response, ApiError> {
    let mirror = lookup::mirror(&app, caller.as_ref(), &upstream).await?;
    // cargo reads this file first.
    mirror.prepare();
    Ok(mirror_config(&app, mirror, &url))
}

/// `url` is that at which the client reaches this registry.
pub(super) fn mirror_config(app: &App, mirror: &Mirror, url: &str) -> Response {
    read_only_config(app, url, &format!("/upstream/{}/crates", mirror.name))
}

/// Get the index file of a mirrored crate.
///
/// It has the lines of the mirrored registry, but versions that a rule hides or refuses are marked as yanked. If you send the current
/// `etag` in `if-none-match`, the mirror looks for a newer file.
#[utoipa::path(
    get, path = "/upstream/{upstream}/index/{*path}", operation_id = "get_mirror_file", tag = "mirrors",
    params(
        ("upstream" = String, Path, description = "Name of the mirrored registry.", example = "crates-io"),
        ("path" = String, Path, description = "Path of the index file, as in `/index/{path}`.", example = "se/rd/serde"),
        ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies."),
    ),
    responses(
        (status = 200, description = "The index file. The header `age` is missing if the mirrored registry was just asked.", body = String, content_type = "text/plain",
            headers(("etag" = String, description = "Changes when the file changes."))),
        (status = 304, description = "The client's copy is current."),
        (status = 403, description = "The token does not allow reading, or the crate is private here. `detail` gives the reason."),
        (status = 404, description = "There is no such mirror, or the mirrored registry does not have the crate."),
        (status = 502, description = "The answer of the mirrored registry cannot be used."),
    ),
    security((), ("token" = [])),
)]
pub async fn file(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    headers: HeaderMap,
    uri: Uri,
) -> Result<Response, ApiError> {
    let no_crate = || ApiError::missing("there is no crate with this name");
    let (upstream, path) = requested(uri.path()).ok_or_else(no_crate)?;
    let mirror = lookup::mirror(&app, caller.as_ref(), upstream).await?;
    end_probe(&uri, &headers)?;
    let krate = mirror.krate_at(path).ok_or_else(no_crate)?;
    let known_position = etag::known_position(&headers);
    let is_current = |file: &UpstreamFile| etag::matches_bytes(&headers, &file.etag);
    let caller = caller.as_ref();
    let mut found =
        lookup::index_file(&app, mirror, caller, &krate, known_position, is_current).await?;
    if mirror.is_offline() {
        found.file = offline_file(&app, &krate, &found.file).await?;
    }
    let encoding = accepts_gzip(&headers).then_some(Encoding::Gzip);
    let bytes = if is_current(&found.file) {
        None
    } else if encoding.is_some() {
        Some(found.file.bytes.clone())
    } else {
        Some(unpack(found.file.bytes.clone()).await?)
    };
    Ok(file_response(&app, mirror, &found, encoding, bytes).map(Body::new))
}

/// Returns the response with an index file. Without `bytes`, the client's copy is current.
fn file_response(
    app: &App,
    mirror: &Mirror,
    found: &FoundFile,
    encoding: Option<Encoding>,
    bytes: Option<Bytes>,
) -> http::Response<Full<Bytes>> {
    mirror.measures.index_files.count(found.from);
    let mut response = index_response(app, &found.file.etag, encoding, bytes);
    if let Some(age) = found.age {
        let age = HeaderValue::from(age.as_secs());
        response.headers_mut().insert(AGE, age);
    }
    response
}

/// Return an error to Git clients.
///
/// If the URL of the mirror does not start with `sparse+`, cargo expects a Git repository. This response explains the mistake in Git's
/// protocol.
#[utoipa::path(
    get, path = "/upstream/{upstream}/index/info/refs", operation_id = "get_mirror_git_refs", tag = "mirrors",
    params(("upstream" = String, Path, description = "Name of the mirrored registry.", example = "crates-io")),
    responses(
        (status = 200, description = "An `ERR` packet. Git and cargo print its text.", body = String, content_type = "application/x-git-upload-pack-advertisement"),
    ),
    security(()),
)]
pub(crate) async fn git_refs(State(app): State<Arc<App>>, uri: Uri) -> impl IntoResponse {
    let index = uri.path().trim_end_matches(GIT_REFS);
    refuse_git(&format!("{}{index}", app.settings.public_url))
}

/// Where Git looks for the branches of a repository.
const GIT_REFS: &str = "info/refs";
const ROUTE: &str = "/upstream/{upstream}/index/{*path}";

/// Answers only if no check of the upstream is due. Read permissions do not matter, because they concern only mirrored crates that are not
/// recorded yet.
pub(crate) fn fast_path<B>(app: &Arc<App>, request: &http::Request<B>) -> Option<ReadyAnswer> {
    let (upstream, path) = requested(request.uri().path())?;
    let (caller, read) = fast_path::reader(app, request)?;
    let headers = request.headers();
    let mirror = lookup::mirror(app, caller.as_ref(), upstream).now_or_never()?.ok()?;
    let krate = mirror.krate_at(path)?;
    let known_position = etag::known_position(headers);
    let mut file = read.upstream_file(&krate, known_position)?;
    lookup::must_be_public(app, &krate, &file).ok()?;
    if mirror.is_offline() {
        file = Arc::clone(file.offline.get()?);
    }
    let is_current = etag::matches_bytes(headers, &file.etag);
    let age = mirror.checks.fresh(&krate, fresh_for(is_current))?;
    if !accepts_gzip(headers) {
        return None;
    }
    let bytes = (!is_current).then(|| file.bytes.clone());
    let found = FoundFile { file, from: Origin::Cache, age: Some(age) };
    let response = file_response(app, mirror, &found, Some(Encoding::Gzip), bytes);
    Some(ReadyAnswer { route: ROUTE, caller, response })
}

/// Returns the upstream, and the path in its index.
fn requested(path: &str) -> Option<(&str, &str)> {
    let (upstream, rest) = path.strip_prefix("/upstream/")?.split_once('/')?;
    let file = rest.strip_prefix("index/")?;
    // Only Git clients request this.
    (file != GIT_REFS).then_some((upstream, file))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{UpstreamCrateId, UpstreamName};

    use super::*;

    #[test]
    fn only_index_paths_of_a_mirror_contain_its_crates() {
        for (path, found) in [
            ("/upstream/x/index/se/rd/serde", Some("x/serde")),
            ("/upstream/x/index/Se/rd/Serde", Some("x/serde")),
            ("/upstream/x/index/re/fs/refs", Some("x/refs")),
            ("/upstream/x/index/info/refs", None),
            ("/upstream/x/index/config.json", None),
            ("/upstream/x/crates/serde/1.0.0/download", None),
            ("/index/se/rd/serde", None),
        ] {
            let krate = requested(path).and_then(|(upstream, path)| {
                UpstreamCrateId::at_index_path(UpstreamName::parse(upstream).unwrap(), path)
            });
            let krate = krate.map(|krate| krate.to_string());
            assert_eq!(krate.as_deref(), found, "{path}");
        }
    }
}
