//! `PUT /api/v1/crates/new`: publishes a version of a crate.
//!
//! The node that gets the request does all expensive work: it receives, validates and stores the tarball. The leader only decides the command,
//! which names the tarball by its checksum.

pub(crate) mod joint;
mod outcome;
mod public_names;
mod warnings;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, FromRequestParts, Request, State};
use cratekeeper_api::PublishResponse;
use cratekeeper_cluster::Request as ClusterRequest;
use cratekeeper_domain::{
    CrateCommand, Publish, PublishFrame, Rejection, Scope, ValidatedUpload, validate_upload,
};
use cratekeeper_faults::point;
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;
use outcome::{Outcome, Receipt, respond};
use tokio::time::{Instant, timeout_at};
use warnings::{warn_if_yanked, warn_of_own_crates};

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::uploads::quotas::admit_events;
use crate::uploads::{Slot, Uploads, receive_file, validate_file};

/// Size of the two length fields in a frame.
const FRAME_OVERHEAD_BYTES: u64 = 8;
const SLOW_STORE_MESSAGE: &str = "storing the tarball takes longer than cargo waits. Nothing was published yet, but this node continues to store it; publish again in a minute";

/// A completely received body.
struct Upload {
    json: Vec<u8>,
    tarball: SpooledFile,
    slot: Slot,
}

