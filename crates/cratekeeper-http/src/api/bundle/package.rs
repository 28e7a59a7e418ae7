//! `/api/v1/upstreams/{upstream}/bundle/package`: what the history knows about a public package.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use cratekeeper_api::{BundleFile, BundleOffer, BundlePackage, BundleWishes, OfferedFile};
use cratekeeper_domain::limits::PUBLIC_REMOVALS_PER_COMMAND_MAX;
use cratekeeper_domain::{Checksum, Format, PolicyVerdict, PublicCommand, PublicFile, PublicId};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::Reload;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use cratekeeper_services::app::App;

use super::file::is_stored;
use super::{BundleRequest, UpstreamPath, execute};
use crate::error::ApiError;
use crate::limits::IMPORT_BYTES_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::Caller;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;

/// Get the changes of a public package, for a bundle.
///
/// Sends no request to the upstream. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/bundle/package", operation_id = "get_bundle_package", tag = "mirrors",
    params(
        UpstreamPath,
        ("name" = String, Query, description = "Name of the package."),
        ("since_ms" = Option<u64>, Query, description = "Time since which changes count, in milliseconds since 1970. Default: 0."),
    ),
    responses(
        (status = 200, description = "The changes.", body = BundlePackage),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream, or the name is private."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    // Another node may have returned the events, so this one must not be behind.
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
) -> Result<Json<BundlePackage>, ApiError> {
    let (app, mirror, id) = (&request.app, &request.mirror, request.public_id()?);
    let (since_ms, time_ms) = (request.since_ms()?, app.cluster.time_ms());
    let has_new_document = mirror.documents.has_changed(&id, since_ms).await?;
    let recorded = app.cluster.read().public_package(&id)?.package;
    let mut files = Vec::from_iter(recorded.files.into_values());
    files.retain(|file| file.object.is_some() && since_ms <= file.changed_ms);
    let denied = denied_versions(app, mirror, &id, &files).await?;
    files.retain(|file| !denied.contains(&file.version));
    let described = files.into_iter().map(|file| BundleFile {
        name: file.name,
        version: file.version,
        license: file.license,
        sha256: file.checksum.to_string(),
        bytes: file.bytes,
    });
    Ok(Json(BundlePackage {
        time_ms,
        has_new_document,
        removed: Vec::from_iter(recorded.removed),
        files: described.collect(),
    }))
}

/// Malware must not get into an air-gapped network. But the layers of a denied image can also be those of an allowed one.
async fn denied_versions(
    app: &App,
    mirror: &PublicMirror,
    id: &PublicId,
    files: &[PublicFile],
) -> Result<BTreeSet<String>, ApiError> {
    if files.is_empty() || id.format() == Format::Image {
        return Ok(BTreeSet::new());
    }
    app.mirrors.osv.ready(id.format()).await?;
    // Another node may have added the version or its time to the document.
    let document = mirror.documents.stored(id, Reload::Always).await?;
    let listed = document.map(|it| Arc::clone(&it.versions));
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    let mut versions = BTreeSet::from_iter(files.iter().map(|file| file.version.clone()));
    versions.retain(|version| {
        let judged = verdicts.at(listed.as_deref(), app.cluster.time_ms()).explain(version);
        matches!(judged.verdict, PolicyVerdict::Denied { .. })
    });
    Ok(versions)
}

/// Offer a public package of a bundle.
///
/// Records removed versions and accepted checksums, and returns which files the registry needs. It never restores a version. Needs the
/// scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/upstreams/{upstream}/bundle/package", operation_id = "offer_bundle_package", tag = "mirrors",
    params(UpstreamPath, ("name" = String, Query, description = "Name of the package.")),
    request_body = BundleOffer,
    responses(
        (status = 200, description = "The files that the registry needs.", body = BundleWishes),
        (status = 400, description = "A parameter or the body is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream."),
        (status = 413, description = "The body is larger than 8 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn offer(
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    request: BundleRequest,
    body: IncomingBody,
) -> Result<Json<BundleWishes>, ApiError> {
    let (app, mirror, id) = (&request.app, &request.mirror, request.id()?);
    let offer: BundleOffer = parse_json(&body.read_up_to(IMPORT_BYTES_MAX).await?)?;
    let mut wishes = BundleWishes::default();
    if !is_public(&app.cluster, id.package())? {
        wishes.private = true;
        return Ok(Json(wishes));
    }
    let mut recorded = app.cluster.read().public_package(&id)?.package;
    let mut removed = offer.removed;
    removed.retain(|version| !recorded.removed.contains(version));
    record_removals(app, &id, &removed).await?;
    for file in &offer.accepted {
        if let Some(known) = recorded.files.get_mut(&file.name) {
            accept(&caller, mirror, &id, known, file).await?;
        }
    }
    for file in offer.files {
        match recorded.files.get(&file.name) {
            Some(known) if known.checksum != Checksum::parse(&file.sha256)? => {
                wishes.different.push(file.name);
            }
            Some(known) if is_stored(app, known).await? => {}
            Some(_) | None => wishes.wanted.push(file.name),
        }
    }
    Ok(Json(wishes))
}

async fn record_removals(app: &App, id: &PublicId, versions: &[String]) -> Result<(), ApiError> {
    for some in versions.chunks(PUBLIC_REMOVALS_PER_COMMAND_MAX) {
        let command = PublicCommand::RecordPublicRemovals {
            package: id.clone(),
            removed: some.iter().cloned().collect(),
            restored: BTreeSet::new(),
        };
        execute(app, command).await?;
    }
    Ok(())
}

/// Also changes `known`, because this node may get the event only later.
async fn accept(
    caller: &Caller,
    mirror: &PublicMirror,
    id: &PublicId,
    known: &mut PublicFile,
    accepted: &OfferedFile,
) -> Result<(), ApiError> {
    let checksum = Checksum::parse(&accepted.sha256)?;
    if known.checksum == checksum {
        return Ok(());
    }
    let command =
        PublicCommand::AcceptPublicFile { package: id.clone(), file: known.name.clone(), checksum };
    caller.execute_another(command).await?;
    known.checksum = checksum;
    if known.object.take().is_some() {
        mirror.files.has_cleaned(known.bytes);
    }
    Ok(())
}
