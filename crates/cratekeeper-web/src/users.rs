//! `/users/{login}`: an account and its packages.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{Login, Scope, SearchQuery};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::UserPage;

use super::search::find;
use super::visit::Visit;

pub(crate) async fn user(visit: Visit, Path(login): Path<String>) -> Response {
    visit.answer(page(&visit, &login).await)
}

async fn page(visit: &Visit, login: &str) -> Result<String, ApiError> {
    let login = Login::parse(&login.to_lowercase())
        .map_err(|_| ApiError::missing(format!("there is no account `{login}`")))?;
    let query = SearchQuery::parse(&format!("owner:{login}"));
    let packages = find(visit, query, &format!("/users/{login}?page=")).await?;
    // Everyone may see the names of owners and of members of teams. Only administrators may see other accounts.
    let visitor = visit.signed_in();
    let is_admin = visitor.is_some_and(|visitor| visitor.require(Scope::Admin, None).is_ok());
    let access = visit.app.cluster.access();
    let is_listed = access.teams.values().any(|it| it.members.contains_key(&login));
    let account = visit.app.cluster.read().account(&login)?;
    if is_admin && account.is_none() {
        return Err(ApiError::missing(format!("there is no account `{login}`")));
    }
    let is_own = visitor.is_some_and(|visitor| visitor.account.login == login);
    let account = account.filter(|_| is_admin || is_own || is_listed || packages.total > 0);
    let mut teams: Vec<_> = access.teams.iter().collect();
    teams.retain(|(_, team)| account.as_ref().is_some_and(|account| team.has(account)));
    let page = UserPage {
        login: &login,
        name: account.as_ref().and_then(|account| account.name.as_deref()),
        teams: &teams,
        account: account.as_deref().filter(|_| is_admin),
        packages: &packages,
    };
    Ok(page.render(&visit.frame()))
}
