//! `GET /api/v1/package/history?id=`: the events of a package, for everyone who may read it. For an image, they are in two streams: one about its
//! owners, and one about its content.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{PackageEvent, PackageHistory, ToApi};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Event, Format, ImageEvent, PackageId, RecordedEvent, StreamId, Tag};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::actors::{job, token_name};
use crate::api::package::PackageParameter;
use crate::error::ApiError;
use crate::limits::HISTORY_READ_MAX;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::package_parts;
use crate::request::owners::manages_package;
use crate::request::query::{ListQuery, limit, number, parameter};
use crate::request::read_blocking::read_blocking;

/// Number of events that are read from a stream in one call.
const BATCH: usize = 100;

/// Read the history of a package.
///
/// Returns its events, newest first: who published, tagged, yanked and removed what, and who changed its owners.
#[utoipa::path(
    get, path = "/api/v1/package/history", operation_id = "list_package_events", tag = "packages",
    params(
        PackageParameter,
        ListQuery,
        ("tag" = Option<String>, Query, description = "Only return events in which this tag was set or removed."),
        ("before" = Option<u64>, Query, description = "Only return events before this `sequence`. Default: start with the newest event."),
    ),
    responses(
        (status = 200, description = "The events.", body = PackageHistory),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such package."),
    ),
    security((), ("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    uri: Uri,
) -> Result<Json<PackageHistory>, ApiError> {
    let id = PackageParameter::read(&uri)?;
    let (limit, before) = (limit(uri.query())?, number(uri.query(), "before")?);
    let tag = parameter(uri.query(), "tag").map(|tag| Tag::parse(&tag)).transpose()?;
    if tag.is_some() && id.format() == Format::Crate {
        return Err(ApiError::invalid(format!(
            "crates have no tags; leave out the tag, or write `image:{id}` for an image"
        )));
    }
    let history = read_blocking(&app, move |app| {
        let known = package_parts(app, &visibility_for(app, caller.as_ref()), &id, &[])?;
        let owners = &known.ownership.owners;
        let sees_tokens = caller.is_some_and(|it| manages_package(app, &it, &id, owners));
        let is_wanted = |event: &Event| tag.as_ref().is_none_or(|tag| changes_tag(event, tag));
        let (events, next) = package_events(&app.cluster, &id, is_wanted, before, limit)?;
        let events = events.into_iter().map(|event| to_api(app, event, sees_tokens));
        Ok(PackageHistory { events: events.collect::<Result<_, ApiError>>()?, next })
    });
    Ok(Json(history.await?))
}

/// Everyone may see the job of a pipeline, but only some callers a token or session.
fn to_api(
    app: &App,
    mut recorded: RecordedEvent,
    sees_tokens: bool,
) -> Result<PackageEvent, ApiError> {
    let actor = &mut recorded.actor;
    let job = job(app, actor.login.as_ref(), actor.session.as_ref())?;
    if !sees_tokens {
        actor.token = None;
        actor.session = None;
    }
    Ok(PackageEvent {
        token_name: token_name(app, actor)?,
        event: recorded.to_api(),
        job: job.as_ref().map(ToApi::to_api),
    })
}

/// Returns the wanted events of a package, newest first, and the sequence before which the next page begins. A page can be short, because each one
/// reads a limited number of events.
pub fn package_events(
    cluster: &Cluster,
    id: &PackageId,
    is_wanted: impl Fn(&Event) -> bool,
    before: Option<u64>,
    limit: usize,
) -> Result<(Vec<RecordedEvent>, Option<u64>), ReadError> {
    let begun = id.streams().into_iter().map(|stream| Backwards::begin(cluster, stream, before));
    let mut streams = begun.collect::<Result<Vec<_>, ReadError>>()?;
    let (mut events, mut earliest) = (Vec::new(), None);
    for _ in 0..HISTORY_READ_MAX {
        if events.len() == limit {
            break;
        }
        let Some(recorded) = newest(&mut streams)? else {
            return Ok((events, None));
        };
        earliest = Some(recorded.sequence);
        if is_wanted(&recorded.event) {
            events.push(recorded);
        }
    }
    let unfinished = streams.iter_mut().map(Backwards::has_more);
    let has_more = unfinished.collect::<Result<Vec<bool>, _>>()?.contains(&true);
    Ok((events, earliest.filter(|_| has_more)))
}

pub fn changes_tag(event: &Event, wanted: &Tag) -> bool {
    match event {
        Event::Image(ImageEvent::TagSet { tag, .. } | ImageEvent::TagRemoved { tag, .. }) => {
            tag == wanted
        }
        Event::Image(
            ImageEvent::ManifestRetired { tags, .. } | ImageEvent::ManifestRestored { tags, .. },
        ) => tags.contains(wanted),
        _ => false,
    }
}

/// Takes the newest event that is left in any of these streams.
fn newest(streams: &mut [Backwards<'_>]) -> Result<Option<RecordedEvent>, ReadError> {
    for stream in &mut *streams {
        stream.has_more()?;
    }
    let next = |stream: &&mut Backwards<'_>| stream.read.front().map(|event| event.sequence);
    let stream = streams.iter_mut().max_by_key(next);
    Ok(stream.and_then(|stream| stream.read.pop_front()))
}

/// Reads a stream from its end to its beginning.
struct Backwards<'a> {
    cluster: &'a Cluster,
    stream: StreamId,
    /// The position before which the next batch begins.
    before: u64,
    /// Newest first.
    read: VecDeque<RecordedEvent>,
}

impl Backwards<'_> {
    /// Begins with the newest event before this sequence, or with the newest one of all.
    fn begin(
        cluster: &Cluster,
        stream: StreamId,
        sequence: Option<u64>,
    ) -> Result<Backwards<'_>, ReadError> {
        let event_before = |position: Option<u64>| {
            let events = cluster.stream_events(&stream, position, 1)?;
            Ok::<_, ReadError>(events.into_iter().next())
        };
        let end = event_before(None)?.map_or(1, |newest| newest.position + 1);
        // All events from `before` on are too new, and all before `first` are old enough.
        let (mut first, mut before) = (1, end);
        while let Some(sequence) = sequence
            && first < before
        {
            let middle = first.midpoint(before);
            let event = event_before(Some(middle + 1))?;
            if event.is_some_and(|event| event.sequence < sequence) {
                first = middle + 1;
            } else {
                before = middle;
            }
        }
        Ok(Backwards { cluster, stream, before, read: VecDeque::new() })
    }

    fn has_more(&mut self) -> Result<bool, ReadError> {
        if self.read.is_empty() && self.before > 1 {
            let events = self.cluster.stream_events(&self.stream, Some(self.before), BATCH)?;
            self.before = events.last().map_or(1, |event| event.position);
            self.read = events.into();
        }
        Ok(!self.read.is_empty())
    }
}
