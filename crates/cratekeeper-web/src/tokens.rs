//! `/me/tokens`: visitors create and revoke their own tokens, by the same rules as in the API. The text of a new token is not stored, so the
//! answer to the form shows it. Each form contains the ID of its token. If the browser sends the form again, the leader therefore rejects it.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AccountCommand, Grant, GrantSource, IssueToken, Pattern, Rejection, Scope, TokenId, TokenText,
};
use cratekeeper_http::error::{ApiError, ErrorKind, see_other};
use cratekeeper_http::request::caller::Caller;
use cratekeeper_pages::{EXPIRY_DAYS, NewToken, SetupPage, TokenOutcome};
use cratekeeper_services::app::App;

use super::form::{Form, words};
use super::me::{account_page, own_page};
use super::setup;
use super::sign_in::{path_here, sign_out};
use super::visit::{AnyVisit, Visit};

/// Lifetime of a token for a computer, one of [`EXPIRY_DAYS`].
const COMPUTER_DAYS: &str = "90";

/// `POST /me/tokens`.
pub(crate) async fn create(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    let form = visit.form(body).await;
    let create = |form| create_token(&visit, form);
    let page = async |refused| own_page(&visit, TokenOutcome::Refused(&refused)).await;
    visit.answer_form(form, create, page).await
}

/// Creates a token, and shows its text.
async fn create_token(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let caller = visit.caller()?;
    let held = caller.authenticate()?;
    let text = TokenText::from_random(random_bytes());
    let expires_at_ms = expiry(form.text("days"), latest_expiry(visit, held), visit.now_ms())?;
    let command = issue_token(caller, &form, &text, expires_at_ms)?;
    caller.execute(command).await.map_err(explain_repetition)?;
    // The list should contain the new token. But even if this node cannot read it now, the page must show the text.
    let account = visit.app.cluster.read().account(&caller.account.login);
    let account = account.ok().flatten();
    let account = account.unwrap_or_else(|| Arc::clone(&caller.account));
    let outcome = TokenOutcome::Created {
        name: form.text("name").trim(),
        text: &text,
        crates: form.text("crates"),
    };
    let page = account_page(visit, caller, &account, held, outcome).await;
    Ok(visit.answer_with_secret(page))
}

/// Returns the command that creates the token described by the form.
fn issue_token(
    caller: &Caller,
    form: &Form,
    text: &TokenText,
    expires_at_ms: Option<u64>,
) -> Result<AccountCommand, ApiError> {
    let scopes = Scope::parse_all(form.texts("scope"))?;
    let crates = words(form.text("crates")).map(Pattern::parse);
    let crates = crates.collect::<Result<Vec<_>, _>>()?;
    Ok(AccountCommand::IssueToken(IssueToken {
        login: caller.account.login.clone(),
        token: TokenId::parse(form.text("id"))?,
        name: form.text("name").trim().to_owned(),
        hash: text.hash(),
        scopes: Scope::of_new_token(scopes, &crates),
        crates,
        expires_at_ms,
    }))
}

/// `POST /setup`: one click creates a token for all clients on a computer.
pub(crate) async fn create_for_computer(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    visit.respond(create_and_explain(&visit, body).await)
}

/// Creates such a token, and shows it above the steps that need it.
async fn create_and_explain(visit: &Visit, body: Body) -> Result<Response, ApiError> {
    let form = visit.form(body).await?;
    let caller = visit.caller()?;
    let text = TokenText::from_random(random_bytes());
    let token = computer_token(visit, TokenId::parse(form.text("id"))?, &text)?;
    let command = AccountCommand::IssueToken(token.clone());
    caller.execute(command).await.map_err(explain_repetition)?;
    let mut steps = setup::with_new_token(visit, &caller.account, &token).await;
    steps.chosen = setup::format_named(form.text("format"));
    let public_url = &visit.app.settings.public_url;
    let back = form.texts("back").next().map(|it| path_here(public_url, it));
    let page = SetupPage {
        setup: &steps,
        new_token: Some(NewToken {
            text: &text,
            signs_in: false,
            expires_at_ms: token.expires_at_ms,
            back: back.as_deref(),
        }),
    };
    Ok(visit.answer_with_secret(page.render(&visit.frame())))
}

