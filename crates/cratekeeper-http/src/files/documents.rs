//! What clients of all formats download: documents about a package, such as the list of its versions, and its files.
//!
//! A document is rendered for the first client that asks for it after a change, and stays in memory. Its ETag contains the position of the package, as
//! for index files. So a client never gets an older document than one that it has seen: a node that is behind waits for the newer one.

use std::sync::{Arc, LazyLock, OnceLock};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{Checksum, Format, PackageId, PublishedFile};
use cratekeeper_formats::package::PackageListing;
use cratekeeper_services::app::ReadAccess;
use http::header::{
    ACCEPT_RANGES, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG, LAST_MODIFIED, VARY,
};
use http::{HeaderName, HeaderValue, Method};
use tokio::sync::Semaphore;

use super::removed::{VersionRequest, or_removed};
use super::request::PackageRequest;
use crate::error::{ApiError, not_modified};
use crate::limits::DOCUMENTS_RENDERED_MAX;
use crate::request::downloader::{count_download, note_download};
use crate::request::lookup::public_names::served;
use crate::request::lookup::{catch_up, no_package, packages, read_access, try_catch_up};
use crate::response::caching::{ExactBytes, depends_on_host, revalidated};
use crate::response::compressed::{Encoding, compressed_once};
use crate::response::file::{Content, FileResponse};
use crate::response::{etag, set_header};
use crate::time::http_date;

static RENDERING: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(DOCUMENTS_RENDERED_MAX));

/// A rendered document.
#[derive(Debug, Clone)]
pub(crate) struct Document {
    pub bytes: Bytes,
    /// With quotes.
    pub etag: String,
}

impl Document {
    /// The hash comes from the content, because another release may render the same package differently.
    fn new(position: u64, bytes: Vec<u8>) -> Document {
        let hash = hex::encode(&Checksum::of(&bytes).0[..8]);
        Document { bytes: bytes.into(), etag: format!("\"{position}-{hash}\"") }
    }
}

/// A document in memory, and its compressed forms. A client creates each one when it first needs it.
#[derive(Clone)]
struct Rendered {
    document: Document,
    forms: Arc<[OnceLock<Bytes>; 2]>,
}

/// Documents in memory, by package, kind and position. `None` if the package has no such document.
pub(super) struct Documents(SizedCache<(PackageId, String, u64), Option<Rendered>>);

impl Default for Documents {
    fn default() -> Documents {
        Documents(SizedCache::new(memory::PACKAGE_DOCUMENTS))
    }
}

/// Answers with a document about a package. `kind` is its name among the documents about this package: others have another one. `render` returns
/// `None` if the package has no such document, such as one about a version that does not exist.
pub(crate) async fn document(
    request: &PackageRequest,
    id: &PackageId,
    kind: &str,
    content_type: &'static str,
    render: impl Fn(&PackageListing<'_>) -> Option<Vec<u8>> + Clone + Send + 'static,
) -> Result<Response, ApiError> {
    let Rendered { mut document, forms } = find(request, id, kind, render).await?;
    let form = match Encoding::accepted(&request.headers) {
        Some(encoding) => compressed_once(&document.bytes, &forms, encoding).await,
        None => None,
    };
    let encoding = form.as_ref().map(|form| form.encoding.as_str());
    if let Some(form) = form {
        document.bytes = form.bytes;
        // Clients compare tags weakly, and this one is that of the uncompressed document.
        document.etag = format!("W/{}", document.etag);
    }
    let access = read_access(&request.app, id);
    let mut response = answer(request, access, content_type, document);
    let headers = response.headers_mut();
    // Without a length, the client's copy is current.
    if let Some(encoding) = encoding.filter(|_| headers.contains_key(CONTENT_LENGTH)) {
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static(encoding));
    }
    headers.append(VARY, HeaderValue::from_static("accept-encoding"));
    depends_on_host(&request.app, headers);
    Ok(response)
}

