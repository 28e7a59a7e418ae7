//! `/api/v1/backup…`: returns the history byte for byte, for backups.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{Extension, FromRef, Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use cratekeeper_api::{CheckedTarballs, MetadataPage, Position, PositionAt};
use cratekeeper_backup::{check_events, is_metadata_name, list_metadata, packages_at, read_record};
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Checksum, ObjectId};
use cratekeeper_services::app::App;
use cratekeeper_store::{ChunkStream, Store, StoreError};
use cratekeeper_wire::backup::frame_record;
use futures::{Stream, StreamExt, stream};
use http::Uri;
use http::header::CONTENT_TYPE;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::ApiError;
use crate::limits::{BACKUP_BATCH_BYTES, BACKUP_STREAMS_MAX};
use crate::request::extractors::Admin;
use crate::request::query::{number, parameter};

/// All that these handlers may read. It has no cache, so a backup gets what blob storage really contains.
pub struct BackupSource {
    cluster: Cluster,
    store: Store,
    packages_in_backups: bool,
}

impl FromRef<Arc<App>> for BackupSource {
    fn from_ref(app: &Arc<App>) -> BackupSource {
        BackupSource {
            cluster: app.cluster.clone(),
            store: app.store.clone(),
            packages_in_backups: app.settings.packages_in_backups,
        }
    }
}

const NO_STORE: &str = "cannot read the blob storage";

/// Limits the number of backups that are read at the same time.
#[derive(Clone)]
pub struct BackupSlots(Arc<Semaphore>);

impl Default for BackupSlots {
    fn default() -> BackupSlots {
        BackupSlots(Arc::new(Semaphore::new(BACKUP_STREAMS_MAX)))
    }
}

