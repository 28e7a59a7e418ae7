//! Trusts pipelines. One that is already trusted keeps its ID and its account, and gets further packages and scopes.

mod extended;
mod former_owners;
mod pipelines_only;

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_api::CreatedTrust;
use cratekeeper_cluster::{ReadError, Request};
use cratekeeper_domain::{
    Access, AccessCommand, Login, Owner, OwnershipCommand, PackageId, Pattern, Rejection, Scope,
    TrustedJobs, TrustedPipeline,
};
use cratekeeper_services::app::App;
use extended::{extended, lacking, packages_of_both};
use former_owners::must_hold_gained_rights;
pub(crate) use former_owners::must_own_its_packages;
use pipelines_only::must_respect_requirements;
use tokio::time::Instant;

use crate::error::ApiError;
use crate::limits::TRUST_CRATES_MAX;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{as_published, owners};
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Follows the advice to remove a pipeline, because its owner may be unable to trust it again.
const ONLY_ADMINISTRATORS_REPLACE: &str =
    "If only pipelines can publish one of its packages, an administrator must do this";

/// Limits a GitLab pipeline that can change packages to protected branches and tags, unless the caller has chosen otherwise.
pub fn with_branch_rule(
    app: &App,
    caller: &Caller,
    mut wanted: TrustedPipeline,
    any_branch: bool,
) -> Result<TrustedPipeline, Rejection> {
    let issuer = app.settings.domain.issuers.get(&wanted.issuer).map_or("", String::as_str);
    let claim = TrustedPipeline::PROTECTED_CLAIM;
    if any_branch || wanted.claims.contains_key(claim) || !wanted.writes_from_any_branch(issuer) {
        return Ok(wanted);
    }

    // Protected jobs would match only the new pipeline, and lose the packages of the known one.
    let access = app.cluster.access();
    let mut own = access.trusts.values().filter(|it| manages(caller, it)).map(|it| &it.trust);
    if let Some(known) =
        own.find(|it| it.has_same_claims(&wanted) && it.writes_from_any_branch(issuer))
    {
        return Err(Rejection::conflict(format!(
            "the trusted pipeline `{}` accepts these jobs from any branch; remove it, and trust them again for all its packages, or repeat this with --any-branch. {ONLY_ADMINISTRATORS_REPLACE}",
            known.id,
        )));
    }
    wanted.claims.insert(claim.to_owned(), "true".to_owned());
    Ok(wanted)
}

/// Trusts a pipeline, and makes its account an owner of the packages that its jobs may change, as far as the caller owns them.
pub async fn trust_jobs(
    app: &Arc<App>,
    caller: &Caller,
    wanted: TrustedPipeline,
) -> Result<CreatedTrust, ApiError> {
    app.authentication.issuers.must_admit(&wanted)?;

    // If there were two trusted pipelines for the same jobs, both would match equally well, and none would apply. So the first one gets the
    // additional crates and scopes.
    let access = app.cluster.access();
    let known =
        access.trusts.values().filter_map(|it| Some((it, included(app, caller, it, &wanted)?)));
    let trust = match known.max_by_key(|(it, _)| it.trust.claims == wanted.claims) {
        Some((_, extended)) => {
            must_not_read_more(&extended, &wanted)?;
            extended
        }
        None => {
            must_not_mix_rights(caller, &access, &wanted)?;
            TrustedPipeline { login: login_for(app, caller, &access, &wanted)?, ..wanted.clone() }
        }
    };
    must_hold_gained_rights(app, caller, &trust).await?;
    must_respect_requirements(app, caller, &trust, &wanted).await?;

    let (id, login, claims) = (trust.id.to_string(), trust.login.clone(), trust.claims.clone());
    let others = trust.crates.iter().filter(|it| !wanted.crates.contains(it));
    let other_crates: BTreeSet<String> = others.map(ToString::to_string).collect();
    caller.execute(AccessCommand::TrustJobs { trust }).await?;
    Ok(CreatedTrust {
        id,
        login: login.to_string(),
        claims,
        owned_crates: share_packages(app, caller, &login, &wanted).await?,
        unknown_crates: unknown(app, caller, &wanted.crates)?,
        other_crates,
    })
}

