//! State of an account and its tokens, folded from their events.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::grant::reaches;
use crate::access::job::job_has_ended;
use crate::access::{Grant, GrantSource, Role, Scope, SignInRules, TokenHash};
use crate::event::{AccountEvent, RecordedEvent};
use crate::format::Format;
use crate::limits::DAY_MS;
use crate::name::{IdentityHash, Login, PackageId, Pattern, TokenId};
use crate::rejection::{Rejection, forbidden, unauthenticated};
use crate::timestamp::Timestamp;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    /// Number that cargo's owner list shows as `id`: the sequence of the account's first event. Fits 32 bits.
    pub id: u32,
    pub login: Login,
    pub name: Option<String>,
    /// The higher one of the two roles below.
    pub role: Role,
    /// The role that an administrator has chosen.
    pub own_role: Role,
    /// The role that the groups gave at the last sign-in.
    pub group_role: Option<Role>,
    pub disabled: bool,
    pub created_at_ms: u64,
    pub tokens: BTreeMap<TokenId, Token>,
    /// Who can sign in to the account, apart from those who have one of its tokens.
    pub identity: Option<IdentityHash>,
    /// Groups at the last sign-in, as far as a team names them.
    pub groups: BTreeSet<String>,
    /// Time of the last sign-in, up to a day too early.
    pub signed_in_at_ms: Option<u64>,
    /// Sequence of the event that ended all earlier sessions, such as when the account was disabled. 0 if there is none.
    pub sessions_ended_at: u64,
    /// Time of that event.
    pub sessions_ended_at_ms: u64,
    /// When the account last lost the role `admin`.
    pub demoted_at_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    pub id: TokenId,
    pub name: String,
    pub hash: TokenHash,
    pub scopes: Vec<Scope>,
    /// Packages that the token may change; empty means every crate. With [`Scope::ReadMatching`], it may read no others.
    pub crates: Vec<Pattern>,
    pub created_at_ms: u64,
    pub expires_at_ms: Option<u64>,
    pub revoked: bool,
    /// The cluster itself has issued the token, at its founding or for a recovery. Such tokens always work, even if no one can sign in.
    pub for_emergencies: bool,
    /// For a token that an administrator has issued to their own account: the scopes that remain without that role.
    pub scopes_after_demotion: Option<Vec<Scope>>,
}

impl Token {
    /// Returns whether this is an invitation. It allows nothing, but the invited person can exchange it for the first real token.
    pub fn is_invitation(&self) -> bool {
        self.scopes.is_empty()
    }

    /// Returns the scopes that count if its account has this role. A former administrator must not keep those that only administrators can
    /// grant. `admin` includes them.
    pub fn scopes_with(&self, role: Role) -> &[Scope] {
        match &self.scopes_after_demotion {
            Some(kept) if role != Role::Admin && !self.scopes.contains(&Scope::Admin) => kept,
            _ => role.limit(&self.scopes),
        }
    }

    fn grant(&self, role: Role) -> Grant<'_> {
        Grant {
            source: GrantSource::Token(&self.id),
            scopes: self.scopes_with(role),
            crates: &self.crates,
            expires_at_ms: self.expires_at_ms,
        }
    }
}

impl Account {
    /// `recorded` is the record of `event`.
    pub(crate) fn fold(
        account: &mut Option<Account>,
        event: &AccountEvent,
        recorded: &RecordedEvent,
    ) {
        if let AccountEvent::AccountCreated { login, name, role } = event {
            *account = Some(Account {
                // A history cannot reach four billion events in practice. If it did, a repeated ID would only make owner lists ambiguous.
                id: u32::try_from(recorded.sequence).unwrap_or(u32::MAX),
                login: login.clone(),
                name: name.clone(),
                role: *role,
                own_role: *role,
                group_role: None,
                disabled: false,
                created_at_ms: recorded.time_ms,
                tokens: BTreeMap::new(),
                identity: None,
                groups: BTreeSet::new(),
                signed_in_at_ms: None,
                sessions_ended_at: 0,
                sessions_ended_at_ms: 0,
                demoted_at_ms: None,
            });
        } else if let Some(account) = account {
            account.fold_later(event, recorded);
        }
    }

