//! npm packages, for npm, pnpm and Yarn: documents about packages, tarballs, tags and the search.

mod account;
mod audit;
mod changes;
mod signatures;

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use axum::{Json, Router};
use cratekeeper_domain::{Format, Package, PackageId, PackagePart, SearchQuery, shown};
use cratekeeper_formats::npm;
use cratekeeper_formats::npm::document::{ABBREVIATED, Kind, latest, render, render_version, tags};
use cratekeeper_formats::npm::path::{self, Part};
use cratekeeper_formats::npm::search::{SearchHit, results};
use cratekeeper_formats::package::PackageListing;
use cratekeeper_services::app::App;
use http::header::{CONTENT_TYPE, VARY};
use http::{HeaderValue, Uri};
use serde_json::{Value, json};

use super::documents::{document, file};
use super::public;
use super::removed::{VersionRequest, or_removed};
use super::request::PackageRequest;
use crate::api::package::texts;
use crate::error::ApiError;
use crate::limits::{SEARCH_PER_PAGE_MAX, SEARCH_RESULTS_MAX};
use crate::request::accept::accepts;
use crate::request::body::IncomingBody;
use crate::request::lookup::{visible_listed, visible_parts};
use crate::request::query::parameter;
use crate::request::read_blocking::{not_prepared, read_blocking};

const JSON_TYPE: &str = "application/json";
const FILE_TYPE: &str = "application/octet-stream";
/// As many as npm asks for.
const RESULTS_DEFAULT: usize = 20;

/// Returns the routes of these clients.
pub(super) fn router() -> Router<Arc<App>> {
    Router::new()
        .route("/npm/{*path}", any(about_package))
        .route("/npm/-/v1/search", get(search))
        .merge(account::routes())
        .merge(audit::routes())
        .merge(signatures::routes())
}

/// Answers a request whose path contains the name of a package.
async fn about_package(
    request: PackageRequest,
    Path(path): Path<String>,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let Some(part) = path::parse(&path) else {
        return Err(ApiError::missing("there is nothing at this address"));
    };
    match (part, request.method.as_str()) {
        (_, "GET" | "HEAD") => read(&request, part).await,
        (Part::Document(name), "PUT") => {
            let id = npm::id(name)?;
            Box::pin(changes::publish_or_warn(&request, &id, body)).await
        }
        (Part::Revision(name, seen), "PUT") => {
            Box::pin(changes::yank_missing(&request, &npm::id(name)?, seen, body)).await
        }
        (Part::Revision(name, seen), "DELETE") => {
            Box::pin(changes::yank_all(&request, &npm::id(name)?, seen)).await
        }
        // Builds with a lock file still need the tarball.
        (Part::RemovedFile, "DELETE") => Ok(done()),
        (Part::Tag(name, tag), "PUT") => {
            Box::pin(changes::set_tag(&request, &npm::id(name)?, tag, body)).await
        }
        (Part::Tag(name, tag), "DELETE") => {
            Box::pin(changes::remove_tag(&request, &npm::id(name)?, tag)).await
        }
        _ => Err(ApiError::other_method()),
    }
}

async fn read(request: &PackageRequest, part: Part<'_>) -> Result<Response, ApiError> {
    let name = match part {
        Part::Document(name) | Part::Version(name, _) | Part::File(name, _) | Part::Tags(name) => {
            name
        }
        Part::Revision(..) | Part::RemovedFile | Part::Tag(..) => {
            return Err(ApiError::other_method());
        }
    };
    let found = public::read(request, name, part).await;
    match found.map_err(|error| request.or_ask_for_token(error, Format::Npm))? {
        Some(response) => Ok(response),
        None => Box::pin(read_own(request, name, part)).await,
    }
}

async fn read_own(
    request: &PackageRequest,
    name: &str,
    part: Part<'_>,
) -> Result<Response, ApiError> {
    let id = npm::id(name).map_err(|_| not_here(request, name))?;
    let found = match part {
        Part::Version(_, version) => {
            // Otherwise, equal documents could fill the memory.
            let one_spelling = npm::clean_version(version);
            let exact = one_spelling.as_ref().ok().cloned();
            let version = one_spelling.unwrap_or_else(|_| version.to_owned());
            let tarballs = request.tarballs();
            let kind = format!("version {version} {}", request.old_url());
            let name = version.clone();
            let render =
                move |listed: &PackageListing<'_>| render_version(listed, &tarballs, &name);
            let answer = document(request, &id, &kind, JSON_TYPE, render).await;
            if let (Ok(_), Some(exact)) = (&answer, exact) {
                request.note_use(&id, &exact);
            }
            answer.map_err(|error| or_removed(request, &id, VersionRequest::Named(&version), error))
        }
        Part::File(_, file_name) => file(request, &id, None, file_name, FILE_TYPE).await,
        Part::Tags(_) => {
            let render = |listed: &PackageListing<'_>| Some(tags(listed));
            document(request, &id, "tags", JSON_TYPE, render).await
        }
        _ => show(request, &id).await,
    };
    found.map_err(|error| {
        let error = explain(request, &id, part, error);
        request.or_ask_for_token(error, Format::Npm)
    })
}

