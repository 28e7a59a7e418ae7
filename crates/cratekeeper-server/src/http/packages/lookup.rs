//! Finds the packages that a client can see. All others seem to be missing. Handlers get packages only from here, or from queries that take a
//! [`Visibility`], so that none forgets reading limits. `cargo/lookup.rs` finds crates, with their versions.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    CrateName, Format, ImageName, Mark, Owner, Package, PackageId, Visibility,
};
use tokio::time::Instant;

use crate::app::{App, ReadAccess};
use crate::http::cargo;
use crate::http::error::ApiError;

/// Returns a package that is not a crate.
pub(crate) fn package(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Arc<Package>, ApiError> {
    visible(app, visibility, id)?.ok_or_else(|| no_package(id))
}

/// Like [`package`], for lists. A package in a list can become hidden before it is shown.
pub(crate) fn visible(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Arc<Package>>, ReadError> {
    if app.cluster.can_see_package(visibility, id)? {
        app.cluster.package(id)
    } else {
        Ok(None)
    }
}

/// Like [`visible`], for clients that would get a public package with the same name if there is none here.
pub(super) fn served(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Arc<Package>>, ReadError> {
    let package = visible(app, visibility, id)?;
    let is_empty = package
        .as_ref()
        .is_some_and(|it| it.available_versions() == 0);
    Ok(if is_empty && is_left_to_public(app, id)? {
        None
    } else {
        package
    })
}

/// Rejects a removed version, or a branch that names one, for clients that would ask a public registry for it after "not found".
pub(super) fn must_not_be_removed(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    version: &str,
) -> Result<(), ApiError> {
    let Some(package) = served(app, visibility, id)? else {
        return Ok(());
    };
    let named = package.dist_tags.get(version);
    let version = named.map_or(version, String::as_str);
    let known = package.versions.get(version);
    if known.is_none_or(|it| it.mark != Mark::Removed) {
        return Ok(());
    }
    Err(ApiError::forbidden(format!(
        "version {version} of {} was removed by an administrator; use another version",
        id.in_words()
    )))
}

/// Returns the owners of a package of any format, if it exists.
pub(crate) fn owners(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<BTreeSet<Owner>>, ReadError> {
    if id.format() != Format::Crate {
        let package = visible(app, visibility, id)?;
        return Ok(package.map(|package| package.ownership.owners.clone()));
    }
    let Ok(name) = CrateName::parse(id.as_str()) else {
        return Ok(None);
    };
    let krate = cargo::lookup::visible(app, visibility, &name)?;
    Ok(krate.map(|krate| krate.owners.into_iter().collect()))
}

/// Finds something in an image that the client can see. If it is missing here, this node may lag behind a push. So it first catches up, because
/// clients of images do not repeat a request after an error.
pub(crate) async fn find_in<T>(
    app: &App,
    visibility: &Visibility,
    image: &ImageName,
    find: impl Fn(&Cluster) -> Result<Option<T>, ReadError>,
) -> Result<Option<T>, ApiError> {
    if let Some(found) = find_now(app, visibility, image, &find)? {
        return Ok(Some(found));
    }
    catch_up(app).await?;
    Ok(find_now(app, visibility, image, find)?)
}

/// Waits until this node has everything that was acknowledged before. What is missing here may still be on its way.
pub(crate) async fn catch_up(app: &App) -> Result<(), ApiError> {
    let deadline = Instant::now() + app.settings.request_timeout;
    Ok(app.cluster.barrier(deadline).await?)
}

/// Like [`find_in`], but never waits.
pub(crate) fn find_now<T>(
    app: &App,
    visibility: &Visibility,
    image: &ImageName,
    find: impl Fn(&Cluster) -> Result<Option<T>, ReadError>,
) -> Result<Option<T>, ReadError> {
    if app.cluster.can_see_package(visibility, &image.id())? {
        find(&app.cluster)
    } else {
        Ok(None)
    }
}

/// Returns whether clients must get a package from a public registry, because the name is not ours. The package may exist and be hidden, or have no
/// version that can be used.
pub(crate) fn is_left_to_public(app: &App, id: &PackageId) -> Result<bool, ReadError> {
    let known = app.cluster.package(id)?;
    let is_available = known.as_ref().is_some_and(|it| it.available_versions() > 0);
    let (access, policy) = (app.cluster.access(), app.cluster.policy()?);
    Ok(access.leaves_to_public(id, &policy, known.is_some(), is_available))
}

/// Returns who may read a package. Caches may only share what is public.
pub(crate) fn read_access(app: &App, id: &PackageId) -> ReadAccess {
    match app.cluster.access().limit_of(id) {
        Some(_) => ReadAccess::Authenticated,
        None => app.settings.read_access,
    }
}

/// The answer for a package that does not exist, or is hidden.
pub(crate) fn no_package(id: &PackageId) -> ApiError {
    let what = id.in_words().replacen("the ", "", 1);
    ApiError::missing(format!("there is no {what} in this registry"))
}
