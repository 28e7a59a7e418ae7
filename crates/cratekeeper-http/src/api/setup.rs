//! `/api/v1/setup`: the names from which `cratekeeper setup` and `cratekeeper env` build the settings of clients.

use std::sync::Arc;

use axum::Json;
use axum::extract::{RawQuery, State};
use cratekeeper_api::{SetupNames, SetupUpstream};
use cratekeeper_domain::{Format, NameOwner, PackageId, Pattern, Scope, UpstreamName, Visibility};
use cratekeeper_mirror::MirrorProblem;
use cratekeeper_services::app::App;
use futures::future::join_all;

use super::namespaces::check_listing;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::KnownReader;
use crate::request::lookup::owners;
use crate::request::query::flag;
use crate::request::read_blocking::read_blocking;

/// Get the names for the settings of clients.
///
/// If reading is public, an invalid token counts as none.
#[utoipa::path(
    get, path = "/api/v1/setup", operation_id = "get_setup", tag = "packages",
    params(("check" = Option<bool>, Query, description = "If true, mirrors without cached files test their upstream, for up to 10 seconds.")),
    responses(
        (status = 200, description = "Formats, upstreams and namespaces.", body = SetupNames),
        (status = 403, description = "The token does not allow reading."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    RawQuery(query): RawQuery,
) -> Result<Json<SetupNames>, ApiError> {
    let may_ask = flag(query.as_deref(), "check");
    let word = |format: Format| format.word().to_owned();
    Ok(Json(SetupNames {
        registry: app.settings.registry_name.clone(),
        indexes: app.settings.rules.own_index_urls.clone(),
        needs_token: !app.is_public(),
        formats: app.formats().map(word).collect(),
        public_formats: app.public_formats().into_iter().map(word).collect(),
        upstreams: upstreams(&app, may_ask).await,
        namespaces: namespaces(&app, caller.as_ref()).await?,
        login: caller.as_ref().map(|it| it.account.login.to_string()),
        is_admin: caller.is_some_and(|it| it.require(Scope::Admin, None).is_ok()),
    }))
}

async fn upstreams(app: &App, may_ask: bool) -> Vec<SetupUpstream> {
    let named = |name: &UpstreamName, format: Format| SetupUpstream {
        name: name.to_string(),
        format: format.word().to_owned(),
        ..SetupUpstream::default()
    };
    let of_crates = app.mirrors.all().map(|mirror| SetupUpstream {
        index: mirror.original_index(),
        ..named(&mirror.name, Format::Crate)
    });
    let of_others = app.mirrors.all_public().map(|mirror| SetupUpstream {
        image_hosts: mirror.upstream.image_hosts().to_vec(),
        kind: mirror.upstream.file_kind().map(|it| it.as_str().to_owned()),
        ..named(&mirror.name, mirror.upstream.format())
    });
    let mut upstreams = Vec::from_iter(of_crates.chain(of_others));

    let mut checks = Vec::new();
    // No client is connected to a mirror of plain files.
    for upstream in upstreams.iter_mut().filter(|it| it.format != Format::File.word()) {
        checks.push(async {
            match app.mirrors.problem(&upstream.name, may_ask).await {
                Some(MirrorProblem::Unusable(why)) => upstream.problem = Some(why.to_owned()),
                Some(MirrorProblem::NoTestPackage) => upstream.lacks_test_package = true,
                None => {}
            }
        });
    }
    join_all(checks).await;
    upstreams
}

/// Callers who may not list namespaces get those in which they can see a package. Otherwise, they could not install it.
async fn namespaces(app: &Arc<App>, caller: Option<&Caller>) -> Result<Vec<String>, ApiError> {
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    let claims = || access.namespaces.values();
    let claimed = claims().filter(|it| it.owner != NameOwner::Public);
    // The private names of the policy belong to the company, unless a claim has the same pattern.
    let private =
        policy.private_names.iter().filter(|name| claims().all(|it| it.pattern != **name));
    let all = claimed.map(|it| &it.pattern).chain(private);
    let mut patterns = Vec::from_iter(all.filter(|it| !it.is_for_crates()).cloned());

    if caller.is_none_or(|it| check_listing(it).is_err()) && !patterns.is_empty() {
        let visibility = visibility_for(app, caller);
        patterns = read_blocking(app, move |app| with_packages(app, &visibility, patterns)).await?;
    }
    Ok(patterns.iter().map(Pattern::to_string).collect())
}

fn with_packages(
    app: &App,
    visibility: &Visibility,
    patterns: Vec<Pattern>,
) -> Result<Vec<Pattern>, ApiError> {
    let mut known = Vec::new();
    for pattern in patterns {
        let is_visible =
            |id: &PackageId| Ok(pattern.matches(id) && owners(app, visibility, id)?.is_some());
        let prefix = pattern.as_str().trim_end_matches('*');
        if app.cluster.read().has_package_below(prefix, is_visible)? {
            known.push(pattern);
        }
    }
    Ok(known)
}
