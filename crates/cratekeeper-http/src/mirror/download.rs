//! `GET /upstream/{upstream}/crates/{name}/{version}/download`: returns the tarball of a mirrored version. The first download fetches it
//! from the upstream.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Extension, Path, State};
use axum::response::Response;
use cratekeeper_base::with_causes;
use cratekeeper_mirror::{
    FailureKind, GrowingFileReader, Mirror, MirrorFailure, MirroredTarball, Origin,
};
use cratekeeper_services::app::App;
use cratekeeper_store::{ChunkStream, Download, MemoryUse};
use futures::{FutureExt, StreamExt};
use http::header::LOCATION;
use http::{HeaderMap, Method};

use super::lookup;
use crate::cargo::fast_path;
use crate::error::{ApiError, found};
use crate::request::caller::Caller;
use crate::request::client_address::ClientAddress;
use crate::request::downloader::{downloading_actor, note_download};
use crate::request::extractors::KnownReader;
use crate::request::prefetch::memory_for;
use crate::request::refusal::Requester;
use crate::response::caching::freshness;
use crate::response::envelope::ReadyAnswer;
use crate::response::file::{Content, FileResponse};
use crate::response::tarball::{name_tarball, whole_tarball};
use crate::schema::MirroredVersionPath;

const ROUTE: &str = "/upstream/{upstream}/crates/{name}/{version}/download";