    fn fold_later(&mut self, event: &AccountEvent, recorded: &RecordedEvent) {
        match event {
            // Always the first event, which `fold` handles.
            AccountEvent::AccountCreated { .. } => {}
            AccountEvent::AccountDisabled => {
                self.disabled = true;
                self.end_sessions(recorded);
            }
            AccountEvent::AccountEnabled => self.disabled = false,
            AccountEvent::TokenIssued { token, name, hash, scopes, crates, expires_at_ms } => {
                let is_by_self = recorded.actor.login.as_ref() == Some(&self.login);
                let issued = Token {
                    id: token.clone(),
                    name: name.clone(),
                    hash: *hash,
                    scopes: scopes.clone(),
                    crates: crates.clone(),
                    created_at_ms: recorded.time_ms,
                    expires_at_ms: *expires_at_ms,
                    revoked: false,
                    for_emergencies: recorded.actor.login.is_none(),
                    scopes_after_demotion: (is_by_self && self.role == Role::Admin)
                        .then(|| scopes.iter().copied().filter(|it| it.is_for_people()).collect()),
                };
                self.tokens.insert(token.clone(), issued);
            }
            AccountEvent::TokenRevoked { token } => {
                if let Some(token) = self.tokens.get_mut(token) {
                    token.revoked = true;
                }
            }
            AccountEvent::IdentityLinked { identity } => {
                if self.identity.is_some_and(|former| former != *identity) {
                    // Another person signs in from now on, who may be in other groups.
                    self.end_sessions(recorded);
                    self.groups.clear();
                    self.group_role = None;
                }
                self.identity = Some(*identity);
                self.signed_in_at_ms = Some(recorded.time_ms);
            }
            AccountEvent::GroupsSeen { groups, role } => {
                self.groups = groups.iter().cloned().collect();
                self.group_role = *role;
                self.signed_in_at_ms = Some(recorded.time_ms);
            }
            AccountEvent::RoleChanged { role } => self.own_role = *role,
            AccountEvent::SessionsEnded => self.end_sessions(recorded),
        }

        let role = self.group_role.map_or(self.own_role, |role| role.max(self.own_role));
        if self.role == Role::Admin && role != Role::Admin {
            self.demoted_at_ms = Some(recorded.time_ms);
        }
        self.role = role;
    }

    fn end_sessions(&mut self, recorded: &RecordedEvent) {
        self.sessions_ended_at = recorded.sequence;
        self.sessions_ended_at_ms = recorded.time_ms;
    }

    /// Returns the invitations that can still be accepted.
    pub fn open_invitations(&self, now_ms: u64) -> impl Iterator<Item = &Token> {
        self.tokens.values().filter(move |token| {
            let is_over = token.revoked || token.expires_at_ms.is_some_and(|end| end <= now_ms);
            token.is_invitation() && !is_over
        })
    }

    /// Returns the time from which on the tokens of the account do not work. The next sign-in reactivates them. `None` for accounts that no one
    /// signs in to, such as those of pipelines.
    pub fn tokens_sleep_at_ms(&self, rules: &SignInRules) -> Option<u64> {
        self.identity?;
        Some(self.signed_in_at_ms? + rules.confirm_ms?)
    }

    pub(crate) fn must_be_enabled(&self) -> Result<(), Rejection> {
        if !self.disabled {
            return Ok(());
        }
        forbidden(format!(
            "the account `{}` is disabled; ask an administrator to enable it",
            self.login
        ))
    }

