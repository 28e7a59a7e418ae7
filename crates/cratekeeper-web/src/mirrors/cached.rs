//! The cached packages that a visitor can see, for the page Mirrors, the start page and searches.

use cratekeeper_api::{CachedPackageOrder, CachedPackageQuery};
use cratekeeper_domain::Format;
use cratekeeper_http::api::mirror_usage::cached_packages;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{CachedPackages, CachedRow, limit_query};

use super::format_of;
use crate::visit::Visit;

/// Number of packages on all pages of a list.
const LISTED_MAX: usize = 1000;

/// Returns the packages that builds have used last.
pub(super) async fn used_last(
    visit: &Visit,
    upstream: Option<&str>,
    limit: usize,
) -> Result<CachedPackages, ApiError> {
    let first =
        list(visit, upstream, &Format::ALL, "", CachedPackageOrder::Used, limit, true).await?;
    Ok(CachedPackages { has_more: false, ..first })
}

/// Like [`used_last`], for the packages of these formats whose names contain `search`. Also tells whether there are more. Leaves out paths,
/// which have no pages, and of which one build uses hundreds.
pub(crate) async fn used_last_in(
    visit: &Visit,
    formats: &[Format],
    search: &str,
    limit: usize,
    needs_sizes: bool,
) -> Result<CachedPackages, ApiError> {
    let mut with_pages = formats.to_vec();
    with_pages.retain(|format| !format.facts().mirrors_paths);
    list(visit, None, &with_pages, search, CachedPackageOrder::Used, limit, needs_sizes).await
}

/// Returns the packages that the address asks for.
pub(super) async fn search(
    visit: &Visit,
    upstream: Option<&str>,
) -> Result<CachedPackages, ApiError> {
    let typed = visit.parameter("name").unwrap_or_default();
    let order = match visit.parameter("sort").as_deref() {
        Some("size") => CachedPackageOrder::Size,
        _ => CachedPackageOrder::Used,
    };
    let text = limit_query(&typed);
    list(visit, upstream, &Format::ALL, text, order, LISTED_MAX, true).await
}

async fn list(
    visit: &Visit,
    upstream: Option<&str>,
    formats: &[Format],
    search: &str,
    order: CachedPackageOrder,
    limit: usize,
    needs_sizes: bool,
) -> Result<CachedPackages, ApiError> {
    let query = CachedPackageQuery {
        upstream: upstream.map(str::to_owned),
        q: Some(search.to_owned()),
        sort: Some(order),
        limit: Some(limit),
    };
    let found =
        cached_packages(&visit.app, visit.visibility(), query, formats, needs_sizes).await?;

    let rows = found.packages.into_iter().filter_map(|package| {
        Some(CachedRow {
            format: format_of(&visit.app, &package.upstream)?,
            used_ms: package.last_used.start().ms(),
            upstream: package.upstream,
            name: package.name,
            bytes: package.bytes,
        })
    });
    Ok(CachedPackages {
        rows: rows.collect(),
        total: found.total,
        search: search.to_owned(),
        is_by_size: order == CachedPackageOrder::Size,
        has_more: found.more,
        is_incomplete: !found.complete,
    })
}
