//! The account that issued a command, how it has identified itself, and what it may do.

use super::Settings;
use crate::access::{Grant, GrantSource, Role, Scope};
use crate::event::Actor;
use crate::name::{Login, SessionId};
use crate::rejection::{Rejection, forbidden};
use crate::state::{Access, Account, Token, View};

pub(super) struct Caller<'a> {
    pub(super) account: &'a Account,
    pub(super) access: &'a Access,
    /// What the token or session allows, or why it is not in force.
    grant: Result<Grant<'a>, Rejection>,
    pub(super) settings: &'a Settings,
    session: Option<&'a SessionId>,
    /// Set if the caller has identified itself with an invitation.
    pub(super) invitation: Option<&'a Token>,
    pub(super) now_ms: u64,
}

impl<'a> Caller<'a> {
    /// Identifies the caller. Does not check permissions.
    pub(super) fn of(
        actor: &'a Actor,
        view: &'a View,
        settings: &'a Settings,
        now_ms: u64,
    ) -> Result<Caller<'a>, Rejection> {
        let unknown = |sentence: String| Rejection::unauthenticated(sentence);
        let needs_account = || unknown("this needs an account; log in with a token".to_owned());
        let login = actor.login.as_ref().ok_or_else(needs_account)?;
        let known = view.account(login);
        let account = known.ok_or_else(|| {
            unknown(format!("there is no account `{login}`; log in with another token"))
        })?;
        let access = view.access();
        let grant = match (&actor.token, &actor.session) {
            (Some(token), _) => account.authenticate(token, &settings.sign_in, now_ms),
            (None, Some(session)) => match view.session(login, session) {
                Some(session) => session.authenticate(account, access, &settings.sign_in, now_ms),
                None => Err(unknown("your session is unknown; sign in again".to_owned())),
            },
            (None, None) => return Err(needs_account()),
        };
        let token = actor.token.as_ref();
        let token = token.and_then(|token| account.tokens.get(token));
        Ok(Caller {
            invitation: token.filter(|token| token.is_invitation()),
            account,
            access,
            grant,
            settings,
            session: actor.session.as_ref(),
            now_ms,
        })
    }

    pub(super) fn authenticate(&self) -> Result<Grant<'a>, Rejection> {
        self.grant.clone()
    }

    pub(super) fn may_administer(&self) -> Result<(), Rejection> {
        self.account.permits(self.authenticate()?, Scope::Admin, None)
    }

    /// Rejects changes to the account of someone else, except those of administrators. A job only acts as an account: otherwise, one that may
    /// only read could revoke the tokens and stop the releases of others.
    pub(super) fn must_be(&self, login: &Login) -> Result<(), Rejection> {
        if *login != self.account.login {
            return self.may_administer();
        }
        if self.authenticate()?.is_job() && self.may_administer().is_err() {
            return forbidden(
                "pipelines cannot change the account as which they act; ask its owner or an administrator",
            );
        }
        Ok(())
    }

    /// Returns whether the caller is the author of an earlier change. A balancer repeats a request whose answer was lost. That must succeed even
    /// if the caller has just stopped being an owner, because the change was made.
    pub(super) fn has_made(&self, author: Option<&Login>) -> bool {
        author == Some(&self.account.login)
    }

    /// Returns whether the caller has identified itself with this session of its account.
    pub(super) fn is_in(&self, login: &Login, session: &SessionId) -> bool {
        *login == self.account.login && self.session == Some(session)
    }

    pub(super) fn may_change_policy(&self) -> Result<(), Rejection> {
        self.account.permits(self.authenticate()?, Scope::Policy, None)
    }

    /// Returns whether this is an administrator's account with the scope `admin`, which may act for any owner.
    pub(super) fn is_administrator(&self) -> bool {
        let grant = self.grant.as_ref();
        self.account.role == Role::Admin && grant.is_ok_and(|grant| grant.has(Scope::Admin))
    }

    /// Returns who lets this job act as the account. `None` if the caller is no job.
    pub(super) fn trusted_by(&self) -> Option<&'a Login> {
        let GrantSource::TrustedPipeline(trust) = self.grant.as_ref().ok()?.source else {
            return None;
        };
        self.access.trusts.get(trust)?.by.as_ref()
    }
}
