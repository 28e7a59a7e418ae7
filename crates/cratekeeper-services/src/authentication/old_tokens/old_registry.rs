//! Asks the old registry about a credential. A success only counts while the same URL refuses strangers, because a login page or a public
//! repository would otherwise let everyone read.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_base::{ConnectionHints, is_answer_of_a_node, random_bytes, with_causes};
use http::header::AUTHORIZATION;
use http::{HeaderName, HeaderValue, StatusCode};
use tokio::time::Instant;
use url::Url;

/// Marks these requests. A node that receives one does not ask again, which would never end.
pub const CHECK_HEADER: HeaderName = HeaderName::from_static("cratekeeper-token-check");

const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Invented credentials count as failed logins there, so the node sends them rarely.
const INVENTED_INTERVAL: Duration = Duration::from_secs(3600);

pub struct OldRegistry {
    client: reqwest::Client,
    hints: ConnectionHints,
    pub url: Url,
    /// When it last refused invented credentials.
    refused_invented: tokio::sync::Mutex<Option<Instant>>,
}

impl OldRegistry {
    /// `client` must not follow redirects. They could lead a credential to another host.
    pub fn new(client: reqwest::Client, hints: ConnectionHints, url: Url) -> OldRegistry {
        OldRegistry { client, hints, url, refused_invented: tokio::sync::Mutex::default() }
    }

    /// Returns whether a credential is valid. The error is for the operator.
    pub(super) async fn accepts(&self, credential: &HeaderValue) -> Result<bool, String> {
        match self.status(Some(credential.clone())).await? {
            status if status.is_success() => self.must_refuse_strangers().await.map(|()| true),
            // The last two mean that the credential is malformed.
            StatusCode::UNAUTHORIZED
            | StatusCode::FORBIDDEN
            | StatusCode::BAD_REQUEST
            | StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE => Ok(false),
            // Some products hide what is private, but the package at the URL may also be gone.
            StatusCode::NOT_FOUND => {
                tracing::warn!(
                    "the old registry has refused a token with 404. If valid tokens fail, correct old_tokens.check_url"
                );
                Ok(false)
            }
            status => Err(self.unexpected(status)),
        }
    }

    /// Fails unless the URL needs a valid credential.
    pub async fn must_refuse_strangers(&self) -> Result<(), String> {
        match self.status(None).await? {
            // Some products hide what is private.
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::NOT_FOUND => {}
            status if status.is_success() => return Err(too_open("without a token")),
            status => return Err(self.unexpected(status)),
        }
        let mut refused = self.refused_invented.lock().await;
        if refused.is_some_and(|time| time.elapsed() < INVENTED_INTERVAL) {
            return Ok(());
        }
        let secret = hex::encode(random_bytes::<20>());
        let password = BASE64_STANDARD.encode(format!("cratekeeper-check:{secret}"));
        for invented in [format!("Bearer {secret}"), format!("Basic {password}")] {
            if self.status(invented.parse().ok()).await?.is_success() {
                return Err(too_open("with an invented token"));
            }
        }
        *refused = Some(Instant::now());
        Ok(())
    }

    async fn status(&self, credential: Option<HeaderValue>) -> Result<StatusCode, String> {
        let mut request = self.client.get(self.url.clone()).header(CHECK_HEADER, "1");
        if let Some(mut credential) = credential {
            credential.set_sensitive(true);
            request = request.header(AUTHORIZATION, credential);
        }
        let sent = request.timeout(ANSWER_TIMEOUT).send().await;
        let response = sent.map_err(|error| {
            with_causes(&*self.hints.wrap(self.url.as_str(), error.without_url()))
        })?;
        if is_answer_of_a_node(response.headers()) {
            return Err(
                "the URL leads to this registry. Use a host name that still leads to the old one"
                    .to_owned(),
            );
        }
        Ok(response.status())
    }

    fn unexpected(&self, status: StatusCode) -> String {
        let advice = if status.is_redirection() {
            ". Redirects are not followed, so use a URL that answers strangers with 401"
        } else {
            ""
        };
        let described = self.hints.describe_status(self.url.as_str(), status);
        format!("the old registry has answered with {described}{advice}")
    }
}

fn too_open(how: &str) -> String {
    format!(
        "the URL also answers requests {how}. Use one that only people with the right to read can open"
    )
}
