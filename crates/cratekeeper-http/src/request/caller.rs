//! Identifies the caller of a request, and what they may do.

mod visitor;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use cratekeeper_cluster::{CommandOutcome, DryRunEvents, Reason, Request};
use cratekeeper_domain::{
    Access, Account, Actor, Command, Credential, Grant, Job, PackageId, Rejection, RequestId,
    Scope, TokenId, Visibility,
};
use cratekeeper_identity::VerifiedToken;
use cratekeeper_services::app::{App, ReadAccess};
use futures::future::BoxFuture;
use http::HeaderValue;
use http::header::AUTHORIZATION;
use http::request::Parts;
use tokio::time::Instant;

use crate::error::{ApiError, ErrorKind};
use crate::limits::TOKEN_CONFIRMATION_TIME_MAX;
use crate::request::browser::{is_from_page, is_password};
use crate::request::credential::{
    CredentialError, KnownClient, count_check, find, find_now, is_signed_in, secret_of_session,
};
use crate::request::job;
use crate::request::lacking_members;
use crate::request::log_fields::LogFields;
use crate::request::reading::only_reads;

/// For a token that may publish but not read: cargo shows this when it asks for `config.json`.
const READ_SCOPE_HINT: &str =
    ". cargo needs the scope `read` for every command here, because it reads the index first";

/// A client with a known credential. [`Caller::require`] checks what it allows.
#[derive(Clone)]
pub struct Caller {
    pub account: Arc<Account>,
    pub credential: Credential,
    /// The identity token of a job that may have no session yet.
    job: Option<Arc<VerifiedToken>>,
    access: Arc<Access>,
    /// When the request arrived. The credential must be in force at this time.
    time_ms: u64,
    request: RequestId,
    pub(crate) log: Option<LogFields>,
    app: Arc<App>,
}

impl Caller {
    fn new(app: &Arc<App>, known: KnownClient, request: RequestId) -> Caller {
        let KnownClient { presented, job } = known;
        Caller {
            account: presented.account,
            credential: presented.credential,
            job,
            access: app.cluster.access(),
            time_ms: app.cluster.time_ms(),
            request,
            log: None,
            app: Arc::clone(app),
        }
    }

    /// Checks whether the caller may do what `scope` names. Uses the data of this node; the leader checks every command again.
    pub fn require(&self, scope: Scope, package: Option<&PackageId>) -> Result<(), ApiError> {
        Ok(self.account.permits(self.authenticate()?, scope, package)?)
    }

    /// Checks whether the caller may read packages. [`App::visibility`] decides which ones.
    pub fn may_read(&self) -> Result<(), ApiError> {
        if self.app.settings.read_access == ReadAccess::Public {
            return Ok(());
        }
        self.account.permits(self.authenticate()?, Scope::Read, None).map_err(|mut rejection| {
            rejection.sentence.push_str(READ_SCOPE_HINT);
            rejection.into()
        })
    }

