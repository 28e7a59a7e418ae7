//! Owners as answers show them.

use cratekeeper_api::{self as api, OwnersChanged};
use cratekeeper_domain::{Account, Owner};
use cratekeeper_services::app::App;

use crate::error::ApiError;

pub(crate) fn owner_to_api(app: &App, owner: &Owner) -> Result<api::Owner, ApiError> {
    let (id, name, kind) = match owner {
        Owner::Account(login) => {
            let account = app.cluster.read().account(login)?;
            let id = account.as_ref().map(|account| account.id);
            (id, account.and_then(|it| shown_name(app, &it)), "user")
        }
        Owner::Team(team) => {
            let access = app.cluster.access();
            (access.teams.get(team).map(|team| team.id), None, "team")
        }
    };
    Ok(api::Owner {
        // A removed team stays in the list, but has no ID any more.
        id: id.unwrap_or_default(),
        login: owner.to_string(),
        name,
        kind: kind.to_owned(),
    })
}

/// Returns the name to show next to a login. Pipelines need none, but no one should take their account for that of a person.
pub fn shown_name(app: &App, account: &Account) -> Option<String> {
    let issuers = &app.settings.domain.issuers;
    let is_pipeline =
        || account.identity.is_none() && app.cluster.access().is_pipeline(&account.login, issuers);
    let name = account.name.clone();
    name.or_else(|| is_pipeline().then(|| "pipeline".to_owned()))
}

/// Returns the answer to a change of owners, such as `alice and bob now own crate anvils`.
pub(crate) fn changed(owners: &[Owner], since: &str, package: &str) -> OwnersChanged {
    let names: Vec<String> = owners.iter().map(ToString::to_string).collect();
    let own = if owners.len() == 1 { "owns" } else { "own" };
    OwnersChanged {
        ok: true,
        msg: format!("{} {since} {own} {package}", names.join(" and ")),
        users: None,
    }
}
