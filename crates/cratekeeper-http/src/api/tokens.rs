//! Issues, lists, shows and revokes tokens. Administrators can manage all tokens, and other accounts their own.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{self as api, Acknowledgment, IssuedToken, NewToken, TokenList};
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{
    Account, AccountCommand, IssueToken, LastUse, Login, Pattern, Scope, Timestamp, Token, TokenId,
    TokenText, TokenUses,
};
use cratekeeper_services::app::App;
use tokio::time::Instant;

use crate::api::accounts::account;
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::schema::LoginPath;

/// A node that is behind looks for a token it does not know for so long.
const TOKEN_LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns a token as the API shows it, without its secret.
pub fn to_api(app: &App, account: &Account, token: &Token, uses: &TokenUses) -> api::Token {
    let (last_used_on, unused_since) = match uses.last_use(&token.id, token.created_at_ms) {
        LastUse::On(day) => (Some(day), None),
        LastUse::Never => (None, Some(Timestamp(token.created_at_ms))),
        LastUse::NotSince(time) => (None, Some(time)),
        LastUse::Unknown => (None, None),
    };
    api::Token {
        id: token.id.as_str().to_owned(),
        name: token.name.clone(),
        login: account.login.to_string(),
        scopes: token.scopes_with(account.role).iter().map(ToString::to_string).collect(),
        crates: token.crates.iter().map(ToString::to_string).collect(),
        created_at: Timestamp(token.created_at_ms),
        expires_at: token.expires_at_ms.map(Timestamp),
        revoked: token.revoked,
        suspended: account.disabled
            || account.is_suspended(token, &app.settings.domain.sign_in, app.cluster.time_ms()),
        last_used_on,
        unused_since,
    }
}

