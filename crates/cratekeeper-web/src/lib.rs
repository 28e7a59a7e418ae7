//! Pages for people. Each handler collects data, has `cratekeeper-pages` render it, and answers with [`visit::Visit::answer`].

#![forbid(unsafe_code)]

mod admin;
mod administrators;
mod archive_fetch;
mod assets;
mod audit;
mod badge;
mod code;
mod contents_cache;
mod diff;
pub mod docs;
mod downloads;
mod feed;
mod form;
mod home;
mod invitation;
mod issuers;
mod krate;
mod latest;
mod list_parts;
mod me;
mod mirrors;
mod package;
mod page_state;
mod problems;
mod public_package;
mod recall;
mod search;
mod sessions;
mod settings;
mod setup;
mod sign_in;
mod storage;
mod team_list;
mod teams;
mod tokens;
mod users;
mod visit;

use std::sync::Arc;

use axum::Router;
use axum::extract::{FromRequestParts, Request};
use axum::middleware::from_fn;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use cratekeeper_domain::Format;
use cratekeeper_http::cargo::index;
use cratekeeper_http::error::{self, ApiError};
use cratekeeper_http::files::{
    without_files_path, without_gems_path, without_go_path, without_maven_path, without_npm_path,
    without_python_path,
};
use cratekeeper_http::response::protocol::{Protocol, format_of};
use http::header::{ACCEPT, ALLOW, COOKIE};
use http::{HeaderMap, StatusCode};
pub use page_state::PageState;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use visit::Visit;

/// Routes of the pages that the document of the API describes.
pub fn described_routes() -> OpenApiRouter<Arc<PageState>> {
    OpenApiRouter::default()
        .routes(routes!(home::home))
        .routes(routes!(me::me))
        .routes(routes!(feed::feed))
}

/// Routes of all pages, except for documentation.
pub fn routes() -> Router<Arc<PageState>> {
    Router::new()
        .route("/assets/{file}", get(assets::asset))
        .route("/login", get(sign_in::login))
        .route("/login/token", get(sign_in::token_form).post(sign_in::login_with_token))
        .route("/login/done", get(sign_in::complete))
        .route("/login/as", get(sign_in::choice).post(sign_in::choose))
        .route("/login/ended", post(sign_in::end_sessions))
        .route("/login/docs", get(sign_in::read_docs))
        .route("/logout", get(me::back_to_account).post(sign_in::logout))
        .route("/me/tokens", get(me::back_to_account).post(tokens::create))
        .route("/me/tokens/revoke", get(me::back_to_account).post(tokens::revoke))
        .route("/me/sessions", get(me::back_to_account).post(sessions::end))
        .route("/me/problems", get(problems::show))
        .route("/invitation", get(invitation::show).post(invitation::accept))
        .route("/setup", get(setup::show).post(tokens::create_for_computer))
        .route("/recall", get(recall::show).post(recall::withdrawal::change))
        .route("/vulnerabilities", get(problems::show))
        .route("/search", get(search::search))
        .route("/storage", get(storage::show))
        .route("/users/{login}", get(users::user))
        .route("/teams", get(team_list::list).post(admin::teams::create))
        .route("/teams/{name}", get(teams::show).post(teams::change))
        .route("/upstream/{upstream}/{name}", get(public_package::show))
        .route("/upstream/{upstream}/@{scope}/{name}", get(public_package::show))
        .route("/upstream/{upstream}/{name}/{*rest}", get(public_package::show))
        .route("/upstream/{upstream}/{name}/diff", get(diff::choose))
        .route("/upstream/{upstream}/{name}/diff/{*versions}", get(public_package::diff::show))
        .route("/packages/{*id}", get(package::show).post(package::change))
        .merge(admin_routes())
        .merge(krate::routes())
        .merge(mirrors::routes())
        .merge(described_routes())
        .route_layer(from_fn(latest::limit_waits))
}

