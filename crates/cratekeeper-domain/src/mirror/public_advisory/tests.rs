//! Tests of reports, ranges and the list. The reports have the shapes of real ones.

use insta::assert_snapshot;
use serde_json::{Value, json};

use super::*;

const EARLY: &str = "2026-08-01T10:00:00Z";
const LATE: &str = "2026-08-02T10:00:00.123456Z";

fn report(id: &str, modified: &str, name: &str, mut affected: Value) -> Value {
    affected["package"] = json!({"ecosystem": "npm", "name": name});
    json!({"id": id, "modified": modified, "affected": [affected]})
}

fn malware(id: &str, modified: &str, name: &str) -> Value {
    report(id, modified, name, events(json!([{"introduced": "0"}])))
}

fn events(events: Value) -> Value {
    json!({"ranges": [{"type": "SEMVER", "events": events}]})
}

fn updated(known: &PublicAdvisories, reports: &[Value]) -> UpdatedAdvisories {
    let mut update = AdvisoryUpdate::new(Format::Npm, known.clone());
    for report in reports {
        update.add("file", report.to_string().as_bytes()).unwrap();
    }
    update.finish().unwrap()
}

fn list(reports: &[Value]) -> PublicAdvisories {
    updated(&PublicAdvisories::default(), reports).list
}

fn advisory(affected: Value) -> PublicAdvisory {
    let known = list(&[report("GHSA-1", EARLY, "pad", affected)]);
    known.about(Format::Npm, "pad").remove(0)
}

fn ranges(affected: Value) -> String {
    let found = advisory(affected).ranges;
    let texts: Vec<String> = found.iter().map(AffectedRange::to_string).collect();
    texts.join(" || ")
}

#[test]
fn events_in_any_order_become_ranges() {
    let unsorted = json!([
        {"fixed": "2.0.5"}, {"introduced": "3.0.0"}, {"introduced": "0"}, {"last_affected": "1.4.0"}, {"introduced": "2.0.0"},
    ]);
    assert_snapshot!(ranges(events(unsorted)), @"<=1.4.0 || >=2.0.0 <2.0.5 || >=3.0.0");
    let single = json!([{"last_affected": "1.0.0"}, {"introduced": "1.0.0"}]);
    assert_snapshot!(ranges(events(single)), @"=1.0.0");
    let empty = json!([{"introduced": "2.0.0"}, {"fixed": "2.0.0"}]);
    assert_snapshot!(ranges(events(empty)), @">=2.0.0 <2.0.0");
    let continued = json!([{"introduced": "2.0.0"}, {"fixed": "2.0.0"}, {"fixed": "3.0.0"}]);
    assert_snapshot!(ranges(events(continued)), @">=2.0.0 <3.0.0");
    let invalid = json!([{"introduced": "first"}, {"fixed": "soon"}]);
    assert_snapshot!(ranges(events(invalid)), @"*");
}

#[test]
fn a_search_never_gets_the_block_of_another_list() {
    let lists = ["MAL-1", "MAL-2"].map(|id| (id, list(&[malware(id, EARLY, "pad")])));
    for (id, known) in [0, 0, 1, 0].map(|place| &lists[place]) {
        assert_eq!(known.about(Format::Npm, "pad")[0].id, *id);
        assert!(known.about(Format::Npm, "ad").is_empty());
    }
}

#[test]
fn escapes_and_unused_invalid_bytes_hide_no_report() {
    let mut content = report("MAL-1", EARLY, "pad", json!({"versions": ["1.0.0"]}));
    content["credits"] = json!("?");
    let escaped = content.to_string().replace("1.0.0", r"\u0031.0.0");
    for replacement in [b'?', 0xff] {
        let bytes = escaped.bytes().map(|byte| if byte == b'?' { replacement } else { byte });
        let mut update = AdvisoryUpdate::new(Format::Npm, PublicAdvisories::default());
        update.add("file", &Vec::from_iter(bytes)).unwrap();
        assert!(update.finish().unwrap().list.about(Format::Npm, "pad")[0].affects("1.0.0"));
    }
}

