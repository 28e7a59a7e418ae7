//! `/api/v1/teams`: accounts that own crates together. Administrators manage them.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{self as api, Acknowledgment, TeamGroups, TeamList, TeamQuota};
use cratekeeper_domain::words::listed;
use cratekeeper_domain::{AccessCommand, Login, Owner, Rejection, Team, TeamName, Timestamp};
use cratekeeper_services::app::App;

use crate::api::package::sole_owners::only_managed_by;
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::schema::{MemberPath, TeamPath};

/// Maximum number of crates that a message names.
const CRATES_NAMED_MAX: usize = 20;

fn to_api(name: &TeamName, team: &Team) -> api::Team {
    api::Team {
        name: name.to_string(),
        id: team.id,
        groups: team.groups.iter().cloned().collect(),
        members: team.members.keys().map(ToString::to_string).collect(),
        created_at: Timestamp(team.created_at_ms),
        quota_bytes: team.quota_bytes,
    }
}

/// List teams.
///
/// Any valid token can list them.
#[utoipa::path(
    get, path = "/api/v1/teams", operation_id = "list_teams", tag = "accounts",
    responses(
        (status = 200, description = "The teams.", body = TeamList),
        (status = 403, description = "The account is disabled."),
    ),
    security(("token" = [])),
)]
pub async fn list(State(app): State<Arc<App>>, caller: Caller) -> Result<Json<TeamList>, ApiError> {
    caller.authenticate()?;
    let access = app.cluster.access();
    let teams = access.teams.iter().map(|(name, team)| to_api(name, team));
    Ok(Json(TeamList { teams: teams.collect() }))
}

/// Create a team, or replace its groups.
///
/// Members that an administrator has added stay. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/teams/{team}", operation_id = "set_team", tag = "accounts",
    params(TeamPath), request_body = TeamGroups,
    responses(
        (status = 200, description = "The team has these groups. It may have had them before.", body = Acknowledgment),
        (status = 400, description = "The name or a group is invalid, there are 1000 teams, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "A removed team had this name, and crates may still name it."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn set(
    Admin(caller): Admin,
    Path(TeamPath { team }): Path<TeamPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let wanted: TeamGroups = body.json().await?;
    let command = AccessCommand::SetTeam { team: TeamName::parse(&team)?, groups: wanted.groups };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Set or remove the quota of a team.
///
/// Once the team's packages use that much space, new uploads fail. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/teams/{team}/quota", operation_id = "set_team_quota", tag = "accounts",
    params(TeamPath), request_body = TeamQuota,
    responses(
        (status = 200, description = "The team has this quota. It may have had it before.", body = Acknowledgment),
        (status = 400, description = "The name is invalid, the quota is 0, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such team."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn set_quota(
    Admin(caller): Admin,
    Path(TeamPath { team }): Path<TeamPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let TeamQuota { bytes } = body.json().await?;
    let command = AccessCommand::SetQuota { team: TeamName::parse(&team)?, bytes };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Remove a team.
///
/// Its members lose the rights that they had through it. The name can never be used again. Crates must have another owner who can act. Needs the
/// scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/teams/{team}", operation_id = "remove_team", tag = "accounts",
    params(TeamPath),
    responses(
        (status = 200, description = "The team is removed. It may have been removed before.", body = Acknowledgment),
        (status = 400, description = "Invalid name."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such team."),
        (status = 409, description = "Crates would be left without an owner. The message names them."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(TeamPath { team }): Path<TeamPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    remove_team(&app, &caller, TeamName::parse(&team)?).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Removes a team unless crates would be left without an owner. The caller is an administrator.
pub async fn remove_team(app: &Arc<App>, caller: &Caller, team: TeamName) -> Result<(), ApiError> {
    // Repeating the removal succeeds, even if an older release has left crates to the team.
    let crates = if app.cluster.access().teams.contains_key(&team) {
        only_managed_by(app, caller, Owner::Team(team.clone())).await?
    } else {
        Vec::new()
    };
    if !crates.is_empty() {
        let sentence = format!(
            "cannot delete the team `{team}`, because no other owner could manage {}; add another owner first, with `cratekeeper owner add PACKAGE LOGIN`",
            first_of(&crates),
        );
        return Err(Rejection::conflict(sentence).into());
    }
    caller.execute(AccessCommand::RemoveTeam { team }).await?;
    Ok(())
}

/// Names the first crates of a list.
fn first_of(crates: &[String]) -> String {
    let named = listed(crates.iter().take(CRATES_NAMED_MAX));
    match crates.len().saturating_sub(CRATES_NAMED_MAX) {
        0 => named,
        more => format!("{named} and {more} more crates"),
    }
}

/// Add an account to a team.
///
/// Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/teams/{team}/members/{login}", operation_id = "add_team_member", tag = "accounts",
    params(MemberPath),
    responses(
        (status = 200, description = "The account is a member. It may have been one before.", body = Acknowledgment),
        (status = 400, description = "The name or login is invalid, the account is disabled, or the team has 1000 members."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such team or account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn add_member(
    Admin(caller): Admin,
    Path(MemberPath { team, login }): Path<MemberPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let command =
        AccessCommand::AddMember { team: TeamName::parse(&team)?, login: Login::parse(&login)? };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Remove an account from a team.
///
/// Members of the team's groups can only leave at the sign-in provider. Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/teams/{team}/members/{login}", operation_id = "remove_team_member", tag = "accounts",
    params(MemberPath),
    responses(
        (status = 200, description = "The account is no longer a member.", body = Acknowledgment),
        (status = 400, description = "The name or login is invalid, or no administrator has added the account."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such team."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove_member(
    Admin(caller): Admin,
    Path(MemberPath { team, login }): Path<MemberPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let command =
        AccessCommand::RemoveMember { team: TeamName::parse(&team)?, login: Login::parse(&login)? };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}
