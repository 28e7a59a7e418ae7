//! Queries about accounts and their tokens.

use std::sync::Arc;

use cratekeeper_domain::{Account, Login, TokenHash, TokenId};
use cratekeeper_state::queries;

use super::ReadView;
use crate::api::{PresentedCredential, ReadError};

impl ReadView<'_> {
    /// Finds the token or session with this hash, and its account. Also finds revoked and expired tokens, and sessions that have ended.
    pub fn token(&self, hash: &TokenHash) -> Result<Option<PresentedCredential>, ReadError> {
        self.find(|state| state.presented(hash))
    }

    pub fn token_owner(&self, token: &TokenId) -> Result<Option<Arc<Account>>, ReadError> {
        self.find(|state| match queries::token_owner(&state.live(), token)? {
            Some(login) => state.account(&login),
            None => Ok(None),
        })
    }

    pub fn account(&self, login: &Login) -> Result<Option<Arc<Account>>, ReadError> {
        self.find(|state| state.account(login))
    }

    /// Returns accounts in order of login.
    pub fn accounts(
        &self,
        after: Option<&Login>,
        limit: usize,
    ) -> Result<Vec<Arc<Account>>, ReadError> {
        let state = self.complete_state()?;
        let logins = queries::logins(&state.live(), after, limit)?;
        let mut accounts = Vec::with_capacity(logins.len());
        for login in logins {
            accounts.extend(state.account(&login)?);
        }
        Ok(accounts)
    }
}
