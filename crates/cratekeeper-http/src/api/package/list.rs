//! `GET /api/v1/packages`: the search for packages.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{PackageList, PackageSummary, PageMeta};
use cratekeeper_domain::{CrateName, Format, PackageId, SearchQuery, Timestamp, Visibility};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::package::attachments::newest_tag;
use crate::api::package::texts;
use crate::api::package::versions::{newest_version, visible_for_newest};
use crate::cargo::crates::max_version;
use crate::error::ApiError;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates;
use crate::request::paging::{PageParameters, window};
use crate::request::query::parameter;
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Search packages.
///
/// Finds packages of all formats, but crates only with the filter `format:crate`. Without a search text, this lists all others.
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
    let visibility = visibility_for(&app, caller.as_ref());
    let found = read_blocking(&app, move |app| {
        let mut query = SearchQuery::parse(&text);
        // Scripts that clean up what this call lists were written when it had no crates.
        let is_wanted = |it: &Format| *it != Format::Crate || query.filters.formats.contains(it);
        query.formats = Format::ALL.into_iter().filter(is_wanted).collect();
        query.downloads = app.downloads.recent();
        let found = app
            .cluster
            .read()
            .search(&query, (page - 1) * per_page, per_page, &visibility)?
            .ok_or_else(not_prepared)?;
        let mut packages = Vec::with_capacity(found.names.len());
        for id in &found.names {
            packages.extend(summary(app, &visibility, &PackageId::parse(id)?)?);
        }
        Ok(PackageList { packages, meta: PageMeta { total: found.total } })
    });
    Ok(Json(found.await?))
}

fn summary(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<PackageSummary>, ApiError> {
    if id.format() == Format::Crate {
        return summary_of_crate(app, visibility, id);
    }
    let Some(package) = visible_for_newest(app, visibility, id)? else {
        return Ok(None);
    };
    let (newest, description) = match id.image() {
        Some(image) => (newest_tag(&app.cluster, &image)?.map(|(tag, _)| tag.to_string()), None),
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
        created_at: Timestamp(package.created_at_ms),
    }))
}

/// Names the version that `cargo add` chooses.
fn summary_of_crate(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<PackageSummary>, ApiError> {
    let name = CrateName::parse(id.as_str())?;
    let Some(listed) = crates::visible_listed(app, visibility, &name)? else {
        return Ok(None);
    };
    let krate = &listed.summary;
    let highest = max_version(&krate.versions).map(|it| &it.version);
    let published = highest.map(|it| app.cluster.read().version(&name.canonical(), it));
    let description = published.transpose()?.flatten().and_then(|(_, facts)| facts.description);
    Ok(Some(PackageSummary {
        id: id.to_string(),
        owners: krate.owners.iter().map(ToString::to_string).collect(),
        newest_version: highest.map(ToString::to_string),
        description: description.filter(|text| !text.is_empty()),
        created_at: Timestamp(krate.created_at_ms),
    }))
}
