//! Refuses new uploads of a team that has used all of its quota for an hour.
//!
//! A refusal tells how much a team stores, so everything here comes after the check whether the caller may publish the package.

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, DryRunEvents, ReadError};
use cratekeeper_domain::{
    ContentDigest, CrateEvent, CrateName, Event, ImageEvent, ImageName, PackageEvent, PackageId,
    PackagePart, StreamId, Version,
};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::quotas::{FullQuota, full_quota};
use futures::future::BoxFuture;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::catch_up;

/// Returns the quota of the package if it is used up. This node then knows all uploads and changes that were acknowledged before.
pub(crate) async fn used_up(app: &Arc<App>, id: &PackageId) -> Result<Option<FullQuota>, ApiError> {
    if full_quota(app, id).await?.is_none() {
        return Ok(None);
    }
    catch_up(app).await?;
    Ok(full_quota(app, id).await?)
}

pub(crate) async fn refusal(app: &Arc<App>, caller: &Caller, quota: &FullQuota) -> ApiError {
    let sentence = quota.refusal(app, visibility_for(app, Some(caller))).await;
    sentence.map_or_else(ApiError::from, ApiError::forbidden)
}

async fn admit(
    app: &Arc<App>,
    caller: &Caller,
    id: &PackageId,
    is_exempt: impl FnOnce(&Cluster) -> Result<bool, ReadError>,
) -> Result<(), ApiError> {
    match used_up(app, id).await? {
        Some(quota) if !is_exempt(&app.cluster)? => Err(refusal(app, caller, &quota).await),
        _ => Ok(()),
    }
}

/// Checks the events of a dry run, before anything is stored. Repeated uploads and new tags have no such events, and those of imports do not count.
pub(crate) async fn admit_events(
    app: &Arc<App>,
    caller: &Caller,
    predicted: &DryRunEvents,
) -> Result<(), ApiError> {
    for (stream, event) in predicted.iter().flatten() {
        let id = match (stream, event) {
            (
                StreamId::Crate(name),
                Event::Crate(
                    CrateEvent::VersionPublished { published_at_ms: None, .. }
                    | CrateEvent::DocsStored { .. },
                ),
            ) => name.id(),
            (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload }))
                if !upload.is_imported() =>
            {
                id.clone()
            }
            (StreamId::Image(image), Event::Image(ImageEvent::ManifestPushed { .. })) => image.id(),
            _ => continue,
        };
        admit(app, caller, &id, |_| Ok(false)).await?;
    }
    Ok(())
}

/// Checks documentation before it is received. Only its content shows whether it repeats what the version has.
pub fn admit_docs<'a>(
    app: &'a Arc<App>,
    caller: &'a Caller,
    krate: &'a CrateName,
    version: &'a Version,
) -> BoxFuture<'a, Result<(), ApiError>> {
    Box::pin(async move {
        let is_exempt = |cluster: &Cluster| {
            let known = cluster.read().version(&krate.canonical(), version)?;
            Ok(known.is_none_or(|(it, _)| it.docs.is_some()))
        };
        admit(app, caller, &krate.id(), is_exempt).await
    })
}

/// Checks a blob before it is received or mounted. `digest` is what the client has announced.
pub(crate) async fn admit_blob(
    app: &Arc<App>,
    caller: &Caller,
    image: &ImageName,
    digest: Option<&ContentDigest>,
) -> Result<(), ApiError> {
    let is_exempt = |cluster: &Cluster| {
        let known = digest.map(|it| cluster.read().image_blob(image, it)).transpose()?;
        Ok(known.flatten().is_some_and(|it| it.manifests > 0))
    };
    admit(app, caller, &image.id(), is_exempt).await
}

/// Returns whether an upload that has not arrived yet could repeat a file. Without `name`, it could repeat any file.
pub(crate) fn may_be_exempt(
    cluster: &Cluster,
    id: &PackageId,
    version: &str,
    name: Option<&str>,
) -> Result<bool, ReadError> {
    let package =
        cluster.read().package_parts(id, &[PackagePart::Version(version)])?.unwrap_or_default();
    let equal = package.equal_versions(id.format(), version).into_iter();
    let mut available = equal.filter_map(|(text, _)| package.available(text));
    Ok(available.any(|known| name.is_none_or(|name| known.files.contains_key(name))))
}
