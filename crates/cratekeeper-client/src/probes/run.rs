//! Runs a client in a temporary folder, with a time limit.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context;
use tempfile::TempDir;
use tokio::process::{Child, Command};

/// Maximum size of the output that is read.
const OUTPUT_BYTES_MAX: u64 = 1 << 20;

/// With these, no client prints colors, or downloads another version of itself.
const VARIABLES: [(&str, &str); 6] = [
    ("NO_COLOR", "1"),
    ("FORCE_COLOR", "0"),
    ("CARGO_TERM_COLOR", "never"),
    ("COREPACK_ENABLE_NETWORK", "0"),
    ("RUSTUP_AUTO_INSTALL", "0"),
    ("GOTOOLCHAIN", "local"),
];

/// The arguments and variables of a program, and the files that it finds in its folder.
#[derive(Default)]
pub(super) struct Invocation {
    arguments: Vec<String>,
    pub(super) variables: Vec<(&'static str, OsString)>,
    files: Vec<(&'static str, String)>,
}

impl Invocation {
    /// Spaces separate the arguments.
    pub(super) fn new(arguments: &str) -> Invocation {
        Invocation {
            arguments: arguments.split_whitespace().map(str::to_owned).collect(),
            ..Invocation::default()
        }
    }

    pub(super) fn variable(mut self, name: &'static str, value: impl Into<OsString>) -> Invocation {
        self.variables.push((name, value.into()));
        self
    }

    pub(super) fn file(mut self, name: &'static str, content: impl Into<String>) -> Invocation {
        self.files.push((name, content.into()));
        self
    }
}

/// What a program has printed, on both streams.
pub(super) struct ProgramOutput {
    pub(super) text: String,
    pub(super) has_timed_out: bool,
}

/// Dropping it deletes the folder.
pub(super) struct Folder(TempDir);

impl Folder {
    /// Prefers the home folder, because clients also read settings in the folders above theirs, and every user can write to `/tmp`.
    pub(super) fn create() -> anyhow::Result<Folder> {
        let mut builder = tempfile::Builder::new();
        builder.prefix(".cratekeeper-probe-");
        let home = std::env::home_dir().and_then(|home| builder.tempdir_in(home).ok());
        let folder = home.map_or_else(|| builder.tempdir(), Ok);
        Ok(Folder(folder.context("cannot create a temporary folder")?))
    }

    pub(super) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(super) async fn run(
        &self,
        program: &Path,
        invocation: &Invocation,
        limit: Duration,
    ) -> io::Result<ProgramOutput> {
        for (name, content) in &invocation.files {
            fs::write(self.path().join(name), content)?;
        }
        // A pipe would stay open as long as any process that the client has started.
        let output_path = self.path().join("output");
        let output = File::create(&output_path)?;

        let mut command = Command::new(program);
        command
            .args(&invocation.arguments)
            .current_dir(self.path())
            .envs(VARIABLES)
            .envs(invocation.variables.iter().cloned())
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .kill_on_drop(true);
        #[cfg(unix)]
        command.process_group(0);

        let mut group = ProcessGroup(command.spawn()?);
        let ended = tokio::time::timeout(limit, group.0.wait()).await;
        drop(group);

        let mut bytes = Vec::new();
        let mut limited = File::open(output_path)?.take(OUTPUT_BYTES_MAX);
        limited.read_to_end(&mut bytes)?;
        Ok(ProgramOutput {
            text: String::from_utf8_lossy(&bytes).into_owned(),
            has_timed_out: ended.is_err(),
        })
    }
}

/// A program and those that it has started. Many clients are only a script that starts the real one.
struct ProcessGroup(Child);

#[cfg(unix)]
impl Drop for ProcessGroup {
    fn drop(&mut self) {
        use rustix::process::{Pid, Signal, kill_process_group};

        // Only a program that still runs has an ID.
        let id = self.0.id().and_then(|it| i32::try_from(it).ok());
        if let Some(group) = id.and_then(Pid::from_raw) {
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

#[cfg(windows)]
impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if let Some(id) = self.0.id() {
            let arguments = ["/T", "/F", "/PID", &id.to_string()];
            let _ = std::process::Command::new("taskkill").args(arguments).output();
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_that_hangs_is_ended() {
        let folder = Folder(tempfile::tempdir().unwrap());
        let script = Invocation::new("hang.sh").file("hang.sh", "sleep 600 & wait");
        let running = folder.run(Path::new("sh"), &script, Duration::from_millis(50));
        assert!(running.await.unwrap().has_timed_out);
    }
}
