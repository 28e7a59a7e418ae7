//! `/api/v1/policy`: the rules for mirrored crates.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse;
use cratekeeper_api::policy_file::policy_to_api;
use cratekeeper_api::{Acknowledgment, Policy};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{Condition, Effect, PolicyCommand, Rule, Visibility};
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_services::app::App;
use http::header::{ETAG, IF_MATCH};
use http::{HeaderMap, Uri};

use crate::api::policy_body::read_policy;
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::visibility_for;
use crate::request::extractors::PolicyEditor;
use crate::request::lookup::catch_up;
use crate::request::lookup::public_packages::seems_public;
use crate::request::query::flag;
use crate::response::etag;

/// Get the policy for mirrored crates.
///
/// Needs the scope `policy`.
#[utoipa::path(
    get, path = "/api/v1/policy", operation_id = "get_policy", tag = "mirrors",
    params(("keeps_denials" = Option<bool>, Query, description = "If true, leave out the denials of single packages and versions. The answer then has `keeps_denials`.")),
    responses(
        (status = 200, description = "All rules, including exceptions and denials.", body = Policy,
            headers(("etag" = String, description = "Changes with the rules."))),
        (status = 403, description = "The token does not have the scope `policy`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    _editor: PolicyEditor,
    uri: Uri,
) -> Result<impl IntoResponse, ApiError> {
    let keeps_denials = flag(uri.query(), "keeps_denials");
    let policy = app.cluster.read().policy()?;
    let etag = format!("\"{}\"", policy.changed);
    let render = move || Json(policy_to_api(&policy, keeps_denials)).into_response();
    Ok(([(ETAG, etag)], spawn_blocking(render).await?))
}

/// Replace the policy for mirrored crates.
///
/// Removes all rules that are not in the body. Can add up to 1000 denials, and end as many. After the response, every node applies the new
/// rules. Needs the scope `policy`.
#[utoipa::path(
    put, path = "/api/v1/policy", operation_id = "replace_policy", tag = "mirrors",
    params(("if-match" = Option<String>, Header, description = "The `etag` of the policy that you have read. The call fails if the policy has changed since then.")),
    request_body = Policy,
    responses(
        (status = 200, description = "The policy is in force. It may have been before.", body = Acknowledgment),
        (status = 400, description = "A rule is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `policy`."),
        (status = 412, description = "The policy has changed since you read it."),
        (status = 413, description = "The body is larger than 4 MiB, plus 1 KiB for each denial in force."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn replace(
    State(app): State<Arc<App>>,
    PolicyEditor(caller): PolicyEditor,
    headers: HeaderMap,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let seen = seen(&headers)?;
    // Only the difference to the denials on this node is sent to the leader.
    catch_up(&app).await?;
    let new = read_policy(&app, body, seen).await?;
    let visibility = visibility_for(&app, Some(&caller));
    for rule in &new.rules {
        if rule.name.contains('/') && new.current.rule(&rule.name).is_none() {
            check_added(&app, &visibility, rule)?;
        }
    }

    let command = PolicyCommand::SetRules {
        contact: new.contact,
        private_names: new.private_names,
        rules: new.rules,
        seen,
        removed_denials: Some(new.removed_denials),
    };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Rejects a new exception or denial that can have no effect.
pub(super) fn check_added(app: &App, visibility: &Visibility, rule: &Rule) -> Result<(), ApiError> {
    if rule.effect == Effect::Deny {
        must_have_effect(app, visibility, rule)?;
    }
    match wrong_upstream(app, rule) {
        Some(message) => Err(ApiError::invalid(format!("nothing was changed: {message}"))),
        None => Ok(()),
    }
}

/// Rejects a denial that can stop no download, because its author would rely on it during an incident.
fn must_have_effect(app: &App, visibility: &Visibility, denial: &Rule) -> Result<(), ApiError> {
    for condition in &denial.conditions {
        if let Condition::Upstream(upstream) = condition
            && app.mirrors.get(upstream.as_str()).is_none()
            && app.mirrors.public_named(upstream.as_str()).is_none()
        {
            return Err(ApiError::invalid(format!(
                "nothing was denied: this registry has no upstream `{upstream}`. `cratekeeper upstream list` shows their names"
            )));
        }
        if let Condition::Package(pattern) = condition
            && let Some(package) = pattern.package()
            && !is_public(&app.cluster, &package)?
            && !seems_public(app, visibility, &package)?
        {
            return Err(ApiError::invalid(format!(
                "nothing was denied: `{pattern}` is a private name, and rules apply only to public packages. Leave it out. For your own versions, use `cratekeeper recall`"
            )));
        }
    }
    Ok(())
}

/// Returns an error message if the packages of a rule never come from its upstream.
fn wrong_upstream(app: &App, rule: &Rule) -> Option<String> {
    let (mut mirror, mut name) = (None, None);
    for condition in &rule.conditions {
        match condition {
            Condition::Upstream(upstream) => mirror = app.mirrors.public_named(upstream.as_str()),
            Condition::Package(pattern) => name = pattern.as_str().split_once(':').map(|it| it.1),
            _ => {}
        }
    }
    app.mirrors.wrong_upstream(mirror?, name?)
}

/// Returns the change that the client has seen last. `None` if it wants to replace the policy in any case.
fn seen(headers: &HeaderMap) -> Result<Option<u64>, ApiError> {
    let Some(value) = headers.get(IF_MATCH).filter(|value| *value != "*") else {
        return Ok(None);
    };
    let header = value.to_str().unwrap_or_default();
    let tag = header.trim_start_matches("W/").trim_matches('"');
    let seen = etag::as_sent(tag).parse().map_err(|_| {
        ApiError::invalid("invalid header `if-match`: expected the `etag` of the policy")
    });
    seen.map(Some)
}
