//! Answers clients that miss a version or a file because a retention rule has removed it.

use cratekeeper_domain::{PackageId, PackagePart};

use super::request::PackageRequest;
use crate::error::ApiError;
use crate::request::lookup::public_names::served;
use crate::request::lookup::removed::{RemovedRelease, version_removal};

/// How a request names a version.
#[derive(Clone, Copy)]
pub(super) enum VersionRequest<'a> {
    /// By its number, or by a tag or branch.
    Named(&'a str),
    WithFile(&'a str),
}

/// Replaces "not found" by the rule and the date, if a rule has removed the version. Other errors stay as they are.
pub(super) fn or_removed(
    request: &PackageRequest,
    id: &PackageId,
    wanted: VersionRequest<'_>,
    error: ApiError,
) -> ApiError {
    if !error.is_missing() {
        return error;
    }
    match find(request, id, wanted) {
        Ok(Some(removed)) => removed.refuse(&request.app, request.sender(), id),
        Ok(None) => error,
        Err(failure) => failure,
    }
}

fn find(
    request: &PackageRequest,
    id: &PackageId,
    wanted: VersionRequest<'_>,
) -> Result<Option<RemovedRelease>, ApiError> {
    let parts: &[PackagePart<'_>] = match wanted {
        VersionRequest::Named(name) => &[PackagePart::Tagged(name), PackagePart::Mark(name)],
        VersionRequest::WithFile(name) => &[PackagePart::FilesNamed(name)],
    };
    let Some(package) = served(&request.app, &request.reader()?, id, parts)? else {
        return Ok(None);
    };

    let mut versions = package.versions.iter();
    let found = versions.find(|(version, known)| match wanted {
        VersionRequest::Named(name) => {
            *version == package.dist_tags.get(name).map_or(name, String::as_str)
        }
        VersionRequest::WithFile(name) => known.files.contains_key(name),
    });
    Ok(found.and_then(|(version, known)| version_removal(id, version, known)))
}
