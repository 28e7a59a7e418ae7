//! Tests of the advisories for lists of contents. The reports have the shapes of real ones.

use insta::assert_snapshot;
use serde_json::{Value, json};

use super::*;
use crate::format::Distribution;
use crate::limits::DAY_MS;

const HIGH: &str = "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:N/A:N";

fn entry(release: &str, name: &str, fixed: &str) -> Value {
    let mut events = vec![json!({"introduced": "0"})];
    events.extend((!fixed.is_empty()).then(|| json!({"fixed": fixed})));
    json!({"package": {"ecosystem": release, "name": name}, "ranges": [{"type": "ECOSYSTEM", "events": events}]})
}

fn with(mut object: Value, key: &str, value: Value) -> Value {
    object[key] = value;
    object
}

fn report(id: &str, affected: &[Value]) -> Value {
    json!({"id": id, "modified": "2026-08-01T10:00:00Z", "affected": affected})
}

fn rated(report: Value, scores: &[&str]) -> Value {
    let entries = scores.iter().map(|score| json!({"score": score}));
    with(report, "severity", entries.collect())
}

fn list(ecosystem: Ecosystem, reports: &[Value]) -> PublicAdvisories {
    let mut update = AdvisoryUpdate::new(ecosystem, PublicAdvisories::default());
    for report in reports {
        update.add("file", report.to_string().as_bytes()).unwrap();
    }
    let updated = update.finish().unwrap();
    assert_eq!(updated.first_invalid, None);
    PublicAdvisories::decode(updated.list.as_ref().to_vec()).unwrap()
}

fn described(ecosystem: Ecosystem, release: &str, name: &str, reports: &[Value]) -> String {
    let distribution = Distribution::new(ecosystem, release);
    let found = list(ecosystem, reports).about_component(ecosystem, distribution, name);
    let lines = found.iter().map(|it| {
        let ids = Vec::from_iter(it.ids().map(String::as_str)).join(" ");
        let ranges = Vec::from_iter(it.ranges.iter().map(ToString::to_string)).join(" || ");
        let severity = it.severity.map_or("unrated", Severity::as_str);
        let mark = if it.is_unimportant { ", unimportant" } else { "" };
        format!("{ids}: {severity}{mark}, {ranges}")
    });
    Vec::from_iter(lines).join("\n")
}

