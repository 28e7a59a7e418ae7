//! Fuzzes lists of public Python packages. No answer of an upstream may take a file away, change a hash, or lead clients past the mirror.

use cratekeeper_formats::public::{Availability, AvailabilityMap};
use cratekeeper_formats::pypi::index::{Form, Links};
use cratekeeper_formats::pypi::public::{Project, merge, old_links, read, render};

use super::must_be_a_sentence;

const NAME: &str = "acme-kit";
const JSON: &[u8] = include_bytes!("../../../crates/cratekeeper-formats/tests/pypi_lists/odd.json");
const HTML: &[u8] = include_bytes!("../../../crates/cratekeeper-formats/tests/pypi_lists/odd.html");
const UPSTREAM: &str = "https://pypi.example.net/simple/acme-kit/";
const URL: &str = "https://crates.example.com";
const NOW_MS: u64 = 1_800_000_000_000;

/// The bytes are an answer of the upstream.
pub(super) fn answer(bytes: &[u8]) {
    // An import reads the same lists, and must not be led to local files.
    let links = old_links(NAME, bytes, &UPSTREAM.parse().expect("a URL"));
    let mut urls = links.into_iter().flatten().filter_map(|link| link.url);
    assert!(urls.all(|url| url.scheme().starts_with("http")));
    let answer = match read(NAME, bytes, UPSTREAM) {
        Ok(answer) => answer,
        Err(refused) => return must_be_a_sentence(&refused.sentence),
    };
    must_be_served(&answer);
    let known = read(NAME, JSON, UPSTREAM).expect("a valid list");
    let merged = merge(&known, &answer, NOW_MS).document;
    must_be_served(&merged);
    let after = merged.versions();
    for (version, before) in known.versions().files() {
        let (kept_version, kept) = after.by_file(&before.name).expect("no file is lost");
        assert_eq!(kept_version.version, version.version);
        assert!(before.integrity.is_none() || kept.integrity == before.integrity);
    }
    let again = merge(&merged, &answer, NOW_MS + 1);
    assert!(!again.is_new, "the same answer makes another revision");
}

/// Reads our own pages as a client would.
fn must_be_served(project: &Project) {
    assert_eq!(Project::from_json(&project.to_json()).as_ref(), Ok(project));
    let restricted = Availability::Restricted("a \"rule\"".to_owned());
    let standings = AvailabilityMap::from_iter([("1.0".to_owned(), restricted)]);
    let versions = project.versions();
    for form in [Form::Json, Form::Html] {
        let page = render(project, &standings, form, Links::Relative, URL);
        let seen = read(NAME, &page, &format!("{URL}/pypi/simple/{NAME}/"));
        let listed = seen.expect("clients get a valid list").versions();
        assert_eq!(listed.files().count(), versions.files().count());
        for ((version, known), (_, file)) in versions.files().zip(listed.files()) {
            assert_eq!(file.url(), format!("{URL}/pypi/files/{NAME}/{}", known.name));
            assert_eq!(file.integrity, known.integrity);
            let is_refused = standings.is_restricted(&version.version);
            assert_eq!(file.is_yanked, known.is_yanked || is_refused);
        }
    }
}

pub(super) fn seeds() -> Vec<Vec<u8>> {
    let quarantined =
        r#"{"meta":{"_last-serial":8},"project-status":{"status":"quarantined"},"files":[]}"#;
    vec![JSON.to_vec(), HTML.to_vec(), quarantined.into()]
}
