//! `/crates/{name}` and `/crates/{name}/{version}`. Administrators can remove the version there.

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{CrateCommand, CrateName, Version};
use cratekeeper_formats::about::About;
use cratekeeper_http::cargo::documentation::must_be_shown;
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_pages::{CrateAbout, FormatDetails, LoggedVersion, VersionUrl};
use cratekeeper_services::app::App;

use super::{CratePath, OpenCrate, short_link};
use crate::admin::administrators_form;
use crate::contents_cache::Tarball;
use crate::form::unknown_change;
use crate::package::Overview;
use crate::visit::Visit;

pub(super) async fn show(visit: Visit, Path(path): Path<CratePath>) -> Response {
    visit.answer(page(&visit, &path.name, path.version.as_deref()).await)
}

/// Removes a version permanently. Its page then says so.
pub(super) async fn remove(
    visit: Visit,
    Path((name, version)): Path<(String, String)>,
    body: Body,
) -> Response {
    let removed = async {
        let form = administrators_form(&visit, body).await?;
        // No other form may remove a version, even if it is sent to this address by mistake.
        if form.text("remove") != version {
            return Err(unknown_change());
        }
        let (krate, version) = (CrateName::parse(&name)?, Version::parse(&version)?);
        let page = format!("/crates/{krate}/{version}");
        let reason = form.text("reason").trim().to_owned();
        let command = CrateCommand::RemoveVersion { krate, version, reason };
        visit.caller()?.execute(command).await?;
        see_other(&page)
    };
    visit.respond(removed.await)
}

async fn page(visit: &Visit, name: &str, version: Option<&str>) -> Result<String, ApiError> {
    let OpenCrate { krate, version: shown, facts, head } =
        OpenCrate::load(visit, name, version).await?;
    // A version may have been removed because of what its tarball contains.
    let contents = if shown.removed {
        None
    } else {
        let tarball = Tarball {
            name: krate.name.clone(),
            checksum: shown.checksum,
            url: VersionUrl::new(&krate.name, &shown.version),
        };
        Some(visit.pages.inspector.contents(&visit.app, tarball).await)
    };
    let about = About {
        license: facts.license.clone(),
        homepage: short_link(facts.homepage.as_ref()),
        repository: short_link(facts.repository.as_ref()),
        documentation: short_link(facts.documentation.as_ref()),
    };
    // The manifest can name documentation elsewhere.
    let is_documented = head.documentation.is_some() && head.documented.is_none();
    let can_show = !shown.removed && must_be_shown(&visit.app, &krate.name).is_ok();
    let programs = contents.as_ref().map(|it| it.programs.clone());
    let details = CrateAbout {
        facts,
        tarball_bytes: shown.tarball_bytes,
        logged: logged(&visit.app, &krate.name, &shown.version)?,
        has_library: contents.as_ref().is_none_or(|it| it.has_library),
        programs: programs.unwrap_or_default(),
        lacks_docs: head.manages && !is_documented && can_show,
    };
    let overview = Overview {
        head,
        created_at_ms: krate.created_at_ms,
        contents,
        about,
        details: FormatDetails::Crate(Box::new(details)),
    };
    overview.page(visit).await
}

/// Returns what the version log says about a version.
fn logged(
    app: &App,
    krate: &CrateName,
    version: &Version,
) -> Result<Option<LoggedVersion>, ReadError> {
    let entry = app.cluster.read().log_entry(&krate.canonical(), version)?;
    Ok(entry.map(|entry| {
        let number = app.cluster.log_number(&entry);
        let (source, commit, run) = match entry.job {
            Some(job) => (job.source, job.commit, job.run),
            None => (None, None, None),
        };
        LoggedVersion {
            number,
            time: entry.time,
            published: entry.published,
            by: entry.by,
            source,
            commit,
            run,
            checksum: entry.checksum,
        }
    }))
}
