//! `/packages/{id}?tab=changes&from=&version=`: the changes between two versions. With `path`: those of one file. `archive` chooses among
//! several archives.

use axum::response::Response;
use cratekeeper_domain::format::order::previous;
use cratekeeper_domain::{BuildFacts, Mark, Package, PackageId, PackageVersion};
use cratekeeper_formats::contents::archives::{ArchiveFile, Archives};
use cratekeeper_http::api::package::versions::first_file;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::removed::version_removal;
use cratekeeper_pages::{ComparedArchives, ComparedVersion, DiffHead};
use cratekeeper_services::app::App;
use cratekeeper_services::releases::needs::needs_of;

use super::OpenPackage;
use super::code::{archive_url, no_archive};
use crate::archive_fetch::Archive;
use crate::diff::{Comparable, Comparison, removed};
use crate::visit::Visit;

pub(super) async fn show(visit: &Visit, open: OpenPackage) -> Result<Response, ApiError> {
    let OpenPackage { package, head, .. } = open;
    let [from, archive] = ["from", "archive"].map(|key| visit.parameter(key));
    let reading = visit.read(move |app, _| {
        let choice = available(&package).map(|(version, _)| version);
        // If all versions are yanked, none is shown.
        let to = head.version().or(choice.clone().last()).unwrap_or_default();
        let before = head.previous.as_deref().unwrap_or(to);
        let asked = [from.as_deref().unwrap_or(before), to];
        let found = comparables(app, &head.id, &package, asked, archive.as_deref());
        let suggested = [before, to].map(str::to_owned);
        let mut page = Comparison::new(DiffHead::Package(Box::new(head)), choice, suggested);
        let versions = found.map(|(versions, archives)| {
            page.archives = archives;
            versions
        });
        Ok((page, versions))
    });
    let path = visit.parameter("path").unwrap_or_default();
    let (page, versions) = reading.await?;
    Ok(page.answer(visit, &path, versions).await)
}

/// Returns the version with which people compare this one.
pub(super) fn previous_version<'a>(
    id: &PackageId,
    package: &'a Package,
    version: &str,
) -> Option<&'a str> {
    previous(id, available(package), version)
}

/// Returns the versions that are not removed, and whether they are yanked.
fn available(package: &Package) -> impl Iterator<Item = (&str, bool)> + Clone {
    let all = package.versions.iter();
    let kept = all.filter(|(_, known)| known.mark != Mark::Removed);
    kept.map(|(version, known)| (version.as_str(), known.mark == Mark::Yanked))
}

fn comparables(
    app: &App,
    id: &PackageId,
    package: &Package,
    [from, to]: [&str; 2],
    archive: Option<&str>,
) -> Result<([Comparable; 2], ComparedArchives), ApiError> {
    let versions = [find(id, package, from)?, find(id, package, to)?];
    let [older, newer] = versions.map(|(version, known)| Archives::of(id.format(), version, known));
    let [old, new] = match archive {
        Some(name) => {
            let chosen = newer.choose(archive).ok_or_else(|| no_archive(id, name))?;
            [older.like(chosen), Some(chosen)]
        }
        None => older.pair(&newer),
    };
    let shown = new.map(|it| it.file.name.clone()).unwrap_or_default();
    let others = newer.names().filter(|name| *name != shown);
    let archives = ComparedArchives {
        others: others.map(str::to_owned).collect(),
        is_chosen: archive.is_some(),
        shown,
    };
    let both = [comparable(app, id, versions[0], old)?, comparable(app, id, versions[1], new)?];
    Ok((both, archives))
}

fn find<'a>(
    id: &PackageId,
    package: &'a Package,
    asked: &str,
) -> Result<(&'a str, &'a PackageVersion), ApiError> {
    match package.equal_versions(id.format(), asked).first() {
        Some((version, known)) if known.mark == Mark::Removed => {
            Err(version_removal(id, version, known)
                .map_or_else(|| removed(version), ApiError::from))
        }
        Some(found) => Ok(*found),
        None => Err(ApiError::missing(format!("{} has no version `{asked}`", id.in_words()))),
    }
}

fn comparable(
    app: &App,
    id: &PackageId,
    (version, known): (&str, &PackageVersion),
    archive: Option<&ArchiveFile>,
) -> Result<Comparable, ApiError> {
    let first = first_file(known);
    Ok(Comparable {
        archive: archive.map(Archive::of_file),
        shown: ComparedVersion {
            version: version.to_owned(),
            published_at_ms: first.map(|it| it.published_at_ms),
            published_by: first.and_then(|it| it.published_by.clone()),
            archive_bytes: archive.map(|it| it.file.bytes),
            code: archive.map(|it| archive_url(id, version, it)),
            facts: BuildFacts::default(),
            needs: needs_of(&app.cluster, id.format(), known)?,
        },
    })
}
