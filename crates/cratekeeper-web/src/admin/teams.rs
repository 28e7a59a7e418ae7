//! `/admin/teams`: the list of teams at its address for administrators, and the form that creates a team.

use axum::body::Body;
use axum::response::Response;
use cratekeeper_domain::{AccessCommand, Rejection, TeamName};
use cratekeeper_http::error::{ApiError, see_other};

use super::{administrator, administrators_form};
use crate::form::{Form, lines};
use crate::team_list;
use crate::visit::Visit;

pub(crate) async fn list(visit: Visit) -> Response {
    if let Err(error) = administrator(&visit) {
        return visit.answer(Err(error));
    }
    team_list::list(visit).await
}

pub(crate) async fn create(visit: Visit, body: Body) -> Response {
    let form = administrators_form(&visit, body).await;
    let create = |form| create_team(&visit, form);
    let page = |refused| team_list::page(&visit, refused);
    visit.answer_form(form, create, page).await
}

/// Creates a team and opens its page, where the administrator can add members.
async fn create_team(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let team = TeamName::parse(&form.text("name").trim().to_lowercase())?;
    if visit.app.cluster.access().teams.contains_key(&team) {
        // The command would replace its groups.
        let sentence = format!("there is already a team `{team}`; open its page to change it");
        return Err(Rejection::conflict(sentence).into());
    }
    let path = format!("/teams/{team}");
    let groups = lines(form.text("groups")).map(str::to_owned).collect();
    let command = AccessCommand::SetTeam { team, groups };
    visit.caller()?.execute(command).await?;
    see_other(&path)
}
