//! Finds out whether the old registry accepts a credential, and remembers the answer. Credentials can be passwords, so only a keyed hash of each
//! stays in memory.

mod memory;
mod old_registry;

use std::net::IpAddr;
use std::time::Duration;

use cratekeeper_base::now_ms;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::TokenHash;
use http::HeaderValue;
use memory::Memory;
pub use memory::REFUSED_TIME;
pub use old_registry::{CHECK_HEADER, OldRegistry};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::time::{Instant, timeout};

/// Maximum number of checks at the same time.
const CHECKS_MAX: usize = 16;
/// Time limit for a check, including the wait for others.
const CHECK_TIME_MAX: Duration = Duration::from_secs(12);

/// The network of the sender of a credential.
type Client = Option<IpAddr>;

pub struct OldTokens {
    pub registry: OldRegistry,
    /// As in the configuration.
    pub last_day: String,
    /// Last millisecond of that day.
    last_ms: u64,
    key: [u8; 32],
    memory: Mutex<Memory>,
    /// The hash of a credential selects one, so the parallel requests of a build cause a single check.
    turns: [tokio::sync::Mutex<()>; CHECKS_MAX],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OldTokenStatus {
    Accepted,
    Refused,
    /// The last day is over.
    Ended,
    /// The client has sent too many wrong credentials, so this one was not checked.
    TooMany,
    /// The old registry gave no usable answer. The log has the reason.
    Unknown,
}

impl OldTokens {
    pub fn new(registry: OldRegistry, last_day: String, last_ms: u64) -> OldTokens {
        OldTokens {
            registry,
            last_day,
            last_ms,
            key: random_bytes(),
            memory: Mutex::default(),
            turns: Default::default(),
        }
    }

    /// Uses the clock of this machine, for commands that run without a cluster.
    pub fn have_ended(&self) -> bool {
        self.last_ms < now_ms()
    }

    /// Returns the hash of a credential if it was accepted from this client before. Never waits.
    pub fn accepted(&self, credential: &HeaderValue, client: Client) -> Option<TokenHash> {
        let hash = self.hash(credential);
        self.memory.lock().is_sender(hash, client).then_some(hash)
    }

    /// Checks the value of an `Authorization` header.
    pub async fn check(
        &self,
        credential: &HeaderValue,
        client: Client,
        time_ms: u64,
    ) -> OldTokenStatus {
        if self.last_ms < time_ms {
            return OldTokenStatus::Ended;
        }
        let hash = self.hash(credential);
        let known = || self.memory.lock().verdict(hash, client, Instant::now());
        if let Some(verdict) = known() {
            return verdict;
        }
        let asking = async {
            let _turn = self.turns[usize::from(hash.0[0]) % CHECKS_MAX].lock().await;
            if let Some(verdict) = known() {
                return Ok(verdict);
            }
            let is_valid = self.registry.accepts(credential).await?;
            let mut memory = self.memory.lock();
            Ok(memory.note(hash, client, is_valid, Instant::now()))
        };
        let answer = timeout(CHECK_TIME_MAX, Box::pin(asking)).await;
        let checked = answer.unwrap_or_else(|_| Err("the check took too long".to_owned()));
        checked.unwrap_or_else(|reason| {
            tracing::warn!(reason, "cannot check a token at old_tokens.check_url");
            OldTokenStatus::Unknown
        })
    }

    fn hash(&self, credential: &HeaderValue) -> TokenHash {
        let hasher = Sha256::new_with_prefix(self.key).chain_update(credential.as_bytes());
        TokenHash(hasher.finalize().into())
    }
}
