//! Finds out who has sent a credential: a token of this registry, the secret of a session, or the identity token of a job.

use std::sync::{Arc, LazyLock};

use cratekeeper_base::{Handles, SizedCache};
use cratekeeper_cluster::{PresentedCredential, ReadError};
use cratekeeper_domain::{
    Access, CanonicalName, Credential, Grant, Rejection, Scope, TokenHash, TokenText, Visibility,
};
use cratekeeper_identity::{Fingerprint, VerifiedToken, is_identity_token};
use cratekeeper_services::app::App;
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue};
use metrics::Counter;
use tokio::time::Instant;

use crate::error::ApiError;
use crate::limits::TOKEN_CONFIRMATION_TIME_MAX;
use crate::request::authorization::{secret_in, token_in};
use crate::request::contact::serves_without_quorum;
use crate::request::cookies;
use crate::request::docs_cookie::DocsCookie;
use crate::request::job::session_of;

/// Maximum number of tokens in [`HASHES`], enough for those in use at the same time.
const HASHES_MAX: usize = 4_096;

/// Hashes of the tokens and session secrets in use. SHA-256 is slow on processors without instructions for it, and each request would need it
/// twice: for the checksum in the token, too. Unknown tokens are never added.
static HASHES: LazyLock<SizedCache<Fingerprint, TokenHash>> =
    LazyLock::new(|| SizedCache::with_entries(HASHES_MAX));

/// A client with a known credential, which may not be in force.
pub(super) struct KnownClient {
    pub(super) presented: PresentedCredential,
    /// Set if the client has sent an identity token.
    pub(super) job: Option<Arc<VerifiedToken>>,
}

/// The reason why a credential identifies no client.
pub(super) enum CredentialError {
    /// The text does not have the syntax of a credential.
    Malformed(Rejection),
    /// The registry does not know the credential, or the lookup failed.
    Unknown(ApiError),
}

impl CredentialError {
    pub(super) fn into_error(self) -> ApiError {
        match self {
            CredentialError::Malformed(rejection) => rejection.into(),
            CredentialError::Unknown(error) => error,
        }
    }
}

/// Identifies the client. Waits if other nodes may know more than this one, or if the keys of an issuer are needed.
pub(super) async fn find(app: &App, header: &HeaderValue) -> Result<KnownClient, CredentialError> {
    let text = header.to_str().map_err(|_| {
        let sentence = "invalid `authorization` header: expected printable ASCII";
        CredentialError::Malformed(Rejection::unauthenticated(sentence))
    })?;
    let secret = secret_in(text).map_err(CredentialError::Malformed)?;
    // No token of this registry has this shape.
    if is_identity_token(&secret) {
        let (job, presented) =
            Box::pin(find_job(app, &secret)).await.map_err(CredentialError::Unknown)?;
        return Ok(KnownClient { presented, job: Some(job) });
    }

    let fingerprint = Fingerprint::of(&secret);
    let cached = HASHES.get(&fingerprint);
    let hash = match cached {
        Some(hash) => hash,
        None => token_in(text).map_err(CredentialError::Malformed)?.hash(),
    };
    let presented = find_token(app, &hash).await.map_err(CredentialError::Unknown)?;
    if cached.is_none() {
        HASHES.put(fingerprint, hash);
    }
    Ok(KnownClient { presented, job: None })
}

