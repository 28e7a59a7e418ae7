//! `/packages/{id}?version=&file=`: a single file inside of a package, such as an image of its readme. With `download` instead of `file`: one of
//! the files that clients get.

use axum::response::Response;
use cratekeeper_domain::format::plain::file_name;
use cratekeeper_domain::{Format, PackageId, PackagePart, PackageVersion, PublishedFile};
use cratekeeper_formats::contents::archives::Archives;
use cratekeeper_formats::maven::completion::is_completion;
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::downloader::{count_download, note_download};
use cratekeeper_http::request::lookup::{package_parts, read_access};
use cratekeeper_http::response::attachment::make_attachment;
use cratekeeper_http::response::caching::revalidated;
use cratekeeper_http::response::file::{Content, FileResponse};
use cratekeeper_http::response::tarball::disposition;
use http::header::{CONTENT_DISPOSITION, VARY};
use http::{HeaderValue, Method};

use crate::archive_fetch::{Archive, send_file};
use crate::visit::Visit;

pub(super) async fn file(visit: &Visit, id: &PackageId, path: &str) -> Result<Response, ApiError> {
    let app = &visit.app;
    let number = visit.parameter("version").unwrap_or_default();
    let parts = [PackagePart::Version(&number)];
    let known = package_parts(app, &visit.visibility(), id, &parts)?;
    let version = known.available(&number);
    let archives = version.map(|version| Archives::of(id.format(), &number, version));
    let name = visit.parameter("archive");
    let chosen = archives.as_ref().and_then(|all| all.choose(name.as_deref()));
    let found = chosen.ok_or_else(|| {
        let what = id.in_words();
        ApiError::missing(format!("{what} has no file `{path}` that can be shown"))
    })?;
    let access = read_access(app, id);
    send_file(app, Archive::of_file(found), access, path, &visit.headers).await
}

/// Clients have addresses of their own, but these accept no cookies.
pub(super) async fn download(
    visit: &Visit,
    id: &PackageId,
    name: &str,
) -> Result<Response, ApiError> {
    let (app, visitor) = (&visit.app, visit.signed_in());
    let version = visit.parameter("version").unwrap_or_default();
    let parts = [PackagePart::File { version: &version, name }];
    let known = package_parts(app, &visit.visibility(), id, &parts)?;
    let files = known.available(&version).map(|version| &version.files);
    let named = files.and_then(|files| files.get(name));
    let file = named.filter(|_| !is_completion(name)).ok_or_else(|| {
        let what = id.in_words();
        ApiError::missing(format!("{what} has no file `{name}` in this version"))
    })?;
    let stored = (&file.file).into();
    let open = |part| async move {
        Ok(Content::stored(file.file.checksum, app.cached_store.read_cached(stored, part).await?))
    };
    let whole = FileResponse::new(
        &app.cached_store,
        &Method::GET,
        &visit.headers,
        Some(file.file.checksum),
        None,
    );
    let mut response = FileResponse { etag: None, has_ranges: false, ..whole }.send(open).await?;
    count_download(app, visitor, id, &version);
    note_download(app, visitor, id, &version);

    let headers = response.headers_mut();
    // Browsers must never open the file, because pages have the same origin.
    make_attachment(headers);
    headers.insert(CONTENT_DISPOSITION, disposition(file_name(name)));
    // An administrator can remove the version later, so caches must ask before they use their copy.
    revalidated(read_access(app, id), headers);
    headers.append(VARY, HeaderValue::from_static("cookie"));
    Ok(response)
}

/// Returns the files that people use. Installers also request the metadata of a wheel.
pub(super) fn listed(
    format: Format,
    version: &PackageVersion,
) -> impl Iterator<Item = &PublishedFile> {
    let is_wanted = move |name: &str| {
        let is_metadata = format == Format::Pypi && name.ends_with(METADATA_ENDING);
        !is_metadata && !is_completion(name)
    };
    let files = version.files.values();
    files.filter(move |it| is_wanted(&it.file.name))
}