/// Returns a trusted pipeline for the same jobs with everything that the caller wants in addition, if it may get that. An older release may have named
/// its account differently. The pipeline keeps it if the caller wants the usual login.
fn included(
    app: &App,
    caller: &Caller,
    known: &TrustedJobs,
    wanted: &TrustedPipeline,
) -> Option<TrustedPipeline> {
    let (trust, issuers) = (&known.trust, &app.settings.domain.issuers);
    let has_same_login = trust.login == wanted.login
        || (trust.login.is_for_pipelines(issuers) && wants_usual_login(app, wanted));
    let may_extend = manages(caller, known)
        || (lacking(trust, wanted).is_empty() && only_publishes(trust, wanted));
    if !trust.has_same_claims(wanted) || !has_same_login || !may_extend {
        return None;
    }
    let extended = extended(trust, wanted)?;
    // Patterns would end the right to change the policy.
    let would_lose_policy = trust.crates.is_empty()
        && trust.scopes.contains(&Scope::Policy)
        && !extended.crates.is_empty();
    (!would_lose_policy).then_some(extended)
}

/// A pipeline only gains rights. Callers who want to limit what its jobs read must not believe that they have done so.
fn must_not_read_more(trust: &TrustedPipeline, wanted: &TrustedPipeline) -> Result<(), Rejection> {
    let reads_all = |it: &TrustedPipeline| {
        let mut scopes = it.scopes.iter();
        scopes.any(|scope| matches!(scope, Scope::Read | Scope::Admin))
    };
    if !wanted.scopes.contains(&Scope::ReadMatching) || reads_all(wanted) || !reads_all(trust) {
        return Ok(());
    }
    let sentence = format!(
        "these jobs can already read all packages; to let them read only some, remove the trusted pipeline `{}` first. {ONLY_ADMINISTRATORS_REPLACE}",
        trust.id,
    );
    Err(Rejection::conflict(sentence))
}

/// Says how a pipeline of the caller can get everything that was chosen for it, if it cannot have different rights to its packages.
fn must_not_mix_rights(
    caller: &Caller,
    access: &Access,
    wanted: &TrustedPipeline,
) -> Result<(), ApiError> {
    let is_mixed = |it: &&TrustedJobs| {
        it.trust.has_same_claims(wanted)
            && manages(caller, it)
            && extended(&it.trust, wanted).is_none()
    };
    let Some(TrustedJobs { trust, .. }) = access.trusts.values().find(is_mixed) else {
        return Ok(());
    };
    let scopes = joined(&[&trust.scopes[..], &lacking(trust, wanted)].concat());
    let options = match &packages_of_both(trust, wanted)[..] {
        [] => format!("`--scope {scopes}` and without `--package`"),
        packages => format!("`--package '{}' --scope {scopes}`", joined(packages)),
    };
    let sentence = format!(
        "the trusted pipeline `{}` of these jobs has other rights to other packages, and a pipeline has the same ones to all of them; repeat this with {options}, remove it first, or ask an administrator",
        trust.id,
    );
    Err(Rejection::conflict(sentence).into())
}

fn joined(values: &[impl ToString]) -> String {
    let texts: Vec<String> = values.iter().map(ToString::to_string).collect();
    texts.join(",")
}

fn manages(caller: &Caller, known: &TrustedJobs) -> bool {
    let is_own = known.by.as_ref() == Some(&caller.account.login);
    is_own || caller.require(Scope::Admin, None).is_ok()
}

/// Returns whether the jobs can only publish, apart from what the caller wants. Someone else has chosen their scopes.
fn only_publishes(known: &TrustedPipeline, wanted: &TrustedPipeline) -> bool {
    let is_harmless = |scope: &Scope| {
        matches!(
            scope,
            Scope::Read | Scope::ReadMatching | Scope::PublishUpdate | Scope::PublishNew
        )
    };
    let mut scopes = known.scopes.iter();
    scopes.all(|scope| is_harmless(scope) || wanted.scopes.contains(scope))
}

fn wants_usual_login(app: &App, wanted: &TrustedPipeline) -> bool {
    let issuer = app.settings.domain.issuers.get(&wanted.issuer);
    issuer.is_some_and(|it| Login::of_jobs(it, &wanted.claims).as_ref() == Ok(&wanted.login))
}

