//! The day on which each token was last used. Reads write no events, so nodes keep this outside of the event log.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits::TOKEN_USE_DAYS;
use crate::name::TokenId;
use crate::timestamp::{Day, Timestamp};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenUses {
    /// All uses from this time on are included. `None` if any may be missing.
    pub since: Option<Timestamp>,
    /// By the ID of the token.
    pub last_days: BTreeMap<String, Day>,
}

/// What is known about the last use of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastUse {
    On(Day),
    Never,
    /// The token is older than the record.
    NotSince(Timestamp),
    Unknown,
}

impl TokenUses {
    /// No use is known.
    pub const UNKNOWN: TokenUses = TokenUses { since: None, last_days: BTreeMap::new() };

    pub fn last_use(&self, token: &TokenId, created_at_ms: u64) -> LastUse {
        match (self.last_days.get(token.as_str()), self.since) {
            // Later uses can be missing if the record began again afterward.
            (Some(day), Some(since)) if *day < since.day() => LastUse::NotSince(since),
            (Some(day), _) => LastUse::On(*day),
            (None, Some(since)) if since.ms() <= created_at_ms => LastUse::Never,
            (None, Some(since)) => LastUse::NotSince(since),
            (None, None) => LastUse::Unknown,
        }
    }

    /// Adds the uses that a node has seen. Adding them again changes nothing.
    pub fn merge<'a>(&mut self, uses: impl IntoIterator<Item = (&'a TokenId, &'a Day)>) {
        for (token, day) in uses {
            let last = self.last_days.entry(token.to_string()).or_default();
            *last = (*last).max(*day);
        }
    }

    pub fn forget_old(&mut self, now: Timestamp) {
        let oldest = now.day().minus(TOKEN_USE_DAYS).start();
        self.since = self.since.map(|since| since.max(oldest));
        self.last_days.retain(|_, day| *day >= oldest.day());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_only_called_unused_for_the_recorded_time() {
        let [used, idle] = [1, 2].map(|byte| TokenId::from_random([byte; 8]));
        let (start, before) = (Day(1000), Day(900).start().ms());
        assert_eq!(TokenUses::UNKNOWN.last_use(&idle, before), LastUse::Unknown);

        let mut uses = TokenUses { since: Some(start.start()), ..TokenUses::UNKNOWN };
        uses.merge([(&used, &Day(1005)), (&used, &Day(1002))]);
        uses.forget_old(Day(1005 + TOKEN_USE_DAYS).start());
        assert_eq!(uses.last_use(&used, before), LastUse::On(Day(1005)));
        assert_eq!(uses.last_use(&idle, Day(1005).start().ms()), LastUse::Never);
        assert_eq!(uses.last_use(&idle, start.start().ms()), LastUse::NotSince(Day(1005).start()));

        uses.forget_old(Day(1006 + TOKEN_USE_DAYS).start());
        assert_eq!(uses.last_use(&used, before), LastUse::NotSince(Day(1006).start()));
    }
}
