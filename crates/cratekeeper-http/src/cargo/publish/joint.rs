//! `PUT /api/v1/publish`: publishes versions of several crates in one step.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Request, State};
use cratekeeper_api::{PackedVersion, PublishResponse};
use cratekeeper_domain::{
    Command, Publish, PublishFrame, Rejection, ValidatedUpload, reject_versions, shown,
    validate_packed,
};
use cratekeeper_faults::point;
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_wire::encode_command;
use futures::{StreamExt, TryStreamExt, stream};
use tokio::time::Instant;

use super::outcome::{Outcome, Receipt, respond};
use super::warnings::warn_of_own_crates;
use super::{commit, identify_publisher, preflight, public_names};
use crate::error::ApiError;
use crate::limits::{
    JOINT_CALLS_MAX, JOINT_FACTS_BYTES_MAX, JOINT_JSON_BYTES_MAX, JOINT_PUBLISH_TIME_MAX,
    JOINT_VERSIONS_MAX,
};
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::{Caller, visibility_for};
use crate::request::query::parameter;
use crate::uploads::{Slot, Uploads, new_spool, no_disk_access, validate_file};

const SLOW_STORE_MESSAGE: &str = "storing the tarballs takes too long. Nothing was published yet, but this node continues to store them; publish again in a minute";

/// A completely received version.
struct ReceivedVersion {
    packed: PackedVersion,
    tarball: SpooledFile,
}

/// A version whose tarball is valid.
struct ValidatedVersion {
    /// Name and version, for messages.
    label: String,
    upload: ValidatedUpload,
    tarball: SpooledFile,
}

