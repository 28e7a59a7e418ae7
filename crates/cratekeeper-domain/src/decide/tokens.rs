//! Issues and revokes tokens. An account may issue itself tokens that are no more powerful than the one it uses, and revoke such
//! tokens. Administrators may issue and revoke any token.

mod invitations;

use super::accounts::existing;
use super::{Caller, Decision};
use crate::access::{GrantSource, Role, Scope};
use crate::command::IssueToken;
use crate::event::AccountEvent;
use crate::limits::{CRATE_PATTERNS_MAX, DAY_MS, TOKEN_NAME_CHARS_MAX, TOKENS_MAX, is_line};
use crate::name::{Login, Pattern, TokenId};
use crate::rejection::{Rejection, conflict, forbidden, invalid, missing};
use crate::state::{Account, Token, View};
use crate::timestamp::Timestamp;

pub(super) fn issue(
    issue: &IssueToken,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccountEvent> {
    if let Some(invitation) = caller.invitation {
        return invitations::accept(&limit_lifetime(issue, caller)?, invitation, caller);
    }
    // An invitation always expires. Any other token needs a scope.
    if issue.scopes.is_empty() && issue.expires_at_ms.is_some() {
        return invitations::invite(issue, caller, view);
    }

    let issue = &limit_lifetime(issue, caller)?;
    let login = &issue.login;
    let mut scopes = issue.scopes.clone();
    scopes.sort();
    scopes.dedup();
    let account = if *login == caller.account.login {
        caller.account
    } else {
        caller.may_administer()?;
        existing(login, view)?
    };
    refuse_more_than_held(caller, &scopes, &issue.crates, issue.expires_at_ms)?;
    match account.tokens.get(&issue.token) {
        Some(issued) if issued.hash == issue.hash => return Ok(Vec::new()),
        Some(issued) => {
            return conflict(format!(
                "`{login}` already has a token `{}` with another secret; choose another ID",
                issued.id,
            ));
        }
        None => {}
    }
    validate(account, &issue.name, &scopes, &issue.crates)?;
    validate_expiry(issue.expires_at_ms, caller.now_ms)?;
    refuse_too_many(account, caller.now_ms)?;
    Ok(vec![issued(issue, scopes)])
}

/// Gives the maximum lifetime to a token without an expiry. Shortens an expiry that is up to a day later, because clients use their own clocks.
fn limit_lifetime(issue: &IssueToken, caller: &Caller<'_>) -> Result<IssueToken, Rejection> {
    let Some(latest) = caller.settings.sign_in.latest_expiry_ms(caller.now_ms) else {
        return Ok(issue.clone());
    };
    let wanted = issue.expires_at_ms.unwrap_or(latest);
    if wanted > latest + DAY_MS {
        return invalid(format!(
            "tokens of this registry can be valid for at most {} days; choose an expiry up to {}",
            (latest - caller.now_ms) / DAY_MS,
            Timestamp(latest).day(),
        ));
    }
    Ok(IssueToken { expires_at_ms: Some(wanted.min(latest)), ..issue.clone() })
}

/// Issues one more token to an enabled administrator, for when all others are lost. The node requests this for an operator who can
/// write to its data directory.
pub(super) fn recover(issue: &IssueToken, view: &View) -> Decision<AccountEvent> {
    let login = &issue.login;
    let Some(account) = view.account(login).filter(|account| account.role == Role::Admin) else {
        return missing(format!("`{login}` is not an administrator; name an account that is"));
    };
    validate(account, &issue.name, &issue.scopes, &issue.crates)?;
    match account.tokens.get(&issue.token) {
        Some(issued) if issued.hash == issue.hash => Ok(Vec::new()),
        Some(_) => conflict("this token ID is already in use; generate another one"),
        None => Ok(vec![issued(issue, issue.scopes.clone())]),
    }
}

fn issued(issue: &IssueToken, scopes: Vec<Scope>) -> AccountEvent {
    AccountEvent::TokenIssued {
        token: issue.token.clone(),
        name: issue.name.clone(),
        hash: issue.hash,
        scopes,
        crates: issue.crates.clone(),
        expires_at_ms: issue.expires_at_ms,
    }
}

pub(super) fn revoke(
    login: &Login,
    token: &TokenId,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccountEvent> {
    caller.must_be(login)?;
    let account = existing(login, view)?;
    match account.tokens.get(token) {
        None => missing(format!(
            "`{login}` has no token `{token}`; list the account's tokens to see their IDs"
        )),
        Some(token) if token.revoked => Ok(Vec::new()),
        Some(token) => {
            // An invitation stands for all rights of the person.
            let scopes = if token.is_invitation() {
                &Scope::OF_PEOPLE[..]
            } else {
                token.scopes_with(account.role)
            };
            if caller.authenticate()?.source != GrantSource::Token(&token.id) {
                caller.may_end(&format!("the token `{}`", token.id), scopes, &token.crates)?;
            }
            Ok(vec![AccountEvent::TokenRevoked { token: token.id.clone() }])
        }
    }
}

/// A token must not be usable to create a more powerful or longer-lived one.
fn refuse_more_than_held(
    caller: &Caller<'_>,
    scopes: &[Scope],
    crates: &[Pattern],
    expires_at_ms: Option<u64>,
) -> Result<(), Rejection> {
    let held = caller.authenticate()?;
    if held.is_job() {
        return forbidden("pipelines cannot issue tokens; they do not need any");
    }
    if caller.may_administer().is_ok() {
        return Ok(());
    }
    refuse_sbom_scope(scopes)?;
    let source = held.source;
    if let Some(scope) = scopes.iter().find(|scope| !held.has(**scope)) {
        return forbidden(format!(
            "your {source} does not have the scope `{scope}`, so it cannot issue a token that has it; ask an administrator"
        ));
    }
    let covers = held.covers_for(scopes, crates);
    if !covers && held.crates.is_empty() {
        let advice = if caller.settings.sign_in.has_provider {
            "sign in with the sign-in provider to create one, or ask an administrator"
        } else {
            "ask an administrator"
        };
        return forbidden(format!(
            "your {source} is only valid for crates, so it cannot issue a token for images; {advice}"
        ));
    }
    if !covers {
        let held: Vec<&str> = held.crates.iter().map(Pattern::as_str).collect();
        return forbidden(format!(
            "your {source} is limited to the crates {}, so it cannot issue a token for others; choose crates within this limit or ask an administrator",
            held.join(", "),
        ));
    }
    match caller.account.expiry_passed_on(held) {
        Some(end) if expires_at_ms.is_none_or(|new| new > end) => forbidden(format!(
            "your {source} expires at {}, so it cannot issue a token that expires later; choose an earlier expiry or ask an administrator",
            Timestamp(end).whole_seconds(),
        )),
        _ => Ok(()),
    }
}

/// Callers who have this scope cannot pass it on, because recalls do not learn what it pulls.
pub(super) fn refuse_sbom_scope(scopes: &[Scope]) -> Result<(), Rejection> {
    if scopes.contains(&Scope::Sbom) {
        return forbidden("only administrators can grant the scope `sbom`; ask one of them");
    }
    Ok(())
}

fn validate(
    account: &Account,
    name: &str,
    scopes: &[Scope],
    crates: &[Pattern],
) -> Result<(), Rejection> {
    validate_name(account, name)?;
    Scope::must_be_given(scopes)?;
    validate_rights(&account.login, account.role, scopes, crates)
}

fn validate_name(account: &Account, name: &str) -> Result<(), Rejection> {
    if account.disabled {
        return invalid(format!(
            "the account `{}` is disabled; enable it before issuing tokens to it",
            account.login
        ));
    }
    if name.is_empty() || !is_line(name, TOKEN_NAME_CHARS_MAX) {
        return invalid(format!(
            "token names must be a single line of 1 to {TOKEN_NAME_CHARS_MAX} characters"
        ));
    }
    Ok(())
}

/// Checks what a token or a trusted pipeline gives to an account with this role.
pub(super) fn validate_rights(
    login: &Login,
    role: Role,
    scopes: &[Scope],
    crates: &[Pattern],
) -> Result<(), Rejection> {
    if let Some(scope) = scopes.iter().find(|scope| !role.allows(**scope)) {
        return invalid(format!(
            "the account `{login}` has the role {role}, which does not allow the scope `{scope}`; leave it out"
        ));
    }
    if crates.len() > CRATE_PATTERNS_MAX {
        return invalid(format!(
            "too many crate patterns: {}, maximum {CRATE_PATTERNS_MAX}; use prefixes such as `team-*`",
            crates.len(),
        ));
    }
    let reads_matching = scopes.contains(&Scope::ReadMatching) && !scopes.contains(&Scope::Read);
    if reads_matching && crates.is_empty() {
        return invalid(
            "the scope `read-matching` needs the packages that can be read; name them with `--package`, or use the scope `read`",
        );
    }
    Ok(())
}

fn validate_expiry(expires_at_ms: Option<u64>, now_ms: u64) -> Result<(), Rejection> {
    match expires_at_ms {
        Some(end) if end <= now_ms => invalid(format!(
            "the token would expire at {}, which is in the past; choose a later time or none",
            Timestamp(end).whole_seconds(),
        )),
        _ => Ok(()),
    }
}

fn refuse_too_many(account: &Account, now_ms: u64) -> Result<(), Rejection> {
    let in_force =
        |token: &&Token| !token.revoked && token.expires_at_ms.is_none_or(|end| end > now_ms);
    if account.tokens.values().filter(in_force).count() >= TOKENS_MAX {
        return invalid(format!(
            "the account `{}` already has {TOKENS_MAX} valid tokens; revoke some first",
            account.login,
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{NOW_MS, Registry, login, token};
    use crate::{AccountCommand, AccountEvent, IssueToken, Pattern, Role, Scope, TokenHash};

    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.token("alice", "weak", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, expires_at_ms, .. } = token {
                *scopes = vec![Scope::PublishUpdate];
                *crates = vec![Pattern::parse("team-*").unwrap()];
                *expires_at_ms = Some(NOW_MS + 60_000);
            }
        });
        registry
    }

    fn issue(
        to: &str,
        scopes: &[Scope],
        crates: &[&str],
        expires_at_ms: Option<u64>,
    ) -> AccountCommand {
        AccountCommand::IssueToken(IssueToken {
            login: login(to),
            token: token("issued"),
            name: "ci".to_owned(),
            hash: TokenHash([7; 32]),
            scopes: scopes.to_vec(),
            crates: crates.iter().map(|text| Pattern::parse(text).unwrap()).collect(),
            expires_at_ms,
        })
    }

    fn revoke(of: &str, name: &str) -> AccountCommand {
        let (login, token) = (login(of), token(name));
        AccountCommand::RevokeToken { login, token }
    }

    #[test]
    fn a_former_administrator_loses_the_scopes_that_the_role_gave() {
        let mut registry =
            Registry::with(&[("root", Role::Admin), ("dana", Role::Admin), ("erin", Role::Admin)]);
        let scopes = [Scope::Read, Scope::Policy];
        registry.ask("dana", issue("dana", &scopes, &[], None));
        registry.ask("root", issue("erin", &scopes, &[], None));

        for (name, kept) in [("dana", &scopes[..1]), ("erin", &scopes[..])] {
            registry
                .ask("root", AccountCommand::SetRole { login: login(name), role: Role::Publisher });
            let account = registry.view.account(&login(name)).unwrap();
            let grant =
                account.authenticate(&token("issued"), &registry.settings.sign_in, registry.now_ms);
            assert_eq!(grant.unwrap().scopes, kept, "{name}");
        }
    }

    #[test]
    fn only_administrators_issue_tokens_to_others() {
        let mut registry = registry();
        let scopes = [Scope::Yank, Scope::PublishNew, Scope::Yank];
        assert_snapshot!(registry.ask("alice", issue("alice", &scopes, &["a*"], None)), @"account:alice TokenIssued `ci` [publish-new yank] [a*]");
        assert_snapshot!(registry.ask("alice", issue("alice", &scopes, &["a*"], None)), @"nothing to do");
        assert_snapshot!(registry.ask("alice", issue("bob", &scopes, &[], None)), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", issue("bob", &scopes, &[], None)), @"account:bob TokenIssued `ci` [publish-new yank] []");
        assert_snapshot!(registry.ask("root", issue("eve", &scopes, &[], None)), @"Missing: there is no account `eve`; check the spelling");
    }

    #[test]
    fn a_token_cannot_issue_a_stronger_one() {
        let mut registry = registry();
        let mut ask = |scope, crates: &[&str], end| {
            registry.ask_with("alice", "weak", issue("alice", &[scope], crates, end))
        };
        let soon = Some(NOW_MS + 1_000);
        assert_snapshot!(ask(Scope::Yank, &["team-a"], soon), @"Forbidden: your token `481ba4019c9d2710` does not have the scope `yank`, so it cannot issue a token that has it; ask an administrator");
        assert_snapshot!(ask(Scope::PublishUpdate, &[], soon), @"Forbidden: your token `481ba4019c9d2710` is limited to the crates team-*, so it cannot issue a token for others; choose crates within this limit or ask an administrator");
        assert_snapshot!(ask(Scope::PublishUpdate, &["te*"], soon), @"Forbidden: your token `481ba4019c9d2710` is limited to the crates team-*, so it cannot issue a token for others; choose crates within this limit or ask an administrator");
        assert_snapshot!(ask(Scope::PublishUpdate, &["team-a*"], None), @"Forbidden: your token `481ba4019c9d2710` expires at 2025-11-21T04:41:00Z, so it cannot issue a token that expires later; choose an earlier expiry or ask an administrator");
        assert_snapshot!(ask(Scope::PublishUpdate, &["Team_a*"], soon), @"account:alice TokenIssued `ci` [publish-update] [Team_a*]");
    }

    #[test]
    fn a_token_for_all_crates_cannot_issue_one_for_images() {
        let mut registry = registry();
        let ask = |registry: &mut Registry| {
            registry.ask("bob", issue("bob", &[Scope::Yank], &["image:*"], None))
        };
        assert_snapshot!(ask(&mut registry), @"Forbidden: your token `e1fc7832d069d756` is only valid for crates, so it cannot issue a token for images; ask an administrator");
        registry.settings.sign_in.has_provider = true;
        assert_snapshot!(ask(&mut registry), @"Forbidden: your token `e1fc7832d069d756` is only valid for crates, so it cannot issue a token for images; sign in with the sign-in provider to create one, or ask an administrator");
    }

    #[test]
    fn a_token_with_invalid_settings_is_refused() {
        let mut registry = registry();
        let root = |registry: &mut Registry, command: AccountCommand| registry.ask("root", command);
        assert_snapshot!(root(&mut registry, issue("bob", &[Scope::Admin], &[], None)), @"Invalid: the account `bob` has the role publisher, which does not allow the scope `admin`; leave it out");
        assert_snapshot!(root(&mut registry, issue("bob", &[], &[], None)), @"Invalid: a token needs at least one scope: publish-new, publish-update, yank, change-owners, read, policy, docs, sbom or admin");
        assert_snapshot!(root(&mut registry, issue("bob", &[Scope::Read], &[], Some(NOW_MS))), @"Invalid: the token would expire at 2025-11-21T04:40:00Z, which is in the past; choose a later time or none");
        let mut nameless = issue("bob", &[Scope::Read], &[], None);
        if let AccountCommand::IssueToken(issue) = &mut nameless {
            issue.name.clear();
        }
        assert_snapshot!(root(&mut registry, nameless), @"Invalid: token names must be a single line of 1 to 128 characters");
        let many = vec!["a*"; 101];
        assert_snapshot!(root(&mut registry, issue("bob", &[Scope::Read], &many, None)), @"Invalid: too many crate patterns: 101, maximum 100; use prefixes such as `team-*`");
        root(&mut registry, issue("bob", &[Scope::Read], &[], None));
        let mut other = issue("bob", &[Scope::Read], &[], None);
        if let AccountCommand::IssueToken(issue) = &mut other {
            issue.hash = TokenHash([8; 32]);
        }
        assert_snapshot!(root(&mut registry, other), @"Conflict: `bob` already has a token `c91a3cc769f870fd` with another secret; choose another ID");
        registry.ask("root", AccountCommand::DisableAccount { login: login("alice") });
        assert_snapshot!(root(&mut registry, issue("alice", &[Scope::Read], &[], None)), @"Invalid: the account `alice` is disabled; enable it before issuing tokens to it");
    }

    #[test]
    fn the_number_of_valid_tokens_is_limited() {
        let mut registry = registry();
        for n in 0..1_000 {
            registry.token("bob", &format!("token {n}"), |_| {});
        }
        assert_snapshot!(registry.ask("bob", issue("bob", &[Scope::Read], &[], None)), @"Invalid: the account `bob` already has 1000 valid tokens; revoke some first");
    }

    #[test]
    fn only_the_account_and_administrators_revoke_its_tokens() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("bob", revoke("alice", "weak")), @"Forbidden: the account `bob` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("alice", revoke("alice", "no such")), @"Missing: `alice` has no token `6ca085ba66502d36`; list the account's tokens to see their IDs");
        assert_snapshot!(registry.ask_with("alice", "weak", revoke("alice", "alice's token")), @"Forbidden: your token `481ba4019c9d2710` cannot end the token `4d63559a10572d24`, because it lacks some of the same scopes or packages; use a token that has them, or ask an administrator");
        assert_snapshot!(registry.ask("root", revoke("alice", "weak")), @r#"account:alice TokenRevoked { token: TokenId("481ba4019c9d2710") }"#);
        assert_snapshot!(registry.ask("root", revoke("alice", "weak")), @"nothing to do");
    }

    #[test]
    fn a_token_may_revoke_itself() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", revoke("alice", "alice's token")), @r#"account:alice TokenRevoked { token: TokenId("4d63559a10572d24") }"#);
        assert_snapshot!(registry.ask("alice", revoke("alice", "weak")), @"Unauthenticated: the token `4d63559a10572d24` of `alice` was revoked; log in with another one");
    }

    #[test]
    fn an_expired_token_is_rejected() {
        let mut registry = registry();
        registry.now_ms = NOW_MS + 60_000;
        assert_snapshot!(registry.ask_with("alice", "weak", revoke("alice", "weak")), @"Unauthenticated: the token `481ba4019c9d2710` of `alice` expired at 2025-11-21T04:41:00Z; log in with another one");
    }

    #[test]
    fn an_admin_token_limited_to_crates_cannot_issue_others() {
        let mut registry = registry();
        registry.token("root", "some", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                *scopes = vec![Scope::Admin];
                *crates = vec![Pattern::parse("team-*").unwrap()];
            }
        });
        let all = issue("root", &[Scope::Admin], &[], None);
        assert_snapshot!(registry.ask_with("root", "some", all), @"Forbidden: your token `a6b46dd0d1ae5e86` is limited to the crates team-*, so it cannot issue a token for others; choose crates within this limit or ask an administrator");
    }

    #[test]
    fn a_node_issues_tokens_only_to_administrators() {
        let mut registry = registry();
        let to = |name: &str| {
            AccountCommand::IssueToken(IssueToken {
                login: login(name),
                token: token("recovered"),
                name: "recovered".to_owned(),
                hash: TokenHash([9; 32]),
                scopes: Scope::ALL.to_vec(),
                crates: Vec::new(),
                expires_at_ms: None,
            })
        };
        assert_snapshot!(registry.ask_itself(to("alice")), @"Missing: `alice` is not an administrator; name an account that is");
        assert_snapshot!(registry.ask_itself(to("eve")), @"Missing: `eve` is not an administrator; name an account that is");
        assert_snapshot!(registry.ask_itself(to("root")), @"account:root TokenIssued `recovered` [publish-new publish-update yank change-owners read read-matching policy docs sbom admin] []");
        assert_snapshot!(registry.ask_itself(to("root")), @"nothing to do");
    }
}
