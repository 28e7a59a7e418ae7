//! Go's checksum database below `/go/sumdb/`. `go` verifies all answers with its own key.

use axum::response::Response;
use bytes::Bytes;
use cratekeeper_domain::{Checksum, Format};
use cratekeeper_formats::go::path::unescape;
use cratekeeper_formats::go::public::{Tile, is_version};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::Need;
use cratekeeper_mirror::public::go_checksums::Checksums;

use crate::error::ApiError;
use crate::files::documents::{self, Document};
use crate::files::request::PackageRequest;
use crate::request::lookup::must_know_what_is_stored;
use crate::request::lookup::public_packages::find_public_for;
use crate::response::caching::shared_access;

const TEXT: &str = "text/plain; charset=utf-8";
const NO_RECORD: &str = "the checksum database has no such version. It only has public modules, so add the paths of your own to GONOSUMDB";

/// Answers GET and HEAD for a path without `/go/`. Returns `None` unless it belongs to the database of the upstream.
pub(crate) async fn read(
    request: &PackageRequest,
    path: &str,
) -> Result<Option<Response>, ApiError> {
    let Some((mirror, checksums, asked)) = find(request, path) else {
        return Ok(None);
    };
    request.reader()?;
    must_know_what_is_stored(&request.app, mirror.upstream.is_offline()).await?;

    let (content_type, found) = if asked == "supported" {
        (TEXT, Some(Bytes::new()))
    } else if asked == "latest" {
        let head = checksums.latest().await?;
        (TEXT, Some(head.signed().to_owned().into()))
    } else if let Some((tile, width)) = Tile::parse(asked) {
        let content = checksums.part_of_tile(tile, width).await?;
        ("application/octet-stream", content)
    } else if let Some(subject) = asked.strip_prefix("lookup/") {
        let record = lookup(request, checksums, subject).await?;
        let answer = record.ok_or_else(|| ApiError::missing(NO_RECORD))?;
        (TEXT, Some(answer))
    } else {
        (TEXT, None)
    };
    let bytes = found.ok_or_else(|| ApiError::missing("the checksum database has nothing here"))?;
    let etag = format!("\"{}\"", Checksum::of(&bytes));
    let (access, document) = (shared_access(&request.app), Document { bytes, etag });
    let response = documents::answer(request, access, content_type, document);
    Ok(Some(response))
}

/// Returns the mirror, its database, and the rest of the path.
fn find<'a>(
    request: &'a PackageRequest,
    path: &'a str,
) -> Option<(&'a PublicMirror, &'a Checksums, &'a str)> {
    let named = path.strip_prefix("sumdb/")?;
    let mirror = request.app.mirrors.public(Format::Go)?;
    let name = mirror.upstream.checksum_database()?.name();
    let asked = named.strip_prefix(name)?.strip_prefix('/')?;
    Some((mirror, mirror.prober.go_checksums()?, asked))
}

/// Rules do not apply, because a record only contains hashes.
async fn lookup(
    request: &PackageRequest,
    checksums: &Checksums,
    subject: &str,
) -> Result<Option<Bytes>, ApiError> {
    let plain = unescape(subject).unwrap_or_default();
    let parts = plain.split_once('@');
    let Some((module, version)) = parts.filter(|(module, version)| is_version(module, version))
    else {
        return Ok(None);
    };
    let (reader, need) = (request.reader()?, Need::Version(version));
    let found = match find_public_for(&request.app, &reader, Format::Go, module, need).await {
        Ok(Some((_, id))) => checksums.lookup(&id, version).await.map_err(ApiError::from),
        other => other.map(|_| None),
    };
    match found {
        // The answer must be the same for a module that is hidden from the client.
        Err(error) if error.is_missing() => Ok(None),
        _ => Ok(found?.map(|(record, head)| record.answer(head.signed()).into())),
    }
}
