//! `/upstream/npm/axios`: a public package, and whether builds can use its versions. This is not a use.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::PublicId;
use cratekeeper_formats::npm::public::PublicVersions;
use cratekeeper_pages::{PublicPackagePage, PublicVersionRow};
use http::Uri;

use super::list_parts::part_of;
use super::visit::Visit;
use crate::app::App;
use crate::http::api::upstreams::sees_logins;
use crate::http::error::ApiError;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::public_packages::find_public;
use crate::http::request::query::parameter;
use crate::mirror::public::documents::Need;
use crate::mirror::public::verdicts::PublicVerdicts;

/// `/upstream/npm/@types/node`.
pub(super) async fn scoped(
    visit: Visit,
    Path((upstream, scope, name)): Path<(String, String, String)>,
    uri: Uri,
) -> Response {
    show(&visit, &upstream, &format!("@{scope}/{name}"), uri).await
}

pub(super) async fn show(visit: &Visit, upstream: &str, name: &str, uri: Uri) -> Response {
    visit.answer(Box::pin(page(visit, upstream, name, uri)).await)
}

async fn page(visit: &Visit, upstream: &str, name: &str, uri: Uri) -> Result<String, ApiError> {
    let app = &visit.app;
    let configured = app.mirrors.public_named(upstream).ok_or_else(|| {
        ApiError::missing(format!(
            "this registry has no mirror `{upstream}` with such packages"
        ))
    })?;
    let (visibility, format) = (
        app.visibility(visit.signed_in()),
        configured.upstream.format(),
    );
    let found = find_public(app, &visibility, format, name).await?;
    let (mirror, id) = found.ok_or_else(|| {
        ApiError::missing(format!(
            "builds never get `{name}` from {upstream}, because this name is private here, or invalid"
        ))
    })?;
    let versions = mirror.documents.versions(&id, Need::Fresh).await?;
    let (shared, now_ms) = (Arc::clone(app), visit.now_ms());
    let may_allow = visit.signed_in().is_some_and(sees_logins);
    let reading = look_through(move || read(&shared, id, &versions, &uri, now_ms));
    let page = PublicPackagePage {
        shows_commands: may_allow,
        ..reading.await?
    };
    Ok(page.render(&visit.frame()))
}

fn read(
    app: &App,
    id: PublicId,
    versions: &PublicVersions,
    uri: &Uri,
    now_ms: u64,
) -> Result<PublicPackagePage, ApiError> {
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, &id)?;
    let row = |version: &str| {
        let judged = verdicts.judge(Some(versions), version, now_ms);
        PublicVersionRow {
            version: version.to_owned(),
            published_at_ms: judged.published_ms,
            license: judged.license,
            verdict: judged.verdict,
            in_use: judged.in_use,
            advisories: judged.advisories,
            allow_command: judged.allow_command,
            deprecation: versions.get(version).and_then(|it| it.deprecated.clone()),
        }
    };
    let (standings, _) = verdicts.standings(versions, now_ms);
    let latest = versions.latest(&standings);
    let typed = parameter(uri.query(), "version").unwrap_or_default();
    let asked = Some(typed.trim()).filter(|it| !it.is_empty());
    let tag_or_version = asked.unwrap_or("latest");
    let tagged = versions.tags.get(tag_or_version).map(String::as_str);
    let shown = tagged
        .or(asked)
        .or(latest)
        .filter(|it| versions.get(it).is_some());
    let (part, neighbors) = part_of(versions.versions.iter().rev().collect(), uri);
    Ok(PublicPackagePage {
        id,
        latest: latest.map(str::to_owned),
        unknown: asked.filter(|_| shown.is_none()).map(str::to_owned),
        shown: shown.map(row),
        rows: part.into_iter().map(|it| row(&it.version)).collect(),
        neighbors,
        shows_commands: false,
    })
}
