//! A company's own plain files, below `/files/`. Any HTTP client uploads them with `PUT`, and downloads them with `GET`.

mod habits;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::get;
use cratekeeper_domain::format::plain::{LATEST, OwnPath, file_name};
use cratekeeper_domain::page_address::encode;
use cratekeeper_domain::{Checksum, Format, PackageChange, PackageFile, PackagePart, Upload};
use cratekeeper_formats::package::PackageListing;
use cratekeeper_formats::plain::path::{self, CHECKSUMS};
use cratekeeper_services::app::App;
pub use habits::without_files_path;
use habits::{announced_checksum, other_method, reject_mistaken_path, reject_unsupported};

use super::documents::{Document, answer, file, rendered, small_file};
use super::request::PackageRequest;
use super::upload::{admit_upload, must_fit_quota};
use crate::error::{ApiError, created, found};
use crate::limits::PACKAGE_UPLOAD_TIME_MAX;
use crate::request::body::IncomingBody;
use crate::request::caller::visibility_for;
use crate::request::lookup::plain::{has_lost_its_folders, is_in_folder, stored_file};
use crate::request::lookup::{read_access, try_catch_up, visible_parts};
use crate::response::attachment::{BINARY, make_attachment};
use crate::uploads::StreamedFile;

/// Returns the routes of these clients.
pub(super) fn router() -> Router<Arc<App>> {
    Router::new().route("/files/{*path}", get(download).put(upload).fallback(other_method))
}

/// Rejects spellings that would shift the parts of the path, and so name another package.
fn parse(request: &PackageRequest, decoded: &str) -> Result<OwnPath, ApiError> {
    if request.has_trailing_slash || request.uri.path().to_ascii_lowercase().contains("%2f") {
        return Err(ApiError::invalid(
            "invalid path: expected a file name without slashes at its end, as in `/files/firmware/pump/2.1.0/pump.bin`. Uploads create their folders",
        ));
    }
    Ok(path::parse(decoded)?)
}

async fn download(
    mut request: PackageRequest,
    Path(decoded): Path<String>,
) -> Result<Response, ApiError> {
    request.reader()?;
    let usual = parse(&request, &decoded).map_err(|error| ApiError::missing(error.described()))?;
    let wanted = reading_for_download(&mut request, usual).await?;
    let OwnPath { package, version, name } = &wanted;
    let answered = match (version.as_str(), file_name(name)) {
        (LATEST, _) => redirect_to_latest(&request, &wanted).await,
        (_, CHECKSUMS) => list_checksums(&request, &wanted).await,
        _ => file(&request, package, Some(version), name, BINARY).await,
    };

    // wget and Gradle send no token until they are asked for one.
    let mut response = answered.map_err(|error| request.or_ask_for_token(error, Format::File))?;
    make_attachment(response.headers_mut());
    Ok(response)
}

/// Returns the reading that has the file. The leader ensures that at most one has.
async fn reading_for_download(
    request: &mut PackageRequest,
    usual: OwnPath,
) -> Result<OwnPath, ApiError> {
    if !usual.has_folders() {
        return Ok(usual);
    }
    request.inner_package = usual.inner_packages().pop();
    let Ok(inner) = usual.by_last_folder() else {
        return Ok(usual);
    };

    let app = &request.app;
    let find = || {
        let reader = request.reader()?;
        if stored_file(app, &reader, &usual)?.is_some() {
            return Ok(Some(usual.clone()));
        }
        let package = visible_parts(app, &reader, &inner.package, &[inner.part()])?;
        let has_it = package.is_some_and(|it| {
            inner.file_in(&it).is_some()
                || (inner.name == CHECKSUMS && it.versions.contains_key(&inner.version))
        });
        Ok::<_, ApiError>(has_it.then(|| inner.clone()))
    };

    let mut reading = find()?;
    // Redirects and lists are not stored, and must also work without a quorum.
    if reading.is_none() && usual.version != LATEST && inner.name != CHECKSUMS {
        try_catch_up(app).await?;
        reading = find()?;
    }
    Ok(reading.unwrap_or(usual))
}

