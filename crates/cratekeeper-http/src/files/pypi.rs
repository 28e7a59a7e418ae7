//! Python packages, for pip, uv, twine and Poetry: uploads, the simple index, and the files in it.

mod exchange;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use cratekeeper_domain::page_address::{package_page, version_page};
use cratekeeper_domain::{Format, PackageId, PackagePart, PythonVersion};
use cratekeeper_formats::package::PackageListing;
use cratekeeper_formats::pypi::form::Form;
use cratekeeper_formats::pypi::index::{self, HTML_TYPE, JSON_TYPE, Links};
use cratekeeper_formats::pypi::upload::{METADATA_ENDING, upload};
use cratekeeper_services::addresses::python_names;
use cratekeeper_services::app::App;
use http::header::{ACCEPT, CONTENT_TYPE, VARY};
use http::{HeaderMap, HeaderName, HeaderValue, Request};

use super::documents::{document, file, list, small_file};
use super::public::{self, Subject};
use super::request::PackageRequest;
use super::upload::{admit_any, publish, receive};
use crate::error::{ApiError, found};
use crate::request::accept::accepts;
use crate::request::body::IncomingBody;
use crate::request::browser::is_browser;
use crate::request::lookup::public_names::is_left_to_public;
use crate::request::lookup::visible_parts;
use crate::response::protocol::is_python_upload;

const FILE_TYPE: &str = "application/octet-stream";
const TEXT_TYPE: &str = "text/plain; charset=utf-8";
/// Begins media types that only clients of Python packages accept.
const SIMPLE_TYPES: &str = "application/vnd.pypi.simple.";

/// Returns the routes of these clients.
pub(super) fn router() -> Router<Arc<App>> {
    Router::new()
        // Clients request them with a slash at the end, which the listener removes.
        .route("/pypi", post(receive_upload))
        .route("/pypi/simple", get(all_packages).post(wrong_address))
        .route("/pypi/simple/{name}", get(package))
        .route("/pypi/files/{name}/{file}", get(one_file))
        // Addresses that people write instead, and those that clients print after an upload.
        .route("/", post(post_to_start_page))
        .route("/pypi/{name}", get(without_simple).post(wrong_address))
        .route("/pypi/{name}/{version}", get(version))
        .merge(exchange::routes())
}

/// Publishes the file in a form. Answers when all ready nodes list it.
async fn receive_upload(
    request: PackageRequest,
    body: IncomingBody,
) -> Result<&'static str, ApiError> {
    admit_any(&request)?;
    let mut form = Form::new(text_of(&request.headers, CONTENT_TYPE))?;
    let received = receive(&request, body, |piece| Ok(form.feed(piece)?.into())).await?;
    let fields = form.finish()?;
    fields.check(received.checksum())?;
    // uv sends the attestations that it finds without being asked, so a refusal would stop releases.
    let warning = if fields.has_attestations {
        "The file is published without its attestations, because this registry does not store them.\n"
    } else {
        ""
    };
    publish(&request, received, None, move |file, _| upload(&fields, file)).await?;
    Ok(warning)
}

/// Answers an upload to another address of the registry.
async fn wrong_address(State(app): State<Arc<App>>) -> ApiError {
    uploads_are_elsewhere(&app)
}

/// Nothing else than uploads with an incomplete URL goes to this address.
async fn post_to_start_page(State(app): State<Arc<App>>, request: Request<Body>) -> ApiError {
    if is_python_upload(&request) { uploads_are_elsewhere(&app) } else { ApiError::other_method() }
}

fn uploads_are_elsewhere(app: &App) -> ApiError {
    let url = &app.settings.public_url;
    ApiError::missing(format!(
        "Python packages are uploaded to {url}/pypi/; use this address instead"
    ))
}

/// Answers clients whose URL lacks `/pypi`. Those that look for a package show no text of an error, so they are led to the index.
pub fn without_python_path<B>(app: &App, request: &Request<B>) -> Option<Response> {
    if !app.settings.packages.formats.contains(&Format::Pypi) {
        return None;
    }
    if is_python_upload(request) {
        return Some(uploads_are_elsewhere(app).into_response());
    }
    let is_client = accepts(request.headers(), SIMPLE_TYPES);
    if !is_client || !request.method().is_safe() {
        return None;
    }
    let path = request.uri().path();
    let name = path.strip_prefix("/simple/").or(path.strip_prefix('/'))?;
    let id = PackageId::new(Format::Pypi, name).ok()?;
    let url = app.settings.url_for(request.uri(), request.headers());
    found(&format!("{url}/pypi/simple/{}/", id.name())).ok()
}

async fn all_packages(request: PackageRequest) -> Result<Response, ApiError> {
    let json = wants_json(&request);
    let content_type = if json { JSON_TYPE } else { HTML_TYPE };
    let listed = list(&request, Format::Pypi, content_type, move |packages| {
        let names = packages.iter().map(PackageId::name);
        if json { index::list_json(names) } else { index::list_html(names) }
    });
    listed.await.map(depends_on_accept)
}

