//! Signs people in whose identity a node has verified, and links identities to accounts.

use std::collections::BTreeSet;

use super::{Caller, Decision, Settings, accounts};
use crate::access::Role;
use crate::command::SignIn;
use crate::event::{AccountEvent, Event, IdentityEvent, SessionEvent};
use crate::limits::{ACCOUNT_GROUPS_MAX, SIGN_IN_RECORDED_EVERY_MS};
use crate::name::{IdentityHash, Login, StreamId};
use crate::rejection::{Rejection, conflict, forbidden};
use crate::state::{Access, Account, View};

/// Creates an account for a new identity. Equal logins never link an identity to an existing account.
pub(super) fn sign_in(
    sign_in: &SignIn,
    view: &View,
    settings: &Settings,
    now_ms: u64,
) -> Decision<(StreamId, Event)> {
    let SignIn { session, identity, login, .. } = sign_in;
    if view.session(login, session).is_some() {
        return Ok(Vec::new());
    }
    if view.identity(identity) != sign_in.linked.as_ref() {
        return Err(outdated());
    }
    let mut events = match linked_account(identity, sign_in.linked.as_ref(), view) {
        Some(account) if account.login != *login => return Err(outdated()),
        Some(account) => {
            account.must_be_enabled()?;
            let seen = seen(sign_in, Some(account), view.access(), now_ms);
            seen.into_iter().collect()
        }
        None => {
            must_be_free(login, view, settings)?;
            let created = AccountEvent::AccountCreated {
                login: login.clone(),
                name: None,
                role: Role::Reader,
            };
            let mut events = vec![created.in_stream(login)];
            events.extend(link_events(login, identity));
            events.extend(seen(sign_in, None, view.access(), now_ms));
            events
        }
    };
    let begun = SessionEvent::SessionBegun {
        hash: sign_in.hash,
        expires_at_ms: sign_in.expires_at_ms,
        job: None,
    };
    events.push(begun.in_stream(login, session));
    Ok(events)
}

/// Checks whether a newcomer can have this login.
fn must_be_free(login: &Login, view: &View, settings: &Settings) -> Result<(), Rejection> {
    match view.account(login) {
        Some(account) if account.identity.is_some() => conflict(format!(
            "the login `{login}` is already taken; choose another one, or ask an administrator to link the account"
        )),
        Some(_) => conflict(format!(
            "the login `{login}` is already taken; choose another one, or link the account with one of its tokens"
        )),
        None if login.is_for_pipelines(&settings.issuers) => conflict(format!(
            "the login `{login}` can only belong to a pipeline; choose another one"
        )),
        None => Ok(()),
    }
}

fn outdated() -> Rejection {
    Rejection::outdated("your account has just changed; sign in again")
}

/// Returns the account of an identity. An account that has another identity since then does not count.
fn linked_account<'a>(
    identity: &IdentityHash,
    linked: Option<&Login>,
    view: &'a View,
) -> Option<&'a Account> {
    let account = view.account(linked?)?;
    (account.identity == Some(*identity)).then_some(account)
}

/// Records the sign-in if something has changed, and otherwise once a day.
fn seen(
    sign_in: &SignIn,
    account: Option<&Account>,
    access: &Access,
    now_ms: u64,
) -> Option<(StreamId, Event)> {
    let before: BTreeSet<String> = account.map(|it| it.groups.clone()).unwrap_or_default();
    let role_before = account.and_then(|account| account.group_role);
    let named = access.named_groups();
    let (groups, role) = match &sign_in.groups {
        Some(groups) => {
            let groups = groups.iter().filter(|group| named.contains(group.as_str()));
            let groups: BTreeSet<String> = groups.take(ACCOUNT_GROUPS_MAX).cloned().collect();
            (groups, sign_in.role)
        }
        // A new account needs the role that everyone gets.
        None => (before.clone(), role_before.or(sign_in.role)),
    };
    let last = account.and_then(|account| account.signed_in_at_ms);
    let is_due = last.is_none_or(|last| last + SIGN_IN_RECORDED_EVERY_MS <= now_ms);
    if groups == before && role == role_before && !is_due {
        return None;
    }
    let groups = groups.into_iter().collect();
    Some(AccountEvent::GroupsSeen { groups, role }.in_stream(&sign_in.login))
}

