//! What keeps builds short: which libraries they compile, how often, and that a missing compiler is reported first.

use std::collections::BTreeSet;
use std::process::{Command, Output};

use cratekeeper_tests::{Scratch, figure, installed_tool, workspace};

/// Prefixes of libraries that take long to compile, and that only a node needs.
const NOT_IN_THE_SMALL_PROGRAM: [&str; 9] = [
    "aws-config",
    "aws-sdk",
    "axum",
    "bindgen",
    "librocksdb",
    "maud",
    "openraft",
    "opentelemetry",
    "tonic",
];

/// Returns the packages of a build, each with its features.
fn packages(arguments: &[&str]) -> BTreeSet<String> {
    let output = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args(["tree", "--frozen", "--prefix=none", "--format={p} {f}"])
        .args(arguments)
        .current_dir(workspace())
        .output()
        .expect("cargo starts");
    let tree = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(tree.contains("cratekeeper-client"), "{errors}");

    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_small_program_contains_nothing_of_a_node() {
    let small = packages(&[
        "--package=cratekeeper-server",
        "--no-default-features",
        "--edges=normal,build",
    ]);
    figure("packages in the program without a node", small.len());

    for name in NOT_IN_THE_SMALL_PROGRAM {
        let found = small.iter().find(|line| line.starts_with(name));
        assert_eq!(found, None, "`cargo tree --invert` shows who needs it");
    }
}

#[test]
fn the_tests_recompile_no_library_of_the_first_start() {
    let first_start = packages(&["--workspace", "--edges=normal,build"]);
    let tests = packages(&["--workspace", "--edges=normal,build,dev"]);

    let recompiled: Vec<_> = first_start.difference(&tests).collect();
    assert!(
        recompiled.is_empty(),
        "dev-dependencies add features to {recompiled:#?}. Turn them on in tests/Cargo.toml, too"
    );
}

#[test]
fn shipped_builds_contain_nothing_of_the_tests() {
    for line in packages(&["--edges=normal,build"]) {
        let features = line.rsplit(' ').next().unwrap_or_default();
        assert!(!features.split(',').any(|feature| feature == "faults"), "{line}");
        assert!(!line.starts_with("cratekeeper-tests"), "{line}");
    }
}

/// Calls cargo's wrapper for the first package, on a machine whose only programs are `grep` and `sh`.
fn compile_without_cxx(cargo_argument: &str) -> Output {
    let scratch = Scratch::new();
    for program in ["grep", "sh"] {
        let path = installed_tool(program).expect("every machine has it");
        std::os::unix::fs::symlink(path, scratch.path().join(program)).expect("it is writable");
    }

    // The outer shell stands for cargo, whose arguments the wrapper reads.
    Command::new("sh")
        .args(["-c", "\"$0\" sh -c 'echo compiled'; exit $?"])
        .arg(workspace().join("scripts/check-compilers"))
        .arg(cargo_argument)
        .env_clear()
        .env("PATH", scratch.path())
        .env("CARGO_PKG_NAME", "proc-macro2")
        .output()
        .expect("the shell starts")
}

#[test]
fn a_missing_compiler_fails_the_first_package_with_one_line() {
    let output = compile_without_cxx("build");

    assert!(!output.status.success());
    let message: cargo_metadata::diagnostic::Diagnostic =
        serde_json::from_slice(&output.stderr).expect("cargo understands it");
    assert_eq!(
        message.rendered.as_deref(),
        Some(
            "error: cannot find a C++ compiler, which RocksDB needs. Run scripts/run, or scripts/setup --build\n"
        )
    );
}

#[test]
fn the_small_program_needs_no_compiler_for_rocksdb() {
    let output = compile_without_cxx("--no-default-features");

    assert_eq!(String::from_utf8_lossy(&output.stdout), "compiled\n");
}
