//! Documentation of crates: stores the output of `cargo doc`, and shows it below `/docs/`.

mod archives;
mod bar;
mod dependencies;
mod failures;
mod isolation;
mod obstacle;
mod own_host;
mod reader;
mod removal;
mod sent_file;
mod upload;
mod view;

use std::sync::Arc;

pub(crate) use archives::Archives;
use axum::Router;
use axum::routing::get;
use cratekeeper_services::app::App;
pub use isolation::isolated;
pub(crate) use obstacle::find_obstacle;
pub use own_host::separated;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::PageState;

pub fn upload_routes() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::default()
        .routes(routes!(upload::store, upload::remove))
        .routes(routes!(failures::report))
}

/// Returns the routes for browsers.
pub fn routes() -> Router<Arc<PageState>> {
    Router::new()
        .route("/docs/{name}", get(view::newest))
        .route("/docs/{name}/{version}", get(view::version))
        .route("/docs/{name}/{version}/{*path}", get(view::file))
}
