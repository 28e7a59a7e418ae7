//! `/dependencies` of a version and `/reverse_dependencies` of a crate, in the format of crates.io.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    Dependencies, DependentVersion, PageMeta, ReverseDependencies, ReverseDependency, ToApi,
};
use cratekeeper_cluster::{Dependent, VersionSummary};
use cratekeeper_domain::{CanonicalName, CrateName, Dependency, VersionFacts, Visibility};
use cratekeeper_services::app::App;
use http::Uri;

use crate::cargo::crates::version_to_api;
use crate::error::ApiError;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates::{published, summary};
use crate::request::paging::{PageParameters, window};
use crate::request::read_blocking::{not_prepared, read_blocking};
use crate::schema::{CratePath, VersionPath};

/// List the dependencies of a version.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/{version}/dependencies", operation_id = "list_dependencies", tag = "crates",
    params(VersionPath),
    responses(
        (status = 200, description = "The dependencies.", body = Dependencies),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate or version."),
    ),
    security((), ("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(VersionPath { name, version }): Path<VersionPath>,
) -> Result<Json<Dependencies>, ApiError> {
    let (_, facts) = published(&app, &visibility_for(&app, caller.as_ref()), &name, &version)?;
    let dependencies = facts.dependencies.iter().map(ToApi::to_api);
    Ok(Json(Dependencies { dependencies: dependencies.collect() }))
}

/// List the crates that depend on a crate.
///
/// Only considers the newest version of each crate.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/reverse_dependencies", operation_id = "list_reverse_dependencies", tag = "crates",
    params(CratePath, PageParameters),
    responses(
        (status = 200, description = "One page of dependent crates.", body = ReverseDependencies),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn reverse(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(CratePath { name }): Path<CratePath>,
    uri: Uri,
) -> Result<Json<ReverseDependencies>, ApiError> {
    let visibility = visibility_for(&app, caller.as_ref());
    let krate = summary(&app, &visibility, &name)?.name.canonical();
    let (per_page, page) = window(uri.query());
    let skip = (page - 1) * per_page;
    let found =
        read_blocking(&app, move |app| dependents(app, &visibility, &krate, skip, per_page));
    Ok(Json(found.await?))
}

fn dependents(
    app: &App,
    visibility: &Visibility,
    krate: &CanonicalName,
    skip: usize,
    limit: usize,
) -> Result<ReverseDependencies, ApiError> {
    let mut all =
        app.cluster.read().dependents(krate, None, visibility)?.ok_or_else(not_prepared)?;
    all.sort_by_cached_key(|dependent| dependent.name.canonical());
    let mut found = ReverseDependencies {
        dependencies: Vec::new(),
        versions: Vec::new(),
        meta: PageMeta { total: all.len() },
    };
    for (id, dependent) in (1..).zip(&all).skip(skip).take(limit) {
        if let Some((newest, _, dependency)) = use_by(app, dependent, krate)? {
            found
                .dependencies
                .push(ReverseDependency { version_id: id, dependency: dependency.to_api() });
            found
                .versions
                .push(DependentVersion { id, version: version_to_api(&dependent.name, &newest) });
        }
    }
    Ok(found)
}

/// Returns the newest version of a dependent with its facts, and how it depends on `krate`.
pub fn use_by(
    app: &App,
    dependent: &Dependent,
    krate: &CanonicalName,
) -> Result<Option<(VersionSummary, VersionFacts, Dependency)>, ApiError> {
    let name = dependent.name.canonical();
    let Some((newest, facts)) = app.cluster.read().version(&name, &dependent.version)? else {
        return Ok(None);
    };
    let dependencies = facts.dependencies.iter();
    // The crate may be listed more than once, for example also as a dev-dependency. The normal dependency matters most.
    let dependency = dependencies.filter(|one| is_on(one, krate)).min_by_key(|one| one.kind);
    let dependency = dependency.cloned();
    Ok(dependency.map(|dependency| (newest, facts, dependency)))
}

fn is_on(dependency: &Dependency, krate: &CanonicalName) -> bool {
    let name = CrateName::parse(dependency.crate_name());
    dependency.registry.is_none() && name.is_ok_and(|name| name.canonical() == *krate)
}