/// Returns the answer for a package that is missing or hidden. Without an upstream, it may be public, and the client asks this registry for all
/// packages.
fn not_here(request: &PackageRequest, name: &str) -> ApiError {
    let (name, url) = (shown(name), request.url());
    if request.app.mirrors.public(Format::Npm).is_some() {
        return ApiError::missing(format!(
            "there is no npm package `{name}` in this registry. It cannot come from the public registry, because the name or its scope is private here, or invalid. Check the name, and that your token can read the package"
        ));
    }
    ApiError::missing(format!(
        "there is no npm package `{name}` in this registry. If it is public, let only your own scope come from here: in .npmrc, replace `registry=…` by `@acme:registry={url}/npm/`"
    ))
}

/// Says what exactly is missing, if the client can see the package.
fn explain(request: &PackageRequest, id: &PackageId, part: Part<'_>, error: ApiError) -> ApiError {
    if !error.is_missing() {
        return error;
    }
    let visibility = request.reader().ok();
    let versions = matches!(part, Part::Version(..)).then_some(PackagePart::Everything);
    let find = |it| visible_parts(&request.app, &it, id, versions.as_slice());
    let package = visibility.and_then(|it| find(it).ok().flatten());
    let Some(package) = package else {
        return not_here(request, id.name());
    };
    let what = id.in_words();
    match part {
        Part::Version(..) if latest(&package).is_none() => ApiError::missing(format!(
            "{what} has no version that you can install: all were yanked or removed"
        )),
        Part::Version(_, version) => {
            let version = shown(version);
            ApiError::missing(format!("{what} has no version or tag `{version}`"))
        }
        _ => error,
    }
}

async fn show(request: &PackageRequest, id: &PackageId) -> Result<Response, ApiError> {
    let writes = parameter(request.uri.query(), "write").is_some();
    let (kind, content_type) = if writes && changes::is_deprecation(request) {
        (Kind::Deprecatable, JSON_TYPE)
    } else if writes {
        (Kind::Writable, JSON_TYPE)
    } else if accepts(&request.headers, ABBREVIATED) {
        (Kind::Abbreviated, ABBREVIATED)
    } else {
        (Kind::Full, JSON_TYPE)
    };
    let (app, tarballs) = (Arc::clone(&request.app), request.tarballs());
    let name = format!("{} {}", kind.as_str(), request.old_url());
    let render = move |listed: &PackageListing<'_>| {
        let emptied_ms = emptied_at_ms(&app, listed);
        Some(render(listed, &tarballs, kind, emptied_ms))
    };
    let mut response = document(request, id, &name, content_type, render).await?;
    let accept = HeaderValue::from_static("accept");
    response.headers_mut().append(VARY, accept);
    Ok(response)
}

/// Returns when the last version was yanked or removed, if clients can choose none.
fn emptied_at_ms(app: &App, listed: &PackageListing<'_>) -> Option<u64> {
    if latest(listed.package).is_some() {
        return None;
    }
    // Hardly anything else happens to such a package afterwards.
    let newest = app.cluster.stream_events(&listed.id.stream(), None, 1);
    newest.ok()?.first().map(|recorded| recorded.time_ms)
}

async fn search(request: PackageRequest, uri: Uri) -> Result<Response, ApiError> {
    let visibility = request.reader()?;
    let text = parameter(uri.query(), "text").unwrap_or_default();
    let number = |key| parameter(uri.query(), key)?.parse::<usize>().ok();
    let size = number("size").unwrap_or(RESULTS_DEFAULT);
    let from = number("from").unwrap_or(0).min(SEARCH_RESULTS_MAX);
    let looking = read_blocking(&request.app, move |app| {
        let mut query = SearchQuery::parse(&text);
        query.formats = vec![Format::Npm];
        query.downloads = app.downloads.recent();
        let size = size.min(SEARCH_PER_PAGE_MAX);
        let found_names = app.cluster.read().search(&query, from, size, &visibility)?;
        let matches = found_names.ok_or_else(not_prepared)?;
        let mut found = Vec::with_capacity(matches.names.len());
        for id in &matches.names {
            let id = PackageId::parse(id)?;
            let package = visible_listed(app, &visibility, &id)?;
            let newest = app.cluster.read().newest_version(&id)?;
            let found_here = package.zip(newest).and_then(|(package, newest)| {
                let (version, published_at_ms) = installed(&package)?;
                Some(SearchHit {
                    name: id.name().to_owned(),
                    version: version.to_owned(),
                    description: newest.description,
                    published_at_ms,
                    owners: texts(&package.ownership.owners),
                })
            });
            found.extend(found_here);
        }
        Ok(results(&found, matches.total))
    });
    let json = HeaderValue::from_static(JSON_TYPE);
    Ok(([(CONTENT_TYPE, json)], looking.await?).into_response())
}

/// Returns the version that clients install, and when it was published.
fn installed(package: &Package) -> Option<(&str, u64)> {
    let version = latest(package)?;
    let mut files = package.versions.get(version)?.files.values();
    Some((version, files.next()?.published_at_ms))
}

/// What clients expect after a change.
fn done() -> Response {
    Json::<Value>(json!({ "ok": true })).into_response()
}
