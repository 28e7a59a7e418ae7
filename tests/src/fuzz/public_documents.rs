//! Fuzzes documents of public npm packages. No answer of an upstream may take a version away, change a hash, or lead clients past the mirror.

use cratekeeper_formats::npm::public::{Kind, PublicDocument, merge, read, render};
use cratekeeper_formats::public::{Availability, AvailabilityMap};
use serde_json::Value;
use serde_json::value::RawValue;

use super::must_be_a_sentence;

const NAME: &str = "@acme/Old";
const KNOWN: &[u8] = include_bytes!("../../../crates/cratekeeper-formats/tests/npm/odd.json");
const URL: &str = "https://crates.example.com";
const NOW_MS: u64 = 1_800_000_000_000;

/// The bytes are an answer of the upstream.
pub(super) fn answer(bytes: &[u8]) {
    let answer = match read(NAME, bytes) {
        Ok(answer) => answer,
        Err(refused) => return must_be_a_sentence(&refused.sentence),
    };
    must_be_served(&answer);
    let known = read(NAME, KNOWN).expect("a valid document");
    let merged = merge(&known, &answer, NOW_MS).document;
    must_be_served(&merged);
    let after = merged.versions();
    for before in known.versions().versions {
        let kept = after.get(&before.version).expect("no version is lost");
        let has_hash = before.files[0].integrity.is_none() || kept.files[0].integrity.is_some();
        assert!(has_hash, "{} has lost its hash", before.version);
    }
    let again = merge(&merged, &answer, NOW_MS + 1);
    assert!(!again.is_new, "the same answer makes another revision");
}

fn must_be_served(document: &PublicDocument<'_>) {
    let record = document.to_json();
    assert_eq!(read(NAME, &record).as_ref(), Ok(document));
    let restricted = Availability::Restricted("a \"rule\"".to_owned());
    let standings = AvailabilityMap::from_iter([("0.1.0".to_owned(), restricted)]);
    for kind in [Kind::Full, Kind::Install, Kind::Abbreviated] {
        let json = render(document, &standings, kind, URL);
        serde_json::from_slice::<&RawValue>(&json).expect("clients get JSON");
        // JavaScript also accepts what this parser does not, such as deep nesting and half a surrogate pair.
        let Ok(rendered) = serde_json::from_slice::<Value>(&json) else {
            continue;
        };
        for (version, manifest) in rendered["versions"].as_object().expect("an object") {
            assert!(!standings.is_restricted(version), "{version} is listed");
            let ours = format!("{URL}/{NAME}/-/Old-{version}.tgz");
            assert_eq!(manifest["dist"]["tarball"], ours);
        }
    }
}

pub(super) fn seeds() -> Vec<Vec<u8>> {
    let newer = r#"{"dist-tags":{"latest":"2.0.0"},"time":{"modified":"2025-01-01T00:00:00Z"},"versions":{
"1.0.0":{"dist":{"tarball":"a.tgz","shasum":"0000000000000000000000000000000000000000"}},"2.0.0":{"dist":{"tarball":"b.tgz"}}}}"#;
    let unpublished = r#"{"name":"@acme/Old","time":{"unpublished":{"versions":["1.0.0"]}}}"#;
    vec![KNOWN.to_vec(), newer.into(), unpublished.into()]
}
