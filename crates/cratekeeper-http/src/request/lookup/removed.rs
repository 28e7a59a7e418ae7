//! Explains that a retention rule has removed a release. Only clients that can see the package may get this.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{ImageName, PackageId, PackageVersion};
use cratekeeper_formats::image::path::Reference;
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::caller::Caller;
use crate::request::downloader::{lists_contents, note_use};

/// A release that a rule has removed, also if it has expired since.
pub struct RemovedRelease {
    /// The version or the digest.
    release: String,
    sentence: String,
}

impl RemovedRelease {
    /// Returns the answer to a download. That counts as a use, so a release that 0.5.0 has hidden stays after it has come back.
    pub(crate) fn refuse(self, app: &App, caller: Option<&Caller>, id: &PackageId) -> ApiError {
        if !lists_contents(caller) {
            note_use(app, caller, id, &self.release);
        }
        self.into()
    }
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
    Some(RemovedRelease {
        release: version.to_owned(),
        sentence: known.retention_refusal(id, version)?,
    })
}

pub fn manifest_removal(
    cluster: &Cluster,
    image: &ImageName,
    reference: &Reference,
) -> Result<Option<RemovedRelease>, ReadError> {
    let (release, found) = match reference {
        Reference::Tag(tag) => (tag.to_string(), cluster.read().retired_tag(image, tag)?),
        Reference::Digest(digest) => {
            (digest.to_string(), cluster.read().retired_manifest(image, digest)?)
        }
    };
    Ok(found.map(|retired| RemovedRelease {
        sentence: retired.refusal(image, &release),
        release: retired.stored.manifest.digest.to_string(),
    }))
}
