//! Identifies the visitors of web pages: by a cookie, or by a token that they have typed into a form.

use std::sync::Arc;

use cratekeeper_domain::{RequestId, Token, TokenText};
use cratekeeper_services::addresses::docs_url::krate_at;
use cratekeeper_services::app::App;
use http::HeaderValue;
use http::request::Parts;

use super::{Caller, tokens_are_known, unconfirmed};
use crate::error::{ApiError, ErrorKind};
use crate::request::cookies;
use crate::request::credential::{
    CredentialError, KnownClient, find_issued, find_reader, is_signed_in,
};

impl Caller {
    /// Returns whether the credential can be used for the web UI. Tokens for emergencies always can, so that no setting locks out everyone.
    pub fn may_sign_in(&self) -> bool {
        match self.token().and_then(|id| self.account.tokens.get(id)) {
            Some(token) => {
                token.for_emergencies || !self.app.settings.domain.sign_in.refuses_tokens
            }
            None => is_signed_in(&self.credential),
        }
    }

    /// Identifies the visitor of a page by the secret in a cookie. The second value is false if this node may have missed that it was
    /// revoked. This matters for forms, too, because the page that answers them can contain private data.
    pub async fn visiting(
        secret: &HeaderValue,
        parts: &Parts,
        app: &Arc<App>,
    ) -> (Option<Caller>, bool) {
        let confirmed = tokens_are_known(app).await;
        let caller = Caller::from_header(secret, parts, app).await.ok().filter(Caller::may_sign_in);
        (caller, confirmed)
    }

    /// Identifies the reader of documentation by the cookie for it. Returns `None` if the reader must sign in again.
    pub async fn reading_docs(parts: &Parts, app: &Arc<App>) -> Result<Option<Caller>, ApiError> {
        let sent = cookies::docs_readers(&parts.headers);
        if sent.is_empty() {
            return Ok(None);
        }
        if !tokens_are_known(app).await {
            return Err(unconfirmed());
        }
        let krate = krate_at(parts.uri.path());
        let found = find_reader(app, &sent, krate.as_ref()).await;
        match Caller::from_lookup(found.map_err(CredentialError::Unknown), parts, app) {
            Ok(caller) => Ok(Some(caller).filter(|it| {
                it.authenticate().is_ok() && (it.token().is_none() || it.may_sign_in())
            })),
            Err(error) if error.kind() == ErrorKind::Unauthenticated => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Identifies the owner of a token that someone has typed into a form. The token is in force.
    pub async fn with_token(app: &Arc<App>, token: &TokenText) -> Result<Caller, ApiError> {
        let caller = Caller::with_issued(app, token).await?;
        caller.authenticate()?;
        if let Some(id) = caller.token() {
            app.authentication.token_uses.note(id, caller.time_ms);
            // The line of such a request names no caller.
            tracing::info!(login = %caller.account.login, token = %id, "a form has presented a token");
        }
        Ok(caller)
    }

    /// Identifies someone who accepts an invitation. The leader checks whether that is still possible.
    pub async fn invited(app: &Arc<App>, invitation: &TokenText) -> Result<Caller, ApiError> {
        let caller = Caller::with_issued(app, invitation).await?;
        let token = caller.token().and_then(|token| caller.account.tokens.get(token));
        if token.is_some_and(Token::is_invitation) {
            return Ok(caller);
        }
        Err(ApiError::invalid("this is a token, not an invitation; sign in with it"))
    }

    async fn with_issued(app: &Arc<App>, token: &TokenText) -> Result<Caller, ApiError> {
        if !tokens_are_known(app).await {
            return Err(unconfirmed());
        }
        let known = KnownClient { presented: find_issued(app, token).await?, job: None };
        let request = RequestId(*uuid::Uuid::new_v4().as_bytes());
        Ok(Caller::new(app, known, request))
    }
}
