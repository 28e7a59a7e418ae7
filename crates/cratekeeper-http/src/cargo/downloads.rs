//! `/downloads` of a crate and of a version: how often they were downloaded on each day, in the format of crates.io.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    CrateDownloads, ExtraDownloads, OtherDownloads, VersionDownloadList, VersionDownloads,
};
use cratekeeper_cluster::VersionSummary;
use cratekeeper_domain::{Day, Version};
use cratekeeper_downloads::{Count, PackageDownloads};
use cratekeeper_services::app::App;
use time::Date;

use crate::cargo::crates::{number_of, numbered};
use crate::error::ApiError;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates::{published, summary};
use crate::request::read_blocking::read_blocking;
use crate::schema::{CratePath, VersionPath};

/// Number of versions that have numbers of their own. crates.io has the same.
const VERSIONS_MAX: usize = 5;

/// List the downloads of a crate by day.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/downloads", operation_id = "list_crate_downloads", tag = "crates",
    params(CratePath),
    responses(
        (status = 200, description = "The downloads.", body = CrateDownloads),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn of_crate(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(CratePath { name }): Path<CratePath>,
) -> Result<Json<CrateDownloads>, ApiError> {
    let visibility = visibility_for(&app, caller.as_ref());
    let found = read_blocking(&app, move |app| {
        let krate = summary(app, &visibility, &name)?;
        let mut versions: Vec<(usize, &Version)> =
            numbered(&krate.versions).map(|(id, version)| (id, &version.version)).collect();
        versions.sort_by_key(|(_, version)| Reverse(*version));
        versions.truncate(VERSIONS_MAX);
        Ok(by_day(&app.downloads.of(&krate.name.id()), &versions))
    });
    Ok(Json(found.await?))
}

/// List the downloads of a version by day.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/{version}/downloads", operation_id = "list_version_downloads", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The downloads.", body = VersionDownloadList),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn of_version(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(VersionPath { name, version }): Path<VersionPath>,
) -> Result<Json<VersionDownloadList>, ApiError> {
    let visibility = visibility_for(&app, caller.as_ref());
    let found = read_blocking(&app, move |app| {
        let (VersionSummary { version, .. }, _) = published(app, &visibility, &name, &version)?;
        let krate = summary(app, &visibility, &name)?;
        let shown = [(number_of(&krate, &version), &version)];
        let downloads = by_day(&app.downloads.of(&krate.name.id()), &shown);
        Ok(VersionDownloadList { version_downloads: downloads.version_downloads })
    });
    Ok(Json(found.await?))
}

/// Returns the downloads of these versions, which have IDs, and the sum of all others.
fn by_day(downloads: &PackageDownloads, versions: &[(usize, &Version)]) -> CrateDownloads {
    let mut version_downloads = Vec::new();
    let mut others = BTreeMap::<Date, Count>::new();
    for (num, days) in &downloads.versions {
        let shown = versions.iter().find(|(_, shown)| shown.to_string() == *num);
        for (day, count) in days {
            match shown {
                Some((id, _)) => version_downloads.push(VersionDownloads {
                    version: *id,
                    num: num.clone(),
                    date: Day::from(*day),
                    downloads: count.all,
                    pipeline_downloads: count.by_jobs,
                }),
                None => others.entry(*day).or_default().add(*count),
            }
        }
    }
    version_downloads.sort_by_key(|it| it.date);
    let extra = others.into_iter().map(|(day, count)| ExtraDownloads {
        date: day.into(),
        downloads: count.all,
        pipeline_downloads: count.by_jobs,
    });
    CrateDownloads {
        version_downloads,
        meta: OtherDownloads {
            extra_downloads: extra.collect(),
            complete_since: downloads.complete_since.map(Day::from),
        },
    }
}
