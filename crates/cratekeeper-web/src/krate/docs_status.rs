//! `/crates/{name}/{version}/docs`. Build logs are not below `/docs/`, where the scripts of other authors could read them.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_http::cargo::documentation::first_page;
use cratekeeper_http::error::found;
use cratekeeper_pages::DocsStatusPage;

use super::{CratePath, OpenCrate};
use crate::docs::find_obstacle;
use crate::visit::Visit;

pub(super) async fn show(visit: Visit, Path(path): Path<CratePath>) -> Response {
    let response = async {
        let OpenCrate { krate, version, head, .. } =
            OpenCrate::load(&visit, &path.name, path.version.as_deref()).await?;
        if let Some(page) = first_page(&visit.app, &krate.name, &version) {
            return found(&page);
        }

        let obstacle = find_obstacle(&visit.pages, &krate.name, &version).await;
        Ok(visit.answer(Ok(DocsStatusPage { head, obstacle }.render(&visit.frame()))))
    };
    visit.respond(response.await)
}
