//! What requests for gems need in addition if there is an upstream: who gets public gems, and to which of them a file belongs.

use std::sync::Arc;

use axum::response::Response;
use cratekeeper_domain::{Format, PackageId};
use cratekeeper_formats::gem::file_name::candidates;
use cratekeeper_mirror::FailureKind;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::Need;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_mirror::public::work::UNPACKING;
use cratekeeper_services::app::App;
use http::header::IF_NONE_MATCH;

use super::find;
use crate::error::ApiError;
use crate::files::public::{self, Subject};
use crate::files::request::PackageRequest;
use crate::request::lookup::{catch_up, must_know_what_is_stored};

/// Maximum number of gems that the upstream is asked for because of one file.
const ASKED_MAX: usize = 4;

/// A gem's name and a version.
type Owner<'a> = (&'a str, &'a str);

/// Returns the mirror if the client can get public gems. Otherwise, lists contain only ours, and Bundler looks for the others in its other sources.
pub(super) fn mirror(request: &PackageRequest) -> Result<Option<&Arc<PublicMirror>>, ApiError> {
    let (app, visibility) = (&request.app, request.reader()?);
    // Only a token for all gems covers this name.
    let any = app.mirrors.public_id(Format::Gem, "0-any");
    let served = any.filter(|(_, id)| visibility.shows_public(id.package()));
    Ok(served.map(|(mirror, _)| mirror))
}

/// Answers with the `info` of a public gem. A client that has another one may have it from a node that knows a later rule, or that the name is ours.
pub(super) async fn info(
    request: &PackageRequest,
    name: &str,
) -> Result<Option<Response>, ApiError> {
    let Some((mirror, id)) = request.app.mirrors.public_id(Format::Gem, name) else {
        return Ok(None);
    };
    let list = || public::list(request, Format::Gem, name, Subject::Inventory);
    let mut found = list().await?;
    let is_sent = found.as_ref().is_some_and(|it| it.status().is_success());
    if is_sent && request.headers.contains_key(IF_NONE_MATCH) {
        catch_up(&request.app).await?;
        found = list().await?;
    }
    Ok(found.inspect(|_| mirror.gem_dependencies.note(id)))
}

/// Returns whether the upstream's list of all gems has this name. Bundler gives up the index if such a gem has no `info`.
pub(super) async fn has_name(request: &PackageRequest, name: &str) -> Result<bool, ApiError> {
    let Some(mirror) = mirror(request)? else {
        return Ok(false);
    };
    let (recorded, name) = (mirror.gem_names.current().await?, name.to_owned());
    Ok(UNPACKING.run(move || recorded.names.contains(&name)).await?)
}

/// Fails while the upstream does. After an error, Bundler continues with the full index, which has only our gems. It would report that the others do
/// not exist.
pub(super) fn must_be_healthy(request: &PackageRequest) -> Result<(), ApiError> {
    match mirror(request)? {
        Some(mirror) if mirror.upstream.health().failures > 0 => {
            let name = &mirror.name;
            Err(ApiError::unavailable(format!(
                "cannot list all gems: the upstream {name} does not answer. Only gems that builds have used are available"
            )))
        }
        _ => Ok(()),
    }
}

/// Returns the gem to which a file belongs if that can be a public one. `stem` is its name without the ending. Most files have only one possible owner.
/// If one of several is private, the upstream is asked for none, because each of the other names reveals a part of it.
pub(super) async fn owner_of<'a>(
    request: &PackageRequest,
    stem: &'a str,
) -> Result<Option<Owner<'a>>, ApiError> {
    let owners: Vec<Owner<'a>> = candidates(stem).collect();
    if owners.len() < 2 {
        return Ok(owners.first().copied());
    }
    let Some(mirror) = mirror(request)? else {
        return Ok(None);
    };
    if has_private(&request.app, &owners)? {
        match find(request, stem).await {
            Err(error) if error.is_missing() => {}
            own => return own.map(|_| None),
        }
    }
    must_know_what_is_stored(&request.app, mirror.upstream.is_offline()).await?;
    if let Some(owner) = recorded_owner(request, mirror, &owners, stem).await? {
        return Ok(Some(owner));
    }
    catch_up(&request.app).await?;
    if has_private(&request.app, &owners)? {
        return Ok(None);
    }
    let file = format!("{stem}.gem");
    for owner in owners.into_iter().take(ASKED_MAX) {
        let Some(id) = mirror.id(owner.0) else {
            continue;
        };
        match mirror.documents.versions(&id, Need::File(&file)).await {
            Ok(versions) if versions.by_file(&file).is_some() => return Ok(Some(owner)),
            Err(failure) if failure.kind != FailureKind::Missing => return Err(failure.into()),
            _ => {}
        }
    }
    Ok(None)
}

fn has_private(app: &App, owners: &[Owner<'_>]) -> Result<bool, ApiError> {
    for (name, _) in owners {
        if let Ok(id) = PackageId::new(Format::Gem, name)
            && !is_public(&app.cluster, &id)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Clients read the `info` of a gem before they request its files, so this is the usual case.
async fn recorded_owner<'a>(
    request: &PackageRequest,
    mirror: &PublicMirror,
    owners: &[Owner<'a>],
    stem: &str,
) -> Result<Option<Owner<'a>>, ApiError> {
    let (app, file) = (&request.app, format!("{stem}.gem"));
    for &(name, version) in owners {
        let Some(id) = mirror.id(name) else { continue };
        if !is_public(&app.cluster, id.package())? {
            continue;
        }
        if mirror.files.known(&id, &file)?.is_some() {
            return Ok(Some((name, version)));
        }
        let recorded = mirror.documents.stored_versions(&id).await?;
        if recorded.is_some_and(|it| it.by_file(&file).is_some()) {
            return Ok(Some((name, version)));
        }
    }
    Ok(None)
}
