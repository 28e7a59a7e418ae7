//! Runs cargo. Commands that run code of crates get no token of a registry.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, bail};
use tokio::process::Command;

use crate::cargo_connection::CargoAccess;
use crate::passwords::OTHER_TOKENS;

/// How to run cargo.
#[derive(Default)]
pub(super) struct Cargo {
    /// `None` if cargo has nothing to download.
    access: Option<CargoAccess>,
}

impl Cargo {
    /// Lets cargo read the registry and its mirrors.
    pub(super) fn new(access: CargoAccess) -> Cargo {
        Cargo { access: Some(access) }
    }

    /// Returns the output of `cargo metadata`. Without `--no-deps`, this also downloads the dependencies.
    pub(super) async fn metadata(
        &self,
        manifest: &Path,
        arguments: &[String],
    ) -> anyhow::Result<Vec<u8>> {
        let mut command = self.metadata_command(manifest, arguments);
        command.stdout(Stdio::piped());
        run(command).await
    }

    pub(super) fn metadata_command(&self, manifest: &Path, arguments: &[String]) -> Command {
        let mut command = self.reader(&["metadata", "--format-version=1"], manifest);
        command.args(arguments);
        command
    }

    /// Runs `cargo rustdoc`, and with it the build scripts and macros of the package and its dependencies.
    pub(super) async fn rustdoc(
        &self,
        manifest: &Path,
        arguments: &[String],
        compiled: &Path,
    ) -> anyhow::Result<()> {
        let mut command = Command::new("cargo");
        if let Some(access) = &self.access {
            access.configure(command.as_std_mut());
        }
        command
            .args(["rustdoc", "--lib", "--offline", "--manifest-path"])
            .arg(manifest)
            .args(arguments)
            // Many build scripts then do without native libraries.
            .env("DOCS_RS", "1")
            .env("CARGO_BUILD_BUILD_DIR", compiled)
            .stdout(Stdio::null());
        for (name, _) in std::env::vars_os() {
            if is_secret(&name.to_string_lossy()) {
                command.env_remove(name);
            }
        }
        run(command).await.map(drop)
    }

    /// Returns a command that runs no code of crates.
    pub(super) fn reader(&self, arguments: &[&str], manifest: &Path) -> Command {
        let mut command = Command::new("cargo");
        if let Some(access) = &self.access {
            access.authorize(command.as_std_mut());
        }
        command.args(arguments).arg("--manifest-path").arg(manifest);
        command
    }
}

/// Returns the standard output of a command if it is a pipe.
async fn run(mut command: Command) -> anyhow::Result<Vec<u8>> {
    let child = command.kill_on_drop(true).spawn();
    let child = child.context("cannot run `cargo`. Is Rust installed?")?;
    let output = child.wait_with_output().await?;
    if !output.status.success() {
        bail!("cargo has failed, see above");
    }
    Ok(output.stdout)
}

/// Returns whether a variable can contain a token of a registry, or its path.
pub(super) fn is_secret(name: &str) -> bool {
    let of_cargo = name.ends_with("_TOKEN") || name.ends_with("_SECRET_KEY");
    OTHER_TOKENS.contains(&name)
        || name.starts_with("CRATEKEEPER_")
        || name.starts_with("CARGO_REGISTR") && of_cargo
}
