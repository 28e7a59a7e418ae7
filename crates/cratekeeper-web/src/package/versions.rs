//! The tab with the versions of a file package, and what it shares with that of a crate.

use std::collections::BTreeMap;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::format::order::sort_highest_first;
use cratekeeper_domain::{Job, PackageId};
use cratekeeper_http::api::actors::job;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::query::parameter;
use cratekeeper_pages::{VersionRow, VersionsPage};
use cratekeeper_services::app::App;

use super::OpenPackage;
use super::files::listed;
use super::head::describe;
use crate::downloads::recent_of;
use crate::list_parts::part_that_fits;
use crate::visit::Visit;

/// Size of the markup around a tag.
const BADGE_BYTES: usize = 28;

pub(super) async fn page(visit: &Visit, open: OpenPackage) -> Result<String, ApiError> {
    let may_yank = open.may_yank(visit);
    let changed = open.package.versions.get_key_value(visit.done());
    let changed = changed.map(|(version, known)| (version.clone(), known.mark));
    let uri = visit.uri.clone();
    let reading = visit.read(move |app, _| {
        let (id, package) = (&open.head.id, &open.package);
        let mut all: Vec<String> = package.versions.keys().cloned().collect();
        sort_highest_first(id.format(), &mut all);
        // Addresses once named the last version of the page before.
        let before = parameter(uri.query(), "before");
        let place = all.iter().position(|it| Some(it) == before.as_ref());
        all.drain(..place.map_or(0, |place| place + 1));
        let mut tags: BTreeMap<&String, Vec<String>> = BTreeMap::new();
        for (tag, version) in &package.dist_tags {
            tags.entry(version).or_default().push(tag.clone());
        }
        let bytes = |version: &String| {
            let known = package.versions.get(version);
            let badges = tags.get(version).into_iter().flatten();
            row_bytes(id, version, known.map_or("", |known| &known.message))
                + badges.map(|tag| BADGE_BYTES + tag.len()).sum::<usize>()
        };
        let (part, neighbors) = part_that_fits(all, &uri, bytes);
        let downloads = app.downloads.of(id);
        let mut versions = Vec::with_capacity(part.len());
        for (version, known) in part.iter().filter_map(|it| package.versions.get_key_value(it)) {
            versions.push(VersionRow {
                about: describe(app, version, known)?,
                tags: tags.remove(version).unwrap_or_default(),
                files: Some(listed(id.format(), known).count()).filter(|files| *files > 1),
                bytes: known.files.values().map(|it| it.file.bytes).sum(),
                downloads: recent_of(&downloads, version),
                ..VersionRow::default()
            });
        }
        Ok(VersionsPage { head: open.head, versions, neighbors, may_yank, changed })
    });
    Ok(reading.await?.render(&visit.frame()))
}

/// Returns about how many bytes a row needs, without reading it. Links and buttons repeat the name and the version.
pub(crate) fn row_bytes(id: &PackageId, version: &str, message: &str) -> usize {
    let message = message.len().min(VersionRow::MESSAGE_CHARS_MAX);
    550 + 3 * id.as_str().len() + 8 * version.len() + 4 * message
}

/// Returns the job that has caused an event.
pub(super) fn job_of(app: &App, sequence: u64) -> Result<Option<Job>, ReadError> {
    let Some(actor) = app.cluster.event(sequence)?.map(|event| event.actor) else {
        return Ok(None);
    };
    job(app, actor.login.as_ref(), actor.session.as_ref())
}
