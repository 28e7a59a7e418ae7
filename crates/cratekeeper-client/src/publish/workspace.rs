//! The workspace in which the user is, as cargo sees it.

use std::ffi::OsStr;
use std::fmt::{Display, Formatter};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, bail, ensure};
use cratekeeper_formats::client_settings::CRATES_IO;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::PublishArguments;
use super::destination::Destination;
use crate::client::{Api, Retry, if_found};
use crate::passwords::without_passwords;
use crate::print::note;

/// First minor version of cargo 1 that packages crates which depend on each other.
const CARGO_MINOR_MIN: u64 = 90;

pub(super) struct Workspace {
    metadata: Metadata,
    destination: Destination,
    /// The index of the destination, as cargo knows it.
    pub(super) index: String,
}

/// The part of the output of `cargo metadata` that is needed here.
#[derive(Debug, Deserialize)]
struct Metadata {
    packages: Vec<Package>,
    target_directory: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Package {
    #[serde(flatten)]
    member: Member,
    /// Registries to which it may be published. `None` means any.
    publish: Option<Vec<String>>,
    dependencies: Vec<Dependency>,
}

#[derive(Debug, Deserialize)]
struct Dependency {
    name: String,
    req: String,
    kind: Option<String>,
    path: Option<PathBuf>,
    registry: Option<String>,
}

impl Dependency {
    fn is_for_tests(&self) -> bool {
        self.kind.as_deref() == Some("dev")
    }
}

/// A crate of the workspace.
#[derive(Debug, Clone, PartialEq, Deserialize, Serialize)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) version: String,
}

impl Member {
    fn tarball_in(&self, target: &Path) -> PathBuf {
        target.join("package").join(format!("{}-{}.crate", self.name, self.version))
    }
}

impl Display for Member {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

impl Workspace {
    pub(super) fn read(
        arguments: &PublishArguments,
        destination: Destination,
    ) -> anyhow::Result<Workspace> {
        let version = output_of(cargo().arg("--version"))?;
        ensure!(
            is_supported(&version),
            "`cratekeeper publish` needs cargo 1.{CARGO_MINOR_MIN} or newer, and this is {}. Run `rustup update`",
            version.trim()
        );
        let mut command = cargo();
        command.args(["metadata", "--no-deps", "--format-version", "1"]);
        add_manifest_path(&mut command, arguments);
        destination.access.configure(&mut command);
        let metadata: Metadata = serde_json::from_str(&output_of(&mut command)?)
            .context("cannot read the output of `cargo metadata`")?;

        let dependencies = metadata.packages.iter().flat_map(|it| &it.dependencies);
        let local = dependencies.filter(|it| it.path.is_some());
        let index = destination.choose_index(local.filter_map(|it| it.registry.as_deref()));
        Ok(Workspace { metadata, destination, index })
    }

    /// Returns the crates to publish.
    pub(super) fn members(&self, arguments: &PublishArguments) -> anyhow::Result<Vec<Member>> {
        let PublishArguments { packages: wanted, exclude, .. } = arguments;
        for name in wanted.iter().chain(exclude) {
            ensure!(
                self.metadata.packages.iter().any(|it| it.member.name == *name),
                "the workspace has no crate `{name}`"
            );
        }
        let mut members = Vec::new();
        for Package { member, publish, .. } in &self.metadata.packages {
            let is_named = wanted.contains(&member.name);
            if exclude.contains(&member.name) || !(is_named || wanted.is_empty()) {
                continue;
            }
            match self.destination.check(publish.as_deref()) {
                Ok(()) => members.push(member.clone()),
                Err(why) if is_named => bail!("cannot publish {member}: {why}"),
                // Skipping it could publish half of a release.
                Err(why) if publish.as_ref().is_some_and(|it| self.destination.is_unclear(it)) => {
                    bail!(
                        "cannot publish {member}: {why}. Define its registry, or add `--exclude {}`",
                        member.name
                    )
                }
                // `publish = false` becomes an empty list.
                Err(_) if publish.as_ref().is_some_and(Vec::is_empty) => {}
                Err(why) => note(without_passwords(&format!("Skipping {member}: {why}"))),
            }
        }
        ensure!(
            !members.is_empty(),
            "there is nothing to publish: all crates of the workspace are excluded, or not meant for this registry"
        );
        Ok(members)
    }

