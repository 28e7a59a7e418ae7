//! `GET /index/…`: the sparse index. Each request needs one local lookup, because the bytes and the ETag are prepared in advance.
//!
//! This is the busiest route, so [`fast_path()`] answers before the router if it needs no wait. [`file`] handles all other requests.

pub(crate) mod read_only;
pub(crate) mod wrong_url;

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use cratekeeper_api::IndexConfig;
use cratekeeper_cluster::IndexFile;
use cratekeeper_domain::name_at_index_path;
use cratekeeper_services::app::{App, ReadAccess};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, ETAG, VARY};
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use http_body_util::Full;
use metrics::Counter;
pub use read_only::answer_read_only_api;
use serde::Serialize;
pub use wrong_url::without_index_path;

use super::fast_path;
use crate::error::{ApiError, ErrorKind};
use crate::request::caller::Caller;
use crate::request::extractors::{KnownReader, Reader, UrlHere};
use crate::request::lookup::crates;
use crate::request::probe::end_probe;
use crate::response::caching::{depends_on_host, freshness};
use crate::response::compressed::{Encoding, Form, cached_form, compressed};
use crate::response::envelope::ReadyAnswer;
use crate::response::{HEADERS_CAPACITY, etag};

/// Where Git looks for the branches of a repository at `/index/`.
const GIT_REFS: &str = "/index/info/refs";
const ROUTE: &str = "/index/{*path}";

/// Counters for index requests. Looking them up for each request would slow down the busiest path.
static OUTCOMES: LazyLock<Outcomes> = LazyLock::new(|| {
    let counter =
        |outcome| metrics::counter!("cratekeeper_index_requests_total", "outcome" => outcome);
    Outcomes {
        sent: counter("sent"),
        unchanged: counter("unchanged"),
        missing: counter("missing"),
        failed: counter("failed"),
    }
});

struct Outcomes {
    sent: Counter,
    unchanged: Counter,
    missing: Counter,
    failed: Counter,
}

impl Outcomes {
    fn count<B>(&self, result: Result<&Response<B>, &ApiError>) {
        let counter = match result {
            Ok(response) if response.status().is_success() => &self.sent,
            Ok(_) => &self.unchanged,
            Err(error) if error.kind() == ErrorKind::Missing => &self.missing,
            Err(_) => &self.failed,
        };
        counter.increment(1);
    }
}

