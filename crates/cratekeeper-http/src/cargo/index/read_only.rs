//! The `api` of mirrors and of indexes of an earlier time. `cargo login` needs one, and with the registry's own, cargo would publish there.

use axum::response::{IntoResponse, Redirect, Response};
use cratekeeper_api::MirrorConfig;
use cratekeeper_services::app::App;

use super::{auth_required, config_response};
use crate::error::ApiError;

/// Below the path of a mirror, `me` and `api` would be names of crates.
const ROOT: &str = "/read-only";

/// Returns `config.json`. `url` is that at which the client reaches this registry, and `downloads` a path below it.
pub(crate) fn read_only_config(app: &App, url: &str, downloads: &str) -> Response {
    let (dl, api) = (format!("{url}{downloads}"), format!("{url}{ROOT}"));
    config_response(app, MirrorConfig { dl, api, auth_required: auth_required(app) })
}

/// Answers everyone alike, so it needs no token.
pub fn answer_read_only_api(app: &App, path: &str) -> Option<Response> {
    match path.strip_prefix(ROOT)? {
        // `cargo login` names this page.
        "/me" => Some(Redirect::to(&format!("{}/me", app.settings.public_url)).into_response()),
        call if call.starts_with("/api/v1/") => {
            let advice = "this index is a mirror or an earlier state, and only serves downloads. To publish, search, yank or manage owners, \
                name the original with `--registry`: your private registry, or `crates-io`";
            Some(ApiError::invalid(advice).into_response())
        }
        _ => None,
    }
}
