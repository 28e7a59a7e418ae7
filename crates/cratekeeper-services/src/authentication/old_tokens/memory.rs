//! Remembers the answers of the old registry, and limits how many credentials a client can try. Otherwise, people could guess passwords through
//! this node.

use std::num::NonZeroUsize;
use std::time::Duration;

use cratekeeper_domain::TokenHash;
use lru::LruCache;
use tokio::time::Instant;

use super::{Client, OldTokenStatus};

const ACCEPTED_TIME: Duration = Duration::from_secs(3600);
/// How long the node remembers a refusal, and counts the guesses of a client.
pub const REFUSED_TIME: Duration = Duration::from_secs(60);
/// Maximum number of different credentials of one client in that time that were not accepted.
const GUESSES_MAX: usize = 20;
/// Maximum number of entries in each list.
const ENTRIES_MAX: NonZeroUsize = NonZeroUsize::new(10_000).expect("not zero");

/// Each time is the one at which an entry expires. The lists are separate, so that wrong credentials cannot replace valid ones.
pub(super) struct Memory {
    accepted: LruCache<TokenHash, Instant>,
    refused: LruCache<TokenHash, Instant>,
    /// Who has sent which valid credential. Others behind the same address cannot lock them out.
    senders: LruCache<(TokenHash, Client), ()>,
    guesses: LruCache<Client, (Instant, Vec<TokenHash>)>,
}

impl Default for Memory {
    fn default() -> Memory {
        Memory {
            accepted: LruCache::new(ENTRIES_MAX),
            refused: LruCache::new(ENTRIES_MAX),
            senders: LruCache::new(ENTRIES_MAX),
            guesses: LruCache::new(ENTRIES_MAX),
        }
    }
}

impl Memory {
    /// Returns `None` if the old registry must be asked.
    pub(super) fn verdict(
        &mut self,
        hash: TokenHash,
        client: Client,
        now: Instant,
    ) -> Option<OldTokenStatus> {
        if self.refused.get(&hash).is_some_and(|end| now < *end) {
            return Some(OldTokenStatus::Refused);
        }
        // This comes first, because an answer from memory also reveals that a guess is right.
        if !self.is_sender(hash, client) && !self.count_guess(hash, client, now) {
            return Some(OldTokenStatus::TooMany);
        }
        self.accepted.get(&hash).filter(|end| now < **end)?;
        self.add_sender(hash, client);
        Some(OldTokenStatus::Accepted)
    }

    pub(super) fn note(
        &mut self,
        hash: TokenHash,
        client: Client,
        is_valid: bool,
        now: Instant,
    ) -> OldTokenStatus {
        if is_valid {
            self.accepted.put(hash, now + ACCEPTED_TIME);
            self.add_sender(hash, client);
            return OldTokenStatus::Accepted;
        }
        self.accepted.pop(&hash);
        self.refused.put(hash, now + REFUSED_TIME);
        OldTokenStatus::Refused
    }

    /// Returns whether the client has sent this credential before, and it was not refused since.
    pub(super) fn is_sender(&mut self, hash: TokenHash, client: Client) -> bool {
        self.accepted.contains(&hash) && self.senders.get(&(hash, client)).is_some()
    }

    fn add_sender(&mut self, hash: TokenHash, client: Client) {
        self.senders.put((hash, client), ());
        if let Some((_, guesses)) = self.guesses.peek_mut(&client) {
            guesses.retain(|guess| *guess != hash);
        }
    }

    /// Returns false if the client has no guess left. A guess counts before its check, which can fail, or end when the client disconnects.
    fn count_guess(&mut self, hash: TokenHash, client: Client, now: Instant) -> bool {
        let (end, guesses) = self.guesses.get_or_insert_mut(client, || (now, Vec::new()));
        if *end <= now {
            *end = now + REFUSED_TIME;
            guesses.clear();
        }
        if !guesses.contains(&hash) && guesses.len() < GUESSES_MAX {
            guesses.push(hash);
        }
        guesses.contains(&hash)
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Checksum;

    use super::*;

    fn hash(number: usize) -> TokenHash {
        TokenHash(Checksum::of(&number.to_be_bytes()).0)
    }

    #[test]
    fn answers_expire() {
        let (mut memory, now) = (Memory::default(), Instant::now());
        memory.note(hash(0), None, true, now);
        memory.note(hash(1), None, false, now);
        let mut after = |time| [0, 1].map(|it| memory.verdict(hash(it), None, now + time));
        let (accepted, refused) = (Some(OldTokenStatus::Accepted), Some(OldTokenStatus::Refused));
        assert_eq!(after(Duration::ZERO), [accepted, refused]);
        assert_eq!(after(REFUSED_TIME), [accepted, None]);
        assert_eq!(after(ACCEPTED_TIME), [None, None]);
    }

    #[test]
    fn wrong_credentials_do_not_displace_valid_ones() {
        let (mut memory, now) = (Memory::default(), Instant::now());
        memory.note(hash(0), None, true, now);
        for number in 1..2 * ENTRIES_MAX.get() {
            memory.note(hash(number), None, false, now);
        }
        assert_eq!(memory.refused.len(), ENTRIES_MAX.get());
        assert_eq!(memory.verdict(hash(0), None, now), Some(OldTokenStatus::Accepted));
    }

    #[test]
    fn only_credentials_that_were_not_accepted_are_guesses() {
        let (mut memory, now) = (Memory::default(), Instant::now());
        let (guessing, other) = (Some([192, 0, 2, 1].into()), Some([192, 0, 2, 2].into()));
        memory.note(hash(0), other, true, now);
        for number in 1..=2 * GUESSES_MAX {
            assert_eq!(memory.verdict(hash(number), guessing, now), None);
            if number <= GUESSES_MAX {
                memory.note(hash(number), guessing, true, now);
            }
        }
        let mut verdict = |number, client, time| memory.verdict(hash(number), client, time);
        assert_eq!(verdict(0, guessing, now), Some(OldTokenStatus::TooMany));
        assert_eq!(verdict(1, guessing, now), Some(OldTokenStatus::Accepted));
        assert_eq!(verdict(1000, guessing, now), Some(OldTokenStatus::TooMany));
        assert_eq!(verdict(1000, other, now), None);
        assert_eq!(verdict(1000, guessing, now + REFUSED_TIME), None);
    }
}
