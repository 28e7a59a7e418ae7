//! Builds documentation for the worker. The worker downloads what a version needs, and a confined process then runs the code of its authors.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;

use anyhow::{Context, ensure};
use cratekeeper_domain::limits::DOCS_BYTES_MAX;
use tokio::process::Command;

use crate::client::Api;
use crate::docs::cargo::{Cargo, is_secret};
use crate::docs::package::Package;
use crate::docs::{CrateVersion, source};
use crate::worker::confinement::{Confinement, THIS_PROGRAM};
use crate::worker::must_have_free_space;
use crate::worker::unattended::{self, Limits};

const LIMITS: Limits = Limits {
    program: "cargo",
    output: "the documentation",
    output_bytes_max: DOCS_BYTES_MAX,
    disk_gib_max: 8,
    memory_gib_max: None,
};
/// More jobs can need more memory than the worker has.
const JOBS_MAX: usize = 4;
/// Builds do not get variables whose names contain one of these. URLs can contain passwords, and builds have no network. A wrapper can be a cache,
/// through which a build could change others.
const PRIVATE: [&str; 9] =
    ["AUTH", "CREDENTIAL", "_KEY", "PASS", "_PROXY", "SECRET", "TOKEN", "_URL", "_WRAPPER"];

/// The dependencies of a version could not be downloaded. This may pass.
#[derive(Debug, thiserror::Error)]
#[error("cannot download its dependencies")]
pub(super) struct NoDependencies;

pub(super) struct Builder {
    /// Its folder is new for each version, so that no build can change another one.
    pub(super) place: Confinement,
    pub(super) is_confined: bool,
}

impl Builder {
    /// Deletes the last build. Fails if this machine cannot build anything, whatever the next version is.
    pub(super) fn prepare(&self) -> anyhow::Result<()> {
        let folder = &self.place.folder;
        delete(folder).with_context(|| format!("cannot delete {}", folder.display()))?;
        for new in ["cargo", "tmp"] {
            let new = folder.join(new);
            fs::create_dir_all(&new).with_context(|| format!("cannot create {}", new.display()))?;
        }
        must_have_free_space(folder)
    }

    /// Returns the documentation of a version, as an archive. Call [`Builder::prepare`] before.
    pub(super) async fn build(
        &self,
        published: &CrateVersion,
        api: &Api,
        cargo: &Cargo,
    ) -> anyhow::Result<Vec<u8>> {
        let folder = &self.place.folder;
        let manifest = source::download(published, api, folder).await?;
        let metadata = cargo.metadata_command(&manifest, &["--no-deps".to_owned()]);
        // Fails if there is no library.
        Package::find(&unattended::run(metadata, folder, None, &LIMITS).await?, &manifest)?;
        let arguments = ["vendor", "--versioned-dirs", "--respect-source-config"];
        let mut vendor = cargo.reader(&arguments, &manifest);
        vendor.arg(folder.join("dependencies"));
        // It prints the configuration with which cargo finds them there.
        let configuration = unattended::run(vendor, folder, None, &LIMITS).await;
        let configuration = configuration.context(NoDependencies)?;
        fs::write(folder.join("cargo/config.toml"), configuration)?;
        let confinement = self.is_confined.then_some(&self.place);
        unattended::run(self.command(&manifest)?, folder, confinement, &LIMITS).await
    }

    fn command(&self, manifest: &Path) -> anyhow::Result<Command> {
        let Confinement { folder, toolchain, .. } = &self.place;
        let mut command = Command::new(THIS_PROGRAM);
        command.args(["docs", "build"]).arg(manifest);
        for (name, _) in std::env::vars_os() {
            if is_private(&name) {
                command.env_remove(name);
            }
        }
        if std::env::var_os("CARGO_BUILD_JOBS").is_none() {
            let jobs = available_parallelism().map_or(1, NonZero::get);
            command.env("CARGO_BUILD_JOBS", jobs.min(JOBS_MAX).to_string());
        }
        let target = folder.join("target");
        command
            // cargo also reads configuration in the current folder, and in those above.
            .current_dir("/")
            .env("PATH", path(toolchain)?)
            .env("HOME", folder)
            .env("TMPDIR", folder.join("tmp"))
            .env("CARGO_HOME", folder.join("cargo"))
            .env("CARGO_TARGET_DIR", &target)
            .env("CARGO_BUILD_BUILD_DIR", &target)
            .env("CARGO_NET_OFFLINE", "true");
        Ok(command)
    }
}

/// Returns whether a variable can contain a secret.
pub(super) fn is_private(variable: &OsStr) -> bool {
    let upper = variable.to_string_lossy().to_uppercase();
    is_secret(&upper) || PRIVATE.iter().any(|part| upper.contains(part))
}

/// Begins with the programs of the toolchain. Those of rustup read its settings, which are private.
fn path(toolchain: &Path) -> anyhow::Result<OsString> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = [toolchain.join("bin")];
    let folders = folders.into_iter().chain(std::env::split_paths(&path));
    Ok(std::env::join_paths(folders)?)
}

/// Deletes a folder, even if a build has protected parts of it.
fn delete(folder: &Path) -> anyhow::Result<()> {
    if folder.exists() {
        // The standard library keeps a file open for each level, and a build can nest folders thousands of times.
        for program in [&["chmod", "-R", "u+rwx"], &["rm", "-r", "-f"]] {
            let mut command = std::process::Command::new(program[0]);
            let status = command.args(&program[1..]).arg(folder).status()?;
            ensure!(status.success(), "`{}` has failed", program[0]);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn protected_and_deep_folders_of_a_build_are_deleted() {
        let folder = tempfile::tempdir().expect("a folder");
        let protected = folder.path().join("build/modules/protected");
        fs::create_dir_all(&protected).expect("a folder");
        fs::write(protected.join("file"), "").expect("a file");
        fs::set_permissions(&protected, Permissions::from_mode(0o500)).expect("permissions");
        let build = folder.path().join("build");
        // More levels than most processes can open files.
        let (deep, outer) = (build.join("deep"), build.join("outer"));
        fs::create_dir(&deep).expect("a folder");
        for _ in 0..1_100 {
            fs::create_dir(&outer).expect("a folder");
            fs::rename(&deep, outer.join("deep")).expect("it moves");
            fs::rename(&outer, &deep).expect("it moves");
        }
        delete(&build).expect("it is deleted");
        assert!(!build.exists());
        delete(&build).expect("it is deleted already");
    }
}
