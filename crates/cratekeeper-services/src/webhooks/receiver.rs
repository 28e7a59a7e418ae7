//! Requests to a receiver of events. They follow Standard Webhooks 1.0.0 (https://www.standardwebhooks.com), so its libraries can verify them.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_base::{ConnectionHints, with_causes};
use cratekeeper_upstream::retry_after;
use hmac::{Hmac, KeyInit, Mac};
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Response, StatusCode};
use sha2::Sha256;
use time::OffsetDateTime;
use tokio::time::{Instant, timeout_at};
use url::Url;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer answers are cut off.
const ANSWER_BYTES_MAX: usize = 1024;

pub struct Receiver {
    client: reqwest::Client,
    hints: ConnectionHints,
    /// Everyone who knows the URL of a chat can write there, so it never appears in logs or errors.
    url: Url,
    secrets: Vec<Secret>,
}

/// A key for signatures.
pub struct Secret(Hmac<Sha256>);

/// What a receiver has answered.
pub struct Answer {
    /// `None` if no answer has arrived.
    status: Option<StatusCode>,
    /// Beginning of the answer, or why there is none.
    text: String,
    pub(super) retry_after: Option<Duration>,
}

impl Secret {
    /// Parses 24 to 64 bytes in base64, after `whsec_`.
    pub fn parse(text: &str) -> Option<Secret> {
        let encoded = text.strip_prefix("whsec_").unwrap_or(text);
        let bytes = BASE64_STANDARD.decode(encoded).ok()?;
        let has_length = (24..=64).contains(&bytes.len());
        let key = Hmac::new_from_slice(&bytes).ok()?;
        has_length.then_some(Secret(key))
    }

    fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let mut signature = self.0.clone();
        for part in [id.as_bytes(), b".", timestamp.as_bytes(), b".", body] {
            signature.update(part);
        }
        let signature = signature.finalize().into_bytes();
        format!("v1,{}", BASE64_STANDARD.encode(signature))
    }
}

impl Receiver {
    /// `client` must not follow redirects. They could lead events to another host.
    pub fn new(
        client: reqwest::Client,
        hints: ConnectionHints,
        url: Url,
        secrets: Vec<Secret>,
    ) -> Receiver {
        Receiver { client, hints, url, secrets }
    }

    pub fn url(&self) -> &Url {
        &self.url
    }

    /// Sends a message. Its ID is the same in every attempt, and `now_ms` is the time of this one.
    pub async fn send(&self, id: &str, body: Vec<u8>, now_ms: u64) -> Answer {
        let timestamp = (now_ms / 1000).to_string();
        let mut request = self
            .client
            .post(self.url.clone())
            .header(CONTENT_TYPE, "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", &timestamp);
        if !self.secrets.is_empty() {
            request = request.header("webhook-signature", self.sign(id, &timestamp, &body));
        }
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        let url = self.url.as_str();
        let error = match timeout_at(deadline, request.body(body).send()).await {
            Ok(Ok(response)) => return Answer::read(response, &self.hints, deadline).await,
            Ok(Err(error)) => self.hints.wrap(url, error.without_url()),
            Err(_) => self.hints.wrap(url, format!("nothing arrived within {ANSWER_TIMEOUT:?}")),
        };
        Answer::missing(&with_causes(&*error))
    }

    /// Returns a signature for each secret.
    fn sign(&self, id: &str, timestamp: &str, body: &[u8]) -> String {
        let secrets = self.secrets.iter();
        let signatures = secrets.map(|secret| secret.sign(id, timestamp, body));
        signatures.collect::<Vec<_>>().join(" ")
    }
}

impl Answer {
    fn missing(cause: &str) -> Answer {
        Answer {
            status: None,
            text: format!("the receiver did not answer: {cause}"),
            retry_after: None,
        }
    }

    async fn read(mut response: Response, hints: &ConnectionHints, deadline: Instant) -> Answer {
        let delay = response.headers().get(RETRY_AFTER);
        let delay = delay.and_then(|delay| delay.to_str().ok());
        let status = response.status();
        let described = hints.describe_status(response.url().as_str(), status);
        let mut answer = Answer {
            status: Some(status),
            text: format!("the receiver returned {described}"),
            retry_after: delay.and_then(|delay| retry_after(delay, OffsetDateTime::now_utc())),
        };
        let mut body = Vec::new();
        // Only the status matters, so the body may end early.
        while body.len() < ANSWER_BYTES_MAX
            && let Ok(Ok(Some(chunk))) = timeout_at(deadline, response.chunk()).await
        {
            body.extend_from_slice(&chunk);
        }
        body.truncate(ANSWER_BYTES_MAX);
        // Terminals and logs show this.
        let mut body = String::from_utf8_lossy(&body).replace(char::is_control, " ");
        // Many servers repeat the path in errors. That of a chat is a secret.
        let url = response.url();
        for part in [url.path(), url.query().unwrap_or_default()] {
            if 1 < part.len() {
                body = body.replace(part, "…");
            }
        }
        if status.is_redirection() {
            answer.text += ", but redirects are not followed. Correct the URL";
        } else if !body.trim().is_empty() {
            answer.text = format!("{}: {}", answer.text, body.trim());
        }
        answer
    }

    pub fn is_accepted(&self) -> bool {
        self.status.is_some_and(|status| status.is_success())
    }

    /// Returns whether the receiver works, but does not understand this message.
    pub(super) fn blames_message(&self) -> bool {
        let blaming = [
            StatusCode::BAD_REQUEST,
            StatusCode::PAYLOAD_TOO_LARGE,
            StatusCode::UNPROCESSABLE_ENTITY,
        ];
        self.status.is_some_and(|status| blaming.contains(&status))
    }

    /// Returns the answer as a sentence for operators.
    pub fn into_text(self) -> String {
        self.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the reference libraries, in `libraries/javascript` of github.com/standard-webhooks/standard-webhooks.
    #[test]
    fn webhook_signatures_fit_the_reference_library() {
        let sign = |secret: &str| {
            let secret = Secret::parse(secret).expect("a valid secret");
            let id = "msg_p5jXN8AQM9LWM0D4loKWxJek";
            secret.sign(id, "1614265330", br#"{"test": 2432232314}"#)
        };
        assert_eq!(
            sign("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"),
            "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
        );
        assert_eq!(
            sign("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="),
            "v1,O4Gjv1HqPqsMrjmczoggs/sWA8gZD0VyHG+fLh4+ktI="
        );
    }

    #[test]
    fn a_secret_has_24_to_64_bytes() {
        for invalid in ["", "whsec_", "whsec_c2hvcnQ=", "whsec_!", "password"] {
            assert!(Secret::parse(invalid).is_none(), "{invalid}");
        }
    }
}
