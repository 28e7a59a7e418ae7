//! `/packages/{id}`: the readme of a file package, and its versions, dependencies, dependents and files.

use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Job, Mark, Package, PackageVersion, PublishedFile, Visibility};
use cratekeeper_formats::about::About;
use cratekeeper_formats::maven::completion::is_completion;
use cratekeeper_formats::maven::dependency_elements;
use cratekeeper_formats::pypi::built_for;
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_pages::{
    FileRow, Neighbors, PackageContent, PackagePage, PackageVersionRow, Readme, ShownVersion,
    has_readme,
};
use http::Uri;

use super::OpenPackage;
use super::dependencies::{dependencies, dependents_of, part_of};
use crate::app::App;
use crate::downloads::PackageDownloads;
use crate::http::api::actors::job;
use crate::http::api::package::versions::{newest_first, newest_version, recommended};
use crate::http::error::ApiError;
use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::pages::contents::Inspector;
use crate::http::pages::downloads::{downloads_box, recent_of};
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::query::parameter;

/// Number of files on a page. Their names and checksums need space.
const FILES_MAX: usize = 40;
/// Number of versions in the menu next to the name.
const CHOICE_MAX: usize = 20;

pub(super) async fn page(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    mut open: OpenPackage,
    uri: &Uri,
) -> Result<String, ApiError> {
    let (app, visitor) = (&visit.app, visit.signed_in());
    let version = parameter(uri.query(), "version");
    if version.is_some() {
        open.choose(app, version)?;
    }
    let tab = parameter(uri.query(), "tab");
    let dependents = match tab.as_deref() {
        Some("dependents") => Some(dependents_of(visit, inspector, &open.head.id, uri).await?),
        _ => None,
    };
    let (may_yank, visibility) = (open.may_yank(visit), app.visibility(visitor));
    let (package, uri) = (Arc::clone(&open.package), uri.clone());
    let reading = {
        let app = Arc::clone(app);
        look_through(move || read(&app, &visibility, open, &uri))
    };
    let mut page = reading.await?;
    let readme = look_inside(visit, inspector, &package, &mut page).await;
    match &mut page.content {
        PackageContent::Readme(shown) => *shown = readme,
        PackageContent::Versions(rows, _) => {
            let mut rows = rows.iter();
            page.changed = rows.find(|row| row.version == visit.done()).cloned();
            page.may_yank = may_yank;
        }
        _ => {}
    }
    if let Some(dependents) = dependents {
        page.content = PackageContent::Dependents(dependents);
    }
    Ok(page.render(&visit.frame()))
}

/// Adds what the files of the shown version say about it, and returns its readme.
async fn look_inside(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    package: &Package,
    page: &mut PackagePage,
) -> Readme {
    let Some(shown) = &mut page.shown else {
        return Readme::Missing;
    };
    let version = &shown.row.version;
    // A version may have been removed because of what its files contain.
    let Some(known) = package.available(version) else {
        return Readme::Missing;
    };
    let reading = inspector.contents_of_file_package(&visit.app, &page.head.id, version, known);
    let Some(contents) = reading.await else {
        return Readme::Missing;
    };
    shown.links = links_of(&contents.about);
    shown.license.clone_from(&contents.about.license);
    contents.readme.clone()
}

/// Returns the websites of a package, each with its name.
pub(super) fn links_of(about: &About) -> Vec<(&'static str, String)> {
    let named = [
        ("Documentation", &about.documentation),
        ("Repository", &about.repository),
        ("Homepage", &about.homepage),
    ];
    let present = named
        .into_iter()
        .filter_map(|(name, address)| Some((name, address.clone()?)));
    let mut links: Vec<_> = present.collect();
    links.dedup_by(|(_, later), (_, earlier)| without_section(later) == without_section(earlier));
    links
}

/// Many packages have no other homepage than `https://git.example.com/acme/ui#readme`.
fn without_section(address: &str) -> &str {
    let page = address.split('#').next().unwrap_or_default();
    page.trim_end_matches('/')
}