/// Publish several crates in one step.
///
/// Either all versions are published, or none. Every ready node then shows all of them. They can depend on each other.
///
/// The body contains a frame for each version, as for `PUT /api/v1/crates/new`, one after the other. Its JSON document needs only `name` and
/// `vers`, because everything else comes from the tarball's Cargo.toml. If that names this registry by another URL, add the URL as `index_url`.
///
/// There can be up to 500 versions, of different crates. Together, their tarballs can have the size that the registry allows for one. Versions
/// that are already published with the same tarball are left out, so the request can be repeated. An empty body only checks whether the caller
/// could publish something. If versions are rejected, `detail` has a line for each.
///
/// With `dry_run=true`, the registry checks everything and returns the same warnings and rejections, but publishes and stores nothing.
#[utoipa::path(
    put, path = "/api/v1/publish", operation_id = "publish_versions", tag = "crates",
    params(("dry_run" = Option<bool>, Query, description = "Whether to check the versions without publishing them. Default: false.")),
    request_body(content_type = "application/octet-stream", description = "The frames."),
    responses(
        (status = 200, description = "All versions are published, or could be.", body = PublishResponse),
        (status = 400, description = "A frame, tarball or manifest is invalid. `detail` gives the reasons."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, the account does not own a crate, or the quota of its team is used up."),
        (status = 409, description = "A version exists with different content, or the name of a crate is too similar to that of another one."),
        (status = 413, description = "The tarballs exceed this registry's size limit."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn publish_all(
    State(app): State<Arc<App>>,
    Extension(uploads): Extension<Uploads>,
    request: Request,
) -> Result<Json<PublishResponse>, ApiError> {
    respond(publish_together(&app, &uploads, request)).await
}

async fn publish_together(
    app: &Arc<App>,
    uploads: &Uploads,
    request: Request,
) -> Result<Receipt, ApiError> {
    let is_dry_run = is_dry_run(request.uri().query())?;
    let (caller, body) = identify_publisher(app, request).await?;

    // Held until everything is stored, also if the client disconnects.
    let slot = Arc::new(uploads.slot(JOINT_PUBLISH_TIME_MAX).await?);
    let received = receive(app, body).await?;
    point!("body-spooled");
    if received.is_empty() {
        return Ok(Receipt { outcome: Outcome::DryRun, warnings: Vec::new() });
    }

    let deadline = Instant::now() + slot.answer_within;
    let validated = validate(app, received, &slot).await?;
    let warnings = warnings(app, &caller, &validated).await?;

    let (versions, tarballs): (Vec<_>, Vec<_>) =
        validated.into_iter().map(ValidatedVersion::split).unzip();
    let request = caller.request(Command::PublishAll(versions)).await?;
    check_size(&request.command)?;
    preflight(app, &caller, &request, deadline).await?;
    if is_dry_run {
        return Ok(Receipt { outcome: Outcome::DryRun, warnings });
    }

    let store = store_all(app, uploads, tarballs, &slot);
    let outcome = commit(app, store, request, deadline, SLOW_STORE_MESSAGE).await?;
    Ok(Receipt { outcome, warnings })
}

fn is_dry_run(query: Option<&str>) -> Result<bool, Rejection> {
    match parameter(query, "dry_run").as_deref() {
        None | Some("false") => Ok(false),
        Some("true") => Ok(true),
        Some(other) => Err(Rejection::invalid(format!(
            "invalid `dry_run` parameter `{}`: expected `true` or `false`",
            shown(other)
        ))),
    }
}

impl ValidatedVersion {
    fn split(self) -> (Publish, SpooledFile) {
        let publish = Publish {
            facts: self.upload.facts,
            checksum: self.tarball.checksum,
            tarball_bytes: self.tarball.bytes,
            imported: None,
        };
        (publish, self.tarball)
    }
}

/// Receives all frames.
async fn receive(app: &App, mut incoming: IncomingBody) -> Result<Vec<ReceivedVersion>, ApiError> {
    if !app.cluster.has_room() {
        return Err(ApiError::disk_full());
    }
    let settings = &app.settings;
    let begin = || {
        let frame = PublishFrame::new(JOINT_JSON_BYTES_MAX, settings.tarball_bytes_max);
        (frame, new_spool(app))
    };
    let bytes_max = u64::from(settings.tarball_bytes_max);

    let mut received = Vec::new();
    let mut bytes = 0;
    let mut current = None;
    while let Some(piece) = incoming.next().await? {
        let mut rest = &piece[..];
        while !rest.is_empty() {
            let (frame, spool) = current.get_or_insert_with(begin);
            let tarball = frame.take(&mut rest)?;
            bytes += tarball.len() as u64;
            if bytes_max < bytes || received.len() == JOINT_VERSIONS_MAX {
                return Err(too_large(bytes_max));
            }
            spool.write(tarball).await.map_err(no_disk_access)?;
            if frame.is_complete()
                && let Some((frame, spool)) = current.take()
            {
                received.push(ReceivedVersion {
                    packed: parse_json(&frame.finish()?)?,
                    tarball: spool.finish().await.map_err(no_disk_access)?,
                });
            }
        }
    }
    if let Some((frame, _)) = current {
        // The last frame is incomplete, and this error names the missing part.
        frame.finish()?;
    }
    Ok(received)
}

fn too_large(bytes_max: u64) -> ApiError {
    let sentence = format!(
        "the request is too large: maximum {JOINT_VERSIONS_MAX} versions, whose tarballs have {bytes_max} bytes together; publish some of them first, or ask an administrator for a higher `http.tarball_bytes_max`"
    );
    Rejection::too_large(sentence).into()
}

/// Validates all tarballs. The error has a line for each that is rejected.
async fn validate(
    app: &Arc<App>,
    received: Vec<ReceivedVersion>,
    slot: &Arc<Slot>,
) -> Result<Vec<ValidatedVersion>, ApiError> {
    let mut validated = Vec::new();
    let mut rejected = Vec::new();
    for ReceivedVersion { packed, tarball } in received {
        let label = format!("{} {}", shown(&packed.name), shown(&packed.vers));
        let app = Arc::clone(app);
        let slot = Arc::clone(slot);
        let validating = validate_file(tarball, move |content, bytes| {
            let _slot = slot;
            let PackedVersion { name, vers, index_url } = &packed;
            Ok(validate_packed(name, vers, index_url, content, bytes, &app.settings.rules))
        });
        match validating.await? {
            (tarball, Ok(upload)) => validated.push(ValidatedVersion { label, upload, tarball }),
            (_, Err(rejection)) => rejected.push((label, rejection)),
        }
    }
    reject_versions(&rejected)?;
    Ok(validated)
}

/// Returns the warnings for the publisher. Fails if builds could no longer get a public crate.
async fn warnings(
    app: &App,
    caller: &Caller,
    validated: &[ValidatedVersion],
) -> Result<Vec<String>, ApiError> {
    let visibility = visibility_for(app, Some(caller));
    let mut warnings = Vec::new();
    for ValidatedVersion { label, upload, .. } in validated {
        let own = warn_of_own_crates(app, &visibility, &upload.facts)?;
        warnings.extend(upload.warnings.iter().chain(&own).map(|it| format!("{label}: {it}")));
    }

    let crates: Vec<_> =
        validated.iter().map(|it| (&it.upload.facts.name, it.tarball.checksum)).collect();
    warnings.extend(public_names::compare(app, &crates).await?);
    Ok(warnings)
}

/// Rejects a command that is too large to be sent to the leader.
fn check_size(command: &Command) -> Result<(), Rejection> {
    let bytes = encode_command(command).len();
    if bytes <= JOINT_FACTS_BYTES_MAX {
        return Ok(());
    }
    let sentence = format!(
        "the manifests are too large: {bytes} bytes together, maximum {JOINT_FACTS_BYTES_MAX}; publish some of the crates first"
    );
    Err(Rejection::too_large(sentence))
}

async fn store_all(
    app: &App,
    uploads: &Uploads,
    tarballs: Vec<SpooledFile>,
    slot: &Arc<Slot>,
) -> Result<(), ApiError> {
    let writes: Vec<_> = tarballs
        .into_iter()
        .map(|tarball| uploads.store(&app.store, tarball, Arc::clone(slot)))
        .collect();
    stream::iter(writes).buffer_unordered(JOINT_CALLS_MAX).try_collect().await
}
