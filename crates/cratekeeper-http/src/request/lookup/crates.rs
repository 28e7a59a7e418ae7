//! Finds crates with what only they have: index files, tarballs and documentation.

use std::sync::Arc;

use cratekeeper_cluster::{
    CrateSummary, ImmediateRead, IndexFile, ReadError, TarballEntry, VersionSummary,
};
use cratekeeper_domain::{CanonicalName, CrateName, StoredDocs, Version, VersionFacts, Visibility};
use cratekeeper_services::app::App;
use cratekeeper_services::listings::ListedCrate;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::read_blocking::read_blocking;

/// Returns the crate, whichever spelling of its name is used.
pub fn summary(app: &App, visibility: &Visibility, name: &str) -> Result<CrateSummary, ApiError> {
    let found = match CrateName::parse(name) {
        Ok(name) => visible(app, visibility, &name)?,
        Err(_) => None,
    };
    found.ok_or_else(|| no_crate(name))
}

/// Like [`summary`], for lists. A crate in a list can become hidden before it is shown.
pub fn visible(
    app: &App,
    visibility: &Visibility,
    name: &CrateName,
) -> Result<Option<CrateSummary>, ReadError> {
    let name = name.canonical();
    // The versions of a hidden crate must not be read, because the time for that would reveal it.
    if app.cluster.can_see(visibility, &name)? { app.cluster.read().krate(&name) } else { Ok(None) }
}

/// Like [`visible`], but only with the versions that lists show. So it costs the same for all crates.
pub fn visible_listed(
    app: &App,
    visibility: &Visibility,
    name: &CrateName,
) -> Result<Option<Arc<ListedCrate>>, ReadError> {
    let canonical = name.canonical();
    if app.cluster.can_see(visibility, &canonical)? {
        app.listings.krate(&app.cluster, &canonical)
    } else {
        Ok(None)
    }
}

pub(crate) fn exists(
    app: &App,
    visibility: &Visibility,
    name: &CrateName,
) -> Result<bool, ReadError> {
    let name = name.canonical();
    Ok(app.cluster.read().has_crate(&name)? && app.cluster.can_see(visibility, &name)?)
}

/// Returns a version, even if it was removed.
pub(crate) fn published(
    app: &App,
    visibility: &Visibility,
    name: &str,
    version: &str,
) -> Result<(VersionSummary, VersionFacts), ApiError> {
    let (krate, parsed) = parse_visible(app, visibility, name, version)?;
    app.cluster.read().version(&krate, &parsed)?.ok_or_else(|| no_version(name, version))
}

/// Returns the tarball of a version, unless it was removed.
pub fn tarball(
    app: &App,
    visibility: &Visibility,
    name: &str,
    version: &str,
) -> Result<TarballEntry, ApiError> {
    let (krate, parsed) = parse_visible(app, visibility, name, version)?;
    app.cluster.read().tarball(&krate, &parsed)?.ok_or_else(|| no_version(name, version))
}

/// Like [`tarball`], but only if this node has read it before.
pub(crate) fn tarball_at_once(
    app: &App,
    read: ImmediateRead<'_>,
    visibility: &Visibility,
    name: &str,
    version: &str,
) -> Option<TarballEntry> {
    let (krate, parsed) = parse_visible(app, visibility, name, version).ok()?;
    read.tarball(&krate, &parsed)
}

/// Returns the documentation of a version.
pub fn docs(
    app: &App,
    visibility: &Visibility,
    name: &str,
    version: &str,
) -> Result<StoredDocs, ApiError> {
    // The same for a hidden crate.
    let missing = || {
        ApiError::missing(format!(
            "there is no documentation of version `{version}` of a crate `{name}` in this registry"
        ))
    };
    let found = match parse_visible(app, visibility, name, version) {
        Err(error) if error.is_missing() => None,
        parsed => {
            let (krate, version) = parsed?;
            app.cluster.read().docs(&krate, &version)?
        }
    };
    found.ok_or_else(missing)
}

/// Parses a name and a version. If either is invalid, or the crate is hidden, the answer is that it does not exist.
fn parse_visible(
    app: &App,
    visibility: &Visibility,
    name: &str,
    version: &str,
) -> Result<(CanonicalName, Version), ApiError> {
    let krate = CrateName::parse(name).map_err(|_| no_crate(name))?.canonical();
    let parsed = Version::parse(version).map_err(|_| no_version(name, version))?;
    if app.cluster.can_see(visibility, &krate)? {
        Ok((krate, parsed))
    } else {
        Err(no_version(name, version))
    }
}

pub fn no_version(name: &str, version: &str) -> ApiError {
    ApiError::missing(format!(
        "there is no version `{version}` of a crate `{name}` in this registry"
    ))
}

pub fn no_crate(name: &str) -> ApiError {
    ApiError::missing(format!("there is no crate `{name}` in this registry"))
}

/// Returns whether a reading limit applies to a crate.
pub(crate) fn is_limited(app: &App, name: &CrateName) -> bool {
    has_reading_limit(app, name.as_str())
}

/// Returns the index file of the crate with the lower-case name `lower_name`. Waits if this node is behind `known_position`.
pub(crate) async fn index_file(
    app: &App,
    caller: Option<&Caller>,
    lower_name: &str,
    known_position: Option<u64>,
) -> Result<Option<Arc<IndexFile>>, ReadError> {
    let can_see = || can_see(app, caller, lower_name);
    // No crate has an empty name. So the answer for a hidden crate takes as long as for a missing one.
    let wanted = if can_see()? { lower_name } else { "" };
    let file = app.cluster.index_file(wanted, known_position).await?;
    // The crate may have become hidden during the wait.
    Ok(if can_see()? { file } else { None })
}

/// Like [`index_file`], for the file as it was at an earlier time. The client must be able to see the crate now. Empty if it did not exist.
pub(crate) async fn past_index_file(
    app: &Arc<App>,
    caller: Option<&Caller>,
    lower_name: &str,
    time_ms: u64,
) -> Result<Vec<u8>, ApiError> {
    let is_visible = can_see(app, caller, lower_name)?;
    let wanted = if is_visible { lower_name } else { "" }.to_owned();
    read_blocking(app, move |app| Ok(app.cluster.read().past_index_file(&wanted, time_ms)?)).await
}

fn can_see(app: &App, caller: Option<&Caller>, lower_name: &str) -> Result<bool, ReadError> {
    let visibility = visibility_for(app, caller);
    match CrateName::parse(lower_name) {
        Ok(name) if visibility.can_hide() => app.cluster.can_see(&visibility, &name.canonical()),
        Ok(_) | Err(_) => Ok(true),
    }
}

/// Like [`index_file`], but never waits. `None` only means that there is no immediate answer, as for every crate with a reading limit.
pub(crate) fn index_file_at_once(
    app: &App,
    read: ImmediateRead<'_>,
    lower_name: &str,
    known_position: Option<u64>,
) -> Option<Arc<IndexFile>> {
    // As in `index_file`, the time must not reveal a hidden crate, and the crate may become hidden during the read.
    let wanted = if has_reading_limit(app, lower_name) { "" } else { lower_name };
    let file = read.index_file(wanted, known_position)?;
    (!has_reading_limit(app, lower_name)).then_some(file)
}

/// Like [`is_limited`], for a name that is not parsed yet. If the registry has no limits, this costs one comparison.
fn has_reading_limit(app: &App, name: &str) -> bool {
    let access = app.cluster.access();
    !access.limits.is_empty()
        && CrateName::parse(name)
            .is_ok_and(|name| access.limit_of(&name.canonical().id()).is_some())
}
