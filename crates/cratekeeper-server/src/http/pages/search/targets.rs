//! Finds out whether the crate whose name was searched is a library or a program. Only its tarball says so.

use std::sync::Arc;

use cratekeeper_domain::{CrateName, Format};
use cratekeeper_pages::{CrateTargets, ListedPackage, Readme, VersionUrl};

use crate::http::cargo::crates::max_version;
use crate::http::pages::contents::{Inspector, Tarball};
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::crates::visible;

/// Returns `None` if this is no crate of this registry, or if its tarball cannot be read in time. The result then has no command.
pub(super) async fn read(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    package: &ListedPackage,
) -> Option<CrateTargets> {
    let id = package.own().filter(|id| id.format() == Format::Crate)?;
    let (app, name) = (Arc::clone(&visit.app), CrateName::parse(id.name()).ok()?);
    let visibility = app.visibility(visit.signed_in());
    let looking = look_through(move || Ok(visible(&app, &visibility, &name)?));
    let krate = looking.await.ok()??;
    let newest = max_version(&krate.versions)?;
    let tarball = Tarball {
        name: krate.name.clone(),
        checksum: newest.checksum,
        url: VersionUrl::new(&krate.name, &newest.version),
    };
    let contents = inspector.contents(&visit.app, tarball).await;
    let is_read = !matches!(contents.readme, Readme::Later);
    is_read.then(|| CrateTargets {
        has_library: contents.has_library,
        programs: contents.programs.clone(),
    })
}