#[test]
fn listed_versions_count_in_addition_to_ranges() {
    let mut affected = events(json!([{"introduced": "0.7.29"}, {"fixed": "0.7.30"}]));
    affected["versions"] = json!(["0.7.29", "1.0.0", "v1.0.0", "2.0.0-rc.01"]);
    assert_snapshot!(ranges(affected), @">=0.7.29 <0.7.30 || =1.0.0 || =2.0.0-rc.1");
}

#[test]
fn the_last_known_version_ends_only_an_open_range_and_is_no_fix() {
    let bounded = |list: Value, bound: &str| {
        let mut affected = events(list);
        affected["database_specific"] = json!({"last_known_affected_version_range": bound});
        affected
    };
    let open = bounded(json!([{"introduced": "0"}]), "< 0.19.3");
    assert!(!advisory(open.clone()).is_fixed_by("0.19.3"));
    assert_snapshot!(ranges(open), @"<0.19.3");
    let fixed = bounded(json!([{"introduced": "0"}, {"fixed": "2.0.0"}]), "<= 1.5.0");
    assert_snapshot!(ranges(fixed), @"<2.0.0");
}

#[test]
fn no_spelling_of_a_version_escapes_an_advisory() {
    let listed = advisory(json!({"versions": ["1.2.3", "2.0.0-beta"]}));
    for version in ["1.2.3", "v1.2.3", "1.02.3", "1.2.3+linux", "2.0.0beta"] {
        assert!(listed.affects(version), "{version}");
    }
    for version in ["1.2.4", "1.2.3-rc.1", "2.0.0", "", "latest"] {
        assert!(!listed.affects(version), "{version}");
    }
    let all = advisory(events(json!([{"introduced": "0"}])));
    assert!(all.affects("0.0.0-0") && all.affects("no version"));
}

#[test]
fn only_the_first_version_with_a_fix_is_a_fix() {
    let fixed = advisory(events(json!([{"introduced": "1.0.0"}, {"fixed": "1.10.0"}])));
    assert!(fixed.affects("1.9.0") && fixed.affects("1.10.0-rc.1"));
    assert!(!fixed.affects("0.9.0") && !fixed.affects("1.10.0"));
    assert!(fixed.is_fixed_by("1.10.0") && !fixed.is_fixed_by("1.10.1"));
    let again = json!([{"introduced": "0"}, {"introduced": "2.0.0"}, {"fixed": "2.0.0"}]);
    assert!(!advisory(events(again)).is_fixed_by("2.0.0"));
}

#[test]
fn malware_is_known_by_its_id_or_its_weakness() {
    let read = |id: &str, specific: Value| {
        let mut json = malware(id, EARLY, "pad");
        json["database_specific"] = specific;
        json["aliases"] = Value::Null;
        let found = list(&[json]).about(Format::Npm, "pad").remove(0);
        (found.kind.as_str(), found.severity.map(Severity::as_str))
    };
    let origins = json!({"malicious-packages-origins": null});
    assert_eq!(read("MAL-2026-1", origins), ("malicious", Some("critical")));
    let embedded = json!({"cwe_ids": ["CWE-912", "CWE-506"], "severity": "HIGH"});
    assert_eq!(read("GHSA-1", embedded), ("malicious", Some("critical")));
    let flaw = json!({"cwe_ids": ["CWE-79"], "severity": "MODERATE"});
    assert_eq!(read("GHSA-1", flaw), ("vulnerable", Some("moderate")));
    assert_eq!(read("A-1", json!({"severity": 7.5})), ("vulnerable", None));
}

#[test]
fn only_fixed_phrases_reveal_malware_without_a_mark() {
    for (id, field, text, is_malware) in [
        ("GO-1", "summary", "Malicious code in example.net/pad", true),
        ("GO-1", "details", "This module is a malicious typosquat.", true),
        ("GO-1", "summary", "Path traversal via malicious package name", false),
        ("GHSA-1", "summary", "Malicious code in a template is executed", false),
        // The range is open, so it includes the versions after the cleanup.
        ("PYSEC-1", "details", "pad included a code-execution backdoor.", false),
    ] {
        let mut json = malware(id, EARLY, "pad");
        json[field] = text.into();
        assert_eq!(list(&[json]).about(Format::Npm, "pad")[0].is_malware(), is_malware, "{text}");
    }
}

