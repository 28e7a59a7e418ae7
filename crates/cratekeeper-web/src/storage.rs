//! `/storage`, and the card about it on the page of a team. The numbers come from the function of the API, which decides who sees what.

mod leaving;
pub(super) mod problems;
mod rules;

use axum::response::Response;
use cratekeeper_api::Usage;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{PackageId, TeamName};
use cratekeeper_http::api::usage::{format_named, team_named};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{LeavingPackages, QuotaUse, StoragePage, TeamStorage, storage_address};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::usage::{UsageQuestion, report, team_of};
use futures::future::{BoxFuture, try_join, try_join3};
pub(super) use rules::rules_for;

use super::list_parts::part_at;
use super::visit::Visit;

/// Number of packages that lose versions, on the page of a team.
const TEAM_LEAVING_MAX: usize = 3;

pub(super) async fn show(visit: Visit) -> Response {
    visit.answer(Box::pin(page(&visit)).await)
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    visit.caller()?.may_read()?;
    let wanted = |key| visit.parameter(key).filter(|text| !text.is_empty());
    let team = wanted("team").map(|it| team_named(&visit.app, it)).transpose()?;
    let format = wanted("format").map(|it| format_named(&it)).transpose()?;
    let asked = UsageQuestion {
        team: team.clone(),
        format,
        limit: StoragePage::PACKAGES_MAX,
        ..question(visit)
    };
    let (mut usage, mut leaving, retention) = try_join3(
        usage_for(visit, asked),
        leaving::find(visit, team.clone(), format),
        rules::overview(visit),
    )
    .await?;

    let address = storage_address(team.as_deref(), format);
    let joint = if address.contains('?') { '&' } else { '?' };
    let number = |key| wanted(key).unwrap_or_default();
    let quota = team.as_ref().and_then(|_| QuotaUse::of(usage.teams.first()?));
    let (teams, team_pages) = part_at(
        usage.teams,
        &format!("{address}{joint}page="),
        &number("page"),
        StoragePage::TEAMS_MAX,
    );
    usage.teams = teams;
    (leaving.packages, leaving.neighbors) = part_at(
        leaving.packages,
        &format!("{address}{joint}leaving="),
        &number("leaving"),
        StoragePage::LEAVING_MAX,
    );

    // Hidden packages can fill a quota, too.
    let whole = match team.as_deref().and_then(|it| TeamName::parse(it).ok()) {
        Some(name) => quota_of_team(visit, name).await?,
        None => None,
    };
    let page = StoragePage {
        quota: quota.map(|visible| whole.unwrap_or(visible)),
        team,
        format,
        usage,
        team_pages,
        leaving,
        retention,
    };
    Ok(page.render(&visit.frame()))
}

/// Returns the question about everything that the visitor can see, without a list of packages.
pub(super) fn question(visit: &Visit) -> UsageQuestion {
    UsageQuestion {
        visibility: visit.visibility(),
        is_administrator: visit.administers(),
        team: None,
        format: None,
        packages: None,
        limit: 0,
    }
}

async fn usage_for(visit: &Visit, asked: UsageQuestion) -> Result<Usage, ApiError> {
    Ok(report(&visit.app, asked).await?)
}

/// Returns what the page of a team shows. As in the API, only accounts get the sums.
pub(super) fn of_team<'a>(
    visit: &'a Visit,
    team: &'a TeamName,
) -> BoxFuture<'a, Result<TeamStorage, ApiError>> {
    Box::pin(async move {
        let sums = async {
            if visit.signed_in().is_none_or(|it| it.may_read().is_err()) {
                return Ok(Usage::default());
            }
            let asked = UsageQuestion { team: Some(team.to_string()), ..question(visit) };
            usage_for(visit, asked).await
        };
        let (usage, mut leaving): (Usage, LeavingPackages) =
            try_join(sums, leaving::find(visit, Some(team.to_string()), None)).await?;
        leaving.packages.truncate(TEAM_LEAVING_MAX);

        Ok(TeamStorage {
            total: usage.known.then_some(usage.total),
            notes: usage.notes,
            has_rules: has_rules(&visit.app),
            quota: quota_of_team(visit, team.clone()).await?,
            leaving,
        })
    })
}

fn has_rules(app: &App) -> bool {
    !app.cluster.storage().rules().rules.is_empty()
}

/// Returns the teams with a quota about which the visitor is warned. Their sums include hidden packages, so others do not see them.
fn watched_teams(visit: &Visit) -> Vec<TeamName> {
    let Some(visitor) = visit.signed_in() else {
        return Vec::new();
    };
    let (access, administers) = (visit.app.cluster.access(), visit.administers());
    let limited = access.teams.iter().filter(|(_, team)| team.quota_bytes.is_some());
    let watched = limited.filter(|(_, team)| administers || team.has(&visitor.account));
    watched.map(|(name, _)| name.clone()).collect()
}

async fn quota_of_team(visit: &Visit, team: TeamName) -> Result<Option<QuotaUse>, ApiError> {
    if !watched_teams(visit).contains(&team) {
        return Ok(None);
    }
    visit.read(move |app, _| Ok(quota_use(app, &team)?)).await
}

/// Returns the quota for which a package counts, if it concerns the visitor. Reads nothing unless one of the visitor's teams has a quota.
pub(super) async fn quota_of_package(
    visit: &Visit,
    id: &PackageId,
) -> Result<Option<QuotaUse>, ApiError> {
    if watched_teams(visit).is_empty() {
        return Ok(None);
    }
    match team_of(&visit.app.cluster, id)? {
        Some(team) => quota_of_team(visit, team).await,
        None => Ok(None),
    }
}

/// Can block for a moment.
fn quota_use(app: &App, team: &TeamName) -> Result<Option<QuotaUse>, ReadError> {
    let quota = app.cluster.access().teams.get(team).and_then(|it| it.quota_bytes);
    let used = app.storage.usage.team_bytes(&app.cluster, team)?;
    Ok(used.zip(quota).map(|(used_bytes, quota_bytes)| QuotaUse {
        team: team.to_string(),
        used_bytes,
        quota_bytes,
    }))
}
