//! The tab with the events of a package of any format, or only those about one tag of an image.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_cluster::{FIRST_VERSION_POSITION, ReadError};
use cratekeeper_domain::{Event, Format, ImageEvent, ImageName, PackageId, RecordedEvent, Tag};
use cratekeeper_http::api::actors::{job, token_name};
use cratekeeper_http::api::package::history::{changes_tag, package_events};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::PAGE_ROWS_MAX;
use cratekeeper_http::request::query::number;
use cratekeeper_pages::{EventRow, PackageHead, PackageHistoryPage};
use cratekeeper_services::app::App;

use super::restoration::is_recent;
use crate::visit::Visit;

pub(crate) async fn page(
    visit: &Visit,
    head: PackageHead,
    may_restore: bool,
) -> Result<String, ApiError> {
    let image = head.id.image();
    let before = number(visit.uri.query(), "before")?;
    let tag_text = visit.parameter("tag").filter(|_| image.is_some());
    let tag = tag_text.map(|tag| Tag::parse(&tag)).transpose()?;
    let reading = visit.read(move |app, _| {
        let (recorded, earlier) = events(app, &head.id, tag.as_ref(), before)?;
        let rows = recorded.into_iter().map(|it| row(app, it, head.manages));
        let events = rows.collect::<Result<Vec<_>, _>>()?;
        let restorable = match image.filter(|_| may_restore) {
            Some(image) => removed_tags(app, &image, &events)?,
            None => BTreeMap::new(),
        };
        Ok(PackageHistoryPage {
            head,
            tag,
            events,
            restorable,
            is_first: before.is_none(),
            earlier,
        })
    });
    Ok(reading.await?.render(&visit.frame()))
}

/// Returns the events of one page, and where the next one begins: a position in the stream of a crate, and otherwise a sequence.
fn events(
    app: &App,
    id: &PackageId,
    tag: Option<&Tag>,
    before: Option<u64>,
) -> Result<(Vec<RecordedEvent>, Option<u64>), ReadError> {
    if id.format() != Format::Crate {
        let is_wanted = |event: &Event| match tag {
            Some(tag) => changes_tag(event, tag),
            None => !is_about_blobs(event),
        };
        return package_events(&app.cluster, id, is_wanted, before, PAGE_ROWS_MAX);
    }
    let read = |before| app.cluster.stream_events(&id.stream(), before, PAGE_ROWS_MAX);
    let mut events = read(before)?;
    // The events up to the first version are a single row, so they are on the same page.
    if let earliest @ Some(2..=FIRST_VERSION_POSITION) = events.last().map(|it| it.position) {
        events.extend(read(earliest)?);
    }
    let earliest = events.last().map(|it| it.position);
    Ok((events, earliest.filter(|position| 1 < *position)))
}

/// Everyone may see the job of a pipeline, but only some visitors the name of a token.
fn row(app: &App, recorded: RecordedEvent, sees_tokens: bool) -> Result<EventRow, ApiError> {
    let actor = &recorded.actor;
    let token = sees_tokens.then(|| token_name(app, actor)).transpose()?;
    Ok(EventRow {
        job: job(app, actor.login.as_ref(), actor.session.as_ref())?,
        token: token.flatten(),
        recorded,
    })
}

/// Returns the removals of tags that can be undone, by their sequence.
fn removed_tags(
    app: &App,
    image: &ImageName,
    events: &[EventRow],
) -> Result<BTreeMap<u64, Tag>, ApiError> {
    let (mut removed, mut seen) = (BTreeMap::new(), BTreeSet::new());
    for EventRow { recorded, .. } in events {
        if let Event::Image(ImageEvent::TagRemoved { tag, digest }) = &recorded.event
            && seen.insert(tag)
            && let Some(last) = app.cluster.read().removed_image_tag(image, tag)?
            // A page with earlier events can show a removal that is not the last one.
            && last.digest == *digest
            && (is_recent(app, recorded) || app.cluster.read().has_image_manifest(image, digest)?)
        {
            removed.insert(recorded.sequence, tag.clone());
        }
    }
    Ok(removed)
}

/// Each push adds several layers. What people look for is which tag names them.
pub(crate) fn is_about_blobs(event: &Event) -> bool {
    matches!(event, Event::Image(ImageEvent::BlobAdded { .. } | ImageEvent::BlobsRemoved { .. }))
}
