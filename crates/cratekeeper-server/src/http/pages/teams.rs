//! `/teams/{name}`: a team with its members and crates. Administrators change it here.

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{AccessCommand, Login, Rejection, SearchQuery, Team, TeamName};
use cratekeeper_pages::{CrateList, Matches, RefusedForm, TeamPage};
use http::{HeaderMap, Uri};

use super::admin::administrators_form;
use super::form::{Form, lines, report_change, same_page, unknown_change};
use super::list_parts::numbered_part_of;
use super::search::{count_formats, find};
use super::visit::Visit;
use crate::http::api::teams::remove_team;
use crate::http::error::{ApiError, see_other};

/// What the page of a team shows.
struct OpenTeam {
    name: TeamName,
    team: Team,
    crates: CrateList,
    matches: Matches,
}

pub(crate) async fn show(visit: Visit, Path(name): Path<String>, uri: Uri) -> Response {
    visit.answer(page(&visit, &name, &uri, RefusedForm::default()).await)
}

async fn page(
    visit: &Visit,
    name: &str,
    uri: &Uri,
    refused: RefusedForm,
) -> Result<String, ApiError> {
    let open = OpenTeam::load(visit, name, uri).await?;
    Ok(open.page(visit, uri, &refused))
}

impl OpenTeam {
    async fn load(visit: &Visit, name: &str, uri: &Uri) -> Result<OpenTeam, ApiError> {
        let access = visit.app.cluster.access();
        let known = team_in(name).ok();
        let known = known.and_then(|name| Some((access.teams.get(&name)?.clone(), name)));
        let missing = || ApiError::missing(format!("there is no team `{name}` in this registry"));
        let (team, name) = known.ok_or_else(missing)?;
        let query = SearchQuery::parse(&format!("owner:team:{name}"));
        let matches = count_formats(visit, query.clone()).await?;
        let crates = find(visit, query, uri, &format!("/teams/{name}?page=")).await?;
        Ok(OpenTeam {
            name,
            team,
            crates,
            matches,
        })
    }

    fn page(&self, visit: &Visit, uri: &Uri, refused: &RefusedForm) -> String {
        let members: Vec<&Login> = self.team.members.keys().collect();
        // The parameter `page` is that of the crates.
        let (members, neighbors) = numbered_part_of(members, uri, "members");
        let removed = Login::parse(visit.done()).ok();
        let page = TeamPage {
            removed_member: removed.filter(|login| !self.team.members.contains_key(login)),
            name: &self.name,
            team: &self.team,
            members: &members,
            neighbors,
            crates: &self.crates,
            matches: &self.matches,
            with_provider: visit.app.sign_in.is_some(),
            refused,
        };
        page.render(&visit.frame())
    }
}

pub(crate) async fn change(
    visit: Visit,
    Path(name): Path<String>,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let form = administrators_form(&visit, &headers, body).await;
    let change = |form| change_team(&visit, &name, &uri, form);
    let page = |refused| page(&visit, &name, &uri, refused);
    visit.answer_form(form, change, page).await
}

/// Returns the team in the address of a page. People type capital letters, too.
fn team_in(address: &str) -> Result<TeamName, Rejection> {
    TeamName::parse(&address.to_lowercase())
}

async fn change_team(
    visit: &Visit,
    name: &str,
    uri: &Uri,
    form: Form,
) -> Result<Response, ApiError> {
    let team = team_in(name)?;
    let command = match form.text("change") {
        "add-member" => AccessCommand::AddMember {
            team,
            login: form.login("login")?,
        },
        "remove-member" => AccessCommand::RemoveMember {
            team,
            login: form.login("login")?,
        },
        "groups" => AccessCommand::SetTeam {
            team,
            groups: lines(form.text("groups")).map(str::to_owned).collect(),
        },
        "remove" => {
            remove_team(&visit.app, visit.caller()?, team).await?;
            return see_other("/admin/teams");
        }
        _ => return Err(unknown_change()),
    };
    visit.caller()?.execute(command).await?;
    match form.text("change") {
        "remove-member" => report_change(uri, form.text("login")),
        _ => same_page(uri),
    }
}