/// Like [`find`], for a reader of documentation, who sends only a cookie. Scripts in documentation can add
/// others, even that of an account of their author. So this prefers one that can read the documentation.
pub(super) async fn find_reader(
    app: &App,
    sent: &[DocsCookie],
    krate: Option<&CanonicalName>,
) -> Result<KnownClient, ApiError> {
    let known = || -> Result<Vec<PresentedCredential>, ReadError> {
        sent.iter().map(|cookie| cookie.verify(app)).filter_map(Result::transpose).collect()
    };
    let mut found = known()?;
    // Without a quorum, a restarted node cannot get the old key, so the reader needs a new cookie.
    if found.is_empty() && !serves_without_quorum(app) {
        // Another node may have just issued it, perhaps with the key of a new leader.
        catch_up(app).await?;
        found = known()?;
    }
    let access = app.cluster.access();
    let may_read = |reader: &PresentedCredential| {
        let Ok(grant) = grant_now(app, reader, &access) else {
            return (false, false);
        };
        let allowed = reader.account.permits(grant, Scope::Read, None);
        let visibility = Visibility::new(Arc::clone(&access), Some(Arc::clone(&reader.account)))
            .with(grant, app.is_public());
        let sees = |krate: &CanonicalName| app.cluster.can_see(&visibility, krate).unwrap_or(false);
        (allowed.is_ok(), krate.is_none_or(sees))
    };
    // In a tie, the last one wins, because browsers first send the cookies for a part of the documentation.
    let presented = found.into_iter().max_by_key(may_read).ok_or_else(unknown_token)?;
    Ok(KnownClient { presented, job: None })
}

/// Like [`find`], but never waits. Also returns the hash of what the client has sent.
pub(super) fn find_now(app: &App, header: &HeaderValue) -> Option<(TokenHash, KnownClient)> {
    let secret = secret_in(header.to_str().ok()?).ok()?;
    if is_identity_token(&secret) {
        let job = app.authentication.issuers.verified(&secret, app.cluster.time_ms())?;
        let presented = trusted(app, &job).ok()?;
        return Some((TokenHash(job.hash), KnownClient { presented, job: Some(job) }));
    }
    let fingerprint = Fingerprint::of(&secret);
    let cached = HASHES.get(&fingerprint);
    let hash = match cached {
        Some(hash) => hash,
        None => TokenText::parse(&secret).ok()?.hash(),
    };
    let presented = app.cluster.read().token(&hash).ok()??;
    if cached.is_none() {
        HASHES.put(fingerprint, hash);
    }
    Some((hash, KnownClient { presented, job: None }))
}

/// Returns the hash of the credential in `headers`, or in the cookie of a page or documentation, if this node knows it and it is in force.
pub(crate) fn known_credential(app: &App, headers: &HeaderMap) -> Option<TokenHash> {
    let cookie = || cookies::secret(headers, &app.settings.public_url);
    let (hash, presented) = match headers.get(AUTHORIZATION).cloned().or_else(cookie) {
        Some(header) => find_now(app, &header).map(|(hash, known)| (hash, known.presented))?,
        None => {
            let mut sent = cookies::docs_readers(headers).into_iter();
            sent.find_map(|cookie| Some((cookie.hash, cookie.verify(app).ok()??)))?
        }
    };
    grant_now(app, &presented, &app.cluster.access()).ok()?;
    Some(hash)
}

pub(crate) fn count_check(outcome: &'static str) {
    static CHECKS: Handles<&str, Counter> = Handles::empty();
    let create = || metrics::counter!("cratekeeper_token_checks_total", "outcome" => outcome);
    CHECKS.get(outcome, create).increment(1);
}

/// Returns what a credential allows, or why it is not in force.
pub(crate) fn grant_now<'a>(
    app: &App,
    presented: &'a PresentedCredential,
    access: &'a Access,
) -> Result<Grant<'a>, Rejection> {
    let rules = &app.settings.domain.sign_in;
    presented.credential.authenticate(&presented.account, access, rules, app.cluster.time_ms())
}

/// Returns whether this is the session of a person. The API does not accept them, so that no other site can use the browser for it.
pub(super) fn is_signed_in(credential: &Credential) -> bool {
    matches!(credential, Credential::Session(session) if session.job.is_none())
}

