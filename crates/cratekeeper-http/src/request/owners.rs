//! Rules about owners that a node checks for packages of all formats: who manages a package, and who must remain.

use std::collections::BTreeSet;

use cratekeeper_api::Logins;
use cratekeeper_cluster::{CrateSummary, ReadError};
use cratekeeper_domain::{Command, Owner, OwnershipCommand, PackageId, Scope};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::body::parse_json;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup;

/// Returns the accounts and teams that a request names.
pub(crate) fn owners_in(body: &[u8]) -> Result<Vec<Owner>, ApiError> {
    let asked: Logins = parse_json(body)?;
    if asked.users.is_empty() {
        return Err(ApiError::invalid("`users` is empty; name at least one account or team"));
    }
    let owners = asked.users.iter().map(|owner| Owner::typed(owner));
    Ok(owners.collect::<Result<_, _>>()?)
}

/// Returns whether the caller owns the crate, or may act for any owner as an administrator.
pub fn manages(app: &App, caller: &Caller, krate: &CrateSummary) -> bool {
    let owners = krate.owners.iter().cloned().collect();
    manages_package(app, caller, &krate.name.id(), &owners)
}

/// Like [`manages`], for a package of any format with these owners.
pub fn manages_package(
    app: &App,
    caller: &Caller,
    package: &PackageId,
    owners: &BTreeSet<Owner>,
) -> bool {
    app.cluster.access().includes(owners, &caller.account)
        || caller.require(Scope::Admin, Some(package)).is_ok()
}

/// Returns the command that removes owners, unless no one who can act would remain. The leader checks this only for teams and pipelines: it does not
/// know which other owners are disabled. It also reports a package that does not exist.
pub fn removal(
    app: &App,
    caller: &Caller,
    package: &PackageId,
    owners: Vec<Owner>,
) -> Result<Command, ApiError> {
    let known = lookup::owners(app, &visibility_for(app, Some(caller)), package)?;
    let mut left = known.unwrap_or_default();
    left.retain(|owner| !owners.contains(owner));
    if left.iter().any(|it| is_disabled(app, it).unwrap_or(false)) && !can_act(app, &left)? {
        return Err(ApiError::invalid(format!(
            "no one could manage {} any more, because {} cannot act; add another owner first",
            package.in_words(),
            Owner::in_words(&left),
        )));
    }
    Ok(OwnershipCommand::RemoveOwners(owners).of(package.clone()))
}

/// Returns whether a person can act as one of these owners.
pub(crate) fn can_act(app: &App, owners: &BTreeSet<Owner>) -> Result<bool, ReadError> {
    let access = app.cluster.access();
    for owner in owners {
        if access.admits_people(owner, &app.settings.domain.issuers) && !is_disabled(app, owner)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_disabled(app: &App, owner: &Owner) -> Result<bool, ReadError> {
    let Some(login) = owner.login() else {
        return Ok(false);
    };
    let account = app.cluster.read().account(login)?;
    Ok(account.is_some_and(|account| account.disabled))
}
