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
    let first = list(visit, query(upstream, "", limit), &Format::ALL, true).await?;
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
    list(visit, query(None, search, limit), &with_pages, needs_sizes).await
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
    let matching = query(upstream, limit_query(&typed), LISTED_MAX);
    list(visit, CachedPackageQuery { sort: Some(order), ..matching }, &Format::ALL, true).await
}

fn query(upstream: Option<&str>, search: &str, limit: usize) -> CachedPackageQuery {
    CachedPackageQuery {
        upstream: upstream.map(str::to_owned),
        q: Some(search.to_owned()),
        sort: Some(CachedPackageOrder::Used),
        limit: Some(limit),
    }
}

async fn list(
    visit: &Visit,
    query: CachedPackageQuery,
    formats: &[Format],
    needs_sizes: bool,
) -> Result<CachedPackages, ApiError> {
    let search = query.q.clone().unwrap_or_default();
    let is_by_size = query.sort == Some(CachedPackageOrder::Size);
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
        search,
        is_by_size,
        has_more: found.more,
        is_incomplete: !found.complete,
    })
}
