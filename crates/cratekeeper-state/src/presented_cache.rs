//! A cache of the senders of requests, by the hash of their secret. An entry stays valid until another event is applied.

use cratekeeper_base::SizedCache;
use cratekeeper_domain::TokenHash;

use crate::results::PresentedCredential;

/// Maximum number of cached secrets, enough for those in use at the same time. Unknown ones are never cached, so no client can fill the
/// cache with invented ones.
const TOKENS_MAX: usize = 4_096;

pub(crate) struct PresentedCache(SizedCache<TokenHash, (u64, PresentedCredential)>);

impl Default for PresentedCache {
    fn default() -> PresentedCache {
        PresentedCache(SizedCache::with_entries(TOKENS_MAX))
    }
}

impl PresentedCache {
    /// Returns what was found while `sequence` was the newest.
    pub(crate) fn at(&self, sequence: u64, hash: &TokenHash) -> Option<PresentedCredential> {
        let (found_at, presented) = self.0.get(hash)?;
        (found_at == sequence).then_some(presented)
    }

    /// `sequence` must have been read before the secret was looked up. Then an event that was applied in between invalidates the result.
    pub(crate) fn keep(&self, sequence: u64, hash: &TokenHash, presented: &PresentedCredential) {
        self.0.put(*hash, (sequence, presented.clone()));
    }
}
