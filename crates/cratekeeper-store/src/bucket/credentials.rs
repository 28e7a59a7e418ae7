//! Prepares credentials from any source for the SDK's cache, which renews them at least five minutes before they expire.

use std::time::Duration;

use aws_credential_types::provider::error::CredentialsError;
use aws_credential_types::provider::{ProvideCredentials, SharedCredentialsProvider, future};
use aws_credential_types::{Credentials, StaticStabilityEligible};
use cratekeeper_faults::system_time;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::remedies::{Explanation, TimeoutHint};

/// While a provider returns credentials that expire within five minutes, the SDK would ask it for each request.
const RENEWAL_PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct CredentialSource {
    provider: SharedCredentialsProvider,
    timeout: Duration,
    timeout_hint: TimeoutHint,
    /// The provider's last answer, and until when it is repeated.
    last: Mutex<Option<(Credentials, Instant)>>,
}

impl CredentialSource {
    pub(super) fn new(
        provider: SharedCredentialsProvider,
        timeout: Duration,
        timeout_hint: TimeoutHint,
    ) -> CredentialSource {
        CredentialSource { provider, timeout, timeout_hint, last: Mutex::default() }
    }

    async fn load(&self) -> Result<Credentials, CredentialsError> {
        let last = self.last.lock().clone();
        if let Some((credentials, until)) = &last
            && Instant::now() < *until
        {
            return Ok(credentials.clone());
        }

        let loaded = timeout(self.timeout, self.provider.provide_credentials()).await;
        let mut credentials = trim(&loaded.map_err(|_| self.timeout_error())??)?;

        if let Some(expiry) = credentials.expiry() {
            // Without this mark, which `credential_process` lacks, the SDK renews only in the last ten seconds.
            // With it, the SDK never again accepts the key ID of a token that the store has rejected.
            let reuses_key_id = last.is_some_and(|(old, _)| {
                old.access_key_id() == credentials.access_key_id()
                    && old.session_token() != credentials.session_token()
            });
            if !reuses_key_id {
                credentials.set_property(StaticStabilityEligible::default());
            }

            let remaining = expiry.duration_since(system_time()).unwrap_or_default();
            let until = Instant::now() + RENEWAL_PAUSE.min(remaining / 4);
            *self.last.lock() = Some((credentials.clone(), until));
        }
        Ok(credentials)
    }

    fn timeout_error(&self) -> CredentialsError {
        match self.timeout_hint.lock().clone() {
            Some(hint) => CredentialsError::provider_error(Explanation(hint)),
            None => CredentialsError::provider_timed_out(self.timeout),
        }
    }
}

impl ProvideCredentials for CredentialSource {
    fn provide_credentials<'a>(&'a self) -> future::ProvideCredentials<'a>
    where
        Self: 'a,
    {
        future::ProvideCredentials::new(self.load())
    }
}

/// Secrets often end with a line break, and the SDK panics if a header would contain one.
fn trim(credentials: &Credentials) -> Result<Credentials, CredentialsError> {
    let (id, secret) = (credentials.access_key_id().trim(), credentials.secret_access_key().trim());
    let token = credentials.session_token().map(str::trim).filter(|token| !token.is_empty());

    for (name, text) in [("access key ID", id), ("session token", token.unwrap_or_default())] {
        if text.contains(char::is_control) {
            let problem = format!("the {name} contains a line break or another control character");
            return Err(CredentialsError::invalid_configuration(problem));
        }
    }
    Ok(Credentials::new(id, secret, token.map(str::to_owned), credentials.expiry(), "cratekeeper"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_new_token_for_the_same_key_id_can_replace_a_rejected_one() {
        let expiry = Some(system_time() + Duration::from_secs(3600));
        let issue = |id: &str, token: &str| {
            Credentials::new(id, "secret", Some(token.to_owned()), expiry, "tests")
        };

        for (id, token, is_marked) in [("a", "1", true), ("b", "2", true), ("a", "2", false)] {
            let provider = SharedCredentialsProvider::new(issue(id, token));
            let source = CredentialSource::new(provider, RENEWAL_PAUSE, TimeoutHint::default());
            *source.last.lock() = Some((issue("a", "1"), Instant::now()));

            let loaded = source.load().await.unwrap();
            assert_eq!(loaded.get_property::<StaticStabilityEligible>().is_some(), is_marked);
        }
    }
}
