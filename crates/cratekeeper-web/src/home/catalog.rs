//! The numbers of packages, the most used ones, and the newest ones.

use std::cmp::Reverse;

use cratekeeper_domain::{Format, PackageId, SearchOrder, SearchQuery, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{Catalog, ListedPackage};
use cratekeeper_services::app::App;

use super::PACKAGES_MAX;
use crate::search::{list_own, list_packages};

/// Number of images that may replace other new packages. CI pushes images all day, so they would fill the list.
const IMAGES_MAX: usize = 2;

/// Looks at every package twice, so it blocks for a moment.
pub(super) fn read(app: &App, visibility: &Visibility) -> Result<Catalog, ApiError> {
    let mut query = SearchQuery::parse("");
    query.order = SearchOrder::Use;
    let used = list_packages(app, visibility, query, 0, PACKAGES_MAX)?;
    let served = used.matches.0.iter().map(|(format, _)| *format);
    let (images, others) = served.partition(|format| *format == Format::Image);
    let mut new = newest(app, visibility, others, PACKAGES_MAX)?;
    let images_max = IMAGES_MAX.max(PACKAGES_MAX - new.len());
    new.extend(newest(app, visibility, images, images_max)?);
    new.sort_by_key(|package| Reverse(package.time_ms));
    new.truncate(PACKAGES_MAX);
    Ok(Catalog { matches: used.matches, used: used.packages, new })
}

fn newest(
    app: &App,
    visibility: &Visibility,
    formats: Vec<Format>,
    limit: usize,
) -> Result<Vec<ListedPackage>, ApiError> {
    let mut query = SearchQuery::parse("");
    (query.order, query.formats) = (SearchOrder::Updated, formats);
    let found = app.cluster.read().search(&query, 0, limit, visibility)?;
    let mut packages = Vec::with_capacity(limit);
    for name in found.ok_or_else(not_prepared)?.names {
        let listed = list_own(app, visibility, &PackageId::parse(&name)?)?;
        packages.extend(listed.filter(|package| package.version.is_some()));
    }
    Ok(packages)
}
