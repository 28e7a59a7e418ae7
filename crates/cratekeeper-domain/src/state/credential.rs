//! How callers identify themselves, and whether that is still in force.

use std::sync::Arc;

use crate::access::{Grant, SignInRules};
use crate::name::{TokenId, TrustId};
use crate::rejection::{Rejection, unauthenticated};
use crate::state::access::Access;
use crate::state::account::Account;
use crate::state::session::Session;

/// How a caller has identified itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Credential {
    Token(TokenId),
    Session(Arc<Session>),
    /// A job that only reads. Its first change begins a session.
    Job {
        trust: TrustId,
        issued_at_ms: u64,
        expires_at_ms: u64,
    },
}

impl Credential {
    /// Returns what the caller may do, or why the credential is not in force.
    pub fn authenticate<'a>(
        &'a self,
        account: &'a Account,
        access: &'a Access,
        rules: &SignInRules,
        now_ms: u64,
    ) -> Result<Grant<'a>, Rejection> {
        match self {
            Credential::Token(token) => account.authenticate(token, rules, now_ms),
            Credential::Session(session) => session.authenticate(account, access, rules, now_ms),
            Credential::Job { trust, issued_at_ms, expires_at_ms } => {
                account.must_be_enabled()?;
                account.must_be_later_job(*issued_at_ms)?;
                if *expires_at_ms <= now_ms {
                    return unauthenticated(
                        "the OIDC token of this job has expired; start the job again",
                    );
                }
                account.must_accept_jobs(rules, now_ms)?;
                access.grant(trust, account, *expires_at_ms)
            }
        }
    }
}
