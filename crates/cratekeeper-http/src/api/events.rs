//! `GET /api/v1/events`: the history in order, as a page of JSON or as a stream that stays open. Clients can resume it.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::{EventList, ToApi};
use cratekeeper_cluster::{Admission, RequestKind};
use cratekeeper_domain::Scope;
use cratekeeper_services::app::App;
use cratekeeper_wire::EventKind;
use futures::{Stream, StreamExt, stream};
use http::header::CACHE_CONTROL;
use http::{HeaderMap, HeaderName, Uri};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::error::ApiError;
use crate::limits::{EVENT_STREAM_BATCH, EVENT_STREAM_RECHECK, EVENT_STREAMS_MAX};
use crate::request::accept::accepts;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::request::query::{ListQuery, limit, number};

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

/// Limits the number of open streams.
#[derive(Clone)]
pub struct StreamSlots {
    slots: Arc<Semaphore>,
    stop: CancellationToken,
}

impl StreamSlots {
    /// The streams end when `stop` is cancelled. They have no time limit, so they would delay the stop. Clients resume them on another node.
    pub fn new(stop: CancellationToken) -> StreamSlots {
        StreamSlots { slots: Arc::new(Semaphore::new(EVENT_STREAMS_MAX)), stop }
    }
}

/// Read the event log.
///
/// Returns events in order and without gaps. With `accept: text/event-stream`, the response stays open and new events follow as they
/// happen. Each has its sequence number as `id`, its type as `event` and its JSON as `data`. Comments keep the connection alive. The
/// stream ends when the node stops or the token is no longer valid. Resume it with `last-event-id`. A node supports 64 streams at the
/// same time. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/events", operation_id = "list_events", tag = "history",
    params(
        ListQuery,
        ("after" = Option<u64>, Query, description = "Start after this sequence number. Default: 0, the beginning."),
        ("last-event-id" = Option<u64>, Header, description = "Streams only: start after this sequence number. Takes precedence over `after`."),
    ),
    responses(
        (status = 200, description = "The events, in order.", content((EventList = "application/json"), (String = "text/event-stream"))),
        (status = 400, description = "`limit` or `after` is not a number."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub async fn events(
    State(app): State<Arc<App>>,
    Extension(StreamSlots { slots, stop }): Extension<StreamSlots>,
    Admin(caller): Admin,
    headers: HeaderMap,
    uri: Uri,
) -> Result<Response, ApiError> {
    let after = number(uri.query(), "after")?.unwrap_or(0);
    if !stays_open(&headers) {
        return page(&app, after, limit(uri.query())?).map(IntoResponse::into_response);
    }
    let slot = slots.try_acquire_owned().map_err(|_| {
        ApiError::unavailable(format!(
            "this node already has {EVENT_STREAMS_MAX} event streams open; close one, or request pages instead"
        ))
    })?;
    let after = resumed_at(&headers).unwrap_or(after);
    let followed = follow(app, caller, after, slot).take_until(stop.cancelled_owned());
    let events = Sse::new(followed).keep_alive(KeepAlive::default());
    let mut response = events.into_response();
    // axum lets caches keep the events and ask before they show them.
    response.headers_mut().remove(CACHE_CONTROL);
    // nginx would hold events back until its buffer is full.
    response.headers_mut().insert("x-accel-buffering", http::HeaderValue::from_static("no"));
    Ok(response)
}

fn page(app: &App, after: u64, limit: usize) -> Result<Json<EventList>, ApiError> {
    let events = app.cluster.events(after, limit)?;
    let next = events.last().map_or(after, |last| last.sequence);
    let events = events.iter().map(ToApi::to_api).collect();
    Ok(Json(EventList { events, next }))
}

fn stays_open(headers: &HeaderMap) -> bool {
    accepts(headers, "text/event-stream")
}

/// Returns the position at which a client resumes its stream. It takes precedence over `after`, because the URL is still that of
/// the first request.
fn resumed_at(headers: &HeaderMap) -> Option<u64> {
    headers.get(LAST_EVENT_ID)?.to_str().ok()?.parse().ok()
}

struct Following {
    app: Arc<App>,
    caller: Caller,
    after: u64,
    newest: watch::Receiver<u64>,
    ready: std::vec::IntoIter<sse::Event>,
    _slot: OwnedSemaphorePermit,
}

/// Streams events until the caller's token is no longer valid or this node cannot read. The client can resume on another node.
fn follow(
    app: Arc<App>,
    caller: Caller,
    after: u64,
    slot: OwnedSemaphorePermit,
) -> impl Stream<Item = Result<sse::Event, Infallible>> {
    let following = Following {
        newest: app.cluster.sequence(),
        app,
        caller,
        after,
        ready: Vec::new().into_iter(),
        _slot: slot,
    };
    stream::unfold(following, |mut following| async move {
        let event = following.next().await?;
        Some((Ok(event), following))
    })
}

impl Following {
    async fn next(&mut self) -> Option<sse::Event> {
        loop {
            if let Some(event) = self.ready.next() {
                return Some(event);
            }
            self.still_allowed().await?;
            let newest = *self.newest.borrow_and_update();
            if newest > self.after {
                self.read_more()?;
            } else if let Ok(Err(_)) = timeout(EVENT_STREAM_RECHECK, self.newest.changed()).await {
                return None;
            }
        }
    }

    fn read_more(&mut self) -> Option<()> {
        let events = self
            .app
            .cluster
            .events(self.after, EVENT_STREAM_BATCH)
            .inspect_err(|error| tracing::error!(%error, "an event stream broke off"))
            .ok()?;
        self.after = events.last().map_or(self.after, |last| last.sequence);
        let ready: Vec<sse::Event> = events
            .iter()
            .map(|recorded| {
                sse::Event::default()
                    .id(recorded.sequence.to_string())
                    .event(EventKind::of(&recorded.event).name())
                    .json_data(recorded.to_api())
            })
            .collect::<Result<_, _>>()
            .inspect_err(|error| tracing::error!(%error, "an event stream broke off"))
            .ok()?;
        self.ready = ready.into_iter();
        Some(())
    }

    /// Checks the account as it is now, not as it was when the stream was opened.
    async fn still_allowed(&mut self) -> Option<()> {
        let account = self.app.cluster.read().account(&self.caller.account.login).ok()??;
        if self.app.cluster.admit(RequestKind::Administration) != Admission::Serve {
            return None;
        }
        self.caller.refresh(account);
        self.caller.require(Scope::Admin, None).ok()
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn an_event_stream_resumes_after_the_last_event_id() {
        let mut headers = HeaderMap::new();
        assert!(!stays_open(&headers));
        headers.insert(http::header::ACCEPT, HeaderValue::from_static("text/event-stream, */*"));
        headers.insert(LAST_EVENT_ID, HeaderValue::from_static("41"));
        assert!(stays_open(&headers));
        assert_eq!(resumed_at(&headers), Some(41));
    }
}