/// Returns a document about a package, for formats whose answers differ from those of [`document`].
pub(crate) async fn rendered(
    request: &PackageRequest,
    id: &PackageId,
    kind: &str,
    render: impl Fn(&PackageListing<'_>) -> Option<Vec<u8>> + Clone + Send + 'static,
) -> Result<Document, ApiError> {
    Ok(find(request, id, kind, render).await?.document)
}

async fn find(
    request: &PackageRequest,
    id: &PackageId,
    kind: &str,
    render: impl Fn(&PackageListing<'_>) -> Option<Vec<u8>> + Clone + Send + 'static,
) -> Result<Rendered, ApiError> {
    let visibility = request.reader()?;
    let known = etag::known_position(&request.headers);
    let find_here = async || {
        let Some(package) = served(&request.app, &visibility, id, &[])? else {
            return Ok(None);
        };
        if known.is_some_and(|known| package.position < known) {
            return Ok(None);
        }
        current(request, id, package.position, kind, render.clone()).await
    };
    if let Some(found) = find_here().await? {
        return Ok(found);
    }
    if known.is_some() {
        // The client has seen more than this node has.
        catch_up(&request.app).await?;
    } else {
        try_catch_up(&request.app).await?;
    }
    // The package may have become hidden during the wait.
    let visibility = request.reader()?;
    // If the package is still older, the client's ETag is from another history.
    let package = served(&request.app, &visibility, id, &[])?.ok_or_else(|| no_package(id))?;
    current(request, id, package.position, kind, render).await?.ok_or_else(|| {
        let what = id.in_words();
        ApiError::missing(format!("{what} has nothing at this address"))
    })
}

/// Returns the document as of this position of the package, or a later one. Only a document that is not in memory needs the versions.
async fn current(
    request: &PackageRequest,
    id: &PackageId,
    position: u64,
    kind: &str,
    render: impl Fn(&PackageListing<'_>) -> Option<Vec<u8>> + Send + 'static,
) -> Result<Option<Rendered>, ApiError> {
    let documents = &request.shared.documents.0;
    let url = request.url_in_lists().to_owned();
    // Documents can contain the URL.
    let mut key = (id.clone(), format!("{kind} {url}"), position);
    if let Some(known) = documents.get(&key) {
        return Ok(known);
    }
    let turn = RENDERING.acquire().await;
    // Another request may have rendered it in the meantime.
    if let Some(known) = documents.get(&key) {
        return Ok(known);
    }
    let (app, id) = (Arc::clone(&request.app), id.clone());
    let rendering = spawn_blocking(move || {
        // Held until this is done, even if the client disconnects.
        let _turn = turn;
        let package = app.cluster.read().package(&id)?.ok_or_else(|| no_package(&id))?;
        let facts = app.cluster.package_facts(&package)?;
        let bytes =
            render(&PackageListing { id: &id, package: &package, facts: &facts, url: &url });
        let rendered = bytes.map(|bytes| Rendered {
            document: Document::new(package.position, bytes),
            forms: Arc::default(),
        });
        Ok::<_, ApiError>((package.position, rendered))
    });
    let (rendered_position, rendered) = rendering.await??;
    // Compressed forms need about a quarter of this in addition. The key contains a text of the client.
    let document_bytes = rendered.as_ref().map_or(0, |it| it.document.bytes.len());
    let bytes = document_bytes / 4 * 5 + key.1.len();
    key.2 = rendered_position;
    documents.insert(key, rendered.clone(), bytes);
    Ok(rendered)
}

/// Answers with a list of packages, such as the names of all that the client can see. Nothing of it stays in memory. The list is as new as the history
/// of this node.
pub(crate) async fn list(
    request: &PackageRequest,
    format: Format,
    content_type: &'static str,
    render: impl FnOnce(&[PackageId]) -> Vec<u8> + Send + 'static,
) -> Result<Response, ApiError> {
    let visibility = request.reader()?;
    let sequence = || *request.app.cluster.sequence().borrow();
    if etag::known_position(&request.headers).is_some_and(|known| sequence() < known) {
        catch_up(&request.app).await?;
    }
    let newest = sequence();
    let packages = packages(&request.app, format, visibility).await?;
    let document = Document::new(newest, render(&packages));
    Ok(answer(request, ReadAccess::Authenticated, content_type, document))
}

/// Answers with a document, unless the client has it already.
pub(crate) fn answer(
    request: &PackageRequest,
    access: ReadAccess,
    content_type: &'static str,
    document: Document,
) -> Response {
    let Document { bytes, etag } = document;
    let is_known = etag::matches_bytes(&request.headers, &etag)
        // Not all ETags contain a position.
        || etag::matches(&request.headers, &etag);
    let mut response = if is_known {
        not_modified()
    } else {
        let mut response = Response::new(Body::empty());
        let length = HeaderValue::from(bytes.len());
        response.headers_mut().insert(CONTENT_LENGTH, length);
        if request.method != Method::HEAD {
            *response.body_mut() = Body::from(bytes);
        }
        response
    };
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    set_header(headers, ETAG, &etag);
    revalidated(access, headers);
    response
}

/// Sends a file of a package, or the part that the client wants, and counts the download. Without a version, finds the file in all versions.
pub(crate) async fn file(
    request: &PackageRequest,
    id: &PackageId,
    version: Option<&str>,
    name: &str,
    content_type: &'static str,
) -> Result<Response, ApiError> {
    let (version, file) = find_file(request, id, version, name).await?;
    let (app, sender) = (&request.app, request.sender());
    if request.method == Method::GET {
        count_download(app, sender, id, &version);
        note_download(app, sender, id, &version);
    } else {
        // The client checks its cached copy.
        request.note_use(id, &version);
    }
    send(request, id, &file, content_type).await
}

/// Like [`file`], but counts no download. For files that clients only read to choose a version. Builds fail without them, so the version is in use.
pub(crate) async fn small_file(
    request: &PackageRequest,
    id: &PackageId,
    version: Option<&str>,
    name: &str,
    content_type: &'static str,
) -> Result<Response, ApiError> {
    let (used, file) = find_file(request, id, version, name).await?;
    request.note_use(id, &used);
    send(request, id, &file, content_type).await
}

/// Returns a file that the client can get, and its version.
pub(crate) async fn find_file(
    request: &PackageRequest,
    id: &PackageId,
    version: Option<&str>,
    name: &str,
) -> Result<(String, PublishedFile), ApiError> {
    let (cluster, files) = (&request.app.cluster, &request.shared.found_files);
    let find = || {
        // Read again after the wait, because the package may have become hidden.
        if !cluster.can_see_package(&request.reader()?, id)? {
            return Ok(None);
        }
        Ok::<_, ApiError>(files.find(cluster, id, version, name)?)
    };
    if let Some(found) = find()? {
        return Ok(found);
    }
    try_catch_up(&request.app).await?;
    find()?.ok_or_else(|| {
        let what = id.in_words().replacen("the ", "", 1);
        // The same for a hidden package.
        let mut sentence = format!("there is no file `{name}` of {what} in this registry");
        if version.is_some_and(|it| id.is_snapshot(it)) {
            sentence +=
                &format!(". It keeps only the newest {SNAPSHOT_BUILDS_MAX} builds of a snapshot");
        }
        let missing = ApiError::missing(sentence);
        let wanted = version.map_or(VersionRequest::WithFile(name), VersionRequest::Named);
        or_removed(request, id, wanted, missing)
    })
}

async fn send(
    request: &PackageRequest,
    id: &PackageId,
    PublishedFile { file, published_at_ms, .. }: &PublishedFile,
    content_type: &'static str,
) -> Result<Response, ApiError> {
    let PackageRequest { app, method, headers, .. } = request;
    // These clients were not tested with redirects to the store.
    let open = |part| async move {
        Ok(Content::stored(file.checksum, app.cached_store.read_cached(file.into(), part).await?))
    };
    let sent = FileResponse::new(
        &app.cached_store,
        method,
        headers,
        Some(file.checksum),
        Some(file.bytes),
    );
    let mut response = sent.send(open).await?;

    let headers = response.headers_mut();
    let mut set = |name: HeaderName, value: &str| set_header(headers, name, value);
    set(ACCEPT_RANGES, "bytes");
    set(CONTENT_TYPE, content_type);
    // Programs that update dependencies wait until a version has a certain age. Conditional requests need the ETag, which is more exact.
    set(LAST_MODIFIED, &http_date(*published_at_ms));
    // An administrator can remove the version later, so caches must ask before they use their copy.
    revalidated(read_access(app, id), headers);
    response.extensions_mut().insert(ExactBytes);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_document_has_the_same_hash_at_every_position() {
        let etag = |position, text: &str| Document::new(position, text.into()).etag;
        assert_eq!(etag(7, "abc"), "\"7-ba7816bf8f01cfea\"");
        assert_eq!(etag(8, "abc")[2..], etag(7, "abc")[2..]);
        assert_ne!(etag(7, "abd"), etag(7, "abc"));
    }
}
