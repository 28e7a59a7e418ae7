//! `/admin/history` and `/admin/history.jsonl`: the complete history, as a page and as a file.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{AccountEvent, Event, RecordedEvent, StreamId, Token};
use cratekeeper_http::api::actors::{job, token_name};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::query::number;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_pages::{HistoryPage, ListedEvent, Neighbors};
use cratekeeper_services::app::App;
use futures::{Stream, stream};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};

use super::administrator;
use super::event_search::{BATCH, EventSearch};
use crate::list_parts::page_that_fits;
use crate::visit::Visit;

/// `GET /admin/history`.
pub(crate) async fn history(visit: Visit) -> Response {
    visit.answer(page(&visit).await)
}

/// `GET /admin/history.jsonl`.
pub(crate) async fn download(visit: Visit) -> Response {
    visit.respond(file(&visit))
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    administrator(visit)?;
    let search = EventSearch::parse(visit.uri.query(), visit.now_ms())?;
    let before = number(visit.uri.query(), "before")?;
    let searching = search.clone();
    let found = visit.read(move |app, _| {
        let found = searching.newest_first(&app.cluster, before)?;
        let events = found.events.into_iter();
        let events = events.map(|recorded| load_event(app, recorded));
        let events = events.collect::<Result<Vec<_>, _>>()?;
        Ok((events, found.older, found.searched_back_to_ms))
    });
    let (events, older, searched_back_to_ms) = found.await?;
    let address = |before| search.address("/admin/history", before);
    Ok(page_that_fits(events.len(), |count| {
        // Events with long texts leave the rest to the next page.
        let (shown, rest) = events.split_at(count);
        let cut_at = shown.last().filter(|_| !rest.is_empty());
        let next = cut_at.map(|last| last.recorded.sequence).or(older);
        let page = HistoryPage {
            filter: &search.filter,
            events: shown,
            neighbors: Neighbors {
                before: before.map(|_| address(None)),
                after: next.map(|before| address(Some(before))),
                position: None,
            },
            searched_back_to_ms: searched_back_to_ms.filter(|_| rest.is_empty()),
            download: &search.address("/admin/history.jsonl", None),
        };
        page.render(&visit.frame())
    }))
}

fn load_event(app: &App, recorded: RecordedEvent) -> Result<ListedEvent, ApiError> {
    let krate = match &recorded.stream {
        StreamId::Crate(name) => app.cluster.read().crate_name(name)?,
        StreamId::Account(_)
        | StreamId::Installation
        | StreamId::Upstream(_)
        | StreamId::Policy
        | StreamId::Use(..)
        | StreamId::Access
        | StreamId::Identity(_)
        | StreamId::Session(..)
        | StreamId::Package(_)
        | StreamId::Image(_)
        | StreamId::Storage
        | StreamId::Sbom(_)
        | StreamId::Audit
        | StreamId::Findings
        | StreamId::Public(_) => None,
    };
    Ok(ListedEvent {
        krate,
        token: token_name(app, &recorded.actor)?,
        job: job(app, recorded.actor.login.as_ref(), recorded.actor.session.as_ref())?,
        revoked: revoked_token(app, &recorded)?,
        recorded,
    })
}

fn revoked_token(app: &App, recorded: &RecordedEvent) -> Result<Option<Token>, ReadError> {
    let (StreamId::Account(login), Event::Account(AccountEvent::TokenRevoked { token })) =
        (&recorded.stream, &recorded.event)
    else {
        return Ok(None);
    };
    let account = app.cluster.read().account(login)?;
    Ok(account.and_then(|account| account.tokens.get(token).cloned()))
}

fn file(visit: &Visit) -> Result<Response, ApiError> {
    administrator(visit)?;
    let search = EventSearch::parse(visit.uri.query(), visit.now_ms())?;
    let period = search.period(&visit.app.cluster)?;
    let lines = lines(search, Arc::clone(&visit.app), period);
    let headers = [
        (CONTENT_TYPE, "application/jsonl"),
        (CONTENT_DISPOSITION, "attachment; filename=\"history.jsonl\""),
    ];
    Ok((headers, Body::from_stream(lines)).into_response())
}

/// Streams all matching events of the period, oldest first. If this node cannot read, the transfer fails. So an incomplete file never looks
/// complete.
fn lines(
    search: EventSearch,
    app: Arc<App>,
    (after, until): (u64, u64),
) -> impl Stream<Item = io::Result<Bytes>> {
    stream::try_unfold(after, move |after| {
        let (search, app) = (search.clone(), Arc::clone(&app));
        async move {
            if until <= after {
                return Ok(None);
            }
            let end = until.min(after + BATCH);
            let lines =
                read_blocking(&app, move |app| search.json_lines(&app.cluster, after, end)).await;
            lines.map(|lines| Some((lines, end))).map_err(|error| {
                tracing::error!(?error, after, "a download of the history failed");
                io::Error::other("cannot read the event log")
            })
        }
    })
}
