//! Receives the files that Maven, Gradle and sbt deploy, one by one.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{PackageChange, PackageFile, PackageId, PackagePart, Rejection, Upload};
use cratekeeper_formats::maven::completion::{completing_file, deployed};
use cratekeeper_formats::maven::hash;
use cratekeeper_formats::maven::path::{self, MavenPath, Part, Repository};
use cratekeeper_formats::maven::upload;
use cratekeeper_formats::package::PackageListing;
use cratekeeper_services::app::App;
use http::header::USER_AGENT;

use super::other_repository;
use crate::error::{ApiError, created};
use crate::files::documents::find_file;
use crate::files::request::PackageRequest;
use crate::files::upload::{admit_file, publish, receive};
use crate::limits::VERSION_LIST_BYTES_MAX;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{catch_up, visible_parts};

pub(super) async fn write(
    request: PackageRequest,
    Path(path): Path<String>,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    request.caller()?;
    let (repository, path) = Repository::split(&path);
    let MavenPath { package, part, hash } = match path::parse(path) {
        // The list of Maven plugins in the group `acme` is `acme/maven-metadata.xml`, which names no package.
        Err(_) if path::group(path).is_some() => return created(request.uri.path()),
        parsed => parsed?,
    };
    if let Some(refused) = other_repository(&request, repository, part) {
        return Err(ApiError::invalid(refused));
    }
    match (part, hash) {
        // Some builds publish a hash like any other file, and old releases of Maven then also send hashes of it. A repeated deployment sends those of
        // new signatures.
        (Part::File { name, .. }, Some(_))
            if hash::split(name).1.is_some() || path::is_signature(name) => {}
        (Part::File { version, name }, None) => {
            store(&request, package, version, name, body).await?;
        }
        (Part::File { version, name }, Some(function)) => {
            let sent = body.read_small().await?;
            match find_file(&request, &package, Some(version), name).await {
                Ok((_, known)) => function.compare(&known.file, &sent)?,
                // Some clients send the hash first, and files of a snapshot can get other names.
                Err(error) if error.is_missing() => {}
                Err(error) => return Err(error),
            }
        }
        // The server renders these documents.
        (Part::Versions | Part::Builds { .. }, Some(_)) => {}
        (Part::Versions | Part::Builds { .. }, None) => {
            complete(&request, package, part, body).await?;
        }
    }
    created(request.uri.path())
}

async fn store(
    request: &PackageRequest,
    package: PackageId,
    version: &str,
    name: &str,
    body: IncomingBody,
) -> Result<(), ApiError> {
    let is_signature = path::is_signature(name);
    let (version, name) = (version.to_owned(), name.to_owned());
    let agent = request.headers.get(USER_AGENT);
    let by_gradle = agent.is_some_and(|it| it.as_bytes().starts_with(b"Gradle/"));
    admit_file(request, &package, &version, Some(&name)).await?;
    let received = receive(request, body, |piece| Ok(piece.into())).await?;
    let publishing = publish(request, received, None, move |content, _| {
        upload::upload(&package, &version, &name, by_gradle, content)
    });
    publishing.await.or_else(|error| explain_repetition(error, is_signature))
}

/// Receives the list of versions that a client sends after a deployment. If the version has no main file, only this list says that it is complete.
async fn complete(
    request: &PackageRequest,
    package: PackageId,
    part: Part<'_>,
    body: IncomingBody,
) -> Result<(), ApiError> {
    let caller = request.caller()?;
    let list = body.read_up_to(VERSION_LIST_BYTES_MAX).await?;
    let Some((version, build)) = deployed(part, &String::from_utf8_lossy(&list)) else {
        return Ok(());
    };
    // The files may have arrived through other nodes.
    catch_up(&request.app).await?;
    let Some(file) = missing_completion(&request.app, caller, &package, &version, &build)? else {
        return Ok(());
    };
    let upload = Box::new(Upload {
        version,
        files: vec![file],
        description: String::new(),
        facts: Vec::new(),
        build,
        imported: [].into(),
    });
    let change = PackageChange::Publish { upload, tag: None };
    caller.execute(change.of(package)).await?;
    Ok(())
}

fn missing_completion(
    app: &App,
    caller: &Caller,
    id: &PackageId,
    version: &str,
    build: &str,
) -> Result<Option<PackageFile>, ApiError> {
    let parts = [PackagePart::Version(version)];
    let Some(package) = visible_parts(app, &visibility_for(app, Some(caller)), id, &parts)? else {
        return Ok(None);
    };
    let Some(known) = package.available(version) else {
        return Ok(None);
    };
    let listed = PackageListing {
        id,
        package: &package,
        facts: &app.cluster.build_facts(known, build)?,
        url: "",
    };
    Ok(completing_file(&listed, version, build))
}

/// Maven builds a different file each time, unless a setting prevents that. Signatures always differ, and the first one stays.
fn explain_repetition(error: ApiError, is_signature: bool) -> Result<(), ApiError> {
    if !error.is_other_content() {
        return Err(error);
    }
    if is_signature {
        return Ok(());
    }
    let advice = "To repeat a deployment, set project.build.outputTimestamp and use a current maven-jar-plugin";
    Err(Rejection::conflict(format!("{}. {advice}", error.described())).into())
}