    /// Returns what the token allows if it belongs to this account and is in force at `now_ms`, and the account is not disabled.
    pub fn authenticate(
        &self,
        token: &TokenId,
        rules: &SignInRules,
        now_ms: u64,
    ) -> Result<Grant<'_>, Rejection> {
        let login = &self.login;
        let Some(token) = self.tokens.get(token) else {
            return unauthenticated(format!(
                "`{login}` has no token `{token}`; log in with a valid token"
            ));
        };
        let id = &token.id;
        self.must_be_enabled()?;
        if token.revoked {
            return unauthenticated(format!(
                "the token `{id}` of `{login}` was revoked; log in with another one"
            ));
        }
        match token.expires_at_ms {
            Some(end) if end <= now_ms => unauthenticated(format!(
                "the token `{id}` of `{login}` expired at {}; log in with another one",
                Timestamp(end).whole_seconds(),
            )),
            _ if token.is_invitation() => unauthenticated(
                "this is an invitation, not a token; open its link in a browser to get a token",
            ),
            _ if self.is_suspended(token, rules, now_ms) => unauthenticated(format!(
                "cannot use token {id}: {login} has not signed in for {} days. Sign in at {}/me to reactivate it",
                rules.confirm_ms.unwrap_or_default() / DAY_MS,
                rules.public_url,
            )),
            _ => Ok(token.grant(self.role)),
        }
    }

    /// Returns whether the token does not work until the next sign-in.
    pub fn is_suspended(&self, token: &Token, rules: &SignInRules, now_ms: u64) -> bool {
        !token.for_emergencies && self.is_away(rules, now_ms)
    }

    /// Returns whether someone signs in to the account, but has not done so for long.
    fn is_away(&self, rules: &SignInRules, now_ms: u64) -> bool {
        let suspended_at = self.tokens_sleep_at_ms(rules);
        suspended_at.is_some_and(|at| at <= now_ms)
    }

    /// Rejects jobs that began before all sessions of the account ended. Those without a session could otherwise continue. Identity tokens
    /// contain only seconds.
    pub(crate) fn must_be_later_job(&self, issued_at_ms: u64) -> Result<(), Rejection> {
        if issued_at_ms / 1000 >= self.sessions_ended_at_ms / 1000 {
            return Ok(());
        }
        Err(job_has_ended())
    }

    /// Rejects jobs that act as a person whose tokens are suspended. Otherwise, former employees could keep their access with a trusted pipeline.
    pub(crate) fn must_accept_jobs(
        &self,
        rules: &SignInRules,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        if !self.is_away(rules, now_ms) {
            return Ok(());
        }
        unauthenticated(format!(
            "cannot act as {}, who has not signed in for {} days; trust this job to act as an account of its own",
            self.login,
            rules.confirm_ms.unwrap_or_default() / DAY_MS,
        ))
    }

    /// Checks whether the owner of a credential may choose who signs in to this account. That person can then do everything that the role allows,
    /// permanently. So a weaker token cannot do this, and none can lock out the person who signs in now. Scopes that hardly any token
    /// has are not necessary.
    pub fn may_be_linked(&self, held: Grant<'_>) -> Result<(), Rejection> {
        let (login, role, source) = (&self.login, self.role, held.source);
        if self.identity.is_some() {
            return forbidden(format!(
                "someone already signs in to the account `{login}`, and only an administrator can change who does"
            ));
        }
        let mut needed =
            Scope::ALL.into_iter().filter(|scope| role.allows(*scope) && !scope.is_rare());
        // The first token of an invited person names all crates, and the other formats.
        let names_all_crates = role != Role::Admin && held.crates.contains(&Pattern::all_crates());
        let is_limited = !held.crates.is_empty() && !names_all_crates;
        if held.is_job() || is_limited || !needed.all(|scope| held.has(scope)) {
            return forbidden(format!(
                "your {source} does not have all rights of the role {role}, so it cannot link an identity; use one that has them, or ask an administrator",
            ));
        }
        match held.expires_at_ms {
            None => Ok(()),
            Some(end) => forbidden(format!(
                "your {source} expires at {}, so it cannot link an identity, which is permanent; use one that does not expire, or ask an administrator",
                Timestamp(end).whole_seconds(),
            )),
        }
    }

    /// Returns by when the tokens that `grant` issues must expire. Only those of administrators outlive their parent.
    pub fn expiry_passed_on(&self, grant: Grant<'_>) -> Option<u64> {
        grant.expires_at_ms.filter(|_| self.permits(grant, Scope::Admin, None).is_err())
    }

    /// Checks whether the role, the scopes and the patterns of an authenticated caller allow what `scope` names. `package` is `None` if the action
    /// does not concern a package.
    pub fn permits(
        &self,
        grant: Grant<'_>,
        scope: Scope,
        package: Option<&PackageId>,
    ) -> Result<(), Rejection> {
        let (login, source) = (&self.login, grant.source);
        if !self.role.allows(scope) {
            return forbidden(format!(
                "the account `{login}` has the role {}, which does not allow `{scope}`; ask an administrator",
                self.role,
            ));
        }
        let is_included = |package| match scope {
            Scope::Read => {
                grant.reads_only().is_none_or(|patterns| reaches(patterns, false, package))
            }
            Scope::Sbom => reaches(grant.crates, true, package),
            _ => grant.reaches(self.role, package),
        };
        // Another scope would not help.
        if let Some(package) = package
            && !is_included(package)
        {
            let advice = match package.format() {
                Format::Crate => "whose crate patterns match it".to_owned(),
                _ => format!("for it, such as a token with the pattern `{package}`"),
            };
            return forbidden(format!(
                "the {source} of `{login}` is not valid for {}; use one {advice}",
                package.in_words(),
            ));
        }
        let reads_some = scope == Scope::Read && grant.has(Scope::ReadMatching);
        if !grant.has(scope) && !reads_some {
            return forbidden(format!(
                "the {source} of `{login}` does not have the scope `{scope}`; use one that has it"
            ));
        }
        // Otherwise a token for some crates could issue itself a token for all crates.
        if !grant.crates.is_empty()
            && !matches!(scope, Scope::Read | Scope::Sbom)
            && package.is_none()
        {
            return forbidden(format!(
                "the {source} of `{login}` is limited to certain crates; use one without crate patterns"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_registry::{Registry, krate, login, token};

    #[test]
    fn roles_allow_exactly_their_scopes() {
        let allowed = |role: Role| Scope::ALL.map(|scope| role.allows(scope));
        assert_eq!(allowed(Role::Admin), [true; 10]);
        assert_eq!(
            allowed(Role::Publisher),
            [true, true, true, true, true, true, true, true, true, false]
        );
        assert_eq!(
            allowed(Role::Reader),
            [false, false, false, false, true, true, false, false, false, false]
        );
        for role in [Role::Admin, Role::Publisher, Role::Reader] {
            assert_eq!(Role::parse(role.as_str()), Ok(role));
        }
        insta::assert_snapshot!(Role::parse("owner").unwrap_err(), @"invalid role `owner`: expected admin, publisher or reader");
    }

    #[test]
    fn only_a_token_for_all_crates_links_an_identity() {
        let mut registry = Registry::with(&[("alice", Role::Publisher), ("root", Role::Admin)]);
        for (login, patterns, may) in [
            ("alice", &["*", "npm:*"][..], true),
            ("alice", &["a*", "npm:*"], false),
            ("root", &["*", "npm:*"], false),
            ("root", &[], true),
        ] {
            let name = format!("{login} {patterns:?}");
            registry.token(login, &name, |token| {
                if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                    *scopes = Scope::ALL.to_vec();
                    *crates = patterns.iter().map(|it| Pattern::parse(it).unwrap()).collect();
                }
            });
            let account = registry.view.account(&self::login(login)).unwrap();
            let token = token(&name);
            let held = account.authenticate(&token, &SignInRules::default(), 0);
            assert_eq!(account.may_be_linked(held.unwrap()).is_ok(), may, "{name}");
        }
    }

    #[test]
    fn crate_patterns_limit_changes_and_not_reads() {
        let mut registry = Registry::with(&[("alice", Role::Publisher)]);
        registry.token("alice", "team", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                *scopes = vec![Scope::Read, Scope::Yank];
                *crates = vec![Pattern::parse("team-*").unwrap()];
            }
        });
        let account = registry.view.account(&login("alice")).unwrap();
        let (token, rules) = (token("team"), SignInRules::default());
        let grant = account.authenticate(&token, &rules, 0).unwrap();
        let permits = |scope, name| account.permits(grant, scope, Some(&krate(name).id()));
        assert_eq!(permits(Scope::Read, "serde"), Ok(()));
        assert_eq!(permits(Scope::Yank, "team_x"), Ok(()));
        for scope in [Scope::Yank, Scope::PublishNew] {
            let refused = permits(scope, "serde").unwrap_err().sentence;
            assert!(refused.contains("not valid for the crate"), "{refused}");
        }
    }

    #[test]
    fn tokens_for_all_crates_are_not_for_images() {
        let mut registry = Registry::with(&[("alice", Role::Admin)]);
        let mut issue = |name: &str, scope: Scope, patterns: &[&str]| {
            let patterns = patterns.iter().map(|it| Pattern::parse(it).unwrap());
            registry.token("alice", name, |token| {
                if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                    (*scopes, *crates) = (vec![scope], patterns.collect());
                }
            });
        };
        issue("old", Scope::Yank, &[]);
        issue("star", Scope::Yank, &["*"]);
        issue("images", Scope::Yank, &["image:platform/*"]);
        issue("admin", Scope::Admin, &[]);
        issue("limited admin", Scope::Admin, &["*"]);
        let account = registry.view.account(&login("alice")).unwrap();
        let permits = |name, package| {
            let rules = SignInRules::default();
            let package = PackageId::parse(package).unwrap();
            let token = token(name);
            let grant = account.authenticate(&token, &rules, 0).unwrap();
            account.permits(grant, Scope::Yank, Some(&package)).is_ok()
        };
        for (name, krate, image) in [
            ("old", true, false),
            ("star", true, false),
            ("images", false, true),
            ("admin", true, true),
            ("limited admin", true, false),
        ] {
            assert_eq!(permits(name, "anvils"), krate, "{name}");
            assert_eq!(permits(name, "image:platform/api"), image, "{name}");
        }
        let mut former = Account::clone(account);
        former.role = Role::Publisher;
        let (token, rules) = (token("admin"), SignInRules::default());
        let grant = former.authenticate(&token, &rules, 0).unwrap();
        let permits = |package| {
            let package = PackageId::parse(package).unwrap();
            former.permits(grant, Scope::Yank, Some(&package))
        };
        assert_eq!(permits("anvils"), Ok(()));
        assert!(permits("image:platform/api").is_err());
    }
}
