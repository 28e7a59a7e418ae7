//! Paths of the binaries under test and of the workspace.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::cargo::Outcome;

/// Makes a program ignore the developer's stored login and proxy, and the machine's cloud role, so no test can reach a real service.
pub(crate) fn isolate(command: &mut Command) {
    command.env("CRATEKEEPER_NO_LOGIN", "1").env("AWS_EC2_METADATA_DISABLED", "true");
    for name in ["http_proxy", "https_proxy", "all_proxy", "no_proxy"] {
        command.env_remove(name).env_remove(name.to_uppercase());
    }
}

/// The `cratekeeper` to test: `CRATEKEEPER_BIN`, or the one that cargo has built for the tests.
pub fn cratekeeper() -> PathBuf {
    std::env::var_os("CRATEKEEPER_BIN").map_or_else(built_cratekeeper, PathBuf::from)
}

fn built_cratekeeper() -> PathBuf {
    let path = std::env::var_os("CARGO_BIN_EXE_cratekeeper");
    path.expect("CARGO_BIN_EXE_cratekeeper is set by `cargo test --test it` and scripts/test")
        .into()
}

/// The `cratekeeper` that contains the mutations: `CRATEKEEPER_MUTATED`, if it is set. Otherwise, the first call builds it, which takes minutes.
pub fn mutated_cratekeeper() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    let given = std::env::var_os("CRATEKEEPER_MUTATED");
    BUILT.get_or_init(|| {
        given.map_or_else(|| build_with("scripts/build-mutated", &[]), PathBuf::from)
    })
}

/// The `cratekeeper` without a node. Building it takes minutes.
pub fn small_cratekeeper() -> PathBuf {
    build_with("scripts/build-small", &[])
}

/// The `cratekeeper` for `windows` or `arm`. Building it takes minutes.
pub fn foreign_cratekeeper(system: &str) -> PathBuf {
    build_with("scripts/build-foreign", &[system])
}

/// The simulated cluster: `CRATEKEEPER_SIMULATE`, if it is set. Otherwise, the first call builds it, so it is never stale.
pub fn simulate() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    let given = std::env::var_os("CRATEKEEPER_SIMULATE");
    BUILT.get_or_init(|| {
        given.map_or_else(|| build_with("scripts/build-simulation", &[]), PathBuf::from)
    })
}

/// The simulated cluster that contains the mutations. The first call builds it, which takes minutes.
pub fn mutated_simulate() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| build_with("scripts/build-mutated", &["simulate"]))
}

/// Runs a script whose last line is `built PATH`, and returns that path.
fn build_with(script: &str, arguments: &[&str]) -> PathBuf {
    let mut command = build_command(workspace().join(script));
    // Plain cargo has compiled its own RocksDB. In the same target directory, the one of the scripts would replace it.
    if std::env::var_os("ROCKSDB_LIB_DIR").is_none() {
        command.env_remove("CARGO_TARGET_DIR");
    }

    let output = command.args(arguments).output().expect("the script starts");
    let Outcome { success, stdout, stderr } = output.into();
    assert!(success, "{script}: {stdout}{stderr}");

    let path = stdout.lines().last().and_then(|line| line.strip_prefix("built "));
    path.expect("the script prints the path").into()
}

/// Returns a command that compiles in the target directory of the tests, and reuses their libraries.
pub(crate) fn build_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    // Cargo looks for its configuration in the current directory.
    command.current_dir(workspace()).env("CARGO_TARGET_DIR", target_dir());

    // With these variables, cargo describes the package of the running test. Some build scripts depend on them, and would run again.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

/// The root of this workspace.
pub fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the tests are a directory of the workspace")
        .to_owned()
}

/// Cargo's target directory.
pub(crate) fn target_dir() -> PathBuf {
    let program = built_cratekeeper();
    program.ancestors().nth(2).expect("cargo puts programs in TARGET/PROFILE").to_owned()
}

/// The directory for the files of tests: that of the program, unless it is in the clone. There, cargo would take the crates of tests for members
/// of our workspace.
pub(crate) fn work_dir() -> PathBuf {
    let directory = built_cratekeeper().with_file_name("");
    if directory.starts_with(workspace()) { tools().with_file_name("tests") } else { directory }
}

/// The directory in which `scripts/setup` puts the tools that tests need in addition to Debian's packages.
pub fn tools() -> PathBuf {
    let tools = std::env::var_os("CRATEKEEPER_TOOLS").map(PathBuf::from);
    let home = || std::env::var_os("HOME").map(PathBuf::from);
    tools
        .or_else(|| Some(home()?.join(".cache/cratekeeper/tools")))
        .expect("CRATEKEEPER_TOOLS or HOME is set")
}

/// The path of a program that `scripts/setup` or a package has installed.
pub fn installed_tool(name: &str) -> Option<PathBuf> {
    tool_folders().map(|folder| folder.join(name)).find(|program| program.exists())
}

/// The folders of `scripts/setup`, and then those of `PATH`.
pub(crate) fn tool_folders() -> impl Iterator<Item = PathBuf> {
    let system =
        Vec::from_iter(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    ["bin", "clients/bin"].map(|it| tools().join(it)).into_iter().chain(system)
}
