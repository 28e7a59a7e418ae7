//! `/api/v1/policy`: the rules for mirrored crates.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::IntoResponse;
use cratekeeper_api::{Done, Policy};
use cratekeeper_domain::{Condition, Effect, PolicyCommand, Rule, Visibility};
use http::HeaderMap;
use http::header::{ETAG, IF_MATCH};

use crate::app::App;
use crate::http::api::policy_body::read_policy;
use crate::http::error::ApiError;
use crate::http::request::extractors::PolicyEditor;
use crate::http::request::lookup::public_packages::seems_public;
use crate::http::response::etag;
use crate::mirror::public::owner::is_public;
use crate::policy_file::{parse_private_names, parse_rules, policy_to_api};

/// Get the policy for mirrored crates.
///
/// Needs the scope `policy`.
#[utoipa::path(
    get, path = "/api/v1/policy", operation_id = "get_policy", tag = "mirrors",
    responses(
        (status = 200, description = "All rules, including exceptions.", body = Policy,
            headers(("etag" = String, description = "Changes with the rules."))),
        (status = 403, description = "The token does not have the scope `policy`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    _editor: PolicyEditor,
) -> Result<impl IntoResponse, ApiError> {
    let policy = app.cluster.policy()?;
    let etag = format!("\"{}\"", policy.changed);
    Ok(([(ETAG, etag)], Json(policy_to_api(&policy))))
}

/// Replace the policy for mirrored crates.
///
/// Removes all rules that are not in the body. After the response, every node applies the new ones. Needs the scope `policy`.
#[utoipa::path(
    put, path = "/api/v1/policy", operation_id = "replace_policy", tag = "mirrors",
    params(("if-match" = Option<String>, Header, description = "The `etag` of the policy that you have read. The call fails if the policy has changed since then.")),
    request_body = Policy,
    responses(
        (status = 200, description = "The policy is in force. It may have been before.", body = Done),
        (status = 400, description = "A rule is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `policy`."),
        (status = 408, description = "The client stopped sending the body."),
        (status = 412, description = "The policy has changed since you read it."),
        (status = 413, description = "The body is larger than 4 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn replace(
    State(app): State<Arc<App>>,
    PolicyEditor(caller): PolicyEditor,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Done>, ApiError> {
    let policy = read_policy(&app, &headers, body).await?;
    let (rules, current) = (parse_rules(&policy)?, app.cluster.policy()?);
    let visibility = app.visibility(Some(&caller));
    for rule in &rules {
        if rule.name.contains('/') && !current.rules.contains_key(&rule.name) {
            if rule.effect == Effect::Deny {
                must_have_effect(&app, &visibility, rule)?;
            }
            if let Some(message) = wrong_upstream(&app, rule) {
                return Err(ApiError::invalid(format!("nothing was changed: {message}")));
            }
        }
    }
    let command = PolicyCommand::SetRules {
        rules,
        private_names: parse_private_names(&policy)?,
        contact: policy.contact,
        seen: seen(&headers)?,
    };
    caller.execute(command).await?;
    Ok(Json(Done::DONE))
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
