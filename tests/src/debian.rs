//! A clean Debian with its own systemd, in a container. It has no network except loopback. Dropping [`Debian`] ends it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::binary::tools;
use crate::containers::{base_tarball, remove_cgroups, require_containers};
use crate::process::Process;
use crate::scratch::Scratch;
use crate::wait::wait_for;

const STOP_WITHIN: Duration = Duration::from_secs(20);
/// Programs are looked up here, as in the shell of an administrator.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

#[derive(Debug)]
pub struct Debian {
    root: PathBuf,
    container: Process,
    /// Process ID of its systemd.
    init: u32,
}

impl Debian {
    /// Returns whether it can run here. Otherwise, skips the test.
    pub fn is_available() -> bool {
        require_containers(&["systemd-nspawn", "nsenter", "unshare"])
    }

    /// Unpacks it below the test's directory, and waits until it has booted.
    pub async fn start(scratch: &Scratch) -> Debian {
        let root = scratch.path().join("debian");
        fs::create_dir(&root).expect("the test's directory is writable");
        let mut unpack = Command::new("tar");
        unpack.arg("--extract").arg("--file").arg(base_tarball());
        let unpacked = unpack.arg("--directory").arg(&root).status();
        assert!(unpacked.is_ok_and(|status| status.success()), "tar");

        // If systemd-nspawn is killed, its container continues. The namespace for processes ends both.
        let namespace = ["--pid", "--mount-proc", "--fork", "--kill-child", "--"];
        let nspawn = ["systemd-nspawn", "--boot", "--private-network"];
        let options = ["--register=no", "--keep-unit", "--console=pipe"];
        let directory = format!("--directory={}", root.display());
        let arguments = [&namespace[..], &nspawn, &options, &[directory.as_str()]].concat();
        let log = scratch.log("debian");
        let container = Process::start("debian", Path::new("unshare"), arguments, &log);
        let init = wait_for("the container has a systemd", async || {
            let init = child_of(child_of(container.pid())?)?;
            let name = fs::read_to_string(format!("/proc/{init}/comm")).ok()?;
            (name.trim() == "systemd").then_some(init)
        });
        let init = init.await;
        let debian = Debian { root, container, init };
        wait_for("the container has booted", async || {
            let state = debian.run("systemctl is-system-running --wait || true");
            state.ok().filter(|state| state.contains("running") || state.contains("degraded"))
        })
        .await;
        debian
    }

    /// Its root directory, as a path on this machine.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// A program of this machine that runs in the container's network.
    pub fn client(&self, program: &str) -> tokio::process::Command {
        let mut command = tokio::process::Command::new("nsenter");
        command.args(["--target", &self.init.to_string(), "--net", "--", program]);
        command
    }

    /// Runs a shell command as root and returns everything it prints, as an error if it fails.
    pub fn run(&self, command: &str) -> Result<String, String> {
        let output = Command::new("nsenter")
            .args(["--target", &self.init.to_string()])
            .args(["--mount", "--uts", "--ipc", "--net", "--pid"])
            .args(["--root", "--wd", "--", "sh", "-c"])
            .arg(format!("exec 2>&1\n{command}"))
            .env_clear()
            .env("PATH", PATH)
            .output()
            .expect("nsenter starts");
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.status.success() { Ok(said) } else { Err(said) }
    }

    /// Like [`Debian::run`], for commands that must succeed.
    pub fn ok(&self, command: &str) -> String {
        self.run(command).unwrap_or_else(|said| panic!("{command}: {said}"))
    }

    /// Ends it, and waits until no process and no cgroup is left.
    pub async fn stop(mut self) {
        let killed = Command::new("kill").args(["-KILL", &self.init.to_string()]).status();
        assert!(killed.is_ok_and(|status| status.success()), "kill");
        self.container.ended(STOP_WITHIN).await;
        // Made by systemd-nspawn for the container and for itself.
        remove_cgroups("payload");
        remove_cgroups("supervisor");
    }
}

/// Returns a tar archive with the database of dpkg and the Python packages of a real Debian, if `scripts/setup` has made it.
pub fn small_debian() -> Option<PathBuf> {
    Some(tools().join("debian-python.tar")).filter(|path| path.exists())
}

/// Returns a directory with the signed index of a real Debian and some of its packages, if `scripts/setup` has made it.
pub fn debian_archive() -> Option<PathBuf> {
    Some(tools().join("debian-archive")).filter(|path| path.exists())
}

/// Returns the only child of a process, if it has one.
fn child_of(process: u32) -> Option<u32> {
    let children = fs::read_to_string(format!("/proc/{process}/task/{process}/children"));
    children.ok()?.trim().parse().ok()
}
