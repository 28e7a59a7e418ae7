//! `cratekeeper env`: connects the clients of one shell or one CI job, and changes none of the user's settings.

mod identity;
mod overlay;
mod shell;
mod variables;

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use clap::Args;
use cratekeeper_formats::client_settings::{Client, Registry};
use tempfile::TempDir;

use self::shell::Shell;
use self::variables::Variables;
use crate::client::Api;
use crate::global::Global;
use crate::print::{line, note};
use crate::user_settings::{self, Connection, Locations};

#[derive(Debug, Args)]
pub(crate) struct EnvArguments {
    /// Choose who gets the variables.
    #[arg(long, value_enum, ignore_case = true, default_value_t = Shell::usual())]
    shell: Shell,
}

/// Prints a command that fails, if this process was started as `env`.
pub(crate) fn stop_job(program: &clap::Command) {
    if calls_env(program, env::args_os().skip(1)) {
        line(Shell::chosen_in(env::args_os()).failing_command());
    }
}

/// Works for invalid arguments, too. The name of a command counts after an option only if no other follows, because it can be its value.
fn calls_env(program: &clap::Command, arguments: impl Iterator<Item = OsString>) -> bool {
    let (mut is_env, mut is_value) = (false, false);
    for word in arguments {
        if program.find_subcommand(&word).is_some() {
            is_env = word == "env";
            if !is_value {
                break;
            }
        }
        let text = word.to_string_lossy();
        is_value = text.starts_with("--") && !text.contains('=');
    }
    is_env
}

pub(crate) async fn run(arguments: EnvArguments, global: &Global) -> anyhow::Result<()> {
    let report_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        line(arguments.shell.failing_command());
        report_panic(panic);
    }));

    // The error can quote the registry.
    let outcome = connect(arguments.shell, global).await;
    outcome.map_err(shell::without_workflow_commands)
}

async fn connect(shell: Shell, global: &Global) -> anyhow::Result<()> {
    let api = identity::as_job(global.api()?).await?;
    let connection = user_settings::fetch(&api, &[]).await?;
    must_have_token(&api, &connection)?;

    let (locations, folder) = (Locations::here()?, private_folder()?);
    let mut variables = Variables::new(&locations, folder.path(), &connection, &api, shell);
    variables.connect_clients()?;
    variables.connect_this_program()?;
    let secret = api.token().filter(|_| connection.token.is_some());
    shell.export(&variables.values, secret)?;

    for text in &variables.notes {
        note(format!("note: {text}"));
    }
    note(summary(&connection.registry, secret.is_some()));
    if variables.lacks_cargo && variables.concerns(Client::Cargo) {
        note("warning: cargo still uses another registry. The notes above show why.");
    }
    if matches!(shell, Shell::Github) {
        note("note: This applies only to later steps. Install nothing in this one.");
    }
    drop(folder.keep());
    Ok(())
}

/// Otherwise, the job would fail later with a worse message, or download without a name.
fn must_have_token(api: &Api, connection: &Connection) -> anyhow::Result<()> {
    let is_expected = api.token().is_some() || connection.registry.needs_token();
    ensure!(
        connection.token.is_some() || !is_expected,
        "cannot connect without a valid token. {}",
        identity::ADVICE
    );
    Ok(())
}

fn summary(registry: &Registry, has_token: bool) -> String {
    let (url, login) = (registry.url(), registry.login());
    if has_token {
        format!("Package managers now use {url}, as {login}.")
    } else {
        format!(
            "Package managers now use {url}, without a token, so a recall cannot name this project. {}.",
            identity::ADVICE
        )
    }
}

/// Creates a folder that only the user can open. GitHub deletes its own after the job.
fn private_folder() -> anyhow::Result<TempDir> {
    let of_runner = env::var_os("RUNNER_TEMP").filter(|folder| !folder.is_empty());
    let parent = of_runner.map_or_else(env::temp_dir, PathBuf::from);

    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let folder = builder.prefix("cratekeeper-env-").tempdir_in(&parent);
    folder.with_context(|| format!("cannot create a folder in {}", parent.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn env_is_recognized_in_invalid_arguments() {
        let program =
            clap::Command::new("cratekeeper").subcommands(["env", "token"].map(clap::Command::new));
        for (arguments, is_env) in [
            ("env --token-file token --wrong", true),
            ("--token-file token env", true),
            ("--server env", true),
            ("--token-file env token list", false),
            ("token list env", false),
        ] {
            let words = arguments.split(' ').map(OsString::from);
            assert_eq!(calls_env(&program, words), is_env, "{arguments}");
        }
    }
}
