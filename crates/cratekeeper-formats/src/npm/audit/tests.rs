//! Tests of audits, with requests in the shapes that npm and pnpm send.

use std::io::Write;

use cratekeeper_domain::{AffectedRange, Format, PublicAdvisory};
use flate2::Compression;
use flate2::write::GzEncoder;
use insta::assert_snapshot;
use serde_json::{Value, json};

use super::*;

fn answer(shape: Shape, request: &Value, ranges: [&str; 2]) -> Value {
    let advisory = PublicAdvisory {
        aliases: vec!["CVE-2026-1".to_owned()],
        summary: "A flaw".to_owned(),
        ranges: ranges.map(|it| AffectedRange::parse_stored(Format::Npm, it).unwrap()).into(),
        ..PublicAdvisory::reconstruct(Format::Npm, "GHSA-1", "", None)
    };
    let audit = Audit::parse(shape, &gzip(request.to_string().as_bytes())).unwrap();
    let mut findings = Findings::new(&audit);
    findings.add("pad", &advisory, &BTreeSet::new()).unwrap();
    serde_json::from_slice(&findings.render()).unwrap()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn each_used_range_has_a_number_that_a_fix_does_not_change() {
    let request = json!({"pad": ["1.0.0", "1.0.1", "2.0.0"], "other": ["1.0.0"]});
    let found = answer(Shape::List, &request, ["!1.0.2", "2.0.0*"]);
    let [first, second] = found["pad"].as_array().unwrap().as_slice() else {
        panic!("{found}");
    };
    assert_eq!(first["vulnerable_versions"], "<1.0.2");
    assert_eq!(second["vulnerable_versions"], ">=2.0.0");
    assert_ne!(first["id"], second["id"]);
    let fixed = answer(Shape::List, &request, ["!1.0.2", "2.0.0!2.0.1"]);
    assert_eq!(fixed["pad"][1]["id"], second["id"]);
    assert_eq!(answer(Shape::List, &request, ["0.1.0", "3.0.0*"]), json!({}));
}

#[test]
fn folders_of_a_workspace_are_no_packages() {
    let tool = json!({"version": "1.0.0", "dev": true, "dependencies": {"pad": {"version": "1.0.1", "dev": true}}});
    let request = json!({"install": [], "dependencies": {
        ".": {"version": "0.0.0", "dependencies": {"tool": tool}},
        "pad": {"version": "1.0.0", "dependencies": {}},
    }});
    let found = answer(Shape::Tree, &request, ["!1.0.2", "2.0.0*"]);
    let advisory = found["advisories"].as_object().unwrap().values().next().unwrap();
    let finding = json!([{"version": "1.0.1", "paths": [".>tool>pad"]}]);
    assert_eq!(advisory["findings"], finding);
    assert_eq!(advisory["patched_versions"], ">=1.0.2");
    assert_eq!(advisory["cves"], json!(["CVE-2026-1"]));
    assert_eq!(found["metadata"]["vulnerabilities"]["low"], 1);
    assert_eq!(found["metadata"]["devDependencies"], 2);
}

#[test]
fn an_alias_counts_as_the_package_that_it_installs() {
    let request = json!({"name": "app", "dependencies": {
        "pad": {"version": "npm:@acme/pad@1.0.0"},
        "web": {"version": "file:web"},
    }});
    let audit = Audit::parse(Shape::Tree, request.to_string().as_bytes()).unwrap();
    assert_eq!(json!(audit.packages), json!({"@acme/pad": ["1.0.0"]}));
}

#[test]
fn invalid_and_huge_requests_are_rejected() {
    let refused = |shape, body: &[u8]| Audit::parse(shape, body).unwrap_err();
    assert_snapshot!(refused(Shape::List, b""), @"invalid request: EOF while parsing a value at line 1 column 0");
    assert_snapshot!(refused(Shape::List, &gzip(b"{}")[..12]), @"invalid request: its compression is corrupt");
    let bomb = gzip(&vec![b' '; AUDIT_BYTES_MAX + 1]);
    assert_snapshot!(refused(Shape::List, &bomb), @"the audit is too large: maximum 8388608 bytes. Audit fewer projects together");
    let deep = r#"{"dependencies":{"a":"#.repeat(200) + "{}" + &"}}".repeat(200);
    assert_snapshot!(refused(Shape::Tree, deep.as_bytes()), @"the audit is too large: maximum 100 levels. Audit fewer projects together");
}
