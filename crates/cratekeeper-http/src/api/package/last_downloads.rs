//! `/api/v1/package/last-downloads?id=`: what all nodes have just served of a package.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{LastDownloads, MissingNode};
use cratekeeper_domain::Timestamp;
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::package::PackageParameter;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{as_published, package_parts};
use crate::request::read_blocking::read_blocking;

/// Ask all nodes for the last downloads of a package.
///
/// Other calls show the downloads through other nodes up to two minutes later. Use this one before you remove what seems unused. It always needs a token.
#[utoipa::path(
    get, path = "/api/v1/package/last-downloads", operation_id = "get_last_downloads", tag = "packages",
    params(PackageParameter),
    responses(
        (status = 200, description = "The answers of the nodes.", body = LastDownloads),
        (status = 400, description = "The ID is invalid."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such package."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<LastDownloads>, ApiError> {
    caller.authenticate()?;
    caller.may_read()?;
    let wanted = PackageParameter::read(&uri)?;
    let visibility = visibility_for(&app, Some(&caller));
    let finding = read_blocking(&app, move |app| {
        package_parts(app, &visibility, &wanted, &[])?;
        Ok(as_published(app, wanted)?)
    });
    let id = finding.await?;
    let asked_at = Timestamp(app.cluster.time_ms());
    let collected = app.downloads.collect_last(&app.cluster, &id).await?;
    let missing = collected.missing.into_iter().map(|it| MissingNode {
        node: it.node,
        has_older_release: false,
        known_until: it.known_until_ms.map(Timestamp),
    });
    Ok(Json(LastDownloads {
        asked_at,
        versions: collected.versions,
        missing_nodes: missing.collect(),
    }))
}