    /// Fails before cargo would ask crates.io for a private name, and build what it finds there.
    pub(super) async fn check_dependencies(
        &self,
        members: &[Member],
        api: &Api,
    ) -> anyhow::Result<()> {
        let registry = self.destination.name();
        let mut mistakes = Vec::new();
        for (member, dependency @ Dependency { name, .. }) in self.path_dependencies(members) {
            let package = self.metadata.packages.iter().find(|it| it.member.name == *name);
            let allowed = package.and_then(|it| it.publish.as_ref());
            if dependency.registry.is_some()
                || allowed.into_iter().flatten().any(|it| it == CRATES_IO)
            {
                continue;
            }

            // A path outside the workspace can be a checkout of a public crate, of which the registry has a fork.
            let is_private = allowed.is_some()
                || members.iter().any(|it| it.name == *name)
                || package.is_some()
                    && if_found(api.get(&["crates", name]).retry(Retry::OUTAGES).await)?.is_some();
            if !is_private {
                note(format!(
                    "warning: {member} will take `{name}` from crates.io. If that crate is private, add `registry = \"{registry}\"` next to `path`"
                ));
                continue;
            }
            let hint = if dependency.is_for_tests() {
                " If you remove its `version`, cargo leaves it out."
            } else {
                ""
            };
            mistakes.push(format!("cannot publish {member}: its dependency `{name}` has no `registry`, so it would come from crates.io.{hint}"));
        }

        mistakes.dedup();
        ensure!(
            mistakes.is_empty(),
            "{}\nNext to `path`, add `registry = \"{registry}\"`. If the dependency is public, write `publish = [\"{CRATES_IO}\"]` in its own Cargo.toml",
            mistakes.join("\n")
        );
        Ok(())
    }

    /// Leaves out development dependencies without a version, which cargo does not publish.
    fn path_dependencies(&self, members: &[Member]) -> Vec<(&Member, &Dependency)> {
        let chosen = self.metadata.packages.iter().filter(|it| members.contains(&it.member));
        chosen
            .flat_map(|package| package.dependencies.iter().map(|it| (&package.member, it)))
            .filter(|(_, it)| it.path.is_some() && (it.req != "*" || !it.is_for_tests()))
            .collect()
    }

    /// cargo verifies crates that depend on each other through a registry in the build directory. It keeps that registry's sources and builds
    /// under its path, and would reuse them although the code has changed.
    fn create_build_directory(&self, members: &[Member]) -> anyhow::Result<Option<TempDir>> {
        let is_member = |name: &String| members.iter().any(|it| it.name == *name);
        let is_needed = self
            .path_dependencies(members)
            .iter()
            .any(|(_, it)| !it.is_for_tests() && is_member(&it.name));
        let parent = self.metadata.target_directory.join("package");
        let created = is_needed.then(|| TempDir::with_prefix_in("verify-", &parent)).transpose();
        created.with_context(|| format!("cannot create a folder in {}", parent.display()))
    }