#[test]
fn rules_keep_malware_and_reports_of_one_database_apart() {
    let known = list(&["GHSA-1", "GHSA-2", "MAL-1", "GO-1"].map(|id| {
        let mut json = malware(id, EARLY, "pad");
        json["aliases"] = json!(["CVE-1"]);
        json["summary"] = json!("Malicious code in pad");
        json
    }));
    assert_eq!(known.about(Format::Npm, "pad").len(), 4);
    assert_eq!(known.about_component(Format::Npm.into(), None, "pad").len(), 2);
}

#[test]
fn no_text_of_a_report_adds_a_line_to_the_list() {
    let mut json = malware("MAL-1", EARLY, "pad");
    json["summary"] = "one\nreact\tMAL-2\t1\tmalicious\t\t*\t\t\t".into();
    json["aliases"] = json!(["CVE-2026-1", "a\tb"]);
    let known = list(&[json, malware("MAL-3", EARLY, "a\nreact")]);
    assert_eq!((known.len(), known.about(Format::Npm, "react").len()), (1, 0));
    let found = known.about(Format::Npm, "pad").remove(0);
    assert_eq!(found.aliases, ["CVE-2026-1"]);
}

#[test]
fn older_incomplete_and_missing_reports_change_nothing() {
    let known = list(&[malware("MAL-1", LATE, "pad"), malware("MAL-2", LATE, "other")]);
    let older = json!({"id": "MAL-1", "modified": EARLY, "withdrawn": EARLY});
    let narrower = report("MAL-1", EARLY, "pad", json!({"versions": ["1.0.0"]}));
    let empty = json!({"id": "MAL-1", "modified": LATE, "affected": []});
    let without_versions = report("MAL-1", LATE, "pad", json!({}));
    let same = malware("MAL-1", LATE, "pad");
    for json in [older, narrower, empty, without_versions, same, json!("<html>")] {
        let result = updated(&known, std::slice::from_ref(&json));
        assert_eq!((result.changed, &result.list), (0, &known), "{json}");
    }
}

#[test]
fn a_withdrawn_report_does_not_return_with_an_older_source() {
    let first = malware("MAL-1", EARLY, "pad");
    let withdrawn = json!({"id": "MAL-1", "modified": LATE, "withdrawn": LATE});
    let known = updated(&list(std::slice::from_ref(&first)), &[withdrawn]).list;
    assert!(known.is_empty() && known.about(Format::Npm, "").is_empty());
    assert_eq!(updated(&known, &[first]).list, known);
}

#[test]
fn a_later_report_replaces_all_of_its_packages() {
    let mut both = malware("MAL-1", EARLY, "a");
    let second = malware("MAL-1", EARLY, "b")["affected"][0].clone();
    both["affected"].as_array_mut().unwrap().push(second);
    let known = updated(&list(&[malware("MAL-1", EARLY, "a")]), &[both]).list;
    assert_eq!(known.len(), 2);
    let later = updated(&known, &[malware("MAL-1", LATE, "b")]).list;
    assert_eq!((later.about(Format::Npm, "a").len(), later.about(Format::Npm, "b").len()), (0, 1));
}

