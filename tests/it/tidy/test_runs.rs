//! `scripts/test` runs every test once, and hides no failure.

use std::collections::BTreeSet;
use std::process::Command;

use cratekeeper_tests::{Outcome, workspace};

use super::read;

const GROUPS: [&str; 7] = [
    "main", "previous", "ordinary", "browser", "heavy", "timed", "long",
];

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
    let names = listed
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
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
    assert!(
        run.stdout.contains("== failed parts\n  one\n"),
        "{}",
        run.stdout
    );
}

#[test]
fn a_failed_build_ends_the_run() {
    let run = bash(
        ". scripts/test-report; begin_report; required_part build false; part two echo reached",
    );

    assert!(!run.success);
    assert!(!run.stdout.contains("reached"), "{}", run.stdout);
}
