//! The logs of failed builds. Each is a record in blob storage, named after the checksum of the version's tarball.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use cratekeeper_api::{Acknowledgment, DocsFailure};
use cratekeeper_domain::limits::DOCS_LOG_BYTES_MAX;
use cratekeeper_domain::{Checksum, CrateName, Rejection, Version, is_hidden};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::body::{parse_json, read_small};
use cratekeeper_http::request::caller::{Caller, unconfirmed, visibility_for};
use cratekeeper_http::request::confirmed::ConfirmedCaller;
use cratekeeper_http::request::lookup::crates;
use cratekeeper_http::schema::VersionPath;
use cratekeeper_services::app::App;
use cratekeeper_store::RecordStoreError;
use http::HeaderMap;
use serde::Deserialize;
use serde_json::json;

use super::upload::admit;

#[derive(Deserialize)]
pub(super) struct FailureRecord {
    pub(super) time_ms: u64,
    pub(super) log: String,
}

/// Report that the documentation of a version failed to build.
///
/// Replaces an earlier report. While the version has no documentation, its owners and administrators see the log on its page.
/// Needs the scope `publish-update` and ownership, or the scope `docs`.
#[utoipa::path(
    put, path = "/api/v1/crates/{name}/{version}/docs/failure", operation_id = "report_docs_failure", tag = "crates",
    params(VersionPath),
    request_body = DocsFailure,
    responses(
        (status = 200, description = "The report is stored.", body = Acknowledgment),
        (status = 400, description = "Invalid crate name, version or JSON."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, or the account does not own the crate."),
        (status = 404, description = "There is no such crate or version."),
        (status = 413, description = "The log is too large."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn report(
    State(app): State<Arc<App>>,
    ConfirmedCaller(caller): ConfirmedCaller<Caller>,
    Path(VersionPath { name, version }): Path<VersionPath>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Acknowledgment>, ApiError> {
    // No command follows that the leader could reject, so the dry run must have a result.
    admit(&caller, &CrateName::parse(&name)?, &Version::parse(&version)?)
        .await?
        .ok_or_else(unconfirmed)?;
    let tarball = crates::tarball(&app, &visibility_for(&app, Some(&caller)), &name, &version)?;

    let DocsFailure { mut log } =
        parse_json(&read_small(&headers, body, app.settings.body_idle_timeout).await?)?;
    if log.len() > DOCS_LOG_BYTES_MAX {
        let sentence =
            format!("the log is too large; send only its last {DOCS_LOG_BYTES_MAX} bytes");
        return Err(Rejection::too_large(sentence).into());
    }
    log.retain(|letter| {
        matches!(letter, '\n' | '\t') || !(letter.is_control() || is_hidden(letter))
    });

    let record = json!({"time_ms": app.cluster.time_ms(), "log": log}).to_string();
    let stored =
        app.store.docs_failure_records().put(&tarball.checksum.to_string(), record.into()).await;
    stored.map_err(|error| ApiError::disturbed("cannot write the log to blob storage", error))?;
    Ok(Json(Acknowledgment::DONE))
}

/// Returns the last failure of the version with this tarball. A corrupt record counts as lost.
pub(super) async fn read(
    app: &App,
    tarball: &Checksum,
) -> Result<Option<FailureRecord>, RecordStoreError> {
    let record = app.store.docs_failure_records().content(&tarball.to_string()).await?;
    Ok(record.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
}
