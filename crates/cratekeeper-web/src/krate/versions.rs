//! `/crates/{name}/versions`: lists versions, and yanks them.

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::{CrateSummary, VersionSummary};
use cratekeeper_domain::{CrateCommand, CrateName, Mark, Scope, Version, Visibility};
use cratekeeper_http::cargo::documentation::first_page;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_pages::{VersionRow, VersionsPage};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::problems::Examiner;

use super::{OpenCrate, describe, find, mark_of};
use crate::downloads::recent_of;
use crate::form::report_change;
use crate::list_parts::part_that_fits;
use crate::package::versions::row_bytes;
use crate::visit::Visit;

pub(super) async fn list(visit: Visit, Path(name): Path<String>) -> Response {
    visit.answer(page(&visit, &name).await)
}

async fn page(visit: &Visit, name: &str) -> Result<String, ApiError> {
    let OpenCrate { krate, head, .. } = OpenCrate::load(visit, name, None).await?;
    let may_yank = |visitor: &Caller| visitor.require(Scope::Yank, Some(&head.id)).is_ok();
    let may_yank = head.manages && visit.signed_in().is_some_and(may_yank);
    let changed = find(&krate.versions, visit.done());
    let changed = changed.map(|it| (it.version.to_string(), mark_of(it)));
    let uri = visit.uri.clone();
    let reading = visit.read(move |app, visibility| {
        let mut all: Vec<&VersionSummary> = krate.versions.iter().collect();
        all.sort_by(|one, other| other.version.cmp(&one.version));
        let (part, neighbors) = part_that_fits(all, &uri, |it| {
            let removal = krate.removals.get(&it.version).map_or("", String::as_str);
            row_bytes(&head.id, &it.version.to_string(), removal)
        });
        Ok(VersionsPage {
            versions: rows(app, visibility, &krate, &part)?,
            head,
            neighbors,
            may_yank,
            changed,
        })
    });
    Ok(reading.await?.render(&visit.frame()))
}

fn rows(
    app: &App,
    visibility: &Visibility,
    krate: &CrateSummary,
    versions: &[&VersionSummary],
) -> Result<Vec<VersionRow>, ApiError> {
    let downloads = app.downloads.of(&krate.name.id());
    let canonical = krate.name.canonical();
    let mut rows = Vec::with_capacity(versions.len());
    let mut examiner = Examiner::new(app)?;
    for version in versions {
        let about = describe(app, krate, version)?;
        let published = app.cluster.read().version(&canonical, &version.version)?;
        let usable = published.as_ref().filter(|_| about.mark == Mark::Usable);
        let problems = usable.map(|(_, facts)| examiner.problems(facts, visibility));
        rows.push(VersionRow {
            downloads: recent_of(&downloads, &about.version),
            about,
            docs: first_page(app, &krate.name, version),
            rust_version: published.and_then(|(_, facts)| facts.rust_version),
            bytes: version.tarball_bytes,
            problems: problems.transpose()?.unwrap_or_default(),
            ..VersionRow::default()
        });
    }
    Ok(rows)
}

/// Yanks or unyanks a version, and shows the same part of the list again.
pub(super) async fn change(visit: Visit, Path(name): Path<String>, body: Body) -> Response {
    let changed = yank_or_unyank(&visit, &name, body).await;
    visit.respond(changed.and_then(|version| report_change(&visit, &version.to_string())))
}

async fn yank_or_unyank(visit: &Visit, name: &str, body: Body) -> Result<Version, ApiError> {
    let visitor = visit.caller()?;
    let form = visit.form(body).await?;
    let krate = CrateName::parse(name)?;
    let (is_yank, version) = match form.text("yank") {
        "" => (false, form.text("unyank")),
        version => (true, version),
    };
    let changed = Version::parse(version)?;
    let version = changed.clone();
    let command = if is_yank {
        CrateCommand::Yank { krate, version }
    } else {
        CrateCommand::Unyank { krate, version }
    };
    visitor.execute(command).await?;
    Ok(changed)
}
