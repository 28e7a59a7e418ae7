//! Calls of npm about the user: login, logout, and the exchange of identity tokens. The password of a login is a token of this registry.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::{delete, get, post};
use axum::{Json, Router};
use cratekeeper_domain::{Rejection, TokenText};
use cratekeeper_services::app::App;
use http::HeaderMap;
use serde::Deserialize;
use serde_json::{Value, json};

use super::done;
use crate::cargo::trusted_publishing::token_for_job;
use crate::error::ApiError;
use crate::files::request::PackageRequest;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::credential::sent_secret;

/// Begins the names of users in npm's protocol.
const USER: &str = "org.couchdb.user:";

pub(super) fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/npm/-/user/{user}", get(user).put(log_in))
        .route("/npm/-/user/token/{token}", delete(log_out))
        .route("/npm/-/whoami", get(who_am_i))
        .route("/npm/-/ping", get(ping))
        .route("/-/npm/v1/oidc/token/exchange/package/{*name}", post(exchange))
}

#[derive(Deserialize)]
struct LogIn {
    password: String,
}

/// Returns the token that the client has sent as its password. The client may still send an older token in the header, which does not matter.
async fn log_in(
    State(app): State<Arc<App>>,
    Path(user): Path<String>,
    body: IncomingBody,
) -> Result<Json<Value>, ApiError> {
    let sent: LogIn = body.json().await?;
    let Ok(token) = TokenText::parse(sent.password.trim()) else {
        let url = &app.settings.public_url;
        let sentence = format!("the password must be a token: see {url}/me for how to get one");
        return Err(Rejection::unauthenticated(sentence).into());
    };
    Caller::with_token(&app, &token).await?;
    let token = token.as_str();
    Ok(Json(json!({ "ok": true, "id": user, "token": token })))
}

/// Other programs may use the same token, so it stays valid.
async fn log_out() -> Response {
    done()
}

/// npm asks for a user before it adds an owner. It then sends a change of the package, whose refusal names the right command.
async fn user(Path(user): Path<String>) -> Json<Value> {
    let name = user.strip_prefix(USER).unwrap_or(&user);
    Json(json!({ "name": name, "email": "" }))
}

async fn ping() -> Json<Value> {
    Json(json!({}))
}

async fn who_am_i(request: PackageRequest) -> Result<Json<Value>, ApiError> {
    let login = &request.caller()?.account.login;
    Ok(Json(json!({ "username": login.as_str() })))
}

/// Exchanges the identity token of a job for one that lasts longer. npm 11 requests this at the root of the host, once for each package.
async fn exchange(
    State(app): State<Arc<App>>,
    headers: HeaderMap,
) -> Result<Json<Value>, ApiError> {
    let sent = sent_secret(&headers);
    let token = sent.ok_or_else(|| Rejection::unauthenticated("send the OIDC token of the job"))?;
    let (token, _) = token_for_job(&app, &token).await?;
    Ok(Json(json!({ "token": token.as_str() })))
}
