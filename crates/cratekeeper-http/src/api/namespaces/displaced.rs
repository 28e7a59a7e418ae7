//! The public packages that builds would no longer get after a claim, and who uses them. Crates in use stay available.

use std::sync::Arc;

use cratekeeper_api::UsedPublicPackage;
use cratekeeper_domain::{Access, Format, NameOwner, Pattern, PublicId};
use cratekeeper_downloads::{Downloader, Users};
use cratekeeper_mirror::public::owner::{is_public, share_a_path};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::limits::NAMESPACE_PACKAGES_MAX;
use crate::request::read_blocking::read_blocking;

/// Returns the first of these packages, and the number of the others.
pub(super) async fn find(
    app: &Arc<App>,
    patterns: &[Pattern],
) -> Result<(Vec<UsedPublicPackage>, usize), ApiError> {
    let is_mirrored = |pattern: &Pattern| app.mirrors.public(pattern.format()).is_some();
    if !patterns.iter().any(is_mirrored) {
        return Ok((Vec::new(), 0));
    }
    let claimed = patterns.to_vec();
    let mut ids = read_blocking(app, move |app| in_use(app, &claimed)).await?;
    let others = ids.len().saturating_sub(NAMESPACE_PACKAGES_MAX);
    ids.truncate(NAMESPACE_PACKAGES_MAX);
    if ids.is_empty() {
        return Ok((Vec::new(), 0));
    }
    let mut users = app.downloaded_by.downloaders(&ids).await;
    let packages = ids.iter().map(ToString::to_string).map(|id| {
        let of_package = users.remove(&id).unwrap_or_default();
        to_api(id, &of_package)
    });
    Ok((packages.collect(), others))
}

/// Returns the mirrored crates in a new namespace that builds keep getting, because they have used them.
pub(super) async fn find_spared(
    app: &Arc<App>,
    patterns: &[Pattern],
) -> Result<Vec<String>, ApiError> {
    if !patterns.iter().any(Pattern::is_for_crates) {
        return Ok(Vec::new());
    }
    let claimed = patterns.to_vec();
    let finding = read_blocking(app, move |app| {
        let (access, policy) = (with_claim(app, &claimed), app.cluster.read().policy()?);
        let now_ms = app.cluster.time_ms();
        let spared = app.cluster.read().used_crates()?.into_iter().filter(|krate| {
            krate.own_name().is_some_and(|name| claimed.iter().any(|it| it.matches(&name.id())))
                && access.reserves_crate(krate, &policy, now_ms)
                && !policy.keeps_private(krate, false, now_ms)
        });
        Ok(spared.map(|krate| krate.to_string()).collect())
    });
    finding.await
}

fn with_claim(app: &App, patterns: &[Pattern]) -> Access {
    let mut access = Access::clone(&app.cluster.access());
    for pattern in patterns {
        access.claim(pattern.clone(), NameOwner::Company);
    }
    access
}

/// Returns the packages in use that are public now, and would be ours. A part of an npm scope takes the rest with its first package.
fn in_use(app: &App, patterns: &[Pattern]) -> Result<Vec<PublicId>, ApiError> {
    let (access, policy) = (with_claim(app, patterns), app.cluster.read().policy()?);
    let has_claim_in = |scope: &str| patterns.iter().any(|it| it.as_str().starts_with(scope));
    let mut found = Vec::new();
    for id in app.cluster.read().public_packages()? {
        let is_claimed = match access.namespace_of(id.package(), &policy) {
            Some((pattern, _)) => patterns.contains(pattern),
            None if id.format() == Format::Go => {
                patterns.iter().any(|it| share_a_path(it.as_str(), id.package().as_str()))
            }
            None => id.package().npm_scope().is_some_and(has_claim_in),
        };
        if is_claimed
            && is_public(&app.cluster, id.package())?
            && !app.cluster.read().public_package(&id)?.package.files.is_empty()
        {
            found.push(id);
        }
    }
    Ok(found)
}

fn to_api(id: String, users: &Users) -> UsedPublicPackage {
    let names = |are_projects: bool| {
        let named = users.keys().filter(|who| who.has_name());
        let of_kind = named.filter(|who| who.is_project() == are_projects);
        of_kind.map(|who| who.as_str().to_owned()).collect()
    };
    UsedPublicPackage {
        id,
        projects: names(true),
        people: names(false),
        unnamed: users.contains_key(&Downloader::unnamed()),
    }
}
