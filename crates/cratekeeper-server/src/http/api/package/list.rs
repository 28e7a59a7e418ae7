//! `GET /api/v1/packages`: the search for packages that are not crates.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{PackageList, PackageSummary, PageMeta};
use cratekeeper_domain::{Format, PackageId, SearchQuery, Visibility};
use http::Uri;

use crate::app::App;
use crate::http::api::package::attachments::newest_tag;
use crate::http::api::package::texts;
use crate::http::api::package::versions::newest_version;
use crate::http::error::ApiError;
use crate::http::request::extractors::KnownReader;
use crate::http::request::look_through::{look_through, not_prepared};
use crate::http::request::lookup::visible;
use crate::http::request::paging::{PageParameters, window};
use crate::http::request::query::parameter;
use crate::http::time::rfc3339;

/// Search packages.
///
/// Finds packages of all formats except crates, which have a search of their own. Without a search text, this lists all of them.
#[utoipa::path(
    get, path = "/api/v1/packages", operation_id = "search_packages", tag = "packages",
    params(
        ("q" = Option<String>, Query, description = "Words in the name, as for crates. The filter `owner:LOGIN` finds packages that an account owns, and `format:npm` those of one format."),
        PageParameters,
    ),
    responses(
        (status = 200, description = "The matching packages.", body = PackageList),
        (status = 403, description = "The token does not allow reading."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn search(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    uri: Uri,
) -> Result<Json<PackageList>, ApiError> {
    let text = parameter(uri.query(), "q").unwrap_or_default();
    let (per_page, page) = window(uri.query());
    let visibility = app.visibility(caller.as_ref());
    let found = look_through(move || {
        let mut query = SearchQuery::parse(&text);
        let others = Format::ALL.into_iter();
        query.formats = others.filter(|it| *it != Format::Crate).collect();
        query.downloads = app.downloads.recent();
        let found = app
            .cluster
            .search(&query, (page - 1) * per_page, per_page, &visibility)?
            .ok_or_else(not_prepared)?;
        let mut packages = Vec::with_capacity(found.names.len());
        for id in &found.names {
            packages.extend(summary(&app, &visibility, &PackageId::parse(id)?)?);
        }
        Ok(PackageList {
            packages,
            meta: PageMeta { total: found.total },
        })
    });
    Ok(Json(found.await?))
}

fn summary(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<PackageSummary>, ApiError> {
    let Some(package) = visible(app, visibility, id)? else {
        return Ok(None);
    };
    let (newest, description) = match id.image() {
        Some(image) => (
            newest_tag(&app.cluster, &image)?.map(|(tag, _)| tag.to_string()),
            None,
        ),
        None => {
            let newest = newest_version(&app.cluster, id, &package)?;
            newest.map(|it| (it.version, it.description)).unzip()
        }
    };
    Ok(Some(PackageSummary {
        id: id.to_string(),
        owners: texts(&package.ownership.owners),
        newest_version: newest,
        description: description.filter(|text| !text.is_empty()),
        created_at: rfc3339(package.created_at_ms),
    }))
}
