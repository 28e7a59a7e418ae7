//! `/api/v1/upstreams/packages` and `/api/v1/upstreams/downloads`: what the mirrors have cached, and how much they are used.

use std::sync::Arc;

use axum::Json;
use axum::extract::{RawQuery, State};
use cratekeeper_api::{
    CachedPackageList, CachedPackageOrder, CachedPackageQuery, MirrorDownloads,
    MirrorDownloadsOfDay,
};
use cratekeeper_domain::{Format, Timestamp, UpstreamName, Visibility, shown};
use cratekeeper_mirror::public::owner::{deciding_id, is_public};
use cratekeeper_services::app::App;
use cratekeeper_services::listings::cached_packages::{MirroredId, update};
use time::{Duration, OffsetDateTime};

use crate::error::ApiError;
use crate::limits::{LIST_ITEMS_DEFAULT, LIST_ITEMS_MAX};
use crate::request::caller::visibility_for;
use crate::request::extractors::ReaderOrEditor;
use crate::request::lookup::public_packages::seems_public;
use crate::request::query::{limit, parameter};
use crate::request::read_blocking::read_blocking;

/// Number of days in [`MirrorDownloads`].
const DAYS: i64 = 30;

/// List cached packages.
///
/// These are the public packages, crates and images that clients have downloaded through a mirror. Names that have become private are missing.
#[utoipa::path(
    get, path = "/api/v1/upstreams/packages", operation_id = "list_cached_packages", tag = "mirrors",
    params(CachedPackageQuery),
    responses(
        (status = 200, description = "The first packages that match.", body = CachedPackageList),
        (status = 400, description = "`sort` or `limit` is invalid."),
        (status = 403, description = "The token does not allow reading, and does not have the scope `policy`."),
        (status = 404, description = "There is no such upstream."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn packages(
    State(app): State<Arc<App>>,
    ReaderOrEditor(caller): ReaderOrEditor,
    RawQuery(text): RawQuery,
) -> Result<Json<CachedPackageList>, ApiError> {
    let value = |key| parameter(text.as_deref(), key);
    let query = CachedPackageQuery {
        upstream: value("upstream"),
        q: value("q"),
        sort: value("sort").as_deref().map(order).transpose()?,
        limit: Some(limit(text.as_deref())?),
    };
    let visibility = visibility_for(&app, caller.as_ref());
    let found = cached_packages(&app, visibility, query, &Format::ALL, true).await?;
    Ok(Json(found))
}

fn order(text: &str) -> Result<CachedPackageOrder, ApiError> {
    match text {
        "used" => Ok(CachedPackageOrder::Used),
        "size" => Ok(CachedPackageOrder::Size),
        _ => Err(ApiError::invalid(format!(
            "invalid `sort` parameter `{}`: expected `used` or `size`",
            shown(text)
        ))),
    }
}

/// Returns the cached packages of these formats that a client may see. They are in memory, so every page can call this.
pub async fn cached_packages(
    app: &Arc<App>,
    visibility: Visibility,
    query: CachedPackageQuery,
    formats: &[Format],
    needs_sizes: bool,
) -> Result<CachedPackageList, ApiError> {
    let mut upstreams = selected(app, query.upstream.as_deref())?;
    upstreams.retain(|name| {
        let public = app.mirrors.public_named(name.as_str());
        formats.contains(&public.map_or(Format::Crate, |it| it.upstream.format()))
    });
    let complete = upstreams.is_empty() || Box::pin(update(app, needs_sizes)).await;

    let selecting = read_blocking(app, move |app| {
        let is_shown = |mirrored: &MirroredId| is_still_public(app, &visibility, mirrored);
        let count = query.limit.unwrap_or(LIST_ITEMS_DEFAULT).min(LIST_ITEMS_MAX);
        let index = app.listings.cached_packages.index();
        index.select(&query, count, &upstreams, &visibility, is_shown)
    });
    Ok(CachedPackageList { complete, ..selecting.await? })
}

/// Own packages that are hidden from the client make no difference, or a missing name would reveal them.
fn is_still_public(
    app: &App,
    visibility: &Visibility,
    mirrored: &MirroredId,
) -> Result<bool, ApiError> {
    let cluster = &app.cluster;
    Ok(match mirrored {
        MirroredId::Crate(krate) => {
            !cluster.read().policy()?.keeps_private(krate, false, cluster.time_ms())
        }
        MirroredId::Public(id) => {
            let deciding = deciding_id(cluster, id.name(), id.package())?;
            is_public(cluster, &deciding)? || seems_public(app, visibility, &deciding)?
        }
    })
}

/// Get the daily downloads from mirrors.
///
/// Downloads through other nodes appear within two minutes.
#[utoipa::path(
    get, path = "/api/v1/upstreams/downloads", operation_id = "get_mirror_downloads", tag = "mirrors",
    params(("upstream" = Option<String>, Query, description = "Name of an upstream. Default: all of them.")),
    responses(
        (status = 200, description = "The downloads of the last 30 days.", body = MirrorDownloads),
        (status = 403, description = "The token does not allow reading, and does not have the scope `policy`."),
        (status = 404, description = "There is no such upstream."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn downloads(
    State(app): State<Arc<App>>,
    _reader: ReaderOrEditor,
    RawQuery(text): RawQuery,
) -> Result<Json<MirrorDownloads>, ApiError> {
    let upstream = parameter(text.as_deref(), "upstream");
    daily_downloads(&app, upstream.as_deref()).await.map(Json)
}

/// Returns the downloads from one mirror, or from all.
pub async fn daily_downloads(
    app: &Arc<App>,
    upstream: Option<&str>,
) -> Result<MirrorDownloads, ApiError> {
    let upstreams = selected(app, upstream)?;
    let first =
        OffsetDateTime::from(Timestamp(app.cluster.time_ms())).date() - Duration::days(DAYS - 1);
    let counted =
        read_blocking(app, move |app| Ok(app.downloads.of_mirrors(&upstreams, first))).await?;

    let mut sum = MirrorDownloads::default();
    for date in (0..DAYS).map(|later| first + Duration::days(later)) {
        let count = counted.get(&date).copied().unwrap_or_default();
        sum.downloads = sum.downloads.saturating_add(count.all);
        sum.from_cache = sum.from_cache.saturating_add(count.cached);
        sum.days.push(MirrorDownloadsOfDay {
            date: date.into(),
            downloads: count.all,
            from_cache: count.cached,
        });
    }
    Ok(sum)
}

/// Returns the upstream with this name, or all of them.
fn selected(app: &App, wanted: Option<&str>) -> Result<Vec<UpstreamName>, ApiError> {
    let of_crates = app.mirrors.all().map(|it| &it.name);
    let all = of_crates.chain(app.mirrors.all_public().map(|it| &it.name));
    let named = all.filter(|name| wanted.is_none_or(|it| it == name.as_str()));
    let names: Vec<UpstreamName> = named.cloned().collect();
    match wanted {
        Some(name) if names.is_empty() => Err(ApiError::missing(format!(
            "there is no upstream `{}`. `cratekeeper upstream list` shows their names",
            shown(name)
        ))),
        _ => Ok(names),
    }
}
