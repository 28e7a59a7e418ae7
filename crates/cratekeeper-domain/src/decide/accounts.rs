//! Administrators create, disable and enable accounts.

use super::{Caller, Decision};
use crate::access::Role;
use crate::event::AccountEvent;
use crate::limits::{ACCOUNT_NAME_CHARS_MAX, is_line};
use crate::name::Login;
use crate::rejection::{Rejection, conflict, forbidden, invalid, missing};
use crate::state::{Account, View};

pub(super) fn create(
    login: &Login,
    name: Option<&str>,
    role: Role,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccountEvent> {
    caller.may_administer()?;
    validate_name(name)?;
    match view.account(login) {
        Some(_) => conflict(format!("the account `{login}` already exists; choose another login")),
        None => Ok(vec![AccountEvent::AccountCreated {
            login: login.clone(),
            name: name.map(ToOwned::to_owned),
            role,
        }]),
    }
}

pub(super) fn disable(login: &Login, caller: &Caller<'_>, view: &View) -> Decision<AccountEvent> {
    caller.may_administer()?;
    let account = existing(login, view)?;
    if *login == caller.account.login {
        return forbidden(format!(
            "you cannot disable your own account `{login}`; ask another administrator"
        ));
    }
    Ok(if account.disabled { Vec::new() } else { vec![AccountEvent::AccountDisabled] })
}

pub(super) fn enable(login: &Login, caller: &Caller<'_>, view: &View) -> Decision<AccountEvent> {
    caller.may_administer()?;
    Ok(if existing(login, view)?.disabled {
        vec![AccountEvent::AccountEnabled]
    } else {
        Vec::new()
    })
}

/// The role that the groups of the sign-in provider give stays as it is.
pub(super) fn set_role(
    login: &Login,
    role: Role,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccountEvent> {
    caller.may_administer()?;
    let account = existing(login, view)?;
    if *login == caller.account.login {
        return forbidden("you cannot change your own role; ask another administrator");
    }
    Ok(if account.own_role == role { Vec::new() } else { vec![AccountEvent::RoleChanged { role }] })
}

pub(super) fn existing<'a>(login: &Login, view: &'a View) -> Result<&'a Account, Rejection> {
    match view.account(login) {
        Some(account) => Ok(account),
        None => missing(format!("there is no account `{login}`; check the spelling")),
    }
}

/// Rejects accounts that do not exist or are disabled.
pub(super) fn must_be_usable(
    login: &Login,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    match view.account(login) {
        None => missing(format!("there is no account `{login}`; {}", how_to_get_it(login, caller))),
        Some(account) if account.disabled => {
            invalid(format!("the account `{login}` is disabled; an administrator can enable it"))
        }
        Some(_) => Ok(()),
    }
}

/// If an administrator created the account of a person who can sign in, that person could not get it any more without help.
fn how_to_get_it(login: &Login, caller: &Caller<'_>) -> String {
    let mut teams = caller.access.teams.keys();
    let sign_in = &caller.settings.sign_in;
    if teams.any(|team| team.as_str() == login.as_str()) {
        format!("to name the team, write `team:{login}`")
    } else if sign_in.has_provider {
        format!(
            "if this is a person, ask them to sign in once at {}/me, then repeat this. An administrator can create accounts for programs",
            sign_in.public_url
        )
    } else {
        "an administrator can create it".to_owned()
    }
}

fn validate_name(name: Option<&str>) -> Result<(), Rejection> {
    if is_line(name.unwrap_or_default(), ACCOUNT_NAME_CHARS_MAX) {
        return Ok(());
    }
    invalid(format!(
        "account names must be a single line of at most {ACCOUNT_NAME_CHARS_MAX} characters"
    ))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{Registry, login};
    use crate::{AccountCommand, Role};

    fn registry() -> Registry {
        Registry::with(&[("alice", Role::Publisher), ("root", Role::Admin)])
    }

    fn create(text: &str, name: Option<&str>) -> AccountCommand {
        AccountCommand::CreateAccount {
            login: login(text),
            name: name.map(ToOwned::to_owned),
            role: Role::Reader,
        }
    }

    #[test]
    fn an_administrator_creates_accounts() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", create("bob", None)), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", create("bob", Some("Bob"))), @r#"account:bob AccountCreated { login: Login("bob"), name: Some("Bob"), role: Reader }"#);
        assert_snapshot!(registry.ask("root", create("bob", Some("Bob"))), @"Conflict: the account `bob` already exists; choose another login");
        assert_snapshot!(registry.ask("root", create("eve", Some("two\nlines"))), @"Invalid: account names must be a single line of at most 128 characters");
    }

    #[test]
    fn an_administrator_disables_and_enables_others() {
        let mut registry = registry();
        let disable = |text| AccountCommand::DisableAccount { login: login(text) };
        let enable = |text| AccountCommand::EnableAccount { login: login(text) };
        assert_snapshot!(registry.ask("alice", disable("root")), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", disable("root")), @"Forbidden: you cannot disable your own account `root`; ask another administrator");
        assert_snapshot!(registry.ask("root", disable("bob")), @"Missing: there is no account `bob`; check the spelling");
        assert_snapshot!(registry.ask("root", disable("alice")), @"account:alice AccountDisabled");
        assert_snapshot!(registry.ask("root", disable("alice")), @"nothing to do");
        assert_snapshot!(registry.ask("root", enable("alice")), @"account:alice AccountEnabled");
        assert_snapshot!(registry.ask("root", enable("alice")), @"nothing to do");
    }
}
