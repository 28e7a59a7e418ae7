//! Finds the upstream of a name that is not ours. Handlers send no other names to an upstream.

use std::sync::Arc;

use cratekeeper_domain::{Format, PackageId, PublicId, Visibility};

use crate::app::App;
use crate::http::error::ApiError;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::owner::{is_public, is_public_among, must_be_enabled};

/// Returns the mirror and the ID of a public package, as soon as rules can recognize malware. Returns `None` if the name is ours or invalid, or if
/// the format has no upstream. If the name is ours only because of packages that the client cannot see, this fails as for a name that the upstream
/// does not have.
pub(crate) async fn find_public<'a>(
    app: &'a App,
    visibility: &Visibility,
    format: Format,
    name: &str,
) -> Result<Option<(&'a Arc<PublicMirror>, PublicId)>, ApiError> {
    let Some(mirror) = app.mirrors.public(format) else {
        return Ok(None);
    };
    let Some(id) = mirror.id(name) else {
        return Ok(None);
    };
    let is_ours = !is_public(&app.cluster, id.package())?;
    if is_ours && !seems_public(app, visibility, id.package())? {
        return Ok(None);
    }
    if !visibility.shows_public(id.package()) {
        let format = format.as_str();
        return Err(ApiError::forbidden(format!(
            "this token can only read some packages, so it cannot get public ones; create one without `--package`, or with `--package '{format}:*'`"
        )));
    }
    must_be_enabled(&app.cluster, &id)?;
    app.mirrors.osv.ready().await?;
    if is_ours {
        return Err(Box::pin(mirror.documents.pretend_missing(&id)).await.into());
    }
    Ok(Some((mirror, id)))
}

/// Returns whether a name would be public without the packages that are hidden from the client.
pub(crate) fn seems_public(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<bool, ApiError> {
    let can_see = |other: &PackageId| app.cluster.can_see_package(visibility, other);
    Ok(visibility.can_hide() && is_public_among(&app.cluster, id, can_see)?)
}
