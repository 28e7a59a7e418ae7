//! `cratekeeper token recover`: issues a new admin token to an operator who has lost all of them.

use std::path::PathBuf;

use anyhow::{Context, bail};
use clap::Args;
use cratekeeper_base::random_bytes;
use cratekeeper_client::terminal::lost_output;
use cratekeeper_client::{OpsAddress, ask};
use cratekeeper_domain::TokenText;
use serde_json::json;

use super::{Output, print};
use crate::secret_file::write_secret_for;
use crate::serve::token_recovery;

#[derive(Debug, Args)]
pub(super) struct RecoverArguments {
    /// Login of the administrator.
    #[arg(default_value = "admin")]
    login: String,
    /// Data directory of the running node. Only the node's user and root can use this command.
    #[arg(
        long,
        env = "CRATEKEEPER_NODE__DATA_DIR",
        default_value = "/var/lib/cratekeeper",
        value_name = "DIRECTORY"
    )]
    data_dir: PathBuf,
    #[command(flatten)]
    address: OpsAddress,
}

pub(super) async fn run(arguments: RecoverArguments, output: Output) -> anyhow::Result<()> {
    let token = TokenText::from_random(random_bytes());
    let file = token_recovery::file(&arguments.data_dir);
    let written = write_secret_for(Some(&arguments.data_dir), &file, token.as_str());
    written.with_context(|| {
        let file = file.display();
        format!("cannot write {file} (run this as the node's user on the node's machine, and set its data directory with --data-dir)")
    })?;
    let asked = ask(&arguments.address, "admin-token", &[("login", &arguments.login)]).await;
    std::fs::remove_file(&file).with_context(|| format!("cannot delete {}", file.display()))?;
    asked?;
    print::note(format!(
        "new token of {} with every scope, recorded in the audit log; it is not shown again:",
        arguments.login
    ));
    let answer = json!({ "login": arguments.login, "token": token.as_str() });
    print::answer(output, &answer, || print::line(token.as_str()));
    if let Some(error) = lost_output() {
        bail!(
            "cannot print the new token: {error}. Run this command again, and revoke the lost token: `cratekeeper token list {}` shows its ID",
            arguments.login,
        );
    }
    Ok(())
}
