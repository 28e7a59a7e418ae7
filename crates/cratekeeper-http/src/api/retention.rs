//! `/api/v1/retention`: the rules that remove old releases. Only administrators can read them, because their patterns can name hidden packages.

mod notice;
mod plan;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{self as api, Retention, RetentionDryRun, RetentionNotice, RetentionRun};
use cratekeeper_domain::{Day, Pattern, RetentionRules, StorageCommand, Timestamp};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention;
use http::Uri;

use crate::error::ApiError;
use crate::limits::RETENTION_BODY_BYTES_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::lookup::catch_up;
use crate::request::query::parameter;

/// Get the retention rules.
///
/// Also returns their last run, and why they remove nothing at the moment. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/retention", operation_id = "get_retention", tag = "packages",
    responses(
        (status = 200, description = "The rules in force. They are empty until someone applies some.", body = Retention),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    _admin: Admin,
) -> Result<Json<Retention>, ApiError> {
    // People edit this answer and apply it, so old rules would undo a change.
    catch_up(&app).await?;
    let storage = app.cluster.storage();
    let applied = storage.rule_sets.last();
    if !storage.rules().rules.is_empty() {
        // Only a forecast finds unreadable dependencies, or that they are repaired.
        retention::forecast(&app).await;
    }
    let delays = retention::obstacles(&app).into_iter().map(|obstacle| match obstacle.until {
        Some(day) => format!("{} This ends on {}.", obstacle.reason, Day(day)),
        None => obstacle.reason,
    });

    Ok(Json(Retention {
        rules: storage.rules().into(),
        applied_at: applied.map(|it| Timestamp(it.applied_at_ms)),
        applied_by: applied.and_then(|it| it.applied_by.as_ref().map(ToString::to_string)),
        last_run: (storage.last_run.as_ref())
            .map(|it| RetentionRun::new(&it.summary, it.completed_at_ms)),
        delays: delays.collect(),
    }))
}

/// Replace the retention rules.
///
/// They run once a day. New and changed rules delete nothing for 15 days. An empty list ends retention, also for what is marked. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/retention", operation_id = "apply_retention", tag = "packages",
    request_body = api::RetentionRules,
    responses(
        (status = 200, description = "The rules are in force. They may have been before.", body = RetentionNotice),
        (status = 400, description = "A rule is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 413, description = "The body is larger than 2 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn apply(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    body: IncomingBody,
) -> Result<Json<RetentionNotice>, ApiError> {
    let rules = read_rules(body).await?;
    catch_up(&app).await?;

    let notice = notice::about(&app, &rules).await?;
    caller.execute(StorageCommand::ApplyRules { rules }).await?;
    Ok(Json(notice))
}

/// Test retention rules.
///
/// Shows what they would remove if you applied them now, and if no one used those releases. Changes nothing. In a large registry, this takes
/// minutes: repeat the request until the answer has a plan. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/retention/dry-run", operation_id = "try_retention", tag = "packages",
    params(("packages" = Option<String>, Query, description = "Also list each release of these packages: an ID, or a prefix that ends in `*`.")),
    request_body = api::RetentionRules,
    responses(
        (status = 200, description = "The plan, or `null` while it is computed.", body = RetentionDryRun),
        (status = 400, description = "A rule or the pattern is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 413, description = "The body is larger than 2 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn dry_run(
    State(app): State<Arc<App>>,
    _admin: ConfirmedCaller<Admin>,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<RetentionDryRun>, ApiError> {
    let rules = read_rules(body).await?;
    let listed = parameter(uri.query(), "packages").map(|it| Pattern::parse(&it)).transpose()?;

    let computed = retention::dry_run(&app, &rules).await;
    let Some(forecast) = computed.map_err(plan::failed)? else {
        return Ok(Json(RetentionDryRun { plan: None }));
    };
    let plan = plan::describe(&app, &rules, &forecast, listed).await?;
    Ok(Json(RetentionDryRun { plan: Some(plan) }))
}

async fn read_rules(body: IncomingBody) -> Result<RetentionRules, ApiError> {
    let bytes = body.read_up_to(RETENTION_BODY_BYTES_MAX).await?;
    Ok(parse_json::<api::RetentionRules>(&bytes)?.parse()?)
}
