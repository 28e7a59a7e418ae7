//! `POST /api/v1/policy/replay`: tests a policy against everything that clients have used so far.

mod first_downloads;
mod past;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{self as api, ReplayReport};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::policy_body::read_policy;
use crate::error::ApiError;
use crate::limits::LIST_ITEMS_MAX;
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::PolicyEditor;
use crate::request::query::parameter;
use crate::request::read_blocking::read_blocking;

/// Test a policy for mirrored crates and public packages.
///
/// Lists the versions in use that would be refused if you applied the policy now. With `since`, also shows which attacks new and changed rules
/// would have stopped, and which updates they would have delayed. That can take a minute. Changes nothing. Needs the scope `policy`.
#[utoipa::path(
    post, path = "/api/v1/policy/replay", operation_id = "replay_policy", tag = "mirrors",
    params(("since" = Option<String>, Query, description = "Beginning of the past to try the rules on: a day such as `2026-06-01`, a time, or an age such as `30d`.")),
    request_body = api::Policy,
    responses(
        (status = 200, description = "What would be refused.", body = ReplayReport),
        (status = 400, description = "A rule or `since` is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `policy`."),
        (status = 413, description = "The body is larger than 4 MiB, plus 1 KiB for each denial in force."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn replay(
    State(app): State<Arc<App>>,
    _editor: ConfirmedCaller<PolicyEditor>,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<ReplayReport>, ApiError> {
    let new = read_policy(&app, body, None).await?;
    let current = new.current;
    let proposed = current.proposed(new.private_names, new.rules, &new.removed_denials);
    proposed.check_size()?;
    let since = parameter(uri.query(), "since");
    let since_ms = since.map(|it| past::parse_since(&it, app.cluster.time_ms())).transpose()?;
    let replayed = read_blocking(&app, move |app| {
        let (proposed, now_ms) = (Arc::new(proposed), app.cluster.time_ms());
        let policies = [&current, &proposed];
        let mut replayed =
            app.public_uses().newly_refused(&[], policies, now_ms, LIST_ITEMS_MAX)?;
        if let Some(since_ms) = since_ms {
            replayed.past = Some(past::replay(app, policies, since_ms..now_ms)?);
        }
        Ok(replayed)
    });
    Ok(Json(replayed.await?))
}