#[test]
fn a_stored_list_finds_each_package_in_any_block() {
    let name = |number: usize| match number % 2 {
        0 => "pad".to_owned(),
        _ => format!("pad{}{number}", ["-", "", "_"][number % 3]),
    };
    let reports: Vec<Value> =
        (0..2_000).map(|number| malware(&format!("MAL-{number}"), EARLY, &name(number))).collect();
    let merged = updated(&list(&reports[1_000..]), &reports[..1_000]).list;
    let known = merged.with_revision(7);
    let bytes = known.as_ref();
    let read = PublicAdvisories::decode(bytes.to_vec()).unwrap();
    assert_eq!(read, known);
    assert_eq!(read.about(Format::Npm, "pad").len(), 1_000);
    for number in (1..2_000).step_by(14) {
        assert_eq!(read.about(Format::Npm, &name(number)).len(), 1, "{number}");
    }
    for other in ["Pad", "pa", "pad-", "a", "z"] {
        assert_eq!(read.about(Format::Npm, other), [], "{other}");
    }
    for end in [0, 10, bytes.len() / 2, bytes.len() - 1] {
        assert!(PublicAdvisories::decode(bytes[..end].to_vec()).is_err(), "{end}");
    }
}

#[test]
fn a_list_lacks_new_and_later_reports() {
    let times = list(&[malware("MAL-1", EARLY, "a"), malware("MAL-2", LATE, "b")]).times();
    let lacks = |time, id| times.lacks(&ChangedReport::parse(&format!("{time},{id}\r\n")).unwrap());
    assert!(lacks(LATE, "MAL-1") && lacks(EARLY, "MAL-3"));
    assert!(!lacks(EARLY, "MAL-1") && !lacks(EARLY, "MAL-2"));
    assert!(!lacks("2026-08-02T10:00:00.123456789Z", "MAL-2"));
    assert_eq!(ChangedReport::parse(&format!("{LATE},../secret")), None);
}

fn python(id: &str, name: &str, affected: Value) -> Value {
    let mut json = report(id, EARLY, name, affected);
    json["affected"][0]["package"]["ecosystem"] = json!("PyPI");
    json
}

fn about_python(name: &str, reports: &[Value]) -> Vec<PublicAdvisory> {
    let mut update = AdvisoryUpdate::new(Format::Pypi, PublicAdvisories::default());
    for report in reports {
        update.add("file", report.to_string().as_bytes()).unwrap();
    }
    update.finish().unwrap().list.about(Format::Pypi, name)
}

#[test]
fn reports_about_python_follow_its_names_and_its_order() {
    let steps = json!([{"introduced": "1.9"}, {"fixed": "1.10.post1"}, {"introduced": "1!1"}, {"fixed": "1!2"}]);
    let affected = json!({"ranges": [{"type": "ECOSYSTEM", "events": steps}], "versions": ["0.1.2.3", "2004D"]});
    let reports =
        [python("PYSEC-1", "Zope.Interface", affected), malware("MAL-1", EARLY, "zope-interface")];
    let [found] = &about_python("zope_interface", &reports)[..] else {
        panic!("only the report about Python counts");
    };
    for version in ["1.9.0", "1.10rc1", "1.10", "1.10+cpu", "1!1.5", "0.1.2.3.0", "2004d"] {
        assert!(found.affects(version), "{version}");
    }
    for version in ["1.9rc1", "1.10.post1", "1.11", "1!2.0", "0.1.2", "2005a-x"] {
        assert!(!found.affects(version), "{version}");
    }
    assert!(found.is_fixed_by("1.10.0-1") && found.is_fixed_by("1!2.0"));
    let early = python("A-1", "a", events(json!([{"introduced": "0"}, {"fixed": "1"}])));
    let from_start = about_python("a", &[early]).remove(0);
    assert!(from_start.affects("0.dev0") && from_start.affects("2004d"));
}

#[test]
fn two_reports_about_one_python_vulnerability_are_one_advisory() {
    let twin = |id: &str, alias: &str, version: &str| {
        let mut json = python(id, "pad", json!({"versions": [version]}));
        json["aliases"] = json!([alias]);
        if id.starts_with("GHSA") {
            json["database_specific"] = json!({"severity": "LOW"});
        }
        json
    };
    let reports = [
        twin("GHSA-1", "CVE-1", "1.0"),
        twin("PYSEC-1", "CVE-1", "1.1"),
        twin("MAL-1", "PYSEC-2", "2.0"),
        twin("PYSEC-2", "MAL-1", "2.1"),
    ];
    let found = about_python("pad", &reports);
    assert_eq!(Vec::from_iter(found.iter().map(|it| &it.id)), ["GHSA-1", "MAL-1", "PYSEC-2"]);
    assert_eq!(found[0].aliases, ["CVE-1", "PYSEC-1"]);
    assert_eq!(found[0].rating(), Severity::Low);
    assert!(found[0].affects("1.0") && found[0].affects("1.1"));
}

