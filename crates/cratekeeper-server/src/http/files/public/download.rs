//! Sends the file of a public package, unless a rule refuses it. Every download comes through here, also that of a stored file.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_domain::{FetchedFile, PublicId, shown};
use cratekeeper_formats::npm::public::PublicVersions;
use futures::stream;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE, ETAG};
use http::{HeaderValue, Method};

use crate::app::App;
use crate::http::error::{ApiError, not_modified};
use crate::http::files::request::PackageRequest;
use crate::http::response::caching::freshness;
use crate::http::response::etag;
use crate::http::time::now_ms;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::documents::Need;
use crate::mirror::public::verdicts::PublicVerdicts;
use crate::mirror::{FailureKind, MirrorFailure};

/// A file that the rules allow.
struct Allowed {
    name: String,
    version: String,
    /// `None` before its first use.
    known: Option<FetchedFile>,
}

/// Answers GET and HEAD. The name is public, and the client may read. HEAD fetches nothing, because that would count as a use.
pub(crate) async fn download(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    file: &str,
) -> Result<Response, ApiError> {
    let app = &request.app;
    let allowed = match mirror.files.known(id, file)? {
        Some(known) => allow_known(app, mirror, id, known).await?,
        None => Box::pin(allow_new(app, mirror, id, file)).await?,
    };
    let known = allowed.known.as_ref();
    let etag = known.map(|it| format!("\"{}\"", it.checksum));
    let is_current = |tag: &str| etag::matches(&request.headers, tag);
    let mut response = if etag.as_deref().is_some_and(is_current) {
        not_modified()
    } else if request.method == Method::HEAD {
        // An empty body would announce the length 0. That is also the size of an accepted file until it is fetched.
        let unsent = Body::from_stream(stream::empty::<Result<Bytes, Infallible>>());
        content(unsent, known.map(|it| it.bytes).filter(|bytes| *bytes > 0))
    } else {
        let (bytes, chunks) = mirror.open(id, &allowed.name).await?;
        content(Body::from_stream(chunks), bytes)
    };
    if request.method == Method::GET {
        app.note_download(request.sender(), id, &allowed.version);
    }
    let headers = response.headers_mut();
    if let Some(etag) = etag.and_then(|tag| HeaderValue::try_from(tag).ok()) {
        headers.insert(ETAG, etag);
    }
    // A rule can refuse the version later, so caches must ask before they use their copy.
    freshness(app, headers);
    Ok(response)
}

/// Most rules need no document for a version in use.
async fn allow_known(
    app: &App,
    mirror: &PublicMirror,
    id: &PublicId,
    known: FetchedFile,
) -> Result<Allowed, MirrorFailure> {
    // This build uses what is recorded. Later ones notice if the upstream has removed the version.
    mirror.documents.check_soon(id);
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    let versions = if verdicts.needs_versions(&known.version) {
        Box::pin(any_versions(mirror, id)).await?
    } else {
        None
    };
    check(mirror, &verdicts, versions.as_deref(), &known.version)?;
    Ok(Allowed {
        name: known.name.clone(),
        version: known.version.clone(),
        known: Some(known),
    })
}

/// Waits for the upstream only if the record is lost, as after a restore. Returns `None` if no one has a document any more.
async fn any_versions(
    mirror: &PublicMirror,
    id: &PublicId,
) -> Result<Option<Arc<PublicVersions>>, MirrorFailure> {
    if let Some(recorded) = mirror.documents.recorded(id).await? {
        return Ok(Some(recorded));
    }
    match mirror.documents.versions(id, Need::Fresh).await {
        Err(failure) if failure.kind == FailureKind::Missing => Ok(None),
        asked => asked.map(Some),
    }
}

/// Builds with a lock file request files of packages whose document no one has needed yet.
async fn allow_new(
    app: &App,
    mirror: &PublicMirror,
    id: &PublicId,
    file: &str,
) -> Result<Allowed, MirrorFailure> {
    let versions = mirror.documents.versions(id, Need::File(file)).await?;
    let missing = || MirrorFailure::missing(&shown(file), &mirror.name);
    let listed = versions.by_file(file).ok_or_else(missing)?;
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    check(mirror, &verdicts, Some(&versions), &listed.version)?;
    Ok(Allowed {
        name: listed.file.clone(),
        version: listed.version.clone(),
        // Old lock files can have another name for the file.
        known: mirror.files.known(id, &listed.file)?,
    })
}

fn check(
    mirror: &PublicMirror,
    verdicts: &PublicVerdicts,
    versions: Option<&PublicVersions>,
    version: &str,
) -> Result<(), MirrorFailure> {
    let checked = verdicts.check_file(versions, version, &mirror.measures, now_ms());
    checked.inspect_err(|_| mirror.measures.refusals.deny.increment(1))
}

fn content(body: Body, bytes: Option<u64>) -> Response {
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    let file_type = HeaderValue::from_static("application/octet-stream");
    headers.insert(CONTENT_TYPE, file_type);
    if let Some(bytes) = bytes {
        headers.insert(CONTENT_LENGTH, HeaderValue::from(bytes));
    }
    response
}
