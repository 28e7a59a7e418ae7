//! Finds the account and the team whose name is searched.

use std::collections::BTreeMap;

use cratekeeper_domain::{Owner, Scope, SearchOrder, SearchQuery};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::response::owners::shown_name;
use cratekeeper_pages::FoundOwner;

use super::list_packages;
use crate::visit::Visit;

/// Number of packages of an owner that a search shows.
const MOST_USED_MAX: usize = 8;

/// Lists write `team platform`, so people search for that. A query has the same words with `team:platform`, but also names the team.
pub(super) fn with_team_prefix(words: &str) -> String {
    match words.strip_prefix("team ") {
        Some(name) if !name.contains([' ', ':']) => format!("team:{name}"),
        _ => words.to_owned(),
    }
}

/// Returns those of `named` that exist. `owned` has the numbers of their packages that the visitor can see.
pub(super) fn find(
    visit: &Visit,
    named: &[Owner],
    owned: &BTreeMap<Owner, usize>,
) -> Result<Vec<FoundOwner>, ApiError> {
    let (cluster, visitor) = (&visit.app.cluster, visit.signed_in());
    let is_admin = visitor.is_some_and(|it| it.require(Scope::Admin, None).is_ok());
    let teams = &cluster.access().teams;
    let mut found = Vec::new();
    for owner in named {
        let packages = owned.get(owner).copied().unwrap_or_default();
        let name = match owner {
            Owner::Team(name) if teams.contains_key(name) => None,
            Owner::Team(_) => continue,
            Owner::Account(login) => {
                // Everyone may see the names of owners and of members of teams. Only administrators may see other accounts.
                let is_member = teams.values().any(|team| team.members.contains_key(login));
                let is_own = visitor.is_some_and(|it| it.account.login == *login);
                if !is_admin && !is_own && !is_member && packages == 0 {
                    continue;
                }
                let Some(account) = cluster.read().account(login)? else {
                    continue;
                };
                shown_name(&visit.app, &account)
            }
        };
        found.push(FoundOwner { owner: owner.clone(), name, packages, most_used: Vec::new() });
    }
    Ok(found)
}

pub(super) async fn add_most_used(visit: &Visit, found: &mut [FoundOwner]) -> Result<(), ApiError> {
    for one in found.iter_mut().filter(|one| one.packages > 0) {
        let mut query = SearchQuery::parse(&format!("owner:{}", one.owner));
        query.order = SearchOrder::Use;
        let looking = visit
            .read(move |app, visibility| list_packages(app, visibility, query, 0, MOST_USED_MAX));
        one.most_used = looking.await?.packages;
    }
    Ok(())
}
