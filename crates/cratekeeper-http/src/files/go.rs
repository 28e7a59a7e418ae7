//! Go modules, in the protocol of module proxies. `go` only reads. People publish with other programs, such as curl.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use cratekeeper_domain::format::go::version;
use cratekeeper_domain::{Format, Mark, Package, PackageChange, PackageId, PackagePart};
use cratekeeper_formats::go::path::{ModulePath, Part, parse};
use cratekeeper_formats::go::{Retractions, is_branch, lists, module_zip, version_of_commit};
use cratekeeper_formats::package::{PackageListing, ValidatedFile};
use cratekeeper_services::app::{App, UNLIMITED};
use cratekeeper_store::StoredFile;
use futures::TryStreamExt;
use http::{Method, StatusCode};

use super::documents::{document, file, rendered, small_file};
use super::removed::{VersionRequest, or_removed};
use super::request::PackageRequest;
use super::{public, upload};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::visibility_for;
use crate::request::lookup::public_names::must_not_be_removed;
use crate::request::lookup::{package_parts, visible};

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";

/// Returns the routes of these clients.
pub(super) fn router() -> Router<Arc<App>> {
    Router::new().route("/go/{*path}", any(answer))
}

/// Answers `go` if `GOPROXY` contains the URL of the registry without `/go`. After a 404, it would silently ask the next proxy.
pub fn without_go_path(app: &App, path: &str) -> Option<Response> {
    let is_served = app.settings.packages.formats.contains(&Format::Go);
    let is_mistaken = is_served && parse(path.trim_start_matches('/')).is_some();
    is_mistaken.then(|| {
        let url = &app.settings.public_url;
        let advice = format!("the address of the Go modules lacks a part: write {url}/go");
        ApiError::invalid(advice).into_response()
    })
}

async fn answer(
    request: PackageRequest,
    Path(path): Path<String>,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    // `go` asks for the same modules everywhere, and tries the next proxy only after a 404.
    let nothing = || ApiError::missing("there is no such Go module in this registry");
    let is_upload = request.method == Method::PUT;
    if matches!(request.method, Method::GET | Method::HEAD)
        && let Some(response) = Box::pin(public::go_checksums::read(&request, &path)).await?
    {
        return Ok(response);
    }
    let ModulePath { module, part } = match parse(&path) {
        Some(parsed) => parsed,
        None if is_upload => {
            let sentence = "invalid address: expected something like `/go/example.com/acme/kit/@v/v1.2.0.zip`, with the path of the module and the version";
            return Err(ApiError::invalid(sentence));
        }
        None => return Err(nothing()),
    };
    match (&request.method, part) {
        (&Method::PUT, Part::Zip(version)) => {
            Box::pin(publish(request, &module, version, body)).await
        }
        (&Method::GET | &Method::HEAD, part) => {
            let id = PackageId::new(Format::Go, &module).map_err(|_| nothing())?;
            match public::go::read(&request, &module, &part).await? {
                Some(response) => Ok(response),
                None if request.app.mirrors.public(Format::Go).is_some() => {
                    Box::pin(read(&request, &id, part)).await
                }
                // Without a mirror, public proxies follow in `GOPROXY`. After a 404, `go` would ask them, and hide our message.
                None => Box::pin(read(&request, &id, part)).await.map_err(ApiError::refuse_removal),
            }
        }
        _ => Err(ApiError::other_method()),
    }
}

async fn read(request: &PackageRequest, id: &PackageId, part: Part) -> Result<Response, ApiError> {
    if let Part::Info(version) | Part::Mod(version) | Part::Zip(version) = &part {
        must_not_be_removed(&request.app, &request.reader()?, id, version)?;
    }
    match part {
        Part::List => {
            let (from, retracted) = hidden_retractions(request, id).await?;
            let render = move |it: &PackageListing<'_>| Some(lists::list(it.package, &retracted));
            document(request, id, &format!("list {from}"), TEXT, render).await
        }
        Part::Latest => {
            let (from, retracted) = hidden_retractions(request, id).await?;
            let render = move |module: &PackageListing<'_>| {
                let package = module.package;
                lists::info(package, lists::latest(package, &retracted)?)
            };
            document(request, id, &format!("latest {from}"), JSON, render).await
        }
        Part::Info(wanted) => {
            let (kind, name) = (format!("info {wanted}"), wanted.clone());
            let render = move |module: &PackageListing<'_>| {
                lists::info(module.package, &lists::find(module, &name)?)
            };
            let found = document(request, id, &kind, JSON, render).await;
            if found.is_ok() {
                request.note_use(id, &resolve(request, id, &wanted).await?);
            }
            found.map_err(|error| or_removed(request, id, VersionRequest::Named(&wanted), error))
        }
        Part::Mod(version) => {
            let name = format!("{version}.mod");
            small_file(request, id, Some(&version), &name, TEXT).await
        }
        Part::Zip(version) => {
            let name = format!("{version}.zip");
            file(request, id, Some(&version), &name, "application/zip").await
        }
    }
}

