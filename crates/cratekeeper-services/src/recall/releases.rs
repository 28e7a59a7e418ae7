//! Reads the releases that a recall examines.

use std::ops::ControlFlow;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Release, Releases, Timestamp};
use cratekeeper_downloads::Downloader;

use super::lists::ListEvidence;
use super::oldest_day;
use crate::app::App;

/// Number of uploads from which a recall examines no more that are older than all records of downloads. They need about 220 MB.
const UPLOADS_MAX: usize = 2_000_000;

/// Visits the releases since a time, the newest first. Each has the name under which its project's downloads are recorded today.
pub(super) fn visit_releases(
    app: &App,
    since_ms: u64,
    visit: &mut dyn FnMut(Release<'_>) -> ControlFlow<()>,
) -> Result<(), ReadError> {
    let name_project = |url: &str, source: &str| {
        let issuer = app.settings.domain.issuers.get(url)?;
        Some(Downloader::project(issuer, source).as_str().to_owned())
    };
    app.cluster.read().visit_releases(since_ms, &name_project, visit)
}

/// Also returns the time at which the table was full. Older releases are in it only if a list of their package names a target.
pub(super) fn releases_since(
    app: &App,
    since_ms: u64,
    lists: &ListEvidence,
) -> Result<(Releases, Option<u64>), ReadError> {
    let (mut releases, mut cut_ms) = (Releases::with_capacity(UPLOADS_MAX), None);
    visit_releases(app, since_ms, &mut |release| {
        if cut_ms.is_none() || lists.releases.contains_key(release.package) {
            releases.push_older(release);
        }
        cut_ms = cut_ms.or_else(|| cut_at_ms(&releases));
        let end = cut_ms.filter(|_| lists.releases.is_empty());
        end.map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()))
    })?;
    Ok((releases, cut_ms))
}

/// Returns the time of the oldest release if there is no space for older ones.
fn cut_at_ms(releases: &Releases) -> Option<u64> {
    let oldest_ms = (UPLOADS_MAX <= releases.len()).then(|| releases.get(0).published_ms);
    oldest_ms.filter(|ms| Timestamp(*ms).day() < oldest_day())
}
