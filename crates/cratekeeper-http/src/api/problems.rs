//! `/api/v1/problems`: all own crates with a known problem.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{self as api, FaultyCrateList};
use cratekeeper_base::timestamp::rfc3339;
use cratekeeper_domain::{CRATES_IO, CanonicalName, CrateName, Fault, Format, Problem, Visibility};
use cratekeeper_mirror::Coverage;
use cratekeeper_services::app::App;
use cratekeeper_services::problems::Examiner;
use http::Uri;

use crate::cargo::crates::max_version;
use crate::error::ApiError;
use crate::request::extractors::Admin;
use crate::request::query::{ListQuery, limit, parameter};
use crate::request::read_blocking::read_blocking;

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
    let policy = app.cluster.policy()?;
    // The revision is the time of the last change.
    let advisories_ms = policy
        .advisories_changed_ms
        .max(Some(policy.advisories.osv_revision()))
        .filter(|_| is_current);

    let mut crates = read_blocking(move || faulty(&app, after, kind.as_deref(), limit + 1)).await?;
    let has_more = crates.len() > limit;
    crates.truncate(limit);
    Ok(Json(FaultyCrateList {
        next: crates.last().filter(|_| has_more).map(|krate| krate.name.clone()),
        crates,
        advisories_changed_at: advisories_ms.map(rfc3339),
    }))
}

/// Examines crates in order, until so many have a problem. This can take some seconds.
fn faulty(
    app: &App,
    after: Option<CanonicalName>,
    kind: Option<&str>,
    wanted: usize,
) -> Result<Vec<api::FaultyCrate>, ApiError> {
    // Without reading limits, everyone sees all crates.
    let everything = Visibility::new(Arc::default(), None);
    let (mut examiner, mut found) = (Examiner::new(app)?, Vec::new());
    let names = app.cluster.crates(after.as_ref(), usize::MAX, &everything)?;
    for name in names.iter().map(CrateName::canonical) {
        let versions = app.cluster.versions(&name)?;
        let Some(newest) = max_version(&versions) else { continue };
        let Some((_, facts)) = app.cluster.version(&name, &newest.version)? else { continue };

        let mut problems = examiner.problems(&facts, &everything)?;
        problems.retain(|problem| kind.is_none_or(|kind| problem.fault.kind() == kind));
        found.extend((!problems.is_empty()).then(|| api::FaultyCrate {
            name: facts.name.to_string(),
            version: facts.version.to_string(),
            problems: problems.iter().map(problem_to_api).collect(),
        }));
        if found.len() == wanted {
            break;
        }
    }
    Ok(found)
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
        fixed_in: problem.fixed_in.clone(),
    }
}
