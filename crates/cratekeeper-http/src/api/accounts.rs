//! `/api/v1/accounts`: manages accounts, for administrators.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{self as api, AccountList, Acknowledgment, NewAccount, NewIdentity, NewRole};
use cratekeeper_domain::{Account, AccountCommand, IdentityHash, Login, Role, Timestamp};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::package::sole_owners::only_managed_by;
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::request::query::{ListQuery, limit, parameter};
use crate::schema::LoginPath;

/// Returns an account as the API shows it.
pub fn to_api(app: &App, account: &Account) -> api::Account {
    let access = app.cluster.access();
    let tokens_sleep_at_ms = account.tokens_sleep_at_ms(&app.settings.domain.sign_in);
    api::Account {
        login: account.login.to_string(),
        id: account.id,
        name: account.name.clone(),
        role: account.role.to_string(),
        group_role: account.group_role.map(|role| role.to_string()),
        groups: account.groups.iter().cloned().collect(),
        teams: access.teams_of(account).map(ToString::to_string).collect(),
        disabled: account.disabled,
        created_at: Timestamp(account.created_at_ms),
        identity: account.identity.map(|identity| identity.to_string()),
        signed_in_at: account.signed_in_at_ms.map(Timestamp),
        tokens_sleep_at: tokens_sleep_at_ms.map(Timestamp),
        crates_without_owner: None,
    }
}

/// List accounts.
///
/// Sorted by login. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/accounts", operation_id = "list_accounts", tag = "accounts",
    params(ListQuery, ("after" = Option<String>, Query, description = "Start after this login.")),
    responses(
        (status = 200, description = "One page of accounts.", body = AccountList),
        (status = 400, description = "`limit` or `after` is malformed."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    _admin: Admin,
    uri: Uri,
) -> Result<Json<AccountList>, ApiError> {
    let limit = limit(uri.query())?;
    let after = parameter(uri.query(), "after")
        .filter(|after| !after.is_empty())
        .map(|after| Login::parse(&after))
        .transpose()?;
    let mut accounts = app.cluster.read().accounts(after.as_ref(), limit + 1)?;
    let more = accounts.len() > limit;
    accounts.truncate(limit);
    let next = accounts.last().filter(|_| more).map(|account| account.login.as_str().to_owned());
    let accounts = accounts.iter().map(|account| to_api(&app, account));
    Ok(Json(AccountList { accounts: accounts.collect(), next }))
}

/// Create an account.
///
/// Idempotent for the same role and name. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/accounts", operation_id = "create_account", tag = "accounts",
    request_body = NewAccount,
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "The login, name or role is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "Another account has this login."),
    ),
    security(("token" = [])),
)]
pub async fn create(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    body: IncomingBody,
) -> Result<Json<api::Account>, ApiError> {
    let new: NewAccount = body.json().await?;
    let login = Login::parse(&new.login)?;
    let command = AccountCommand::CreateAccount {
        login: login.clone(),
        name: new.name,
        role: Role::parse(&new.role)?,
    };
    caller.execute(command).await?;
    answer(&app, &login)
}

/// Get an account.
///
/// Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/accounts/{login}", operation_id = "get_account", tag = "accounts",
    params(LoginPath),
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "Invalid login."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub async fn show(
    State(app): State<Arc<App>>,
    _admin: Admin,
    Path(LoginPath { login }): Path<LoginPath>,
) -> Result<Json<api::Account>, ApiError> {
    let login = Login::parse(&login)?;
    answer(&app, &login)
}

