//! `PUT` and `DELETE /api/v1/crates/{name}/{version}/docs`: stores and removes the documentation of a version.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Path, Request, State};
use cratekeeper_api::{Acknowledgment, StoredDocs as Stored};
use cratekeeper_cluster::DryRunEvents;
use cratekeeper_domain::limits::DOCS_BYTES_MAX;
use cratekeeper_domain::{
    Checksum, CrateCommand, CrateName, Rejection, StoredArchive, StoredDocs, Version,
};
use cratekeeper_formats::docs::pack;
use cratekeeper_http::cargo::documentation::{must_be_shown, page};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::DOCS_PACKED_MAX;
use cratekeeper_http::request::body::IncomingBody;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::query::parameter;
use cratekeeper_http::schema::VersionPath;
use cratekeeper_http::uploads::quotas::admit_docs;
use cratekeeper_http::uploads::{
    Publication, TakenSpace, UploadSpace, Uploads, receive_file, validate_file,
};
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::removal::has_removed_docs;

static PACKING: Semaphore = Semaphore::const_new(DOCS_PACKED_MAX);

#[derive(utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct StoreQuery {
    /// Fail instead of replacing documentation or undoing its removal.
    #[param(required = false)]
    keep_existing: bool,
}

impl StoreQuery {
    fn parse(query: Option<&str>) -> Result<StoreQuery, ApiError> {
        let value = parameter(query, "keep_existing").map_or(Ok(false), |text| text.parse());
        let invalid = "invalid `keep_existing` parameter: expected `true` or `false`";
        Ok(StoreQuery { keep_existing: value.map_err(|_| ApiError::invalid(invalid))? })
    }
}

