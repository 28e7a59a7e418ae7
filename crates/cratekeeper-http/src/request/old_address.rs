//! What differs for requests to an old address: they can contain a token of the old registry, and they lead only to packages of one format.

use axum::extract::{MatchedPath, Request};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::{Rejection, TokenHash, TokenText};
use cratekeeper_identity::unverified_issuer;
use cratekeeper_services::addresses::{OldAddress, OldRequest};
use cratekeeper_services::app::App;
use cratekeeper_services::authentication::old_tokens::{
    CHECK_HEADER, OldTokenStatus, REFUSED_TIME,
};
use futures::future::BoxFuture;
use http::HeaderValue;
use http::header::AUTHORIZATION;
use http::request::Parts;

use crate::error::ApiError;
use crate::request::client_address::ClientAddress;
use crate::request::credential::sent_secret;
use crate::request::log_fields::LogFields;
use crate::request::reading::only_reads;

/// What the log has instead of a login. No account can have this name.
const IN_THE_LOG: &str = "(old token)";

/// A credential that is not from this registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OldToken {
    /// It counts as no token.
    Ignored,
    /// The old registry accepts it, so it reads packages without a reading limit.
    Reads,
}

/// Returns the answer to a request for an old address that no client of its format sends.
pub fn refusal(app: &App, request: &Request) -> Option<ApiError> {
    let old = request.extensions().get::<OldRequest>()?;
    let has_route = request.extensions().get::<MatchedPath>().is_some();
    (!old.is_known || !has_route).then(|| {
        let (noun, url) = (old.address.format.noun(), &app.settings.public_url);
        let advice = if request.uri().path() == "/files" && !request.method().is_safe() { ". Remove properties such as `;build=7` from the path" } else { "" };
        ApiError::missing(format!(
            "there is nothing at this address: it only serves {noun}s, and the registry has moved to {url}{advice}"
        ))
    })
}

/// Counts a request to an old address. Returns `None` unless it has a credential of another registry, and fails if that cannot read as it wants to.
pub(crate) fn old_token<'a>(
    app: &'a App,
    address: &'a OldAddress,
    parts: &'a Parts,
) -> BoxFuture<'a, Result<Option<OldToken>, ApiError>> {
    Box::pin(async move {
        let Some(credential) = parts.headers.get(AUTHORIZATION) else {
            count(address, "none");
            return Ok(None);
        };
        if is_ours(app, parts, credential) {
            count(address, "current");
            return Ok(None);
        }
        if let Some(log) = parts.extensions.get::<LogFields>() {
            log.set_caller(IN_THE_LOG, None);
        }
        let is_needed = !app.is_public()
            && only_reads(&parts.method, &parts.uri)
            && !parts.headers.contains_key(CHECK_HEADER);
        let Some(tokens) = app.authentication.old_tokens.as_ref().filter(|_| is_needed) else {
            count(address, "ignored");
            return Ok(Some(OldToken::Ignored));
        };
        let client = parts.extensions.get::<ClientAddress>();
        let verdict =
            tokens.check(credential, client.map(|it| it.network()), app.cluster.time_ms()).await;
        let label = match verdict {
            OldTokenStatus::Accepted => "old",
            OldTokenStatus::Refused | OldTokenStatus::Ended | OldTokenStatus::TooMany => "refused",
            OldTokenStatus::Unknown => "unchecked",
        };
        count(address, label);
        admit(app, verdict, &tokens.last_day).map(Some)
    })
}

fn admit(app: &App, verdict: OldTokenStatus, last_day: &str) -> Result<OldToken, ApiError> {
    let advice = format!("get a new one at {}/me", app.settings.public_url);
    let pause = u32::try_from(REFUSED_TIME.as_secs()).unwrap_or(u32::MAX);
    Err(match verdict {
        OldTokenStatus::Accepted => return Ok(OldToken::Reads),
        OldTokenStatus::Refused => Rejection::unauthenticated(format!(
            "the registry has moved, and the old one does not accept this token; {advice}"
        ))
        .into(),
        OldTokenStatus::Ended => Rejection::unauthenticated(format!(
            "the registry has moved, and old tokens were only valid until {last_day}; {advice}"
        ))
        .into(),
        OldTokenStatus::TooMany => ApiError::too_many(
            format!("too many wrong tokens from your address; try again in a minute, or {advice}"),
            pause,
        ),
        OldTokenStatus::Unknown => ApiError::unavailable(format!(
            "cannot check this token at the old registry at the moment; try again, or {advice}"
        )),
    })
}

/// Returns whether a credential is meant for this registry, even if it is wrong. Such a one never reaches the old registry.
fn is_ours(app: &App, parts: &Parts, credential: &HeaderValue) -> bool {
    let secret = sent_secret(&parts.headers).unwrap_or_default();
    // Tokens of Artifactory and Verdaccio look like identity tokens, too.
    let issuer = unverified_issuer(&secret);
    let is_from_job =
        issuer.is_some_and(|issuer| app.authentication.issuers.all().any(|(_, url)| url == issuer));
    let text = String::from_utf8_lossy(credential.as_bytes());
    // Some people write a token as the user name.
    let mut decoded = text.split(' ').flat_map(|it| BASE64_STANDARD.decode(it));
    is_from_job
        || secret.starts_with(TokenText::PREFIX)
        || TokenText::occurs_in(&text)
        || decoded.any(|it| TokenText::occurs_in(&String::from_utf8_lossy(&it)))
}

/// Returns the hash of the old token in a request to an old address, if it was accepted from this client before.
pub(super) fn accepted_hash(app: &App, request: &Request) -> Option<TokenHash> {
    request.extensions().get::<OldRequest>()?;
    let credential = request.headers().get(AUTHORIZATION)?;
    let client = request.extensions().get::<ClientAddress>();
    app.authentication.old_tokens.as_ref()?.accepted(credential, client.map(|it| it.network()))
}

fn count(address: &OldAddress, token: &'static str) {
    metrics::counter!(
        "cratekeeper_old_address_requests_total",
        "address" => address.url.clone(), "token" => token
    )
    .increment(1);
}
