//! Finds the token or the job with which the author of an event has acted.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Actor, Job, Login, SessionId};
use cratekeeper_services::app::App;

use crate::error::ApiError;

/// Returns the name of the token with which the author has acted.
pub fn token_name(app: &App, actor: &Actor) -> Result<Option<String>, ApiError> {
    let (Some(login), Some(token)) = (&actor.login, &actor.token) else {
        return Ok(None);
    };
    let account = app.cluster.read().account(login)?;
    let token = account.as_ref().and_then(|it| it.tokens.get(token));
    Ok(token.map(|token| token.name.clone()))
}

/// Returns the job that has acted in this session, unless a person did.
pub fn job(
    app: &App,
    login: Option<&Login>,
    session: Option<&SessionId>,
) -> Result<Option<Job>, ReadError> {
    let (Some(login), Some(session)) = (login, session) else {
        return Ok(None);
    };
    let session = app.cluster.read().session(login, session)?;
    Ok(session.and_then(|session| session.job.clone()))
}
