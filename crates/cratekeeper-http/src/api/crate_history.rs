//! `GET /api/v1/crates/{name}/history`: the events of one crate, for everyone who may read it.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{CrateEvent, CrateHistory, ToApi};
use cratekeeper_domain::{CrateName, RecordedEvent, StreamId};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::actors::token_name;
use crate::error::ApiError;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates::summary;
use crate::request::owners::manages;
use crate::request::query::{ListQuery, limit, number};
use crate::request::read_blocking::read_blocking;
use crate::schema::CratePath;

/// Read the history of a crate.
///
/// Returns its events, newest first.
#[utoipa::path(
    get, path = "/api/v1/crates/{name}/history", operation_id = "list_crate_events", tag = "history",
    params(
        CratePath,
        ListQuery,
        ("before" = Option<u64>, Query, description = "Only return events before this `position`. Default: start with the newest event."),
    ),
    responses(
        (status = 200, description = "The events.", body = CrateHistory),
        (status = 400, description = "`limit` or `before` is not a number."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such crate."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(CratePath { name }): Path<CratePath>,
    uri: Uri,
) -> Result<Json<CrateHistory>, ApiError> {
    let (limit, before) = (limit(uri.query())?, number(uri.query(), "before")?);
    let reading = read_blocking(&app, move |app| {
        let krate = summary(app, &visibility_for(app, caller.as_ref()), &name)?;
        let sees_tokens = caller.is_some_and(|caller| manages(app, &caller, &krate));
        crate_events(app, &krate.name, sees_tokens, before, limit)
    });
    let history = reading.await?;
    let next = history.last().map(|(earliest, _)| earliest.position);
    let events = history
        .into_iter()
        .map(|(recorded, token_name)| CrateEvent { event: recorded.to_api(), token_name });
    Ok(Json(CrateHistory { events: events.collect(), next: next.filter(|position| *position > 1) }))
}

/// Returns events of a crate, newest first, each with the name of its token. Without `sees_tokens`, its ID, name and session are left out.
fn crate_events(
    app: &App,
    krate: &CrateName,
    sees_tokens: bool,
    before: Option<u64>,
    limit: usize,
) -> Result<Vec<(RecordedEvent, Option<String>)>, ApiError> {
    let stream = StreamId::Crate(krate.canonical());
    let mut events = Vec::new();
    for mut recorded in app.cluster.stream_events(&stream, before, limit)? {
        if !sees_tokens {
            recorded.actor.token = None;
            recorded.actor.session = None;
        }
        let name = token_name(app, &recorded.actor)?;
        events.push((recorded, name));
    }
    Ok(events)
}
