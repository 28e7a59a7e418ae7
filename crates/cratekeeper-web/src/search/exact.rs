//! Reads what the command for a package needs whose name was searched. That would cost too much for each row of a list.

use cratekeeper_domain::{CrateName, Format, PackageId};
use cratekeeper_http::cargo::crates::max_version;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::{crates, visible_listed};
use cratekeeper_pages::{CrateTargets, ListedPackage, Readme, VersionUrl};

use crate::contents_cache::Tarball;
use crate::package::{command_elements, current_version};
use crate::visit::Visit;

pub(super) async fn complete(visit: &Visit, listed: &mut ListedPackage) -> Result<(), ApiError> {
    match listed.own().cloned() {
        Some(id) if id.format() == Format::Crate => listed.targets = targets(visit, &id).await,
        Some(id) if id.format() != Format::Image => show_current(visit, id, listed).await?,
        _ => {}
    }
    Ok(())
}

/// Replaces the last upload by the version that clients install.
async fn show_current(
    visit: &Visit,
    id: PackageId,
    listed: &mut ListedPackage,
) -> Result<(), ApiError> {
    let looking = visit.read(move |app, visibility| {
        let Some(package) = visible_listed(app, visibility, &id)? else {
            return Ok(None);
        };
        Ok(current_version(app, &id, &package)?.and_then(|version| {
            let known = package.available(version)?;
            let elements = command_elements(&id, version, known);
            let time_ms = known.files.values().map(|it| it.published_at_ms).min();
            Some((version.to_owned(), time_ms, elements))
        }))
    });
    if let Some((version, time_ms, elements)) = looking.await? {
        (listed.version, listed.time_ms, listed.elements) = (Some(version), time_ms, elements);
    }
    Ok(())
}

/// Finds out whether a crate is a library or a program. Returns `None` if its tarball cannot be read in time. The result then has no command.
async fn targets(visit: &Visit, id: &PackageId) -> Option<CrateTargets> {
    let name = CrateName::parse(id.name()).ok()?;
    let looking =
        visit.read(move |app, visibility| Ok(crates::visible_listed(app, visibility, &name)?));
    let listed = looking.await.ok()??;
    let krate = &listed.summary;
    let newest = max_version(&krate.versions)?;
    let tarball = Tarball {
        name: krate.name.clone(),
        checksum: newest.checksum,
        url: VersionUrl::new(&krate.name, &newest.version),
    };
    let contents = visit.pages.inspector.contents(&visit.app, tarball).await;
    let is_read = !matches!(contents.readme, Readme::Later);
    is_read.then(|| CrateTargets {
        has_library: contents.has_library,
        programs: contents.programs.clone(),
    })
}
