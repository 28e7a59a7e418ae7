//! `/api/v1/upstreams/{upstream}/crates/{name}/{version}/tarball`: transfers tarballs of mirrored versions between registries, without their
//! upstream.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::Response;
use cratekeeper_api::Acknowledgment;
use cratekeeper_domain::{PolicyVerdict, Rejection, validate_mirrored_tarball};
use cratekeeper_mirror::{MirroredTarball, has_license};
use cratekeeper_services::app::App;
use cratekeeper_store::StoreError;
use cratekeeper_store::spool::SpooledFile;
use http::header::{CONTENT_LENGTH, ETAG};
use http::{HeaderMap, HeaderValue, Method};

use crate::api::upstreams::{not_recorded, requested};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::lookup::catch_up;
use crate::response::tarball::name_tarball;
use crate::schema::MirroredVersionPath;
use crate::uploads::{receive_file, validate_file};

/// Get the stored tarball of a mirrored version.
///
/// Sends no request to the mirrored registry. The response to HEAD contains the size and the checksum. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/tarball", operation_id = "get_stored_tarball", tag = "mirrors",
    params(MirroredVersionPath),
    responses(
        (status = 200, description = "The `.crate` file: a gzip-compressed tar archive.", content_type = "application/gzip",
            headers(("etag" = String, description = "SHA-256 of the tarball in hex, in quotes."))),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "The tarball is not stored, or a rule refuses the version."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    State(app): State<Arc<App>>,
    _admin: Admin,
    method: Method,
    Path(path): Path<MirroredVersionPath>,
) -> Result<Response, ApiError> {
    let (tarball, is_refused) = recorded(&app, &path).await?;
    let missing = || ApiError::missing("this registry has not stored the tarball");
    let is_verified = match app.mirrors.get(&path.upstream) {
        Some(mirror) => mirror.fetches.is_verified(&tarball).await?,
        None => has_license(&app.cluster, &tarball).await?,
    };
    if is_refused || !is_verified {
        return Err(missing());
    }
    let (bytes, body) = if method == Method::HEAD {
        let bytes = app.store.size(&tarball.checksum).await?;
        (bytes.ok_or_else(missing)?, Body::empty())
    } else {
        match app.store.read(&tarball.checksum).await {
            Ok((bytes, stream)) => (bytes, Body::from_stream(stream)),
            Err(StoreError::Absent(_)) => return Err(missing()),
            Err(error) => return Err(error.into()),
        }
    };
    let file_name = format!("{}-{}.crate", tarball.name, tarball.version);
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_LENGTH, bytes.into());
    name_tarball(&mut response, &file_name);
    if let Ok(etag) = HeaderValue::try_from(format!("\"{}\"", tarball.checksum)) {
        response.headers_mut().insert(ETAG, etag);
    }
    Ok(response)
}

/// Store the tarball of a mirrored version.
///
/// Its checksum must be the recorded one. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/tarball", operation_id = "store_tarball", tag = "mirrors",
    params(MirroredVersionPath),
    request_body(content_type = "application/gzip", description = "The `.crate` file."),
    responses(
        (status = 200, description = "The tarball is stored. It may have been before.", body = Acknowledgment),
        (status = 400, description = "The checksum is not the recorded one, or the archive is dangerous."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such mirror, or no such version in the records."),
        (status = 413, description = "The tarball is larger than `tarball_bytes_max` of the mirror."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn put(
    State(app): State<Arc<App>>,
    _admin: ConfirmedCaller<Admin>,
    Path(path): Path<MirroredVersionPath>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Acknowledgment>, ApiError> {
    let mirror = app.mirrors.get(&path.upstream).ok_or_else(|| {
        ApiError::missing(
            "there is no such mirror in this registry; add it to the configuration of every node",
        )
    })?;
    // Another node may have recorded the version a moment ago.
    catch_up(&app).await?;
    let (tarball, _) = recorded(&app, &path).await?;
    let incoming = IncomingBody::new(&headers, body, app.settings.body_idle_timeout);
    let received = receive(&app, incoming, mirror.tarball_bytes_max()).await?;
    if received.checksum != tarball.checksum {
        return Err(ApiError::invalid(format!(
            "the tarball of {tarball} has the SHA-256 {} instead of {}",
            received.checksum, tarball.checksum
        )));
    }
    let (name, version) = (tarball.name.clone(), tarball.version.clone());
    let (received, license) = validate_file(received, move |content, bytes| {
        validate_mirrored_tarball(content, bytes, &name, &version)
    })
    .await?;
    let source = received.source.clone();
    app.store.put(&tarball.checksum, source, received.bytes).await?;
    mirror.fetches.has_imported(&tarball, license).await?;
    Ok(Json(Acknowledgment::DONE))
}

async fn receive(
    app: &App,
    incoming: IncomingBody,
    bytes_max: u64,
) -> Result<SpooledFile, ApiError> {
    let mut bytes = 0;
    receive_file(app, incoming, |piece| {
        bytes += piece.len() as u64;
        if bytes > bytes_max {
            return Err(Rejection::too_large(format!(
                "the tarball is larger than {bytes_max} bytes, the upstream's `tarball_bytes_max`"
            )));
        }
        Ok(piece)
    })
    .await
}

/// Returns what is recorded about a version, and whether the policy refuses its download.
async fn recorded(
    app: &App,
    path: &MirroredVersionPath,
) -> Result<(MirroredTarball, bool), ApiError> {
    let (krate, version) = requested(path)?;
    let file = app.cluster.upstream_file(&krate, None).await?.ok_or_else(not_recorded)?;
    let found = file.tarballs.get(&version).ok_or_else(not_recorded)?;
    let tarball =
        MirroredTarball { krate, name: file.name.clone(), version, checksum: found.checksum };
    let is_refused =
        file.is_private || matches!(found.rules().verdict, PolicyVerdict::Denied { .. });
    Ok((tarball, is_refused))
}
