//! `POST /api/v1/policy/denials`: adds and ends denials without sending the whole policy.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::mirrored::{MirroredSelector, denied_target};
use cratekeeper_api::policy_file::{parse_rule, rule_to_api};
use cratekeeper_api::{self as api, ChangedDenials, DenialChange};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::DENIALS_PER_COMMAND_MAX;
use cratekeeper_domain::{
    Event, Format, Pattern, PolicyCommand, PolicyEvent, Rule, Visibility, shown, validate_policy,
};
use cratekeeper_services::app::{App, UNLIMITED};
use cratekeeper_services::listings::cached_packages;

use crate::api::policy::check_added;
use crate::api::policy_body::complete;
use crate::error::ApiError;
use crate::limits::DENIALS_BODY_BYTES_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::visibility_for;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::PolicyEditor;

/// What a request changes.
#[derive(Default)]
struct Plan {
    set: Vec<Rule>,
    /// Names of the denials that the versions had so far.
    removed: Vec<String>,
    without_denial: Vec<String>,
    total_before: usize,
}

/// Add or end denials.
///
/// Changes all of them or none, and ends the exceptions from them. Can be repeated. After the response, every node applies the change. Needs the
/// scope `policy`.
#[utoipa::path(
    post, path = "/api/v1/policy/denials", operation_id = "change_denials", tag = "mirrors",
    request_body = DenialChange,
    responses(
        (status = 200, description = "The change is in force, unless this was a dry run. It may have been before.", body = ChangedDenials),
        (status = 400, description = "A version is invalid or private, there are too many, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `policy`."),
        (status = 413, description = "The body is larger than 512 KiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn change(
    State(app): State<Arc<App>>,
    // An undo must find the denials that another node has just added.
    ConfirmedCaller(PolicyEditor(caller)): ConfirmedCaller<PolicyEditor>,
    body: IncomingBody,
) -> Result<Json<ChangedDenials>, ApiError> {
    let change: DenialChange = parse_json(&body.read_up_to(DENIALS_BODY_BYTES_MAX).await?)?;
    validate(&change)?;

    let (visibility, dry_run) = (visibility_for(&app, Some(&caller)), change.dry_run);
    let visible = visibility.clone();
    let Plan { set, removed, without_denial, total_before } =
        app.read(&UNLIMITED, move |app| plan(app, &visible, change)).await?;
    let mut answer = ChangedDenials {
        denials: set.iter().map(rule_to_api).collect(),
        without_denial,
        total_before,
        ..ChangedDenials::default()
    };
    if dry_run {
        return Ok(Json(answer));
    }

    let command = PolicyCommand::ChangeDenials { set, removed: removed.clone() };
    for event in caller.execute(command).await?.events {
        if let Event::Policy(PolicyEvent::RuleRemoved { name }) = event
            && !removed.contains(&name)
        {
            answer.ended_exceptions.push(name);
        }
    }
    answer.unmatched = unmatched(app, visibility, answer.denials.clone()).await;
    Ok(Json(answer))
}

async fn unmatched(
    app: Arc<App>,
    visibility: Visibility,
    denials: Vec<api::Rule>,
) -> Option<Vec<String>> {
    if denials.is_empty() || !cached_packages::update_names(&app).await {
        return None;
    }

    let checking = spawn_blocking(move || {
        let is_cached = app.listings.cached_packages.index().matcher(&visibility);
        Vec::from_iter(denials.into_iter().filter_map(|rule| {
            let (target, denied) = (denied_target(&rule.name)?, rule.deny?);
            let pattern = Pattern::parse(&denied.package.or(denied.krate)?).ok()?;
            (!is_cached(&denied.upstream?, &pattern)).then(|| target.to_owned())
        }))
    });
    checking.await.ok()
}

fn validate(change: &DenialChange) -> Result<(), ApiError> {
    if change.versions.len() > DENIALS_PER_COMMAND_MAX {
        return Err(ApiError::invalid(format!(
            "too many versions: {}, maximum {DENIALS_PER_COMMAND_MAX}; send several requests",
            change.versions.len(),
        )));
    }
    if !change.undo && change.reason.is_none() {
        return Err(ApiError::invalid("a denial needs a `reason`"));
    }
    Ok(())
}

fn plan(app: &App, visibility: &Visibility, change: DenialChange) -> Result<Plan, ApiError> {
    let (policy, mut plan) = (app.cluster.read().policy()?, Plan::default());
    plan.total_before = policy.denials.count();
    for text in change.versions {
        let mirrored = selector(app, &text)
            .map_err(|cause| ApiError::invalid(format!("invalid `{}`: {cause}", shown(&text))))?;
        let parsed = denial(app, &mirrored, change.reason.as_deref());
        // Its name is enough to end a denial, also if its upstream is gone.
        let mut same = policy.same_denials(&mirrored.denial_name(), parsed.as_ref().ok());
        if change.undo && change.reason.is_some() {
            same.retain(|it| it.reason == change.reason);
        }
        if same.is_empty() {
            plan.without_denial.push(text);
        }

        let permanent = same.iter().find(|it| !it.watch && it.until_ms.is_none());
        if let Some(existing) = permanent.filter(|_| change.keeps_existing && !change.undo) {
            // This only ends the exceptions from it.
            plan.set.push(Rule::clone(existing));
            continue;
        }
        plan.removed.extend(same.iter().map(|it| it.name.clone()));
        if !change.undo {
            let rule = parsed?;
            if policy.rule(&rule.name).is_none() {
                check_added(app, visibility, &rule)?;
            }
            validate_policy("", &[], std::slice::from_ref(&rule))?;
            plan.set.push(rule);
        }
    }
    Ok(plan)
}

fn selector(app: &App, text: &str) -> Result<MirroredSelector, String> {
    let mirrored: MirroredSelector = text.parse()?;
    let format = format_of(app, &mirrored);
    mirrored.for_format(format)
}

fn format_of(app: &App, mirrored: &MirroredSelector) -> Option<Format> {
    app.mirrors.public_named(mirrored.upstream()).map(|it| it.upstream.format())
}

fn denial(app: &App, mirrored: &MirroredSelector, reason: Option<&str>) -> Result<Rule, ApiError> {
    let mut rule = mirrored.denial(format_of(app, mirrored), reason)?;
    complete(app, &mut rule);
    Ok(parse_rule(&rule)?)
}