/// Publish a version.
///
/// The body is a frame with four parts: the length of a JSON document as an unsigned 32-bit little-endian number, the document (see
/// "Publish" in the cargo reference), the length of the tarball in the same format, and the tarball (`.crate`). Name, version,
/// dependencies and features come from the tarball's Cargo.toml, and the document must match it. By default, the tarball can have up
/// to 100 MiB and the document up to 1 MiB. After the response, every ready node shows the version. Publishing the same tarball again
/// succeeds. Needs the scope `publish-new` for a new crate, or `publish-update` for a new version.
///
/// Administrators can add `import` to the document if the version comes from another registry: `published_at`, and optionally `index_urls` of that
/// registry and the `owners` of a new crate. Then only `name` and `vers` are needed in addition.
#[utoipa::path(
    put, path = "/api/v1/crates/new", operation_id = "publish_version", tag = "crates",
    request_body(content_type = "application/octet-stream", description = "The frame. cargo sends it without a content type."),
    responses(
        (status = 200, description = "The version is published.", body = PublishResponse),
        (status = 400, description = "The frame, document, tarball or manifest is invalid. `detail` gives the reason."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, the account does not own the crate, or the quota of its team is used up."),
        (status = 409, description = "The version exists with different content, or the name is too similar to that of another crate."),
        (status = 413, description = "The document or tarball exceeds this registry's size limit."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn publish(
    State(app): State<Arc<App>>,
    Extension(uploads): Extension<Uploads>,
    request: Request,
) -> Result<Json<PublishResponse>, ApiError> {
    respond(publish_one(&app, &uploads, request)).await
}

async fn publish_one(
    app: &Arc<App>,
    uploads: &Uploads,
    request: Request,
) -> Result<Receipt, ApiError> {
    let (caller, body) = identify_publisher(app, request).await?;
    let upload = receive(app, uploads, body).await?;
    point!("body-spooled");

    let deadline = Instant::now() + upload.slot.answer_within;
    let (validated, tarball, slot) = validate(app, upload).await?;
    authorize(&caller, &validated)?;

    let ValidatedUpload { facts, imported, mut warnings } = validated;
    warnings.extend(warn_of_own_crates(app, &visibility_for(app, Some(&caller)), &facts)?);
    warnings.extend(public_names::compare(app, &[(&facts.name, tarball.checksum)]).await?);

    let krate = facts.name.clone();
    let version = facts.version.clone();
    let publish =
        Publish { facts, checksum: tarball.checksum, tarball_bytes: tarball.bytes, imported };
    let request = caller.request(CrateCommand::Publish(Box::new(publish))).await?;
    preflight(app, &caller, &request, deadline).await?;

    let store = uploads.store(&app.store, tarball, slot);
    let outcome = commit(app, store, request, deadline, SLOW_STORE_MESSAGE).await?;
    if outcome == Outcome::AlreadyPublished {
        warnings.extend(warn_if_yanked(app, &krate, &version));
    }
    Ok(Receipt { outcome, warnings })
}

/// Rejects a caller who may publish nothing, before the body is received. Handlers use no extractor for this, so that metrics count the rejection.
async fn identify_publisher(
    app: &Arc<App>,
    request: Request,
) -> Result<(Caller, IncomingBody), ApiError> {
    let (mut parts, body) = request.into_parts();
    let caller = Caller::from_request_parts(&mut parts, app).await?;

    let grant = caller.authenticate()?;
    if !caller.account.role.allows(Scope::PublishUpdate) {
        // Another token would not help, so the error must name the role.
        caller.require(Scope::PublishUpdate, None)?;
    } else if !grant.has(Scope::PublishUpdate) && !grant.has(Scope::PublishNew) {
        return Err(ApiError::forbidden(
            "this token has neither the scope `publish-new` nor `publish-update`; use one that has them",
        ));
    }
    Ok((caller, IncomingBody::new(&parts.headers, body, app.settings.body_idle_timeout)))
}

/// Waits for a slot, and then receives the whole body.
async fn receive(app: &App, uploads: &Uploads, incoming: IncomingBody) -> Result<Upload, ApiError> {
    let settings = &app.settings;
    let bytes_max = FRAME_OVERHEAD_BYTES
        + u64::from(settings.json_bytes_max)
        + u64::from(settings.tarball_bytes_max);
    if incoming.claimed_bytes.is_some_and(|claimed| claimed > bytes_max) {
        return Err(Rejection::too_large(format!(
                "the upload is too large: the maximum for a tarball is {} bytes; leave out files that users do not need (`exclude` in Cargo.toml), or ask an administrator to raise `http.tarball_bytes_max`",
                settings.tarball_bytes_max
            ),
        )
        .into());
    }

    let slot = uploads.slot(settings.publish_deadline).await?;
    let mut frame = PublishFrame::new(settings.json_bytes_max, settings.tarball_bytes_max);
    let tarball = receive_file(app, incoming, |piece| frame.feed(piece)).await?;
    Ok(Upload { json: frame.finish()?, tarball, slot })
}

/// Validates the tarball, and compares its manifest with the JSON document.
async fn validate(
    app: &Arc<App>,
    upload: Upload,
) -> Result<(ValidatedUpload, SpooledFile, Slot), ApiError> {
    let app = Arc::clone(app);
    let Upload { json, tarball, slot } = upload;
    let (tarball, (validated, slot)) = validate_file(tarball, move |content, bytes| {
        let validated = validate_upload(&json, content, bytes, &app.settings.rules)?;
        // The slot is held until this is done. Clients that disconnect can therefore not cause more work than there are slots.
        Ok((validated, slot))
    })
    .await?;
    Ok((validated, tarball, slot))
}

/// Checks permissions with the data of this node, only to reject early. The leader decides whether the crate is new and who owns it.
fn authorize(caller: &Caller, upload: &ValidatedUpload) -> Result<(), ApiError> {
    let package = upload.facts.name.id();
    caller
        .require(Scope::PublishUpdate, Some(&package))
        .or_else(|_| caller.require(Scope::PublishNew, Some(&package)))?;
    if upload.imported.is_some() {
        caller.require(Scope::Admin, None)?;
    }
    Ok(())
}

/// Fails if the leader would reject the request or a quota is used up, so that no unused tarball is stored.
async fn preflight(
    app: &Arc<App>,
    caller: &Caller,
    request: &ClusterRequest,
    deadline: Instant,
) -> Result<(), ApiError> {
    let events = app.cluster.dry_run(request, deadline).await?;
    admit_events(app, caller, &events).await
}

/// Waits for `store` to write the tarballs, and only then executes the request. A tarball without an event only wastes space, but an event without
/// its tarball would be a broken version.
async fn commit(
    app: &App,
    store: impl Future<Output = Result<(), ApiError>>,
    request: ClusterRequest,
    deadline: Instant,
    slow_store_message: &str,
) -> Result<Outcome, ApiError> {
    point!("tarball-before-put");
    timeout_at(deadline, store).await.map_err(|_| ApiError::unavailable(slow_store_message))??;
    point!("tarball-put");

    let executed = app.cluster.execute(request, deadline).await?;
    point!("publish-before-answer");
    Ok(if executed.events.is_empty() { Outcome::AlreadyPublished } else { Outcome::Published })
}
