//! `/teams`: lists the teams, those of the visitor first.

use axum::response::Response;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{RefusedForm, TeamsPage};

use super::list_parts::part_at;
use super::visit::Visit;

/// The row of a team with a long name has 450 bytes.
const TEAMS_PER_PAGE: usize = 30;

pub(crate) async fn list(visit: Visit) -> Response {
    visit.answer(page(&visit, RefusedForm::default()).await)
}

/// As in the API, every account may list the teams.
pub(super) async fn page(visit: &Visit, refused: RefusedForm) -> Result<String, ApiError> {
    let visitor = visit.caller()?;
    let inviting = visit.pages.administrators.inviting(visit, visitor).await;
    let mut all: Vec<_> = inviting.access.teams.iter().collect();
    all.sort_by_cached_key(|(_, team)| !team.has(&visitor.account));
    let number = visit.parameter("page").unwrap_or_default();
    let (teams, neighbors) =
        part_at(all, &format!("{}?page=", visit.uri.path()), &number, TEAMS_PER_PAGE);
    let (own, others) =
        teams.split_at(teams.partition_point(|(_, team)| team.has(&visitor.account)));
    let page = TeamsPage { own, others, neighbors, inviting: &inviting, refused: &refused };
    Ok(page.render(&visit.frame()))
}
