//! Finds what an image contains, for clients that can see it.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ImageName, Visibility};
use cratekeeper_services::app::App;

use super::try_catch_up;
use crate::error::ApiError;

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
    try_catch_up(app).await?;
    Ok(find_now(app, visibility, image, find)?)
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