async fn find_token(app: &App, hash: &TokenHash) -> Result<PresentedCredential, ApiError> {
    let mut found = app.cluster.read().token(hash)?;
    if found.is_none() {
        // Another node may have just issued the token, and then "unknown" would be wrong.
        catch_up(app).await?;
        found = app.cluster.read().token(hash)?;
    }
    Ok(found.ok_or_else(unknown_token)?)
}

fn unknown_token() -> Rejection {
    Rejection::unauthenticated("unknown token; log in with a token that this registry issued")
}

/// Verifies the identity token of a job, and returns the account as which it may act.
pub(crate) async fn find_job(
    app: &App,
    token: &str,
) -> Result<(Arc<VerifiedToken>, PresentedCredential), ApiError> {
    let job = app.authentication.issuers.verify(token, app.cluster.time_ms()).await?;
    let mut presented = trusted(app, &job);
    if presented.is_err() {
        // Another node may have just recorded the trusted pipeline.
        catch_up(app).await?;
        presented = trusted(app, &job);
    }
    Ok((job, presented?))
}

/// Returns the account as which a job may act.
fn trusted(app: &App, job: &VerifiedToken) -> Result<PresentedCredential, ApiError> {
    let mut presented = app.cluster.job::<ApiError>(&TokenHash(job.hash), || {
        let access = app.cluster.access();
        let trust = access.trust_for(&job.issuer, &job.claims)?;
        let account = app.cluster.read().account(&trust.login)?.ok_or_else(|| {
            let sentence = format!("there is no account `{}` for this job", trust.login);
            Rejection::unauthenticated(sentence)
        })?;
        // The job may have revoked its token.
        let session = session_of(job, &trust.id);
        if let Some(session) = app.cluster.read().session(&trust.login, &session)? {
            let rules = &app.settings.domain.sign_in;
            session.authenticate(&account, &access, rules, app.cluster.time_ms())?;
        }
        Ok(PresentedCredential {
            account,
            credential: Credential::Job {
                trust: trust.id.clone(),
                issued_at_ms: job.issued_at_s * 1000,
                expires_at_ms: 0,
            },
        })
    })?;
    // An exchange changes this, but not the hash.
    if let Credential::Job { expires_at_ms, .. } = &mut presented.credential {
        *expires_at_ms = job.accepted_until_ms();
    }
    Ok(presented)
}

/// Returns when this node has caught up with everything acknowledged so far.
async fn catch_up(app: &App) -> Result<(), ApiError> {
    let deadline = Instant::now() + TOKEN_CONFIRMATION_TIME_MAX;
    match app.cluster.barrier(deadline).await {
        Ok(()) => Ok(()),
        Err(ReadError::Behind | ReadError::NotReady) => Err(ApiError::unavailable(
            "cannot check whether this token is valid at the moment; try again",
        )),
        Err(error @ ReadError::Storage(_)) => Err(error.into()),
    }
}

/// Returns the token of an account. Secrets of sessions are no tokens that people can use elsewhere.
pub(super) async fn find_issued(
    app: &App,
    token: &TokenText,
) -> Result<PresentedCredential, ApiError> {
    let presented = find_token(app, &token.hash()).await?;
    match presented.credential {
        Credential::Token(_) => Ok(presented),
        Credential::Session(_) | Credential::Job { .. } => Err(secret_of_session()),
    }
}

/// The answer to someone who uses the secret of a session as a token.
pub(super) fn secret_of_session() -> ApiError {
    let sentence = "this is the secret of a session; use a token that the registry issued to you";
    Rejection::unauthenticated(sentence).into()
}

/// Returns the token or password in the header. Tools that have none may send an empty password.
pub(crate) fn sent_secret(headers: &HeaderMap) -> Option<String> {
    let header = headers.get(AUTHORIZATION)?;
    // A malformed header is not anonymous. The error says what is wrong with it.
    let text = header.to_str().unwrap_or("malformed");
    let secret = secret_in(text).map_or_else(|_| text.to_owned(), String::from);
    (!secret.is_empty()).then_some(secret)
}
