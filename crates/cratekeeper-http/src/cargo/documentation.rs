//! Decides whether this registry can show the documentation of a crate, and where it is.

use cratekeeper_cluster::{CrateSummary, VersionSummary};
use cratekeeper_domain::{CrateName, Rejection, Version};
use cratekeeper_services::addresses::docs_url::plain_host;
use cratekeeper_services::addresses::requested_host;
use cratekeeper_services::app::{App, ReadAccess};

use crate::request::lookup::crates::is_limited;

/// Returns whether documentation has a host name of its own, and this request is for such a host.
pub fn is_for_docs_host<B>(app: &App, request: &http::Request<B>) -> bool {
    let host = || requested_host(request.uri(), request.headers()).unwrap_or_default();
    app.settings.docs_url.as_ref().is_some_and(|docs| docs.has(&plain_host(host())))
}

/// Returns the path of the first page, if the version has documentation and this registry can show it.
pub fn first_page(app: &App, krate: &CrateName, version: &VersionSummary) -> Option<String> {
    let docs = version.docs.as_ref()?;
    must_be_shown(app, krate).ok()?;
    Some(page(krate, &version.version.to_string(), &docs.library))
}

/// Like [`first_page`], but if the version has no documentation, this returns that of the newest version that has some.
pub fn nearest<'a>(
    app: &App,
    krate: &'a CrateSummary,
    version: &'a VersionSummary,
) -> Option<(&'a Version, String)> {
    let own = Some(version).filter(|version| version.docs.is_some());
    let documented = own.or_else(|| newest_documented(krate, |_| true))?;
    let page = first_page(app, &krate.name, documented)?;
    Some((&documented.version, page))
}

/// Returns the newest version with documentation that is wanted. It is only yanked if there is no other one.
pub fn newest_documented(
    krate: &CrateSummary,
    is_wanted: impl Fn(&Version) -> bool,
) -> Option<&VersionSummary> {
    let documented = krate.versions.iter().filter(|one| one.docs.is_some());
    let wanted = documented.filter(|one| is_wanted(&one.version));
    wanted.max_by_key(|one| (!one.yanked, one.version.rank()))
}

/// Returns the path of a folder in the documentation of a version.
pub fn page(krate: &CrateName, version: &str, folder: &str) -> String {
    format!("/docs/{krate}/{version}/{folder}/")
}

/// Why a registry that needs a sign-in shows no documentation by default.
pub const NEEDS_OWN_HOST: &str = "documentation of private crates needs a host name of its own. Ask an administrator to set docs.url";

/// Fails if this registry cannot show the documentation of the crate. Authors choose the scripts in it, so they must not run where they could read
/// more than every reader of the crate.
pub fn must_be_shown(app: &App, krate: &CrateName) -> Result<(), Rejection> {
    let why = match (app.settings.read_access, &app.settings.docs_url) {
        (ReadAccess::Public, _) if is_limited(app, krate) => {
            "it has restricted read permissions, but people read documentation here without a sign-in"
        }
        (ReadAccess::Authenticated, None) => NEEDS_OWN_HOST,
        (ReadAccess::Authenticated, Some(docs)) if !docs.by_crate && is_limited(app, krate) => {
            "a crate with restricted read permissions needs a host name of its own. Ask an administrator to set docs.url with a `*`"
        }
        (ReadAccess::Public | ReadAccess::Authenticated, _) => return Ok(()),
    };
    let sentence = format!("cannot show documentation of `{krate}`: {why}");
    Err(Rejection::conflict(sentence))
}
