//! Pages about one crate. This file loads what all of them show.

mod code;
mod dependencies;
mod diff;
mod docs_status;
mod downloads;
mod files;
mod overview;
mod tabs;
mod versions;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use cratekeeper_cluster::{CrateSummary, VersionSummary};
use cratekeeper_domain::{Mark, Version, VersionFacts, Visibility};
use cratekeeper_formats::about::ADDRESS_BYTES_MAX;
use cratekeeper_http::api::actors::job;
use cratekeeper_http::cargo::crates::{default_version, highest, max_version};
use cratekeeper_http::cargo::documentation::nearest;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::crates::{no_version, summary};
use cratekeeper_http::request::owners::manages;
use cratekeeper_pages::{PackageHead, ShownVersion};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::problems::Examiner;
use serde::Deserialize;

use super::diff::{choose, previous};
use super::package::bare_head;
use super::search::suggest_similar;
use super::visit::Visit;
use super::{PageState, audit, badge, settings};

pub(crate) fn routes() -> Router<Arc<PageState>> {
    Router::new()
        .route("/crates/{name}", get(overview::show))
        .route("/crates/{name}/{version}", get(overview::show).post(overview::remove))
        .route("/crates/{name}/versions", get(versions::list).post(versions::change))
        .route("/crates/{name}/dependencies", get(dependencies::show))
        .route("/crates/{name}/{version}/dependencies", get(dependencies::show))
        .route("/crates/{name}/{version}/docs", get(docs_status::show))
        .route("/crates/{name}/{version}/code", get(code::show))
        .route("/crates/{name}/{version}/code/{*path}", get(code::show))
        .route("/crates/{name}/{version}/files/{*path}", get(files::file))
        .route("/crates/{name}/{version}/download", get(files::tarball_of))
        .route("/crates/{name}/vulnerabilities", get(audit::of_crate))
        .route(
            "/crates/{name}/{version}/vulnerabilities",
            get(audit::of_crate).post(audit::of_crate),
        )
        .route("/crates/{name}/diff", get(choose))
        .route("/crates/{name}/diff/{*versions}", get(diff::show))
        .route("/crates/{name}/reverse_dependencies", get(tabs::dependents))
        .route("/crates/{name}/reverse_dependencies.csv", get(tabs::dependents_file))
        .route("/crates/{name}/downloads", get(downloads::show))
        .route("/crates/{name}/downloads.csv", get(downloads::download))
        .route("/crates/{name}/badge.svg", get(badge::of_crate))
        .route("/crates/{name}/history", get(tabs::history))
        .route("/crates/{name}/settings", get(settings::show).post(settings::change))
}

/// What the address of a page names. Without a version, the page is about the newest one.
#[derive(Deserialize)]
pub(crate) struct CratePath {
    pub name: String,
    pub version: Option<String>,
}

/// A crate, and the version of it that a page shows.
pub(crate) struct OpenCrate {
    pub(crate) krate: CrateSummary,
    pub version: VersionSummary,
    pub facts: VersionFacts,
    pub head: PackageHead,
}

impl OpenCrate {
    /// Loads a crate that the visitor can see, whichever spelling of its name is used. Without `version`, the page shows the newest one.
    pub(crate) async fn load(
        visit: &Visit,
        name: &str,
        version: Option<&str>,
    ) -> Result<OpenCrate, ApiError> {
        let (asked, version) = (name.to_owned(), version.map(str::to_owned));
        let loading = visit.read(move |app, visibility| {
            OpenCrate::read(app, visibility, &asked, version.as_deref())
        });
        let loaded = loading.await;
        if loaded.as_ref().is_err_and(ApiError::is_missing) {
            suggest_similar(visit, name).await;
        }
        let mut open = loaded?;
        open.head.verdict = Box::pin(audit::verdict_of(visit, &open.head)).await;
        let visitor = visit.signed_in();
        open.head.manages =
            visitor.is_some_and(|visitor| manages(&visit.app, visitor, &open.krate));
        Ok(open)
    }

    fn read(
        app: &App,
        visibility: &Visibility,
        name: &str,
        version: Option<&str>,
    ) -> Result<OpenCrate, ApiError> {
        let krate = summary(app, visibility, name)?;
        let versions = &krate.versions;
        let shown = match version {
            Some(version) => find(versions, version),
            // If all versions were removed, the page says why.
            None => default_version(versions).or_else(|| highest(versions, |_| true)),
        };
        let missing = || no_version(name, version.unwrap_or_default());
        let shown = &shown.ok_or_else(missing)?.version;
        let published = app.cluster.read().version(&krate.name.canonical(), shown)?;
        let (version, facts) = published.ok_or_else(missing)?;
        let head = head(app, visibility, &krate, &version, &facts)?;
        Ok(OpenCrate { krate, version, facts, head })
    }
}

