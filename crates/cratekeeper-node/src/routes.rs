//! Combines the routes of the API, of package clients and of pages, and adds what all requests need. No route redirects to
//! another spelling of its path: the listener has already removed a trailing slash.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Extension, Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use cratekeeper_backup::BackupStatusCache;
use cratekeeper_http::api::backup::BackupSlots;
use cratekeeper_http::api::cluster;
use cratekeeper_http::api::events::StreamSlots;
use cratekeeper_http::error::{ApiError, panicked};
use cratekeeper_http::request::contact::confirmed_first;
use cratekeeper_http::request::lacking_members;
use cratekeeper_http::request::old_address;
use cratekeeper_http::request::rate_limit::{RateLimit, limited};
use cratekeeper_http::response::deadline::answered_in_time;
use cratekeeper_http::response::envelope::envelope;
use cratekeeper_http::response::text::compress_texts;
use cratekeeper_http::routes::{self as api, busy_routes};
use cratekeeper_http::uploads::{UploadSpace, Uploads};
use cratekeeper_http::{files, images};
use cratekeeper_services::app::App;
use cratekeeper_store::spool;
use cratekeeper_web::{self as web, PageState, docs};
use tokio_util::sync::CancellationToken;
use tower_http::catch_panic::CatchPanicLayer;
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::openapi;

/// Returns the router of the public port. Open streams end when `stop` is cancelled. Call it only once, at the start, because it deletes the
/// uploads of an earlier process.
pub(crate) fn router(
    pages: Arc<PageState>,
    backups: Arc<BackupStatusCache>,
    stop: CancellationToken,
) -> Router {
    let app = Arc::clone(&pages.app);
    if let Err(error) = spool::prepare(&app.settings.spool_dir) {
        // Reads work without the directory, and each publish will report the error.
        tracing::error!(%error, directory = %app.settings.spool_dir.display(), "no uploads can be taken");
    }
    app.store.keep_reserve(app.settings.disk_reserve_bytes);
    let uploads = Uploads::new(app.settings.publish_in_flight_max);
    let space = UploadSpace::default();
    let time_limit = from_fn_with_state(app.settings.request_timeout, bounded);

    let quick = quick_routes().layer((time_limit.clone(), Extension(backups)));
    let slow = slow_routes().layer((
        Extension(uploads.clone()),
        Extension(space.clone()),
        Extension(StreamSlots::new(stop)),
        Extension(BackupSlots::default()),
    ));
    let (api, _described) =
        quick.merge(slow).layer(from_fn(compress_texts)).merge(busy_routes()).split_for_parts();
    let site: Router<Arc<App>> = web::routes()
        .layer(time_limit.clone())
        .layer(from_fn(compress_texts))
        .merge(docs::routes().layer(time_limit))
        .with_state(Arc::clone(&pages));
    let wrapping = from_fn_with_state(Arc::clone(&pages), wrapped);

    let mut routes =
        api.merge(site).fallback(move |request: Request| web::no_route(pages, request));
    if let Some(settings) = app.settings.images {
        routes = routes.merge(images::routes(settings, space.clone()));
    }
    routes = routes.merge(files::routes(&app, uploads, space));
    if let Some(limit) = app.settings.rate_limit {
        let state = (Arc::clone(&app), Arc::new(RateLimit::new(limit)));
        routes = routes.layer(from_fn_with_state(state, limited));
    }
    routes.layer((wrapping, CatchPanicLayer::custom(panicked))).with_state(app)
}

/// Does what all requests need in one layer, because each layer clones those below it for every request.
async fn wrapped(State(pages): State<Arc<PageState>>, request: Request, next: Next) -> Response {
    let app = &pages.app;
    let _running = (!cluster::is_removal(&request)).then(|| app.running_requests.begin());
    let only_reads = request.method().is_safe();
    let answer = async |request| match old_address::refusal(app, &request) {
        Some(refusal) => refusal.into_response(),
        None if only_reads => next.run(request).await,
        None => lacking_members::report(app, request, next).await,
    };
    let answer = async |request| confirmed_first(app, request, answer).await;
    let answer = async |request| answered_in_time(app, request, answer).await;
    let answer = async |request| docs::separated(app, request, answer).await;
    let answer = async |request| docs::isolated(app, request, answer).await;
    let answer = async |request| web::explain_errors(&pages, request, answer).await;
    envelope(app, request, answer).await
}

/// Returns the descriptions of all routes.
pub(crate) fn described() -> OpenApi {
    all_routes().into_openapi().merge_from(web::described_routes().into_openapi())
}

fn all_routes() -> OpenApiRouter<Arc<App>> {
    quick_routes().merge(slow_routes()).merge(busy_routes())
}

fn quick_routes() -> OpenApiRouter<Arc<App>> {
    api::quick_routes().routes(routes!(openapi::openapi))
}

fn slow_routes() -> OpenApiRouter<Arc<App>> {
    api::slow_routes().merge(docs::upload_routes())
}

async fn bounded(State(limit): State<Duration>, request: Request, next: Next) -> Response {
    // Forms change something. Their commands have a deadline of their own, and visitors must see the result.
    if !request.method().is_safe() {
        return next.run(request).await;
    }
    match tokio::time::timeout(limit, next.run(request)).await {
        Ok(response) => response,
        Err(_) => ApiError::unavailable("this node did not answer in time; try again in a moment")
            .into_response(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_route_is_described() {
        let (api, _) = all_routes().split_for_parts();
        let (pages, _) = web::described_routes().split_for_parts();
        let described = described();

        // axum cannot list its routes, but its debug output contains them: `RouteId(1): "/me"`.
        let shown = format!("{api:?} {pages:?}");
        let routes: BTreeSet<&str> = shown
            .split('"')
            .skip(1)
            .step_by(2)
            .filter(|text| text.starts_with('/') && !text.contains("__private__axum_fallback"))
            .collect();
        let paths: BTreeSet<&str> = described.paths.paths.keys().map(String::as_str).collect();
        assert!(routes.contains("/index/{*path}"), "{routes:?}");
        assert_eq!(routes, paths);
    }
}
