//! `PUT /api/v1/crates/new`: publishes a version of a crate.

pub(crate) mod joint;
mod public_names;
mod warnings;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, FromRequestParts, Request, State};
use cratekeeper_api::{PublishResponse, Warnings};
use cratekeeper_cluster::CommandOutcome;
use cratekeeper_domain::{
    CrateCommand, CrateName, Publish, PublishFrame, Rejection, RejectionKind, Scope,
    ValidatedUpload, validate_upload,
};
use cratekeeper_faults::point;
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;
use tokio::time::{Instant, timeout_at};
use warnings::{warn_if_yanked, warn_of_own_crates};

use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::uploads::quotas::admit_events;
use crate::uploads::{Slot, Uploads, receive_file, validate_file};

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
    measured(publish_one(app, uploads, request)).await
}

/// Waits for a publish and measures it. Its result contains the outcome for the metrics.
async fn measured(
    publishing: impl Future<Output = Result<(PublishResponse, &'static str), ApiError>>,
) -> Result<Json<PublishResponse>, ApiError> {
    let mut measured = Measured { started: Instant::now(), outcome: "abandoned" };
    let outcome = publishing.await;
    measured.outcome = match &outcome {
        Ok((_, outcome)) => *outcome,
        Err(error) => error.kind().label(),
    };
    outcome.map(|(published, _)| Json(published))
}

/// Counts every publish, even if the client disconnects.
struct Measured {
    started: Instant,
    outcome: &'static str,
}

impl Drop for Measured {
    fn drop(&mut self) {
        metrics::counter!("cratekeeper_publishes_total", "outcome" => self.outcome).increment(1);
        metrics::histogram!("cratekeeper_publish_duration_seconds")
            .record(self.started.elapsed().as_secs_f64());
    }
}

async fn publish_one(
    app: Arc<App>,
    uploads: Uploads,
    request: Request,
) -> Result<(PublishResponse, &'static str), ApiError> {
    let (mut parts, body) = request.into_parts();
    let incoming = IncomingBody::new(&parts.headers, body, app.settings.body_idle_timeout);
    let caller = Caller::from_request_parts(&mut parts, &app).await?;
    may_publish_something(&caller)?;
    let upload = receive(&app, &uploads, incoming).await?;
    point!("body-spooled");

    let deadline = Instant::now() + upload.slot.answer_within;
    let (validated, tarball, slot) = validate(&app, upload).await?;
    may_publish(&caller, &validated.facts.name)?;
    if validated.imported.is_some() {
        caller.require(Scope::Admin, None)?;
    }
    let mut warnings = validated.warnings;
    let visibility = visibility_for(&app, Some(&caller));
    warnings.extend(warn_of_own_crates(&app, &visibility, &validated.facts)?);
    let crates = [(&validated.facts.name, tarball.checksum)];
    warnings.extend(public_names::compare(&app, &crates).await?);

    let (name, version) = (validated.facts.name.clone(), validated.facts.version.clone());
    let command = CrateCommand::Publish(Box::new(Publish {
        facts: validated.facts,
        checksum: tarball.checksum,
        tarball_bytes: tarball.bytes,
        imported: validated.imported,
    }));
    // Check first whether the leader would reject the publish, so that no unused tarball is stored.
    let request = caller.request(command).await?;
    let predicted = app.cluster.dry_run(&request, deadline).await?;
    admit_events(&app, &caller, &predicted).await?;

    point!("tarball-before-put");
    // Store the tarball first. A tarball without an event only wastes space, but an event without its tarball would be a broken version.
    let stored = uploads.store(&app.store, tarball, slot);
    timeout_at(deadline, stored).await.map_err(|_| {
        ApiError::unavailable("storing the tarball takes longer than cargo waits. Nothing was published yet, but this node continues to store it; publish again in a minute")
    })??;
    point!("tarball-put");
    let executed = app.cluster.execute(request, deadline).await?;
    point!("publish-before-answer");
    if executed.events.is_empty() {
        warnings.extend(warn_if_yanked(&app, &name, &version));
    }
    Ok((published(warnings), outcome(&executed)))
}

/// Returns the outcome of a successful publish for the metrics.
fn outcome(executed: &CommandOutcome) -> &'static str {
    if executed.events.is_empty() { "already" } else { "accepted" }
}

fn published(warnings: Vec<String>) -> PublishResponse {
    let warnings =
        Warnings { invalid_categories: Vec::new(), invalid_badges: Vec::new(), other: warnings };
    PublishResponse { warnings }
}

/// Receives the whole body.
async fn receive(app: &App, uploads: &Uploads, incoming: IncomingBody) -> Result<Upload, ApiError> {
    let settings = &app.settings;
    let bytes_max = 8 + u64::from(settings.json_bytes_max) + u64::from(settings.tarball_bytes_max);
    if incoming.claimed_bytes.is_some_and(|claimed| claimed > bytes_max) {
        return Err(Rejection::new(
            RejectionKind::TooLarge,
            format!(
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

/// Checks whether the token may publish anything, before the body is received.
fn may_publish_something(caller: &Caller) -> Result<(), ApiError> {
    let grant = caller.authenticate()?;
    if !caller.account.role.allows(Scope::PublishUpdate) {
        // Such a person cannot create a token that may publish.
        return caller.require(Scope::PublishUpdate, None);
    }
    if grant.has(Scope::PublishUpdate) || grant.has(Scope::PublishNew) {
        return Ok(());
    }
    Err(Rejection::new(
        RejectionKind::Forbidden,
        "this token has neither the scope `publish-new` nor `publish-update`; use one that has them",
    )
    .into())
}

/// Checks permissions with the data of this node, only to reject early. The leader decides whether the crate is new and who owns it.
fn may_publish(caller: &Caller, krate: &CrateName) -> Result<(), ApiError> {
    let package = krate.id();
    caller
        .require(Scope::PublishUpdate, Some(&package))
        .or_else(|_| caller.require(Scope::PublishNew, Some(&package)))
}
