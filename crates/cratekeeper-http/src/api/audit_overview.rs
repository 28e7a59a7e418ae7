//! `/api/v1/audit/overview`: the findings of all releases in use.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::audit_overview::AuditOverview;
use cratekeeper_base::compute;
use cratekeeper_domain::{Owner, TeamName};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms::{OverviewQuery, Verdicts};
use http::Uri;

use super::usage::team_named;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::catch_up;
use crate::request::query::{flag, parameter};

/// List packages with vulnerable or unchecked releases.
///
/// Examines the newest release of each package, and those that were downloaded within 30 days. Only counts what the caller may read. Always needs
/// a token.
#[utoipa::path(
    get, path = "/api/v1/audit/overview", operation_id = "get_audit_overview", tag = "packages",
    params(
        ("team" = Option<String>, Query, description = "Only the packages that this team owns."),
        ("all" = Option<bool>, Query, description = "Also count findings that have no fix or are unimportant."),
    ),
    responses(
        (status = 200, description = "The sums, and the packages with findings or gaps.", body = AuditOverview),
        (status = 400, description = "A parameter is malformed."),
        (status = 403, description = "The token may not read packages."),
        (status = 404, description = "There is no such team."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<AuditOverview>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;
    // A node that is cut off would call its old releases current.
    catch_up(&app).await?;

    let owner = match parameter(uri.query(), "team").filter(|text| !text.is_empty()) {
        Some(team) => Some(Owner::Team(TeamName::parse(&team_named(&app, team)?)?)),
        None => None,
    };
    let query = OverviewQuery {
        owners: Vec::from_iter(owner),
        all: flag(uri.query(), "all"),
        ..OverviewQuery::default()
    };
    let verdicts = Verdicts::fresh(&app, visibility_for(&app, Some(&caller))).await;
    // Clients retry this error.
    verdicts.require_survey()?;
    Ok(Json(compute(move || verdicts.overview(&query)).await??))
}