/// Get the configuration of the index.
///
/// cargo fetches it without `if-none-match`, once a second during a publish.
#[utoipa::path(
    get, path = "/index/config.json", operation_id = "get_index_config", tag = "index",
    responses(
        (status = 200, description = "The configuration of the index.", body = IndexConfig),
        (status = 403, description = "The token does not allow reading."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn config(
    State(app): State<Arc<App>>,
    _reader: Reader,
    UrlHere(url): UrlHere,
) -> Response {
    let config = IndexConfig {
        dl: format!("{url}/api/v1/crates"),
        api: url,
        auth_required: auth_required(&app),
    };
    config_response(&app, config)
}

/// Returns the value of `auth-required` in the configuration of an index.
pub(crate) fn auth_required(app: &App) -> Option<bool> {
    (app.settings.read_access == ReadAccess::Authenticated).then_some(true)
}

/// Returns the response with the configuration of an index.
pub(crate) fn config_response(app: &App, config: impl Serialize) -> Response {
    let mut response = Json(config).into_response();
    let headers = response.headers_mut();
    freshness(app, headers);
    depends_on_host(app, headers);
    response
}

/// Get the index file of a crate.
///
/// One line of JSON for each version, in the order of publication. The cargo reference describes the format ("Index format").
/// Send the `etag` of your copy in `if-none-match`. Then no node returns an older file.
#[utoipa::path(
    get, path = "/index/{*path}", operation_id = "get_index_file", tag = "index",
    params(
        ("path" = String, Path, description = "Path of the index file: `1/a`, `2/ab`, `3/a/abc` or `ab/cd/abcd…`. Only the last segment is used. It is the crate's name, in upper or lower case.", example = "se/rd/serde"),
        ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies."),
    ),
    responses(
        (status = 200, description = "The index file.", body = String, content_type = "text/plain",
            headers(("etag" = String, description = "Changes when the file changes. The same on every node."))),
        (status = 304, description = "The client's copy is current."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub async fn file(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    headers: HeaderMap,
    uri: Uri,
) -> Result<Response, ApiError> {
    end_probe(&uri, &headers)?;
    let result = read_file(&app, caller.as_ref(), &headers, &uri).await;
    OUTCOMES.count(result.as_ref());
    result
}

/// Reads an index file. Waits if the client's ETag shows that this node is behind, so that no client gets an older file than it has.
async fn read_file(
    app: &App,
    caller: Option<&Caller>,
    headers: &HeaderMap,
    uri: &Uri,
) -> Result<Response, ApiError> {
    let name = name_at(uri.path()).ok_or_else(no_crate)?;
    let known_position = etag::known_position(headers);
    let file =
        crates::index_file(app, caller, &name, known_position).await?.ok_or_else(no_crate)?;
    let form = match Encoding::accepted(headers) {
        Some(encoding) => compressed(&file, encoding).await,
        None => None,
    };
    Ok(conditional_response(app, headers, &file, form).map(Body::new))
}

pub(crate) fn fast_path<B>(app: &Arc<App>, request: &http::Request<B>) -> Option<ReadyAnswer> {
    let name = name_at(request.uri().path())?;
    let (caller, read) = fast_path::reader(app, request)?;
    if caller.as_ref().is_some_and(Caller::reads_only_some) {
        return None;
    }

    let headers = request.headers();
    let file = crates::index_file_at_once(app, read, &name, etag::known_position(headers))?;
    let form = match Encoding::accepted(headers) {
        Some(encoding) => cached_form(&file, encoding)?,
        None => None,
    };

    let response = conditional_response(app, headers, &file, form);
    OUTCOMES.count(Ok(&response));
    Some(ReadyAnswer { route: ROUTE, caller, response })
}

/// Returns 304 if the client has the file, and otherwise its compressed or plain bytes.
fn conditional_response(
    app: &App,
    headers: &HeaderMap,
    file: &IndexFile,
    form: Option<Form>,
) -> Response<Full<Bytes>> {
    let encoding = form.as_ref().map(|form| form.encoding);
    let bytes = match form {
        _ if etag::matches(headers, &file.etag) => None,
        Some(form) => Some(form.bytes),
        None => Some(file.bytes.clone()),
    };
    index_response(app, &file.etag, encoding, bytes)
}

/// Returns the response with an index file. Without `bytes`, the client's copy is current. `etag` identifies the uncompressed file.
pub(crate) fn index_response(
    app: &App,
    etag: &str,
    encoding: Option<Encoding>,
    bytes: Option<Bytes>,
) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::default());
    response.headers_mut().reserve(HEADERS_CAPACITY);
    if let Some(bytes) = bytes {
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        if let Some(encoding) = encoding {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static(encoding.as_str()));
        }
        *response.body_mut() = Full::new(bytes);
    } else {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    }

    let headers = response.headers_mut();
    // A compressed answer is only equivalent to the file, so its tag is weak. Tags are compared weakly.
    let etag = match encoding {
        Some(_) => HeaderValue::try_from(format!("W/{etag}")),
        None => HeaderValue::from_str(etag),
    };
    if let Ok(etag) = etag {
        headers.insert(ETAG, etag);
    }
    headers.append(VARY, HeaderValue::from_static("accept-encoding"));
    freshness(app, headers);
    response
}

fn no_crate() -> ApiError {
    ApiError::missing("there is no such crate in this registry")
}

/// Returns the lower-case name of the crate whose file is at `path`. Returns `None` for [`GIT_REFS`], which only Git clients
/// request: the file of a crate named `refs` is at another path.
fn name_at(path: &str) -> Option<Cow<'_, str>> {
    if path == GIT_REFS {
        return None;
    }
    name_at_index_path(path.strip_prefix("/index/")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_index_paths_contain_a_crate_name() {
        for (path, name) in [
            ("/index/se/rd/serde", Some("serde")),
            ("/index/Se/rd/Serde", Some("serde")),
            ("/index/re/fs/refs", Some("refs")),
            ("/index/info/refs", None),
            ("/index/config.json", None),
            ("/index/", None),
            ("/index", None),
            ("/elsewhere/se/rd/serde", None),
        ] {
            assert_eq!(name_at(path).as_deref(), name, "{path}");
        }
    }
}
