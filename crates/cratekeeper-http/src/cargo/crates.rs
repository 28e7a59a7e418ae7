//! `GET /api/v1/crates/{name}`, `/versions` and `/{version}`: crates and versions as JSON. The fields have our names and those of
//! crates.io.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{self as api, CratesIoCrate, ListedVersion, ToApi, VersionList};
use cratekeeper_cluster::{CrateSummary, VersionSummary};
use cratekeeper_domain::{CrateName, Timestamp, Version, VersionFacts, Visibility};
use cratekeeper_downloads::PackageDownloads;
use cratekeeper_services::app::App;

use crate::cargo::documentation::first_page;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates::{published, summary};
use crate::request::read_blocking::read_blocking;
use crate::schema::{CratePath, VersionPath};

/// What crates.io says in place of a version if there is none to use.
const NO_VERSION: &str = "0.0.0";

/// Get a crate.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}", operation_id = "get_crate", tag = "crates",
    params(CratePath),
    responses(
        (status = 200, description = "The crate.", body = api::Crate),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn krate(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(CratePath { name }): Path<CratePath>,
) -> Result<Json<api::Crate>, ApiError> {
    krate_json(app, caller.as_ref(), name).await
}

/// Get the crate named `new`.
///
/// A crate can have this name, but its path is also the path for publishing.
#[utoipa::path(
    get, path = "/api/v1/crates/new", operation_id = "get_crate_called_new", tag = "crates",
    responses(
        (status = 200, description = "The crate.", body = api::Crate),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn krate_called_new(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
) -> Result<Json<api::Crate>, ApiError> {
    krate_json(app, caller.as_ref(), "new".to_owned()).await
}

/// List the versions of a crate.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/versions", operation_id = "list_versions", tag = "crates",
    params(CratePath),
    responses(
        (status = 200, description = "The versions.", body = VersionList),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub async fn versions(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(CratePath { name }): Path<CratePath>,
) -> Result<Json<VersionList>, ApiError> {
    let visibility = visibility_for(&app, caller.as_ref());
    let found = read_blocking(&app, move |app| {
        let krate = summary(app, &visibility, &name)?;
        let downloads = app.downloads.of(&krate.name.id());
        let mut versions: Vec<_> = numbered(&krate.versions).collect();
        versions.sort_by(|(_, one), (_, other)| other.version.cmp(&one.version));
        let versions = versions.into_iter();
        Ok(VersionList {
            versions: versions
                .map(|(id, version)| list_version(app, &krate.name, id, version, &downloads))
                .collect(),
        })
    });
    Ok(Json(found.await?))
}

/// Get a version.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/{version}", operation_id = "get_version", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The version.", body = api::Version),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security((), ("token" = [])),
)]
pub async fn version(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(VersionPath { name, version }): Path<VersionPath>,
) -> Result<Json<api::Version>, ApiError> {
    let visibility = visibility_for(&app, caller.as_ref());
    let found = read_blocking(&app, move |app| {
        let (version, facts) = published(app, &visibility, &name, &version)?;
        let krate = summary(app, &visibility, &name)?;
        let id = number_of(&krate, &version.version);
        let downloads = app.downloads.of(&krate.name.id());
        Ok(api::Version {
            listed: list_version(app, &facts.name, id, &version, &downloads),
            facts: facts.to_api(),
        })
    });
    Ok(Json(found.await?))
}

async fn krate_json(
    app: Arc<App>,
    caller: Option<&Caller>,
    name: String,
) -> Result<Json<api::Crate>, ApiError> {
    let visibility = visibility_for(&app, caller);
    Ok(Json(read_blocking(&app, move |app| read_krate(app, &visibility, &name)).await?))
}

fn read_krate(app: &App, visibility: &Visibility, name: &str) -> Result<api::Crate, ApiError> {
    let summary = summary(app, visibility, name)?;
    let downloads = app.downloads.of(&summary.name.id());
    let krate = CratesIoCrate {
        downloads: downloads.total.all().all,
        recent_downloads: downloads.recent().all,
        ..crates_io_crate(app, &summary)?
    };
    let max_version = max_version(&summary.versions).map(|newest| newest.version.to_string());
    let versions = numbered(&summary.versions);
    Ok(api::Crate {
        name: krate.name.clone(),
        description: krate.description.clone().filter(|_| max_version.is_some()),
        max_version,
        owners: summary.owners.iter().map(ToString::to_string).collect(),
        created_at: krate.created_at,
        updated_at: krate.updated_at,
        versions: versions
            .map(|(id, version)| list_version(app, &summary.name, id, version, &downloads))
            .collect(),
        krate,
    })
}

pub(crate) fn crates_io_crate(app: &App, krate: &CrateSummary) -> Result<CratesIoCrate, ApiError> {
    let versions = &krate.versions;
    let newest = max_version(versions);
    let default = default_version(versions);
    let facts = match default {
        Some(default) => app
            .cluster
            .read()
            .version(&krate.name.canonical(), &default.version)?
            .map(|(_, facts)| facts),
        None => None,
    };
    let text = |of: fn(&VersionFacts) -> &Option<String>| {
        let facts = facts.as_ref();
        facts.and_then(|facts| of(facts).clone())
    };
    let list = |of: fn(&VersionFacts) -> &Vec<String>| {
        let facts = facts.as_ref();
        facts.map(|facts| of(facts).clone()).unwrap_or_default()
    };
    let number = |version: &VersionSummary| version.version.to_string();
    let string =
        |version: Option<&VersionSummary>| version.map_or_else(|| NO_VERSION.to_owned(), number);
    let (id, recent) = (krate.name.id(), app.downloads.recent());
    Ok(CratesIoCrate {
        id: krate.name.to_string(),
        name: krate.name.to_string(),
        description: text(|facts| &facts.description),
        homepage: text(|facts| &facts.homepage),
        documentation: text(|facts| &facts.documentation),
        repository: text(|facts| &facts.repository),
        keywords: list(|facts| &facts.keywords),
        categories: list(|facts| &facts.categories),
        default_version: default.map(number),
        max_version: string(newest),
        max_stable_version: newest
            .filter(|newest| newest.version.semver().pre.is_empty())
            .map(number),
        newest_version: string(versions.iter().rfind(|version| is_usable(version))),
        num_versions: versions.len(),
        downloads: app.downloads.total(&id),
        recent_downloads: recent.get(id.as_str()).copied().unwrap_or_default().into(),
        yanked: newest.is_none(),
        trustpub_only: krate.only_jobs_publish,
        created_at: Timestamp(krate.created_at_ms),
        updated_at: Timestamp(krate.updated_at_ms),
    })
}

/// Returns the newest version that can be used.
pub fn max_version(versions: &[VersionSummary]) -> Option<&VersionSummary> {
    highest(versions, is_usable)
}

/// Returns the version that stands for the crate. It is only yanked if there is nothing else, because the origin of such a crate is useful.
pub fn default_version(versions: &[VersionSummary]) -> Option<&VersionSummary> {
    max_version(versions).or_else(|| highest(versions, |version| !version.removed))
}

pub fn highest(
    versions: &[VersionSummary],
    counts: fn(&VersionSummary) -> bool,
) -> Option<&VersionSummary> {
    versions.iter().filter(|version| counts(version)).max_by_key(|version| version.version.rank())
}

fn is_usable(version: &VersionSummary) -> bool {
    !version.yanked && !version.removed
}

/// Returns versions with their numbers. `versions` are in the order of publication, and none ever disappears.
pub(crate) fn numbered(
    versions: &[VersionSummary],
) -> impl Iterator<Item = (usize, &VersionSummary)> {
    (1..).zip(versions)
}

/// Returns the number of a version that exists.
pub(crate) fn number_of(krate: &CrateSummary, version: &Version) -> usize {
    let mut versions = numbered(&krate.versions);
    versions.find(|(_, other)| other.version == *version).map_or(0, |(number, _)| number)
}

fn list_version(
    app: &App,
    krate: &CrateName,
    id: usize,
    version: &VersionSummary,
    downloads: &PackageDownloads,
) -> ListedVersion {
    let summary = version_to_api(krate, version);
    ListedVersion {
        id,
        downloads: downloads.total.of(&summary.version).all,
        docs: first_page(app, krate, version),
        summary,
    }
}

pub(crate) fn version_to_api(krate: &CrateName, version: &VersionSummary) -> api::VersionSummary {
    let published_by = version.published_by.as_ref();
    let number = version.version.to_string();
    let published_at = Timestamp(version.published_at_ms);
    api::VersionSummary {
        checksum: version.checksum.to_string(),
        tarball_bytes: version.tarball_bytes,
        yanked: version.yanked,
        removed: version.removed,
        published_by: published_by.map(|login| login.as_str().to_owned()),
        krate: krate.to_string(),
        crate_size: version.tarball_bytes,
        dl_path: format!("/api/v1/crates/{krate}/{number}/download"),
        num: number.clone(),
        created_at: published_at,
        version: number,
        published_at,
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Checksum;

    use super::*;

    fn version(text: &str, yanked: bool) -> VersionSummary {
        VersionSummary {
            version: Version::parse(text).expect("a version"),
            checksum: Checksum([0; 32]),
            tarball_bytes: 1,
            yanked,
            removed: false,
            published_at_ms: 0,
            published_by: None,
            published_in: None,
            docs: None,
        }
    }

    #[test]
    fn a_crate_shows_its_highest_release_that_is_not_yanked() {
        let shown = |versions: &[VersionSummary]| {
            max_version(versions).map(|version| version.version.to_string())
        };
        let all = [
            version("1.9.0", false),
            version("1.10.0", false),
            version("2.0.0", true),
            version("3.0.0-rc.1", false),
        ];
        assert_eq!(shown(&all).as_deref(), Some("1.10.0"));
        let only_pre = [version("1.0.0-a", false), version("1.0.0-b", false)];
        assert_eq!(shown(&only_pre).as_deref(), Some("1.0.0-b"));
        assert_eq!(shown(&[version("1.0.0", true)]), None);
    }
}
