//! `/crates/{name}/diff/{from}...{to}`: the changes between two versions.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_pages::{DiffHead, VersionUrl};
use http::Uri;

use super::{OpenCrate, find};
use crate::http::error::ApiError;
use crate::http::pages::diff::{Asked, Comparable, Comparison};
use crate::http::pages::visit::Visit;
use crate::http::request::lookup::crates::no_version;

pub(super) async fn show(
    visit: Visit,
    Path((name, asked)): Path<(String, String)>,
    uri: Uri,
) -> Response {
    let asked = Asked::parse(&asked);
    // If there is no such version, the page is about the newest one, and offers to compare others.
    let open = match OpenCrate::load(&visit, &name, Some(asked.to)).await {
        Err(error) if error.is_missing() => OpenCrate::load(&visit, &name, None).await,
        loaded => loaded,
    };
    let open = match open {
        Ok(open) => open,
        Err(error) => return visit.answer(Err(error)),
    };
    let versions =
        comparable(&open, asked.from).and_then(|before| Ok([before, comparable(&open, asked.to)?]));
    let head = open.head;
    let usable = open.krate.versions.iter().filter(|one| !one.removed);
    let newest = head.version.clone();
    let page = Comparison {
        choice: usable.map(|one| one.version.clone()).collect(),
        suggested: [
            head.previous.clone().unwrap_or_else(|| newest.clone()),
            newest,
        ],
        head: DiffHead::Crate(Box::new(head)),
    };
    page.answer(&visit, &asked, &uri, versions).await
}

fn comparable(open: &OpenCrate, version: &str) -> Result<Comparable, ApiError> {
    let name = &open.krate.name;
    let found = find(&open.krate.versions, version);
    let found = found.ok_or_else(|| no_version(name.as_str(), version))?;
    if found.removed {
        return Err(ApiError::missing(format!(
            "an administrator removed version {} and its files",
            found.version
        )));
    }
    Ok(Comparable {
        version: found.version.clone(),
        checksum: found.checksum,
        tarball_bytes: found.tarball_bytes,
        published_at_ms: Some(found.published_at_ms),
        published_by: found.published_by.clone(),
        code: Some(VersionUrl::new(name, &found.version)),
    })
}
