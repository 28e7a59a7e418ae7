//! The real cargo, with its own home directory and without this machine's configuration.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use crate::client::NO_TOKEN;
use crate::scratch::Scratch;

/// Time limit of a command. Only a command that hangs takes longer.
const COMMAND_WITHIN: Duration = Duration::from_secs(300);

#[derive(Debug, Clone)]
pub struct Cargo {
    root: PathBuf,
    variables: Vec<(&'static str, String)>,
}

/// The result of a command.
#[derive(Debug, Clone)]
pub struct Outcome {
    pub success: bool,
    pub stdout: String,
    pub stderr: String,
}

impl From<std::process::Output> for Outcome {
    fn from(output: std::process::Output) -> Outcome {
        Outcome {
            success: output.status.success(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}

impl Outcome {
    /// Panics unless the output contains all `parts`.
    pub fn says(&self, parts: &[&str]) {
        let all = format!("{}{}", self.stdout, self.stderr);
        for part in parts {
            assert!(all.contains(part), "this was not printed: {part:?}\n{all}");
        }
    }
}

impl Cargo {
    /// Cargo for the user `who`. The registry `mine` has this index, and `token` is its token unless it is empty.
    pub fn new(scratch: &Scratch, who: &str, index: &str, token: &str) -> Cargo {
        let cargo = Cargo::configured(scratch, who, &registry(index));
        if token != NO_TOKEN {
            cargo.keep_token(token);
        }
        cargo
    }

    /// Cargo that fetches all crates of the public registry from `index` instead. If reading needs a token, call
    /// [`Cargo::keep_token`].
    pub fn replacing_crates_io(scratch: &Scratch, who: &str, index: &str) -> Cargo {
        let replaced = "[source.crates-io]\nreplace-with = \"mine\"\n";
        Cargo::configured(scratch, who, &format!("{replaced}{}", registry(index)))
    }

    pub(crate) fn configured(scratch: &Scratch, who: &str, config: &str) -> Cargo {
        let root = scratch.path().join(format!("cargo-{who}"));
        fs::create_dir_all(root.join("home")).expect("the test's directory is writable");
        fs::write(root.join("home/config.toml"), config).expect("it is writable");
        Cargo { root, variables: Vec::new() }
    }

    /// Adds variables to the environment of this user.
    #[must_use]
    pub fn with_variables(
        mut self,
        more: impl IntoIterator<Item = (&'static str, String)>,
    ) -> Cargo {
        self.variables.extend(more);
        self
    }

    /// Also fetches public crates, from the mirror `crates-io` of the registry at `url`.
    #[must_use]
    pub fn with_mirror(self, url: &str, token: &str) -> Cargo {
        let file = self.home().join("config.toml");
        let config = fs::read_to_string(&file).expect("cargo is configured");
        let text = format!(
            "{config}[source.crates-io]\nreplace-with = \"mirror\"\n\
             [registries.mirror]\nindex = \"sparse+{url}/upstream/crates-io/index/\"\n"
        );
        write(&file, &text);
        self.with_variables([("CARGO_REGISTRIES_MIRROR_TOKEN", token.to_owned())])
    }

    pub fn keep_token(&self, token: &str) {
        let text = format!("[registries.mine]\ntoken = \"{token}\"\n");
        fs::write(self.root.join("home/credentials.toml"), text).expect("it is writable");
    }

    /// The `CARGO_HOME` of this user.
    pub fn home(&self) -> PathBuf {
        self.root.join("home")
    }

    /// Deletes everything that cargo has downloaded.
    pub fn forget(&self) {
        let _ = fs::remove_dir_all(self.home().join("registry"));
    }

    /// The path of `name` in this user's directory.
    pub fn place(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    /// Creates a library package that is ready to be published to `mine`. It is in the directory `path` and named after its last
    /// component.
    pub fn library(&self, path: &str, version: &str, dependencies: &str) -> PathBuf {
        let place = self.place(path);
        let name = path.rsplit('/').next().unwrap_or(path);
        let manifest = format!(
            "[package]\nname = \"{name}\"\nversion = \"{version}\"\nedition = \"2021\"\n\
             description = \"A library of the tests\"\nlicense = \"MIT\"\npublish = [\"mine\"]\n\n\
             [dependencies]\n{dependencies}\n"
        );
        write(&place.join("Cargo.toml"), &manifest);
        write(&place.join("src/lib.rs"), "pub fn answer() -> u32 {\n    42\n}\n");
        place
    }

    /// Runs `cargo` with `arguments` in `directory`.
    pub async fn run(&self, directory: &Path, arguments: &[&str]) -> Outcome {
        self.run_with_input(directory, arguments, "").await
    }

    /// Runs `cargo` and panics unless it succeeds.
    pub async fn ok(&self, directory: &Path, arguments: &[&str]) -> Outcome {
        let outcome = self.run(directory, arguments).await;
        assert!(outcome.success, "cargo {arguments:?} failed:\n{}", outcome.stderr);
        outcome
    }

    /// Runs `cargo` and panics unless it fails.
    pub async fn refused(&self, directory: &Path, arguments: &[&str]) -> Outcome {
        let outcome = self.run(directory, arguments).await;
        assert!(!outcome.success, "cargo {arguments:?} succeeded:\n{}", outcome.stderr);
        outcome
    }

    pub async fn run_with_input(
        &self,
        directory: &Path,
        arguments: &[&str],
        input: &str,
    ) -> Outcome {
        let mut command = self.command(directory, arguments);
        let running = async {
            let mut child = command.spawn().expect("cargo starts");
            let mut stdin = child.stdin.take().expect("its input is a pipe");
            // A cargo that needs no input may exit before this write.
            let _ = stdin.write_all(input.as_bytes()).await;
            drop(stdin);
            child.wait_with_output().await.expect("cargo can be waited for")
        };
        let output = tokio::time::timeout(COMMAND_WITHIN, running).await;
        let output = output.unwrap_or_else(|_| panic!("cargo {arguments:?} hangs"));
        output.into()
    }

    fn command(&self, directory: &Path, arguments: &[&str]) -> Command {
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        let mut command = Command::new(cargo);
        command
            .args(arguments)
            .current_dir(directory)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        self.isolate(&mut command);
        command
    }

    /// Gives a program that runs cargo the environment of this user, and nothing else.
    pub fn isolate(&self, command: &mut Command) {
        let variable = |name: &str| std::env::var_os(name);
        command
            .env_clear()
            .env("HOME", &self.root)
            .env("CARGO_HOME", self.home())
            .env("CARGO_TARGET_DIR", self.root.join("target"))
            .env("CARGO_TERM_COLOR", "never")
            .env("CARGO_INCREMENTAL", "0");
        for name in ["PATH", "RUSTUP_TOOLCHAIN"] {
            command.envs(variable(name).map(|value| (name, value)));
        }
        let rustup = variable("RUSTUP_HOME").map(PathBuf::from);
        let rustup = rustup.or_else(|| Some(PathBuf::from(variable("HOME")?).join(".rustup")));
        command.envs(rustup.map(|home| ("RUSTUP_HOME", home)));
        command.envs(self.variables.clone());
    }
}

/// The configuration of the registry `mine`.
fn registry(index: &str) -> String {
    format!(
        "[registries.mine]\nindex = \"{index}\"\n\
         [registry]\nglobal-credential-providers = [\"cargo:token\"]\n"
    )
}

/// Writes a file, and creates its parent directories.
pub(crate) fn write(path: &Path, text: &str) {
    let parent = path.parent().expect("a file is in a directory");
    fs::create_dir_all(parent).expect("the test's directory is writable");
    fs::write(path, text).expect("the test's directory is writable");
}
