//! Headers that tell caches what they may keep, and for whom.

use axum::response::Response;
use cratekeeper_services::app::{App, ReadAccess};
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, VARY};
use http::{HeaderMap, HeaderValue};

use super::set_header;

/// The types of files whose checksums clients compare.
const FILE_TYPES: [&str; 4] =
    ["application/gzip", "application/octet-stream", "application/zip", "application/java-archive"];

/// Marks a response as such a file, whatever its type is.
#[derive(Clone)]
pub(crate) struct ExactBytes;

/// Keeps load balancers from compressing a file, because Bazel would hash the compressed bytes. Traefik ignores `no-transform`, but
/// leaves a response alone that names its encoding.
pub(super) fn forbid_transformation<B>(response: &mut Response<B>) {
    let is_marked = response.extensions().get::<ExactBytes>().is_some();
    let headers = response.headers_mut();
    if !is_marked
        && !headers.get(CONTENT_TYPE).is_some_and(|found| FILE_TYPES.iter().any(|it| found == it))
    {
        return;
    }
    headers.entry(CONTENT_ENCODING).or_insert(HeaderValue::from_static("identity"));
    if let Some(caching) = headers.get(CACHE_CONTROL).and_then(|it| it.to_str().ok()) {
        let extended = [caching, ", no-transform"].concat();
        set_header(headers, CACHE_CONTROL, &extended);
    }
}

/// Caches may store an answer but must revalidate it before each use. With authentication, they must not share it between clients.
pub fn revalidated(read_access: ReadAccess, headers: &mut HeaderMap) {
    match read_access {
        ReadAccess::Public => {
            headers.insert(CACHE_CONTROL, HeaderValue::from_static("public, no-cache"));
        }
        ReadAccess::Authenticated => {
            headers.insert(CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
            headers.append(VARY, HeaderValue::from_static("authorization"));
        }
    }
}

/// Like [`revalidated`], for what everyone may read who may read the registry. If some crates are hidden, this can change at any time.
pub fn freshness(app: &App, headers: &mut HeaderMap) {
    revalidated(shared_access(app), headers);
}

/// Returns for whom caches may keep such an answer.
pub(crate) fn shared_access(app: &App) -> ReadAccess {
    if app.cluster.access().limits.is_empty() {
        app.settings.read_access
    } else {
        ReadAccess::Authenticated
    }
}

/// Tells caches that each address of the registry has its own answer. Some do not distinguish them.
pub(crate) fn depends_on_host(app: &App, headers: &mut HeaderMap) {
    if !app.settings.other_urls.is_empty() || !app.settings.old_addresses.is_empty() {
        headers.append(VARY, HeaderValue::from_static("host"));
    }
}
