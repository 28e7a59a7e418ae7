//! How people and jobs prove who they are without a token of this registry.

pub mod issuers;
pub mod old_tokens;
pub mod sign_in;

use std::sync::Arc;

use issuers::Issuers;
use old_tokens::OldTokens;
use sign_in::SignInSettings;

pub struct Authentication {
    /// `None` means that people sign in only with tokens.
    pub sign_in: Option<SignInSettings>,
    pub issuers: Issuers,
    /// `None` means that no token of an old registry can read.
    pub old_tokens: Option<Arc<OldTokens>>,
}