/// List the tokens of an account.
///
/// Any valid token can list the tokens of its own account, but no job can. Other accounts need the scope `admin`. Secrets are never shown.
#[utoipa::path(
    get, path = "/api/v1/accounts/{login}/tokens", operation_id = "list_tokens", tag = "accounts",
    params(LoginPath),
    responses(
        (status = 200, description = "All tokens, including revoked ones.", body = TokenList),
        (status = 400, description = "Invalid login."),
        (status = 403, description = "The account is not the caller's, and the token does not have the scope `admin`."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    caller: Caller,
    Path(LoginPath { login }): Path<LoginPath>,
) -> Result<Json<TokenList>, ApiError> {
    let login = Login::parse(&login)?;
    may_manage(&caller, &login)?;
    let account = account(&app, &login)?;
    let uses = app.authentication.token_uses.all(app.cluster.time_ms()).await;
    let tokens = account.tokens.values().map(|token| to_api(&app, &account, token, &uses));
    Ok(Json(TokenList { tokens: tokens.collect() }))
}

/// Issue a token.
///
/// Only this response shows the secret token. Any valid token can issue tokens for its own account, but none with more permissions
/// than it has. Other accounts need the scope `admin`. Each call issues another token. If it has patterns and only the scope `read`, it gets the
/// scope `read-matching` instead, and reads only the packages that match.
#[utoipa::path(
    post, path = "/api/v1/accounts/{login}/tokens", operation_id = "issue_token", tag = "accounts",
    params(LoginPath), request_body = NewToken,
    responses(
        (status = 200, description = "The new token.", body = IssuedToken),
        (status = 400, description = "The name, scopes, patterns or expiry are invalid, the account is disabled or has 1000 active tokens, or the body is not valid JSON."),
        (status = 403, description = "The caller may not issue this token."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn issue(
    State(app): State<Arc<App>>,
    caller: Caller,
    Path(LoginPath { login }): Path<LoginPath>,
    body: IncomingBody,
) -> Result<Json<IssuedToken>, ApiError> {
    let login = Login::parse(&login)?;
    may_manage(&caller, &login)?;
    let new: NewToken = body.json().await?;
    let scopes = Scope::parse_all(new.scopes.iter().map(String::as_str))?;
    let patterns = new.crates.iter().map(|pattern| Pattern::parse(pattern));
    let crates = patterns.collect::<Result<Vec<_>, _>>()?;

    let wanted = new.expires_at.as_deref().map(str::parse::<Timestamp>).transpose()?;
    let expires_at = wanted.into_iter().chain(latest_expiry(&app, &caller)?).min();

    let text = TokenText::from_random(random_bytes());
    let token = TokenId::from_random(random_bytes());
    let command = AccountCommand::IssueToken(IssueToken {
        login,
        token: token.clone(),
        name: new.name,
        hash: text.hash(),
        scopes: Scope::of_new_token(scopes, &crates),
        crates,
        expires_at_ms: wanted.or(expires_at).map(Timestamp::ms),
    });
    caller.execute(command).await?;
    Ok(Json(IssuedToken {
        id: token.as_str().to_owned(),
        token: text.as_str().to_owned(),
        expires_at,
    }))
}

/// Returns how long a new token of the caller can last, if the registry limits lifetimes.
fn latest_expiry(app: &App, caller: &Caller) -> Result<Option<Timestamp>, ApiError> {
    let Some(latest) = app.settings.domain.sign_in.latest_expiry_ms(app.cluster.time_ms()) else {
        return Ok(None);
    };
    let held = caller.account.expiry_passed_on(caller.authenticate()?);
    Ok(Some(Timestamp(held.map_or(latest, |end| end.min(latest)))))
}

/// Get a token.
///
/// Any valid token can show the tokens of its own account, but no job can. Other accounts need the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/tokens/{id}", operation_id = "get_token", tag = "accounts",
    params(("id" = String, Path, description = "ID of the token, as shown in lists.")),
    responses(
        (status = 200, description = "The token, without its secret.", body = api::Token),
        (status = 400, description = "Invalid token ID."),
        (status = 403, description = "The token `id` belongs to another account, and the caller does not have the scope `admin`."),
        (status = 404, description = "There is no such token."),
    ),
    security(("token" = [])),
)]
pub async fn show(
    State(app): State<Arc<App>>,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<Json<api::Token>, ApiError> {
    let (id, owner) = managed(&app, &caller, &id).await?;
    let token = owner.tokens.get(&id).ok_or_else(|| no_token(&id))?;
    let uses = app.authentication.token_uses.all(app.cluster.time_ms()).await;
    Ok(Json(to_api(&app, &owner, token, &uses)))
}

/// Revoke a token.
///
/// After the response, no node accepts changes with the token. Reads stop within a second. Any valid token can revoke itself, and those
/// tokens of its own account whose scopes and packages it has. No job can. Other accounts need the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/tokens/{id}", operation_id = "revoke_token", tag = "accounts",
    params(("id" = String, Path, description = "ID of the token, as shown in lists.")),
    responses(
        (status = 200, description = "The token is revoked. It may have been revoked before.", body = Acknowledgment),
        (status = 400, description = "Invalid token ID."),
        (status = 403, description = "The token `id` belongs to another account, and the caller does not have the scope `admin`."),
        (status = 404, description = "There is no such token."),
    ),
    security(("token" = [])),
)]
pub async fn revoke(
    State(app): State<Arc<App>>,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (token, owner) = managed(&app, &caller, &id).await?;
    let command = AccountCommand::RevokeToken { login: owner.login.clone(), token };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// An account may manage its own tokens with any token in force. Others' tokens need `admin`. The command itself ensures that a new
/// token is not more powerful than the caller's.
fn may_manage(caller: &Caller, login: &Login) -> Result<(), ApiError> {
    if caller.account.login != *login {
        return caller.require(Scope::Admin, None);
    }
    if caller.authenticate()?.is_job() && caller.require(Scope::Admin, None).is_err() {
        return Err(ApiError::forbidden(
            "pipelines cannot issue tokens, and neither see nor revoke those of their account; they do not need any",
        ));
    }
    Ok(())
}

/// Returns the token with this ID and its account, if the caller may manage it.
async fn managed(
    app: &App,
    caller: &Caller,
    id: &str,
) -> Result<(TokenId, Arc<Account>), ApiError> {
    let id = TokenId::parse(id)?;
    let mut owner = app.cluster.read().token_owner(&id)?;
    if owner.is_none() {
        // Another node may have just issued the token. Without this wait, the answer would be "there is no such token", and the
        // caller could not revoke it.
        app.cluster.barrier(Instant::now() + TOKEN_LOOKUP_TIMEOUT).await?;
        owner = app.cluster.read().token_owner(&id)?;
    }
    // Callers without `admin` must not learn which IDs exist.
    match &owner {
        Some(owner) => may_manage(caller, &owner.login)?,
        None => caller.require(Scope::Admin, None)?,
    }
    let owner = owner.ok_or_else(|| no_token(&id))?;
    Ok((id, owner))
}

fn no_token(id: &TokenId) -> ApiError {
    ApiError::missing(format!("there is no token with the id `{}`", id.as_str()))
}