fn admin_routes() -> Router<Arc<PageState>> {
    Router::new()
        .route("/admin/cluster", get(admin::cluster::cluster))
        .route("/admin/problems", get(problems::show))
        .route("/admin/history", get(admin::history::history))
        .route("/admin/history.jsonl", get(admin::history::download))
        .route("/admin/accounts", get(admin::accounts::list).post(admin::accounts::invite))
        .route("/admin/accounts/{login}", get(admin::account::show).post(admin::account::change))
        .route("/admin/teams", get(admin::teams::list).post(admin::teams::create))
        .route("/admin/trusts", get(admin::trusts::list).post(admin::trusts::change))
        .route("/admin/limits", get(admin::limits::list).post(admin::limits::change))
        .route("/admin/webhooks", get(admin::webhooks::list).post(admin::webhooks::change))
}

/// Answers requests that match no route, with a page if a browser asks.
pub async fn no_route(pages: Arc<PageState>, request: Request) -> Response {
    let app = &pages.app;
    let path = request.uri().path();
    let is_off = |format: &Format| !app.settings.packages.formats.contains(format);
    let missing = if let Some(format) = format_of(&request).filter(is_off) {
        not_served(format)
    } else {
        let advice = index::without_index_path(app, path);
        let advice = advice.or_else(|| index::answer_read_only_api(app, path));
        let advice = advice.or_else(|| without_maven_path(app, path));
        let advice = advice.or_else(|| without_python_path(app, &request));
        if let Some(advice) = advice.or_else(|| without_go_path(app, path)) {
            return advice;
        }
        let url_here = app.settings.url_for(request.uri(), request.headers());
        let advice = without_npm_path(&request, url_here);
        let advice = advice
            .or_else(|| without_gems_path(path, url_here))
            .or_else(|| without_files_path(&request, url_here));
        advice.unwrap_or_else(|| {
            ApiError::missing(
                "there is nothing at this address; the index is under `/index/` and the API under `/api/v1/`",
            )
        })
    };
    let (mut parts, _body) = request.into_parts();
    if !parts.method.is_safe() || !prefers_html(&parts.headers) {
        return missing.into_response();
    }
    match Visit::from_request_parts(&mut parts, &pages).await {
        Ok(visit) => visit.answer(Err(missing)),
        Err(sign_in) => sign_in,
    }
}

/// The answer to a client of packages that the registry could store, if an administrator turned this on.
fn not_served(format: Format) -> ApiError {
    let noun = match format {
        Format::Image => "container image",
        _ => format.noun(),
    };
    ApiError::missing(format!(
        "This registry does not serve {noun}s. An administrator can add `{}` to `packages.formats`.",
        format.as_str()
    ))
}

/// Shows the errors of the router, its limits and its extractors to browsers as pages. Handlers of pages do that themselves.
pub async fn explain_errors(
    pages: &Arc<PageState>,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let is_api = request.uri().path().starts_with("/api/");
    let is_api = is_api || Protocol::of(&pages.app, &request) != Protocol::Cargo;
    if is_api || !prefers_html(request.headers()) {
        return answer(request).await;
    }
    let (parts, body) = request.into_parts();
    let mut visitor = parts.clone();
    let mut response = answer(Request::from_parts(parts, body)).await;
    let Some(error) = error::unexplained(&mut response) else {
        return response;
    };
    if response.status() == StatusCode::TOO_MANY_REQUESTS {
        // Finding out who has sent too many requests would be the work that the limit prevents.
        visitor.headers.remove(COOKIE);
    }
    let mut page = Visit::new(&visitor, pages).await.answer(Err(error));
    if let Some(allowed) = response.headers_mut().remove(ALLOW) {
        page.headers_mut().insert(ALLOW, allowed);
    }
    page
}

/// Returns whether the client is a browser. uv and pip accept pages, too, but as the last choice, and uv prints them as they are.
fn prefers_html(headers: &HeaderMap) -> bool {
    let accept = headers.get(ACCEPT).and_then(|value| value.to_str().ok());
    let mut types = accept.unwrap_or_default().split(',');
    types.any(|media_type| media_type.trim() == "text/html")
}
