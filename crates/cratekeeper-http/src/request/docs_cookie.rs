//! The content of the cookie for documentation: `HASH.PROOF`. Nodes find the token or session by the hash, so the cookie ends with it, and is
//! worthless for everything else. Events contain the same hash, so the proof shows that a node has issued the cookie.

use cratekeeper_cluster::{PresentedCredential, ReadError};
use cratekeeper_domain::TokenHash;
use cratekeeper_services::app::App;
use hex::FromHex;
use tokio::time::Instant;

use crate::limits::TOKEN_CONFIRMATION_TIME_MAX;

/// A cookie that a browser has sent, not yet verified.
pub(super) struct DocsCookie {
    pub(super) hash: TokenHash,
    proof: Option<[u8; 32]>,
}

impl DocsCookie {
    /// Returns the text of the cookie for a visitor who has sent the secret with this hash.
    pub(super) async fn issue(app: &App, hash: &TokenHash) -> String {
        // Fetches the leader's key. Without a quorum, the last known one is still the best choice.
        let _no_quorum = app.cluster.barrier(Instant::now() + TOKEN_CONFIRMATION_TIME_MAX).await;

        format!("{}.{}", hex::encode(hash.0), hex::encode(app.cluster.cookie_proof(hash)))
    }

    pub(super) fn parse(text: &str) -> Option<DocsCookie> {
        let (hash, proof) = text.split_once('.').unwrap_or((text, ""));
        let decode = |digits: &str| <[u8; 32]>::from_hex(digits).ok();
        Some(DocsCookie { hash: TokenHash(decode(hash)?), proof: decode(proof) })
    }

    /// Finds the token or session. Returns `None` if it is unknown, or if the proof is missing, wrong or outdated.
    pub(super) fn verify(&self, app: &App) -> Result<Option<PresentedCredential>, ReadError> {
        let is_proven =
            self.proof.is_some_and(|proof| app.cluster.is_cookie_proof(&self.hash, &proof));
        if !is_proven {
            return Ok(None);
        }
        app.cluster.read().token(&self.hash)
    }
}
