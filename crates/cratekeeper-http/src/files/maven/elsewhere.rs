//! What is missing at the address of an artifact: the plugins of a group, and public artifacts. With a public repository in the configuration, builds
//! need only this registry, and never ask anyone else for a private artifact.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use cratekeeper_domain::{Format, NameOwner, PackageId, Visibility};
use cratekeeper_formats::maven::path::{self, ARCHETYPES, Repository};
use cratekeeper_formats::maven::plugins;
use cratekeeper_formats::public::Algorithm;
use cratekeeper_services::app::App;
use http::HeaderValue;
use http::header::CONTENT_TYPE;

use super::{other_repository, with_sha1};
use crate::error::{ApiError, found};
use crate::files::request::PackageRequest;
use crate::request::lookup::public_names::is_left_to_public;
use crate::request::read_blocking::{not_prepared, read_blocking};

/// Call it after this node has caught up, because otherwise a public artifact could replace a new private one.
pub(super) async fn find(
    request: &PackageRequest,
    repository: Repository,
    path: &str,
) -> Result<Option<Response>, ApiError> {
    let fallback = request.app.settings.packages.maven_fallback.as_deref();
    // A redirect would bypass the rules of the mirror.
    let is_mirrored = request.app.mirrors.public(Format::Maven).is_some();
    // Public repositories have no snapshots.
    let public = fallback.filter(|_| !is_mirrored && repository != Repository::Snapshots);
    if let Some((group, hash)) = path::group(path)
        && !(public.is_some() && plugins::is_public(&group))
        && has_own_artifacts(request, &group).await?
    {
        let visible = in_group(request, &group, request.reader()?).await?;
        let list = plugins::plugins(visible.iter());
        return Ok(list.map(|list| answer(&list, hash)));
    }
    match public {
        Some(public) if is_public(request, repository, path)? => {
            // As the client has encoded it.
            let sent = request.uri.path();
            let (_, encoded) = Repository::split(sent.strip_prefix("/maven/").unwrap_or(sent));
            found(&format!("{public}{encoded}")).map(Some)
        }
        _ => Ok(None),
    }
}

/// Hidden ones count, too: a public plugin must not get the prefix of a private one, even if the client cannot see that.
pub(super) async fn has_own_artifacts(
    request: &PackageRequest,
    group: &str,
) -> Result<bool, ApiError> {
    let everything = Visibility::new(Arc::default(), None);
    Ok(!in_group(request, group, everything).await?.is_empty())
}

/// Returns the artifacts of a group that the client can see, except those whose names were given back to the public repository.
async fn in_group(
    request: &PackageRequest,
    group: &str,
    visibility: Visibility,
) -> Result<Vec<PackageId>, ApiError> {
    let prefix = format!("{}:{group}:", Format::Maven.as_str());
    read_blocking(&request.app, move |app| {
        let found = app.cluster.read().packages_below(&prefix, &visibility)?;
        let mut ours = Vec::new();
        for package in found.ok_or_else(not_prepared)? {
            if !is_claimed_as_public(app, &package)? || !is_left_to_public(app, &package)? {
                ours.push(package);
            }
        }
        Ok(ours)
    })
    .await
}

/// Returns whether clients must get what is at this path from the public repository.
fn is_public(
    request: &PackageRequest,
    repository: Repository,
    path: &str,
) -> Result<bool, ApiError> {
    if path == ARCHETYPES {
        return Ok(true);
    }
    let app = &request.app;
    let Ok(parsed) = path::parse(path) else {
        return Ok(path::group(path).is_some() && !is_own_group(app, path)?);
    };
    // The folder may be that of a private artifact.
    if parsed.could_be_folder() || other_repository(request, repository, parsed.part).is_some() {
        return Ok(false);
    }
    Ok(means_artifact(app, path, &parsed.package)? && is_left_to_public(app, &parsed.package)?)
}

/// The versions of `com.acme:kit` have the same path as the plugins of the group `com.acme.kit`. Returns false if the path means a group of ours.
pub(super) fn means_artifact(app: &App, path: &str, package: &PackageId) -> Result<bool, ApiError> {
    Ok(!is_own_group(app, path)? || is_claimed_as_public(app, package)?)
}

/// Returns whether a path is that of the plugins in a group that we have claimed.
fn is_own_group(app: &App, path: &str) -> Result<bool, ApiError> {
    let Some((group, _)) = path::group(path) else {
        return Ok(false);
    };
    let any = PackageId::new(Format::Maven, &format!("{group}:any"))?;
    Ok(!is_left_to_public(app, &any)?)
}

fn is_claimed_as_public(app: &App, package: &PackageId) -> Result<bool, ApiError> {
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    let namespace = access.namespace_of(package, &policy);
    Ok(matches!(namespace, Some((_, NameOwner::Public))))
}

fn answer(list: &str, hash: Option<Algorithm>) -> Response {
    if let Some(function) = hash {
        return function.hex(list.as_bytes()).into_response();
    }
    let sha1 = Algorithm::Sha1.hex(list.as_bytes());
    let mut response = list.to_owned().into_response();
    let xml = HeaderValue::from_static("application/xml");
    response.headers_mut().insert(CONTENT_TYPE, xml);
    with_sha1(response, &sha1)
}
