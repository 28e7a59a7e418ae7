//! `/docs/{name}/{version}/{path}`, as on docs.rs. Shorter addresses lead there, and those with a requirement such as `1.2`. `latest` stays in the address.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use cratekeeper_domain::{Requirement, StoredArchive, StoredDocs, Version};
use cratekeeper_formats::docs::{DocsArchive, STATIC_FILES};
use cratekeeper_http::cargo::documentation::newest_documented;
use cratekeeper_http::error::{ApiError, found};
use cratekeeper_http::request::lookup::crates::no_version;
use cratekeeper_pages::DocsObstacle;
use http::{HeaderMap, Uri};
use url::form_urlencoded::byte_serialize;

use super::bar::{bar, in_library};
use super::dependencies::page_of;
use super::isolation::LogPath;
use super::obstacle::find_obstacle;
use super::reader::DocsReader;
use super::sent_file::WantedFile;
use crate::PageState;

/// Stands for the newest version that has documentation.
const LATEST: &str = "latest";
/// As a requirement, any version.
const ANY: &str = "*";

pub(super) async fn newest(
    reader: DocsReader,
    pages: State<Arc<PageState>>,
    Path(name): Path<String>,
    uri: Uri,
) -> Result<Response, ApiError> {
    version(reader, pages, Path((name, LATEST.to_owned())), uri).await
}

pub(super) async fn version(
    reader: DocsReader,
    State(pages): State<Arc<PageState>>,
    Path((name, asked)): Path<(String, String)>,
    uri: Uri,
) -> Result<Response, ApiError> {
    let Some((version, docs)) = find_docs(&reader, &name, &asked).await? else {
        return explain_absence(&reader, &pages, &name, &asked).await;
    };
    let shown = if asked == LATEST { LATEST } else { &version };
    lead_to(&format!("/docs/{name}/{shown}/{}/", docs.library), &uri)
}

