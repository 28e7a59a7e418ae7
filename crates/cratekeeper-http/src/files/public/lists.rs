//! What clients read about a public package: the list of its versions or files, one version, or its tags. Each is rendered for the first client, and stays
//! in memory, compressed, until the document or a verdict changes.

mod basis;
mod rendering;

use std::io::{self, Read};
use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::{Buf, Bytes};
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{Format, PublicId};
use cratekeeper_formats::npm::clean_version;
use cratekeeper_formats::npm::path::Part;
use cratekeeper_formats::npm::public::Kind;
use cratekeeper_formats::public::{Algorithm, Inventory};
use cratekeeper_formats::pypi::index::{self, Form, Links};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::Need;
use cratekeeper_mirror::public::work::UNPACKING;
use cratekeeper_mirror::{MirrorFailure, Origin};
use flate2::bufread::GzDecoder;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, IF_NONE_MATCH, VARY};
use http::{HeaderValue, Method};
use rendering::{CompressedList, List};

use crate::error::ApiError;
use crate::files::documents::{self, Document};
use crate::files::request::PackageRequest;
use crate::response::caching::{depends_on_host, shared_access};
use crate::response::compressed::accepts_gzip;
use crate::response::etag::{self, PublicTag};

const JSON_TYPE: &str = "application/json";
/// Size of the pieces in which a list is unpacked for clients that do not accept gzip.
const PIECE_BYTES: usize = 64 << 10;

/// Lists in memory. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Lists(Arc<SizedCache<Key, Arc<List>>>);