#[test]
fn each_cve_of_debian_has_one_advisory() {
    let ssl = |fixed| entry("Debian:12", "openssl", fixed);
    let urgent = |fixed, word| with(ssl(fixed), "ecosystem_specific", json!({"urgency": word}));
    let cves = json!(["CVE-2026-1", "DEBIAN-CVE-2026-1", "CVE-2026-4"]);
    let reports = [
        rated(
            report("DEBIAN-CVE-2026-1", &[urgent("1:3.0-1~deb12u1", "not yet assigned")]),
            &[HIGH],
        ),
        report("CVE-2026-1", &[ssl("")]),
        rated(report("DEBIAN-CVE-2026-2", &[urgent("", "low**")]), &[HIGH]),
        report("DEBIAN-CVE-2026-3", &[urgent("", "unimportant")]),
        report("DEBIAN-CVE-2026-5", &[entry("Debian:13", "openssl", "")]),
        with(report("DSA-1-1", &[ssl("1:3.0-2")]), "upstream", cves),
        with(report("DLA-1-1", &[ssl("1:3.0-2")]), "aliases", json!(["CVE-2026-4"])),
        report("DSA-1-2", &[ssl("1:3.0-3")]),
    ];
    assert_snapshot!(described(Ecosystem::Debian, "12.5", "openssl", &reports), @r"
    DEBIAN-CVE-2026-1 CVE-2026-1 DSA-1-1: high, <1:3.0-1~deb12u1
    DEBIAN-CVE-2026-2 CVE-2026-2: low, *
    DEBIAN-CVE-2026-3 CVE-2026-3: unrated, unimportant, *
    DSA-1-2: unrated, <1:3.0-3
    CVE-2026-4 DLA-1-1 DSA-1-1: unrated, <1:3.0-2
    ");

    let known = list(Ecosystem::Debian, &reports);
    let covers = |release| known.covers(Distribution::new(Ecosystem::Debian, release).unwrap());
    assert_eq!(["1", "11", "12", "13", "14"].map(covers), [false, false, true, true, false]);
}

#[test]
fn ubuntu_pro_counts_only_where_ubuntu_has_no_entry() {
    let reports = [
        rated(
            report(
                "UBUNTU-CVE-2026-1",
                &[
                    entry("Ubuntu:Pro:24.04:LTS", "vlc", "1.1+esm1"),
                    entry("Ubuntu:24.04:LTS", "vlc", "1.2"),
                ],
            ),
            &[HIGH, "medium"],
        ),
        rated(
            report("UBUNTU-CVE-2026-2", &[entry("Ubuntu:Pro:24.04:LTS", "vlc", "1.3+esm1")]),
            &["negligible"],
        ),
        report(
            "UBUNTU-CVE-2026-3",
            &[
                entry("Ubuntu:Pro:FIPS-updates:24.04:LTS", "vlc", ""),
                entry("Ubuntu:Pro:24.04:LTS:Realtime:Kernel", "vlc", ""),
            ],
        ),
    ];
    assert_snapshot!(described(Ecosystem::Ubuntu, "24.04", "vlc", &reports), @r"
    UBUNTU-CVE-2026-1 CVE-2026-1: moderate, <1.2
    UBUNTU-CVE-2026-2 CVE-2026-2: unrated, unimportant, <1.3+esm1
    ");
    let release = Distribution::new(Ecosystem::Ubuntu, "24.04");
    let found =
        list(Ecosystem::Ubuntu, &reports).about_component(Ecosystem::Ubuntu, release, "vlc");
    assert!(found[0].is_fixed_by("1.2") && !found[1].is_fixed_by("1.3+esm1"));
}

#[test]
fn a_notice_of_ubuntu_has_only_the_cves_of_its_release() {
    let cves =
        json!({"cves_map": {"cves": [{"id": "CVE-2026-1", "severity": [{"score": "low"}]}]}});
    let affected = with(entry("Ubuntu:25.10", "curl", "8-1"), "database_specific", cves);
    let all = json!(["UBUNTU-CVE-2026-1", "UBUNTU-CVE-2026-2"]);
    let reports = [with(report("USN-1-1", &[affected]), "upstream", all)];
    assert_snapshot!(described(Ecosystem::Ubuntu, "25.10", "curl", &reports), @"CVE-2026-1 USN-1-1: low, <8-1");
}

#[test]
fn the_kernel_is_unimportant_and_its_flavors_are_dropped() {
    let affected = ["linux", "linux-aws", "linux-pam"].map(|it| entry("Alpine:v3.20", it, "1-r1"));
    let reports = [report("CVE-2026-1", &affected)];
    let about = |name| described(Ecosystem::Alpine, "3.20.3", name, &reports);
    assert_eq!(about("linux"), "CVE-2026-1: unrated, unimportant, <1-r1");
    assert_eq!(about("linux-aws"), "");
    assert_eq!(about("linux-pam"), "CVE-2026-1: unrated, <1-r1");
}

#[test]
fn a_beginning_after_alpines_fix_hides_nothing() {
    let mut affected = entry("Alpine:v3.20", "openssl", "1.1.1t-r0");
    affected["ranges"][0]["events"][0]["introduced"] = json!("3.0.0");
    let reports = [report("CVE-2026-1", &[affected])];
    assert_snapshot!(described(Ecosystem::Alpine, "3.20", "openssl", &reports), @"CVE-2026-1: unrated, <1.1.1t-r0");
}

#[test]
fn only_the_last_fix_of_alpine_counts() {
    for (beginning, range) in
        [("0", "<1.10-r0"), ("1.1", ">=1.1 <1.10-r0"), ("1.5", "<1.10-r0"), ("3.0", "<1.10-r0")]
    {
        let mut affected = entry("Alpine:v3.20", "curl", "");
        affected["ranges"][0]["events"] =
            json!([{"introduced": beginning}, {"fixed": "1.10-r0"}, {"fixed": "1.2-r0"}]);
        let reports = [report("CVE-2026-1", &[affected])];
        let found = described(Ecosystem::Alpine, "3.20", "curl", &reports);
        assert_eq!(found, format!("CVE-2026-1: unrated, {range}"));
    }
}

#[test]
fn reports_about_a_crate_are_joined_and_rated() {
    let krate = || entry("crates.io", "Some_Crate", "1.0.0");
    let marked = |specific| with(krate(), "database_specific", specific);
    let github =
        with(report("GHSA-1", &[krate()]), "database_specific", json!({"severity": "LOW"}));
    let reports = [
        with(github, "aliases", json!(["CVE-2026-1"])),
        with(rated(report("RUSTSEC-1", &[krate()]), &[HIGH]), "aliases", json!(["CVE-2026-1"])),
        report("RUSTSEC-2", &[marked(json!({"informational": "unmaintained"}))]),
        report("RUSTSEC-3", &[marked(json!({"categories": ["malicious"]}))]),
    ];
    assert_snapshot!(described(Format::Crate.into(), "", "some-crate", &reports), @r"
    RUSTSEC-3: critical, <1.0.0
    RUSTSEC-1 CVE-2026-1 GHSA-1: high, <1.0.0
    RUSTSEC-2: unrated, unimportant, <1.0.0
    ");
}

#[test]
fn cvss_also_rates_the_reports_that_rules_use() {
    let reports = [rated(report("PYSEC-1", &[entry("PyPI", "kit", "1")]), &[HIGH])];
    let found = list(Format::Pypi.into(), &reports).about(Format::Pypi, "kit");
    assert_eq!(found[0].severity, Some(Severity::High));
}

#[test]
fn versions_of_alpine_are_ordered_like_apk() {
    let ascending = "1 1.0_alpha 1.0_alpha2 1.0_rc1-r3 1.0 1.0-r0 1.0-r9 1.0-r10 1.0_git20240101 1.0_p1_rc1 1.0_p1 1.0_p2 1.0a 1.0b \
                     1.0.0 1.01 1.09 1.1 1.9 1.10 2 010";
    let parse = |text| AdvisoryVersion::parse(Ecosystem::Alpine, text);
    let versions = Vec::from_iter(ascending.split(' ').map(|it| parse(it).unwrap()));
    for pair in versions.windows(2) {
        assert!(pair[0] < pair[1], "{} {}", pair[0], pair[1]);
    }
    for invalid in ["", "v1", "1_new", "1-2", "1:2", "1ab", "1 2", "1!2"] {
        assert_eq!(parse(invalid), None, "{invalid}");
    }
}

#[test]
fn support_ends_as_the_distributions_have_announced() {
    // The first day without support, since 1970.
    for (ecosystem, release, day) in [
        (Ecosystem::Debian, "11", 20_697),
        (Ecosystem::Debian, "12", 21_366),
        (Ecosystem::Ubuntu, "22.04", 20_970),
        (Ecosystem::Ubuntu, "25.10", 20_635),
        (Ecosystem::Alpine, "3.21", 20_758),
    ] {
        let distribution = Distribution::new(ecosystem, release).unwrap();
        assert!(!distribution.has_ended(day * DAY_MS - 1), "{distribution}");
        assert!(distribution.has_ended(day * DAY_MS), "{distribution}");
    }
}
