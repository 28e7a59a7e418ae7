//! `GET /login/done`: the provider sends the browser back, to any node. The node verifies the person, and begins a session.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::{ExecuteError, Request};
use cratekeeper_domain::{
    Account, AccountCommand, Actor, IdentityHash, Login, Rejection, RejectionKind, SessionCommand,
    SessionId, SignIn, TokenText,
};
use cratekeeper_http::error::{ApiError, found, see_other};
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::cookies::{self, LACKS_GROUPS, SIGNING_IN};
use cratekeeper_identity::Person;
use cratekeeper_services::app::App;
use cratekeeper_services::authentication::sign_in::{Rights, SignInSettings};
use tokio::time::Instant;

use super::attempt::{Attempt, Attempts, code};
use super::choice::{ask, similar_login};
use super::{end_session, no_provider, path_here};
use crate::visit::{AnyVisit, Visit};

const TIMEOUT: Duration = Duration::from_secs(10);
/// How often a node tries again because it did not know the newest state of the account.
const RETRIES_MAX: usize = 2;
const GROUPS_UNKNOWN: &str = "cannot confirm your groups: the userinfo endpoint of the sign-in provider has failed. Try again later, or ask an administrator";

/// A session that has begun.
struct Begun {
    secret: TokenText,
    /// See [`Rights::lack_groups`].
    lacks_groups: bool,
}

/// Why someone is not signed in.
enum Refusal {
    /// The person has no account yet, and the login for it is taken or invalid.
    Login {
        identity: IdentityHash,
        /// A suggestion.
        login: String,
        rejection: Rejection,
    },
    Other(ApiError),
}

impl<E: Into<ApiError>> From<E> for Refusal {
    fn from(error: E) -> Refusal {
        Refusal::Other(error.into())
    }
}

pub(crate) async fn complete(AnyVisit(visit): AnyVisit) -> Response {
    let Some(sign_in) = &visit.app.authentication.sign_in else {
        return visit.answer(Err(no_provider()));
    };
    let mut attempts = Attempts::read(&visit.headers, &visit.app.settings.public_url);
    let response = match attempts.take_answered(visit.uri.query()) {
        Some(attempt) if attempt.signs_out => sign_out_there(&visit, sign_in, &attempt).await,
        Some(attempt) => finish(&visit, sign_in, attempts, &attempt).await,
        // The visitor has signed in before, and has gone back in the history of the browser.
        None if visit.signed_in().is_some() => see_other("/me"),
        None => Err(ApiError::invalid(
            "this sign-in has expired, or it was begun in another browser; sign in again",
        )),
    };
    response.unwrap_or_else(|error| {
        count(error.kind().label());
        visit.refuse(error, |message| visit.sign_in_page(Some(message), "/me"))
    })
}

fn count(outcome: &'static str) {
    metrics::counter!("cratekeeper_sign_ins_total", "outcome" => outcome).increment(1);
}

/// The visitor has signed out here. Leads the browser to where this is also possible at the provider.
async fn sign_out_there(
    visit: &Visit,
    sign_in: &SignInSettings,
    attempt: &Attempt,
) -> Result<Response, ApiError> {
    let code = visit.parameter("code");
    let url = sign_in.provider.sign_out_url(&attempt.pending, code.as_deref(), visit.now_ms());
    let mut response = found(&Box::pin(url).await?)?;
    SIGNING_IN.delete(response.headers_mut(), &visit.app.settings.public_url)?;
    Ok(response)
}

async fn finish(
    visit: &Visit,
    sign_in: &SignInSettings,
    attempts: Attempts,
    attempt: &Attempt,
) -> Result<Response, ApiError> {
    let public_url = &visit.app.settings.public_url;
    let next = path_here(public_url, &attempt.next);
    match begin(&visit.app, sign_in, attempt, visit.uri.query()).await {
        Ok(begun) => {
            count("accepted");
            // The new cookie replaces the earlier one. Without it, no one could sign out of that session any more.
            end_session(visit).await;
            let mut response = welcome(&visit.app, sign_in, &next, &begun)?;
            let attempts = attempts.without_questions();
            attempts.keep(response.headers_mut(), public_url)?;
            Ok(response)
        }
        Err(Refusal::Login { identity, login, rejection }) => {
            count("conflict");
            let question =
                Attempt { next, identity: identity.to_string(), login, ..Attempt::default() };
            ask(visit, attempts, question, rejection.into())
        }
        Err(Refusal::Other(error)) => {
            count(error.kind().label());
            let page = |message: &str| visit.sign_in_page(Some(message), &next);
            let mut response = visit.refuse(error, page);
            attempts.keep(response.headers_mut(), public_url)?;
            Ok(response)
        }
    }
}

async fn begin(
    app: &Arc<App>,
    sign_in: &SignInSettings,
    attempt: &Attempt,
    query: Option<&str>,
) -> Result<Begun, Refusal> {
    let code = code(query)?;
    let person = sign_in.provider.finish(&attempt.pending, &code, app.cluster.time_ms()).await?;
    let identity = IdentityHash::of(&person.issuer, &person.subject);
    if !attempt.token.is_empty() && attempt.identity == identity.to_string() {
        let owner = Caller::with_token(app, &TokenText::parse(&attempt.token)?).await?;
        let command = AccountCommand::LinkIdentity { login: owner.account.login.clone(), identity };
        owner.execute(command).await?;
    }
    let login = if attempt.login.is_empty() {
        person.login.clone().unwrap_or_default()
    } else {
        attempt.login.clone()
    };
    begin_session(app, sign_in, &person, identity, login).await
}

