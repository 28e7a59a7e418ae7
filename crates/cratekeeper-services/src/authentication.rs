//! How people and jobs prove who they are without a token of this registry, and when its tokens were used.

pub mod issuers;
pub mod old_tokens;
pub mod sign_in;
pub mod token_uses;

use std::sync::Arc;

use issuers::Issuers;
use old_tokens::OldTokens;
use sign_in::SignInSettings;
use token_uses::TokenUseLog;

pub struct Authentication {
    /// `None` means that people sign in only with tokens.
    pub sign_in: Option<SignInSettings>,
    pub issuers: Issuers,
    /// `None` means that no token of an old registry can read.
    pub old_tokens: Option<Arc<OldTokens>>,
    pub token_uses: TokenUseLog,
}
