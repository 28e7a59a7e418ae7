//! The operator's rules for people who sign in, and for their tokens.

use crate::limits::DAY_MS;

#[derive(Debug, Clone, Default)]
pub struct SignInRules {
    /// People have accounts at a provider. The first sign-in creates theirs here.
    pub has_provider: bool,
    /// Tokens of a person work for this long after the last sign-in. `None` means forever.
    pub confirm_ms: Option<u64>,
    /// Only tokens for emergencies can sign in to the web UI.
    pub refuses_tokens: bool,
    /// Maximum lifetime of new tokens, except those for emergencies.
    pub token_days_max: Option<u64>,
    /// Address of the registry, for error messages.
    pub public_url: String,
}

impl SignInRules {
    /// Returns the latest time at which a new token may expire. `None` means never.
    pub fn latest_expiry_ms(&self, now_ms: u64) -> Option<u64> {
        self.token_days_max.map(|days| now_ms + days * DAY_MS)
    }
}