/// Store the documentation of a version.
///
/// Replaces what the version had before. The body is a gzip-compressed tar archive of `target/doc`, the output of `cargo doc --no-deps`. It can have up
/// to 64 MiB. Needs the scope `publish-update` and ownership, or the scope `docs`.
///
/// A file `dependencies.json` in the archive turns links to dependencies into links to their documentation. It maps the name of each library to its
/// `package`, `version` and `registry`, as `cargo metadata` names its source. The registry can be null for crates of this one.
#[utoipa::path(
    put, path = "/api/v1/crates/{name}/{version}/docs", operation_id = "store_docs", tag = "crates",
    params(VersionPath, StoreQuery),
    request_body(content_type = "application/gzip", description = "The archive. Its content type does not matter."),
    responses(
        (status = 200, description = "Every ready node shows the documentation.", body = Stored),
        (status = 400, description = "The archive is invalid, or does not document this crate. `detail` gives the reason."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, the account does not own the crate, or the quota of its team is used up."),
        (status = 404, description = "There is no such crate or version."),
        (status = 409, description = "This registry cannot show documentation of this crate, or `keep_existing` is set and the version has or had some."),
        (status = 413, description = "The documentation is too large."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn store(
    State(app): State<Arc<App>>,
    Extension(uploads): Extension<Uploads>,
    Extension(space): Extension<UploadSpace>,
    caller: Caller,
    Path(VersionPath { name, version }): Path<VersionPath>,
    request: Request,
) -> Result<Json<Stored>, ApiError> {
    let krate = CrateName::parse(&name)?;
    let parsed = Version::parse(&version)?;
    let query = StoreQuery::parse(request.uri().query())?;
    admit(&caller, &krate, &parsed).await?;
    must_be_shown(&app, &krate)?;
    if query.keep_existing && has_removed_docs(&app, &krate, &parsed).await? {
        let sentence = "the documentation of this version was removed. To restore it, an owner can run `cratekeeper docs publish`";
        return Err(Rejection::conflict(sentence).into());
    }
    admit_docs(&app, &caller, &krate, &parsed).await?;

    let (parts, body) = request.into_parts();
    let incoming = IncomingBody::new(&parts.headers, body, app.settings.body_idle_timeout);
    let (file, space) = receive(&app, &caller, &space, incoming).await?;
    let packed = packed(file, krate.clone(), space).await?;

    let keep_existing = query.keep_existing;
    let docs = page(&krate, &version, &packed.docs.library);
    let command =
        CrateCommand::StoreDocs { krate, version: parsed, docs: packed.docs, keep_existing };
    let publication = Publication {
        command: command.into(),
        deletable: vec![packed.pages],
        // All crates of a toolchain share them.
        permanent: packed.static_files.into_iter().collect(),
    };
    uploads.publish(&app, &caller, publication, packed.held).await?;
    Ok(Json(Stored { docs }))
}

/// Remove the documentation of a version.
///
/// Needs the scope `publish-update` and ownership.
#[utoipa::path(
    delete, path = "/api/v1/crates/{name}/{version}/docs", operation_id = "remove_docs", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The version has no documentation. It may have had none before.", body = Acknowledgment),
        (status = 400, description = "Invalid crate name or version."),
        (status = 403, description = "The token's scopes or crate patterns do not allow this, or the account does not own the crate."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    caller: Caller,
    Path(VersionPath { name, version }): Path<VersionPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (krate, version) = (CrateName::parse(&name)?, Version::parse(&version)?);
    let command = CrateCommand::RemoveDocs { krate, version };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Fails if the leader would reject the documentation, so that no client sends a large file without effect.
pub(super) async fn admit(
    caller: &Caller,
    krate: &CrateName,
    version: &Version,
) -> Result<DryRunEvents, ApiError> {
    let nothing = StoredArchive { checksum: Checksum::of(b""), bytes: 0, object: None };
    let command = CrateCommand::StoreDocs {
        krate: krate.clone(),
        version: version.clone(),
        docs: StoredDocs { library: String::new(), pages: nothing, static_files: None },
        keep_existing: false,
    };
    caller.dry_run(command).await
}

async fn receive(
    app: &App,
    caller: &Caller,
    space: &UploadSpace,
    incoming: IncomingBody,
) -> Result<(SpooledFile, TakenSpace), ApiError> {
    let expected = incoming.claimed_bytes.unwrap_or(DOCS_BYTES_MAX);
    if DOCS_BYTES_MAX < expected {
        return Err(too_large().into());
    }
    let mut taken = space.take(&caller.account.login, in_mib(expected)).await?;
    let mut received = 0;
    let file = receive_file(app, incoming, |piece| {
        received += piece.len() as u64;
        if DOCS_BYTES_MAX < received {
            return Err(too_large());
        }
        Ok(piece)
    })
    .await?;
    taken.keep(in_mib(file.bytes));
    Ok((file, taken))
}

fn in_mib(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(1024 * 1024)).unwrap_or(u32::MAX)
}

fn too_large() -> Rejection {
    Rejection::too_large(format!(
        "the documentation is too large: maximum {DOCS_BYTES_MAX} bytes as an archive"
    ))
}

/// Documentation that is ready to be stored.
struct Packed {
    docs: StoredDocs,
    pages: SpooledFile,
    static_files: Option<SpooledFile>,
    /// The archives are in memory until they are stored.
    held: SemaphorePermit<'static>,
}

async fn packed(
    file: SpooledFile,
    krate: CrateName,
    space: TakenSpace,
) -> Result<Packed, ApiError> {
    let turn = PACKING.acquire().await;
    let held = turn.map_err(|closed| ApiError::broken("cannot pack the documentation", closed))?;
    let packing = validate_file(file, move |archive, _| {
        // The space is in use until this is done, even if the client disconnects.
        let _space = space;
        let packed = pack(archive, &krate)?;
        let pages = SpooledFile::in_memory(packed.pages);
        let static_files = packed.static_files.map(SpooledFile::in_memory);
        let docs = StoredDocs {
            library: packed.library,
            pages: archive_of(&pages),
            static_files: static_files.as_ref().map(archive_of),
        };
        Ok(Packed { docs, pages, static_files, held })
    });
    let (_, packed) = packing.await?;
    Ok(packed)
}

fn archive_of(file: &SpooledFile) -> StoredArchive {
    StoredArchive { checksum: file.checksum, bytes: file.bytes, object: None }
}
