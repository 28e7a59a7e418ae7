//! The list of all gems for a client that can get public ones. It only grows, so Bundler requests only its end.

use std::sync::{Arc, OnceLock};

use axum::body::Body;
use axum::response::Response;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Checksum, Format, PackageId};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::work::UNPACKING;
use cratekeeper_services::app::{App, ReadAccess};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY};
use http::{HeaderName, HeaderValue};

use super::{TEXT, with_checksum};
use crate::error::{ApiError, not_modified};
use crate::files::documents::Document;
use crate::files::request::PackageRequest;
use crate::request::lookup::{catch_up, packages};
use crate::request::read_blocking::read_blocking;
use crate::response::caching::revalidated;
use crate::response::compressed::{Encoding, compressed_once};
use crate::response::ranges::{content, wanted_part};
use crate::response::{etag, set_header};

/// The revision of the public names, and the other names with their times. Clients that see the same gems share a list.
type Key = (String, Vec<(u64, String)>);

/// Lists in memory. Cheap to clone.
#[derive(Clone)]
pub(crate) struct GemLists(Arc<SizedCache<Key, Arc<List>>>);

impl Default for GemLists {
    fn default() -> GemLists {
        GemLists(Arc::new(SizedCache::new(memory::GEM_LISTS)))
    }
}

struct List {
    document: Document,
    /// Since 2.5, Bundler compares this with its file after it has appended a part. Older releases use the ETag.
    digest: String,
    forms: [OnceLock<Bytes>; 2],
}

/// Answers with the list, or its end. A client that has another list may have it from a node that knows more gems.
pub(super) async fn answer(
    request: &PackageRequest,
    mirror: &PublicMirror,
) -> Result<Response, ApiError> {
    let mut list = current(request, mirror).await?;
    let is_known = |list: &List| etag::matches(&request.headers, &list.document.etag);
    if request.headers.contains_key(IF_NONE_MATCH) && !is_known(&list) {
        catch_up(&request.app).await?;
        list = current(request, mirror).await?;
    }
    let mut response = if is_known(&list) { not_modified() } else { send(request, &list).await? };
    set_header(response.headers_mut(), ETAG, &list.document.etag);
    let headers = response.headers_mut();
    headers.append(VARY, HeaderValue::from_static("accept-encoding"));
    revalidated(ReadAccess::Authenticated, headers);
    Ok(response)
}

async fn send(request: &PackageRequest, list: &List) -> Result<Response, ApiError> {
    let Document { bytes, etag } = &list.document;
    let size = bytes.len() as u64;
    let part = wanted_part(&request.headers, etag, size)?;
    let form = match Encoding::accepted(&request.headers).filter(|_| part.is_none()) {
        Some(encoding) => compressed_once(bytes, &list.forms, encoding).await,
        None => None,
    };
    let (mut response, (name, value)) = match form {
        Some(form) => {
            let (size, encoding) = (form.bytes.len() as u64, form.encoding.as_str());
            let response = content(Body::from(form.bytes), None, size);
            (response, (CONTENT_ENCODING, encoding))
        }
        None => {
            let place = |at: u64| usize::try_from(at).unwrap_or(bytes.len());
            let sent = part.clone().unwrap_or(0..size);
            let body = Body::from(bytes.slice(place(sent.start)..place(sent.end)));
            let digest = (HeaderName::from_static("repr-digest"), list.digest.as_str());
            (content(body, part, size), digest)
        }
    };
    set_header(response.headers_mut(), name, value);
    set_header(response.headers_mut(), CONTENT_TYPE, TEXT);
    Ok(response)
}

async fn current(request: &PackageRequest, mirror: &PublicMirror) -> Result<Arc<List>, ApiError> {
    let recorded = mirror.gem_names.current().await?;
    let own = packages(&request.app, Format::Gem, request.reader()?).await?;
    let with_used = recorded.names.0.is_empty();
    let others =
        read_blocking(&request.app, move |app| Ok(other_names(app, &own, with_used)?)).await?;
    let (lists, key) = (&request.shared.gem_lists, (recorded.revision.clone(), others));
    if let Some(list) = lists.0.get(&key) {
        return Ok(list);
    }
    let kept = lists.clone();
    let rendering = UNPACKING.run(move || {
        // Another request may have rendered it in the meantime.
        kept.0.get(&key).unwrap_or_else(|| {
            let list = Arc::new(List::new(recorded.names.render(&key.1)));
            // The compressed forms need less than the list itself.
            let bytes = 2 * list.document.bytes.len() + 64 * key.1.len();
            kept.0.insert(key, Arc::clone(&list), bytes);
            list
        })
    });
    Ok(rendering.await?)
}

/// Returns our gems with the times of their creation, the oldest first. Without the upstream's names, the public gems that builds have used follow.
fn other_names(
    app: &App,
    own: &[PackageId],
    with_used: bool,
) -> Result<Vec<(u64, String)>, ReadError> {
    let mut names = Vec::new();
    for id in own {
        let gem = app.cluster.read().package_parts(id, &[])?;
        names.extend(gem.map(|it| (it.created_at_ms, id.name().to_owned())));
    }
    if with_used {
        let used = app.cluster.read().public_packages()?.into_iter();
        let gems = used.filter(|id| id.format() == Format::Gem);
        names.extend(gems.map(|id| (u64::MAX, id.name().to_owned())));
    }
    names.sort();
    Ok(names)
}

impl List {
    fn new(bytes: Vec<u8>) -> List {
        let hash = BASE64_STANDARD.encode(Checksum::of(&bytes).0);
        List {
            document: with_checksum(bytes),
            digest: format!("sha-256=:{hash}:"),
            forms: Default::default(),
        }
    }
}
