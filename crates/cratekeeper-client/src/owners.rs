//! `cratekeeper owner …`: the same as `cargo owner`, but for packages of all formats, and without a checkout.

use clap::Subcommand;
use cratekeeper_api::{Logins, OwnerList, OwnersChanged};
use reqwest::Method;

use super::Output;
use super::package::call_about;
use super::print::{self, line, or_dash, table};
use crate::client::Api;

#[derive(Debug, Subcommand)]
pub(super) enum OwnerCommand {
    /// Show the owners of a package.
    List {
        /// Name of a crate, or the ID of another package, such as `image:platform/api`.
        package: String,
    },
    /// Add owners to a package, so that they can publish it.
    Add {
        /// Name of a crate, or the ID of another package, such as `image:platform/api`.
        package: String,
        /// An account, or a team such as `team:platform`.
        #[arg(required = true, value_name = "LOGIN")]
        logins: Vec<String>,
    },
    /// Remove owners from a package; at least one must remain.
    Remove {
        /// Name of a crate, or the ID of another package, such as `image:platform/api`.
        package: String,
        /// An account, or a team such as `team:platform`.
        #[arg(required = true, value_name = "LOGIN")]
        logins: Vec<String>,
    },
}

pub(super) async fn run(command: OwnerCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        OwnerCommand::List { package } => {
            let owners = call_about(&package, Method::GET, &["owners"], api).await?;
            print::answer_as(output, &owners, |owners: OwnerList| {
                let owners = owners.users.into_iter();
                table(["LOGIN", "NAME"], owners.map(|owner| [owner.login, or_dash(owner.name)]));
            })
        }
        OwnerCommand::Add { package, .. } if package.ends_with('*') => anyhow::bail!(
            "cannot add owners to the pattern `{package}`: name one package, or ask an administrator to run `cratekeeper namespace claim '{package}' --team TEAM`"
        ),
        OwnerCommand::Add { package, logins } => {
            change(Method::PUT, &package, logins, api, output).await
        }
        OwnerCommand::Remove { package, logins } => {
            change(Method::DELETE, &package, logins, api, output).await
        }
    }
}

async fn change(
    method: Method,
    package: &str,
    users: Vec<String>,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let answer = call_about(package, method, &["owners"], api).body(&Logins { users }).await?;
    print::answer_as(output, &answer, |changed: OwnersChanged| line(changed.msg))
}
