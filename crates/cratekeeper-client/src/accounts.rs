//! `cratekeeper account …`.

use clap::Subcommand;
use cratekeeper_api::{Account, AccountList, NewAccount, NewIdentity, NewRole, Trust, TrustList};
use cratekeeper_base::now_ms;

use super::Output;
use super::print::{self, commas, line, note, or_dash, table};
use super::typed;
use crate::client::Api;

const ROLES: [&str; 3] = ["admin", "publisher", "reader"];

#[derive(Debug, Subcommand)]
pub(super) enum AccountCommand {
    /// Create an account for a program, and issue its first token with `token create`. People who can sign in get theirs automatically.
    Create {
        /// Name of the account.
        #[arg(value_parser = typed::name())]
        login: String,
        /// Role that limits what its tokens may do.
        #[arg(long, value_parser = ROLES, default_value = "publisher")]
        role: String,
        /// Name to show next to the login.
        #[arg(long)]
        name: Option<String>,
    },
    /// Show all accounts.
    List,
    /// Reject all tokens of an account. Its history is kept.
    Disable {
        /// Name of the account.
        #[arg(value_parser = typed::name())]
        login: String,
    },
    /// Undo `disable`.
    Enable {
        /// Name of the account.
        #[arg(value_parser = typed::name())]
        login: String,
    },
    /// Change the role of an account. If the groups of the person give a higher one, that one counts.
    Role {
        /// Name of the account.
        #[arg(value_parser = typed::name())]
        login: String,
        /// New role.
        #[arg(value_parser = ROLES)]
        role: String,
    },
    /// Let a person sign in to an existing account, instead of the person who could do so before.
    Link {
        /// Name of the account.
        #[arg(value_parser = typed::name())]
        login: String,
        /// 64 hex digits, which the sign-in page shows if the login of the person is taken.
        identity: String,
    },
}

pub(super) async fn run(command: AccountCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        AccountCommand::Create { login, role, name } => {
            let account = api.post(&["accounts"]).body(&NewAccount { login, name, role }).await?;
            print::answer_as(output, &account, |account: Account| {
                line(format!("created {} ({})", account.login, account.role));
            })?;
        }
        AccountCommand::List => {
            let accounts = api.get(&["accounts"]).all("accounts").await?;
            print::answer_as(output, &accounts, list)?;
        }
        AccountCommand::Disable { login } => {
            let answer = api.delete(&["accounts", &login]).await?;
            print::answer_as(output, &answer, |account: Account| {
                line(format!("disabled {login}"));
                let crates = account.crates_without_owner.unwrap_or_default();
                if !crates.is_empty() {
                    note(format!(
                        "no other owner can manage {}. Add one with `cratekeeper owner add PACKAGE LOGIN`",
                        commas(&crates),
                    ));
                }
            })?;
            // Those that act as the disabled account have stopped.
            note_pipelines(&login, api, |trust| !trust.login.eq_ignore_ascii_case(&login)).await;
        }
        AccountCommand::Enable { login } => {
            let answer = api.put(&["accounts", &login, "enable"]).await?;
            print::answer(output, &answer, || line(format!("enabled {login}")));
        }
        AccountCommand::Role { login, role } => {
            let answer = api.put(&["accounts", &login, "role"]).body(&NewRole { role }).await?;
            print::answer_as(output, &answer, |account: Account| {
                line(format!("{login} has the role {}", account.role));
            })?;
            if answer["role"] != "admin" {
                note_pipelines(&login, api, |_| true).await;
            }
        }
        AccountCommand::Link { login, identity } => {
            let answer =
                api.put(&["accounts", &login, "identity"]).body(&NewIdentity { identity }).await?;
            print::answer(output, &answer, || {
                line(format!("the person can sign in as {login} now"));
            });
        }
    }
    Ok(())
}

/// Names the pipelines that outlive the rights of an account. These have ended already, so a failure here must not fail the command.
async fn note_pipelines(login: &str, api: &Api, still_works: impl Fn(&Trust) -> bool) {
    let Ok(TrustList { trusts, .. }) = api.get(&["trusts"]).json().await else {
        return note(format!("cannot list the pipelines of {login}. Run `cratekeeper trust list`"));
    };
    let is_own = |other: &str| other.eq_ignore_ascii_case(login);
    let created = trusts.iter().filter(|it| it.created_by.as_deref().is_some_and(is_own));

    let describe = |trust: &Trust| {
        let remark = if is_own(&trust.login) {
            " within the new role, and stops if it has `policy`, `docs` or `sbom`"
        } else {
            ""
        };
        format!("  {} acts as {}{remark}", trust.id, trust.login)
    };
    let lines: Vec<String> = created.filter(|it| still_works(it)).map(describe).collect();
    if !lines.is_empty() {
        note(format!(
            "{login} has trusted these pipelines, which do not end with this change. Remove personal ones with `cratekeeper trust remove ID`:\n{}",
            lines.join("\n")
        ));
    }
}

fn list(list: AccountList) {
    table(
        ["LOGIN", "ROLE", "NAME", "STATE", "LAST SIGN-IN", "CREATED"],
        list.accounts.into_iter().map(|account| {
            let state = if account.disabled {
                "disabled"
            } else if account.tokens_sleep_at.is_some_and(|time| time.ms() <= now_ms()) {
                "suspended"
            } else {
                "active"
            };
            // No one signs in to such an account, so its tokens are never suspended.
            let signed_in = if account.identity.is_none() {
                "token-only".to_owned()
            } else {
                or_dash(account.signed_in_at)
            };
            [
                account.login,
                account.role,
                or_dash(account.name),
                state.to_owned(),
                signed_in,
                account.created_at.to_string(),
            ]
        }),
    );
}
