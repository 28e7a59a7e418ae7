//! Finds the upstream of a name that is not ours. Handlers send no other names to an upstream, and publishers cannot take such a name.

use std::sync::Arc;

use cratekeeper_domain::{Format, Namespace, PackageId, PublicId, Scope, Visibility};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::{Need, Reload};
use cratekeeper_mirror::public::owner::{deciding_id, is_public, is_public_among, share_a_path};
use cratekeeper_services::app::App;

use super::{catch_up, must_know_what_is_stored};
use crate::error::ApiError;
use crate::request::caller::Caller;
use crate::request::read_blocking::read_blocking;

/// Returns the mirror and the ID of a public package. One that is new here must wait until rules can recognize malware. Returns `None` if the name is
/// ours or invalid, or if the format has no upstream. If the name is ours only because of packages that the client cannot see, this fails as for a
/// name that the upstream does not have.
pub async fn find_public<'a>(
    app: &'a App,
    visibility: &Visibility,
    format: Format,
    name: &str,
) -> Result<Option<(&'a Arc<PublicMirror>, PublicId)>, ApiError> {
    find_public_for(app, visibility, format, name, Need::Fresh).await
}

/// Like [`find_public`], for a client that wants something other than the list. While the upstream is down, the failure depends on that.
pub(crate) async fn find_public_for<'a>(
    app: &'a App,
    visibility: &Visibility,
    format: Format,
    name: &str,
    need: Need<'_>,
) -> Result<Option<(&'a Arc<PublicMirror>, PublicId)>, ApiError> {
    let Some((mirror, id)) = app.mirrors.public_id(format, name) else {
        return Ok(None);
    };
    let deciding = deciding_id(&app.cluster, id.name(), id.package())?;
    let is_ours = !mirror.names.is_public(&app.cluster, &deciding)?;
    if is_ours && !seems_public(app, visibility, &deciding)? {
        return Ok(None);
    }
    must_show_public(visibility, &id)?;
    if app.mirrors.osv.is_awaited(format) {
        Box::pin(must_be_known(app, mirror, &id)).await?;
    }
    must_know_what_is_stored(app, mirror.upstream.is_offline()).await?;
    if is_ours {
        let pretending = mirror.documents.pretend_missing(&id, need);
        return Err(Box::pin(pretending).await.into());
    }
    Ok(Some((mirror, id)))
}

/// Fails for a package that no client has requested before, unless the first advisories arrive in time.
async fn must_be_known(app: &App, mirror: &PublicMirror, id: &PublicId) -> Result<(), ApiError> {
    let osv = &app.mirrors.osv;
    osv.loaded(id.format()).await?;
    let is_known = !app.cluster.read().public_package(id)?.package.files.is_empty()
        || matches!(mirror.documents.stored(id, Reload::IfNeeded).await, Ok(Some(_)));
    if !is_known {
        osv.ready(id.format()).await?;
    }
    Ok(())
}

/// Rejects a token that is limited to other packages.
pub(crate) fn must_show_public(visibility: &Visibility, id: &PublicId) -> Result<(), ApiError> {
    if visibility.shows_public(id.package()) {
        return Ok(());
    }
    let format = id.format().as_str();
    Err(ApiError::forbidden(format!(
        "this token can only read some packages, so it cannot get public ones; create one without `--package`, or with `--package '{format}:*'`"
    )))
}

/// Returns the ID under which a mirror seems to serve a package to this client. Like [`find_public`], this reveals no hidden package.
pub fn mirrored_as(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<PublicId>, ApiError> {
    let Some((_, public)) = app.mirrors.public_id(id.format(), id.name()) else {
        return Ok(None);
    };
    let is_served = visibility.shows_public(id)
        && (is_public(&app.cluster, id)? || seems_public(app, visibility, id)?);
    Ok(is_served.then_some(public))
}

/// Returns whether a name would be public without the packages that are hidden from the client.
pub fn seems_public(app: &App, visibility: &Visibility, id: &PackageId) -> Result<bool, ApiError> {
    let can_see = |other: &PackageId| app.cluster.can_see_package(visibility, other);
    Ok(visibility.can_hide() && is_public_among(&app.cluster, id, can_see)?)
}

/// Rejects a new package that would take an npm scope from the public registry. The leader does not know the upstreams, so it allows one without a
/// namespace if the scope has the name of a team, or contains a package such as a fork. Administrators need a namespace only if builds use
/// what the package would replace. That also holds for other formats, where the leader refuses all other publishers.
pub(crate) async fn must_leave_public_scope(
    app: &Arc<App>,
    caller: &Caller,
    id: &PackageId,
) -> Result<(), ApiError> {
    let is_mirrored = app.mirrors.public_id(id.format(), id.name()).is_some();
    if !is_mirrored || !is_unclaimed(app, id)? {
        return Ok(());
    }
    // Someone may just have claimed it through another node.
    catch_up(app).await?;
    let new = id.clone();
    let is_admin = caller.require(Scope::Admin, None).is_ok();
    let looking = read_blocking(app, move |app| {
        let takes_scope = !is_admin && new.format() == Format::Npm;
        let is_wanted =
            (takes_scope && is_public(&app.cluster, &new)?) || replaces_used(app, &new)?;
        Ok(is_wanted && is_unclaimed(app, &new)?)
    });
    if !looking.await? {
        return Ok(());
    }
    let scope = Namespace::suggested_for(id);
    let own = match id.format() {
        Format::Npm => "scope",
        _ => "namespace",
    };
    Err(ApiError::forbidden(format!(
        "no namespace contains `{id}`, and it could replace public packages in all builds. Use a name in your own {own}. If this one belongs to your company, an administrator can run `cratekeeper namespace claim {scope}`"
    )))
}

/// Returns whether a name has neither a namespace nor a package.
fn is_unclaimed(app: &App, id: &PackageId) -> Result<bool, ApiError> {
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    Ok(access.namespace_of(id, &policy).is_none()
        && app.cluster.read().package_parts(id, &[])?.is_none())
}

/// Returns whether the history has a public package with this name, in its scope, or on its path.
fn replaces_used(app: &App, id: &PackageId) -> Result<bool, ApiError> {
    let scope = id.npm_scope();
    let is_replaced = |other: &PackageId| {
        let shares_scope = scope.is_some() && other.npm_scope() == scope;
        let shares_path = id.format() == Format::Go && share_a_path(id.as_str(), other.as_str());
        other == id || shares_scope || shares_path
    };
    let mut known = app.cluster.read().public_packages()?.into_iter();
    Ok(known.any(|public| is_replaced(public.package())))
}
