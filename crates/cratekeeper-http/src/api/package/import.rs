//! `PUT /api/v1/package/version`: imports files of one version from another registry, with their dates. No byte of them changes.

mod body;
pub(crate) mod name;
mod plain;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use body::{ArrivedFile, ImportBody};
use cratekeeper_api::{ImportedFile, VersionImport, VersionImported};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{
    Command, Event, FileOrigin, Owner, PackageChange, PackageEvent, PackageFile, PackageId,
    Rejection, Upload,
};
use cratekeeper_formats::import::{OldContent, OldVersion, ValidatedUpload, validate};
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;
use http::Uri;

use super::versions::asked_for;
use super::{PackageParameter, VersionParameter};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::uploads::package_files::{in_mib, one_line, small_file};
use crate::uploads::{Publication, UploadSpace, Uploads, no_disk_access};

/// Import a version of a package.
///
/// Copies files of a version of npm, Python, Maven, Go or Ruby from another registry, all or none. For the format `file`, a request contains one
/// file. They keep their bytes and dates. Files that the version already has are no error if their content is the same. Needs the scope `admin`, and `publish-new` or `publish-update`.
#[utoipa::path(
    put, path = "/api/v1/package/version", operation_id = "import_package_version", tag = "packages",
    params(PackageParameter, VersionParameter),
    request_body(content = VersionImport, content_type = "application/octet-stream", description = "The length of the JSON in four bytes (little-endian), the JSON, and the content of each file."),
    responses(
        (status = 200, description = "The version has these files.", body = VersionImported),
        (status = 400, description = "A parameter, the JSON or a file is invalid."),
        (status = 403, description = "The token does not have the scopes, or the name belongs to a public registry."),
        (status = 404, description = "An owner does not exist."),
        (status = 409, description = "A file exists with different content, or the version was removed."),
        (status = 413, description = "The JSON or the files are too large."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn import(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Extension(uploads): Extension<Uploads>,
    Extension(directory): Extension<UploadSpace>,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<VersionImported>, ApiError> {
    let (id, version) = asked_for(&uri)?;
    name::must_be_served(&app, &id)?;
    let mut arriving = ImportBody::new(&app, body);
    let wanted = arriving.json().await?;
    let named = wanted.owners.iter().map(|owner| Owner::parse(owner));
    let owners = named.collect::<Result<Vec<_>, _>>()?;
    let origins: Vec<FileOrigin> = wanted.files.iter().map(origin).collect::<Result<_, _>>()?;
    // So that no one sends large files without effect.
    name::admit(&app, &caller, &id, &owners).await?;
    if id.format().facts().is_opaque {
        let (file, upload) = plain::describe(&id, &version, &wanted.files, origins)?;
        let uploads = vec![upload];
        let command = Command::from(PackageChange::Import { uploads, owners }.of(id));
        let new_files = new_files(&caller, &command).await?;
        let streamed = arriving.stream(file, &directory, &caller).await?;
        streamed.publish(&caller, command).await?;
        return Ok(Json(VersionImported { new_files }));
    }

    let bytes = arriving.announced_bytes(&wanted.files)?;
    let space = directory.take(&caller.account.login, in_mib(bytes)).await?;
    let files = arriving.files(&wanted.files).await?;
    let validating = spawn_blocking(move || {
        let validated = validate_all(&id, &version, &wanted, &files)?;
        // The space is in use until this is done, even if the client disconnects.
        Ok::<_, ApiError>((publication(id, owners, validated, files, &origins), space))
    });
    let (publication, space) = validating.await??;
    let new_files = new_files(&caller, &publication.command).await?;
    uploads.publish(&app, &caller, publication, space).await?;
    Ok(Json(VersionImported { new_files }))
}

fn origin(file: &ImportedFile) -> Result<FileOrigin, Rejection> {
    let sent = &file.origin;
    FileOrigin::parse(
        sent.published_at.as_deref(),
        sent.published_by.as_deref(),
        sent.used_on.as_deref(),
    )
}

/// Lets the format validate the files. Blocks.
fn validate_all(
    package: &PackageId,
    version: &str,
    wanted: &VersionImport,
    files: &[ArrivedFile],
) -> Result<Vec<ValidatedUpload>, ApiError> {
    let document = wanted.document.as_ref().map(ToString::to_string);
    let old = OldVersion { package, version, document: document.as_deref() };
    let mut contents = Vec::new();
    for (listed, file) in wanted.files.iter().zip(files) {
        contents.push(OldContent {
            name: &listed.name,
            requires_python: listed.requires_python.as_deref(),
            content: file.content.open().map_err(no_disk_access)?,
        });
    }
    let validated = validate(&old, &mut contents);
    match contents.into_iter().find_map(|it| it.content.failed()) {
        Some(fault) => Err(no_disk_access(fault)),
        None => Ok(validated?),
    }
}

/// `files` and `origins` are in the order of the request.
fn publication(
    id: PackageId,
    owners: Vec<Owner>,
    validated: Vec<ValidatedUpload>,
    files: Vec<ArrivedFile>,
    origins: &[FileOrigin],
) -> Publication {
    let upload_of = |validated| upload(&id, validated, &files, origins);
    let uploads = validated.iter().map(upload_of).collect();
    let mut publication = Publication {
        command: PackageChange::Import { uploads, owners }.of(id).into(),
        deletable: Vec::new(),
        permanent: Vec::new(),
    };
    let accepted = validated.iter().flat_map(|upload| &upload.files);
    let outliving = accepted.filter(|file| file.outlives_version);
    let lasting: BTreeSet<usize> = outliving.map(|file| file.index).collect();
    for (index, file) in files.into_iter().enumerate() {
        publication.add(file.content, lasting.contains(&index));
    }
    for small in validated.into_iter().flat_map(|upload| upload.more_files) {
        publication.add(SpooledFile::in_memory(small.content), small.outlives_version);
    }
    publication
}

fn upload(
    id: &PackageId,
    validated: &ValidatedUpload,
    arrived: &[ArrivedFile],
    origins: &[FileOrigin],
) -> Upload {
    let format = id.format();
    let (mut files, mut imported) = (Vec::new(), BTreeMap::new());
    for accepted in &validated.files {
        let ArrivedFile { content, hashes } = &arrived[accepted.index];
        files.push(PackageFile {
            name: accepted.name.clone(),
            checksum: content.checksum,
            bytes: content.bytes,
            hashes: format.facts().compares_other_hashes.then(|| hashes.clone().into()),
            object: None,
        });
        imported.insert(accepted.name.clone(), origins[accepted.index].clone());
    }
    for small in &validated.more_files {
        // It was read out of the file with whose name its own begins, or else out of the first one.
        let mut sources = validated.files.iter();
        let source = sources.find(|it| small.name.starts_with(&it.name));
        if let Some(source) = source.or(validated.files.first()) {
            files.push(small_file(format, small));
            imported.insert(small.name.clone(), origins[source.index].clone());
        }
    }
    Upload {
        version: validated.version.clone(),
        files,
        description: one_line(&validated.description),
        facts: validated.facts.clone(),
        build: validated.build.clone(),
        imported,
    }
}

/// Returns the names of the files that the version lacks, as far as this node knows.
async fn new_files(caller: &Caller, command: &Command) -> Result<Vec<String>, ApiError> {
    let predicted = caller.dry_run(command.clone()).await?;
    let mut names = Vec::new();
    for (_, event) in predicted.ok_or_else(name::undecided)? {
        if let Event::Package(PackageEvent::FilesPublished { upload }) = event {
            names.extend(upload.files.into_iter().map(|file| file.name));
        }
    }
    Ok(names)
}
