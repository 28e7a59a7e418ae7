//! A user with a new home folder, whose path has a space, an apostrophe and a letter outside of ASCII.

use std::env::{self, consts::EXE_SUFFIX};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Variables of the real user that would lead out of the new home. Those for a private CA stay.
const HIDDEN: [&str; 5] = ["CARGO", "CRATEKEEPER_", "XDG_", "RUSTC", "RUNNER_TEMP"];
const KEPT: [&str; 2] = ["CARGO_HTTP_", "CRATEKEEPER_CA_FILE"];

/// Without these, PowerShell contacts Microsoft, and rustc warns about its cache under Wine.
const VARIABLES: [(&str, &str); 3] = [
    ("POWERSHELL_TELEMETRY_OPTOUT", "1"),
    ("POWERSHELL_UPDATECHECK", "Off"),
    ("CARGO_INCREMENTAL", "0"),
];

pub(crate) struct User {
    pub(crate) home: PathBuf,
    /// The folder of the CLI.
    programs: PathBuf,
    /// The folder of cargo itself, because rustup would find no toolchain in the new home.
    toolchain: PathBuf,
}

impl User {
    pub(crate) fn create(folder: &Path, cli: &Path) -> User {
        let home = std::path::absolute(folder).expect("it is a path").join("Zoë O'Neil");
        let programs = home.join("my programs");
        for folder in [&programs, &home.join("temporary files")] {
            fs::create_dir_all(folder).expect("the folder is writable");
        }
        fs::copy(cli, programs.join(format!("cratekeeper{EXE_SUFFIX}"))).expect("the CLI exists");

        let sysroot = Command::new("rustc").arg("--print=sysroot").output().expect("rustc starts");
        let toolchain = Path::new(String::from_utf8_lossy(&sysroot.stdout).trim()).join("bin");
        User { home, programs, toolchain }
    }

    pub(crate) fn login_file(&self) -> PathBuf {
        let settings = if cfg!(windows) { "AppData/Roaming" } else { ".config" };
        self.home.join(settings).join("cratekeeper/login.toml")
    }

    /// Writes a library, and returns its folder.
    pub(crate) fn package(&self, name: &str, version: &str, dependencies: &str) -> PathBuf {
        let folder = self.home.join("my projects").join(name);
        let manifest = format!(
            "[package]\nname = \"{name}\"\nversion = \"{version}\"\nedition = \"2021\"\n\n[dependencies]\n{dependencies}"
        );
        save_with_crlf(&folder.join("Cargo.toml"), &manifest);
        save_with_crlf(&folder.join("src/lib.rs"), "pub const ANSWER: u32 = 42;\n");
        folder
    }

    pub(crate) fn cli(&self, arguments: &[&str]) -> Step {
        self.step(self.programs.join("cratekeeper"), arguments)
    }

    pub(crate) fn cargo(&self, arguments: &[&str]) -> Step {
        self.step(self.toolchain.join("cargo"), arguments)
    }

    /// Runs a script in the usual shell of this system.
    pub(crate) fn script(&self, text: &str) -> Step {
        let file = self.home.join(if cfg!(windows) { "job.ps1" } else { "job.sh" });
        fs::write(&file, text).expect("the folder is writable");
        if cfg!(windows) {
            self.step("pwsh", &["-NoProfile", "-NonInteractive", "-File"]).arg(file)
        } else {
            self.step("sh", &[]).arg(file)
        }
    }

    fn step(&self, program: impl AsRef<OsStr>, arguments: &[&str]) -> Step {
        let mut command = Command::new(program);
        for (name, _) in env::vars_os() {
            let is_in =
                |list: &[&str]| list.iter().any(|it| name.to_string_lossy().starts_with(it));
            if is_in(&HIDDEN) && !is_in(&KEPT) {
                command.env_remove(&name);
            }
        }

        let (temporary, data) = (self.home.join("temporary files"), self.home.join("AppData"));
        if cfg!(windows) {
            command.env_remove("HOME").env("USERPROFILE", &self.home).env("TMP", temporary);
            command.env("APPDATA", data.join("Roaming")).env("LOCALAPPDATA", data.join("Local"));
        } else {
            command.env("HOME", &self.home).env("TMPDIR", temporary);
        }
        command.env("PATH", self.path()).envs(VARIABLES);
        command.args(arguments).current_dir(&self.home).stdin(Stdio::null());
        Step { command }
    }

    fn path(&self) -> OsString {
        let others = env::var_os("PATH").unwrap_or_default();
        let own = [self.programs.clone(), self.toolchain.clone()];
        env::join_paths(own.into_iter().chain(env::split_paths(&others))).expect("they are folders")
    }
}

/// A command of the user.
pub(crate) struct Step {
    pub(crate) command: Command,
}

impl Step {
    pub(crate) fn arg(mut self, argument: impl AsRef<OsStr>) -> Step {
        self.command.arg(argument);
        self
    }

    pub(crate) fn within(mut self, folder: &Path) -> Step {
        self.command.current_dir(folder);
        self
    }

    /// Returns all output. Panics unless the command succeeds and prints `expected`.
    pub(crate) fn says(self, expected: &str) -> String {
        self.ends_with(true, expected)
    }

    pub(crate) fn fails_with(self, expected: &str) -> String {
        self.ends_with(false, expected)
    }

    fn ends_with(mut self, success: bool, expected: &str) -> String {
        let arguments = Vec::from_iter(self.command.get_args().map(OsStr::to_owned));
        let output = self.command.output().expect("the program starts");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

        // People do not know the form in which Windows returns a resolved path, and many programs reject it.
        let is_right = text.contains(expected) && !text.contains(r"\\?\");
        let status = output.status;
        assert!(
            is_right && status.success() == success,
            "{arguments:?} should print {expected:?}. It ended with {status}:\n{text}"
        );
        text
    }
}

pub(crate) fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

pub(crate) fn save_with_crlf(file: &Path, text: &str) {
    fs::create_dir_all(file.with_file_name("")).expect("the folder is writable");
    let converted = text.replace("\r\n", "\n").replace('\n', "\r\n");
    fs::write(file, converted).expect("the folder is writable");
}
