//! Finds the packages that a client can see. All others seem to be missing. Handlers get packages only from here, or from queries that take a
//! [`Visibility`], so that none forgets reading limits.

pub mod crates;
pub mod images;
pub(crate) mod plain;
pub(crate) mod public_names;
pub mod public_packages;
pub mod releases;
pub mod removed;

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Owner, Package, PackageId, PackagePart, StreamId, Visibility};
use cratekeeper_services::app::{App, ReadAccess};
use tokio::time::Instant;

use crate::error::ApiError;
use crate::request::contact::serves_without_quorum;
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Returns a package of any format, which takes as long as it has files.
pub fn package(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Arc<Package>, ApiError> {
    visible(app, visibility, id)?.ok_or_else(|| no_package(id))
}

/// Like [`package`], for lists. A package in a list can become hidden before it is shown.
pub fn visible(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Arc<Package>>, ReadError> {
    visible_parts(app, visibility, id, &[PackagePart::Everything])
}

/// Like [`visible`], but may leave out the versions of a file package that no list shows. So it costs the same for all of them.
pub fn visible_listed(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Arc<Package>>, ReadError> {
    if app.cluster.can_see_package(visibility, id)? {
        app.listings.package(&app.cluster, id)
    } else {
        Ok(None)
    }
}

/// Like [`package`], but may leave out all versions and files except these parts.
pub fn package_parts(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    parts: &[PackagePart<'_>],
) -> Result<Arc<Package>, ApiError> {
    visible_parts(app, visibility, id, parts)?.ok_or_else(|| no_package(id))
}

/// Like [`visible`], but may leave out all versions and files except these parts.
pub fn visible_parts(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    parts: &[PackagePart<'_>],
) -> Result<Option<Arc<Package>>, ReadError> {
    if app.cluster.can_see_package(visibility, id)? {
        app.cluster.read().package_parts(id, parts)
    } else {
        Ok(None)
    }
}

/// Returns the owners of a package, if it exists.
pub fn owners(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<BTreeSet<Owner>>, ReadError> {
    Ok(visible_parts(app, visibility, id, &[])?.map(|it| it.ownership.owners.clone()))
}

/// Returns the ID of a package that the client can see, in the spelling with which it was published. Only names of crates have several.
pub fn as_published(app: &App, id: PackageId) -> Result<PackageId, ReadError> {
    let StreamId::Crate(name) = id.stream() else {
        return Ok(id);
    };
    Ok(app.cluster.read().crate_name(&name)?.map_or(id, |it| it.id()))
}

/// Waits until this node has everything that was acknowledged before. What is missing here may still be on its way.
pub async fn catch_up(app: &App) -> Result<(), ApiError> {
    let deadline = Instant::now() + app.settings.request_timeout;
    Ok(app.cluster.barrier(deadline).await?)
}

/// Like [`catch_up`], but returns false if this node serves without a quorum. Builds ask for much that does not exist, and fail at any other
/// answer than 404.
pub(crate) async fn try_catch_up(app: &App) -> Result<bool, ApiError> {
    if serves_without_quorum(app) {
        return Ok(false);
    }
    match catch_up(app).await {
        Err(_) if serves_without_quorum(app) => Ok(false),
        result => result.map(|()| true),
    }
}

/// Returns who may read a package. Caches may only share what is public.
pub fn read_access(app: &App, id: &PackageId) -> ReadAccess {
    match app.cluster.access().limit_of(id) {
        Some(_) => ReadAccess::Authenticated,
        None => app.settings.read_access,
    }
}

/// The answer for a package that does not exist, or is hidden.
pub fn no_package(id: &PackageId) -> ApiError {
    let what = id.in_words().replacen("the ", "", 1);
    ApiError::missing(format!("there is no {what} in this registry"))
}

/// Returns all packages of a format that the client can see, in order.
pub async fn packages(
    app: &Arc<App>,
    format: Format,
    visibility: Visibility,
) -> Result<Vec<PackageId>, ApiError> {
    read_blocking(app, move |app| {
        app.cluster.read().packages(format, &visibility)?.ok_or_else(not_prepared)
    })
    .await
}

/// Fails for an offline mirror if this node's blob storage may differ from the cluster's. Such a mirror offers only what is stored, so it would hide
/// versions, and builds would select older ones.
pub(crate) async fn must_know_what_is_stored(app: &App, is_offline: bool) -> Result<(), ApiError> {
    if is_offline {
        app.store.must_not_differ().await?;
    }
    Ok(())
}