/// Reads everything that the history says about the package. Its readme and its dependents are still missing.
fn read(
    app: &App,
    visibility: &Visibility,
    open: OpenPackage,
    uri: &Uri,
) -> Result<PackagePage, ApiError> {
    let (id, package) = (&open.head.id, &open.package);
    let downloads = app.downloads.of(id);
    let rows = Rows {
        app,
        format: id.format(),
        package,
        downloads: &downloads,
    };
    let shown = open.shown.as_deref();
    let known = shown.and_then(|version| package.versions.get_key_value(version));
    let content = match parameter(uri.query(), "tab").as_deref() {
        Some("dependencies") => {
            PackageContent::Dependencies(dependencies(app, visibility, &open, uri)?)
        }
        Some("files") => {
            let available = known.filter(|(version, _)| package.available(version).is_some());
            let files = available.map(|(_, known)| files_of(id.format(), known));
            let (files, neighbors) = part_of(files.unwrap_or_default(), uri, "files", FILES_MAX);
            PackageContent::Files(files, neighbors)
        }
        Some("versions") => rows.list(uri, "?tab=versions")?,
        _ if has_readme(id) => PackageContent::Readme(Readme::Missing),
        _ => rows.list(uri, "")?,
    };
    let newest = newest_version(&app.cluster, id, package)?;
    let of_newest = newest.filter(|newest| shown == Some(newest.version.as_str()));
    let current = recommended(&app.cluster, id, package)?.filter(|newest| shown != Some(*newest));
    let shown_version = known.map(|(version, known)| {
        Ok::<_, ReadError>(ShownVersion {
            row: rows.read(version, known)?,
            description: of_newest.map(|it| it.description).unwrap_or_default(),
            license: None,
            elements: match id.format() {
                Format::Maven => dependency_elements(id, version, known),
                _ => Vec::new(),
            },
            language: open.needs.language.clone(),
            links: Vec::new(),
        })
    });
    let usable = newest_first(package)
        .into_iter()
        .filter(|(_, known)| known.mark == Mark::Usable);
    Ok(PackagePage {
        shown: shown_version.transpose()?,
        newest: current.map(str::to_owned),
        choice: usable
            .take(CHOICE_MAX)
            .map(|(version, _)| version.to_owned())
            .collect(),
        content,
        downloads: downloads_box(&downloads, package.created_at_ms, shown),
        owners: open.owners,
        head: open.head,
        may_yank: false,
        changed: None,
    })
}

/// Returns the files that people use. Installers also request the metadata of a wheel.
fn listed(format: Format, version: &PackageVersion) -> impl Iterator<Item = &PublishedFile> {
    let is_wanted = move |name: &str| {
        let is_metadata = format == Format::Pypi && name.ends_with(METADATA_ENDING);
        !is_metadata && !is_completion(name)
    };
    let files = version.files.values();
    files.filter(move |it| is_wanted(&it.file.name))
}

/// Returns these files, those of the newest build of a snapshot first.
fn files_of(format: Format, version: &PackageVersion) -> Vec<FileRow> {
    let mut files: Vec<&PublishedFile> = listed(format, version).collect();
    files.sort_by(|one, other| other.build.cmp(&one.build));
    let files = files.into_iter().map(|it| FileRow {
        name: it.file.name.clone(),
        built_for: match format {
            Format::Pypi => built_for(&it.file.name),
            _ => String::new(),
        },
        bytes: it.file.bytes,
        checksum: it.file.checksum.to_string(),
        published_ms: it.published_at_ms,
    });
    files.collect()
}

struct Rows<'a> {
    app: &'a App,
    format: Format,
    package: &'a Package,
    downloads: &'a PackageDownloads,
}

impl Rows<'_> {
    /// Reads one page of versions. `tab` is the address of the first one.
    fn list(&self, uri: &Uri, tab: &str) -> Result<PackageContent, ReadError> {
        let all = newest_first(self.package);
        // The last version of the page before.
        let before = parameter(uri.query(), "before");
        let first = before.as_ref().map_or(0, |before| {
            let place = all.iter().position(|(version, _)| version == before);
            place.map_or(all.len(), |place| place + 1)
        });
        let listed = all.iter().skip(first).take(PAGE_ROWS_MAX);
        let all_rows = listed.map(|(version, known)| self.read(version, known));
        let rows = all_rows.collect::<Result<Vec<_>, _>>()?;
        let has_more = first + rows.len() < all.len();
        let last = rows.last().filter(|_| has_more);
        let separator = if tab.is_empty() { "?" } else { "&" };
        let next = |last: &str| format!("{tab}{separator}before={}", last.replace('+', "%2B"));
        let neighbors = Neighbors {
            before: before.map(|_| format!("{}{tab}", uri.path())),
            after: last.map(|last| next(&last.version)),
            position: None,
        };
        Ok(PackageContent::Versions(rows, neighbors))
    }

    fn read(&self, version: &str, known: &PackageVersion) -> Result<PackageVersionRow, ReadError> {
        let first = known.files.values().min_by_key(|file| file.sequence);
        let tags = self
            .package
            .dist_tags
            .iter()
            .filter(|(_, tagged)| *tagged == version);
        Ok(PackageVersionRow {
            version: version.to_owned(),
            mark: known.mark,
            message: known.message.clone(),
            tags: tags.map(|(tag, _)| tag.clone()).collect(),
            published_ms: first.map_or(0, |it| it.published_at_ms),
            job: first.map_or(Ok(None), |it| self.job(it.sequence))?,
            published_by: first.and_then(|it| it.published_by.clone()),
            files: listed(self.format, known).count(),
            bytes: known.files.values().map(|it| it.file.bytes).sum(),
            downloads: recent_of(self.downloads, version),
        })
    }

    /// Returns the job that has caused an event.
    fn job(&self, sequence: u64) -> Result<Option<Job>, ReadError> {
        let event = self.app.cluster.events(sequence.saturating_sub(1), 1)?;
        match event.first() {
            Some(event) => {
                let actor = &event.actor;
                job(self.app, actor.login.as_ref(), actor.session.as_ref())
            }
            None => Ok(None),
        }
    }
}
