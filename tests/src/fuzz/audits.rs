//! Fuzzes reports of the OSV database, and audits. What a report says must survive the stored list, and every audit gets JSON or a sentence.

use std::collections::BTreeSet;

use cratekeeper_domain::{
    AdvisoryUpdate, ChangedReport, Format, PublicAdvisories, UpdatedAdvisories,
};
use cratekeeper_formats::npm::audit::{Audit, Findings, Shape};
use serde_json::{Value, json};

use super::must_be_a_sentence;

/// Reads the same bytes as a report, as a line of the list of changes, and as both kinds of audits.
pub(super) fn file(bytes: &[u8]) {
    drop(ChangedReport::parse(&String::from_utf8_lossy(bytes)));
    let list = stored(Format::Npm, bytes);
    let others = [Format::Pypi, Format::Maven, Format::Go, Format::Gem];
    for advisory in others.into_iter().flat_map(|it| stored(it, bytes).about(it, "pad")) {
        assert!(!(advisory.affects("1.0.1") && advisory.is_fixed_by("1.0.1")));
    }
    for shape in [Shape::List, Shape::Tree] {
        match Audit::parse(shape, bytes) {
            Ok(audit) => answer(&audit, &list),
            Err(rejection) => must_be_a_sentence(&rejection.sentence),
        }
    }
}

/// Returns a list after it got these bytes as a report.
fn stored(format: Format, bytes: &[u8]) -> PublicAdvisories {
    let first = malware(format).to_string();
    let known = add(format, PublicAdvisories::default(), first.as_bytes());
    let updated = add(format, known.list, bytes);
    if let Some(reason) = &updated.first_invalid {
        must_be_a_sentence(reason);
    }
    let list =
        PublicAdvisories::decode(updated.list.as_ref().to_vec()).expect("a list can be read");
    assert_eq!(list, updated.list);
    assert_eq!(add(format, list.clone(), bytes).changed, 0);
    list
}

fn add(format: Format, known: PublicAdvisories, report: &[u8]) -> UpdatedAdvisories {
    let mut update = AdvisoryUpdate::new(format, known);
    update.add("A-1.json", report).expect("one report fits");
    update.finish().expect("one report fits")
}

fn answer(audit: &Audit, list: &PublicAdvisories) {
    let mut findings = Findings::new(audit);
    for advisory in list.about(Format::Npm, "pad") {
        if let Err(rejection) = findings.add("pad", &advisory, &BTreeSet::new()) {
            return must_be_a_sentence(&rejection.sentence);
        }
    }
    serde_json::from_slice::<Value>(&findings.render()).expect("an answer is JSON");
}

fn malware(format: Format) -> Value {
    let events = json!([{"introduced": "0"}, {"fixed": "1.0.1"}, {"introduced": "2.0.0-rc.1"}, {"last_affected": "2.1"}]);
    json!({
        "id": "GHSA-1",
        "modified": "2026-08-01T10:00:00.5Z",
        "aliases": ["CVE-2026-1"],
        "summary": "Malware in pad",
        "affected": [{
            "package": {"ecosystem": format.facts().ecosystem, "name": "pad"},
            "ranges": [{"type": "SEMVER", "events": events}],
            "versions": ["3.0.0"],
            "database_specific": {"last_known_affected_version_range": "<= 4.0.0"},
        }],
        "database_specific": {"cwe_ids": ["CWE-506"], "severity": "HIGH"},
    })
}

pub(super) fn seeds() -> Vec<Vec<u8>> {
    let time = "2026-08-02T10:00:00Z";
    let packages =
        json!({"pad": {"version": "1.0.0", "dev": true}, "old": {"version": "npm:pad@3.0.0"}});
    let seeds = [
        malware(Format::Npm),
        malware(Format::Pypi),
        malware(Format::Maven),
        malware(Format::Gem),
        json!({"id": "GHSA-1", "modified": time, "withdrawn": time}),
        json!({"pad": ["1.0.0", "2.0.5"]}),
        json!({"install": [], "dependencies": {".": {"dependencies": packages}}}),
    ];
    seeds.map(|seed| seed.to_string().into_bytes()).into()
}
