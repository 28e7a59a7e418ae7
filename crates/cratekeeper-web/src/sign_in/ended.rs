//! `POST /login/ended`: the provider reports that a person has signed out there. Its token is the proof, so any site may send it.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use cratekeeper_domain::{AccountCommand, Actor, IdentityHash};
use cratekeeper_http::error::ApiError;
use cratekeeper_identity::IdentityFault;
use http::HeaderMap;

use super::no_provider;
use super::returned::find_account;
use crate::PageState;
use crate::form::Form;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Ends all sessions of the person.
pub(crate) async fn end_sessions(
    State(pages): State<Arc<PageState>>,
    headers: HeaderMap,
    body: Body,
) -> Result<(), ApiError> {
    let app = &pages.app;
    let sign_in = app.authentication.sign_in.as_ref().ok_or_else(no_provider)?;
    let form = Form::read(app, &headers, body).await?;
    let signed_out =
        sign_in.provider.signed_out(form.text("logout_token"), app.cluster.time_ms()).await;
    // Providers expect 400 for a token that is not accepted.
    let (issuer, subject) = signed_out.map_err(|fault| match fault {
        IdentityFault::Invalid(_) => ApiError::invalid(fault.to_string()),
        IdentityFault::Unavailable(_) | IdentityFault::Misconfigured(_) => fault.into(),
    })?;
    let (_, account) = find_account(app, &IdentityHash::of(&issuer, &subject)).await?;
    if let Some(account) = account {
        let command = AccountCommand::EndSessions { login: account.login.clone() };
        app.cluster.execute_within(Actor::default(), command.into(), TIMEOUT).await?;
    }
    Ok(())
}
