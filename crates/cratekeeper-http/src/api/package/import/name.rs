//! `GET /api/v1/package/import?id=`: whether an import can use a name. The import itself asks the same.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::NameImport;
use cratekeeper_domain::format::plain::OwnPath;
use cratekeeper_domain::{
    Event, Format, NameOwner, Namespace, Owner, OwnershipEvent, PackageChange, PackageId,
};
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::package::{PackageParameter, texts};
use crate::error::{ApiError, ErrorKind};
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::Admin;
use crate::request::lookup::plain::is_in_folder;
use crate::request::lookup::{catch_up, packages, visible_parts};

/// Check a name for an import.
///
/// Tells whether versions of a package can be imported, and who would own it. Changes nothing, and asks no upstream. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/package/import", operation_id = "check_package_import", tag = "packages",
    params(PackageParameter),
    responses(
        (status = 200, description = "What would become of the name.", body = NameImport),
        (status = 400, description = "The ID is invalid, or this registry cannot import such packages."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn show(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    uri: Uri,
) -> Result<Json<NameImport>, ApiError> {
    let id = PackageParameter::read(&uri)?;
    must_be_served(&app, &id)?;
    // An import often begins right after a claim through another node.
    catch_up(&app).await?;
    let known = visible_parts(&app, &visibility_for(&app, Some(&caller)), &id, &[])?;
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    let namespace = access.namespace_of(&id, &policy);
    let own = namespace.filter(|(_, owner)| **owner != NameOwner::Public);
    let public = app.mirrors.public_id(id.format(), id.name());
    let mirror = public.map(|(mirror, _)| mirror);
    let mut answer = NameImport {
        id: id.to_string(),
        exists: known.is_some(),
        is_folder: is_folder(&app, &caller, &id)?,
        namespace: own.map(|(pattern, _)| pattern.to_string()),
        upstream: mirror.map(|it| it.name.to_string()),
        upstream_host: mirror.map(|it| it.upstream.host_and_port().to_owned()),
        ..NameImport::default()
    };
    match admit(&app, &caller, &id, &[]).await {
        Ok(owners) => answer.owners = texts(owners),
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::Forbidden | ErrorKind::Conflict | ErrorKind::Missing
            ) =>
        {
            answer.refusal = Some(error.described());
            // An administrator has given it to the public on purpose, so no more than this name should come back.
            answer.claim = match namespace {
                Some((_, NameOwner::Public)) => Some(id.to_string()),
                _ => needs_claim(&app, &id)?.then(|| Namespace::suggested_for(&id)),
            };
        }
        Err(error) => return Err(error),
    }
    match known {
        Some(known) => answer.owners = texts(&known.ownership.owners),
        None => answer.similar = similar(&app, &caller, &id).await?,
    }
    Ok(Json(answer))
}

fn is_folder(app: &App, caller: &Caller, id: &PackageId) -> Result<bool, ApiError> {
    match OwnPath::parse(&format!("{}/folder/file", id.name())) {
        Ok(usual) if id.format() == Format::File => {
            is_in_folder(app, &visibility_for(app, Some(caller)), &usual)
        }
        _ => Ok(false),
    }
}

/// Rejects formats that this registry cannot import.
pub(super) fn must_be_served(app: &App, id: &PackageId) -> Result<(), ApiError> {
    let format = id.format();
    if matches!(format, Format::Crate | Format::Image) {
        return Err(ApiError::invalid(format!(
            "cannot import {} with this call: expected a package of npm, Python, Maven, Go or Ruby, or plain files",
            id.in_words()
        )));
    }
    if !app.settings.packages.formats.contains(&format) {
        return Err(ApiError::invalid(format!(
            "cannot import {}: add `{}` to `packages.formats` first",
            id.in_words(),
            format.as_str(),
        )));
    }
    Ok(())
}

/// Rejects a name that the caller cannot import. Returns the owners that a new package gets.
pub(super) async fn admit(
    app: &App,
    caller: &Caller,
    id: &PackageId,
    owners: &[Owner],
) -> Result<Vec<Owner>, ApiError> {
    let nothing = PackageChange::Import { uploads: Vec::new(), owners: owners.to_vec() };
    let predicted = caller.dry_run(nothing.of(id.clone())).await?;
    if needs_claim(app, id)? {
        // Someone may just have claimed it through another node.
        catch_up(app).await?;
        if needs_claim(app, id)? {
            return Err(ApiError::forbidden(format!(
                "no namespace contains `{id}`, so it would replace a public package in all builds. If the name belongs to your company, run `cratekeeper namespace claim {}`",
                Namespace::suggested_for(id)
            )));
        }
    }
    let events = predicted.ok_or_else(undecided)?.into_iter();
    let owners = events.filter_map(|(_, event)| match event {
        Event::Ownership(OwnershipEvent::OwnerAdded { owner }) => Some(owner),
        _ => None,
    });
    Ok(owners.collect())
}

/// Old registries list copies of public packages like their own. The leader does not know the upstreams, so the node decides this.
fn needs_claim(app: &App, id: &PackageId) -> Result<bool, ApiError> {
    Ok(app.mirrors.public(id.format()).is_some() && is_public(&app.cluster, id)?)
}

/// Returns another package whose name people could confuse with this one.
async fn similar(
    app: &Arc<App>,
    caller: &Caller,
    id: &PackageId,
) -> Result<Option<String>, ApiError> {
    // These names have only one spelling.
    if id.format() == Format::Pypi {
        return Ok(None);
    }
    let spelling = id.one_spelling();
    let all = packages(app, id.format(), visibility_for(app, Some(caller))).await?;
    Ok(all.iter().find(|other| other.one_spelling() == spelling).map(ToString::to_string))
}

pub(super) fn undecided() -> ApiError {
    ApiError::unavailable("this node cannot reach the leader. Nothing was imported; try again")
}