    /// Returns what the credential allows, or why it was not in force when the request arrived. Many handlers first validate the request,
    /// and then return that reason.
    pub fn authenticate(&self) -> Result<Grant<'_>, ApiError> {
        let rules = &self.app.settings.domain.sign_in;
        Ok(self.credential.authenticate(&self.account, &self.access, rules, self.time_ms)?)
    }

    /// Returns whether the credential can read only the packages that match its patterns.
    pub(crate) fn reads_only_some(&self) -> bool {
        self.authenticate().is_ok_and(|grant| grant.reads_only().is_some())
    }

    /// Returns whether the caller is a job of a pipeline.
    pub fn is_job(&self) -> bool {
        self.authenticate().is_ok_and(|grant| grant.is_job())
    }

    /// Returns the name of the issuer of a job, and its repository, project or service account.
    pub(super) fn project(&self) -> Option<(&str, &str)> {
        let (url, source) = match (&self.job, &self.credential) {
            (Some(token), _) => (&token.issuer, Job::source_in(&token.claims)?),
            (None, Credential::Session(session)) => {
                let job = session.job.as_ref()?;
                let trusted = self.access.trusts.get(&job.trust)?;
                (&trusted.trust.issuer, job.source.as_deref()?)
            }
            (None, _) => return None,
        };
        Some((self.app.settings.domain.issuers.get(url)?, source))
    }

    /// Returns whether the caller is a job that has exchanged its identity token without a session.
    pub(crate) fn has_exchanged_token(&self) -> bool {
        self.job.as_ref().is_some_and(|job| job.is_exchanged)
    }

    /// Revokes the identity token of a job.
    pub(crate) async fn end_job(&self) -> Result<(), ApiError> {
        match (&self.job, &self.credential) {
            (Some(job), Credential::Job { trust, .. }) => {
                job::end(&self.app, &self.account.login, trust, job).await
            }
            _ => Ok(()),
        }
    }

    /// Returns the token with which the caller has identified itself.
    pub fn token(&self) -> Option<&TokenId> {
        match &self.credential {
            Credential::Token(token) => Some(token),
            Credential::Session(_) | Credential::Job { .. } => None,
        }
    }

    /// Authenticates the caller again, with newer data. Only streams need this, because they stay open.
    pub fn refresh(&mut self, account: Arc<Account>) {
        if let Credential::Session(session) = &self.credential
            && let Ok(Some(newer)) = self.app.cluster.read().session(&session.login, &session.id)
        {
            self.credential = Credential::Session(newer);
        }
        self.access = self.app.cluster.access();
        self.time_ms = self.app.cluster.time_ms();
        self.account = account;
    }

    /// Executes `command` for the caller, within the time that a client waits for an answer.
    pub fn execute(
        &self,
        command: impl Into<Command>,
    ) -> BoxFuture<'_, Result<CommandOutcome, ApiError>> {
        let command = command.into();
        Box::pin(async move { self.submit(self.request(command).await?).await })
    }

    /// Like [`Caller::execute`], for requests that need several commands. Only the first one can have the ID of the request.
    pub fn execute_another(
        &self,
        command: impl Into<Command>,
    ) -> BoxFuture<'_, Result<CommandOutcome, ApiError>> {
        let command = command.into();
        Box::pin(async move { self.submit(Request::new(self.author().await?, command)).await })
    }

    /// Fails if the leader would reject `command`, so that nothing is received or stored for it. Otherwise, returns the expected events.
    pub fn dry_run(
        &self,
        command: impl Into<Command>,
    ) -> BoxFuture<'_, Result<DryRunEvents, ApiError>> {
        let command = command.into();
        Box::pin(async move {
            let deadline = Instant::now() + self.app.settings.publish_deadline;
            let request = self.request(command).await?;
            Ok(self.app.cluster.dry_run(&request, deadline).await?)
        })
    }

    /// Sends a request to the leader, and waits for its outcome.
    async fn submit(&self, request: Request) -> Result<CommandOutcome, ApiError> {
        let deadline = Instant::now() + self.app.settings.publish_deadline;
        // Each CI job ends its own session, and no one would read a warning about that.
        let ends_job = matches!(request.command, Command::Session(_)) && self.is_job();
        let restricts = request.command.can_restrict_reads() && !ends_job;
        let outcome = self.app.cluster.execute(request, deadline).await?;
        if restricts {
            lacking_members::note(&self.app, outcome.sequence).await;
        }
        Ok(outcome)
    }

    /// Returns a request that executes `command` for the caller. It has the ID of the client's request, so all others need [`Request::new`].
    pub async fn request(&self, command: impl Into<Command>) -> Result<Request, ApiError> {
        let command = command.into();
        Ok(Request { actor: self.author().await?, request: self.request, command })
    }

    /// Returns the author of the caller's changes. The first change of a job begins its session.
    pub fn author(&self) -> BoxFuture<'_, Result<Actor, ApiError>> {
        Box::pin(async move {
            let (Some(job), Credential::Job { trust, .. }) = (&self.job, &self.credential) else {
                return Ok(self.actor());
            };
            // The leader does not check whether the identity token has expired.
            self.authenticate()?;
            job::author(&self.app, &self.account.login, trust, job).await
        })
    }

    /// Like [`Caller::author`], but never begins a session, because reads write nothing. For a job without one, this is only its account.
    pub fn actor(&self) -> Actor {
        let session = match &self.credential {
            Credential::Session(session) => Some(session.id.clone()),
            Credential::Token(_) | Credential::Job { .. } => None,
        };
        Actor { login: Some(self.account.login.clone()), token: self.token().cloned(), session }
    }

    /// Identifies the caller by the `authorization` header. A read fails if this node may have missed a revocation.
    pub(super) fn identify<'a>(
        parts: &'a Parts,
        app: &'a Arc<App>,
    ) -> BoxFuture<'a, Result<Caller, ApiError>> {
        Box::pin(async move {
            // Commands need no check here, because the leader validates the credential. All other calls do: see `confirmed.rs`. The check must come
            // first, because the data about the credential may change during the wait.
            if only_reads(&parts.method, &parts.uri)
                && parts.headers.contains_key(AUTHORIZATION)
                && !tokens_are_known(app).await
            {
                return Err(unconfirmed());
            }
            Caller::identify_here(parts, app).await
        })
    }

    /// Like [`Caller::identify`], for a request that `Cluster::immediate_read` has admitted. Returns only a caller with the scope `read`.
    pub(crate) fn identify_reader_now(app: &Arc<App>, header: &HeaderValue) -> Option<Caller> {
        let (_, known) = find_now(app, header)?;
        let mut caller = Caller::new(app, known, RequestId::default());
        if is_signed_in(&caller.credential) || caller.require(Scope::Read, None).is_err() {
            return None;
        }

        caller.note_token_use();
        caller.attach_log(LogFields::default());
        Some(caller)
    }

    /// Identifies the caller with the data of this node, which may be outdated if the node has lost contact.
    pub(super) fn identify_here<'a>(
        parts: &'a Parts,
        app: &'a Arc<App>,
    ) -> BoxFuture<'a, Result<Caller, ApiError>> {
        Box::pin(async move {
            let header = parts.headers.get(AUTHORIZATION).ok_or_else(|| {
                Rejection::unauthenticated(format!(
                    "this needs a token: see {}/me for how to get one, then run `cargo login --registry {}`. If cargo already has one, run `cargo update --dry-run`, so that it learns that reading needs it",
                    app.settings.public_url, app.settings.registry_name
                ))
            })?;
            let is_password = header.to_str().is_ok_and(is_password);
            if is_password && !parts.method.is_safe() && is_from_page(&parts.headers) {
                return Err(ApiError::forbidden(
                    "web pages cannot change anything with a password that the browser remembers; use a client such as cargo or npm, or the pages of the registry",
                ));
            }
            let caller = Caller::from_header(header, parts, app).await?;
            if is_signed_in(&caller.credential) {
                return Err(secret_of_session());
            }
            Ok(caller)
        })
    }

    async fn from_header(
        header: &HeaderValue,
        parts: &Parts,
        app: &Arc<App>,
    ) -> Result<Caller, ApiError> {
        Caller::from_lookup(find(app, header).await, parts, app)
    }

    /// Turns the result of a credential lookup into a caller. Counts that result, notes the use of a token, and passes the caller to the log.
    fn from_lookup(
        found: Result<KnownClient, CredentialError>,
        parts: &Parts,
        app: &Arc<App>,
    ) -> Result<Caller, ApiError> {
        let request = parts.extensions.get::<RequestId>().copied();
        let caller = found.map(|known| Caller::new(app, known, request.unwrap_or_default()));
        let outcome = match &caller {
            Ok(caller) if caller.authenticate().is_ok() => "accepted",
            Ok(_) => "refused",
            Err(CredentialError::Malformed(_)) => "malformed",
            Err(CredentialError::Unknown(error)) if error.kind() == ErrorKind::Unauthenticated => {
                "unknown"
            }
            Err(CredentialError::Unknown(_)) => "failed",
        };
        count_check(outcome);

        let mut caller = caller.map_err(CredentialError::into_error)?;
        if outcome == "accepted" {
            caller.note_token_use();
        }
        if let Some(log) = parts.extensions.get::<LogFields>() {
            caller.attach_log(log.clone());
        }
        Ok(caller)
    }

    fn note_token_use(&self) {
        if let Some(token) = self.token() {
            self.app.authentication.token_uses.note(token, self.time_ms);
        }
    }

    fn attach_log(&mut self, log: LogFields) {
        log.set_caller(self.account.login.as_str(), self.token().cloned());
        self.log = Some(log);
    }
}

/// Returns which packages a client can see. Without an identified caller, it sees those without a reading limit.
pub fn visibility_for(app: &App, caller: Option<&Caller>) -> Visibility {
    let account = caller.map(|caller| Arc::clone(&caller.account));
    let visibility = Visibility::new(app.cluster.access(), account);
    match caller.map(Caller::authenticate) {
        Some(Ok(grant)) => visibility.with(grant, app.is_public()),
        // A handler rejects credentials that are not in force.
        Some(Err(_)) | None => visibility,
    }
}

/// Whether this node knows which tokens were revoked. Without contact to a majority, it may have missed it. Changes do not need this check:
/// the leader validates them.
async fn tokens_are_known(app: &App) -> bool {
    let deadline = Instant::now() + TOKEN_CONFIRMATION_TIME_MAX;
    app.cluster.knows_tokens(deadline).await
}

/// The answer while this node does not know which tokens were revoked.
pub fn unconfirmed() -> ApiError {
    Reason::UnknownTokens.into()
}

impl FromRequestParts<Arc<App>> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Caller, ApiError> {
        Caller::identify(parts, app).await
    }
}
