//! `/api/v1/package/keep` and `/api/v1/package/restore`: owners protect releases from the retention rules, and cancel their deletions.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{KeepRequest, KeptRelease, Restoration};
use cratekeeper_domain::limits::RELEASES_PER_COMMAND_MAX;
use cratekeeper_domain::{Format, PackageId, ReleaseChange, Scope, shown};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::{RestorePlan, find_release};
use futures::future::BoxFuture;
use http::Uri;

use crate::api::package::{PackageParameter, ReleaseParameter};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{catch_up, package_parts};
use crate::request::query::parameter;
use crate::request::read_blocking::read_blocking;

/// Keep a release, whatever the retention rules say.
///
/// Its dependencies stay, too. For a tag, this keeps the manifest that it names now. Needs the scope `yank` and ownership.
#[utoipa::path(
    put, path = "/api/v1/package/keep", operation_id = "keep_release", tag = "packages",
    params(PackageParameter, ReleaseParameter), request_body = KeepRequest,
    responses(
        (status = 200, description = "The release is kept.", body = KeptRelease),
        (status = 400, description = "A parameter or the body is invalid, or the package is a crate."),
        (status = 403, description = "The token's scopes or patterns do not allow this, or the account does not own the package."),
        (status = 404, description = "There is no such package or release, or it was removed."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn put_keep(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<KeptRelease>, ApiError> {
    let (id, reference) = asked_for(&caller, &uri)?;
    let KeepRequest { reason } = body.json().await?;
    let kept = keep(&app, &caller, &id, &reference, Some(reason)).await?;
    Ok(Json(kept))
}

/// Let the retention rules decide about a release again.
///
/// Needs the scope `yank` and ownership.
#[utoipa::path(
    delete, path = "/api/v1/package/keep", operation_id = "stop_keeping_release", tag = "packages",
    params(PackageParameter, ReleaseParameter),
    responses(
        (status = 200, description = "The release is not kept. It may not have been kept before.", body = KeptRelease),
        (status = 400, description = "A parameter is invalid, or the package is a crate."),
        (status = 403, description = "The token's scopes or patterns do not allow this, or the account does not own the package."),
        (status = 404, description = "There is no such package or release."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn delete_keep(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<KeptRelease>, ApiError> {
    let (id, reference) = asked_for(&caller, &uri)?;
    Ok(Json(keep(&app, &caller, &id, &reference, None).await?))
}

/// Cancel the deletion of a release by a retention rule, whether or not it is marked yet.
///
/// This counts as a use, so its platforms, signatures and dependencies stay, too. It also brings back what release 0.5.0 has hidden. Needs the
/// scope `yank` and ownership.
#[utoipa::path(
    post, path = "/api/v1/package/restore", operation_id = "restore_release", tag = "packages",
    params(PackageParameter, ReleaseParameter),
    responses(
        (status = 200, description = "The release exists. It may have existed before.", body = Restoration),
        (status = 400, description = "A parameter is invalid, or the package is a crate."),
        (status = 403, description = "The token's scopes or patterns do not allow this, or the account does not own the package."),
        (status = 404, description = "There is no such package or release, or it was removed for good."),
        (status = 409, description = "A platform of the image was removed for good, or the name of the package is public by now."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn post_restore(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<Restoration>, ApiError> {
    let (id, reference) = asked_for(&caller, &uri)?;
    Ok(Json(restore(&app, &caller, &id, &reference).await?))
}

fn asked_for(caller: &Caller, uri: &Uri) -> Result<(PackageId, String), ApiError> {
    caller.authenticate()?;
    let id = PackageParameter::read(uri)?;
    caller.require(Scope::Yank, Some(&id))?;
    let wanted = parameter(uri.query(), "version").filter(|version| !version.is_empty());
    let reference = wanted.ok_or_else(|| {
        ApiError::invalid("the parameter `version` is missing: expected a version, tag or digest")
    })?;
    Ok((id, reference))
}

/// Keeps the release with this version, tag or digest. Without a reason, ends that.
pub fn keep<'a>(
    app: &'a Arc<App>,
    caller: &'a Caller,
    id: &'a PackageId,
    reference: &'a str,
    reason: Option<String>,
) -> BoxFuture<'a, Result<KeptRelease, ApiError>> {
    Box::pin(async move {
        let release = find(app, caller, id, reference).await?;
        let answer = KeptRelease {
            package: id.to_string(),
            release: release.clone(),
            kept: reason.is_some(),
        };
        let change = ReleaseChange::Keep { release, reason };
        caller.execute(change.of(id.clone())).await?;
        Ok(answer)
    })
}

/// Restores the release with this version, tag or digest, and all that belongs to it. After a failure, another call does the rest.
fn restore<'a>(
    app: &'a Arc<App>,
    caller: &'a Caller,
    id: &'a PackageId,
    reference: &'a str,
) -> BoxFuture<'a, Result<Restoration, ApiError>> {
    Box::pin(async move {
        let release = find(app, caller, id, reference).await?;
        let package = id.clone();
        let meant = release.clone();
        let mut plan =
            read_blocking(app, move |app| Ok(RestorePlan::read(&app.cluster, &package, &meant)?))
                .await?;
        for releases in plan.releases.chunks(RELEASES_PER_COMMAND_MAX).map(<[String]>::to_vec) {
            let change = ReleaseChange::Restore { releases };
            caller.execute_another(change.of(id.clone())).await?;
        }

        if !plan.releases.contains(&release) {
            plan.releases.push(release.clone());
        }
        // The leader checks the rights, and explains why a release cannot come back. Pages announce a deletion days before its mark, so this is
        // a use even without one.
        let change = ReleaseChange::Unschedule { releases: vec![release.clone()] };
        caller.execute_another(change.of(id.clone())).await?;

        let mut answer = Restoration {
            package: id.to_string(),
            dependencies: Vec::new(),
            release,
            restored: plan.releases,
            tags: Vec::new(),
            skipped_tags: Vec::new(),
            earlier_manifests: Vec::new(),
        };
        if let Some(image) = id.image() {
            for (tag, digest) in plan.tags {
                match app.cluster.read().image_tag(&image, &tag)? {
                    Some(now) if now.digest == digest => answer.tags.push(tag.to_string()),
                    _ => answer.skipped_tags.push(tag.to_string()),
                }
            }
        }
        Ok(answer)
    })
}

/// Returns the version or the digest that the caller means.
async fn find(
    app: &Arc<App>,
    caller: &Caller,
    id: &PackageId,
    reference: &str,
) -> Result<String, ApiError> {
    caller.require(Scope::Yank, Some(id))?;
    if id.format() == Format::Crate {
        return Err(ApiError::invalid(format!(
            "no retention rule removes {}, because crates always stay; for another format, use an ID such as `npm:{id}`",
            id.in_words()
        )));
    }
    catch_up(app).await?;

    let visibility = visibility_for(app, Some(caller));
    let (package, named) = (id.clone(), reference.to_owned());
    let finding = read_blocking(app, move |app| {
        package_parts(app, &visibility, &package, &[])?;
        Ok(find_release(&app.cluster, &package, &named)?)
    });
    finding.await?.ok_or_else(|| {
        let (image, tag) = (id.in_words(), shown(reference));
        ApiError::missing(format!(
            "{image} has no tag `{tag}`, and none of that name can be restored"
        ))
    })
}
