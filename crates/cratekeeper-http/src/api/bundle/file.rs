//! `/api/v1/upstreams/{upstream}/bundle/file`: the stored files of public packages. They are streamed, because layers can have many GB.

use axum::Json;
use axum::body::Body;
use axum::response::Response;
use cratekeeper_api::Acknowledgment;
use cratekeeper_domain::{
    Checksum, Event, FetchedFile, ObjectId, PublicCommand, PublicEvent, PublicFile, PublicId,
    Rejection, UsedFile, shown,
};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_services::app::App;
use cratekeeper_store::new_object_id;
use sha2::{Digest, Sha256};

use super::{BundleRequest, UpstreamPath, binary, execute, must_match};
use crate::error::ApiError;
use crate::limits::BUNDLE_FILE_TIME_MAX;
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::lookup::catch_up;
use crate::request::query::parameter;

/// Get a stored file of a public package, for a bundle.
///
/// Sends no request to the upstream, and counts as no download. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/bundle/file", operation_id = "get_bundle_file", tag = "mirrors",
    params(
        UpstreamPath,
        ("name" = String, Query, description = "Name of the package."),
        ("file" = String, Query, description = "Name of the file."),
    ),
    responses(
        (status = 200, description = "The file.", content_type = "application/octet-stream"),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream, the file is not stored, or the name is private."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn get(
    // Another node may have listed the file, so this one must not be behind.
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
) -> Result<Response, ApiError> {
    let (id, name) = (request.public_id()?, request.required("file")?);
    let missing = || ApiError::missing("this registry has not stored the file");
    let App { cluster, store, .. } = &*request.app;
    let file = cluster.read().public_file(&id, &name)?.ok_or_else(missing)?;
    let object = file.object.ok_or_else(missing)?;
    let reading = store.read_object(&object, 0..file.bytes, Some(file.checksum));
    Ok(binary(Body::from_stream(reading.await?)))
}

/// Store a file of a public package from a bundle.
///
/// Its version counts as in use from then on. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/upstreams/{upstream}/bundle/file", operation_id = "store_bundle_file", tag = "mirrors",
    params(
        UpstreamPath,
        ("name" = String, Query, description = "Name of the package."),
        ("file" = String, Query, description = "Name of the file."),
        ("version" = String, Query, description = "Version to which it belongs."),
        ("license" = Option<String>, Query, description = "License that it declares."),
        ("bytes" = u64, Query, description = "Its size."),
        ("sha256" = String, Query, description = "Its SHA-256, in hex."),
    ),
    request_body(content_type = "application/octet-stream", description = "The file."),
    responses(
        (status = 200, description = "The file is stored. It may have been before.", body = Acknowledgment),
        (status = 400, description = "A parameter is invalid, or the body does not match it."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such upstream, or the name is private."),
        (status = 409, description = "The registry keeps another checksum for the file."),
        (status = 413, description = "The file is larger than `tarball_bytes_max` of the upstream."),
        (status = 507, description = "The mirror has reached its `stored_bytes_max`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn put(
    _admin: ConfirmedCaller<Admin>,
    request: BundleRequest,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (app, mirror, id) = (&request.app, &request.mirror, request.public_id()?);
    let file = FetchedFile {
        name: request.required("file")?,
        version: request.required("version")?,
        checksum: request.checksum()?,
        bytes: request.required_number("bytes")?,
        license: parameter(request.uri.query(), "license").unwrap_or_default(),
        object: None,
    };
    let known = app.cluster.read().public_file(&id, &file.name)?;
    if known.as_ref().is_some_and(|it| it.checksum != file.checksum) {
        return Err(not_recorded(&id, &file));
    }
    let mut incoming = body.within(BUNDLE_FILE_TIME_MAX);
    match known.and_then(|it| it.object) {
        // With the same ID, the repair of a lost object needs no event.
        Some(object) => receive(app, &mut incoming, &file, object).await?,
        None => {
            must_fit(app, mirror, &file)?;
            let object = new_object_id();
            receive(app, &mut incoming, &file, object).await?;
            record(app, mirror, id, file, object).await?;
        }
    }
    Ok(Json(Acknowledgment::DONE))
}

/// Returns whether the store has the object of a file. Otherwise, an import brings it again.
pub(super) async fn is_stored(app: &App, file: &PublicFile) -> Result<bool, ApiError> {
    let Some(object) = &file.object else {
        return Ok(false);
    };
    Ok(app.store.object_bytes(object).await? == Some(file.bytes))
}

fn must_fit(app: &App, mirror: &PublicMirror, file: &FetchedFile) -> Result<(), ApiError> {
    let bytes_max = mirror.upstream.tarball_bytes_max();
    if bytes_max < file.bytes {
        let sentence = format!(
            "`{}` is larger than {bytes_max} bytes; raise `tarball_bytes_max` of the upstream",
            shown(&file.name)
        );
        Err(Rejection::too_large(sentence).into())
    } else if !mirror.files.has_room(file.bytes) {
        Err(ApiError::mirror_full(&mirror.name))
    } else if !app.cluster.has_room() {
        Err(ApiError::disk_full())
    } else {
        Ok(())
    }
}

/// Writes the object. It appears only if the body has the size and the checksum of the file.
async fn receive(
    app: &App,
    incoming: &mut IncomingBody,
    file: &FetchedFile,
    object: ObjectId,
) -> Result<(), ApiError> {
    let spool_dir = &app.settings.spool_dir;
    let mut writer = app.store.copy_object(object, spool_dir).await?;
    let (mut hasher, mut bytes) = (Sha256::new(), 0);
    while let Some(piece) = incoming.next().await? {
        bytes += piece.len() as u64;
        if file.bytes < bytes {
            break;
        }
        hasher.update(&piece);
        writer.write(piece).await?;
    }
    if bytes != file.bytes {
        let sentence = format!("the body does not have {} bytes", file.bytes);
        return Err(ApiError::invalid(sentence));
    }
    must_match(Checksum(hasher.finalize().into()), file.checksum)?;
    writer.finish(Some(file.checksum)).await?;
    Ok(())
}

/// Gives the object its event, so that the sweep keeps it.
async fn record(
    app: &App,
    mirror: &PublicMirror,
    id: PublicId,
    mut file: FetchedFile,
    object: ObjectId,
) -> Result<(), ApiError> {
    file.object = Some(object);
    let used = UsedFile { package: id.clone(), file: file.clone() };
    let executed = execute(app, PublicCommand::RecordPublicFiles(vec![used])).await?;
    let has_object = |event: &Event| match event {
        Event::Public(
            PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file },
        ) => file.object == Some(object),
        _ => false,
    };
    if executed.events.iter().any(has_object) {
        mirror.files.has_imported(file.bytes);
        return Ok(());
    }
    // The leader leaves out what it cannot record, and what another import has just brought.
    catch_up(app).await?;
    match app.cluster.read().public_file(&id, &file.name)? {
        Some(other) if other.checksum == file.checksum && other.object.is_some() => Ok(()),
        Some(_) | None => Err(not_recorded(&id, &file)),
    }
}

fn not_recorded(id: &PublicId, file: &FetchedFile) -> ApiError {
    let sentence = format!(
        "cannot record `{}` of {id}: it has another checksum here, or a name is invalid or private",
        shown(&file.name)
    );
    Rejection::conflict(sentence).into()
}