    /// Creates the tarballs of these crates. If they are `complete`, they contain a lock file, and were built unless the user does not want that.
    pub(super) fn package(
        &self,
        members: &[Member],
        arguments: &PublishArguments,
        complete: bool,
    ) -> anyhow::Result<()> {
        let mut command = cargo();
        command.args(["package", "--index", &self.index]);
        // cargo has cached the dependencies under the sources that it already knows.
        let has_flag = arguments.for_cargo.iter().any(|it| it == "--offline" || it == "--frozen");
        if !has_flag && !self.destination.files.is_offline() {
            self.destination.access.authorize(&mut command);
        }
        for member in members {
            command.args(["--package", &member.name]);
            // If the user's options choose another target directory, the tarball of an earlier run must not be published.
            let old = self.tarball_path(member);
            if old.exists() {
                std::fs::remove_file(&old)
                    .with_context(|| format!("cannot remove {}", old.display()))?;
            }
        }
        if !complete {
            command.arg("--exclude-lockfile").env("CARGO_TERM_QUIET", "true");
        }
        let fresh = if complete && !arguments.no_verify {
            self.create_build_directory(members)?
        } else {
            command.arg("--no-verify");
            None
        };
        if let Some(folder) = &fresh {
            // cargo 1.90 knows only the first.
            command
                .envs(["CARGO_TARGET_DIR", "CARGO_BUILD_BUILD_DIR"].map(|it| (it, folder.path())));
        }
        if arguments.allow_dirty {
            command.arg("--allow-dirty");
        }
        add_manifest_path(&mut command, arguments);
        command.args(&arguments.for_cargo);
        // Build scripts of dependencies run now, so only cargo keeps its token, which it needs to download them.
        for name in crate::passwords::OTHER_TOKENS.into_iter().chain(["CRATEKEEPER_TOKEN"]) {
            command.env_remove(name);
        }
        // Standard output is for the result.
        let status = command.stdout(Stdio::null()).status();
        ensure!(
            status.with_context(|| cannot_run(&command))?.success(),
            "nothing was published, because cargo has failed; see above"
        );

        let Some(folder) = fresh else { return Ok(()) };
        members.iter().try_for_each(|member| {
            std::fs::rename(member.tarball_in(folder.path()), self.tarball_path(member))
                .with_context(|| format!("cannot move the tarball of {member}"))
        })
    }

    /// Reads the tarball that [`Workspace::package`] has created.
    pub(super) fn tarball(&self, member: &Member) -> anyhow::Result<Vec<u8>> {
        let file = self.tarball_path(member);
        std::fs::read(&file).map_err(|error| {
            let shown = file.display();
            anyhow!("cannot read {shown}: {error}. To choose another target directory, set CARGO_TARGET_DIR")
        })
    }

    fn tarball_path(&self, member: &Member) -> PathBuf {
        member.tarball_in(&self.metadata.target_directory)
    }
}

/// cargo sets the variable for programs that it runs, such as tests.
fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

fn add_manifest_path(command: &mut Command, arguments: &PublishArguments) {
    if let Some(path) = &arguments.manifest_path {
        command.args([OsStr::new("--manifest-path"), path.as_os_str()]);
    }
}

/// Runs a command whose errors are for the user, and returns its output.
fn output_of(command: &mut Command) -> anyhow::Result<String> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.with_context(|| cannot_run(command))?;
    ensure!(output.status.success(), "nothing was published, because cargo has failed; see above");
    String::from_utf8(output.stdout).context("the output of cargo is not UTF-8")
}

fn cannot_run(command: &Command) -> String {
    let program = Path::new(command.get_program()).display();
    format!("cannot run `{program}` (install Rust, or add cargo to PATH)")
}

/// `version` is the output of `cargo --version`. An unusual one counts as new.
fn is_supported(version: &str) -> bool {
    let number = version.split_whitespace().nth(1).unwrap_or_default();
    let mut parts = number.split('.').map(str::parse);
    match (parts.next(), parts.next()) {
        (Some(Ok(1_u64)), Some(Ok(minor))) => CARGO_MINOR_MIN <= minor,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_versions_of_cargo_are_recognized() {
        for (version, supported) in [
            ("cargo 1.89.0 (c24e10642 2025-06-23)", false),
            ("cargo 1.90.0 (840b83a10 2025-07-30)", true),
            ("cargo 1.97.0-nightly (abc 2026-05-01)", true),
            ("cargo 1.9.0", false),
            ("something else", true),
        ] {
            assert_eq!(is_supported(version), supported, "{version}");
        }
    }
}
