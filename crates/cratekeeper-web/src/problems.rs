//! The page Problems, at `/vulnerabilities`, `/me/problems` and `/admin/problems`.

mod gaps;
mod malware;

use axum::response::Response;
use cratekeeper_api::audit_overview::{AuditOverview, PackageOverview};
use cratekeeper_domain::{Account, Owner, PackageId, Severity, TeamName};
use cratekeeper_http::api::usage::{format_named, team_named};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{ProblemFilter, ProblemRow, ProblemsPage};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::sboms::{OverviewQuery, Verdicts};
pub(crate) use malware::KnownMalware;

use super::admin::administrator;
use super::audit::in_parts;
use super::list_parts::part_at;
use super::search::served;
use super::storage;
use super::visit::Visit;

/// Number of downloaded packages with malware on a page.
const MALWARE_MAX: usize = 6;
/// Number of teams in the filter. The page of each team links to its problems, too.
const TEAMS_MAX: usize = 100;
const MALWARE_UNKNOWN: &str = "Some records were not read in time, so downloaded malware may be missing. Load this page again in a minute.";

pub(super) async fn show(visit: Visit) -> Response {
    visit.answer(Box::pin(page(&visit)).await)
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    if visit.uri.path().starts_with("/admin/") {
        administrator(visit)?;
    } else {
        visit.caller()?.may_read()?;
    }
    let (app, caller) = (&visit.app, visit.caller()?);
    let filter = filter(visit)?;
    let address = filter.address();

    let (listed, (mut cases, is_complete)) =
        tokio::join!(packages(visit, &filter), visit.pages.malware.seen_by(app, caller, true));
    let (mut overview, rows) = listed?;
    overview.gaps.extend((!is_complete).then(|| MALWARE_UNKNOWN.to_owned()));
    // Downloads belong to no team, and malware has every severity.
    let has_cases =
        matches!((&*filter.team, filter.kind), ("" | ProblemFilter::OWN, "" | "malware"));
    cases.retain(|case| has_cases && filter.format.is_none_or(|it| it == case.format));
    let number = visit.parameter("cases").unwrap_or_default();
    let malware = part_at(cases, &format!("{address}cases="), &number, MALWARE_MAX);

    let (gaps, storage) = if administrator(visit).is_ok() && filter == ProblemFilter::default() {
        (gaps::find(visit).await?, storage::problems::find(visit).await?)
    } else {
        Default::default()
    };

    let access = app.cluster.access();
    let mut teams: Vec<&str> = access.teams.keys().map(TeamName::as_str).collect();
    teams.sort_by_key(|team| *team != filter.team);
    teams.truncate(TEAMS_MAX);

    Ok(in_parts(visit, &rows, &address, |rows, neighbors| {
        let page = ProblemsPage {
            filter: &filter,
            teams: &teams,
            formats: &served(app),
            overview: &overview,
            rows,
            neighbors,
            malware: &malware,
            gaps: &gaps,
            storage: &storage,
        };
        page.render(&visit.frame())
    }))
}

fn filter(visit: &Visit) -> Result<ProblemFilter, ApiError> {
    let asked = |key| visit.parameter(key).filter(|value| !value.is_empty());
    let team = match asked("team") {
        Some(name) if name != ProblemFilter::OWN => team_named(&visit.app, name)?,
        None if !visit.uri.path().starts_with("/me/") => String::new(),
        _ => ProblemFilter::OWN.to_owned(),
    };
    let mut kinds = ProblemFilter::KINDS.into_iter().map(|(kind, _)| kind);
    Ok(ProblemFilter {
        team,
        severity: asked("severity").as_deref().map(Severity::parse).transpose()?,
        format: asked("format").as_deref().map(format_named).transpose()?,
        kind: asked("kind").and_then(|kind| kinds.find(|it| *it == kind)).unwrap_or_default(),
    })
}

async fn packages(
    visit: &Visit,
    filter: &ProblemFilter,
) -> Result<(AuditOverview, Vec<ProblemRow>), ApiError> {
    let query = OverviewQuery {
        owners: match filter.team.as_str() {
            "" => Vec::new(),
            ProblemFilter::OWN => with_teams(&visit.app, &visit.caller()?.account),
            team => vec![Owner::Team(TeamName::parse(team)?)],
        },
        format: filter.format,
        severity: filter.severity,
        kind: (!filter.kind.is_empty()).then(|| filter.kind.to_owned()),
        all: false,
    };
    let (kind, sees_people) = (filter.kind, administrator(visit).is_ok());
    let verdicts = Verdicts::fresh(&visit.app, visit.visibility()).await;

    visit
        .read(move |app, _| {
            let row = |package: &PackageOverview| {
                let id = PackageId::parse(&package.package)?;
                let mut owners = Vec::from_iter(app.cluster.read().owners(&id)?);
                owners.retain(|owner| sees_people || matches!(owner, Owner::Team(_)));
                let mut problems = verdicts.problems(&id)?;
                problems.sort_by_key(|problem| problem.fault.kind() != kind);
                Ok(ProblemRow { id, package: package.clone(), owners, problems })
            };
            let overview = verdicts.overview(&query)?;
            let rows = overview.packages.iter().map(row).collect::<Result<_, ApiError>>()?;
            Ok((overview, rows))
        })
        .await
}

/// Returns an account and its teams.
pub(super) fn with_teams(app: &App, account: &Account) -> Vec<Owner> {
    let mut owners = vec![Owner::Account(account.login.clone())];
    owners.extend(app.cluster.access().teams_of(account).cloned().map(Owner::Team));
    owners
}
