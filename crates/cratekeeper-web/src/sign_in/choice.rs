//! `/login/as`: someone chooses the login of a new account, or proves that an existing account is theirs. The answer counts only for the
//! sign-in that begins here, because nodes share no key with which one could pass on a verified identity.

use std::future::ready;

use axum::body::Body;
use axum::response::Response;
use cratekeeper_domain::{Login, Scope, TokenText};
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_http::request::caller::Caller;
use cratekeeper_pages::{ChooseLoginPage, ConfirmLoginPage};
use deunicode::deunicode_with_tofu;

use super::attempt::{Attempt, Attempts};
use super::{next, no_provider, pasted, path_here, refused_page};
use crate::form::Form;
use crate::visit::{AnyVisit, Visit};

/// `GET`. Before the first sign-in, newcomers can choose another login than the one from the provider.
pub(crate) async fn choice(AnyVisit(visit): AnyVisit) -> Result<Response, ApiError> {
    if visit.app.authentication.sign_in.is_none() {
        return see_other("/me");
    }
    let next = next(&visit);
    let page = ChooseLoginPage { login: "", identity: "", message: None, next: &next };
    Ok(visit.answer(Ok(page.render(&visit.frame_before(&next)))))
}

/// `POST`.
pub(crate) async fn choose(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    let form = visit.form(body).await;
    let answer = |form| answer(&visit, form);
    let page = |refused| ready(Ok(refused_page(&visit, &refused)));
    visit.answer_form(form, answer, page).await
}

async fn answer(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let public_url = &visit.app.settings.public_url;
    let attempts = Attempts::read(&visit.headers, public_url);
    let question =
        Attempt { next: path_here(public_url, form.text("next")), ..attempts.question() };
    let token = pasted(form.text("token"));
    if token.is_empty() {
        return match form.login("login") {
            Ok(login) => {
                let answer = Attempt { login: login.to_string(), ..question };
                confirm(visit, &login, attempts, answer).await
            }
            Err(rejection) => {
                let question = Attempt { login: similar_login(form.text("login")), ..question };
                ask(visit, attempts, question, rejection.into())
            }
        };
    }
    // Only a person whom a page has asked can link an account.
    if question.identity.is_empty() {
        return Err(ApiError::signed_out("this sign-in has expired; sign in again"));
    }
    match owner(visit, token).await {
        Ok(login) => {
            let answer = Attempt { login: String::new(), token: token.to_owned(), ..question };
            confirm(visit, &login, attempts, answer).await
        }
        Err(error) => ask(visit, attempts, question, error),
    }
}

/// Returns the account to which a token belongs, if the token can link an identity to it. The leader decides that again.
async fn owner(visit: &Visit, token: &str) -> Result<Login, ApiError> {
    let token = TokenText::parse(token)?;
    let owner = Caller::with_token(&visit.app, &token).await?;
    if owner.require(Scope::Admin, None).is_err() {
        owner.account.may_be_linked(owner.authenticate()?)?;
    }
    Ok(owner.account.login.clone())
}

/// Lets the visitor confirm the answer with a sign-in. Browsers block a form that leads to another site, so the page has a link.
async fn confirm(
    visit: &Visit,
    login: &Login,
    attempts: Attempts,
    answer: Attempt,
) -> Result<Response, ApiError> {
    let sign_in = visit.app.authentication.sign_in.as_ref().ok_or_else(no_provider)?;
    let (provider_url, pending) = sign_in.provider.begin(visit.now_ms()).await?;
    let page = ConfirmLoginPage { login, provider_url: &provider_url };
    let mut response = visit.answer(Ok(page.render(&visit.frame_before(&answer.next))));
    let attempts = attempts.with(Attempt { pending, ..answer });
    attempts.keep(response.headers_mut(), &visit.app.settings.public_url)?;
    Ok(response)
}

/// Returns a login that is similar to a name: `jurgen.muller` for `Jürgen.Müller`. It is valid or empty.
pub(super) fn similar_login(name: &str) -> String {
    if Login::parse(name).is_ok() {
        return name.to_owned();
    }
    let login = Login::suggested(&deunicode_with_tofu(name, ""));
    let valid = Login::parse(login.trim_matches(['-', '_', '.']));
    valid.map(|login| login.to_string()).unwrap_or_default()
}

/// Asks which account to use. `error` says why. The login in `question` is a suggestion.
pub(super) fn ask(
    visit: &Visit,
    attempts: Attempts,
    question: Attempt,
    error: ApiError,
) -> Result<Response, ApiError> {
    let mut response = visit.refuse(error, |message| {
        let page = ChooseLoginPage {
            login: &question.login,
            identity: &question.identity,
            message: Some(message),
            next: &question.next,
        };
        page.render(&visit.frame_before(&question.next))
    });
    let attempts = attempts.without_questions().with(question);
    attempts.keep(response.headers_mut(), &visit.app.settings.public_url)?;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_logins_keep_all_letters() {
        for (name, login) in [
            ("bob-", "bob-"),
            ("jürgen.müller", "jurgen.muller"),
            ("Benno der Große!", "benno-der-grosse"),
            ("łukasz", "lukasz"),
            ("søren_æbelø", "soren_aebelo"),
            ("иван", "ivan"),
            ("EXAMPLE\\alice", "example-alice"),
            ("!", ""),
            (&"a".repeat(90), ""),
            (&"ß".repeat(33), ""),
            ("", ""),
        ] {
            assert_eq!(similar_login(name), login, "{name}");
        }
    }
}