fn in_ecosystem(format: Format, name: &str, reports: &[Value]) -> Vec<PublicAdvisory> {
    let mut update = AdvisoryUpdate::new(format, PublicAdvisories::default());
    for mut report in reports.iter().cloned() {
        report["affected"][0]["package"] =
            json!({"ecosystem": format.facts().ecosystem, "name": name});
        update.add("file", report.to_string().as_bytes()).unwrap();
    }
    update.finish().unwrap().list.about(format, name)
}

#[test]
fn maven_go_and_ruby_have_their_own_order_of_versions() {
    for (format, name, [first, fix], affected, others) in [
        (
            Format::Maven,
            "org.example:Kit",
            ["2.0-beta9", "2.9.10.8"],
            "2.0-rc1 2.0 2.9.10.7 2.5.Final",
            "2.9.10.8 2.0-beta2 2.10",
        ),
        (
            Format::Gem,
            "Kit",
            ["6.0.0.rc1", "6.1.7.3"],
            "6 6.1.7.2-java 6.1.7.3.pre",
            "6.1.7.3-java 6.0.0.beta1 6.1.10",
        ),
        (
            Format::Go,
            "example.net/Kit",
            ["0", "0.0.0-20220314234659-1baeb1ce4c0b"],
            "v0.0.0-20200101000000-abcdef123456",
            "v0.0.0-20220314234659-1baeb1ce4c0b v0.1.0 v2.0.0+incompatible",
        ),
    ] {
        let range = events(json!([{"introduced": first}, {"fixed": fix}]));
        let found = in_ecosystem(format, name, &[report("GHSA-1", EARLY, "", range)]).remove(0);
        assert!(affected.split(' ').all(|it| found.affects(it)), "{name}");
        assert!(!others.split(' ').chain([""]).any(|it| found.affects(it)), "{name}");
        assert!(found.is_fixed_by(others.split(' ').next().unwrap()));
        assert_eq!(found.ranges[0].fix().unwrap().to_string(), fix);
    }
}

#[test]
fn a_report_about_maven_can_name_a_repository() {
    let mut report = malware("MAL-1", EARLY, "");
    report["affected"][0]["package"] =
        json!({"ecosystem": "Maven:https://maven.example.net", "name": "a:kit"});
    let mut update = AdvisoryUpdate::new(Format::Maven, PublicAdvisories::default());
    update.add("file", report.to_string().as_bytes()).unwrap();
    assert_eq!(update.finish().unwrap().list.about(Format::Maven, "a:kit").len(), 1);
}

#[test]
fn a_report_of_go_gets_the_rating_of_its_twin() {
    let mut reports = ["GHSA-1", "GO-2026-1"].map(|id| malware(id, EARLY, ""));
    reports[0]["database_specific"] = json!({"severity": "LOW"});
    reports[1]["aliases"] = json!(["GHSA-1"]);
    let found = in_ecosystem(Format::Go, "example.net/kit", &reports);
    assert_eq!(Vec::from_iter(found.iter().map(PublicAdvisory::rating)), [Severity::Low]);
}

#[test]
fn a_report_with_two_twins_joins_the_more_severe_one() {
    let mut reports = ["GHSA-1", "GHSA-2", "GO-2026-1"].map(|id| malware(id, EARLY, ""));
    reports[0]["database_specific"] = json!({"severity": "LOW"});
    reports[1]["database_specific"] = json!({"severity": "CRITICAL"});
    reports[2]["aliases"] = json!(["GHSA-1", "GHSA-2"]);
    let found = in_ecosystem(Format::Go, "example.net/kit", &reports);
    let joined = found.iter().find(|it| it.is_named("GO-2026-1")).unwrap();
    assert_eq!(joined.rating(), Severity::Critical);
}
