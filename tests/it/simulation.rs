//! The simulated cluster. The same seed gives the same run, and seeds that were never tried find no errors.

use std::process::Command;

use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_faults::MUTATIONS;
use cratekeeper_tests::{Scratch, amount, figure, prove_time, seed, simulate};
use serde_json::Value;

/// Simulated hours for each seed, and for all seeds together in `scripts/test --all`.
const HOURS: &str = "0.25";
const HOURS_ENOUGH: &str = "1";
/// The same for seeds with packages of all formats.
const PACKAGE_HOURS: &str = "0.05";
const PACKAGE_HOURS_ENOUGH: &str = "0.1";
/// A slow machine simulates fewer hours, so that the test does not take too long.
const MINUTES_MAX: u64 = 8;

#[test]
fn the_same_seed_repeats_the_same_run() {
    let scratch = Scratch::new();
    let hours = ["0.05", "0.1"][amount(0, 1)];
    let trace = |name: &str| {
        let file = scratch.path().join(name);
        let output = Command::new(simulate())
            .args(["--seed", "7", "--hours", hours, "--trace"])
            .arg(&file)
            .output()
            .expect("it can be started");
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{said}");
        std::fs::read_to_string(file).expect("it wrote its trace")
    };
    let (first, second) = (trace("first"), trace("second"));
    assert!(1000 < first.lines().count(), "it hardly did anything");
    let differ = first.lines().zip(second.lines()).find(|(a, b)| a != b);
    assert_eq!(differ, None, "the first difference");
    assert!(first == second, "one ran longer than the other");
}

#[test]
fn an_ordinary_simulation_rejects_mutations() {
    let output = Command::new(simulate())
        .args(["--mutation", MUTATIONS[0].name])
        .output()
        .expect("it can be started");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success(), "{said}");
    assert!(said.contains("this program has no mutations"), "{said}");
}

/// Runs many seeds, and returns what they have counted. Ordinary runs begin with `first` and use the same seeds, so that a failure is not a
/// matter of luck. Long runs use new seeds each time.
fn many(name: &str, first: u64, enough_hours: &str, arguments: &[&str]) -> Value {
    let proving = prove_time();
    let minutes = proving.map_or(MINUTES_MAX, |time| time.as_secs() / 60);
    let minutes = minutes.max(1).to_string();
    let first = proving.map_or(first, |_| seed(name) << 8);
    let seeds = format!("{first}..{}", first + 1_000_000);
    let mut simulating = Command::new(simulate());
    simulating.args(["--seeds", &seeds, "--minutes", &minutes]).args(arguments);
    if proving.is_none() {
        simulating.args(["--enough-hours", enough_hours]);
    }
    let output = simulating.output().expect("it can be started");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}");
    let last = said.lines().last().unwrap_or_default();
    serde_json::from_str(last).expect("the last line counts everything")
}

#[test]
fn simulated_clusters_break_no_promise() {
    let all = many("simulation", 1048, HOURS_ENOUGH, &["--hours", HOURS]);
    let number = |name: &str| all[name].as_f64().unwrap_or(0.0);
    let counts = all["counts"].as_object().cloned().unwrap_or_default();
    let faults: u64 = counts.values().filter_map(Value::as_u64).sum();
    figure("simulated hours", format!("{:.2}", number("simulated_seconds") / 3600.0));
    figure("seeds", number("seeds"));
    figure("operations checked in simulation", number("operations"));
    figure("simulated faults", faults);
    assert!(1.0 <= number("seeds"), "{all}");
    assert!(100.0 <= number("operations"), "{all}");
}

#[test]
fn a_cluster_recovers_from_swapped_addresses() {
    assert_checked("swapped addresses", "recoveries without a restart");
}

#[test]
fn a_node_without_its_bucket_gives_way() {
    assert_checked("bucket fails for one node", "takeovers from a node without its bucket");
}

#[test]
fn reads_without_a_quorum_end_at_the_limit() {
    assert_checked("lost quorum", "reads without a quorum after a restart");
}

/// Injects only this fault. Not every injection has its result checked, so this tries seeds until one has counted the check.
fn assert_checked(fault: &str, check: &str) {
    let first = prove_time().map_or(1, |_| seed(fault));
    let is_checked = (first..first + 20).any(|seed| {
        let output = Command::new(simulate())
            .args(["--child", "--seed", &seed.to_string(), "--hours", "0.05", "--fault", fault])
            .output()
            .expect("it can be started");
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "seed {seed}: {said}");
        let outcome: Value = serde_json::from_str(&said).expect("it prints JSON");
        outcome["counts"][check].as_u64() > Some(0)
    });
    assert!(is_checked, "no seed has counted {check}");
}