/// Returns a token that can do what the visitor can, except administer the registry.
fn computer_token(visit: &Visit, id: TokenId, text: &TokenText) -> Result<IssueToken, ApiError> {
    let caller = visit.caller()?;
    let held = caller.authenticate()?;
    let scopes = setup::scopes_for_clients(&visit.app, caller.account.role, held);
    // The leader would take a token without scopes for an invitation.
    if scopes.is_empty() {
        return Err(ApiError::forbidden(
            "cannot create a token for clients with the one that you signed in with; sign in with another one, or ask an administrator",
        ));
    }
    let reaches_all =
        held.source == GrantSource::Session || caller.require(Scope::Admin, None).is_ok();
    let crates = if Scope::only_read(&scopes) {
        // With patterns, it could not read the dependencies of these packages.
        Vec::new()
    } else if reaches_all && held.crates.is_empty() {
        all_packages(&visit.app)?
    } else {
        held.crates.to_vec()
    };
    Ok(IssueToken {
        login: caller.account.login.clone(),
        token: id,
        name: "my computer".to_owned(),
        hash: text.hash(),
        scopes,
        crates,
        expires_at_ms: expiry(COMPUTER_DAYS, latest_expiry(visit, held), visit.now_ms())?,
    })
}

/// Returns patterns for everything that this registry serves. Without any, a token is only valid for crates, unless it is that of an administrator.
pub(super) fn all_packages(app: &App) -> Result<Vec<Pattern>, ApiError> {
    let mut patterns = Vec::new();
    for format in &app.settings.packages.formats {
        patterns.push(Pattern::parse(&format!("{}:*", format.as_str()))?);
    }
    if !patterns.is_empty() {
        patterns.insert(0, Pattern::all_crates());
    }
    Ok(patterns)
}

/// A new token outlives neither the visitor's token nor the maximum lifetime. The leader checks the former, too, except for administrators.
fn latest_expiry(visit: &Visit, held: Grant<'_>) -> Option<u64> {
    let allowed = visit.app.settings.domain.sign_in.latest_expiry_ms(visit.now_ms());
    allowed.into_iter().chain(held.expires_at_ms).min()
}

/// Returns when the new token expires.
fn expiry(days: &str, latest_ms: Option<u64>, now_ms: u64) -> Result<Option<u64>, ApiError> {
    let mut offered = EXPIRY_DAYS.into_iter();
    let chosen = offered.find(|offered| offered.to_string() == days);
    if chosen.is_none() && !days.is_empty() {
        return Err(ApiError::invalid("invalid expiry: choose one from the list"));
    }
    let chosen = chosen.map(|days| now_ms + days * DAY_MS);
    Ok(chosen.into_iter().chain(latest_ms).min())
}

/// The leader rejects a second token with the same ID.
fn explain_repetition(error: ApiError) -> ApiError {
    if error.kind() != ErrorKind::Conflict {
        return error;
    }
    let message = "this form has already created a token, whose text cannot be shown again. If you did not copy it, revoke that token and \
                   create another one";
    Rejection::conflict(message).into()
}

/// `POST /me/tokens/revoke`.
pub(crate) async fn revoke(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    visit.respond(revoke_one(&visit, body).await)
}

async fn revoke_one(visit: &Visit, body: Body) -> Result<Response, ApiError> {
    let form = visit.form(body).await?;
    let caller = visit.caller()?;
    let token = TokenId::parse(form.text("id"))?;
    let held = caller.token() == Some(&token);
    let command =
        AccountCommand::RevokeToken { login: caller.account.login.clone(), token: token.clone() };
    caller.execute(command).await?;
    if held { sign_out(&visit.app, "/me") } else { see_other(&format!("/me?done={token}#tokens")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_token_expires_no_later_than_the_one_of_the_session() {
        let end = |days, limit| expiry(days, limit, 5).expect("it is on the list");
        assert_eq!(end("", None), None);
        assert_eq!(end("30", None), Some(5 + 30 * DAY_MS));
        assert_eq!(end("30", Some(40 * DAY_MS)), Some(5 + 30 * DAY_MS));
        assert_eq!(end("90", Some(40 * DAY_MS)), Some(40 * DAY_MS));
        assert_eq!(end("", Some(40 * DAY_MS)), Some(40 * DAY_MS));
        assert!(expiry("99999999999999", None, 5).is_err());
    }
}