/// Lets the person with this identity sign in to an existing account.
pub(super) fn link(
    login: &Login,
    identity: &IdentityHash,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    caller.must_be(login)?;
    let account = accounts::existing(login, view)?;
    let linked = view.identity(identity);
    if account.identity == Some(*identity) && linked == Some(login) {
        return Ok(Vec::new());
    }
    if caller.may_administer().is_err() {
        account.may_be_linked(caller.authenticate()?)?;
    }
    if linked.is_some_and(|linked| linked != login) && caller.may_administer().is_err() {
        return forbidden(
            "this identity already belongs to another account; ask an administrator to link it",
        );
    }
    Ok(link_events(login, identity).into())
}

fn link_events(login: &Login, identity: &IdentityHash) -> [(StreamId, Event); 2] {
    let linked = AccountEvent::IdentityLinked { identity: *identity };
    let account = IdentityEvent::AccountLinked { login: login.clone() };
    [linked.in_stream(login), account.in_stream(identity)]
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::limits::DAY_MS;
    use crate::test_registry::{NOW_MS, Registry, login, publish, team};
    use crate::{
        AccessCommand, AccountCommand, AccountEvent, Credential, IdentityHash, IssueToken, Role,
        Scope, SessionCommand, SessionId, SignIn, TokenHash, TrustId,
    };

    fn identity(subject: &str) -> IdentityHash {
        IdentityHash::of("https://login.example.com", subject)
    }

    /// Signs a person in whose identity belongs to the account `linked`. Returns the session, too.
    fn sign_in(
        registry: &mut Registry,
        subject: &str,
        linked: Option<&str>,
        wanted: &str,
        groups: Option<&[&str]>,
    ) -> (SessionId, String) {
        let distinct = u32::try_from(registry.history.len()).unwrap();
        let session = SessionId::begun_at(registry.now_ms, distinct.to_be_bytes());
        let groups = groups.map(|groups| groups.iter().map(|&group| group.to_owned()).collect());
        let command = SessionCommand::SignIn(SignIn {
            session: session.clone(),
            hash: TokenHash([7; 32]),
            expires_at_ms: registry.now_ms + DAY_MS / 2,
            identity: identity(subject),
            login: login(wanted),
            linked: linked.map(login),
            groups,
            role: Some(Role::Publisher),
        });
        let answer = registry.ask_in_session(wanted, &session, command);
        (session, answer)
    }

    fn registry() -> Registry {
        let mut registry = Registry::with(&[
            ("root", Role::Admin),
            ("bob", Role::Publisher),
            ("carol", Role::Publisher),
        ]);
        registry.ask(
            "root",
            AccessCommand::SetTeam { team: team("platform"), groups: vec!["rust-dev".to_owned()] },
        );
        registry
    }

    #[test]
    fn the_first_sign_in_creates_an_account() {
        let mut registry = registry();
        let groups: &[&str] = &["rust-dev", "chess club"];
        assert_snapshot!(sign_in(&mut registry, "a", None, "alice", Some(groups)).1, @r#"
        account:alice AccountCreated { login: Login("alice"), name: None, role: Reader }
        account:alice IdentityLinked
        identity:ffe966d7 AccountLinked alice
        account:alice GroupsSeen { groups: ["rust-dev"], role: Some(Publisher) }
        session:alice/691fed2000000008 SessionBegun
        "#);
        let (session, again) = sign_in(&mut registry, "a", Some("alice"), "alice", Some(groups));
        assert_snapshot!(again, @"session:alice/691fed200000000d SessionBegun");
        assert_snapshot!(registry.ask_in_session("alice", &session, publish("foo", "1.0.0", "a")), @r#"
        crate:foo CrateCreated { name: CrateName("foo") }
        crate:foo OwnerAdded { owner: Account(Login("alice")) }
        crate:foo VersionPublished 1.0.0
        "#);
        registry.now_ms += DAY_MS;
        assert!(
            registry
                .ask_in_session("alice", &session, publish("foo", "1.1.0", "a"))
                .contains("your session has ended")
        );
        assert_snapshot!(sign_in(&mut registry, "a", Some("alice"), "alice", None).1, @r#"
        account:alice GroupsSeen { groups: ["rust-dev"], role: Some(Publisher) }
        session:alice/69213ea000000011 SessionBegun
        "#);
    }

    #[test]
    fn a_sign_in_does_not_give_the_scope_policy() {
        let mut registry = registry();
        let (session, _) = sign_in(&mut registry, "a", None, "alice", None);
        let issue = || {
            AccountCommand::IssueToken(IssueToken {
                login: login("alice"),
                token: crate::test_registry::token("policy"),
                name: "policy".to_owned(),
                hash: TokenHash([8; 32]),
                scopes: vec![Scope::Policy],
                crates: Vec::new(),
                expires_at_ms: None,
            })
        };
        assert_snapshot!(registry.ask_in_session("alice", &session, issue()), @"Forbidden: your session does not have the scope `policy`, so it cannot issue a token that has it; ask an administrator");
        let role = AccountCommand::SetRole { login: login("alice"), role: Role::Admin };
        registry.ask("root", role);
        assert_snapshot!(registry.ask_in_session("alice", &session, issue()), @"account:alice TokenIssued `policy` [policy] []");
    }

    #[test]
    fn equal_logins_never_link_accounts() {
        let mut registry = registry();
        assert_snapshot!(sign_in(&mut registry, "b", None, "bob", None).1, @"Conflict: the login `bob` is already taken; choose another one, or link the account with one of its tokens");
        let link = |login: &str, subject: &str| AccountCommand::LinkIdentity {
            login: self::login(login),
            identity: identity(subject),
        };
        registry.token("bob", "weak", |_| {});
        registry.token("bob", "short", |token| {
            if let AccountEvent::TokenIssued { scopes, expires_at_ms, .. } = token {
                *scopes = Scope::OF_PEOPLE.to_vec();
                *expires_at_ms = Some(NOW_MS + 1_000);
            }
        });
        assert_snapshot!(registry.ask_with("bob", "weak", link("bob", "b")), @"Forbidden: your token `481ba4019c9d2710` does not have all rights of the role publisher, so it cannot link an identity; use one that has them, or ask an administrator");
        assert_snapshot!(registry.ask_with("bob", "short", link("bob", "b")), @"Forbidden: your token `f9b0078b5df596d2` expires at 2025-11-21T04:40:01Z, so it cannot link an identity, which is permanent; use one that does not expire, or ask an administrator");
        assert!(registry.ask("bob", link("bob", "b")).contains("account:bob IdentityLinked"));
        assert!(sign_in(&mut registry, "b", Some("bob"), "bob", None).1.contains("SessionBegun"));
        // No token replaces the person who signs in.
        assert_snapshot!(registry.ask("bob", link("bob", "c")), @"Forbidden: someone already signs in to the account `bob`, and only an administrator can change who does");
        assert_snapshot!(sign_in(&mut registry, "c", None, "bob", None).1, @"Conflict: the login `bob` is already taken; choose another one, or ask an administrator to link the account");
        // Another node did not know yet that the identity is linked.
        assert_snapshot!(sign_in(&mut registry, "b", None, "bob2", None).1, @"Outdated: your account has just changed; sign in again");
        sign_in(&mut registry, "a", None, "alice", None);
        assert_snapshot!(registry.ask("carol", link("carol", "a")), @"Forbidden: this identity already belongs to another account; ask an administrator to link it");
        assert!(registry.ask("root", link("bob", "a")).contains("AccountLinked bob"));
        // The old identity no longer belongs to the account.
        assert!(sign_in(&mut registry, "b", Some("bob"), "bob", None).1.contains("already taken"));
        assert!(
            sign_in(&mut registry, "b", Some("bob"), "bob2", None).1.contains("AccountCreated")
        );
    }

    #[test]
    fn people_cannot_choose_the_login_of_a_pipeline() {
        let mut registry = registry();
        assert_snapshot!(sign_in(&mut registry, "a", None, "github.acme.anvils", None).1, @"Conflict: the login `github.acme.anvils` can only belong to a pipeline; choose another one");
        assert!(sign_in(&mut registry, "a", None, "jane.doe", None).1.contains("AccountCreated"));
    }

    #[test]
    fn a_person_loses_the_account_to_the_next_one() {
        let mut registry = registry();
        let groups: &[&str] = &["rust-dev"];
        let (session, _) = sign_in(&mut registry, "a", None, "alice", Some(groups));
        let link = AccountCommand::LinkIdentity { login: login("alice"), identity: identity("c") };
        registry.ask("root", link);
        let account = registry.view.account(&login("alice")).unwrap();
        assert_eq!((account.role, account.groups.len()), (Role::Reader, 0));
        let end = AccountCommand::EndSessions { login: login("alice") };
        assert_snapshot!(registry.ask_in_session("alice", &session, end), @"Unauthenticated: your session has ended; sign in again");
    }

    #[test]
    fn tokens_are_suspended_until_the_next_sign_in() {
        let mut registry = registry();
        registry.settings.sign_in.confirm_ms = Some(30 * DAY_MS);
        registry.settings.sign_in.public_url = "https://crates.example.com".to_owned();
        sign_in(&mut registry, "a", None, "alice", None);
        registry.token("alice", "laptop", |_| {});
        let revoke = || AccountCommand::RevokeToken {
            login: login("alice"),
            token: crate::test_registry::token("another"),
        };
        registry.now_ms = NOW_MS + 30 * DAY_MS;
        assert_snapshot!(registry.ask_with("alice", "laptop", revoke()), @"Unauthenticated: cannot use token 5eec0dc419aa8337: alice has not signed in for 30 days. Sign in at https://crates.example.com/me to reactivate it");
        let job = Credential::Job {
            trust: TrustId::from_random([1; 8]),
            issued_at_ms: registry.now_ms,
            expires_at_ms: u64::MAX,
        };
        let (alice, access) =
            (registry.view.account(&login("alice")).unwrap(), registry.view.access());
        let rules = &registry.settings.sign_in;
        let refused = job.authenticate(alice, access, rules, registry.now_ms);
        assert_snapshot!(refused.unwrap_err(), @"cannot act as alice, who has not signed in for 30 days; trust this job to act as an account of its own");
        sign_in(&mut registry, "a", Some("alice"), "alice", None);
        assert!(registry.ask_with("alice", "laptop", revoke()).starts_with("Missing"));
        // Accounts that no one signs in to keep their tokens.
        registry.now_ms += 100 * DAY_MS;
        assert!(
            registry
                .ask("bob", AccountCommand::EndSessions { login: login("bob") })
                .contains("SessionsEnded")
        );
    }

    #[test]
    fn an_account_has_the_higher_of_two_roles() {
        let mut registry = registry();
        sign_in(&mut registry, "a", None, "alice", None);
        let role = |registry: &Registry| registry.view.account(&login("alice")).unwrap().role;
        assert_eq!(role(&registry), Role::Publisher);
        let set = |role| AccountCommand::SetRole { login: login("alice"), role };
        registry.ask("root", set(Role::Admin));
        assert_eq!(role(&registry), Role::Admin);
        registry.ask("root", set(Role::Reader));
        assert_eq!(role(&registry), Role::Publisher);
        let own = AccountCommand::SetRole { login: login("root"), role: Role::Reader };
        assert_snapshot!(registry.ask("root", own), @"Forbidden: you cannot change your own role; ask another administrator");
    }

    #[test]
    fn a_disabled_account_loses_its_sessions() {
        let mut registry = registry();
        let (session, _) = sign_in(&mut registry, "a", None, "alice", None);
        let disable = AccountCommand::DisableAccount { login: login("alice") };
        registry.ask("root", disable);
        let end = |login: &str| AccountCommand::EndSessions { login: self::login(login) };
        assert_snapshot!(registry.ask_in_session("alice", &session, end("alice")), @"Forbidden: the account `alice` is disabled; ask an administrator to enable it");
        assert_snapshot!(sign_in(&mut registry, "a", Some("alice"), "alice", None).1, @"Forbidden: the account `alice` is disabled; ask an administrator to enable it");
        let enable = AccountCommand::EnableAccount { login: login("alice") };
        registry.ask("root", enable);
        assert_snapshot!(registry.ask_in_session("alice", &session, end("alice")), @"Unauthenticated: your session has ended; sign in again");
        let (session, _) = sign_in(&mut registry, "a", Some("alice"), "alice", None);
        assert_snapshot!(registry.ask("bob", end("alice")), @"Forbidden: the account `bob` has the role publisher, which does not allow `admin`; ask an administrator");
        // The provider has reported that the person has signed out.
        assert_snapshot!(registry.ask_itself(end("alice")), @"account:alice SessionsEnded");
        assert_snapshot!(registry.ask_in_session("alice", &session, end("alice")), @"Unauthenticated: your session has ended; sign in again");
    }
}
