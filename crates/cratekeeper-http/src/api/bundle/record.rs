//! `/api/v1/upstreams/{upstream}/bundle/record`: what belongs to no single package. These are the advisories, excerpts of Go's checksum
//! database, and changing files.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_api::Acknowledgment;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{Checksum, Ecosystem, PublicAdvisories, PublicId, Rejection, shown};
use cratekeeper_mirror::FailureKind;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::changing::{HEADER_BYTES_MAX, ImportOutcome};
use cratekeeper_services::app::App;
use sha2::{Digest, Sha256};

use super::{BundleRequest, UpstreamPath, binary, for_each_package, must_match};
use crate::error::ApiError;
use crate::limits::{BUNDLE_FILE_TIME_MAX, BUNDLE_RECORD_BYTES_MAX};
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::uploads::receive_file;

const ADVISORIES: &str = "advisories";
/// Precedes the key of a changing file.
const CHANGING: &str = "changing-";
/// Average number of Go versions in an excerpt. Each needs about 20 KB.
const EXCERPT_VERSIONS: usize = 500;

/// One of several parts of the Go versions that were stored since some time. Hashes decide, so new versions move no others to another part.
struct Excerpt {
    since_ms: u64,
    part: u64,
    parts: u64,
}

impl Excerpt {
    fn name(&self) -> String {
        format!("checksums-{}-{}-{}", self.since_ms, self.part, self.parts)
    }

    fn parse(name: &str) -> Option<Excerpt> {
        let (since_ms, rest) = name.strip_prefix("checksums-")?.split_once('-')?;
        let (part, parts) = rest.split_once('-')?;
        Some(Excerpt {
            since_ms: since_ms.parse().ok()?,
            part: part.parse().ok()?,
            parts: parts.parse().ok()?,
        })
    }

    fn contains(&self, id: &PublicId, version: &str) -> bool {
        let [high, low, ..] = Checksum::of(format!("{id}@{version}").as_bytes()).0;
        u64::from(u16::from_be_bytes([high, low])).checked_rem(self.parts) == Some(self.part)
    }
}

/// Returns the names of the records that have changed since this time.
pub(super) async fn names(
    app: &App,
    mirror: &PublicMirror,
    since_ms: u64,
) -> Result<Vec<String>, ApiError> {
    let (osv, format) = (&app.mirrors.osv, mirror.upstream.format());
    let mut names = Vec::new();
    osv.ready(format).await?;
    // The revision is the time of the last change.
    if osv.export(format).is_some_and(|it| since_ms <= it.revision()) {
        names.push(ADVISORIES.to_owned());
    }
    if mirror.prober.go_checksums().is_some() {
        let versions = stored_versions(app, mirror, since_ms).await?;
        let parts = versions.len().div_ceil(EXCERPT_VERSIONS) as u64;
        let excerpts = (0..parts).map(|part| Excerpt { since_ms, part, parts });
        names.extend(excerpts.map(|it| it.name()));
    }
    Ok(names)
}

/// Like [`names`], for an upstream of plain files.
pub(super) async fn changing_files(
    mirror: &PublicMirror,
    since_ms: u64,
) -> Result<Vec<String>, ApiError> {
    let keys = mirror.changing.changed(since_ms).await?;
    Ok(keys.iter().map(|key| format!("{CHANGING}{key}")).collect())
}

fn changing_key(mirror: &PublicMirror, name: &str) -> Option<Checksum> {
    let key = Checksum::parse(name.strip_prefix(CHANGING)?).ok();
    key.filter(|_| mirror.upstream.format().facts().mirrors_paths)
}

async fn stored_versions(
    app: &App,
    mirror: &PublicMirror,
    since_ms: u64,
) -> Result<Vec<(PublicId, String)>, ApiError> {
    let reading = for_each_package(app, &mirror.name, Vec::new(), move |cluster, id| {
        let files = cluster.read().public_package(id)?.package.files.into_values();
        let new = files.filter(|file| file.object.is_some() && since_ms <= file.changed_ms);
        let versions = BTreeSet::from_iter(new.map(|file| file.version));
        Ok(versions.into_iter().map(|it| (id.clone(), it)).collect())
    });
    reading.await
}