/// Download the tarball of a mirrored version.
///
/// The mirror fetches it once and then keeps it. A rule can refuse a version at any time, even if it is stored. The response to HEAD means
/// that the tarball is stored.
#[utoipa::path(
    get, path = "/upstream/{upstream}/crates/{name}/{version}/download", operation_id = "download_mirrored_version", tag = "mirrors",
    params(MirroredVersionPath, ("if-none-match" = Option<String>, Header, description = "ETags of the client's copies.")),
    responses(
        (status = 200, description = "The `.crate` file: a gzip-compressed tar archive.", content_type = "application/gzip",
            headers(
                ("etag" = String, description = "SHA-256 of the tarball in hex, in quotes."),
                ("content-disposition" = String, description = "File name: `NAME-VERSION.crate`."),
            )),
        (status = 302, description = "Download the tarball from `location`. The URL needs no token and expires. Only if the operator set `tarballs.redirect_seconds`.",
            headers(("location" = String, description = "Signed URL of the tarball in the object store."))),
        (status = 304, description = "The client's copy is current."),
        (status = 403, description = "The token does not allow reading, or a rule refuses the version. `detail` gives the reason."),
        (status = 404, description = "There is no such mirror, or the mirrored registry does not have the version."),
        (status = 502, description = "The answer of the mirrored registry cannot be used, for example because the checksum is wrong."),
        (status = 507, description = "Only HEAD: the tarball is not stored, because the mirror has reached its `stored_bytes_max`."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn download(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    address: Option<Extension<ClientAddress>>,
    method: Method,
    Path(path): Path<MirroredVersionPath>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let reader = caller.as_ref();
    let mirror = lookup::mirror(&app, reader, &path.upstream).await?;
    let requester = Requester { app: &app, caller: reader, address: address.as_deref().copied() };
    let allowed = lookup::tarball(&app, mirror, reader, &path.name, &path.version).await;
    let tarball = allowed.map_err(|error| requester.note_refusal(error))?;
    let mut response = respond(&app, mirror, &method, &headers, &tarball).await?;
    finish(&app, reader, &method, &tarball, &mut response);
    Ok(response)
}

/// Answers if the tarball is in memory.
pub(crate) fn fast_path<B>(app: &Arc<App>, request: &http::Request<B>) -> Option<ReadyAnswer> {
    let (upstream, path) = request.uri().path().strip_prefix("/upstream/")?.split_once('/')?;
    let (name, version) = fast_path::tarball_at(path.strip_prefix("crates/")?)?;
    let (caller, read) = fast_path::downloader(app, request)?;
    let mirror = lookup::mirror(app, caller.as_ref(), upstream).now_or_never()?.ok()?;
    // Bytes with this checksum can also be those of a private crate.
    let tarball = lookup::tarball_at_once(app, read, mirror, name, version)
        .filter(|it| mirror.fetches.was_verified(it))?;
    let bytes = app.cached_store.get_popular(&tarball.checksum)?;

    count(app, mirror, Origin::Cache);
    mirror.measures.cached_bytes.increment(bytes.len() as u64);
    let mut response = whole_tarball(tarball.checksum, bytes);
    finish(app, caller.as_ref(), request.method(), &tarball, &mut response);
    Some(ReadyAnswer { route: ROUTE, caller, response })
}

/// Records the download, and adds the headers that depend on the crate.
fn finish<B>(
    app: &App,
    caller: Option<&Caller>,
    method: &Method,
    tarball: &MirroredTarball,
    response: &mut Response<B>,
) {
    let version = tarball.version.to_string();
    // HEAD only makes sure that the tarball is stored.
    if method != Method::HEAD {
        note_download(app, caller, &tarball.krate, &version);
        app.mirrors.uses.add(downloading_actor(app, caller), tarball.used());
    }
    name_tarball(response, &[&tarball.name, "-", &version, ".crate"].concat());
    if !response.headers().contains_key(LOCATION) {
        // A rule can refuse the version later, so caches must ask before they use their copy.
        freshness(app, response.headers_mut());
    }
}

async fn respond(
    app: &App,
    mirror: &Arc<Mirror>,
    method: &Method,
    headers: &HeaderMap,
    tarball: &MirroredTarball,
) -> Result<Response, ApiError> {
    let mut file = FileResponse {
        has_ranges: false,
        ..FileResponse::new(&app.cached_store, method, headers, Some(tarball.checksum), None)
    };
    if method == Method::HEAD && !file.is_current() {
        file.bytes = Some(store(app, mirror, tarball.clone()).await?);
    }
    file.send(|_| open(app, mirror, tarball.clone(), memory_for(headers))).await
}

async fn open(
    app: &App,
    mirror: &Arc<Mirror>,
    tarball: MirroredTarball,
    memory: MemoryUse,
) -> Result<Content, ApiError> {
    let Some(stored) = find(app, mirror, &tarball, memory).await? else {
        let fetching = fetch(mirror, tarball)?;
        let _waiting = mirror.fetches.client_waits();
        let (bytes, stream) = fetching.read().await?;
        count(app, mirror, Origin::Upstream);
        return Ok(Content::new(bytes, stream));
    };

    count(app, mirror, Origin::Cache);
    match stored {
        Download::Redirect(url) => found(&url).map(Content::Redirect),
        Download::Stream { bytes, stream } => {
            Ok(Content::Body(Some(bytes), stored_body(mirror, tarball, stream)))
        }
    }
}

fn count(app: &App, mirror: &Mirror, origin: Origin) {
    mirror.measures.tarballs.count(origin);
    app.downloads.count_mirrored(&mirror.name, origin == Origin::Cache);
}

/// Looks for the tarball in the store. Returns `None` if it must come from the upstream, or is on its way from there.
async fn find(
    app: &App,
    mirror: &Mirror,
    tarball: &MirroredTarball,
    memory: MemoryUse,
) -> Result<Option<Download>, ApiError> {
    if mirror.fetches.is_running(tarball) {
        return Ok(None);
    }
    match app.cached_store.find(&tarball.checksum, memory).await {
        Ok(Some(found)) => Ok(mirror.fetches.is_verified(tarball).await?.then_some(found)),
        Ok(None) => Ok(None),
        Err(error) if mirror.is_offline() => Err(error.into()),
        Err(error) => {
            tracing::warn!(%tarball, error = with_causes(&error), "cannot look for a tarball in the store; fetching it from the upstream");
            Ok(None)
        }
    }
}

fn fetch(mirror: &Mirror, tarball: MirroredTarball) -> Result<GrowingFileReader, ApiError> {
    if mirror.is_offline() {
        let what = tarball.to_string();
        return Err(MirrorFailure::offline(FailureKind::Denied, &what, &mirror.name).into());
    }
    Ok(mirror.fetches.fetch(tarball))
}

/// Makes sure that the tarball is stored, and returns its size.
pub async fn store(app: &App, mirror: &Mirror, tarball: MirroredTarball) -> Result<u64, ApiError> {
    let checksum = tarball.checksum;
    if let Some(bytes) = app.store.size(&checksum).await?
        && mirror.fetches.is_verified(&tarball).await?
    {
        return Ok(bytes);
    }
    let bytes = fetch(mirror, tarball)?.finished().await?;
    if app.store.contains(&checksum).await? {
        return Ok(bytes);
    }
    Err(if mirror.has_room(bytes) {
        ApiError::unavailable(
            "the registry cannot store the tarball at the moment; try again in a moment",
        )
    } else {
        ApiError::mirror_full(&mirror.name)
    })
}

/// Sends a tarball from the store. If it cannot be read there, the upstream replaces it, so that cargo's next attempt succeeds.
fn stored_body(mirror: &Arc<Mirror>, tarball: MirroredTarball, stream: ChunkStream) -> Body {
    let mirror = Arc::clone(mirror);
    let stream = stream.inspect(move |piece| match piece {
        Ok(piece) => mirror.measures.cached_bytes.increment(piece.len() as u64),
        Err(error) => {
            tracing::error!(%tarball, %error, "the download of a mirrored tarball broke off");
            if !mirror.is_offline() {
                drop(mirror.fetches.fetch(tarball.clone()));
            }
        }
    });
    Body::from_stream(stream)
}
