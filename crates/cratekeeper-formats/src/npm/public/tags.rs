//! Resolves the tags of a public package to versions that the rules allow. A tag that moves every night would otherwise never work.

use std::cell::LazyCell;
use std::collections::{BTreeMap, HashMap};

use cratekeeper_domain::limits::DIST_TAGS_MAX;
use semver::Version;

use super::document::{PublicDocument, unix_ms};
use super::kind::Kind;
use super::latest::latest;
use crate::public::{Availability, AvailabilityMap};

/// Minimum length of an abbreviated commit hash in a version.
const HASH_CHARS_MIN: usize = 6;

struct Release<'d> {
    text: &'d str,
    number: Version,
    published_ms: Option<u64>,
}

pub(super) fn tags<'d>(
    document: &'d PublicDocument<'_>,
    standings: &AvailabilityMap,
    kind: Kind,
) -> BTreeMap<&'d str, &'d str> {
    let upstreams = document.tags.iter().map(|(tag, it)| (*tag, &**it));
    let mut tags: BTreeMap<&str, &str> = upstreams.collect();

    let releases = LazyCell::new(|| releases(document));
    let held = tags
        .iter_mut()
        .filter(|(tag, version)| **tag != "latest" && *standings.of(version) != Availability::Free);
    // Each of them needs a pass over all versions.
    for (tag, version) in held.take(DIST_TAGS_MAX) {
        if let Some(allowed) = newest_allowed(&releases, tag, version, standings) {
            *version = allowed;
        }
    }

    let versions = document.versions.iter().map(|entry| entry.version);
    let recommended = latest(versions, tags.get("latest").copied(), standings);
    tags.extend(recommended.map(|version| ("latest", version)));

    // For the tag of a restricted version, npm prints the rule. Yarn would crash.
    tags.retain(|_, version| kind == Kind::Install || !standings.is_restricted(version));
    tags
}

fn releases<'d>(document: &'d PublicDocument<'_>) -> Vec<Release<'d>> {
    let listed = document.times.iter().map(|(key, json)| (*key, &**json));
    let times: HashMap<&str, &str> = listed.collect();
    let valid = document.versions.iter().filter_map(|entry| {
        Some(Release {
            text: entry.version,
            number: Version::parse(entry.version).ok()?,
            published_ms: times.get(entry.version).and_then(|json| unix_ms(json)),
        })
    });
    valid.collect()
}

/// Returns the newest allowed version of the same line, up to the tagged one.
fn newest_allowed<'d>(
    releases: &[Release<'d>],
    tag: &str,
    version: &str,
    standings: &AvailabilityMap,
) -> Option<&'d str> {
    let tagged = releases.iter().find(|it| it.text == version)?;
    let line = tagged.line(tag);
    let earlier = releases.iter().filter(|release| {
        release.order() <= tagged.order()
            && !standings.is_restricted(release.text)
            && release.line(tag) == line
    });
    let newest =
        earlier.max_by_key(|it| (*standings.of(it.text) == Availability::Free, it.order()));
    newest.map(|release| release.text)
}

impl Release<'_> {
    /// The time comes before the name of a prerelease, because that can begin with a hash.
    fn order(&self) -> ([u64; 3], Option<u64>, &Version) {
        let number = &self.number;
        let numbers = [number.major, number.minor, number.patch];
        (numbers, self.published_ms, number)
    }

    /// Returns what the versions of a tag have in common: their major version, and for prereleases words such as `canary`.
    fn line(&self, tag: &str) -> (u64, Option<u64>, Option<Vec<&str>>) {
        let number = &self.number;
        if number.pre.is_empty() {
            let minor = (number.major == 0).then_some(number.minor);
            return (number.major, minor, None);
        }

        let words = number.pre.split(['.', '-']).filter_map(|part| {
            // The builds for `pr-12` are not those for `pr-13`.
            if tag.split(['.', '-']).any(|it| it == part) && part != number.major.to_string() {
                return Some(part);
            }
            let word = part.trim_end_matches(|it: char| it.is_ascii_digit());
            let is_word = !word.is_empty() && word.bytes().all(|it| it.is_ascii_alphabetic());
            (is_word && !is_hash(part)).then_some(word)
        });
        (number.major, None, Some(words.collect()))
    }
}

/// `git describe` writes a `g` before a hash.
fn is_hash(part: &str) -> bool {
    let digits = part.strip_prefix('g').unwrap_or(part);
    digits.len() >= HASH_CHARS_MIN && digits.bytes().all(|it| it.is_ascii_hexdigit())
}
