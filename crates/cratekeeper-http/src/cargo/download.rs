//! `GET /api/v1/crates/{name}/{version}/download`: returns a tarball, whose bytes never change.

use std::sync::{Arc, LazyLock};

use axum::extract::{Path, Request, State};
use axum::response::Response;
use cratekeeper_cluster::TarballEntry;
use cratekeeper_domain::{Checksum, PackageId};
use cratekeeper_services::app::{App, ReadAccess};
use cratekeeper_store::{Download, MemoryUse};
use futures::TryStreamExt;
use http::header::LOCATION;
use http::{HeaderMap, Method};
use metrics::{Counter, counter};

use super::fast_path;
use crate::error::{ApiError, found};
use crate::request::caller::{Caller, visibility_for};
use crate::request::downloader::{is_counted, may_record, note_download};
use crate::request::extractors::KnownReader;
use crate::request::lookup::{crates, read_access};
use crate::request::prefetch::memory_for;
use crate::response::caching::revalidated;
use crate::response::envelope::ReadyAnswer;
use crate::response::file::{Content, FileResponse};
use crate::response::tarball::{name_tarball, whole_tarball};
use crate::schema::VersionPath;

const ROUTE: &str = "/api/v1/crates/{name}/{version}/download";

static REDIRECTS: LazyLock<Counter> =
    LazyLock::new(|| counter!("cratekeeper_downloads_total", "source" => "redirect"));
static STREAMS: LazyLock<Counter> =
    LazyLock::new(|| counter!("cratekeeper_downloads_total", "source" => "stream"));
static SENT_BYTES: LazyLock<Counter> =
    LazyLock::new(|| counter!("cratekeeper_download_bytes_total"));

/// Download a tarball.
///
/// A version's tarball never changes. Its `etag` is the SHA-256. Yanked versions can be downloaded, removed versions cannot. The
/// response is never compressed again.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/{version}/download", operation_id = "download_version", tag = "crates",
    params(VersionPath, ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies.")),
    responses(
        (status = 200, description = "The `.crate` file: a gzip-compressed tar archive.", content_type = "application/gzip",
            headers(
                ("etag" = String, description = "SHA-256 of the tarball in hex, in quotes."),
                ("content-length" = u64, description = "Size in bytes."),
                ("content-disposition" = String, description = "File name: `NAME-VERSION.crate`."),
            )),
        (status = 302, description = "Download the tarball from `location`. The URL needs no token and expires. Only if the operator set `tarballs.redirect_seconds`.",
            headers(("location" = String, description = "Signed URL of the tarball in the object store."))),
        (status = 304, description = "The client's copy is current."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security((), ("token" = [])),
)]
pub async fn download(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(path): Path<VersionPath>,
    request: Request,
) -> Result<Response, ApiError> {
    let (head, _) = request.into_parts();
    send(&app, caller.as_ref(), &head.method, &path, &head.headers).await
}

/// Sends a tarball to a client that may read, and counts the download.
pub async fn send(
    app: &App,
    caller: Option<&Caller>,
    method: &Method,
    VersionPath { name, version }: &VersionPath,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let entry = crates::tarball(app, &visibility_for(app, caller), name, version)?;
    let (checksum, bytes) = (entry.checksum, entry.tarball_bytes);
    let file = FileResponse {
        has_ranges: false,
        ..FileResponse::new(&app.cached_store, method, headers, Some(checksum), Some(bytes))
    };
    let mut response = file.send(|_| open(app, checksum, memory_for(headers))).await?;
    finish(app, caller, method, &entry, version, &mut response);
    Ok(response)
}

/// Answers if the tarball is in memory.
pub(crate) fn fast_path<B>(app: &Arc<App>, request: &http::Request<B>) -> Option<ReadyAnswer> {
    let (name, version) =
        fast_path::tarball_at(request.uri().path().strip_prefix("/api/v1/crates/")?)?;
    let (caller, read) = fast_path::downloader(app, request)?;
    let entry =
        crates::tarball_at_once(app, read, &visibility_for(app, caller.as_ref()), name, version)?;
    let bytes = app.cached_store.get_popular(&entry.checksum)?;

    STREAMS.increment(1);
    SENT_BYTES.increment(bytes.len() as u64);
    let mut response = whole_tarball(entry.checksum, bytes);
    finish(app, caller.as_ref(), request.method(), &entry, version, &mut response);
    Some(ReadyAnswer { route: ROUTE, caller, response })
}

/// Counts the download, and adds the headers that depend on the crate.
fn finish<B>(
    app: &App,
    caller: Option<&Caller>,
    method: &Method,
    entry: &TarballEntry,
    version: &str,
    response: &mut Response<B>,
) {
    let id = entry.name.id();
    let access = read_access(app, &id);
    // A 304 counts, too: a cache asks for each client that downloads its copy.
    if method != Method::HEAD {
        count_download(app, caller, access, &id, version);
    }
    name_tarball(response, &[entry.name.as_str(), "-", version, ".crate"].concat());
    if !response.headers().contains_key(LOCATION) {
        // An administrator can remove the version later, so caches must ask before they use their copy.
        revalidated(access, response.headers_mut());
    }
}

async fn open(app: &App, checksum: Checksum, memory: MemoryUse) -> Result<Content, ApiError> {
    match app.cached_store.get(&checksum, memory).await? {
        Download::Redirect(url) => {
            REDIRECTS.increment(1);
            found(&url).map(Content::Redirect)
        }
        Download::Stream { bytes, stream } => {
            STREAMS.increment(1);
            let counted = stream.inspect_ok(|piece| SENT_BYTES.increment(piece.len() as u64));
            Ok(Content::stored(checksum, (bytes, Box::pin(counted))))
        }
    }
}

/// The owners of a crate that needs a token can see who still uses an old version. For others, this would be the few who send a token anyway.
fn count_download(
    app: &App,
    caller: Option<&Caller>,
    access: ReadAccess,
    id: &PackageId,
    version: &str,
) {
    let by_job = caller.is_some_and(Caller::is_job);
    note_download(app, caller, id, version);
    match caller {
        _ if !is_counted(app, caller) => {}
        Some(caller) if access == ReadAccess::Authenticated && may_record(app, caller) => {
            let login = &caller.account.login;
            app.downloads.count_by(login, id, version, by_job);
        }
        _ => app.downloads.count(id, version, by_job),
    }
}
