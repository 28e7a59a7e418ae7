//! `/api/v1/usage`: who uses the space in the store.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{NO_TEAM, Usage};
use cratekeeper_domain::{Format, Pattern, Rejection, Scope, TeamName, shown};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::usage::{UsageQuestion, report};
use http::Uri;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::query::{ListQuery, limit, parameter};

/// Show who uses the space.
///
/// By team, format, mirror and package, with the growth of the last year. Only counts what the caller may read. A package counts for the team of
/// its namespace, or else for the first owning team that a member or an administrator has added. Always needs a token.
#[utoipa::path(
    get, path = "/api/v1/usage", operation_id = "get_usage", tag = "packages",
    params(
        ListQuery,
        ("team" = Option<String>, Query, description = "Only the packages that count for this team. `no team` selects those without one."),
        ("format" = Option<String>, Query, description = "Only the packages and mirrors of this format, such as `crate`, `image` or `npm`."),
        ("packages" = Option<String>, Query, description = "Only this package, or those that match this pattern, such as `image:shop/*`."),
    ),
    responses(
        (status = 200, description = "The sums, and the largest packages.", body = Usage),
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
) -> Result<Json<Usage>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;

    let wanted = |key| parameter(uri.query(), key).filter(|text| !text.is_empty());
    let question = UsageQuestion {
        visibility: visibility_for(&app, Some(&caller)),
        is_administrator: caller.require(Scope::Admin, None).is_ok(),
        team: wanted("team").map(|it| team_named(&app, it)).transpose()?,
        format: wanted("format").map(|it| format_named(&it)).transpose()?,
        packages: wanted("packages").map(|it| Pattern::parse(&it)).transpose()?,
        limit: limit(uri.query())?,
    };
    Ok(Json(report(&app, question).await?))
}

/// Returns the name of an existing team, or [`NO_TEAM`].
pub fn team_named(app: &App, name: String) -> Result<String, ApiError> {
    if name == NO_TEAM {
        return Ok(name);
    }

    let team = TeamName::parse(name.strip_prefix("team:").unwrap_or(&name))?;
    if app.cluster.access().teams.contains_key(&team) {
        Ok(team.to_string())
    } else {
        Err(ApiError::missing(format!(
            "there is no team `{team}`; `cratekeeper team list` shows all"
        )))
    }
}

pub fn format_named(word: &str) -> Result<Format, Rejection> {
    Format::ALL.into_iter().find(|it| it.word() == word).ok_or_else(|| {
        let (word, words) = (shown(word), Format::ALL.map(Format::word).join(", "));
        let sentence = format!("invalid format `{word}`: expected one of {words}");
        Rejection::invalid(sentence)
    })
}