/// Returns the version that a client means, also by a branch or a commit.
async fn resolve(
    request: &PackageRequest,
    id: &PackageId,
    wanted: &str,
) -> Result<String, ApiError> {
    if !is_branch(wanted) {
        return Ok(wanted.to_owned());
    }
    let name = wanted.to_owned();
    let render = move |module: &PackageListing<'_>| lists::find(module, &name).map(Vec::from);
    let found = rendered(request, id, &format!("version {wanted}"), render).await?;
    Ok(String::from_utf8_lossy(&found.bytes).into_owned())
}

/// Returns the versions that the highest one retracts, if `go` cannot find that one because it was yanked or removed. Also returns its name, on which the
/// answer depends.
async fn hidden_retractions(
    request: &PackageRequest,
    id: &PackageId,
) -> Result<(String, Retractions), ApiError> {
    // As a document, the name stays in memory until the module changes.
    let render = |module: &PackageListing<'_>| {
        let hidden = lists::hidden_latest(module.package);
        Some(hidden.map_or_else(Vec::new, |(version, _)| version.into()))
    };
    let hidden = rendered(request, id, "hidden latest", render).await?;
    let version = &*String::from_utf8_lossy(&hidden.bytes);
    if version.is_empty() {
        return Ok((String::new(), Retractions::default()));
    }
    let name = &format!("{version}.mod");
    let parts = [PackagePart::File { version, name }];
    let module = package_parts(&request.app, &request.reader()?, id, &parts)?;
    let Some(known) = module.versions.get(version).and_then(|it| it.files.get(name)) else {
        return Ok((String::new(), Retractions::default()));
    };
    let (app, stored) = (&request.app, StoredFile::from(&known.file));
    let is_removed = module.versions.get(version).map(|it| it.mark) == Some(Mark::Removed);
    let mut go_mod = Vec::new();
    // The sweep deletes such a file if it retracts nothing, and backups of 0.4.0 can lack it.
    if app.cached_store.cached_bytes(stored).is_some() || app.store.has_file(stored).await? {
        // Nothing would purge a new copy of a removed file.
        let mut pieces = if is_removed {
            app.store.read_file(stored).await?
        } else {
            app.cached_store.read_cached(stored, None).await?.1
        };
        while let Some(piece) = pieces.try_next().await? {
            go_mod.extend_from_slice(&piece);
        }
    }
    Ok((version.to_owned(), Retractions::parse(&go_mod)))
}

async fn publish(
    request: PackageRequest,
    module: &str,
    version: String,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let id = PackageId::new(Format::Go, module)?;
    let branch = is_branch(&version).then(|| version.clone());
    if branch.is_none() {
        version::check(module, &version)?;
        upload::admit_file(&request, &id, &version, None).await?;
    } else {
        // Only the archive shows whether its commit is new.
        upload::admit(&request, &id).await?;
    }
    let caller = request.caller()?;
    let earlier = match branch {
        Some(_) => Some(earlier_versions(&request, &id).await?),
        None => None,
    };
    let rewriting = upload::receive_and_rewrite(&request, body, move |archive, to| {
        let Some((package, facts)) = &earlier else {
            return module_zip(&id, &version, archive, to);
        };
        let listed = PackageListing { id: &id, package, facts, url: "" };
        let of_commit = version_of_commit(&listed, &mut *archive)?;
        module_zip(&id, &of_commit, archive, to)
    });
    let (archive, validated) = rewriting.await?;
    let new = validated.clone();
    let tag = branch.clone();
    if let Err(error) = upload::publish(&request, archive, tag, |_, _| Ok(validated)).await {
        if !is_repeated(&request, &new, &error).await {
            return Err(error);
        }
        if let Some(tag) = branch {
            let version = Some(new.version.clone());
            let change = PackageChange::SetTag { tag, version };
            caller.execute(change.of(new.package)).await?;
        }
    }
    let published = format!("published {module} {}\n", new.version);
    Ok((StatusCode::CREATED, published).into_response())
}

/// Returns a module and the facts about its versions, which name their commits. A new module has none.
async fn earlier_versions(
    request: &PackageRequest,
    id: &PackageId,
) -> Result<(Arc<Package>, BTreeMap<u64, Vec<u8>>), ApiError> {
    let app = &request.app;
    let visibility = visibility_for(app, Some(request.caller()?));
    let package = visible(app, &visibility, id)?.unwrap_or_default();
    app.read(&UNLIMITED, move |app| {
        let facts = app.cluster.package_facts(&package)?;
        Ok((package, facts))
    })
    .await
}

/// Returns whether a conflict exists only because another release has compressed the same files differently.
async fn is_repeated(request: &PackageRequest, new: &ValidatedFile, error: &ApiError) -> bool {
    if !error.is_other_content() {
        return false;
    }
    let version = new.version.clone();
    let kind = format!("sum {version}");
    let render = move |module: &PackageListing<'_>| lists::sum(module, &version);
    let known = rendered(request, &new.package, &kind, render).await;
    known.is_ok_and(|known| known.bytes == lists::sum_in(&new.facts))
}
