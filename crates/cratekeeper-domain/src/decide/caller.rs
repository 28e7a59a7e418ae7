//! The account that issued a command, how it has identified itself, and what it may do.

use super::{Context, Settings};
use crate::access::{Grant, GrantSource, Role, Scope};
use crate::name::{Login, Pattern, SessionId};
use crate::rejection::{Rejection, forbidden, unauthenticated};
use crate::state::{Access, Account, Token};

/// The account that issued a command. Its credential may be invalid, so every check of a permission begins with [`Caller::authenticate`].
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

impl<'a> Context<'a> {
    /// Returns whether the cluster itself has issued the command.
    pub(super) fn is_cluster(self) -> bool {
        self.actor.login.is_none()
    }

    /// Rejects every account, including administrators.
    pub(super) fn only_cluster_can(self, action: &str) -> Result<(), Rejection> {
        let Some(login) = &self.actor.login else {
            return Ok(());
        };
        forbidden(format!("`{login}` cannot do this: only the cluster itself can {action}"))
    }

    /// Identifies the caller. Does not check permissions.
    pub(super) fn caller(self) -> Result<Caller<'a>, Rejection> {
        const NEEDS_ACCOUNT: &str = "this needs an account; log in with a token";

        let Context { actor, view, settings, now_ms } = self;
        let Some(login) = &actor.login else {
            return unauthenticated(NEEDS_ACCOUNT);
        };
        let Some(account) = view.account(login) else {
            return unauthenticated(format!(
                "there is no account `{login}`; log in with another token"
            ));
        };

        let access = view.access();
        let grant = match (&actor.token, &actor.session) {
            (Some(token), _) => account.authenticate(token, &settings.sign_in, now_ms),
            (None, Some(session)) => match view.session(login, session) {
                Some(session) => session.authenticate(account, access, &settings.sign_in, now_ms),
                None => unauthenticated("your session is unknown; sign in again"),
            },
            (None, None) => return unauthenticated(NEEDS_ACCOUNT),
        };

        let token = actor.token.as_ref().and_then(|id| account.tokens.get(id));
        Ok(Caller {
            account,
            access,
            grant,
            settings,
            session: actor.session.as_ref(),
            invitation: token.filter(|token| token.is_invitation()),
            now_ms,
        })
    }
}

impl<'a> Caller<'a> {
    /// Returns what the caller's token or session allows. Fails if it has expired, or is no longer valid for another reason.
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

    /// Rejects a token that could not create a credential with these scopes and patterns. Otherwise, a pull secret could stop the releases of its
    /// account. People who have signed in can end all their credentials, also those that an administrator has given them.
    pub(super) fn may_end(
        &self,
        what: &str,
        scopes: &[Scope],
        crates: &[Pattern],
    ) -> Result<(), Rejection> {
        let held = self.authenticate()?;
        if held.source == GrantSource::Session || self.may_administer().is_ok() {
            return Ok(());
        }

        let usable: Vec<Scope> =
            scopes.iter().copied().filter(|it| self.account.role.allows(*it)).collect();
        let all_crates = [Pattern::all_crates()];
        let covers = held.covers_for(&usable, if crates.is_empty() { &all_crates } else { crates });
        if covers && usable.iter().all(|scope| held.has(*scope)) {
            return Ok(());
        }
        forbidden(format!(
            "your {} cannot end {what}, because it lacks some of the same scopes or packages; use a token that has them, or ask an administrator",
            held.source,
        ))
    }

    /// Returns whether the caller is the author of an earlier change. A load balancer retries a request whose answer was lost. That must succeed even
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

    /// Returns who lets this job act as the account. `None` if the caller is not a job.
    pub(super) fn trusted_by(&self) -> Option<&'a Login> {
        let GrantSource::TrustedPipeline(trust) = self.grant.as_ref().ok()?.source else {
            return None;
        };
        self.access.trusts.get(trust)?.by.as_ref()
    }
}