async fn package(request: PackageRequest, Path(name): Path<String>) -> Result<Response, ApiError> {
    let id = PackageId::new(Format::Pypi, &name)?;
    let links = if request.has_trailing_slash { Links::Relative } else { Links::Rooted };
    files_of(&request, &id, links).await
}

/// Answers clients whose index URL lacks `/simple`. Flit prints such an address after an upload, and people open it in a browser.
async fn without_simple(
    request: PackageRequest,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let id = PackageId::new(Format::Pypi, &name)?;
    if is_browser(&request.headers) {
        return found(&format!("{}{}", request.url(), package_page(&id)));
    }
    files_of(&request, &id, Links::Rooted).await
}

/// Leads to the page of a version. Hatch prints this address after an upload.
async fn version(
    request: PackageRequest,
    Path((name, version)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    let id = PackageId::new(Format::Pypi, &name)?;
    let version = PythonVersion::parse(&version)
        .map_err(|_| ApiError::missing("there is nothing at this address"))?;
    let page = version_page(&id, version.as_str());
    found(&format!("{}{page}", request.url()))
}

/// Answers with the list of a package's files.
async fn files_of(
    request: &PackageRequest,
    id: &PackageId,
    links: Links,
) -> Result<Response, ApiError> {
    let (is_json, is_rooted) = (wants_json(request), links == Links::Rooted);
    let form = if is_json { index::Form::Json } else { index::Form::Html };
    let subject = Subject::Files(form, links);
    if let Some(response) = public::list(request, Format::Pypi, id.name(), subject).await? {
        return Ok(response);
    }
    let listed = if is_json {
        let kind = if is_rooted { "rooted json" } else { "json" };
        let render = move |listed: &PackageListing<'_>| Some(index::project_json(listed, links));
        document(request, id, kind, JSON_TYPE, render).await
    } else {
        let kind = if is_rooted { "rooted html" } else { "html" };
        let render = move |listed: &PackageListing<'_>| Some(index::project_html(listed, links));
        document(request, id, kind, HTML_TYPE, render).await
    };
    match listed {
        Err(error) if error.is_missing() => match elsewhere(&request.app, id)? {
            Some(url) => found(&url),
            None => Err(error),
        },
        listed => listed.map(depends_on_accept),
    }
}

/// Returns where clients find a package that does not exist here. Call it after this node has caught up, because otherwise a public package could
/// replace a new private one.
fn elsewhere(app: &App, id: &PackageId) -> Result<Option<String>, ApiError> {
    let fallback = app.settings.packages.pypi_fallback.as_ref();
    // A redirect would bypass the rules of the mirror.
    let Some(index) = fallback.filter(|_| app.mirrors.public(Format::Pypi).is_none()) else {
        return Ok(None);
    };
    Ok(is_left_to_public(app, id)?.then(|| format!("{index}{}/", id.name())))
}

async fn one_file(
    request: PackageRequest,
    Path((name, file_name)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    let mut id = PackageId::new(Format::Pypi, &name)?;
    if request.old_address.is_some() {
        id = package_with(&request, id, &file_name)?;
    }
    if let Some(response) = public::file(&request, Format::Pypi, id.name(), &file_name).await? {
        return Ok(response);
    }
    if file_name.ends_with(METADATA_ENDING) {
        small_file(&request, &id, None, &file_name, TEXT_TYPE).await
    } else {
        file(&request, &id, None, &file_name, FILE_TYPE).await
    }
}

/// Returns the package of ours that has a file, or else the likely one. Old addresses do not name the package, and `kit-2-1.zip` can belong to `kit`
/// or `kit-2`.
fn package_with(
    request: &PackageRequest,
    likely: PackageId,
    file_name: &str,
) -> Result<PackageId, ApiError> {
    let (visibility, parts) = (request.reader()?, [PackagePart::FilesNamed(file_name)]);
    let others = python_names(file_name).flat_map(|name| PackageId::new(Format::Pypi, name));
    for id in std::iter::once(likely.clone()).chain(others) {
        let package = visible_parts(&request.app, &visibility, &id, &parts)?;
        if package.is_some_and(|package| package.file(file_name).is_some()) {
            return Ok(id);
        }
    }
    Ok(likely)
}

fn wants_json(request: &PackageRequest) -> bool {
    index::wants_json(text_of(&request.headers, ACCEPT))
}

/// Tells caches that the same address has two forms.
fn depends_on_accept(mut response: Response) -> Response {
    let accept = HeaderValue::from_static("accept");
    response.headers_mut().append(VARY, accept);
    response
}

fn text_of(headers: &HeaderMap, name: HeaderName) -> &str {
    let value = headers.get(name);
    value.and_then(|value| value.to_str().ok()).unwrap_or("")
}
