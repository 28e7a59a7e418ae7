//! Verified identity tokens, and a cache of them. A job sends the same token with each of its hundreds of requests.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;

use lru::LruCache;
use parking_lot::Mutex;

use crate::token::LEEWAY_S;

const TOKENS_MAX: NonZeroUsize = NonZeroUsize::new(4_096).expect("not zero");

/// An identity token that an issuer has signed for the registry.
#[derive(Debug, PartialEq, Eq)]
pub struct VerifiedToken {
    /// SHA-256 of the token. An exchange does not change it, so the job remains the same.
    pub hash: [u8; 32],
    /// URL of the issuer.
    pub issuer: String,
    pub audience: String,
    /// All claims except lists. Numbers and booleans are text. The name of a claim in an object contains the name of that object:
    /// `kubernetes.io/namespace`.
    pub claims: BTreeMap<String, String>,
    /// The same on every node. If the token does not contain it, this is `expires_at_s`.
    pub issued_at_s: u64,
    pub expires_at_s: u64,
    /// Until when the job can use the token in the form of [`exchanged`](crate::exchanged). `None` if it cannot have this form.
    pub expires_after_exchange_s: Option<u64>,
    pub is_exchanged: bool,
}

impl VerifiedToken {
    /// Returns until when the token is accepted. Contains the tolerated difference between clocks.
    pub fn accepted_until_ms(&self) -> u64 {
        (self.expires_at_s + LEEWAY_S) * 1000
    }

    /// Returns until when the job can be accepted, even if it exchanges its token later.
    pub fn job_lasts_until_ms(&self) -> u64 {
        (self.expires_after_exchange_s.unwrap_or(self.expires_at_s) + LEEWAY_S) * 1000
    }
}

/// Identifies a token in a cache. Every request needs it, and SHA-256 is slow on processors without instructions for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Fingerprint(blake3::Hash);

impl Fingerprint {
    pub fn of(token: &str) -> Fingerprint {
        Fingerprint(blake3::hash(token.as_bytes()))
    }
}

/// Each set of keys has its own cache, so a key that disappears takes its tokens along.
pub(crate) struct VerifiedTokens(Mutex<LruCache<Fingerprint, Arc<VerifiedToken>>>);

impl Default for VerifiedTokens {
    fn default() -> VerifiedTokens {
        VerifiedTokens(Mutex::new(LruCache::new(TOKENS_MAX)))
    }
}

impl VerifiedTokens {
    /// Returns a token that has not expired and has one of the audiences.
    pub(crate) fn get(
        &self,
        fingerprint: &Fingerprint,
        audiences: &[String],
        now_s: u64,
    ) -> Option<Arc<VerifiedToken>> {
        let verified = self.0.lock().get(fingerprint).cloned()?;
        let is_valid = now_s <= verified.expires_at_s.saturating_add(LEEWAY_S)
            && audiences.contains(&verified.audience);
        is_valid.then_some(verified)
    }

    pub(crate) fn keep(&self, fingerprint: Fingerprint, token: &Arc<VerifiedToken>) {
        self.0.lock().put(fingerprint, Arc::clone(token));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cached_token_expires_and_keeps_its_audience() {
        let tokens = VerifiedTokens::default();
        let token = Arc::new(VerifiedToken {
            hash: [7; 32],
            issuer: "https://a.test".to_owned(),
            audience: "crates".to_owned(),
            claims: BTreeMap::new(),
            issued_at_s: 1_000,
            expires_at_s: 2_000,
            expires_after_exchange_s: None,
            is_exchanged: false,
        });
        tokens.keep(Fingerprint::of("a.b.c"), &token);
        let get = |text, audience: &str, now_s| {
            tokens.get(&Fingerprint::of(text), &[audience.to_owned()], now_s)
        };
        assert_eq!(get("a.b.c", "crates", 2_060), Some(token));
        assert_eq!(get("a.b.c", "crates", 2_061), None);
        assert_eq!(get("a.b.c", "other", 1_500), None);
        assert_eq!(get("a.b.d", "crates", 1_500), None);
    }
}
