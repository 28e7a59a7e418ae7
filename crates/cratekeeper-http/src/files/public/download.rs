//! Sends the file of a public package, a part of it, or the metadata of a wheel.

use std::sync::Arc;

use axum::response::Response;
use cratekeeper_domain::{Checksum, Format, PublicId};
use cratekeeper_formats::public::Algorithm;
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_formats::pypi::wheel::WHEEL_ENDING;
use cratekeeper_mirror::MirrorFailure;
use cratekeeper_mirror::public::{PublicMirror, ReadFrom};
use http::header::{CONTENT_TYPE, LAST_MODIFIED, RANGE};
use http::{HeaderMap, HeaderValue, Method, StatusCode};

use super::allowed::{AllowedFile, Purpose, allow};
use super::hashes::{checksum, sha1_header};
use crate::error::ApiError;
use crate::files::documents::{self, Document};
use crate::files::request::PackageRequest;
use crate::request::downloader::note_download;
use crate::request::prefetch::read_from;
use crate::response::caching::{ExactBytes, freshness, shared_access};
use crate::response::file::{Content, FileResponse};
use crate::time::http_date;

/// Answers GET and HEAD. The name is public, and the client may read.
pub(super) async fn download(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    name: &str,
) -> Result<Response, ApiError> {
    if id.format() == Format::Maven
        && let Some((file, algorithm)) = Algorithm::split(name)
    {
        return Box::pin(checksum(request, mirror, id, file, algorithm)).await;
    }
    let wheel = name.strip_suffix(METADATA_ENDING);
    match wheel.filter(|it| id.format() == Format::Pypi && it.ends_with(WHEEL_ENDING)) {
        Some(wheel) => Box::pin(metadata(request, mirror, id, wheel)).await,
        None => file(request, mirror, id, name).await,
    }
}

/// Clients read it before they choose a version. With the verdict of the wheel, they print the rule instead of locking what they cannot install.
async fn metadata(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    wheel: &str,
) -> Result<Response, ApiError> {
    let allowed = allow(&request.app, mirror, id, wheel, Purpose::Look).await?;
    let bytes = mirror.metadata(id, &allowed.name).await?;
    let etag = format!("\"{}\"", Checksum::of(&bytes));
    let (access, text_type) = (shared_access(&request.app), "text/plain; charset=utf-8");
    Ok(documents::answer(request, access, text_type, Document { bytes, etag }))
}

async fn file(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    name: &str,
) -> Result<Response, ApiError> {
    let app = &request.app;
    let purpose = match request.method {
        Method::HEAD => Purpose::Look,
        _ => Purpose::Download,
    };
    let allowed = allow(app, mirror, id, name, purpose).await?;
    let mut response = send(request, mirror, id, &allowed).await?;
    if purpose == Purpose::Download {
        note_download(app, request.sender(), id, &allowed.version);
        if response.status() == StatusCode::OK {
            app.downloads.count_mirrored(&mirror.name, allowed.was_stored);
        }
    }
    let headers = response.headers_mut();
    if id.format() == Format::Maven {
        Box::pin(add_maven_headers(mirror, id, &allowed, headers)).await;
    }
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(file_type(id, name)));
    // A rule can refuse the version later, so caches must ask before they use their copy.
    freshness(app, headers);
    response.extensions_mut().insert(ExactBytes);
    Ok(response)
}

async fn add_maven_headers(
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    allowed: &AllowedFile,
    headers: &mut HeaderMap,
) {
    if let Some(sha1) = sha1_header(mirror, id, allowed).await {
        headers.insert("x-checksum-sha1", sha1);
    }

    // Maven lists have no dates, so Renovate reads the age of a version here.
    let published_ms = mirror.published_ms(id, &allowed.version, &allowed.name).await;
    if let Some(date) = published_ms.and_then(|ms| HeaderValue::try_from(http_date(ms)).ok()) {
        headers.insert(LAST_MODIFIED, date);
    }
}

/// Strangers wrote these files, so browsers must not render them. That rules out XML.
fn file_type(id: &PublicId, name: &str) -> &'static str {
    match (id.format(), name.rsplit_once('.').map(|(_, ending)| ending)) {
        (Format::Go, Some("zip")) => "application/zip",
        (Format::Go, Some("mod")) | (Format::Maven, Some("pom" | "module" | "asc")) => {
            "text/plain; charset=utf-8"
        }
        _ => "application/octet-stream",
    }
}

async fn send(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    allowed: &AllowedFile,
) -> Result<Response, ApiError> {
    let PackageRequest { app, method, headers, .. } = request;
    let (name, known) = (allowed.name.as_str(), allowed.known.as_ref());
    // pip keeps and revalidates only what has an ETag, so the first download needs one, too.
    let mut file = FileResponse {
        is_new: known.is_none(),
        public: Some((id, name)),
        ..FileResponse::new(&app.cached_store, method, headers, allowed.checksum, None)
    };
    // Parts always come through the disk cache.
    let wants_part = headers.contains_key(RANGE) && !allowed.may_be_gone;
    if (wants_part || method == Method::HEAD) && !file.is_current() {
        file.bytes = size(mirror, id, allowed).await?;
    }

    let from = if allowed.may_be_gone { ReadFrom::Store } else { read_from(headers) };
    let open = |part| async move {
        let (bytes, chunks) = mirror.open_known(id, name, known, part, from).await?;
        Ok(Content::new(bytes, chunks))
    };
    file.send(open).await
}

/// Clients of Python packages need the size of a new file: they read the end of a wheel. Gradle compares it with that of its copy.
async fn size(
    mirror: &PublicMirror,
    id: &PublicId,
    allowed: &AllowedFile,
) -> Result<Option<u64>, MirrorFailure> {
    // An accepted file has the size 0 until it is fetched.
    let known = allowed.known.as_ref().map(|it| it.bytes);
    match known.filter(|bytes| *bytes > 0) {
        None if matches!(id.format(), Format::Pypi | Format::Maven) => {
            Box::pin(mirror.file_bytes(id, &allowed.name)).await
        }
        bytes => Ok(bytes),
    }
}
