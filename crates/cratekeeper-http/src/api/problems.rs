//! `/api/v1/problems`: all own crates with a known problem.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{self as api, FaultyCrateList};
use cratekeeper_domain::{
    AdvisoryVersion, CRATES_IO, CrateName, Fault, Format, Problem, Timestamp, Visibility,
};
use cratekeeper_mirror::Coverage;
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms::Verdicts;
use http::Uri;

use crate::error::ApiError;
use crate::request::extractors::Admin;
use crate::request::query::{ListQuery, limit, parameter};

const SURVEY_TIMEOUT: Duration = Duration::from_secs(20);

/// List crates with known problems.
///
/// Finds vulnerable, yanked and removed dependencies, and licenses that the policy does not allow. Only considers the newest version of each crate,
/// and what its users need directly. Sends no request to other registries. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/problems", operation_id = "list_problems", tag = "crates",
    params(
        ListQuery,
        ("after" = Option<String>, Query, description = "Start after this crate."),
        ("kind" = Option<String>, Query, description = "Only list problems of this kind: `vulnerable`, `withdrawn`, `license` or `refused`."),
    ),
    responses(
        (status = 200, description = "One page of crates, sorted by name.", body = FaultyCrateList),
        (status = 400, description = "`limit`, `after` or `kind` is malformed."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    _admin: Admin,
    uri: Uri,
) -> Result<Json<FaultyCrateList>, ApiError> {
    let limit = limit(uri.query())?;
    let wanted = |key| parameter(uri.query(), key).filter(|text| !text.is_empty());
    let after_name = wanted("after").map(|after| CrateName::parse(&after));
    let after = after_name.transpose()?.map(|after| after.canonical());
    let kind = wanted("kind");
    if let Some(other) = kind.as_deref().filter(|kind| !Fault::KINDS.contains(kind)) {
        let kinds = Fault::KINDS.join(", ");
        let sentence = format!("invalid `kind` parameter `{other}`: expected one of {kinds}");
        return Err(ApiError::invalid(sentence));
    }

    let coverage = app.mirrors.osv.coverage(Format::Crate.into(), None, app.cluster.time_ms());
    let is_current = app.mirrors.of(CRATES_IO).is_some() && coverage == Coverage::Current;
    let policy = app.cluster.read().policy()?;
    // The revision is the time of the last change.
    let advisories_ms = policy
        .advisories_changed_ms
        .max(Some(policy.advisories.osv_revision()))
        .filter(|_| is_current);

    // Without reading limits, everyone sees all crates.
    let everything = Visibility::new(Arc::default(), None);
    let (verdicts, true) = Verdicts::within(&app, everything, Some(SURVEY_TIMEOUT)).await else {
        return Err(ApiError::unavailable("this node has not examined all crates yet; try again"));
    };
    let remaining = verdicts.crate_problems().filter(|(name, ..)| after < Some(name.canonical()));
    let mut faulty = remaining.filter_map(|(name, version, mut problems)| {
        problems.retain(|problem| kind.as_ref().is_none_or(|it| it == problem.fault.kind()));
        (!problems.is_empty()).then(|| api::FaultyCrate {
            name: name.to_string(),
            version: version.to_owned(),
            problems: problems.into_iter().map(problem_to_api).collect(),
        })
    });
    let crates = Vec::from_iter(faulty.by_ref().take(limit));
    Ok(Json(FaultyCrateList {
        next: faulty.next().and(crates.last()).map(|krate| krate.name.clone()),
        crates,
        advisories_changed_at: advisories_ms.map(Timestamp),
    }))
}

fn problem_to_api(problem: &Problem) -> api::Problem {
    let (mut advisories, mut license, mut rule) = (Vec::new(), None, None);
    match &problem.fault {
        Fault::Vulnerable(ids) | Fault::Malware(ids) => advisories.clone_from(ids),
        Fault::Withdrawn => {}
        Fault::License { license: refused, rule: by } => {
            (license, rule) = (Some(refused.clone()), Some(by.clone()))
        }
        Fault::Refused { rule: by } => rule = Some(by.clone()),
    }
    let dependency = problem.dependency.as_ref();
    let fix_bound = problem.fixed_in.clone().filter(|it| it.starts_with('>'));
    let next = fix_bound.as_ref().and_then(|it| AdvisoryVersion::parse_fix(Format::Crate, it));
    api::Problem {
        kind: problem.fault.kind().to_owned(),
        dependency: dependency.map(|needed| api::FaultyDependency {
            name: needed.name.clone(),
            requirement: needed.requirement.clone(),
            registry: needed.registry.clone(),
        }),
        advisories,
        license,
        rule,
        fixed_in: next.map(|it| it.fix_version()).or_else(|| problem.fixed_in.clone()),
        fix_bound,
    }
}