impl Default for Lists {
    fn default() -> Lists {
        Lists(Arc::new(SizedCache::new(memory::PUBLIC_LISTS)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Key {
    id: PublicId,
    subject: Subject,
    /// That of the registry, which lists contain.
    url: String,
    /// The list has only versions in use, because the upstream is down.
    is_cut_off: bool,
}

/// What a client wants to know about a package.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Subject {
    Versions(Kind),
    Version(String),
    /// The version that a tag names.
    Tagged(String),
    Tags,
    /// The page of a Python package in the simple index.
    Files(Form, Links),
    /// The list of a Maven package, a Go module or a gem.
    Inventory,
    /// A hash of that list.
    Checksum(Algorithm),
    /// The versions of a gem as JSON.
    Releases,
    /// The description of a version of a gem.
    Gemspec(String),
}

impl Subject {
    /// Returns what an npm client wants.
    pub(super) fn of(request: &PackageRequest, part: Part<'_>) -> Subject {
        let header = |name: &str| request.headers.get(name)?.to_str().ok();
        match part {
            Part::Version(_, text) => clean_version(text)
                .map_or_else(|_| Subject::Tagged(text.to_owned()), Subject::Version),
            Part::Tags(_) => Subject::Tags,
            _ => Subject::Versions(Kind::requested(header("accept"), header("npm-command"))),
        }
    }

    /// Returns the version or tag that the client has named.
    fn text(&self) -> Option<&str> {
        match self {
            Subject::Version(text) | Subject::Tagged(text) | Subject::Gemspec(text) => Some(text),
            _ => None,
        }
    }

    fn content_type(&self, format: Format) -> &'static str {
        match self {
            Subject::Versions(kind) => kind.content_type(),
            Subject::Files(Form::Json, _) => index::JSON_TYPE,
            Subject::Files(Form::Html, _) => index::HTML_TYPE,
            Subject::Inventory => Inventory::content_type(format),
            Subject::Checksum(_) => "text/plain; charset=utf-8",
            Subject::Gemspec(_) => "application/octet-stream",
            _ => JSON_TYPE,
        }
    }

    fn varies_with(&self) -> &'static str {
        match self {
            Subject::Files(..) => "accept, accept-encoding",
            Subject::Inventory | Subject::Checksum(_) => "accept-encoding",
            _ => "accept, accept-encoding, npm-command",
        }
    }
}

/// Answers a request about a public name. Also returns where the document comes from.
pub(super) async fn answer(
    request: &PackageRequest,
    mirror: &PublicMirror,
    id: &PublicId,
    subject: Subject,
) -> Result<(Response, Origin), ApiError> {
    let mut key = Key {
        id: id.clone(),
        subject,
        url: match id.format() {
            Format::Npm => request.tarballs().url,
            _ => request.url_in_lists().to_owned(),
        },
        is_cut_off: false,
    };
    // An MD5 as ETag has no revision, so the client may have a newer list from another node.
    let has_copy = id.format().facts().has_md5_etags && request.headers.contains_key(IF_NONE_MATCH);
    let need = match &key.subject {
        Subject::Version(version) | Subject::Gemspec(version) => Need::Version(version),
        _ if has_copy => Need::Newest,
        _ => Need::Fresh,
    };
    let seen = etag::known_public(&request.headers).map(|tag| tag.revision);
    let (mut document, mut from) = mirror.documents.find(id, need, seen).await?;
    // Maven has no lock file, so each build chooses from this list again.
    let is_maven = id.format() == Format::Maven;
    key.is_cut_off = is_maven && is_down(mirror);
    // Maven keeps a list for a day, so neither one failed request nor a slow answer may decide what it has.
    if is_maven && !key.is_cut_off && matches!(from, Origin::Stale) {
        match mirror.documents.check_with_retry(id).await {
            Some(checked) => (document, from) = (checked, Origin::Upstream),
            None => key.is_cut_off = true,
        }
    }
    if !document.has_list && !mirror.upstream.is_offline() {
        return Err(MirrorFailure::missing(id.name(), id.upstream()).into());
    }
    let lists = &request.shared.public_lists;
    let list = lists.current(&request.app, mirror, &key, &document).await?;
    let tag = PublicTag { revision: document.revision, sequence: list.basis.sequence() };
    let packed = list.content.as_ref().map_err(Clone::clone)?;
    mirror.measures.index_files.count(from);
    for refused in &list.withheld {
        request.requester().note_withheld(refused);
    }
    Ok((send(request, &key, tag, packed), from))
}

/// Returns whether requests to the upstream fail, or are paused after a 429.
fn is_down(mirror: &PublicMirror) -> bool {
    let health = mirror.upstream.health();
    health.is_outage() || !health.pause().is_zero()
}

/// Returns the list of a package as it is, for answers that combine several.
pub(super) async fn unpacked_list(
    request: &PackageRequest,
    mirror: &PublicMirror,
    id: &PublicId,
) -> Result<Bytes, ApiError> {
    let key = Key {
        id: id.clone(),
        subject: Subject::Inventory,
        url: request.url().to_owned(),
        is_cut_off: false,
    };
    let (document, _) = mirror.documents.find(id, Need::Fresh, None).await?;
    let lists = &request.shared.public_lists;
    let list = lists.current(&request.app, mirror, &key, &document).await?;
    let gzip = list.content.as_ref().map_err(Clone::clone)?.gzip.clone();
    let pieces = UNPACKING
        .run(move || unpacked(gzip).collect::<io::Result<Vec<_>>>())
        .await?
        .map_err(|fault| ApiError::broken("cannot unpack a list", fault))?;
    Ok(pieces.concat().into())
}

fn send(request: &PackageRequest, key: &Key, tag: PublicTag, list: &CompressedList) -> Response {
    let (subject, format) = (&key.subject, key.id.format());
    let document = Document {
        bytes: list.gzip.clone(),
        etag: match &list.md5 {
            Some(md5) => format!("\"{md5}\""),
            None => tag.with_hash(&list.hash),
        },
    };
    let access = shared_access(&request.app);
    let mut response = documents::answer(request, access, subject.content_type(format), document);
    // Without a length, the client's copy is current.
    let has_content = response.headers().contains_key(CONTENT_LENGTH);
    if has_content && accepts_gzip(&request.headers) {
        let gzip = HeaderValue::from_static("gzip");
        response.headers_mut().insert(CONTENT_ENCODING, gzip);
    } else if has_content {
        let length = HeaderValue::from(list.bytes);
        response.headers_mut().insert(CONTENT_LENGTH, length);
        if request.method != Method::HEAD {
            let pieces = futures::stream::iter(unpacked(list.gzip.clone()));
            *response.body_mut() = Body::from_stream(pieces);
        }
    }
    let headers = response.headers_mut();
    let varying = HeaderValue::from_static(subject.varies_with());
    headers.append(VARY, varying);
    if let Some(sha1) = list.sha1.as_deref().and_then(|it| it.parse().ok()) {
        headers.insert("x-checksum-sha1", sha1);
    }
    depends_on_host(&request.app, headers);
    response
}

/// Unpacks a list while it is sent, so that a slow client never holds all of it.
fn unpacked(gzip: Bytes) -> impl Iterator<Item = io::Result<Bytes>> {
    let mut decoder = GzDecoder::new(gzip.reader());
    std::iter::from_fn(move || {
        let mut piece = Vec::with_capacity(PIECE_BYTES);
        let mut next = decoder.by_ref().take(PIECE_BYTES as u64);
        match next.read_to_end(&mut piece) {
            Ok(0) => None,
            read => Some(read.map(|_| piece.into())),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_unpacked_in_pieces() {
        let list = b"0123456789".repeat(PIECE_BYTES / 4);
        let gzip = CompressedList::new(&list).unwrap().gzip;
        let pieces: Vec<Bytes> = unpacked(gzip).map(Result::unwrap).collect();
        assert_eq!(pieces.len(), 3);
        assert_eq!(pieces.concat(), list);
    }
}
