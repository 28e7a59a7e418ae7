//! Explains that a retention rule has removed a release. Only clients that can see the package may get this.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ImageName, PackageId, PackageVersion};
use cratekeeper_formats::image::path::Reference;

use crate::error::ApiError;

/// A release that a rule has removed, also if it has expired since.
pub struct RemovedRelease {
    pub(crate) package: PackageId,
    /// A version, a tag or a digest.
    pub(crate) release: String,
    pub(crate) rule: String,
    sentence: String,
}

impl From<RemovedRelease> for ApiError {
    fn from(removed: RemovedRelease) -> ApiError {
        ApiError::removed(removed.sentence)
    }
}

pub fn version_removal(
    id: &PackageId,
    version: &str,
    known: &PackageVersion,
) -> Option<RemovedRelease> {
    let retirement = known.retirement.as_ref().or(known.expired.as_ref())?;
    Some(RemovedRelease {
        package: id.clone(),
        release: version.to_owned(),
        rule: retirement.rule.clone(),
        sentence: known.retention_refusal(id, version)?,
    })
}

pub fn manifest_removal(
    cluster: &Cluster,
    image: &ImageName,
    reference: &Reference,
) -> Result<Option<RemovedRelease>, ReadError> {
    let (release, found) = match reference {
        Reference::Tag(tag) => (tag.to_string(), cluster.retired_tag(image, tag)?),
        Reference::Digest(digest) => (digest.to_string(), cluster.retired_manifest(image, digest)?),
    };
    Ok(found.map(|retired| RemovedRelease {
        package: image.id(),
        sentence: retired.refusal(image, &release),
        rule: retired.retirement.rule,
        release,
    }))
}
