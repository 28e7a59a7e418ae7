//! Finds file packages for clients that get a public package with the same name if there is none here.

use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Mark, Package, PackageId, PackagePart, Visibility};
use cratekeeper_services::app::App;

use super::visible_parts;
use crate::error::ApiError;

/// Like [`visible_parts`], for clients that would get a public package with the same name if there is none here.
pub(crate) fn served(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    parts: &[PackagePart<'_>],
) -> Result<Option<Arc<Package>>, ReadError> {
    let package = visible_parts(app, visibility, id, parts)?;
    let is_empty = package.as_ref().is_some_and(|it| it.available_versions() == 0);
    Ok(if is_empty && is_left_to_public(app, id)? { None } else { package })
}

/// Rejects a removed version, or a branch that names one, for clients that would ask a public registry for it after "not found". Leaves
/// out what a retention rule has removed, which has another message.
pub(crate) fn must_not_be_removed(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    version: &str,
) -> Result<(), ApiError> {
    let parts = [PackagePart::Tagged(version), PackagePart::Mark(version)];
    let Some(package) = served(app, visibility, id, &parts)? else {
        return Ok(());
    };
    let named = package.dist_tags.get(version);
    let version = named.map_or(version, String::as_str);
    let known = package.versions.get(version);
    if known
        .is_none_or(|it| it.mark != Mark::Removed || it.retention_refusal(id, version).is_some())
    {
        return Ok(());
    }
    Err(ApiError::forbidden(format!(
        "version {version} of {} was removed by an administrator; use another version",
        id.in_words()
    )))
}

/// Returns whether clients must get a package from a public registry, because the name is not ours. The package may exist and be hidden, or have no
/// version that can be used.
pub(crate) fn is_left_to_public(app: &App, id: &PackageId) -> Result<bool, ReadError> {
    let known = app.cluster.read().package_parts(id, &[])?;
    let is_available = known.as_ref().is_some_and(|it| it.available_versions() > 0);
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    Ok(access.leaves_to_public(id, &policy, known.is_some(), is_available))
}