/// Disable an account.
///
/// The account cannot do anything until it is enabled again. It remains the author of its past changes, and its login is never reused.
/// Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/accounts/{login}", operation_id = "disable_account", tag = "accounts",
    params(LoginPath),
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "Invalid login."),
        (status = 403, description = "The token does not have the scope `admin`, or the account is the caller's own."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn disable(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(LoginPath { login }): Path<LoginPath>,
) -> Result<Json<api::Account>, ApiError> {
    let login = Login::parse(&login)?;
    let command = AccountCommand::DisableAccount { login: login.clone() };
    caller.execute(command).await?;
    let Json(mut account) = answer(&app, &login)?;
    let crates = only_managed_by(&app, &caller, login.into()).await;
    // The account is disabled, even if its crates are not known.
    account.crates_without_owner = crates.ok();
    Ok(Json(account))
}

/// Enable a disabled account again.
///
/// Its tokens work as before. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/accounts/{login}/enable", operation_id = "enable_account", tag = "accounts",
    params(LoginPath),
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "Invalid login."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn enable(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(LoginPath { login }): Path<LoginPath>,
) -> Result<Json<api::Account>, ApiError> {
    let login = Login::parse(&login)?;
    let command = AccountCommand::EnableAccount { login: login.clone() };
    caller.execute(command).await?;
    answer(&app, &login)
}

/// Change the role of an account.
///
/// If the groups of the person give a higher role, that role counts. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/accounts/{login}/role", operation_id = "set_role", tag = "accounts",
    params(LoginPath), request_body = NewRole,
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "The login or role is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`, or the account is the caller's own."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn set_role(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(LoginPath { login }): Path<LoginPath>,
    body: IncomingBody,
) -> Result<Json<api::Account>, ApiError> {
    let new: NewRole = body.json().await?;
    let login = Login::parse(&login)?;
    let command = AccountCommand::SetRole { login: login.clone(), role: Role::parse(&new.role)? };
    caller.execute(command).await?;
    answer(&app, &login)
}

/// Let a person sign in to an account.
///
/// Replaces the person who could sign in before. Needs the scope `admin`, because a request does not prove whose identity it contains.
/// Everyone else can link an account that no one signs in to, on the sign-in page and with one of its tokens.
#[utoipa::path(
    put, path = "/api/v1/accounts/{login}/identity", operation_id = "link_identity", tag = "accounts",
    params(LoginPath), request_body = NewIdentity,
    responses(
        (status = 200, description = "The account.", body = api::Account),
        (status = 400, description = "The login or identity is invalid, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn link_identity(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(LoginPath { login }): Path<LoginPath>,
    body: IncomingBody,
) -> Result<Json<api::Account>, ApiError> {
    let new: NewIdentity = body.json().await?;
    let login = Login::parse(&login)?;
    let command = AccountCommand::LinkIdentity {
        login: login.clone(),
        identity: IdentityHash::parse(&new.identity)?,
    };
    caller.execute(command).await?;
    answer(&app, &login)
}

/// End all sessions of an account.
///
/// Signs the person out everywhere, and stops jobs that act as the account. Tokens keep working. For its own account, a token needs the default scopes of its role
/// for all crates. No job can do this. Other accounts need the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/accounts/{login}/sessions", operation_id = "end_sessions", tag = "accounts",
    params(LoginPath),
    responses(
        (status = 200, description = "All sessions have ended.", body = Acknowledgment),
        (status = 400, description = "Invalid login."),
        (status = 403, description = "The account is not the caller's, and the token does not have the scope `admin`."),
        (status = 404, description = "There is no such account."),
    ),
    security(("token" = [])),
)]
pub async fn end_sessions(
    caller: Caller,
    Path(LoginPath { login }): Path<LoginPath>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let login = Login::parse(&login)?;
    caller.execute(AccountCommand::EndSessions { login }).await?;
    Ok(Json(Acknowledgment::DONE))
}

fn answer(app: &App, login: &Login) -> Result<Json<api::Account>, ApiError> {
    Ok(Json(to_api(app, &*account(app, login)?)))
}

/// Returns the account, or an error that names the missing one.
pub fn account(app: &App, login: &Login) -> Result<Arc<Account>, ApiError> {
    app.cluster
        .read()
        .account(login)?
        .ok_or_else(|| ApiError::missing(format!("there is no account `{}`", login.as_str())))
}
