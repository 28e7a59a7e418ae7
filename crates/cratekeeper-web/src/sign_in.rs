//! Visitors sign in with the provider or with a token, and sign out. The browser keeps the secret of the session, or the token, in a cookie.

mod attempt;
mod choice;
mod docs;
mod ended;
mod returned;

use std::future::ready;
use std::time::Duration;

use attempt::{Attempt, Attempts};
use axum::body::Body;
use axum::response::Response;
pub(super) use choice::{choice, choose};
use cratekeeper_cluster::{ExecuteError, Request};
use cratekeeper_domain::{Credential, SessionCommand, TokenText};
use cratekeeper_http::error::{ApiError, found, see_other};
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::cookies::{self, TOKEN_SECONDS};
use cratekeeper_pages::{Frame, RefusedForm, SignedOutPage};
use cratekeeper_services::app::App;
use cratekeeper_services::authentication::sign_in::SignInSettings;
pub(super) use docs::read_docs;
pub(super) use ended::end_sessions;
pub(super) use returned::complete;
use tokio::time::Instant;
use url::Url;

use super::form::Form;
use super::visit::{AnyVisit, Visit};

/// Longer than an election. The browser keeps the cookie until it has the answer.
const END_TIMEOUT: Duration = Duration::from_secs(5);

/// `GET /login`. Leads to the provider. Without one, this is the form for a token.
pub(crate) async fn login(AnyVisit(visit): AnyVisit) -> Response {
    let next = next(&visit);
    let Some(sign_in) = &visit.app.authentication.sign_in else {
        return show_form(&visit, &next);
    };
    let attempts = Attempts::read(&visit.headers, &visit.app.settings.public_url);
    let leaving = leave(&visit.app, sign_in, attempts, &next).await;
    // During an outage of the provider, visitors can still sign in with a token.
    leaving.unwrap_or_else(|error| {
        visit.refuse(error, |message| visit.sign_in_page(Some(message), &next))
    })
}

async fn leave(
    app: &App,
    sign_in: &SignInSettings,
    attempts: Attempts,
    next: &str,
) -> Result<Response, ApiError> {
    let (url, pending) = sign_in.provider.begin(app.cluster.time_ms()).await?;
    let attempts = attempts.with(Attempt { pending, next: next.to_owned(), ..Attempt::default() });
    let mut response = found(&url)?;
    attempts.keep(response.headers_mut(), &app.settings.public_url)?;
    Ok(response)
}

/// `GET /login/token`. Offers all ways to sign in.
pub(crate) async fn token_form(AnyVisit(visit): AnyVisit) -> Response {
    show_form(&visit, &next(&visit))
}

/// Returns where to go after the sign-in.
fn next(visit: &Visit) -> String {
    let next = visit.parameter("to").or_else(|| visit.parameter("next"));
    path_here(&visit.app.settings.public_url, &next.unwrap_or_default())
}

/// Shows the sign-in form, which returns to the page at `next`.
pub(super) fn show_form(visit: &Visit, next: &str) -> Response {
    visit.answer(Ok(visit.sign_in_page(None, next)))
}

/// `POST /login/token`.
pub(crate) async fn login_with_token(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    let form = visit.form(body).await;
    let sign_in = |form| keep_token(&visit, form);
    let page = |refused| ready(Ok(refused_page(&visit, &refused)));
    visit.answer_form(form, sign_in, page).await
}

/// Stores the token from the form in the cookie, if it is valid.
async fn keep_token(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let token = TokenText::parse(pasted(form.text("token")))?;
    if !Caller::with_token(&visit.app, &token).await?.may_sign_in() {
        return Err(ApiError::forbidden(
            "this registry does not let you sign in with this token; sign in with your company account",
        ));
    }
    end_session(visit).await;
    let settings = &visit.app.settings;
    let mut response = see_other(&path_here(&settings.public_url, form.text("next")))?;
    cookies::sign_in(response.headers_mut(), settings, &token, TOKEN_SECONDS)?;
    Ok(response)
}

/// Renders the page with all ways to sign in after a form has failed.
fn refused_page(visit: &Visit, refused: &RefusedForm) -> String {
    let next = path_here(&visit.app.settings.public_url, refused.text("next"));
    visit.sign_in_page(Some(&refused.message), &next)
}

