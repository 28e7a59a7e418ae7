//! Keeps the creator of a pipeline from using it to gain or end rights that only its account still has. The creator may have lost the
//! packages since. A decision sees only the packages that its command names, so the receiving node checks this.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{Access, Account, Format, PackageId, Scope, TrustId, TrustedPipeline};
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
    if known.as_ref() == Some(trust) {
        return Ok(());
    }
    // The leader rejects all other accounts, and its message names one that works.
    let mut of_account = access.trusts.values().chain(access.former_trusts.get(login));
    let is_own = of_account
        .any(|it| it.trust.login == *login && it.by.as_ref() == Some(&caller.account.login));
    let Some(account) = app.cluster.read().account(login)?.filter(|_| is_own || known.is_some())
    else {
        return Ok(());
    };

    let person = current_account(app, caller)?;
    let (wanted, visibility) = (trust.clone(), visibility_for(app, Some(caller)));
    let gains_rights = read_blocking(app, move |app| {
        let (known, own) = (known.as_ref(), packages_of(app, &person)?);
        if !known.is_some_and(|known| only_adds(known, &wanted, &own))
            && gains_membership(&access, &account, &person, known, &wanted)
        {
            return Ok(true);
        }
        for package in packages_of(app, &account)?.difference(&own) {
            if changes_more(known, &wanted, package)
                || (reads_more(known, &wanted, package)
                    && !app.cluster.can_see_package(&visibility, package)?)
            {
                return Ok(true);
            }
        }
        Ok(false)
    });
    if gains_rights.await? {
        // The packages may be hidden from the caller.
        return Err(ApiError::forbidden(format!(
            "the account `{login}` owns or reads packages that you do not, so these jobs would gain rights that you lack; ask an administrator"
        )));
    }
    Ok(())
}

/// Rejects the removal of a pipeline that covers packages that the caller does not own.
pub(crate) async fn must_own_its_packages(
    app: &Arc<App>,
    caller: &Caller,
    id: &TrustId,
) -> Result<(), ApiError> {
    if caller.require(Scope::Admin, None).is_ok() {
        return Ok(());
    }
    caller.authenticate()?;
    catch_up(app).await?;
    let access = app.cluster.access();
    // The leader rejects everyone but the creator.
    let known = access.trusts.get(id).filter(|it| it.by.as_ref() == Some(&caller.account.login));
    let Some(trust) = known.map(|it| it.trust.clone()) else {
        return Ok(());
    };
    let Some(account) = app.cluster.read().account(&trust.login)? else {
        return Ok(());
    };

    let person = current_account(app, caller)?;
    let is_of_others = read_blocking(app, move |app| {
        let mut packages = packages_of(app, &account)?;
        packages.retain(|package| names(&trust, package));
        Ok(!packages.is_subset(&packages_of(app, &person)?))
    });
    if is_of_others.await? {
        return Err(ApiError::forbidden(format!(
            "cannot remove the trusted pipeline `{id}`: you do not own all packages that it covers. Ask an administrator. To stop it from publishing your packages, remove its account from their owners"
        )));
    }
    Ok(())
}

/// The caller's account may have changed while this node caught up.
pub(super) fn current_account(app: &App, caller: &Caller) -> Result<Arc<Account>, ApiError> {
    let account = app.cluster.read().account(&caller.account.login)?;
    Ok(account.unwrap_or_else(|| Arc::clone(&caller.account)))
}

pub(super) fn packages_of(app: &App, account: &Account) -> Result<BTreeSet<PackageId>, ApiError> {
    Ok(BTreeSet::from_iter(app.cluster.read().packages_of(account)?.ok_or_else(not_prepared)?))
}

/// Returns whether the pipeline keeps its scopes, and gains nothing but some of these packages.
fn only_adds(
    known: &TrustedPipeline,
    trust: &TrustedPipeline,
    packages: &BTreeSet<PackageId>,
) -> bool {
    let mut added = trust.crates.iter().filter(|it| !known.crates.contains(it));
    known.scopes == trust.scopes
        && !trust.crates.is_empty()
        && added.all(|it| it.package().is_some_and(|id| packages.contains(&id)))
}

/// Returns whether the jobs would gain something from a read permission or a team that has `account`, but not `person`.
fn gains_membership(
    access: &Access,
    account: &Account,
    person: &Account,
    known: Option<&TrustedPipeline>,
    trust: &TrustedPipeline,
) -> bool {
    let reads_further = access.limits.values().any(|limit| {
        access.includes(&limit.readers, account) && !access.includes(&limit.readers, person)
    });
    if reads_further && !known.is_some_and(|it| it.scopes.contains(&Scope::Read)) {
        return true;
    }
    // A team lets its members create packages in its namespaces.
    trust.scopes.contains(&Scope::PublishNew)
        && access.teams.values().any(|team| team.has(account) && !team.has(person))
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

/// A pipeline without patterns names every crate.
fn names(trust: &TrustedPipeline, package: &PackageId) -> bool {
    (trust.crates.is_empty() && package.format() == Format::Crate)
        || trust.crates.iter().any(|pattern| pattern.matches(package))
}
