//! Fuzzes reports of the OSV database, and audits. What a report says must survive the stored list, and every audit gets JSON or a sentence.

use cratekeeper_domain::{AdvisoryUpdate, ChangedReport, PublicAdvisories, UpdatedAdvisories};
use cratekeeper_formats::npm::audit::{Audit, Findings, Shape};
use serde_json::{Value, json};

use super::must_be_a_sentence;

/// Reads the same bytes as a report, as a line of the list of changes, and as both kinds of audits.
pub(super) fn file(bytes: &[u8]) {
    drop(ChangedReport::parse(&String::from_utf8_lossy(bytes)));
    let known = add(
        PublicAdvisories::default(),
        malware().to_string().as_bytes(),
    );
    let updated = add(known.list, bytes);
    if let Some(reason) = &updated.first_invalid {
        must_be_a_sentence(reason);
    }
    let list =
        PublicAdvisories::decode(updated.list.as_ref().to_vec()).expect("a list can be read");
    assert_eq!(list, updated.list);
    assert_eq!(add(list.clone(), bytes).changed, 0);
    for shape in [Shape::List, Shape::Tree] {
        match Audit::parse(shape, bytes) {
            Ok(audit) => answer(&audit, &list),
            Err(rejection) => must_be_a_sentence(&rejection.sentence),
        }
    }
}

fn add(known: PublicAdvisories, report: &[u8]) -> UpdatedAdvisories {
    let mut update = AdvisoryUpdate::new(known);
    update.add("A-1.json", report).expect("one report fits");
    update.finish().expect("one report fits")
}

fn answer(audit: &Audit, list: &PublicAdvisories) {
    let mut findings = Findings::new(audit);
    for advisory in list.about("pad") {
        if let Err(rejection) = findings.add("pad", &advisory) {
            return must_be_a_sentence(&rejection.sentence);
        }
    }
    serde_json::from_slice::<Value>(&findings.render()).expect("an answer is JSON");
}

fn malware() -> Value {
    let events = json!([{"introduced": "0"}, {"fixed": "1.0.1"}, {"introduced": "2.0.0-rc.1"}, {"last_affected": "2.1"}]);
    json!({
        "id": "GHSA-1",
        "modified": "2026-08-01T10:00:00.5Z",
        "aliases": ["CVE-2026-1"],
        "summary": "Malware in pad",
        "affected": [{
            "package": {"ecosystem": "npm", "name": "pad"},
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
        malware(),
        json!({"id": "GHSA-1", "modified": time, "withdrawn": time}),
        json!({"pad": ["1.0.0", "2.0.5"]}),
        json!({"install": [], "dependencies": {".": {"dependencies": packages}}}),
    ];
    seeds.map(|seed| seed.to_string().into_bytes()).into()
}
