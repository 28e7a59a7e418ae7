//! Yanks and unyanks versions, and removes them for administrators.

use axum::Json;
use axum::extract::Path;
use cratekeeper_api::{Acknowledgment, Removal};
use cratekeeper_domain::{CrateCommand, CrateName, Scope, Version};

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::schema::VersionPath;

/// Yank a version.
///
/// New lock files do not use a yanked version, but existing ones can still download it. Needs the scope `yank` and ownership.
#[utoipa::path(
    delete, path = "/api/v1/crates/{name}/{version}/yank", operation_id = "yank_version", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The version is yanked. It may have been yanked before.", body = Acknowledgment),
        (status = 400, description = "Invalid crate name or version."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, or the account does not own the crate."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn yank(
    caller: Caller,
    Path(path): Path<VersionPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (krate, version) = admit_yank(&caller, &path, body).await?;
    caller.execute(CrateCommand::Yank { krate, version }).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Undo a yank.
///
/// Needs the scope `yank` and ownership.
#[utoipa::path(
    put, path = "/api/v1/crates/{name}/{version}/unyank", operation_id = "unyank_version", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The version is not yanked.", body = Acknowledgment),
        (status = 400, description = "Invalid crate name or version."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, or the account does not own the crate."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn unyank(
    caller: Caller,
    Path(path): Path<VersionPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (krate, version) = admit_yank(&caller, &path, body).await?;
    caller.execute(CrateCommand::Unyank { krate, version }).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Remove a version.
///
/// The version disappears from the index and can no longer be downloaded. It can never be published again. If no version is left,
/// mirrors no longer count the name as private. Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/crates/{name}/{version}", operation_id = "remove_version", tag = "crates",
    params(VersionPath), request_body = Removal,
    responses(
        (status = 200, description = "The version is removed. It may have been removed before.", body = Acknowledgment),
        (status = 400, description = "Invalid crate name or version, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    Admin(caller): Admin,
    Path(path): Path<VersionPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let Removal { reason } = body.json().await?;
    let (krate, version) = path.parse()?;
    caller.execute(CrateCommand::RemoveVersion { krate, version, reason }).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Returns the version to yank or unyank, if the caller's credential allows that. The leader checks who owns the crate.
async fn admit_yank(
    caller: &Caller,
    path: &VersionPath,
    body: IncomingBody,
) -> Result<(CrateName, Version), ApiError> {
    // The body has no meaning. Depending on its version, cargo sends none, an empty chunked one, or an empty one declared as JSON.
    body.read_small().await?;

    let (krate, version) = path.parse()?;
    caller.require(Scope::Yank, Some(&krate.id()))?;
    Ok((krate, version))
}
