//! Keeps the creator of a pipeline from giving its jobs rights that only the pipeline's account still has. The creator may have lost the
//! packages since. A decision sees only the packages that its command names, so the receiving node checks this.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{Account, PackageId, Scope, TrustedPipeline};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::catch_up;
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Rejects a new or extended pipeline whose jobs would gain a package that the caller cannot read or change.
pub(super) async fn must_hold_gained_rights(
    app: &Arc<App>,
    caller: &Caller,
    trust: &TrustedPipeline,
) -> Result<(), ApiError> {
    let login = &trust.login;
    if *login == caller.account.login || caller.require(Scope::Admin, None).is_ok() {
        return Ok(());
    }
    catch_up(app).await?;
    let access = app.cluster.access();
    let known = access.trusts.get(&trust.id).map(|it| it.trust.clone());
    // The leader rejects all other accounts, and its message names one that works.
    let mut of_account = access.trusts.values().chain(access.former_trusts.get(login));
    let is_own = of_account
        .any(|it| it.trust.login == *login && it.by.as_ref() == Some(&caller.account.login));
    let Some(account) = app.cluster.account(login)?.filter(|_| is_own || known.is_some()) else {
        return Ok(());
    };

    let person = app.cluster.account(&caller.account.login)?;
    let person = person.unwrap_or_else(|| Arc::clone(&caller.account));
    let reads_all = known.as_ref().is_some_and(|it| it.scopes.contains(&Scope::Read));
    let is_changed = known.as_ref() != Some(trust);
    let has_further_limits = access.limits.values().any(|limit| {
        access.includes(&limit.readers, &account) && !access.includes(&limit.readers, &person)
    });
    // A team lets its members create packages in its namespaces.
    let has_further_teams =
        access.teams.values().any(|team| team.has(&account) && !team.has(&person));
    let gains_membership = is_changed
        && ((has_further_limits && !reads_all)
            || (has_further_teams && trust.scopes.contains(&Scope::PublishNew)));

    let (wanted, visibility) = (trust.clone(), visibility_for(app, Some(caller)));
    let gains_package = read_blocking(app, move |app| {
        for package in packages_without(app, &account, &person)? {
            if changes_more(known.as_ref(), &wanted, &package)
                || (reads_more(known.as_ref(), &wanted, &package)
                    && !app.cluster.can_see_package(&visibility, &package)?)
            {
                return Ok(true);
            }
        }
        Ok(false)
    });
    if gains_membership || gains_package.await? {
        // The packages may be hidden from the caller.
        return Err(ApiError::forbidden(format!(
            "the account `{login}` owns or reads packages that you do not, so these jobs would gain rights that you lack; ask an administrator"
        )));
    }
    Ok(())
}

/// Returns the packages that `account` owns, and `person` does not.
fn packages_without(
    app: &App,
    account: &Account,
    person: &Account,
) -> Result<Vec<PackageId>, ApiError> {
    let own = BTreeSet::from_iter(app.cluster.packages_of(person)?.ok_or_else(not_prepared)?);
    let mut packages = app.cluster.packages_of(account)?.ok_or_else(not_prepared)?;
    packages.retain(|package| !own.contains(package));
    Ok(packages)
}

/// Every valid job sees the packages that its account sees, so new jobs count whatever their scopes are.
fn reads_more(
    known: Option<&TrustedPipeline>,
    trust: &TrustedPipeline,
    package: &PackageId,
) -> bool {
    let reads = |it: &TrustedPipeline| {
        it.scopes.contains(&Scope::Read)
            || (it.scopes.contains(&Scope::ReadMatching) && names(it, package))
    };
    known.is_none_or(|known| reads(trust) && !reads(known))
}

fn changes_more(
    known: Option<&TrustedPipeline>,
    trust: &TrustedPipeline,
    package: &PackageId,
) -> bool {
    let had =
        |scope: &Scope| known.is_some_and(|it| names(it, package) && it.scopes.contains(scope));
    names(trust, package)
        && trust.scopes.iter().any(|scope| !had(scope) && !Scope::only_read(&[*scope]))
}

fn names(trust: &TrustedPipeline, package: &PackageId) -> bool {
    trust.crates.iter().any(|pattern| pattern.matches(package))
}
