//! Verifies the identity tokens with which jobs identify themselves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use cratekeeper_domain::{Rejection, TrustedPipeline};
use cratekeeper_identity::{Fingerprint, IdentityFault, Issuer, VerifiedToken, unverified_issuer};
use metrics::Counter;
use url::Url;

/// The issuers in the configuration.
pub struct Issuers {
    by_name: BTreeMap<String, Issuer>,
    /// A token must be meant for this registry: for its URL, with or without the scheme, or for its host in the form that npm chooses.
    audiences: [String; 3],
}

impl Issuers {
    pub fn new(issuers: BTreeMap<String, Issuer>, public_url: &str) -> Issuers {
        let (_, address) = public_url.split_once("://").unwrap_or(("", public_url));
        let url = Url::parse(public_url).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or(address);
        for (name, issuer) in &issuers {
            // Alerts need a first value from which these can rise.
            for outcome in ["accepted", "invalid", "unavailable"] {
                tokens(name, outcome).increment(0);
            }
            measure_keys(name, issuer);
        }
        Issuers {
            by_name: issuers,
            audiences: [public_url.to_owned(), address.to_owned(), format!("npm:{host}")],
        }
    }

    /// Returns the names and URLs of all issuers.
    pub fn all(&self) -> impl Iterator<Item = (&str, &str)> {
        let issuers = self.by_name.iter();
        issuers.map(|(name, issuer)| (name.as_str(), issuer.url()))
    }

    /// Rejects a pipeline whose jobs the `required_claims` of its issuer would refuse.
    pub fn must_admit(&self, trust: &TrustedPipeline) -> Result<(), Rejection> {
        let issuer = self.by_name.values().find(|issuer| issuer.url() == trust.issuer);
        match issuer.and_then(|issuer| issuer.unmet_claim(&trust.claims)) {
            None => Ok(()),
            Some((name, value)) => Err(Rejection::invalid(format!(
                "this registry accepts only jobs with the claim `{name}={value}`; trust a repository of the company, or ask an administrator"
            ))),
        }
    }

    /// Verifies the identity token of a job.
    pub async fn verify(
        &self,
        token: &str,
        now_ms: u64,
    ) -> Result<Arc<VerifiedToken>, IdentityFault> {
        if let Some(verified) = self.verified(token, now_ms) {
            return Ok(verified);
        }
        let Some(url) = unverified_issuer(token) else {
            return Err(IdentityFault::Invalid(
                "cannot verify the OIDC token: it does not name its issuer".to_owned(),
            ));
        };
        let mut issuers = self.by_name.iter();
        let found = issuers.find(|(_, issuer)| issuer.url() == url);
        let (name, issuer) = found.ok_or_else(|| unknown_issuer(&url))?;
        let verified = issuer.verify(token, &self.audiences, now_ms).await;
        let outcome = match &verified {
            Ok(_) => "accepted",
            Err(IdentityFault::Invalid(_)) => "invalid",
            Err(IdentityFault::Unavailable(_) | IdentityFault::Misconfigured(_)) => "unavailable",
        };
        tokens(name, outcome).increment(1);
        measure_keys(name, issuer);
        verified
    }

    /// Returns a token that this node has already verified. Never waits.
    pub fn verified(&self, token: &str, now_ms: u64) -> Option<Arc<VerifiedToken>> {
        let fingerprint = Fingerprint::of(token);
        let mut issuers = self.by_name.values();
        issuers.find_map(|issuer| issuer.verified(&fingerprint, &self.audiences, now_ms))
    }
}

fn tokens(issuer: &str, outcome: &'static str) -> Counter {
    metrics::counter!(
        "cratekeeper_identity_tokens_total",
        "issuer" => issuer.to_owned(), "outcome" => outcome
    )
}

/// Records when the keys were last read. 0 means not since the start of this node.
fn measure_keys(name: &str, issuer: &Issuer) {
    let read = issuer.keys_read_at();
    let read = read.and_then(|read| read.duration_since(UNIX_EPOCH).ok());
    metrics::gauge!(
        "cratekeeper_issuer_keys_read_timestamp_seconds",
        "issuer" => name.to_owned()
    )
    .set(read.unwrap_or_default().as_secs_f64());
}

/// The URL comes from a token that no one has verified, so it is escaped and shortened.
fn unknown_issuer(url: &str) -> IdentityFault {
    let shown: String = url.chars().take(100).collect();
    IdentityFault::Invalid(format!(
        "cannot accept OIDC tokens of {shown:?}: this issuer is not configured; ask an administrator to add it as `[issuer.NAME]`"
    ))
}
