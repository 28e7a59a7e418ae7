//! The manifests that a retention rule of release 0.5.0 has hidden, and that can still come back.

use cratekeeper_api::{Package, RemovedManifest};

use crate::client::{Api, parse};

/// Earlier releases ignore the parameter, and return none.
pub(super) async fn read(package: &str, api: &Api) -> anyhow::Result<Vec<RemovedManifest>> {
    let query = [("id", package), ("removed", "true"), ("limit", "1000")]
        .map(|(key, value)| (key, value.to_owned()));
    let found: Package = parse(&api.all(&["package"], &query, "removed_manifests").await?)?;
    Ok(found.removed_manifests)
}