async fn redirect_to_latest(
    request: &PackageRequest,
    wanted: &OwnPath,
) -> Result<Response, ApiError> {
    // As a document, the version stays in memory until the package changes.
    let (kind, name) = (format!("latest {}", wanted.name), wanted.name.clone());
    let render = move |it: &PackageListing<'_>| path::latest(it.package, &name).map(Vec::from);
    let found_version = rendered(request, &wanted.package, &kind, render).await;
    let resolved = found_version.map_err(|error| {
        if !error.is_missing() {
            return error;
        }
        ApiError::missing(format!(
            "no version of `{}` that counts for `latest` has the file `{}`. Only versions such as `7`, `2.1` and `v2.1` count, unless they are yanked",
            wanted.package, wanted.name
        ))
    })?;

    let version = String::from_utf8_lossy(&resolved.bytes);
    request.note_use(&wanted.package, &version);

    // A relative URL also works at an old address, and keeps the credentials in the client's URL.
    let upward = "../".repeat(wanted.name.split('/').count());
    found(&format!("{upward}{version}/{}", encode(&wanted.name)))
}

/// Answers with the uploaded list, or else with one of the files that the version has now.
async fn list_checksums(request: &PackageRequest, wanted: &OwnPath) -> Result<Response, ApiError> {
    let (app, id, version) = (&request.app, &wanted.package, wanted.version.as_str());
    let find = || {
        let package = visible_parts(app, &request.reader()?, id, &[PackagePart::Version(version)])?;
        Ok::<_, ApiError>(package.filter(|it| it.available(version).is_some()))
    };
    let mut package = find()?;
    if package.is_none() {
        try_catch_up(app).await?;
        package = find()?;
    }

    let known = package.as_ref().and_then(|it| it.available(version));
    let Some(list) = known.and_then(|it| path::checksums(it, &wanted.name)) else {
        return small_file(request, id, Some(version), &wanted.name, BINARY).await;
    };
    request.note_use(id, version);
    let document =
        Document { etag: format!("\"{}\"", Checksum::of(list.as_bytes())), bytes: list.into() };
    Ok(answer(request, read_access(app, id), BINARY, document))
}

async fn upload(
    request: PackageRequest,
    Path(decoded): Path<String>,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let caller = request.caller()?;
    reject_unsupported(&request)?;
    let (target, stored) = reading_for_upload(&request, parse(&request, &decoded)?).await?;
    let announced = announced_checksum(&request)?;
    let OwnPath { package, version, name } = &target;
    let claimed_bytes = body.claimed_bytes.unwrap_or(0);

    // With a checksum, even a conflict is known before the body is read.
    let expected = expected_upload(&target, announced.or(stored).map(|it| (it, claimed_bytes)));
    let quota = admit_upload(&request, package, expected).await?;
    must_fit_quota(&request, quota, package, version, Some(name)).await?;
    let space = &request.shared.space;
    let mut file = StreamedFile::begin(&request.app, space, caller, claimed_bytes).await?;

    let mut incoming = body.within(PACKAGE_UPLOAD_TIME_MAX);
    while let Some(piece) = incoming.next().await? {
        file.write(piece).await?;
    }
    let checksum = file.checksum();
    if let Some(other) = announced.filter(|it| *it != checksum) {
        return Err(ApiError::invalid(format!(
            "the SHA-256 of the uploaded bytes is {checksum}, not {other}. Nothing was stored; check the file, and send it again"
        )));
    }

    let upload = Box::new(upload_of(&target, Some((checksum, file.bytes))));
    let change = PackageChange::Publish { upload, tag: None };
    file.publish(caller, change.of(package.clone()).into()).await?;
    let url = path::url_path(package, version, name);
    let mut response = created(&format!("{}{url}", request.url()))?;
    *response.body_mut() = Body::from(format!("published {package} {version} {}\n", encode(name)));
    Ok(response)
}

