//! The addresses of the tabs of a crate that need nothing but its head.

use axum::extract::Path;
use axum::response::Response;

use super::OpenCrate;
use crate::package;
use crate::visit::Visit;

pub(super) async fn history(visit: Visit, Path(name): Path<String>) -> Response {
    let page = async {
        let head = OpenCrate::load(&visit, &name, None).await?.head;
        package::history::page(&visit, head, false).await
    };
    visit.answer(page.await)
}

pub(super) async fn dependents(visit: Visit, Path(name): Path<String>) -> Response {
    let page = async {
        let head = OpenCrate::load(&visit, &name, None).await?.head;
        package::dependents::page(&visit, head).await
    };
    visit.answer(page.await)
}

pub(super) async fn dependents_file(visit: Visit, Path(name): Path<String>) -> Response {
    let file = async {
        let id = OpenCrate::load(&visit, &name, None).await?.head.id;
        package::dependents::file(&visit, &id).await
    };
    visit.respond(file.await)
}