/// Get a record of an upstream, for a bundle.
///
/// Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/bundle/record", operation_id = "get_bundle_record", tag = "mirrors",
    params(UpstreamPath, ("name" = String, Query, description = "A name from the bundle's table of contents, such as `advisories`.")),
    responses(
        (status = 200, description = "The record. Only another registry can read it.", content_type = "application/octet-stream"),
        (status = 400, description = "The name is missing."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream or record."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
) -> Result<Response, ApiError> {
    let (app, mirror, name) = (&request.app, &request.mirror, request.required("name")?);
    if name == ADVISORIES {
        let found =
            app.mirrors.osv.export(mirror.upstream.format()).ok_or_else(|| unknown(&name))?;
        return Ok(binary(Bytes::from_owner(found)));
    }
    if let Some(key) = changing_key(mirror, &name) {
        let found = mirror.changing.export(key).await?;
        let sentence = "the copy of a changing file is missing or corrupt. The node's log names its path. Download it again";
        return found.map(Body::from_stream).map(binary).ok_or_else(|| ApiError::missing(sentence));
    }
    let wanted = mirror.prober.go_checksums().zip(Excerpt::parse(&name));
    let (checksums, excerpt) = wanted.ok_or_else(|| unknown(&name))?;
    let mut versions = stored_versions(app, mirror, excerpt.since_ms).await?;
    versions.retain(|(id, version)| excerpt.contains(id, version));
    Ok(binary(Box::pin(checksums.export(&versions)).await?))
}

/// Store a record of an upstream from a bundle.
///
/// Advisories replace only older ones, and none if the node has its own `policy.osv`. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/upstreams/{upstream}/bundle/record", operation_id = "store_bundle_record", tag = "mirrors",
    params(
        UpstreamPath,
        ("name" = String, Query, description = "Name of the record, such as `advisories`."),
        ("sha256" = String, Query, description = "SHA-256 of the body, in hex."),
    ),
    request_body(content_type = "application/octet-stream", description = "The record, up to 128 MiB. A changing file can be as large as `tarball_bytes_max`."),
    responses(
        (status = 200, description = "The registry has this record, or a newer one.", body = Acknowledgment),
        (status = 400, description = "A parameter or the record is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream, or it has no such records."),
        (status = 409, description = "An excerpt of the checksum database does not continue the known one."),
        (status = 413, description = "The body is larger than 128 MiB."),
        (status = 507, description = "The mirror has reached its `stored_bytes_max`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn put(
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (app, mirror, name) = (&request.app, &request.mirror, request.required("name")?);
    if let Some(key) = changing_key(mirror, &name) {
        return match Box::pin(import_changing(&request, key, body)).await? {
            ImportOutcome::Stored => Ok(Json(Acknowledgment::DONE)),
            ImportOutcome::Full => Err(ApiError::mirror_full(&mirror.name)),
            ImportOutcome::Invalid => Err(ApiError::invalid("the record is corrupt")),
        };
    }

    let bytes = request.verify(body, BUNDLE_RECORD_BYTES_MAX).await?;
    if name == ADVISORIES {
        import_advisories(app, mirror.upstream.format().into(), bytes, None).await?;
    } else {
        let wanted = Excerpt::parse(&name).and(mirror.prober.go_checksums());
        let checksums = wanted.ok_or_else(|| unknown(&name))?;
        match Box::pin(checksums.import(bytes.into())).await {
            // Another attempt would fail, too.
            Err(failure) if failure.kind == FailureKind::Unusable => {
                return Err(Rejection::conflict(failure.message).into());
            }
            imported => imported?,
        }
    }
    Ok(Json(Acknowledgment::DONE))
}

/// Receives the first line into memory, and the content after it into a temporary file.
async fn import_changing(
    request: &BundleRequest,
    key: Checksum,
    body: IncomingBody,
) -> Result<ImportOutcome, ApiError> {
    let (app, mirror, expected) = (&request.app, &request.mirror, request.checksum()?);
    let bytes_max = mirror.upstream.tarball_bytes_max().max(BUNDLE_RECORD_BYTES_MAX as u64);
    let (mut line, mut hasher, mut bytes) = (Vec::new(), Sha256::new(), 0);
    let receiving = receive_file(app, body.within(BUNDLE_FILE_TIME_MAX), |mut piece| {
        hasher.update(piece);
        while !line.ends_with(b"\n")
            && (line.len() as u64) < HEADER_BYTES_MAX
            && let Some(byte) = piece.split_off_first()
        {
            line.push(*byte);
        }
        bytes += piece.len() as u64;
        let sentence = "the file is too large; raise `tarball_bytes_max` of the upstream";
        if bytes <= bytes_max { Ok(piece) } else { Err(Rejection::too_large(sentence)) }
    });
    let file = receiving.await?;

    must_match(Checksum(hasher.finalize().into()), expected)?;
    Ok(mirror.changing.import(key, line.into(), file, app.cluster.time_ms()).await?)
}

pub(super) async fn import_advisories(
    app: &App,
    ecosystem: Ecosystem,
    bytes: Vec<u8>,
    current_ms: Option<u64>,
) -> Result<(), ApiError> {
    let list = spawn_blocking(move || PublicAdvisories::decode(bytes)).await??;
    let imported = app.mirrors.osv.import(ecosystem, list, current_ms).await;
    imported.map_err(|error| ApiError::disturbed("cannot record the advisories; try again", error))
}

fn unknown(name: &str) -> ApiError {
    ApiError::missing(format!("this upstream has no record `{}`", shown(name)))
}
