//! Finds the sender of a request by the hash of its secret, and keeps the result until another event is applied.

use cratekeeper_domain::{Credential, Login, SessionId, TokenHash, TokenId};
use cratekeeper_wire::pb::state::TokenRow;

use super::error::StorageError;
use super::families::Family;
use super::state::State;
use super::values::stored;
use crate::results::PresentedCredential;

impl State {
    /// Also finds revoked and expired tokens, and sessions that have ended.
    pub fn presented(&self, hash: &TokenHash) -> Result<Option<PresentedCredential>, StorageError> {
        let newest = self.newest();
        if let Some(presented) = self.presented.at(newest, hash) {
            return Ok(Some(presented));
        }
        let row = self.live().get_message::<TokenRow>(Family::Tokens, &hash.0)?;
        let Some(row) = row else {
            return Ok(None);
        };
        let presented = self.sender(&row)?;
        if let Some(presented) = &presented {
            self.presented.keep(newest, hash, presented);
        }
        Ok(presented)
    }

    /// Returns the sender of an identity token with this hash. Calls `find` only if an event was applied since it was last found.
    pub fn job<E>(
        &self,
        hash: &TokenHash,
        find: impl FnOnce() -> Result<PresentedCredential, E>,
    ) -> Result<PresentedCredential, E> {
        let newest = self.newest();
        if let Some(presented) = self.jobs.at(newest, hash) {
            return Ok(presented);
        }
        let presented = find()?;
        self.jobs.keep(newest, hash, &presented);
        Ok(presented)
    }

    /// Returns `None` if the cached account or session does not contain the secret yet. The row exists a moment earlier.
    fn sender(&self, row: &TokenRow) -> Result<Option<PresentedCredential>, StorageError> {
        let login = stored(Login::parse(&row.login))?;
        let Some(account) = self.account(&login)? else {
            return Ok(None);
        };
        let credential = if row.session.is_empty() {
            let token = stored(TokenId::parse(&row.token))?;
            let is_known = account.tokens.contains_key(&token);
            is_known.then_some(Credential::Token(token))
        } else {
            let session = stored(SessionId::parse(&row.session))?;
            self.session(&login, &session)?.map(Credential::Session)
        };
        Ok(credential.map(|credential| PresentedCredential { account, credential }))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use cratekeeper_domain::{Account, Role};

    use super::*;
    use crate::Progress;
    use crate::presented_cache::PresentedCache;

    fn presented() -> PresentedCredential {
        let account = Account {
            id: 1,
            login: Login::parse("alice").expect("a login"),
            name: None,
            role: Role::Reader,
            own_role: Role::Reader,
            group_role: None,
            disabled: false,
            created_at_ms: 0,
            tokens: BTreeMap::new(),
            identity: None,
            groups: BTreeSet::new(),
            signed_in_at_ms: None,
            sessions_ended_at: 0,
            sessions_ended_at_ms: 0,
            demoted_at_ms: None,
        };
        PresentedCredential {
            account: account.into(),
            credential: Credential::Token(TokenId::from_random([7; 8])),
        }
    }

    #[test]
    fn cached_tokens_are_dropped_after_any_change() {
        let tokens = PresentedCache::default();
        let hash = TokenHash([7; 32]);
        tokens.keep(3, &hash, &presented());
        assert!(tokens.at(3, &hash).is_some());
        assert!(tokens.at(4, &hash).is_none());
        assert!(tokens.at(3, &TokenHash([8; 32])).is_none());
    }

    #[test]
    fn a_job_is_looked_up_once_after_each_change() {
        let directory = tempfile::tempdir().expect("a directory");
        let state = State::open(directory.path(), 10, 1 << 20).expect("opens");
        let mut lookups = 0;
        for sequence in [1, 1, 2, 2] {
            let applied = crate::log_index::LogIndex(sequence);
            state.advance(Progress { applied, sequence });
            let found = state.job(&TokenHash([7; 32]), || {
                lookups += 1;
                Ok::<_, StorageError>(presented())
            });
            assert_eq!(found.expect("found").account.login.as_str(), "alice");
        }
        assert_eq!(lookups, 2);
    }
}
