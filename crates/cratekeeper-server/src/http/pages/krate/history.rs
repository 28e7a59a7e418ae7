//! `/crates/{name}/history`.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::FIRST_VERSION_POSITION;
use cratekeeper_domain::CrateName;
use cratekeeper_pages::{CrateHistoryPage, EventRow, Neighbors};
use http::Uri;

use super::{OpenCrate, job};
use crate::app::App;
use crate::http::api::crate_history::crate_events;
use crate::http::error::ApiError;
use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::query::number;

pub(super) async fn list(visit: Visit, Path(name): Path<String>, uri: Uri) -> Response {
    visit.answer(page(&visit, &name, &uri).await)
}

async fn page(visit: &Visit, name: &str, uri: &Uri) -> Result<String, ApiError> {
    let before = number(uri.query(), "before")?;
    let OpenCrate { krate, head, .. } = OpenCrate::load(visit, name, None).await?;
    let (app, sees_tokens) = (Arc::clone(&visit.app), head.manages);
    let events = look_through(move || rows(&app, &krate.name, sees_tokens, before)).await?;
    let earliest = events.last().map(|earliest| earliest.recorded.position);
    let earlier = earliest.filter(|position| 1 < *position);
    let page = CrateHistoryPage {
        head,
        neighbors: Neighbors {
            before: before.map(|_| uri.path().to_owned()),
            after: earlier.map(|position| format!("{}?before={position}", uri.path())),
            position: None,
        },
        events,
    };
    Ok(page.render(&visit.frame()))
}

/// Everyone may see the job of a pipeline, but only some visitors the name of a token.
fn rows(
    app: &App,
    krate: &CrateName,
    sees_tokens: bool,
    before: Option<u64>,
) -> Result<Vec<EventRow>, ApiError> {
    let mut events = crate_events(app, krate, true, before, PAGE_ROWS_MAX)?;
    // The events up to the first version are a single row, so they are on the same page.
    let earliest = events.last().map(|(earliest, _)| earliest.position);
    if let Some(2..=FIRST_VERSION_POSITION) = earliest {
        events.extend(crate_events(app, krate, true, earliest, PAGE_ROWS_MAX)?);
    }
    let mut rows = Vec::with_capacity(events.len());
    for (recorded, token) in events {
        let actor = &recorded.actor;
        rows.push(EventRow {
            job: job(app, actor.login.as_ref(), actor.session.as_ref())?,
            token: token.filter(|_| sees_tokens),
            recorded,
        });
    }
    Ok(rows)
}