/// `POST /logout`. Ends the session on all nodes. A token stays valid until it is revoked.
pub(crate) async fn logout(AnyVisit(visit): AnyVisit) -> Response {
    let signed_out = match end_session(&visit).await {
        Some(open_until_ms) => show_signed_out(&visit, open_until_ms).await,
        None => sign_out(&visit.app, "/"),
    };
    visit.respond(signed_out)
}

/// Ends the session in the cookie. Returns `None` if it contains none, and otherwise when the session ends if that is not now. The browser must
/// forget it in any case, because someone else may use it next.
pub(super) async fn end_session(visit: &Visit) -> Option<Option<u64>> {
    let caller = visit.operator().ok()?;
    let Credential::Session(session) = &caller.credential else {
        return None;
    };
    let command = SessionCommand::End { login: session.login.clone(), session: session.id.clone() };
    let request = Request::new(caller.actor(), command);
    let deadline = Instant::now() + END_TIMEOUT;
    match visit.app.cluster.execute(request, deadline).await {
        // A session that is rejected has ended.
        Ok(_) | Err(ExecuteError::Rejected(_)) => Some(None),
        Err(error) => {
            tracing::warn!(login = %session.login, %error, "cannot end a session, so it stays open until it expires");
            Some(Some(session.expires_at_ms))
        }
    }
}

async fn show_signed_out(visit: &Visit, open_until_ms: Option<u64>) -> Result<Response, ApiError> {
    let at_provider = match &visit.app.authentication.sign_in {
        Some(sign_in) => sign_in.provider.begin_sign_out(visit.now_ms()).await,
        None => None,
    };
    let page = SignedOutPage {
        provider_url: at_provider.as_ref().map(|(url, _)| url.as_str()),
        open_until_ms,
    };
    let frame = Frame { visitor: None, ..visit.frame() };
    let mut response = visit.answer(Ok(page.render(&frame)));
    let (headers, settings) = (response.headers_mut(), &visit.app.settings);
    cookies::sign_out(headers, settings)?;
    let attempt =
        at_provider.map(|(_, pending)| Attempt { pending, signs_out: true, ..Attempt::default() });
    let attempts = attempt.map(|attempt| Attempts::default().with(attempt));
    let attempts = attempts.unwrap_or_default();
    attempts.keep(headers, &settings.public_url)?;
    Ok(response)
}

/// Deletes the cookie, and leads the browser to the page at `path`.
pub(super) fn sign_out(app: &App, path: &str) -> Result<Response, ApiError> {
    let mut response = see_other(path)?;
    cookies::sign_out(response.headers_mut(), &app.settings)?;
    Ok(response)
}

fn no_provider() -> ApiError {
    ApiError::missing("people sign in to this registry only with tokens")
}

/// Returns a token without what people often copy with it, such as the quotes in cargo's files.
pub(super) fn pasted(text: &str) -> &str {
    text.trim_matches(|letter: char| letter.is_whitespace() || "\"'`".contains(letter))
}

/// Returns the path and query of `next` if it is on this site. Otherwise a link could use the sign-in page to lead to another site.
pub(super) fn path_here(public_url: &str, next: &str) -> String {
    let site = Url::parse(public_url).ok();
    let target = site.as_ref().and_then(|site| site.join(next).ok());
    match (site, target) {
        // Browsers read a path that starts with two slashes as another host.
        (Some(site), Some(target))
            if site.origin() == target.origin() && !target.path().starts_with("//") =>
        {
            let query = target.query().map(|query| format!("?{query}"));
            format!("{}{}", target.path(), query.unwrap_or_default())
        }
        _ => "/".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_may_be_pasted_with_quotes_and_spaces() {
        assert_eq!(pasted(" \"ck_1\"\r\n"), "ck_1");
        assert_eq!(pasted("ck_1"), "ck_1");
    }

    #[test]
    fn sign_in_returns_only_to_this_site() {
        let path = |next| path_here("https://crates.example.com", next);
        assert_eq!(path("/crates/a?b=c#d"), "/crates/a?b=c");
        assert_eq!(path("https://crates.example.com/me"), "/me");
        for elsewhere in [
            "",
            "//evil.example/x",
            "/\\evil.example",
            "/.//evil.example",
            "https://crates.example.com//evil.example",
            "https://evil.example/",
            "javascript:alert(1)",
            "\thttps://evil.example",
        ] {
            assert_eq!(path(elsewhere), "/", "{elsewhere}");
        }
    }
}
