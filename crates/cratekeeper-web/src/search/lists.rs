//! Lists the packages of all formats that match a query, without those that are hidden from the visitor.

use std::collections::BTreeMap;

use cratekeeper_domain::{Closeness, Format, Owner, PackageId, SearchQuery, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::SEARCH_RESULTS_MAX;
use cratekeeper_http::request::paging::page_number;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{ListedPackage, Matches, Neighbors, PackageList};
use cratekeeper_services::app::App;

use super::listed::list_found;
use crate::audit::audit_listed;
use crate::visit::Visit;

pub(super) const PACKAGES_PER_PAGE: usize = 20;

/// A part of the packages that match a query.
pub(crate) struct PackageMatches {
    pub packages: Vec<ListedPackage>,
    /// Number of packages in all parts.
    pub(crate) total: usize,
    pub matches: Matches,
    pub(super) closeness: Closeness,
    /// How many packages the account and the team own whose name was searched.
    pub(super) by_owner: BTreeMap<Owner, usize>,
}

impl PackageMatches {
    /// Returns this part as the page with this number. `address` is that of every page, without the number.
    pub(super) fn into_list(self, address: &str, page: usize) -> PackageList {
        let listed = self.total.min(SEARCH_RESULTS_MAX);
        let last = listed.div_ceil(PACKAGES_PER_PAGE).max(1);
        PackageList {
            packages: self.packages,
            total: self.total,
            neighbors: Neighbors::numbered(address, page, last),
            matches: self.matches,
        }
    }
}

/// Returns the packages on the page that the visitor requests. `address` is that of every page, without the number.
pub(crate) async fn find(
    visit: &Visit,
    query: SearchQuery,
    address: &str,
) -> Result<PackageList, ApiError> {
    let page = page_number(visit.uri.query(), PACKAGES_PER_PAGE);
    let mut found = page_of(visit, query, None, page).await?;
    audit_listed(visit, &mut found.packages, false).await;
    Ok(found.into_list(address, page))
}

/// Returns a page with packages of one format, or of all. In both cases, it counts the matches of all formats.
pub(super) async fn page_of(
    visit: &Visit,
    query: SearchQuery,
    format: Option<Format>,
    page: usize,
) -> Result<PackageMatches, ApiError> {
    let skip = (page - 1) * PACKAGES_PER_PAGE;
    visit
        .read(move |app, visibility| {
            let Some(format) = format else {
                return list_packages(app, visibility, query, skip, PACKAGES_PER_PAGE);
            };
            let all = list_packages(app, visibility, query.clone(), 0, 0)?;
            let mut narrowed = query;
            narrowed.formats = vec![format];
            Ok(PackageMatches {
                matches: all.matches,
                ..search(app, visibility, narrowed, skip, PACKAGES_PER_PAGE)?
            })
        })
        .await
}

/// Returns the best matches of all formats, after the first `skip`. Looks at all packages, so it blocks for a while.
pub(crate) fn list_packages(
    app: &App,
    visibility: &Visibility,
    mut query: SearchQuery,
    skip: usize,
    limit: usize,
) -> Result<PackageMatches, ApiError> {
    query.formats = served(app);
    search(app, visibility, query, skip, limit)
}

fn search(
    app: &App,
    visibility: &Visibility,
    mut query: SearchQuery,
    skip: usize,
    limit: usize,
) -> Result<PackageMatches, ApiError> {
    query.downloads = app.downloads.recent();
    let found = app.cluster.read().search(&query, skip, limit, visibility)?;
    let found = found.ok_or_else(not_prepared)?;
    let mut packages = Vec::with_capacity(found.names.len());
    for name in &found.names {
        packages.extend(list_found(app, visibility, name)?);
    }
    let count = |format| found.by_format.get(&format).copied().unwrap_or_default();
    let counts = query.formats.iter().map(|it| (*it, count(*it)));
    Ok(PackageMatches {
        packages,
        total: found.total,
        matches: Matches(counts.collect()),
        closeness: found.closeness,
        by_owner: found.by_owner,
    })
}

/// Returns the first packages of a format, or of all, which may have no usable version. Call it only if a search for all packages has found none.
pub(super) async fn unusable(
    visit: &Visit,
    format: Option<Format>,
) -> Result<Vec<PackageId>, ApiError> {
    let formats = format.map_or_else(|| served(&visit.app), |format| vec![format]);
    visit
        .read(move |app, visibility| {
            let mut packages = Vec::new();
            for format in formats {
                let found = app.cluster.read().packages(format, visibility)?;
                packages.extend(found.ok_or_else(not_prepared)?);
            }
            packages.truncate(PACKAGES_PER_PAGE);
            Ok(packages)
        })
        .await
}

/// Returns the formats of this registry.
pub(crate) fn served(app: &App) -> Vec<Format> {
    let others = app.settings.packages.formats.iter().copied();
    [Format::Crate].into_iter().chain(others).collect()
}