/// Also creates the account of a new person.
async fn begin_session(
    app: &App,
    sign_in: &SignInSettings,
    person: &Person,
    identity: IdentityHash,
    wanted: String,
) -> Result<Begun, Refusal> {
    let secret = TokenText::from_random(random_bytes());
    let deadline = Instant::now() + TIMEOUT;
    let mut retries = 0;
    if person.groups.is_none() {
        // The result depends on earlier groups, so this node must know their last change.
        app.cluster.barrier(deadline).await?;
    }
    loop {
        let (linked, account) = find_account(app, &identity).await?;
        let login = match &account {
            Some(account) => Ok(account.login.clone()),
            None => Login::parse(&wanted),
        };
        let before = account.map(|account| (account.groups.clone(), account.group_role));
        let (groups_before, role_before) = before.unwrap_or_default();
        let rights = Rights::of(person, groups_before, role_before, &sign_in.groups);
        let rights = rights.ok_or_else(|| ApiError::unavailable(GROUPS_UNKNOWN))?;
        let lacks_groups = rights.lack_groups;
        let begun = match login {
            Ok(login) => {
                let command =
                    command(lifetime_ms(app, sign_in), rights, &secret, identity, login, linked);
                execute(app, command, deadline).await
            }
            Err(rejection) => Err(rejection.into()),
        };
        match begun {
            Ok(()) => {
                return Ok(Begun { secret, lacks_groups });
            }
            Err(ExecuteError::Rejected(rejection)) => match rejection.kind {
                RejectionKind::Outdated if retries < RETRIES_MAX => retries += 1,
                RejectionKind::Conflict | RejectionKind::Invalid => {
                    return Err(Refusal::Login {
                        identity,
                        rejection: explain(rejection, &wanted),
                        login: similar_login(&wanted),
                    });
                }
                _ => return Err(rejection.into()),
            },
            Err(error) => return Err(error.into()),
        }
        app.cluster.barrier(deadline).await?;
    }
}

/// A login is permanent, so people must see it before letters of their name are replaced.
fn explain(mut rejection: Rejection, wanted: &str) -> Rejection {
    if wanted.is_empty() {
        rejection.sentence =
            "your account needs a login, and the provider has sent none".to_owned();
    } else if Login::parse(wanted).is_err() {
        rejection.sentence = format!(
            "`{wanted:.100}` is not a valid login. Choose one with care, because you cannot change it later"
        );
    }
    rejection
}

/// Returns when a new session begins and ends.
fn lifetime_ms(app: &App, sign_in: &SignInSettings) -> Range<u64> {
    let now_ms = app.cluster.time_ms();
    let lasts_ms = u64::try_from(sign_in.session.as_millis()).unwrap_or(u64::MAX);
    now_ms..now_ms.saturating_add(lasts_ms)
}

fn command(
    lifetime_ms: Range<u64>,
    rights: Rights,
    secret: &TokenText,
    identity: IdentityHash,
    login: Login,
    linked: Option<Login>,
) -> SignIn {
    let hash = secret.hash();
    SignIn {
        session: SessionId::of(lifetime_ms.start, &hash),
        hash,
        expires_at_ms: lifetime_ms.end,
        identity,
        login,
        linked,
        role: Some(rights.role),
        groups: Some(rights.groups),
    }
}

async fn execute(app: &App, sign_in: SignIn, deadline: Instant) -> Result<(), ExecuteError> {
    let actor = Actor {
        login: Some(sign_in.login.clone()),
        token: None,
        session: Some(sign_in.session.clone()),
    };
    let request = Request::new(actor, SessionCommand::SignIn(sign_in));
    app.cluster.execute(request, deadline).await?;
    Ok(())
}

/// Returns to which account an identity was linked last, and that account if it still has this identity.
pub(super) async fn find_account(
    app: &App,
    identity: &IdentityHash,
) -> Result<(Option<Login>, Option<Arc<Account>>), ApiError> {
    let mut linked = app.cluster.read().linked_account(identity)?;
    if linked.is_none() {
        // Another node may have just linked it.
        app.cluster.barrier(Instant::now() + TIMEOUT).await?;
        linked = app.cluster.read().linked_account(identity)?;
    }
    let account = match &linked {
        Some(login) => app.cluster.read().account(login)?,
        None => None,
    };
    let account = account.filter(|account| account.identity == Some(*identity));
    Ok((linked, account))
}

/// Signs the browser in, and leads it to the page from which the visitor came.
fn welcome(
    app: &App,
    sign_in: &SignInSettings,
    next: &str,
    begun: &Begun,
) -> Result<Response, ApiError> {
    let public_url = &app.settings.public_url;
    let mut response = see_other(next)?;
    let headers = response.headers_mut();
    let seconds = sign_in.session.as_secs();
    cookies::sign_in(headers, &app.settings, &begun.secret, seconds)?;
    let have_effect =
        sign_in.groups.give_roles() || !app.cluster.access().named_groups().is_empty();
    if begun.lacks_groups && have_effect {
        LACKS_GROUPS.set(headers, public_url, "1", seconds)?
    } else {
        LACKS_GROUPS.delete(headers, public_url)?
    }
    Ok(response)
}