/// Weeks pass, with jumps of all clocks. So the leader cleans and sweeps, and at the end a backup is restored.
#[test]
fn cleaning_under_pushes_loses_nothing_named() {
    let arguments = ["--packages", "--hours", PACKAGE_HOURS];
    let all = many("images", 1, PACKAGE_HOURS_ENOUGH, &arguments);
    let hours = all["simulated_seconds"].as_f64().unwrap_or(0.0) / 3600.0;
    figure("simulated hours", format!("{hours:.2}"));
    for what in [
        "manifests pushed",
        "images pulled",
        "Npm releases",
        "Python releases",
        "Maven releases",
        "Snapshot releases",
        "Go releases",
        "Gem releases",
        "Docs releases",
        "releases replaced by newer ones",
        "versions removed",
        "files of packages downloaded",
        "files of packages deleted",
        "jumps of all clocks",
        "objects deleted",
        "uploads in parts",
        "restored backups",
    ] {
        let count = all["counts"][what].as_u64().unwrap_or(0);
        figure(&format!("{what} in simulation"), count);
        // In a short run, all backups may be too old.
        assert!(count > 0 || what == "restored backups", "{what}: {all}");
    }
}

/// The simulation itself checks that nothing is deleted that was used lately, or before its day. A short run has a month of workdays, and a long
/// one has one in each week of three years.
#[test]
fn space_stays_constant_for_three_years() {
    let (length, interval) = (amount(32, 157), amount(1, 7));
    let seed = prove_time().map_or(1, |_| seed("years"));
    let output = Command::new(simulate())
        .args(["--child", "--seed", &seed.to_string()])
        .args(["years", "--days", &length.to_string(), "--interval", &interval.to_string()])
        .output()
        .expect("it can be started");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "seed {seed}: {said}");

    let outcome: Value = serde_json::from_str(&said).expect("it prints JSON");
    let counts = &outcome["counts"];
    for what in [
        "image:shop/api removed",
        "npm:@acme/kit removed",
        "pypi:acme-kit removed",
        "maven:com.acme:nightly removed",
        "go:example.com/acme/kit removed",
        "gem:acme_kit removed",
        "uses on the last day",
        "uses that only a silent node has seen",
        "uses of marked releases",
        "restores on the last day",
        "leaders a year ahead",
        "nodes that are off",
        "crashes of all",
    ] {
        assert!(counts[what].as_u64() > Some(0), "{what}: {counts}");
    }

    let days = outcome["days"].as_array().expect("it measures each day");
    assert_eq!(days.len(), length, "{counts}");
    assert_levels_off(days, interval);
}

fn assert_levels_off(days: &[Value], interval: usize) {
    let third = days.len() / 3;
    let bytes = |day: &Value, part: &str| day[part].as_u64().expect("a number");
    let objects_on = |day: usize| bytes(&days[day - 1], "object_bytes");
    let late_growth = objects_on(days.len()).saturating_sub(objects_on(days.len() - third));
    assert!(2 * late_growth < objects_on(third), "{days:?}");

    // The records of downloads grow for 90 days.
    if third * interval > 90 {
        let sum_from = |first: usize| -> u64 {
            let used = days[first..][..third].iter();
            used.map(|day| bytes(day, "object_bytes") + bytes(day, "other_bytes")).sum()
        };
        // Without rules, it would be 167.
        let percent = 100 * sum_from(2 * third) / sum_from(third);
        figure("space in the third year, in percent of the second", percent);
        assert!(percent <= 115, "{days:?}");

        // The event log is permanent. Steady growth gives 150, and one merge of segments adds less than 50.
        let events_on = |day: usize| bytes(&days[day - 1], "saved_event_bytes");
        let event_percent = 100 * events_on(3 * third) / events_on(2 * third);
        figure("saved events after three years, in percent of those after two", event_percent);
        assert!(event_percent < 200, "{days:?}");
    }
}

/// `scripts/bench space` does the same with 50 modules and a week.
#[test]
fn snapshot_builds_need_constant_space() {
    let (modules, builds, restorable_days) = (amount(1, 5), 32, amount(1, 3));
    let mut simulating = Command::new(simulate());
    simulating.args(["--child", "space"]);
    for (flag, number) in [
        ("--modules", modules),
        ("--builds", builds),
        ("--restorable-days", restorable_days),
        ("--days", restorable_days + 4),
    ] {
        simulating.args([flag, &number.to_string()]);
    }
    let output = simulating.output().expect("it can be started");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}");
    let outcome: Value = serde_json::from_str(&said).expect("it prints JSON");
    let days = outcome["days"].as_array().expect("it measures each day");
    assert_eq!(days.len(), restorable_days + 4, "{said}");
    // The builds that clients can get, those that were replaced today, and those that a backup may name.
    let most = modules * (SNAPSHOT_BUILDS_MAX + builds + restorable_days * builds);
    for (day, used) in (1..).zip(days) {
        let objects = most.min(day * modules * builds);
        assert_eq!(used["objects"], objects, "day {day}: {said}");
        assert_eq!(used["object_bytes"], objects * 500, "day {day}: {said}");
    }
}