/// Finds a version as it was published, or without its build metadata.
fn find<'a>(versions: &'a [VersionSummary], text: &str) -> Option<&'a VersionSummary> {
    let asked = Version::parse(text).ok()?;
    let is_asked =
        |version: &Version| *version == asked || version.without_build() == *asked.semver();
    versions.iter().find(|one| is_asked(&one.version))
}

fn head(
    app: &App,
    visibility: &Visibility,
    krate: &CrateSummary,
    version: &VersionSummary,
    facts: &VersionFacts,
) -> Result<PackageHead, ApiError> {
    let newest = max_version(&krate.versions).map(|newest| &newest.version);
    let (documented, documentation) = match nearest(app, krate, version) {
        Some((documented, page)) => {
            (Some(documented).filter(|it| **it != version.version), Some(page))
        }
        None => (None, short_link(facts.documentation.as_ref())),
    };
    let problems = if version.removed {
        Vec::new()
    } else {
        Examiner::new(app)?.problems(facts, visibility)?
    };
    Ok(PackageHead {
        description: facts.description.clone().unwrap_or_default(),
        shown: Some(describe(app, krate, version)?),
        is_chosen: newest != Some(&version.version),
        newest: newest.map(ToString::to_string),
        yanked_newest: highest(&krate.versions, |one| !one.removed)
            .filter(|highest| highest.yanked)
            .map(|highest| highest.version.to_string()),
        previous: before(&krate.versions, version).map(|it| it.to_string()),
        choice: choice(&krate.versions),
        documentation,
        documented: documented.map(ToString::to_string),
        problems,
        versions: Some(krate.versions.len()),
        dependencies: Some(facts.dependencies.len()),
        dependents: app.cluster.read().count_dependents(&krate.name.canonical(), visibility)?,
        ..bare_head(app, krate.name.id(), krate.owners.clone())
    })
}

fn describe(
    app: &App,
    krate: &CrateSummary,
    version: &VersionSummary,
) -> Result<ShownVersion, ApiError> {
    let by = version.published_by.as_ref();
    let removal = krate.removals.get(&version.version);
    Ok(ShownVersion {
        version: version.version.to_string(),
        mark: mark_of(version),
        message: removal.cloned().unwrap_or_default(),
        removal: None,
        published_ms: version.published_at_ms,
        published_by: by.cloned(),
        job: job(app, by, version.published_in.as_ref())?,
        old_publisher: None,
    })
}

/// Leaves out an address from a manifest that is too long for a page.
fn short_link(address: Option<&String>) -> Option<String> {
    address.filter(|it| it.len() <= ADDRESS_BYTES_MAX).cloned()
}

fn mark_of(version: &VersionSummary) -> Mark {
    match (version.removed, version.yanked) {
        (true, _) => Mark::Removed,
        (false, true) => Mark::Yanked,
        (false, false) => Mark::Usable,
    }
}

/// Returns the version with which people compare another one.
fn before(versions: &[VersionSummary], version: &VersionSummary) -> Option<Version> {
    let others = versions.iter().filter(|one| !one.removed && !version.removed);
    previous(others.map(|one| (&one.version, one.yanked)), &version.version)
}

/// Returns the versions for the menu next to the name of the crate.
fn choice(versions: &[VersionSummary]) -> Vec<(String, u64)> {
    let is_usable = |one: &&VersionSummary| !one.yanked && !one.removed;
    let mut usable: Vec<_> = versions.iter().filter(is_usable).collect();
    usable.sort_by(|one, other| other.version.cmp(&one.version));
    let first = usable.into_iter().take(PackageHead::CHOICE_MAX);
    first.map(|one| (one.version.to_string(), one.published_at_ms)).collect()
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Checksum;

    use super::*;

    #[test]
    fn a_version_is_found_with_and_without_its_build_metadata() {
        let versions = ["1.0.0+linux", "1.1.0"].map(|text| VersionSummary {
            version: Version::parse(text).expect("a version"),
            checksum: Checksum([0; 32]),
            tarball_bytes: 1,
            yanked: false,
            removed: false,
            published_at_ms: 0,
            published_by: None,
            published_in: None,
            docs: None,
        });
        let found = |text| find(&versions, text).map(|one| one.version.to_string());
        assert_eq!(found("1.0.0").as_deref(), Some("1.0.0+linux"));
        assert_eq!(found("1.0.0+linux").as_deref(), Some("1.0.0+linux"));
        assert_eq!(found("1.0.0+windows"), None);
        assert_eq!(found("1.1.0").as_deref(), Some("1.1.0"));
        assert_eq!(found("latest"), None);
    }
}
