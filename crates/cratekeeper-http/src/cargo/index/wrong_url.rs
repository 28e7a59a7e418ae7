//! Explains the two usual mistakes in an index URL: a missing `sparse+`, and a missing `/index/`.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use cratekeeper_services::app::App;
use http::header::CONTENT_TYPE;

use crate::error::ApiError;

/// Return an error to Git clients.
///
/// If the index URL does not start with `sparse+`, cargo expects a Git repository. This response explains the mistake in Git's protocol.
#[utoipa::path(
    get, path = "/index/info/refs", operation_id = "get_git_refs", tag = "index",
    responses(
        (status = 200, description = "An `ERR` packet. Git and cargo print its text.", body = String, content_type = "application/x-git-upload-pack-advertisement"),
    ),
    security(()),
)]
pub(crate) async fn git_refs(State(app): State<Arc<App>>) -> impl IntoResponse {
    refuse_git(&format!("{}/index/", app.settings.public_url))
}

/// Answers cargo if the configured index URL is that of the registry, without `/index/`. The status is 400 because cargo shows no text of a 404.
pub fn without_index_path(app: &App, path: &str) -> Option<Response> {
    let url = format!("{}/index/", app.settings.public_url);
    match path {
        "/config.json" => {
            let advice = format!(
                "this is the address of the registry, not of its index. In cargo's configuration, write `sparse+{url}`"
            );
            Some(ApiError::invalid(advice).into_response())
        }
        "/info/refs" => Some(refuse_git(&url).into_response()),
        _ => None,
    }
}

/// Returns an error for Git clients, because the index at `url` is not a repository.
pub(crate) fn refuse_git(url: &str) -> impl IntoResponse + use<> {
    let message = format!(
        "ERR this is a sparse index and not a Git repository. In cargo's configuration, write `sparse+{url}`"
    );
    let body = [git_packet("# service=git-upload-pack\n"), "0000".to_owned(), git_packet(&message)];
    ([(CONTENT_TYPE, "application/x-git-upload-pack-advertisement")], body.concat())
}

/// Formats a packet of Git's protocol: the text after its length in four hexadecimal digits. The length includes these digits.
fn git_packet(text: &str) -> String {
    format!("{:04x}{text}", text.len() + 4)
}
