//! Public artifacts that come through a mirror. Only lists and files of releases reach its upstream: no snapshots, folders or catalogs.

use axum::response::Response;
use cratekeeper_domain::{Format, PackageId};
use cratekeeper_formats::maven::path::{self, MavenPath, Part, Repository};
use cratekeeper_formats::maven::plugins;
use cratekeeper_formats::maven::public::PublicFileName;
use cratekeeper_mirror::public::owner::{is_public, pass_barrier};
use cratekeeper_mirror::public::probes::maven::date_newest;

use super::elsewhere::{has_own_artifacts, means_artifact};
use crate::error::ApiError;
use crate::files::public::{self, Subject};
use crate::files::request::PackageRequest;
use crate::request::contact::serves_without_quorum;
use crate::request::lookup::public_packages::seems_public;

/// Returns `None` if the path is not that of a public artifact or group, or if there is no upstream.
pub(super) async fn find(
    request: &PackageRequest,
    repository: Repository,
    path: &str,
) -> Result<Option<Response>, ApiError> {
    if request.app.mirrors.public(Format::Maven).is_none() || repository == Repository::Snapshots {
        return Ok(None);
    }
    let Some(parsed) = path::parse(path).ok().filter(|it| !it.could_be_folder()) else {
        return Ok(None);
    };
    match parsed.part {
        Part::Versions => Box::pin(list(request, path, &parsed)).await,
        Part::Builds { .. } => Ok(None),
        Part::File { version, name } => {
            if PublicFileName::new(version, name).is_none() {
                return Ok(None);
            }
            // With the ending of a checksum, if the path has one.
            let file = format!("{version}/{}", path.rsplit('/').next().unwrap_or(name));
            public::file(request, Format::Maven, parsed.package.name(), &file).await
        }
    }
}

/// Answers with the versions of an artifact, or with the plugins of the group that has the same path. Both must be public.
async fn list(
    request: &PackageRequest,
    path: &str,
    parsed: &MavenPath<'_>,
) -> Result<Option<Response>, ApiError> {
    let (app, name) = (&request.app, parsed.package.name());
    let Some((mirror, id)) = app.mirrors.public_id(Format::Maven, name) else {
        return Ok(None);
    };
    // The mirror only confirms that the artifact is public. Someone may just have claimed the group through another node.
    // Without a quorum, our own lists must still work, and the mirror sends no new name to its upstream.
    if matches!(mirror.documents.stored_versions(&id).await, Ok(None))
        && let Err(failure) = pass_barrier(&app.cluster, &id).await
        && !serves_without_quorum(app)
    {
        return Err(failure.into());
    }
    if !means_artifact(app, path, &parsed.package)? {
        return Ok(None);
    }
    if let Some((group, _)) = path::group(path)
        && !plugins::is_public(&group)
        && has_own_artifacts(request, &group).await?
    {
        return Ok(None);
    }
    if is_in_own_version(request, name)? {
        return Ok(None);
    }
    let subject = parsed.hash.map_or(Subject::Inventory, Subject::Checksum);
    let answer = public::list(request, Format::Maven, name, subject.clone()).await?;
    if answer.is_some() && date_newest(mirror, &id).await {
        return public::list(request, Format::Maven, name, subject).await;
    }
    Ok(answer)
}

/// Returns whether an artifact such as `com.acme.kit:1.0` has the folder of a version of ours, here of `com.acme:kit`.
fn is_in_own_version(request: &PackageRequest, name: &str) -> Result<bool, ApiError> {
    let (group, artifact) = name.split_once(':').unwrap_or_default();
    let is_version = artifact.starts_with(|c: char| c.is_ascii_digit());
    let Some((above, last)) = group.rsplit_once('.').filter(|_| is_version) else {
        return Ok(false);
    };
    let Ok(outer) = PackageId::new(Format::Maven, &format!("{above}:{last}")) else {
        return Ok(false);
    };
    let app = &request.app;
    Ok(!is_public(&app.cluster, &outer)? && !seems_public(app, &request.reader()?, &outer)?)
}
