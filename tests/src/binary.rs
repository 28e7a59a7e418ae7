//! Paths of the binaries under test and of the workspace.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The `cratekeeper` to test: `CRATEKEEPER_BIN`, or the one in the build directory of the tests (`debug/cratekeeper`).
pub fn cratekeeper() -> PathBuf {
    if let Some(path) = std::env::var_os("CRATEKEEPER_BIN") {
        return PathBuf::from(path);
    }
    let path = target_profile_dir().join("cratekeeper");
    assert!(
        path.exists(),
        "{} is not there: build it with `cargo build --workspace`, or name it in CRATEKEEPER_BIN",
        path.display()
    );
    path
}

/// The `cratekeeper` that contains the mutations: `CRATEKEEPER_MUTATED`, if it is set. Otherwise, the first call builds it, which takes minutes.
pub fn mutated_cratekeeper() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        if let Some(path) = std::env::var_os("CRATEKEEPER_MUTATED") {
            return PathBuf::from(path);
        }
        let target = target_profile_dir();
        let target = target.parent().expect("a profile is in a target directory");
        let built = Command::new(workspace().join("scripts/build-mutated"))
            .env("CARGO_TARGET_DIR", target)
            .output()
            .expect("the script starts");
        let said = String::from_utf8_lossy(&built.stderr);
        assert!(built.status.success(), "scripts/build-mutated: {said}");
        target.join("mutated/debug/cratekeeper")
    })
}

/// The `cratekeeper` without a node. Building it takes minutes.
pub fn small_cratekeeper() -> PathBuf {
    let profile = target_profile_dir();
    let target = profile.parent().expect("a profile is in a target directory");
    let built = Command::new(workspace().join("scripts/build-small"))
        .env("CARGO_TARGET_DIR", target)
        .output()
        .expect("the script starts");
    let said = String::from_utf8_lossy(&built.stderr);
    assert!(built.status.success(), "scripts/build-small: {said}");
    target.join("small/debug/cratekeeper")
}

/// The simulated cluster: `CRATEKEEPER_SIMULATE`, or `simulate` in the build directory of the tests.
pub fn simulate() -> PathBuf {
    if let Some(path) = std::env::var_os("CRATEKEEPER_SIMULATE") {
        return PathBuf::from(path);
    }
    let path = target_profile_dir().join("simulate");
    assert!(
        path.exists(),
        "{} is not there: build it with `scripts/test simulation`, or name it in CRATEKEEPER_SIMULATE",
        path.display()
    );
    path
}

/// The root of this workspace.
pub fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the tests are a directory of the workspace")
        .to_owned()
}

/// The build directory `target/debug`, derived from the path of the running test: `target/debug/deps/it-…`.
pub(crate) fn target_profile_dir() -> PathBuf {
    let test = std::env::current_exe().expect("the running test has a path");
    test.ancestors().nth(2).expect("a test binary lies in target/debug/deps").to_owned()
}

/// The directory in which `scripts/setup` puts the tools that tests need in addition to Debian's packages.
pub(crate) fn tools() -> PathBuf {
    let tools = std::env::var_os("CRATEKEEPER_TOOLS").map(PathBuf::from);
    let home = || std::env::var_os("HOME").map(PathBuf::from);
    tools
        .or_else(|| Some(home()?.join(".cache/cratekeeper/tools")))
        .expect("CRATEKEEPER_TOOLS or HOME is set")
}

/// The path of a program that `scripts/setup` or a package has installed.
pub fn installed_tool(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let own = ["bin", "clients/bin"].map(|it| tools().join(it)).into_iter();
    let mut programs = own.chain(std::env::split_paths(&path)).map(|place| place.join(name));
    programs.find(|program| program.exists())
}
