//! Jobs exchange their identity token for one that lasts longer, in the format of crates.io. GitHub's identity tokens expire after a few
//! minutes.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Request, State};
use axum::response::Response;
use cratekeeper_api::{ExchangedToken, IdentityToken};
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{Credential, Rejection, SessionCommand, SessionId, Timestamp, TokenText};
use cratekeeper_identity::{VerifiedToken, exchanged};
use cratekeeper_services::app::App;

use crate::error::{ApiError, ErrorKind, no_content};
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::credential::{find_job, grant_now};
use crate::request::job::{NewSession, begin, pin_ids};

/// Enough for a large workspace.
const TOKEN_LASTS_MS: u64 = 60 * 60 * 1000;

/// Exchange an OIDC token.
///
/// Returns a token with which the job can do everything that its pipeline may do, for 60 minutes. Only GitHub's jobs need this, because their
/// OIDC tokens expire after a few minutes. Their new token contains the OIDC token, and its time begins when that was issued. All other jobs can
/// send their OIDC token with each request, like any other token. The action `rust-lang/crates-io-auth-action` makes this call.
#[utoipa::path(
    post, path = "/api/v1/trusted_publishing/tokens", operation_id = "exchange_token", tag = "accounts",
    request_body = IdentityToken,
    responses(
        (status = 200, description = "The new token.", body = ExchangedToken),
        (status = 400, description = "The body is not valid JSON."),
        (status = 401, description = "The OIDC token is invalid, its issuer is not configured, or the job matches no trusted pipeline."),
    ),
    security(()),
)]
pub(crate) async fn exchange(
    State(app): State<Arc<App>>,
    body: IncomingBody,
) -> Result<Json<ExchangedToken>, ApiError> {
    let sent: IdentityToken = body.json().await?;
    let job = exchangeable(&app, &sent.jwt).await?;
    let (token, expires_at_ms) = match job.expires_after_exchange_s {
        // Most jobs only read, so nodes store nothing about this token.
        Some(expires_at_s) => {
            pin_ids(&app, &job).await?;
            (exchanged(&sent.jwt), expires_at_s * 1000)
        }
        None => {
            let (secret, expires_at_ms) = token_with_session(&app, &job).await?;
            (secret.as_str().to_owned(), expires_at_ms)
        }
    };
    Ok(Json(ExchangedToken { token, expires_at: Timestamp(expires_at_ms) }))
}

/// Returns a token for the job with this identity token, and the time at which it expires. It begins a session, so it is for clients that are about to
/// publish. They have calls of their own for this, revoke the token afterwards, and may publish again with the same identity token.
pub(crate) async fn token_for_job(
    app: &Arc<App>,
    identity_token: &str,
) -> Result<(TokenText, u64), ApiError> {
    let job = exchangeable(app, identity_token).await?;
    token_with_session(app, &job).await
}

async fn token_with_session(app: &App, job: &VerifiedToken) -> Result<(TokenText, u64), ApiError> {
    let secret = TokenText::from_random(random_bytes());
    let (hash, now_ms) = (secret.hash(), app.cluster.time_ms());
    let session = NewSession {
        id: SessionId::of(now_ms, &hash),
        hash,
        expires_at_ms: now_ms + TOKEN_LASTS_MS,
    };
    begin(app, job, &session).await?;
    Ok((secret, session.expires_at_ms))
}

async fn exchangeable(
    app: &Arc<App>,
    identity_token: &str,
) -> Result<Arc<VerifiedToken>, ApiError> {
    let (job, presented) = find_job(app, identity_token).await?;
    // Otherwise, the job could get a token that does not work.
    grant_now(app, &presented, &app.cluster.access())?;
    if job.is_exchanged {
        // Otherwise, it could be extended again and again.
        let sentence = "this token was already exchanged; send it as it is";
        return Err(Rejection::unauthenticated(sentence).into());
    }
    Ok(job)
}

/// Revoke an exchanged token.
///
/// The token to revoke is the one in the header `authorization`. Tokens that are unknown, expired or already revoked need nothing more. That of a GitHub
/// job whose pipeline can only read works until it expires, so that builds write nothing.
#[utoipa::path(
    delete, path = "/api/v1/trusted_publishing/tokens", operation_id = "revoke_exchanged_token", tag = "accounts",
    responses(
        (status = 204, description = "The token does not work any more, unless it can only read."),
        (status = 400, description = "The token does not come from an exchange."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn revoke(
    State(app): State<Arc<App>>,
    request: Request,
) -> Result<Response, ApiError> {
    let (mut parts, _body) = request.into_parts();
    let revoked = async {
        let caller = Caller::from_request_parts(&mut parts, &app).await?;
        if caller.has_exchanged_token() {
            return caller.end_job().await;
        }
        let Credential::Session(session) = &caller.credential else {
            return Err(ApiError::invalid(
                "this token does not come from an exchange; revoke it with `cratekeeper token revoke`",
            ));
        };
        let command =
            SessionCommand::End { login: session.login.clone(), session: session.id.clone() };
        caller.execute(command).await?;
        Ok(())
    };
    match revoked.await {
        Err(error) if error.kind() != ErrorKind::Unauthenticated => Err(error),
        _ => Ok(no_content()),
    }
}