/// Get the position of the event log.
///
/// Returns the identity of the event log, its newest event on this node, and the chain hash at the sequence number `at`.
#[utoipa::path(
    get, path = "/api/v1/backup", operation_id = "get_backup_position", tag = "history",
    params(("at" = Option<u64>, Query, description = "Sequence number to return the chain hash for. Default: 0.")),
    responses(
        (status = 200, description = "Cluster, history, newest sequence number and chain hash.", body = Position),
        (status = 400, description = "`at` is not a number."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn position(
    State(source): State<BackupSource>,
    _admin: Admin,
    uri: Uri,
) -> Result<Json<Position>, ApiError> {
    let at = number(uri.query(), "at")?.unwrap_or(0);
    let head = source.cluster.history()?;
    let chain_there = source.cluster.chain_hash_at(at)?;
    Ok(Json(Position {
        release: env!("CARGO_PKG_VERSION").to_owned(),
        cluster: head.cluster,
        history: head.history,
        sequence: head.sequence,
        chain: hex::encode(head.chain),
        at: PositionAt { sequence: at, chain: chain_there.map(hex::encode) },
        packages: packages_at(&source.store, source.packages_in_backups),
    }))
}

/// Read the raw records of the event log.
///
/// Returns the records after `after` up to `until`, as stored. Each follows its length. If the body ends early, it is incomplete.
#[utoipa::path(
    get, path = "/api/v1/backup/records", operation_id = "read_backup_records", tag = "history",
    params(
        ("after" = Option<u64>, Query, description = "Start after this sequence number. Default: 0, the beginning."),
        ("until" = Option<u64>, Query, description = "Last sequence number to include. Default: the newest."),
    ),
    responses(
        (status = 200, description = "The records, in order.", body = Vec<u8>, content_type = "application/octet-stream"),
        (status = 400, description = "`after` or `until` is not a number."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub async fn records(
    State(source): State<BackupSource>,
    Extension(slots): Extension<BackupSlots>,
    _admin: Admin,
    uri: Uri,
) -> Result<Response, ApiError> {
    let after = number(uri.query(), "after")?.unwrap_or(0);
    let newest = source.cluster.history()?.sequence;
    let until = number(uri.query(), "until")?.unwrap_or(newest);
    if newest < until {
        return Err(ApiError::unavailable(format!(
            "this node has events only up to {newest}, not yet up to {until}; try again in a moment"
        )));
    }
    let slot = Arc::clone(&slots.0).try_acquire_owned().map_err(|_| {
        ApiError::unavailable(format!(
            "this node is already serving {BACKUP_STREAMS_MAX} backups; use another node, or try again later"
        ))
    })?;
    let body = Body::from_stream(stream_of(source.cluster.clone(), after, until, slot));
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body).into_response())
}

/// Streams the records. If this node cannot read, the stream ends early. The client notices that and continues on another node.
fn stream_of(
    cluster: Cluster,
    after: u64,
    until: u64,
    slot: OwnedSemaphorePermit,
) -> impl Stream<Item = Result<Bytes, Infallible>> {
    stream::unfold((cluster, after, slot), move |(cluster, after, slot)| async move {
        if until <= after {
            return None;
        }
        let reading = cluster.clone();
        let read = spawn_blocking(move || reading.records(after, until, BACKUP_BATCH_BYTES));
        let records = match read.await.ok()? {
            Ok(records) => records,
            Err(error) => {
                tracing::error!(%error, after, "a backup that was being read broke off");
                return None;
            }
        };
        let mut frames = Vec::new();
        for record in &records {
            frame_record(&mut frames, record);
        }
        let after = after + records.len() as u64;
        (!records.is_empty()).then(|| (Ok(frames.into()), (cluster, after, slot)))
    })
}

/// Check for missing tarballs.
///
/// Checks the tarballs of some of the events after `after` up to `until`. To continue, send `next` as `after`.
#[utoipa::path(
    get, path = "/api/v1/backup/tarballs", operation_id = "check_backup_tarballs", tag = "history",
    params(
        ("after" = Option<u64>, Query, description = "Start after this sequence number. Default: 0, the beginning."),
        ("until" = Option<u64>, Query, description = "Last sequence number to include. Default: the newest."),
    ),
    responses(
        (status = 200, description = "The number of checked tarballs, the missing ones, and where to continue.", body = CheckedTarballs),
        (status = 400, description = "`after` or `until` is not a number."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn tarballs(
    State(source): State<BackupSource>,
    _admin: Admin,
    uri: Uri,
) -> Result<Json<CheckedTarballs>, ApiError> {
    let after = number(uri.query(), "after")?.unwrap_or(0);
    let until = number(uri.query(), "until")?.unwrap_or(u64::MAX);
    let outcome = check_events(&source.cluster, &source.store, after, until).await;
    let checked = outcome.map_err(|error| ApiError::disturbed(NO_STORE, error))?;
    Ok(Json(checked))
}

/// List the metadata files of public packages.
///
/// They contain versions, tags and advisories, which are not in the event log. To continue, send the last name as `after`.
#[utoipa::path(
    get, path = "/api/v1/backup/metadata", operation_id = "list_backup_metadata", tag = "history",
    params(("after" = Option<String>, Query, description = "Start after this name. Default: the beginning.")),
    responses(
        (status = 200, description = "Up to 1,000 files.", body = MetadataPage),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn metadata_files(
    State(source): State<BackupSource>,
    _admin: Admin,
    uri: Uri,
) -> Result<Json<MetadataPage>, ApiError> {
    let after = parameter(uri.query(), "after").unwrap_or_default();
    let listed = list_metadata(&source.store, &after).await;
    let files = listed.map_err(|error| ApiError::disturbed(NO_STORE, error))?;
    Ok(Json(MetadataPage { files }))
}

/// Read a metadata file of public packages.
///
/// Only a registry can use its content.
#[utoipa::path(
    get, path = "/api/v1/backup/metadata/file", operation_id = "read_backup_metadata", tag = "history",
    params(("name" = String, Query, description = "A name from the list, `downloads/last-uses` for the last uses of releases, or `webhooks/positions`.")),
    responses(
        (status = 200, description = "The file, as it is stored.", content_type = "application/octet-stream"),
        (status = 400, description = "The name is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "The registry does not have this file."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn metadata(
    State(source): State<BackupSource>,
    _admin: Admin,
    uri: Uri,
) -> Result<Response, ApiError> {
    let Some(name) = parameter(uri.query(), "name").filter(|it| is_metadata_name(it)) else {
        return Err(ApiError::invalid(
            "invalid name: expected one from the list of metadata files",
        ));
    };

    let read = read_record(&source.store, &name).await;
    let found = read.map_err(|error| ApiError::disturbed(NO_STORE, error))?;
    let content = found.ok_or_else(|| ApiError::missing("the registry does not have this file"))?;
    Ok(([(CONTENT_TYPE, "application/octet-stream")], content).into_response())
}

/// Read a file of a package, or a part of an image.
///
/// A backup reads what the events refer to. Compare the body with the hash in the event: it ends early if the stored file cannot be read or is corrupt.
#[utoipa::path(
    get, path = "/api/v1/backup/packages/{id}", operation_id = "read_backup_package", tag = "history",
    params(("id" = String, Path, description = "SHA-256 of the file in hex, or the ID of the part of an image as in the events.")),
    responses(
        (status = 200, description = "The file, as it was published.", body = Vec<u8>, content_type = "application/octet-stream"),
        (status = 400, description = "`id` is neither a SHA-256 nor an ID."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "The registry does not have this file."),
    ),
    security(("token" = [])),
)]
pub async fn package(
    State(source): State<BackupSource>,
    _admin: Admin,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    let pieces = match read_package(&source.store, &id).await {
        Ok(Some(pieces)) => pieces,
        Ok(None) => {
            return Err(ApiError::invalid(
                "invalid ID: expected a SHA-256 of 64 lowercase hex digits, or an object ID of 32",
            ));
        }
        Err(StoreError::Absent(_)) => {
            return Err(ApiError::missing("the registry does not have this file"));
        }
        Err(error) => return Err(error.into()),
    };
    let body = Body::from_stream(until_error(pieces));
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body).into_response())
}

/// Returns `None` if the ID is invalid.
async fn read_package(store: &Store, id: &str) -> Result<Option<ChunkStream>, StoreError> {
    if let Ok(checksum) = Checksum::parse(id) {
        return Ok(Some(store.read(&checksum).await?.1));
    }
    let Ok(object) = ObjectId::parse(id) else {
        return Ok(None);
    };
    let bytes = store.object_bytes(&object).await?.ok_or(StoreError::Absent(object.into()))?;
    Ok(Some(store.read_object(&object, 0..bytes, None).await?))
}

/// Ends the body at an error, instead of closing the connection. That would look like a node or a proxy that has failed, and one corrupt file would
/// stop every backup.
fn until_error(pieces: ChunkStream) -> impl Stream<Item = Result<Bytes, Infallible>> {
    stream::unfold(pieces, |mut pieces| async move {
        match pieces.next().await? {
            Ok(piece) => Some((Ok(piece), pieces)),
            Err(error) => {
                tracing::error!(%error, "cannot read a package for a backup");
                None
            }
        }
    })
}