/// Returns the reading that gets the file, and its checksum if it exists already.
async fn reading_for_upload(
    request: &PackageRequest,
    usual: OwnPath,
) -> Result<(OwnPath, Option<Checksum>), ApiError> {
    let app = &request.app;
    let visibility = visibility_for(app, Some(request.caller()?));
    if let Some(stored) = stored_file(app, &visibility, &usual)? {
        return Ok((usual, Some(stored.checksum)));
    }

    let is_usual =
        is_in_folder(app, &visibility, &usual)? && !needs_inner_package(request, &usual).await?;
    let target = if is_usual { usual.clone() } else { usual.by_last_folder()? };

    if target != usual && visible_parts(app, &visibility, &target.package, &[])?.is_none() {
        check_new_inner_package(request, &usual, &target).await?;
    }

    let stored = if is_usual { None } else { stored_file(app, &visibility, &target)? };
    if stored.is_none() {
        reject_mistaken_path(app, &visibility, &target)?;
    }
    Ok((target, stored.map(|it| it.checksum)))
}

/// Checks an upload that would make a folder a package of its own.
async fn check_new_inner_package(
    request: &PackageRequest,
    usual: &OwnPath,
    inner: &OwnPath,
) -> Result<(), ApiError> {
    let (app, id) = (&request.app, &usual.package);
    // `latest` and `SHA256SUMS` would silently miss the file.
    if has_lost_its_folders(app, &visibility_for(app, Some(request.caller()?)), id)? {
        return Err(ApiError::forbidden(format!(
            "cannot add files to the folders of `{id}`, because `{id}/*` has other readers or owners. Ask an administrator to give both the same limit and namespace"
        )));
    }

    // A refusal for the inner package would reveal that a reading limit names it.
    if app.cluster.access().limit_of(&inner.package).is_some()
        && predict(request, inner).await.is_err()
    {
        predict(request, usual).await?;
    }
    Ok(())
}

/// Returns whether the outer package is missing, and the caller cannot create it, or has a credential for exactly the inner one.
async fn needs_inner_package(request: &PackageRequest, usual: &OwnPath) -> Result<bool, ApiError> {
    let (app, caller) = (&request.app, request.caller()?);
    let outer = visible_parts(app, &visibility_for(app, Some(caller)), &usual.package, &[])?;
    let (None, Ok(inner)) = (outer, usual.by_last_folder()) else {
        return Ok(false);
    };
    if caller.authenticate()?.crates.iter().any(|it| it.as_str() == inner.package.as_str()) {
        return Ok(true);
    }

    let is_refused = predict(request, usual).await.is_err_and(|it| it.is_refusal());
    Ok(is_refused && predict(request, &inner).await.is_ok())
}

/// Fails if the leader would refuse every new file with this reading.
async fn predict(request: &PackageRequest, path: &OwnPath) -> Result<(), ApiError> {
    let change =
        PackageChange::Publish { upload: Box::new(expected_upload(path, None)), tag: None };
    request.caller()?.dry_run(change.of(path.package.clone())).await.map(drop)
}

/// Like [`upload_of`], but always names the folder, because rights depend on it.
fn expected_upload(target: &OwnPath, content: Option<(Checksum, u64)>) -> Upload {
    let (None, Some((folder, _))) = (content, target.name.rsplit_once('/')) else {
        return upload_of(target, content);
    };
    // No file has this name, so its checksum cannot conflict.
    let unnamed = OwnPath { name: format!("{folder}/"), ..target.clone() };
    upload_of(&unnamed, Some((Checksum::of(&[]), 0)))
}

/// `content` is the checksum and the size of the file, if they are known.
fn upload_of(target: &OwnPath, content: Option<(Checksum, u64)>) -> Upload {
    let file = content.map(|(checksum, bytes)| PackageFile {
        name: target.name.clone(),
        checksum,
        bytes,
        hashes: None,
        object: None,
    });
    Upload {
        version: target.version.clone(),
        files: Vec::from_iter(file),
        description: String::new(),
        facts: Vec::new(),
        build: String::new(),
        imported: BTreeMap::new(),
    }
}
