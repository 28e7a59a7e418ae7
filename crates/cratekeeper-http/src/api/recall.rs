//! `/api/v1/recall`: who has a bad version, and which releases contain it.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::{BlindSpot, Recall, RecallQuestion};
use cratekeeper_domain::{Role, Scope};
use cratekeeper_services::app::App;
use cratekeeper_services::recall::{self, Limits, RecallScope};
use http::header::CONTENT_TYPE;

use crate::error::ApiError;
use crate::limits::RECALL_BODY_BYTES_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::{Caller, visibility_for};
use crate::request::query::{number, parameter, parameters};

/// Find out who has a version, and which releases contain it.
///
/// The answer also names the releases about which this is not known, and what the records lack. With the scope `policy` or `admin`, it has all
/// releases that the caller can read. Others get those of their own packages, and no people.
#[utoipa::path(
    get, path = "/api/v1/recall", operation_id = "get_recall", tag = "mirrors",
    params(
        ("version" = Option<String>, Query, description = "Such as `npm/debug@4.4.2` or `image:shop/base@1.0`. An ID alone means all its versions, and an advisory such as `CVE-2026-1234` all that it affects. Can be repeated."),
        ("malware_since" = Option<String>, Query, description = "Adds the known malware that someone has, unless it was reported before this day and no one has used it since."),
        ("releases_max" = Option<u64>, Query, description = "Maximum number of items in `releases`. The default is 10,000, and any number is allowed."),
        ("unknown_max" = Option<u64>, Query, description = "The same for `unknown`. The default is 5,000."),
    ),
    responses(
        (status = 200, description = "What is known, and what is not.", body = Recall),
        (status = 400, description = "An ID is invalid, or names an unknown upstream."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    State(app): State<Arc<App>>,
    caller: Caller,
    RawQuery(query): RawQuery,
) -> Result<Response, ApiError> {
    // A version never contains a space, but a `+` that is not encoded arrives as one.
    let versions = parameters(query.as_deref(), "version").map(|it| it.trim().replace(' ', "+"));
    let question = RecallQuestion {
        versions: versions.collect(),
        malware_since: parameter(query.as_deref(), "malware_since"),
    };
    respond(&app, &question, asker(&app, &caller)?, query.as_deref()).await
}

/// Ask the same about up to 10,000 versions.
///
/// Changes nothing. The answer is that of `GET /api/v1/recall`.
#[utoipa::path(
    post, path = "/api/v1/recall/question", operation_id = "ask_recall", tag = "mirrors",
    params(
        ("releases_max" = Option<u64>, Query, description = "Maximum number of items in `releases`. The default is 10,000, and any number is allowed."),
        ("unknown_max" = Option<u64>, Query, description = "The same for `unknown`. The default is 5,000."),
    ),
    request_body = RecallQuestion,
    responses(
        (status = 200, description = "What is known, and what is not.", body = Recall),
        (status = 400, description = "An ID is invalid or names an unknown upstream, or there are too many."),
        (status = 413, description = "The body is larger than 2 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn question(
    State(app): State<Arc<App>>,
    caller: Caller,
    RawQuery(query): RawQuery,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let asker = asker(&app, &caller)?;
    let question = parse_json(&body.read_up_to(RECALL_BODY_BYTES_MAX).await?)?;
    respond(&app, &question, asker, query.as_deref()).await
}

async fn respond(
    app: &Arc<App>,
    question: &RecallQuestion,
    asker: RecallScope,
    query: Option<&str>,
) -> Result<Response, ApiError> {
    let limit = |key| number(query, key).map(|it| it.map(|max| max as usize));
    let limits = Limits {
        named: limit("releases_max")?.unwrap_or(Limits::DEFAULT.named),
        unknown: limit("unknown_max")?.unwrap_or(Limits::DEFAULT.unknown),
    };
    let pieces = Box::pin(recall::answer_as_json(app, question, asker, limits)).await?;
    let body = Body::from_stream(pieces);
    Ok(([(CONTENT_TYPE, "application/json")], body).into_response())
}

/// Answers with what the caller may see.
pub async fn ask(
    app: &Arc<App>,
    caller: &Caller,
    question: &RecallQuestion,
) -> Result<Recall, ApiError> {
    Ok(Box::pin(recall::answer(app, question, asker(app, caller)?)).await?)
}

/// Returns the publishers without any known download that the caller may see.
pub async fn blind_spots(app: &Arc<App>, caller: &Caller) -> Result<Vec<BlindSpot>, ApiError> {
    Ok(Box::pin(recall::blind_spots(app, asker(app, caller)?)).await?)
}

fn asker(app: &App, caller: &Caller) -> Result<RecallScope, ApiError> {
    caller.authenticate()?;
    let visibility = visibility_for(app, Some(caller));
    if caller.require(Scope::Policy, None).is_ok() {
        let is_above_limits =
            caller.account.role == Role::Admin && visibility.patterns().is_empty();
        return Ok(RecallScope::Policy {
            sees_everything: is_above_limits || !visibility.can_hide(),
            visibility,
        });
    }
    caller.may_read()?;
    Ok(RecallScope::Owner { visibility, account: Arc::clone(&caller.account) })
}
