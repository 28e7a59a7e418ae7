//! Runs the command line, and checks how it ends.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Stdio;

use tokio::process::Command;

use crate::binary::{cratekeeper, isolate};
use crate::cargo::{Cargo, Outcome};

/// The first arguments of a command: a text that is split at spaces, or a list that is passed as it is.
pub trait Arguments {
    fn words(&self) -> Vec<&str>;
}

impl Arguments for str {
    fn words(&self) -> Vec<&str> {
        self.split(' ').collect()
    }
}

impl Arguments for String {
    fn words(&self) -> Vec<&str> {
        self.as_str().words()
    }
}

impl Arguments for [&str] {
    fn words(&self) -> Vec<&str> {
        self.to_vec()
    }
}

impl<const N: usize> Arguments for [&str; N] {
    fn words(&self) -> Vec<&str> {
        self.to_vec()
    }
}

impl Arguments for Vec<&str> {
    fn words(&self) -> Vec<&str> {
        self.clone()
    }
}

/// A call of the command line. It has no input, and is killed if the test stops waiting for it.
#[derive(Debug)]
#[must_use]
pub struct Cli {
    command: Box<Command>,
    last_arguments: Vec<OsString>,
}

impl Cli {
    /// A command that gets no server and no token. [`crate::Cluster::cli`] adds both.
    pub fn new(arguments: &(impl Arguments + ?Sized)) -> Cli {
        Cli::of(cratekeeper()).args(arguments.words())
    }

    /// Runs another program, such as an older release.
    pub fn of(program: impl AsRef<OsStr>) -> Cli {
        let mut command = Box::new(Command::new(program));
        isolate(command.as_std_mut());
        command.stdin(Stdio::null()).kill_on_drop(true);
        Cli { command, last_arguments: Vec::new() }
    }

    pub fn arg(mut self, argument: impl AsRef<OsStr>) -> Cli {
        self.command.arg(argument);
        self
    }

    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Cli {
        self.command.args(arguments);
        self
    }

    /// Adds an option after all other arguments, so that it never separates another option from its value.
    pub(crate) fn last_option(mut self, name: &str, value: impl Into<OsString>) -> Cli {
        self.last_arguments.push(name.into());
        self.last_arguments.push(value.into());
        self
    }

    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Cli {
        self.command.env(name, value);
        self
    }

    /// Passes the server and the token in the environment, as a CI job does.
    pub fn login(self, server: &str, token: &str) -> Cli {
        self.env("CRATEKEEPER_SERVER", server).env("CRATEKEEPER_TOKEN", token)
    }

    pub fn current_dir(mut self, directory: impl AsRef<Path>) -> Cli {
        self.command.current_dir(directory);
        self
    }

    /// Replaces the environment with that of this user of cargo. Only a [`Cli::login`] stays, or the command would call the default server.
    pub fn with_cargo(mut self, cargo: &Cargo) -> Cli {
        let login: Vec<(OsString, OsString)> = self
            .command
            .as_std()
            .get_envs()
            .filter(|(name, _)| *name == "CRATEKEEPER_SERVER" || *name == "CRATEKEEPER_TOKEN")
            .filter_map(|(name, value)| Some((name.into(), value?.into())))
            .collect();

        cargo.isolate(&mut self.command);
        self.command.envs(login);
        self
    }

    /// For a test that needs the running process, or its exit code.
    pub fn into_command(mut self) -> Command {
        self.command.args(self.last_arguments);
        *self.command
    }

    pub async fn run(self) -> Outcome {
        self.into_command().output().await.expect("the binary starts").into()
    }

    /// Returns the standard output. Panics if the command fails.
    pub async fn ok(self) -> String {
        self.succeeds().await.stdout
    }

    /// Like [`Cli::ok`], with the error output, too.
    pub async fn succeeds(self) -> Outcome {
        self.ends_with(true).await
    }

    /// Returns the error output. Panics if the command succeeds.
    pub async fn fails(self) -> String {
        self.ends_with(false).await.stderr
    }

    async fn ends_with(self, success: bool) -> Outcome {
        let arguments = format!("{:?}", Vec::from_iter(self.command.as_std().get_args()));
        let outcome = self.run().await;
        let Outcome { stdout, stderr, .. } = &outcome;
        assert_eq!(outcome.success, success, "the success of {arguments}: {stdout}{stderr}");
        outcome
    }
}

#[cfg(test)]
mod tests {
    use super::{Arguments, Cli};

    #[tokio::test]
    async fn only_a_text_is_split_at_spaces() {
        let printf = Cli::of("printf").args("%s, a b".words()).args(["c d"].words());
        assert_eq!(printf.ok().await, "a,b,c d,");
    }

    #[tokio::test]
    async fn a_last_option_follows_later_arguments() {
        let echo = Cli::of("echo").arg("--to").last_option("--server", "url").arg("place");
        assert_eq!(echo.ok().await, "--to place --server url\n");
    }

    #[tokio::test]
    async fn commands_ignore_the_stored_login() {
        assert_eq!(Cli::of("printenv").arg("CRATEKEEPER_NO_LOGIN").ok().await, "1\n");
    }

    #[tokio::test]
    #[should_panic(expected = "the success of")]
    async fn an_unexpected_success_fails_the_test() {
        Cli::of("true").fails().await;
    }
}
