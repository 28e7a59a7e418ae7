//! Begins the sessions of jobs. Reads need none, so they write nothing.

use std::time::Duration;

use cratekeeper_cluster::{ExecuteError, Request};
use cratekeeper_domain::{
    Actor, BeginJob, Login, RejectionKind, Scope, SessionCommand, SessionId, TokenHash, TrustId,
};
use cratekeeper_identity::VerifiedToken;
use cratekeeper_services::app::App;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use crate::error::ApiError;

/// Longer than an election. cargo still waits for the change itself.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(5);

/// A session to begin, and the hash of its secret.
pub(crate) struct NewSession {
    pub id: SessionId,
    pub hash: TokenHash,
    pub expires_at_ms: u64,
}

/// Returns the author of the changes of a job. Its first change begins a session, which the others share.
pub(super) async fn author(
    app: &App,
    login: &Login,
    trust: &TrustId,
    job: &VerifiedToken,
) -> Result<Actor, ApiError> {
    let id = session_of(job, trust);
    if app.cluster.read().session(login, &id)?.is_some() {
        return Ok(in_session(login.clone(), id));
    }
    let session =
        NewSession { id, hash: TokenHash(job.hash), expires_at_ms: job.job_lasts_until_ms() };
    begin(app, job, &session).await
}

/// Returns the ID of the session that a job has after its first change. All nodes choose the same one.
pub(super) fn session_of(job: &VerifiedToken, trust: &TrustId) -> SessionId {
    // If the pipeline is removed and trusted again, another session begins, because the old one has ended.
    let mut distinct = Sha256::new_with_prefix(trust.as_str());
    // Not the text of the token: its holder can derive a second valid signature from one for ES256, which would escape a revocation.
    for (name, value) in &job.claims {
        for part in [name.as_str(), "=", value.as_str(), "\n"] {
            distinct.update(part);
        }
    }
    let hash = TokenHash(distinct.finalize().into());
    SessionId::of(job.issued_at_s * 1000, &hash)
}

/// Begins the session of the first job of a pipeline, which pins the IDs of its repository. Otherwise, the next owner of its name
/// could use a pipeline that only reads.
pub(crate) async fn pin_ids(app: &App, job: &VerifiedToken) -> Result<(), ApiError> {
    let access = app.cluster.access();
    let trust = access.trust_for(&job.issuer, &job.claims)?;
    if !access.ids_to_pin(trust, &job.claims).is_empty() {
        author(app, &trust.login, &trust.id, job).await?;
    }
    Ok(())
}

/// Ends a job, so that no node accepts its token any more. If it has changed nothing, it has no session yet, so this records one that is over.
/// The token of a pipeline that only reads continues to work until it expires: most jobs are builds, and each of them would add an event.
pub(super) async fn end(
    app: &App,
    login: &Login,
    trust: &TrustId,
    job: &VerifiedToken,
) -> Result<(), ApiError> {
    let id = session_of(job, trust);
    if app.cluster.read().session(login, &id)?.is_none() {
        let access = app.cluster.access();
        let trusted = access.trusts.get(trust);
        if trusted.is_some_and(|it| Scope::only_read(&it.trust.scopes)) {
            return Ok(());
        }
        let session = NewSession {
            id: id.clone(),
            hash: TokenHash(job.hash),
            expires_at_ms: job.issued_at_s * 1000,
        };
        begin(app, job, &session).await?;
    }
    // Another node may have begun the session in the meantime.
    let command = SessionCommand::End { login: login.clone(), session: id.clone() };
    let request = Request::new(in_session(login.clone(), id), command);
    let deadline = Instant::now() + BEGIN_TIMEOUT;
    match app.cluster.execute(request, deadline).await {
        // It is over.
        Err(ExecuteError::Rejected(it)) if it.kind == RejectionKind::Unauthenticated => Ok(()),
        ended => ended.map(|_| ()).map_err(ApiError::from),
    }
}

/// Begins a session of a job, unless it has begun, and returns the author of the changes in it.
pub(crate) async fn begin(
    app: &App,
    job: &VerifiedToken,
    session: &NewSession,
) -> Result<Actor, ApiError> {
    let deadline = Instant::now() + BEGIN_TIMEOUT;
    match begin_once(app, job, session, deadline).await {
        // The trusted pipelines have changed, and this node did not know it yet.
        Err(ExecuteError::Rejected(rejection)) if rejection.kind == RejectionKind::Outdated => {
            app.cluster.barrier(deadline).await?;
            Ok(begin_once(app, job, session, deadline).await?)
        }
        begun => Ok(begun?),
    }
}

async fn begin_once(
    app: &App,
    job: &VerifiedToken,
    session: &NewSession,
    deadline: Instant,
) -> Result<Actor, ExecuteError> {
    let access = app.cluster.access();
    let login = access.trust_for(&job.issuer, &job.claims)?.login.clone();
    let actor = in_session(login.clone(), session.id.clone());
    let command = SessionCommand::BeginJob(BeginJob {
        session: session.id.clone(),
        hash: session.hash,
        expires_at_ms: session.expires_at_ms,
        issuer: job.issuer.clone(),
        claims: job.claims.clone(),
        login,
    });
    // The change itself has the ID of the client's request.
    let request = Request::new(actor.clone(), command);
    app.cluster.execute(request, deadline).await?;
    Ok(actor)
}

fn in_session(login: Login, session: SessionId) -> Actor {
    Actor { login: Some(login), token: None, session: Some(session) }
}
