//! `/packages/{id}?tab=history`: the events of an image, or only those about one tag.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_domain::{Event, ImageEvent, ImageName, PackageId, Recorded, Tag};
use cratekeeper_pages::{EventRow, Neighbors, PackageHistoryPage};
use http::Uri;

use super::OpenPackage;
use super::restoration::is_recent;
use crate::app::App;
use crate::http::api::actors::{job, token_name};
use crate::http::api::package::history::{changes_tag, package_events};
use crate::http::error::ApiError;
use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::query::{number, parameter};

pub(super) async fn page(visit: &Visit, open: OpenPackage, uri: &Uri) -> Result<String, ApiError> {
    let before = number(uri.query(), "before")?;
    let tag_text = parameter(uri.query(), "tag");
    let tag = tag_text.map(|tag| Tag::parse(&tag)).transpose()?;
    let may_restore = open.may_restore(visit);
    let head = open.head;
    let (app, id, sees_tokens) = (Arc::clone(&visit.app), head.id.clone(), head.manages);
    let wanted = tag.clone();
    let reading = look_through(move || {
        let (events, earlier) = rows(&app, &id, wanted.as_ref(), sees_tokens, before)?;
        let restorable = match id.image().filter(|_| may_restore) {
            Some(image) => removed_tags(&app, &image, &events)?,
            None => BTreeMap::new(),
        };
        Ok((events, restorable, earlier))
    });
    let (events, restorable, earlier) = reading.await?;
    let address = match &tag {
        Some(tag) => format!("?tab=history&tag={tag}"),
        None => "?tab=history".to_owned(),
    };
    let page = PackageHistoryPage {
        head,
        tag,
        events,
        restorable,
        neighbors: Neighbors {
            after: earlier.map(|before| format!("{address}&before={before}")),
            before: before.map(|_| address),
            position: None,
        },
    };
    Ok(page.render(&visit.frame()))
}

/// Everyone may see the job of a pipeline, but only some visitors the name of a token.
fn rows(
    app: &App,
    id: &PackageId,
    tag: Option<&Tag>,
    sees_tokens: bool,
    before: Option<u64>,
) -> Result<(Vec<EventRow>, Option<u64>), ApiError> {
    let is_wanted = |event: &Event| match tag {
        Some(tag) => changes_tag(event, tag),
        None => !is_about_blobs(event),
    };
    let (events, earlier) = package_events(&app.cluster, id, is_wanted, before, PAGE_ROWS_MAX)?;
    let row = |recorded: Recorded| -> Result<EventRow, ApiError> {
        let actor = &recorded.actor;
        let token = if sees_tokens {
            token_name(app, actor)?
        } else {
            None
        };
        Ok(EventRow {
            job: job(app, actor.login.as_ref(), actor.session.as_ref())?,
            token,
            recorded,
        })
    };
    let rows = events.into_iter().map(row);
    Ok((rows.collect::<Result<_, _>>()?, earlier))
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
            && let Some(last) = app.cluster.removed_image_tag(image, tag)?
            // A page with earlier events can show a removal that is not the last one.
            && last.digest == *digest
            && (is_recent(app, recorded) || app.cluster.has_image_manifest(image, digest)?)
        {
            removed.insert(recorded.sequence, tag.clone());
        }
    }
    Ok(removed)
}

/// Each push adds several layers. What people look for is which tag names them.
pub(in crate::http::pages) fn is_about_blobs(event: &Event) -> bool {
    matches!(
        event,
        Event::Image(ImageEvent::BlobAdded { .. } | ImageEvent::BlobsRemoved { .. })
    )
}
