//! `/teams/{name}`: a team with its packages and members. Administrators change it here.

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{
    AccessCommand, Login, Rejection, SearchQuery, Team, TeamName, parse_size,
};
use cratekeeper_http::api::teams::remove_team;
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_http::response::owners::shown_name;
use cratekeeper_pages::{Member, RefusedForm, TeamPage};

use super::admin::administrators_form;
use super::form::{Form, lines, report_change, same_page, unknown_change};
use super::list_parts::{first_and_next, page_that_fits, skipped_rows};
use super::search::find;
use super::storage;
use super::visit::Visit;

/// The packages need most of the page.
const MEMBERS_PER_PAGE: usize = 12;

pub(crate) async fn show(visit: Visit, Path(name): Path<String>) -> Response {
    visit.answer(page(&visit, &name, RefusedForm::default()).await)
}

async fn page(visit: &Visit, address: &str, refused: RefusedForm) -> Result<String, ApiError> {
    let access = visit.app.cluster.access();
    let known = team_in(address).ok().and_then(|name| access.teams.get_key_value(&name));
    let missing = || ApiError::missing(format!("there is no team `{address}` in this registry"));
    let (name, team) = known.ok_or_else(missing)?;
    let query = SearchQuery::parse(&format!("owner:team:{name}"));
    let packages = find(visit, query, &format!("/teams/{name}?page=")).await?;
    let storage = storage::of_team(visit, name).await?;
    let inviting = match visit.signed_in() {
        Some(visitor) => Some(visit.pages.administrators.inviting(visit, visitor).await),
        None => None,
    };
    // The parameter `page` is that of the packages.
    let total = team.members.len();
    let skip = skipped_rows(&visit.uri).min(total.saturating_sub(1));
    let members = members(visit, team, skip)?;
    let removed = Login::parse(visit.done()).ok();
    let removed_member = removed.filter(|login| !team.members.contains_key(login));
    Ok(page_that_fits(members.len(), |count| {
        let page = TeamPage {
            removed_member: removed_member.clone(),
            name,
            team,
            members: &members[..count],
            neighbors: first_and_next(&format!("/teams/{name}?"), skip..skip + count, total),
            packages: &packages,
            storage: &storage,
            inviting: inviting.as_ref(),
            refused: &refused,
        };
        page.render(&visit.frame())
    }))
}

fn members(visit: &Visit, team: &Team, skip: usize) -> Result<Vec<Member>, ApiError> {
    let logins = team.members.keys().skip(skip).take(MEMBERS_PER_PAGE);
    let mut members = Vec::with_capacity(logins.len());
    for login in logins {
        let account = visit.app.cluster.read().account(login)?;
        members.push(Member {
            login: login.clone(),
            name: account.and_then(|account| shown_name(&visit.app, &account)),
        });
    }
    Ok(members)
}

pub(crate) async fn change(visit: Visit, Path(name): Path<String>, body: Body) -> Response {
    let form = administrators_form(&visit, body).await;
    let change = |form| change_team(&visit, &name, form);
    let page = |refused| page(&visit, &name, refused);
    visit.answer_form(form, change, page).await
}

/// Returns the team in the address of a page. People type capital letters, too.
fn team_in(address: &str) -> Result<TeamName, Rejection> {
    TeamName::parse(&address.to_lowercase())
}

async fn change_team(visit: &Visit, name: &str, form: Form) -> Result<Response, ApiError> {
    let team = team_in(name)?;
    let command = match form.text("change") {
        "add-member" => AccessCommand::AddMember { team, login: form.login("login")? },
        "remove-member" => AccessCommand::RemoveMember { team, login: form.login("login")? },
        "groups" => AccessCommand::SetTeam {
            team,
            groups: lines(form.text("groups")).map(str::to_owned).collect(),
        },
        "quota" if form.text("unlimited").is_empty() => {
            AccessCommand::SetQuota { team, bytes: Some(parse_size(form.text("size"))?) }
        }
        "quota" => AccessCommand::SetQuota { team, bytes: None },
        "remove" => {
            remove_team(&visit.app, visit.caller()?, team).await?;
            return see_other("/teams");
        }
        _ => return Err(unknown_change()),
    };
    visit.caller()?.execute(command).await?;
    match form.text("change") {
        "remove-member" => report_change(visit, form.text("login")),
        _ => same_page(visit),
    }
}
