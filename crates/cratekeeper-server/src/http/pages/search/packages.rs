//! Packages of other formats in the results of a search.

use std::sync::Arc;

use cratekeeper_cluster::FoundCrates;
use cratekeeper_domain::{Format, PackageId, SearchQuery, Visibility};
use cratekeeper_pages::{ListedPackage, Matches};

use crate::app::App;
use crate::http::api::package::attachments::newest_tag;
use crate::http::api::package::versions::{newest_version, parts_for_newest};
use crate::http::error::ApiError;
use crate::http::pages::downloads::recent_of_package;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::{look_through, not_prepared};
use crate::http::request::lookup::visible_parts;

/// Number of packages without a usable version that a page lists.
const UNUSABLE_MAX: usize = 20;

/// Returns the formats of this registry.
pub(super) fn served(app: &App) -> Vec<Format> {
    let others = app.settings.packages.formats.iter().copied();
    [Format::Crate].into_iter().chain(others).collect()
}

/// Returns how many packages of each format a search has found.
pub(super) fn matches(app: &App, found: &FoundCrates) -> Matches {
    let formats = served(app).into_iter();
    let count = |format| found.by_format.get(&format).copied().unwrap_or_default();
    Matches(formats.map(|format| (format, count(format))).collect())
}

/// Returns how many packages of each format match, without those that are hidden from the visitor.
pub(in crate::http::pages) async fn count(
    visit: &Visit,
    mut query: SearchQuery,
) -> Result<Matches, ApiError> {
    let app = Arc::clone(&visit.app);
    let visibility = app.visibility(visit.signed_in());
    query.formats = served(&app);
    let counting = look_through(move || {
        let found = app.cluster.search(&query, 0, 0, &visibility)?;
        Ok(matches(&app, &found.ok_or_else(not_prepared)?))
    });
    counting.await
}

/// Returns the first packages of a format, or of all, which may have no usable version. Call it only if a search for all packages has found none.
pub(super) async fn unusable(
    visit: &Visit,
    format: Option<Format>,
) -> Result<Vec<PackageId>, ApiError> {
    let app = Arc::clone(&visit.app);
    let visibility = app.visibility(visit.signed_in());
    let formats = format.map_or_else(|| served(&app), |format| vec![format]);
    let looking = look_through(move || {
        let mut packages = Vec::new();
        for format in formats {
            let found = app.cluster.packages(format, &visibility)?;
            packages.extend(found.ok_or_else(not_prepared)?);
        }
        packages.truncate(UNUSABLE_MAX);
        Ok(packages)
    });
    looking.await
}

/// Returns `None` if the package was hidden after the search.
pub(super) fn list(
    app: &App,
    visibility: &Visibility,
    id: PackageId,
) -> Result<Option<ListedPackage>, ApiError> {
    let parts = parts_for_newest(id.format());
    let Some(package) = visible_parts(app, visibility, &id, parts)? else {
        return Ok(None);
    };
    let (newest, description) = match id.image() {
        Some(image) => {
            let newest = newest_tag(&app.cluster, &image)?;
            let newest = newest.map(|(tag, stored)| (tag.to_string(), stored.set_at_ms));
            (newest, String::new())
        }
        None => match newest_version(&app.cluster, &id, &package)? {
            Some(it) => (Some((it.version, it.published_ms)), it.description),
            None => (None, String::new()),
        },
    };
    Ok(Some(ListedPackage {
        downloads: recent_of_package(app, &id),
        id,
        newest,
        description,
        owners: package.ownership.owners.iter().cloned().collect(),
    }))
}
