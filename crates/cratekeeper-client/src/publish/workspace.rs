//! The workspace in which the user is, as cargo sees it.

use std::ffi::OsStr;
use std::fmt::{Display, Formatter};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, bail, ensure};
use serde::{Deserialize, Serialize};

use super::PublishArguments;

/// First minor version of cargo 1 that packages crates which depend on each other.
const CARGO_MINOR_MIN: u64 = 90;
/// Name of crates.io in cargo's configuration.
const CRATES_IO: &str = "crates-io";

/// The part of the output of `cargo metadata` that is needed here.
#[derive(Debug, Deserialize)]
pub(super) struct Workspace {
    packages: Vec<Package>,
    target_directory: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Package {
    #[serde(flatten)]
    member: Member,
    /// Registries to which it may be published. `None` means any.
    publish: Option<Vec<String>>,
}

/// A crate of the workspace.
#[derive(Debug, Clone, Deserialize, Serialize)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) version: String,
}

impl Display for Member {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

impl Workspace {
    pub(super) fn read(arguments: &PublishArguments) -> anyhow::Result<Workspace> {
        let version = output_of(cargo().arg("--version"))?;
        ensure!(
            is_supported(&version),
            "`cratekeeper publish` needs cargo 1.{CARGO_MINOR_MIN} or newer, and this is {}. Run `rustup update`",
            version.trim()
        );
        let mut command = cargo();
        command.args(["metadata", "--no-deps", "--format-version", "1"]);
        add_manifest_path(&mut command, arguments);
        let metadata = output_of(&mut command)?;
        serde_json::from_str(&metadata).context("cannot read the output of `cargo metadata`")
    }

    /// Returns the crates to publish.
    pub(super) fn members(&self, arguments: &PublishArguments) -> anyhow::Result<Vec<Member>> {
        let PublishArguments { registry, packages: wanted, exclude, .. } = arguments;
        for name in wanted.iter().chain(exclude) {
            ensure!(
                self.packages.iter().any(|it| it.member.name == *name),
                "the workspace has no crate `{name}`"
            );
        }
        let mut members = Vec::new();
        for Package { member, publish } in &self.packages {
            let is_named = wanted.contains(&member.name);
            if exclude.contains(&member.name) || !(is_named || wanted.is_empty()) {
                continue;
            }
            // `publish = false` becomes an empty list. Without a name, this registry is any but crates.io.
            let is_this = |name: &String| match registry {
                Some(registry) => name == registry,
                None => name != CRATES_IO,
            };
            if publish.as_ref().is_none_or(|names| names.iter().any(is_this)) {
                members.push(member.clone());
            } else if is_named {
                bail!("cannot publish {member}: `publish` in its Cargo.toml does not allow it");
            }
        }
        ensure!(
            !members.is_empty(),
            "there is nothing to publish: all crates of the workspace are excluded, or their `publish` in Cargo.toml does not allow it"
        );
        Ok(members)
    }

    /// Creates the tarballs of these crates. If they are `complete`, they contain a lock file, and were built unless the user does not want that.
    pub(super) fn package(
        &self,
        members: &[Member],
        arguments: &PublishArguments,
        complete: bool,
    ) -> anyhow::Result<()> {
        let mut command = cargo();
        command.arg("package");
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
        if !complete || arguments.no_verify {
            command.arg("--no-verify");
        }
        if arguments.allow_dirty {
            command.arg("--allow-dirty");
        }
        if let Some(registry) = &arguments.registry {
            command.args(["--registry", registry]);
        }
        add_manifest_path(&mut command, arguments);
        command.args(&arguments.for_cargo);
        // Build scripts of dependencies run now, so only cargo keeps its token, which it needs to download them.
        for name in crate::passwords::OTHER_TOKENS.into_iter().chain(["CRATEKEEPER_TOKEN"]) {
            command.env_remove(name);
        }
        // Standard output is for the result.
        let status = command.stdout(Stdio::null()).status();
        if status.with_context(|| cannot_run(&command))?.success() {
            return Ok(());
        }
        let advice = if arguments.registry.is_none() && members.len() > 1 {
            ". If it did not find a crate of the workspace, add `--registry` with the name that the dependency has in Cargo.toml"
        } else {
            ""
        };
        bail!("nothing was published, because cargo has failed; see above{advice}")
    }

    /// Reads the tarball that [`Workspace::package`] has created.
    pub(super) fn tarball(&self, member: &Member) -> anyhow::Result<Vec<u8>> {
        let file = self.tarball_path(member);
        std::fs::read(&file).map_err(|error| {
            let shown = file.display();
            anyhow!("cannot read {shown}: {error}. To choose another target directory, set CARGO_TARGET_DIR")
        })
    }

    fn tarball_path(&self, Member { name, version }: &Member) -> PathBuf {
        self.target_directory.join("package").join(format!("{name}-{version}.crate"))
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

    #[test]
    fn only_crates_that_may_be_published_are_members() {
        let metadata = r#"{"target_directory": "/t", "packages": [
            {"name": "a", "version": "1.0.0", "publish": null, "id": "a"},
            {"name": "b", "version": "1.0.0", "publish": []},
            {"name": "c", "version": "1.0.0", "publish": ["crates"]},
            {"name": "p", "version": "1.0.0", "publish": ["crates-io"]}]}"#;
        let workspace: Workspace = serde_json::from_str(metadata).expect("metadata");
        let owned = |names: &[&str]| names.iter().map(ToString::to_string).collect();
        let members = |packages: &[&str], exclude: &[&str], registry: Option<&str>| {
            let arguments = PublishArguments {
                packages: owned(packages),
                exclude: owned(exclude),
                registry: registry.map(str::to_owned),
                ..PublishArguments::default()
            };
            let members = workspace.members(&arguments);
            let members = members.map_err(|error| error.to_string())?;
            Ok::<_, String>(members.into_iter().map(|it| it.name).collect::<String>())
        };
        assert_eq!(members(&[], &[], None), Ok("ac".to_owned()));
        assert_eq!(members(&[], &["a"], None), Ok("c".to_owned()));
        assert_eq!(members(&[], &[], Some("other")), Ok("a".to_owned()));
        assert_eq!(members(&["c"], &[], None), Ok("c".to_owned()));
        assert!(members(&[], &["a", "c"], None).is_err());
        for unknown_or_forbidden in ["d", "b", "p"] {
            assert!(members(&[unknown_or_forbidden], &[], None).is_err());
        }
        assert!(members(&["c"], &[], Some("other")).is_err());
    }
}
