//! `scripts/test` runs every test once, and hides no failure.

use std::collections::BTreeSet;
use std::process::Command;

use cratekeeper_tests::{Outcome, Scratch, test_name, workspace};
use insta::assert_snapshot;

use super::read;

const GROUPS: [&str; 7] = ["main", "previous", "ordinary", "heavy", "simulation", "timed", "long"];

/// Runs commands in the root of the workspace. `$1` is the program with the integration tests.
fn bash(commands: &str) -> Outcome {
    let output = Command::new("bash")
        .args(["-euo", "pipefail", "-c", commands, "bash"])
        .arg(std::env::current_exe().expect("the running test has a path"))
        .current_dir(workspace())
        .output();
    output.expect("bash starts").into()
}

fn all_tests() -> Vec<String> {
    let listed = bash("\"$1\" --list").stdout;
    let names = listed.lines().filter_map(|line| line.strip_suffix(": test"));
    names.map(str::to_owned).collect()
}

#[test]
fn every_test_is_in_exactly_one_group() {
    let mut grouped = Vec::new();
    for group in GROUPS {
        let listed = bash(&format!("scripts/list-tests \"$1\" {group}")).stdout;
        grouped.extend(listed.lines().map(str::to_owned));
    }

    grouped.sort();
    assert_eq!(grouped, all_tests());
}

/// After a rename, a test would silently move into another group.
#[test]
fn every_line_of_the_groups_names_a_test() {
    let (tests, groups) = (all_tests(), read(&workspace().join("tests/groups")));
    let mut prefixes = BTreeSet::new();

    for line in groups.lines().filter(|line| !line.starts_with('#')) {
        if let Some(prefix) = line.split_whitespace().nth(1) {
            assert!(tests.iter().any(|test| test.starts_with(prefix)), "{line}");
            assert!(prefixes.insert(prefix), "{prefix} is listed twice");
        }
    }
}

#[test]
fn a_failed_part_fails_the_run_and_hides_no_later_part() {
    let run = bash(". scripts/test-report; begin_report; part one false; part two echo reached");

    assert!(!run.success);
    assert!(run.stdout.contains("\nreached\n"), "{}", run.stdout);
    assert!(run.stdout.contains("== failed parts\n  one\n"), "{}", run.stdout);
}

#[test]
fn a_failure_in_the_background_fails_the_run() {
    let run = bash(
        ". scripts/test-report; begin_report
         start_in_background true; part one await_background
         start_in_background fail reason; part two await_background",
    );

    assert!(!run.success);
    assert!(run.stdout.contains("== two\nreason\n"), "{}", run.stdout);
    assert!(run.stdout.contains("== failed parts\n  two\n"), "{}", run.stdout);
}

#[test]
fn a_failed_build_ends_the_run() {
    let run = bash(
        ". scripts/test-report; begin_report; required_part build false; part two echo reached",
    );

    assert!(!run.success);
    assert!(!run.stdout.contains("reached"), "{}", run.stdout);
}

#[test]
fn a_run_that_ends_early_never_reports_success() {
    for end in ["false", "kill -TERM $$"] {
        let run = bash(&format!(". scripts/test-report; begin_report; {end}"));

        assert!(!run.success, "{end}");
        assert!(run.stdout.contains("; 1 failed;"), "{end}: {}", run.stdout);
    }
}

/// Returns the summary of a run of one test that needs dpkg, on a machine without it.
fn run_without_dpkg(absent: &str) -> (bool, String) {
    let run = bash(&format!(
        ". scripts/test-report; begin_report
         part one env PATH=/none CRATEKEEPER_ABSENT={absent} \"$1\" --show-output ordered_like_dpkg"
    ));
    let (_, summary) = run.stdout.split_once("in all\n").expect("a run ends with a summary");
    (run.success, summary.to_owned())
}

#[test]
fn a_missing_tool_fails_the_run() {
    let (success, summary) = run_without_dpkg("npm,dpkg-deb");

    assert!(!success);
    assert!(summary.contains("cannot run this test without `dpkg`"), "{summary}");
}

#[test]
fn a_skipped_test_does_not_count_as_passed() {
    let (success, summary) = run_without_dpkg("npm,dpkg");

    assert!(success);
    assert_snapshot!(summary, @r"
    == not checked
      skipped test: audit::advisories::versions_are_ordered_like_dpkg, without dpkg
    test result: 0 passed; 0 failed; 1 skipped
    ");
}

#[test]
fn lints_fail_only_with_the_rust_that_ci_names() {
    let lint = |version: &str| {
        bash(&format!(
            "rustc() {{ echo rustc {version}.0; }}; clippy-driver() {{ :; }}
             cargo() {{ echo 'warning: `kit` (lib) generated 1 warning'; }}
             export -f rustc clippy-driver cargo; scripts/linted build"
        ))
    };
    let ours = env!("CARGO_PKG_RUST_VERSION");

    assert!(!lint(ours).success);
    assert!(lint("1.200").success);
    let workflow = read(&workspace().join(".github/workflows/ci.yml"));
    assert!(workflow.contains(&format!("image: rust:{ours}-")), "CI would deny no lint");
}

#[test]
fn unreachable_advisories_hide_no_other_check() {
    let run = bash(
        "timeout() { false; }; cargo-deny() { echo \"$@\"; false; }
         export -f timeout cargo-deny; GITHUB_ACTIONS= scripts/check-dependencies",
    );

    assert!(!run.success);
    assert_snapshot!(run.stdout, @r"
    skipped check: advisories of our dependencies, because RustSec's database cannot be fetched
    --locked check bans licenses sources
    ");
}

#[test]
fn tests_that_words_choose_stay_in_their_groups() {
    let listed = |group| bash(&format!("scripts/list-tests \"$1\" {group} faults_disk::")).stdout;
    let (timed, heavy) = (listed("timed"), listed("heavy"));

    assert_eq!(timed.lines().count(), 1, "{timed}");
    assert!(timed.starts_with("faults_disk::one_slow_disk"), "{timed}");
    assert!(heavy.starts_with("faults_disk::"), "{heavy}");
    assert!(!heavy.contains(&timed), "{heavy}");
}

/// A scenario of a mutation test names its first directory like its thread, and may start a second cluster.
#[test]
fn a_new_directory_never_replaces_one_in_use() {
    let first = Scratch::named(&test_name());
    let second = Scratch::new();

    assert_ne!(first.path(), second.path());
}