pub(super) async fn file(
    reader: DocsReader,
    State(pages): State<Arc<PageState>>,
    Path((name, asked, path)): Path<(String, String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let missing = || ApiError::missing(format!("the documentation has no page `{path}`"));
    let is_page = path.ends_with(".html") || !path.contains('.');
    let (version, docs) = match find_docs(&reader, &name, &asked).await? {
        Some(documented) => documented,
        None if is_page => return explain_absence(&reader, &pages, &name, &asked).await,
        None => return Err(missing()),
    };
    if asked != version && asked != LATEST {
        return lead_to(&format!("/docs/{name}/{version}/{}", encoded_path(&uri)), &uri);
    }

    let library = docs.library.clone();
    let registry = &reader.app.settings.public_url;
    let file = WantedFile {
        path: &path,
        stored: archive_with(&path, docs).ok_or_else(missing)?,
        bar: if path.ends_with(".html") {
            let krate = reader.krate(&name).await?;
            bar(registry, &krate, &version, encoded_path(&uri))
        } else {
            None
        },
        headers: &headers,
        access: reader.app.settings.read_access,
    };
    if let Some(response) = file.unless_known() {
        return Ok(response);
    }
    let archive = pages.documentation.open(&reader.app, file.stored).await?;
    if let Some(packed) = archive.file(&path) {
        return file.send(packed).await;
    }
    if let Some(elsewhere) = elsewhere(&reader, &archive, &library, &path, &uri).await? {
        return lead_to(&elsewhere, &uri);
    }
    let item = item_at(&path, &library).ok_or_else(missing)?;
    let item: String = byte_serialize(item.as_bytes()).collect();
    found(&format!("/docs/{name}/{asked}/{library}/index.html?search={item}"))
}

/// Returns the requirement in an address such as `/docs/anvils/1.2`. `None` if it names a single version.
fn requirement(version: &str) -> Option<Requirement> {
    let text = if version == LATEST { ANY } else { version };
    let is_single = Version::parse(version).is_ok();
    Requirement::parse(text).ok().filter(|_| !is_single)
}

/// Returns the documented version that an address stands for, and its documentation.
async fn find_docs(
    reader: &DocsReader,
    name: &str,
    asked: &str,
) -> Result<Option<(String, StoredDocs)>, ApiError> {
    let Some(wanted) = requirement(asked) else {
        return match reader.docs(name, asked) {
            Err(error) if error.is_missing() => Ok(None),
            docs => Ok(Some((asked.to_owned(), docs?))),
        };
    };

    let krate = reader.krate(name).await?;
    reader.may_show(&krate.name)?;
    let newest = newest_documented(&krate, |version| wanted.matches(version));
    Ok(newest.and_then(|newest| Some((newest.version.to_string(), newest.docs.clone()?))))
}

/// Responds with the reason why the newest version that fits an address has no documentation.
async fn explain_absence(
    reader: &DocsReader,
    pages: &PageState,
    name: &str,
    asked: &str,
) -> Result<Response, ApiError> {
    let krate = reader.krate(name).await?;
    // On a shared host, the scripts of other authors could read the answer.
    reader.may_show(&krate.name)?;

    let (wanted, single) = (requirement(asked), Version::parse(asked).ok());
    let fitting = krate.versions.iter().filter(|one| match &single {
        Some(single) => single.without_build() == one.version.without_build(),
        None => wanted.as_ref().is_some_and(|wanted| wanted.matches(&one.version)),
    });
    let newest = fitting
        .max_by_key(|one| (!one.removed, !one.yanked, one.version.rank()))
        .ok_or_else(|| no_version(name, asked))?;

    let (name, version) = (&krate.name, newest.version.to_string());
    let obstacle = Box::pin(find_obstacle(pages, name, newest)).await;
    let mut response = ApiError::missing(obstacle.explain(name.as_str(), &version)).into_response();
    if matches!(obstacle, DocsObstacle::Failed { .. }) {
        response.extensions_mut().insert(LogPath(format!("/crates/{name}/{version}/docs")));
    }
    Ok(response)
}

/// Returns the archive that contains this path, if there is such a file.
fn archive_with(path: &str, docs: StoredDocs) -> Option<StoredArchive> {
    if path.starts_with(STATIC_FILES) { docs.static_files } else { Some(docs.pages) }
}

/// Returns the address to open instead of a missing file: the first page of a folder, or a page about a dependency.
async fn elsewhere(
    reader: &DocsReader,
    archive: &DocsArchive,
    own_library: &str,
    path: &str,
    uri: &Uri,
) -> Result<Option<String>, ApiError> {
    if archive.file(&format!("{path}/index.html")).is_some() {
        return Ok(Some(format!("{}/index.html", uri.path())));
    }
    let library = path.split('/').next().unwrap_or_default();
    let Some(dependency) = archive.dependency(library).filter(|_| library != own_library) else {
        return Ok(None);
    };
    let address = page_of(reader, dependency, encoded_path(uri)).await?;
    // The list of libraries can give the documented one another name.
    Ok(address.filter(|address| address != uri.path()))
}

/// Returns the name of the item or module that a missing page would show. It can have another place in this version, or another name, which a search
/// finds. `None` if this is not a page about the documented library.
fn item_at<'a>(path: &'a str, library: &str) -> Option<&'a str> {
    let (_, path) = in_library(path, library)?;
    let (folder, file) = path.rsplit_once('/')?;
    let item = match file.strip_suffix(".html")? {
        "index" | "mod.rs" => folder.rsplit('/').next()?,
        page => match page.strip_suffix(".rs") {
            Some(module) => module,
            None => page.split_once('.')?.1,
        },
    };
    (!item.is_empty()).then_some(item)
}

/// Returns the path below the version, as the client has sent it.
fn encoded_path(uri: &Uri) -> &str {
    // `/docs/anvils/1.2.0/` has four slashes.
    uri.path().splitn(5, '/').nth(4).unwrap_or_default()
}

/// Redirects the client, and keeps its query, such as a search.
fn lead_to(address: &str, uri: &Uri) -> Result<Response, ApiError> {
    match uri.query() {
        Some(query) => found(&format!("{address}?{query}")),
        None => found(address),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_about_a_missing_item_names_it() {
        let item = |path| item_at(path, "anvils").unwrap_or_default();
        assert_eq!(item("anvils/struct.Anvil.html"), "Anvil");
        assert_eq!(item("anvils/forge/hot/index.html"), "hot");
        assert_eq!(item("src/anvils/forge/hot.rs.html"), "hot");
        assert_eq!(item("src/anvils/forge/mod.rs.html"), "forge");
        for other in [
            "anvils/index.html",
            "anvils/missing.html",
            "anvils/struct.Anvil.js",
            "anvils",
            "anvils2/struct.Anvil.html",
            "src/other/lib.rs.html",
        ] {
            assert_eq!(item(other), "", "{other}");
        }
    }

    #[test]
    fn an_address_names_one_version_or_the_newest_of_some() {
        let wanted = |text| requirement(text).map(|wanted| wanted.to_string());
        assert_eq!(wanted("latest").as_deref(), Some("*"));
        assert_eq!(wanted("1.2").as_deref(), Some("^1.2"));
        assert_eq!(wanted("~1.2.3").as_deref(), Some("~1.2.3"));
        for single in ["1.2.3", "1.2.3-rc.1+linux", "no version"] {
            assert_eq!(wanted(single), None, "{single}");
        }
    }
}
