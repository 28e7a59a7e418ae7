//! `/api/v1/sbom/…`: the calls of the worker that lists the contents of images.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Request, State};
use cratekeeper_api::{Acknowledgment, QueuedImage, SbomFailure, SbomQueue};
use cratekeeper_domain::{
    ContentDigest, ImageName, PackageId, SbomChange, SbomCommand, SbomOrigin, Scope, Visibility,
};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms::workers::record_heartbeat;
use http::Uri;

use crate::api::package::PackageParameter;
use crate::api::sbom::{ListTarget, receive, store};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::confirmed::ConfirmedCaller;
use crate::request::lookup::catch_up;
use crate::request::lookup::images::find_in;
use crate::request::query::{number, parameter};
use crate::request::read_blocking::read_blocking;
use crate::uploads::Uploads;

/// Get the next image without an SBOM.
///
/// New images come first, then those in use, then the rest, and last those that have failed some time ago. Needs the scope `sbom`.
#[utoipa::path(
    get, path = "/api/v1/sbom/queue", operation_id = "get_sbom_queue", tag = "packages",
    params(("empty_at" = Option<u64>, Query, description = "That of the last answer. The node then only searches after a new event.")),
    responses(
        (status = 200, description = "The next image that the caller can read, if any.", body = SbomQueue),
        (status = 400, description = "The sequence number is invalid."),
        (status = 403, description = "The token does not have the scope `sbom`, or does not allow reading."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn queue(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<SbomQueue>, ApiError> {
    let visibility = authorize(&app, &caller)?;
    let empty_at = Some(*app.cluster.sequence().borrow());
    if number(uri.query(), "empty_at")? == empty_at || app.settings.images.is_none() {
        let next = None;
        return Ok(Json(SbomQueue { next, empty_at }));
    }

    // Otherwise, this node could return the image whose list another node has just stored.
    catch_up(&app).await?;
    let uses = app.downloads.last_uses(&app.cluster).await;
    let candidates = read_blocking(&app, move |app| {
        let may_list = |image: &ImageName| caller.require(Scope::Sbom, Some(&image.id())).is_ok();
        let queue = &app.audit.sbom_queue;
        Ok(queue.candidates(&app.cluster, &visibility, may_list, &uses)?)
    })
    .await?;
    let is_empty = candidates.is_empty();
    let first = app.audit.sbom_queue.first_image(&app.store, candidates).await;
    Ok(Json(SbomQueue {
        next: first.map(|candidate| QueuedImage {
            image: candidate.image.to_string(),
            digest: candidate.manifest.digest.to_string(),
            media_type: candidate.manifest.media_type.as_str().to_owned(),
        }),
        empty_at: empty_at.filter(|_| is_empty),
    }))
}

/// Show that a worker runs.
///
/// For the next minute, audits wait for the lists of images that the caller can read. Needs the scope `sbom`.
#[utoipa::path(
    put, path = "/api/v1/sbom/worker", operation_id = "send_sbom_heartbeat", tag = "packages",
    responses(
        (status = 200, description = "The sign of life is recorded.", body = Acknowledgment),
        (status = 403, description = "The token does not have the scope `sbom`, or does not allow reading."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn heartbeat(
    State(app): State<Arc<App>>,
    ConfirmedCaller(caller): ConfirmedCaller<Caller>,
) -> Result<Json<Acknowledgment>, ApiError> {
    authorize(&app, &caller)?;
    let patterns = caller.authenticate()?.crates;
    let recorded = record_heartbeat(&app, &caller.account.login, patterns).await;
    recorded.map_err(|error| ApiError::disturbed("cannot record that the worker runs", error))?;
    Ok(Json(Acknowledgment::DONE))
}

/// Store the worker's list of an image.
///
/// It replaces the worker's previous list, but not that of the publisher. Needs the scope `sbom`.
#[utoipa::path(
    put, path = "/api/v1/sbom/result", operation_id = "put_sbom_result", tag = "packages",
    params(PackageParameter, ("version" = String, Query, description = "Digest of the manifest of one platform.")),
    request_body(content_type = "application/octet-stream", description = "CycloneDX or SPDX. Its content type does not matter."),
    responses(
        (status = 200, description = "The list is stored.", body = Acknowledgment),
        (status = 400, description = "The ID, the digest or the list is invalid."),
        (status = 403, description = "The token does not have the scope `sbom`, or does not allow reading."),
        (status = 404, description = "There is no such manifest."),
        (status = 413, description = "The list is larger than 32 MiB, or has more than 50,000 packages."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn result(
    State(app): State<Arc<App>>,
    Extension(uploads): Extension<Uploads>,
    caller: Caller,
    uri: Uri,
    request: Request,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (id, releases) = platform(&app, &caller, &uri).await?;
    let list = receive(&app, &caller, request).await?;
    let target = ListTarget { package: &id, releases, origin: SbomOrigin::Worker };
    store(&app, &uploads, &caller, target, list).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Record why the worker cannot list an image.
///
/// Audits then stop waiting, and name the reason. An existing list stays. Needs the scope `sbom`.
#[utoipa::path(
    put, path = "/api/v1/sbom/failure", operation_id = "put_sbom_failure", tag = "packages",
    params(PackageParameter, ("version" = String, Query, description = "Digest of the manifest of one platform.")),
    request_body = SbomFailure,
    responses(
        (status = 200, description = "The failure is recorded.", body = Acknowledgment),
        (status = 400, description = "The ID or the digest is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `sbom`, or does not allow reading."),
        (status = 404, description = "There is no such manifest."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn failure(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (package, releases) = platform(&app, &caller, &uri).await?;
    let SbomFailure { reason } = body.json().await?;
    let command = SbomCommand { package, releases, change: SbomChange::Fail { reason } };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Fails unless the caller can be a worker. Returns which images it can read.
fn authorize(app: &App, caller: &Caller) -> Result<Visibility, ApiError> {
    caller.require(Scope::Sbom, None)?;
    caller.may_read()?;
    Ok(visibility_for(app, Some(caller)))
}

/// Authorizes the caller, and returns the image and the one release that the query names.
async fn platform(
    app: &App,
    caller: &Caller,
    uri: &Uri,
) -> Result<(PackageId, Vec<String>), ApiError> {
    let visibility = authorize(app, caller)?;
    let id = PackageParameter::read(uri)?;
    caller.require(Scope::Sbom, Some(&id))?;
    let digest = ContentDigest::parse(&parameter(uri.query(), "version").unwrap_or_default())?;
    let missing = || ApiError::missing(format!("`{id}` has no platform {digest}"));
    let image = id.image().ok_or_else(missing)?;
    let finding = find_in(app, &visibility, &image, |it| it.read().image_manifest(&image, &digest));
    let found = (finding.await?).filter(|it| !it.manifest.media_type.is_index());
    found.ok_or_else(missing)?;
    Ok((id, vec![digest.to_string()]))
}
