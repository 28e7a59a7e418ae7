//! `/me`: the account of the caller, as a page for people and as JSON for scripts. cargo refers users without a token to this page.

use std::sync::Arc;

use axum::Json;
use axum::extract::FromRequestParts;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::Me;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Account, Credential, Format, Grant, TeamName, TokenId};
use cratekeeper_http::api::{accounts, tokens};
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_http::request::accept::accepts;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_pages::{AccountPage, TokenOutcome};
use http::HeaderMap;
use http::header::AUTHORIZATION;

use super::sign_in::show_form;
use super::visit::{AnyVisit, Visit};
use super::{PageState, setup};

/// Get help with tokens, or the caller's account.
///
/// Browsers and requests without a token get a page that leads to the set-up of clients. With a token, or with
/// `accept: application/json`, the response is the caller's account and token. cargo refers users without a token to this page.
#[utoipa::path(
    get, path = "/me", operation_id = "get_me", tag = "pages",
    responses((status = 200, description = "The page, or the caller's account and token.", content((Me = "application/json"), (String = "text/html")))),
    security((), ("token" = [])),
)]
pub(crate) async fn me(
    State(pages): State<Arc<PageState>>,
    request: Request,
) -> Result<Response, ApiError> {
    let app = &pages.app;
    let (mut parts, _body) = request.into_parts();
    if !wants_json(&parts.headers) {
        let visit = AnyVisit::from_request_parts(&mut parts, &pages).await;
        return Ok(match visit {
            Ok(AnyVisit(visit)) => page(&visit).await,
            Err(refusal) => refusal,
        });
    }
    let caller = Caller::from_request_parts(&mut parts, app).await?;
    caller.authenticate()?;
    let account = &caller.account;
    let token = caller.token().and_then(|token| account.tokens.get(token));
    let uses = app.authentication.token_uses.today(app.cluster.time_ms());
    let me = Me {
        account: accounts::to_api(app, account),
        token: token.map(|token| tokens::to_api(app, account, token, &uses)),
    };
    Ok(Json(me).into_response())
}

/// Browsers prefer HTML. curl accepts anything, so with a token it gets JSON.
fn wants_json(headers: &HeaderMap) -> bool {
    accepts(headers, "application/json")
        || (!accepts(headers, "text/html") && headers.contains_key(AUTHORIZATION))
}

/// Visitors who are signed out get the sign-in form and links to the set-up, even if only accounts may read the registry.
async fn page(visit: &Visit) -> Response {
    if visit.operator().is_err() {
        return show_form(visit, "/me");
    }
    visit.answer(own_page(visit, TokenOutcome::None).await)
}

pub(super) async fn own_page(visit: &Visit, outcome: TokenOutcome<'_>) -> Result<String, ApiError> {
    let caller = visit.caller()?;
    let held = caller.authenticate()?;
    let account = &caller.account;
    Ok(account_page(visit, caller, account, held, outcome).await)
}

/// Renders the page of the visitor's account. `account` can be newer than that of `caller`. `held` is what the token or session of the
/// visitor allows.
pub(super) async fn account_page(
    visit: &Visit,
    caller: &Caller,
    account: &Account,
    held: Grant<'_>,
    outcome: TokenOutcome<'_>,
) -> String {
    let uses = visit.app.authentication.token_uses.all(visit.now_ms()).await;
    let (app, access) = (&visit.app, visit.app.cluster.access());
    let teams: Vec<&TeamName> = access.teams_of(account).collect();
    let a_day_ago = visit.now_ms().saturating_sub(DAY_MS);
    // The page can contain the text of a new token, so it must appear even if this node cannot read sessions now.
    let sessions = app.cluster.read().sessions(&account.login, a_day_ago).ok();
    let formats = &app.settings.packages.formats;
    let wanted = visit.parameter("format");
    let wanted = wanted.and_then(|format| Format::named(&format));
    let page = AccountPage {
        account,
        teams: &teams,
        held,
        session: match &caller.credential {
            Credential::Session(session) => Some(&session.id),
            Credential::Token(_) | Credential::Job { .. } => None,
        },
        sessions: sessions.as_deref(),
        with_provider: app.authentication.sign_in.is_some(),
        formats,
        wanted: wanted.filter(|format| formats.contains(format)),
        lacks_groups: visit.lacks_groups,
        tokens_sleep_at_ms: account.tokens_sleep_at_ms(&app.settings.domain.sign_in),
        token_uses: &uses,
        latest_expiry_ms: app.settings.domain.sign_in.latest_expiry_ms(visit.now_ms()),
        next: &TokenId::from_random(random_bytes()),
        outcome,
        ended: visit.done(),
        setup: &setup::of(visit),
    };
    page.render(&visit.frame())
}

/// `GET` of an address that accepts only forms. Visitors get there from the address bar, or after they had to sign in.
pub(crate) async fn back_to_account() -> Result<Response, ApiError> {
    see_other("/me")
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use http::header::ACCEPT;

    use super::*;

    #[test]
    fn browsers_get_a_page_and_scripts_get_json() {
        let with = |accept: &'static str, token: bool| {
            let mut headers = HeaderMap::new();
            headers.insert(ACCEPT, HeaderValue::from_static(accept));
            if token {
                headers.insert(AUTHORIZATION, HeaderValue::from_static("ck_x"));
            }
            wants_json(&headers)
        };
        assert!(!with("text/html,application/xhtml+xml,*/*;q=0.8", false));
        assert!(!with("*/*", false));
        assert!(with("application/json", false));
        assert!(with("*/*", true));
    }
}