/// Returns the login for a new pipeline. If it already had an account before it was removed, it gets the same one again, even if an older release
/// has named that account differently.
fn login_for(
    app: &App,
    caller: &Caller,
    access: &Access,
    wanted: &TrustedPipeline,
) -> Result<Login, ApiError> {
    if !wants_usual_login(app, wanted) {
        return Ok(wanted.login.clone());
    }
    let issuers = &app.settings.domain.issuers;
    let has_account = |it: &&TrustedJobs| {
        it.trust.has_same_source(wanted)
            && it.trust.login.is_for_pipelines(issuers)
            && manages(caller, it)
    };
    let known = access.trusts.values().chain(access.former_trusts.values());
    let newest =
        known.filter(has_account).max_by_key(|it| (it.trust.login == wanted.login, it.since_ms));
    if let Some(known) = newest {
        return Ok(known.trust.login.clone());
    }
    // Other jobs of the repository act as this account, and someone else has trusted them.
    let is_taken = app.cluster.read().account(&wanted.login)?.is_some();
    let issuer = issuers.get(&wanted.issuer);
    match issuer.filter(|_| is_taken && caller.require(Scope::Admin, None).is_err()) {
        Some(issuer) => Ok(Login::of_some_jobs(issuer, &wanted.claims)?),
        None => Ok(wanted.login.clone()),
    }
}

/// Adds the account of a pipeline to the owners of the caller's packages, and returns their IDs.
async fn share_packages(
    app: &Arc<App>,
    caller: &Caller,
    login: &Login,
    trust: &TrustedPipeline,
) -> Result<BTreeSet<String>, ApiError> {
    let mut shared = BTreeSet::new();
    if Scope::only_read(&trust.scopes) {
        return Ok(shared);
    }
    let owner = Owner::Account(login.clone());
    let deadline = Instant::now() + app.settings.publish_deadline;
    let visibility = visibility_for(app, Some(caller));
    let mut added = 0;
    for package in own_packages(app, caller, &trust.crates).await? {
        let Some(known) = owners(app, &visibility, &package)? else {
            continue;
        };
        if !known.contains(&owner) {
            // If the caller repeats the request, the next ones follow.
            if added == TRUST_CRATES_MAX {
                break;
            }
            added += 1;
            let command = OwnershipCommand::AddOwners(vec![owner.clone()]).of(package.clone());
            let request = Request::new(caller.author().await?, command);
            app.cluster.execute(request, deadline).await?;
        }
        shared.insert(package.to_string());
    }

    // Someone else may have made the account an owner.
    for package in trust.crates.iter().filter_map(Pattern::package) {
        if owners(app, &visibility, &package)?.is_some_and(|known| known.contains(&owner)) {
            shared.insert(as_published(app, package)?.to_string());
        }
    }
    Ok(shared)
}

fn unknown(
    app: &App,
    caller: &Caller,
    patterns: &[Pattern],
) -> Result<BTreeSet<String>, ReadError> {
    let visibility = visibility_for(app, Some(caller));
    let mut unknown = BTreeSet::new();
    for package in patterns.iter().filter_map(Pattern::package) {
        if owners(app, &visibility, &package)?.is_none() {
            unknown.insert(package.to_string());
        }
    }
    Ok(unknown)
}

/// Returns the packages of the caller that match a pattern, whatever their format is. Those that are named completely come first.
async fn own_packages(
    app: &Arc<App>,
    caller: &Caller,
    patterns: &[Pattern],
) -> Result<Vec<PackageId>, ApiError> {
    let account = Arc::clone(&caller.account);
    let found = read_blocking(app, move |app| {
        app.cluster.read().packages_of(&account)?.ok_or_else(not_prepared)
    });
    let mut packages = found.await?;
    packages.retain(|id| patterns.iter().any(|pattern| pattern.matches(id)));
    let is_named = |id: &PackageId| {
        let mut named = patterns.iter().filter_map(Pattern::package);
        named.any(|package| package == *id)
    };
    packages.sort_by_key(|id| !is_named(id));
    Ok(packages)
}
