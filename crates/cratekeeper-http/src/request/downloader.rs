//! Counts downloads, and notes who downloads a version. A job counts for its project, because one account can serve all projects of a company.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Actor, Format, PackageId, PackagePart, Scope, Visibility};
use cratekeeper_downloads::{Downloadable, Downloader};
use cratekeeper_services::app::App;

use crate::request::caller::Caller;
use crate::request::lookup::visible_parts;

/// Counts the download of one of our own releases. For an image, `release` is the digest of the manifest.
pub fn count_download(app: &App, caller: Option<&Caller>, id: &PackageId, release: &str) {
    if is_counted(app, caller) {
        app.downloads.count(id, release, caller.is_some_and(Caller::is_job));
    }
}

/// Notes that a build needs a release without downloading it, so that retention keeps it.
pub(crate) fn note_use(app: &App, caller: Option<&Caller>, id: &PackageId, release: &str) {
    if is_counted(app, caller) {
        app.downloads.note_use(id, release);
    }
}

/// Notes the use of a version that a lock file names. It must exist, or any client could fill the record of the day.
pub(crate) fn note_locked(
    app: &App,
    caller: Option<&Caller>,
    visibility: &Visibility,
    id: &PackageId,
    version: &str,
) -> Result<(), ReadError> {
    // No rule covers crates, and each spelling of their names would get its own entry.
    if id.format() != Format::Crate
        && let Some(package) = visible_parts(app, visibility, id, &[PackagePart::Mark(version)])?
    {
        for (published, _) in package.equal_versions(id.format(), version) {
            note_use(app, caller, id, published);
        }
    }
    Ok(())
}

/// Returns false for the accounts in `ignore_downloads_by`, such as scanners, which would keep everything in use.
pub(crate) fn is_counted(app: &App, caller: Option<&Caller>) -> bool {
    !caller.is_some_and(|caller| app.cluster.ignores_downloads_by(&caller.account.login))
}

/// Returns whether the caller pulls images only to list their contents.
pub(crate) fn lists_contents(caller: Option<&Caller>) -> bool {
    let grant = caller.and_then(|caller| caller.authenticate().ok());
    grant.is_some_and(|it| Scope::are_of_worker(it.scopes))
}

/// Notes that a client has a version, for recalls and the request log. Never waits.
pub fn note_download(app: &App, caller: Option<&Caller>, id: &impl Downloadable, version: &str) {
    app.downloaded_by.note(id, version, &downloader(app, caller));
    if let Some(log) = caller.filter(|it| may_record(app, it)).and_then(|it| it.log.as_ref()) {
        log.set_package(id, version);
    }
}

/// Notes for recalls which versions of a package a client has named in an audit.
pub(crate) fn note_audit<'a>(
    app: &App,
    caller: Option<&Caller>,
    id: &impl Downloadable,
    versions: impl IntoIterator<Item = &'a str>,
) {
    let by = downloader(app, caller);
    for version in versions {
        app.downloaded_by.note_audit(id, version, &by);
    }
}

/// Returns the author for the first use of a version in the history.
pub(crate) fn downloading_actor(app: &App, caller: Option<&Caller>) -> Actor {
    let recorded = caller.filter(|caller| may_record(app, caller));
    recorded.map(Caller::actor).unwrap_or_default()
}

/// Returns whether the registry may store what this caller downloads.
pub(crate) fn may_record(app: &App, caller: &Caller) -> bool {
    app.settings.record_people || caller.is_job()
}

pub(super) fn downloader(app: &App, caller: Option<&Caller>) -> Downloader {
    // If everyone may read, a revoked token can get this far. Its holder must not add to the name of its owner.
    let Some(caller) = caller.filter(|caller| caller.authenticate().is_ok()) else {
        return Downloader::unnamed();
    };
    match caller.project() {
        Some((issuer, source)) => Downloader::project(issuer, source),
        None if may_record(app, caller) => Downloader::person(&caller.account.login),
        None => Downloader::unrecorded_person(),
    }
}
