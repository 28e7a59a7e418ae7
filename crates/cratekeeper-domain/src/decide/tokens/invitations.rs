//! Invitations: tokens without scopes. An administrator issues one, and the invited person exchanges it for the first real token. So no one else
//! ever sees that token.

use super::{
    issued, refuse_more_than_held, refuse_too_many, validate, validate_expiry, validate_name,
};
use crate::command::IssueToken;
use crate::decide::accounts::existing;
use crate::decide::{Caller, Decision};
use crate::event::AccountEvent;
use crate::rejection::{Rejection, conflict, forbidden, unauthenticated};
use crate::state::{Account, Token, View};
use crate::timestamp::Timestamp;

/// How long a browser can repeat the form that accepted an invitation. The answer shows the token, and the form stays in the browser's history.
const REPEATABLE_MS: u64 = 10 * 60 * 1000;

/// Invites someone to an account. Earlier invitations to it end.
pub(super) fn invite(
    issue: &IssueToken,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccountEvent> {
    // Otherwise, people could exchange a weak token of their own for a strong one.
    caller.may_administer()?;
    refuse_more_than_held(caller, &[], &[], issue.expires_at_ms)?;
    let account = existing(&issue.login, view)?;
    if account.tokens.contains_key(&issue.token) {
        return conflict("this token ID is already in use; choose another one");
    }
    must_need_token(account)?;
    validate_name(account, &issue.name)?;
    validate_expiry(issue.expires_at_ms, caller.now_ms)?;
    refuse_too_many(account, caller.now_ms)?;
    let earlier = account.open_invitations(caller.now_ms).map(revoked);
    let invitation = issued(issue, Vec::new());
    Ok(earlier.chain([invitation]).collect())
}

/// Issues the first real token of the invited person. The invitation ends in the same step, so it works only once.
pub(super) fn accept(
    issue: &IssueToken,
    invitation: &Token,
    caller: &Caller<'_>,
) -> Decision<AccountEvent> {
    let account = caller.account;
    if issue.login != account.login {
        return forbidden(format!("this invitation is for the account `{}`", account.login));
    }
    account.must_be_enabled()?;

    // The browser has sent the form twice.
    if let Some(known) = account.tokens.get(&issue.token)
        && known.hash == issue.hash
        && !known.revoked
        && caller.now_ms < known.created_at_ms + REPEATABLE_MS
    {
        return Ok(Vec::new());
    }

    must_be_open(invitation, caller.now_ms)?;
    must_need_token(account)?;
    validate(account, &issue.name, &issue.scopes, &issue.crates)?;
    validate_expiry(issue.expires_at_ms, caller.now_ms)?;
    Ok(vec![issued(issue, issue.scopes.clone()), revoked(invitation)])
}

fn revoked(token: &Token) -> AccountEvent {
    AccountEvent::TokenRevoked { token: token.id.clone() }
}

fn must_be_open(invitation: &Token, now_ms: u64) -> Result<(), Rejection> {
    match invitation.expires_at_ms {
        _ if invitation.revoked => unauthenticated(
            "this invitation was already used, or replaced by a newer one; ask an administrator for another one",
        ),
        Some(end) if end <= now_ms => unauthenticated(format!(
            "this invitation expired at {}; ask an administrator for another one",
            Timestamp(end).whole_seconds(),
        )),
        _ => Ok(()),
    }
}

/// People who sign in with the provider create their tokens themselves, and an old link must not open their account.
fn must_need_token(account: &Account) -> Result<(), Rejection> {
    match account.identity {
        None => Ok(()),
        Some(_) => conflict(format!(
            "`{}` signs in with the sign-in provider, and needs no invitation",
            account.login
        )),
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::limits::DAY_MS;
    use crate::test_registry::{NOW_MS, Registry, login, token};
    use crate::{AccountCommand, IdentityHash, IssueToken, Role, Scope, TokenHash};

    fn issue(to: &str, name: &str, scopes: &[Scope]) -> AccountCommand {
        let number = u8::try_from(name.len()).unwrap();
        AccountCommand::IssueToken(IssueToken {
            login: login(to),
            token: token(name),
            name: name.to_owned(),
            hash: TokenHash([number; 32]),
            scopes: scopes.to_vec(),
            crates: Vec::new(),
            expires_at_ms: scopes.is_empty().then_some(NOW_MS + 7 * DAY_MS),
        })
    }

    fn registry() -> Registry {
        Registry::with(&[("bob", Role::Publisher), ("root", Role::Admin)])
    }

    #[test]
    fn an_invitation_gives_one_token() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("root", issue("bob", "link", &[])), @"account:bob TokenIssued `link` [] []");
        let first = || issue("bob", "first", &[Scope::Read, Scope::Yank]);
        assert_snapshot!(registry.ask_with("bob", "link", first()), @r#"
        account:bob TokenIssued `first` [read yank] []
        account:bob TokenRevoked { token: TokenId("b1b1bdb480c61d07") }
        "#);
        assert_snapshot!(registry.ask_with("bob", "link", first()), @"nothing to do");
        assert_snapshot!(registry.ask_with("bob", "link", issue("bob", "second", &[Scope::Read])), @"Unauthenticated: this invitation was already used, or replaced by a newer one; ask an administrator for another one");
        registry.now_ms += super::REPEATABLE_MS;
        let late = registry.ask_with("bob", "link", first());
        assert!(late.contains("already used"), "{late}");
    }

    #[test]
    fn an_invitation_allows_nothing_else() {
        let mut registry = registry();
        registry.ask("root", issue("bob", "link", &[]));
        let revoke =
            AccountCommand::RevokeToken { login: login("bob"), token: token("bob's token") };
        assert_snapshot!(registry.ask_with("bob", "link", revoke), @"Unauthenticated: this is an invitation, not a token; open its link in a browser to get a token");
        assert_snapshot!(registry.ask_with("bob", "link", issue("root", "first", &[Scope::Read])), @"Forbidden: this invitation is for the account `bob`");
        assert_snapshot!(registry.ask_with("bob", "link", issue("bob", "first", &[Scope::Admin])), @"Invalid: the account `bob` has the role publisher, which does not allow the scope `admin`; leave it out");
        assert_snapshot!(registry.ask_with("bob", "link", issue("bob", "first", &[])), @"Invalid: a token needs at least one scope: publish-new, publish-update, yank, change-owners, read, policy, docs, sbom or admin");
    }

    #[test]
    fn only_administrators_invite_and_only_the_newest_link_works() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("bob", issue("bob", "own", &[])), @"Forbidden: the account `bob` has the role publisher, which does not allow `admin`; ask an administrator");
        registry.ask("root", issue("bob", "old", &[]));
        assert!(
            registry
                .ask("root", issue("bob", "newer", &[]))
                .starts_with("account:bob TokenRevoked")
        );
        let first = |name| issue("bob", name, &[Scope::Read]);
        assert!(registry.ask_with("bob", "old", first("a")).contains("replaced by a newer one"));
        registry.now_ms = NOW_MS + 7 * DAY_MS;
        assert_snapshot!(registry.ask_with("bob", "newer", first("b")), @"Unauthenticated: this invitation expired at 2025-11-28T04:40:00Z; ask an administrator for another one");
    }

    #[test]
    fn people_who_sign_in_with_the_provider_need_no_invitation() {
        let mut registry = registry();
        registry.ask("root", issue("bob", "link", &[]));
        let link = AccountCommand::LinkIdentity {
            login: login("bob"),
            identity: IdentityHash::of("https://login.example.com", "b"),
        };
        registry.ask("root", link);
        assert_snapshot!(registry.ask_with("bob", "link", issue("bob", "first", &[Scope::Read])), @"Conflict: `bob` signs in with the sign-in provider, and needs no invitation");
        assert_snapshot!(registry.ask("root", issue("bob", "again", &[])), @"Conflict: `bob` signs in with the sign-in provider, and needs no invitation");
    }
}
