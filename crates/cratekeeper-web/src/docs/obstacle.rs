//! Finds out why a version has no documentation.

use cratekeeper_base::patience;
use cratekeeper_cluster::VersionSummary;
use cratekeeper_domain::CrateName;
use cratekeeper_http::cargo::documentation::must_be_shown;
use cratekeeper_http::limits::README_WAIT_MAX;
use cratekeeper_pages::{DocsObstacle, VersionUrl};
use tokio::time::timeout;

use super::failures::{self, FailureRecord};
use super::removal::has_removed_docs;
use crate::PageState;
use crate::contents_cache::Tarball;

pub(crate) async fn find_obstacle(
    pages: &PageState,
    krate: &CrateName,
    version: &VersionSummary,
) -> DocsObstacle {
    if version.removed {
        return DocsObstacle::Removed;
    }

    let (app, checksum) = (&pages.app, version.checksum);
    let tarball =
        Tarball { name: krate.clone(), checksum, url: VersionUrl::new(krate, &version.version) };
    if !pages.inspector.contents(app, tarball).await.has_library {
        return DocsObstacle::NoLibrary;
    }
    if let Err(rejection) = must_be_shown(app, krate) {
        return DocsObstacle::Configuration(rejection.sentence);
    }
    if has_removed_docs(app, krate, &version.version).await.unwrap_or(false) {
        return DocsObstacle::DocsRemoved;
    }

    match timeout(patience(README_WAIT_MAX), failures::read(app, &checksum)).await {
        Ok(Ok(Some(FailureRecord { time_ms, log }))) => DocsObstacle::Failed { time_ms, log },
        Ok(Ok(None)) => DocsObstacle::NotBuilt,
        Ok(Err(error)) => {
            tracing::warn!(%error, "cannot read the log of a documentation build");
            DocsObstacle::Unknown
        }
        Err(_) => DocsObstacle::Unknown,
    }
}
