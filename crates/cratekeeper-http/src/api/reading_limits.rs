//! `/api/v1/limits`: who can read certain packages. For everyone else, these do not exist.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{self as api, Acknowledgment, LimitList, Readers};
use cratekeeper_domain::{AccessCommand, Owner, Pattern, ReadingLimit, Rejection};
use cratekeeper_services::app::{App, ReadAccess};

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::extractors::Admin;
use crate::schema::PatternPath;

fn to_api(limit: &ReadingLimit) -> api::ReadingLimit {
    api::ReadingLimit {
        crates: limit.crates.to_string(),
        readers: limit.readers.iter().map(ToString::to_string).collect(),
    }
}

/// List read permissions.
///
/// Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/limits", operation_id = "list_limits", tag = "crates",
    responses(
        (status = 200, description = "The limits, sorted by pattern.", body = LimitList),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub async fn list(State(app): State<Arc<App>>, _admin: Admin) -> Json<LimitList> {
    let access = app.cluster.access();
    Json(LimitList { limits: access.limits.values().map(to_api).collect() })
}

/// Limit who can read packages.
///
/// Replaces an earlier limit with the same pattern. All other callers get the same answers as for a package that does not exist. Only works if
/// `registry.read_access` is `authenticated`. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/limits/{*pattern}", operation_id = "set_limit", tag = "crates",
    params(PatternPath), request_body = Readers,
    responses(
        (status = 200, description = "The limit applies. It may have applied before.", body = Acknowledgment),
        (status = 400, description = "The pattern or a reader is invalid, an account is disabled, there are 1000 limits, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such account or team."),
        (status = 409, description = "Everyone can read this registry, so limits would have no effect."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn set(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(PatternPath { pattern }): Path<PatternPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let wanted: Readers = body.json().await?;
    let readers = wanted.readers.iter().map(|reader| Owner::typed(reader));
    let command = AccessCommand::LimitReading {
        crates: Pattern::parse(&pattern)?,
        readers: readers.collect::<Result<_, _>>()?,
    };
    check_read_access(&app)?;
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Rejects new limits while reading needs no token. Even readers could not read the crates then, because cargo would send none.
pub fn check_read_access(app: &App) -> Result<(), Rejection> {
    match app.settings.read_access {
        ReadAccess::Authenticated => Ok(()),
        ReadAccess::Public => Err(Rejection::conflict(
            "read permissions need `registry.read_access = \"authenticated\"` in the configuration of all nodes, because cargo sends no token otherwise. Nothing was changed",
        )),
    }
}

/// Reset read permissions.
///
/// From then on, the next longest matching pattern decides who can read the packages, or everyone who can read the registry. Needs the scope
/// `admin`.
#[utoipa::path(
    delete, path = "/api/v1/limits/{*pattern}", operation_id = "remove_limit", tag = "crates",
    params(PatternPath),
    responses(
        (status = 200, description = "There is no limit with this pattern. There may have been none before.", body = Acknowledgment),
        (status = 400, description = "Invalid pattern."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    Admin(caller): Admin,
    Path(PatternPath { pattern }): Path<PatternPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let crates = Pattern::parse(&pattern)?;
    caller.execute(AccessCommand::OpenReading { crates }).await?;
    Ok(Json(Acknowledgment::DONE))
}
