//! Renders the document of a public package for clients: with our URLs, and as the rules allow.

use std::cmp::Reverse;

use cratekeeper_domain::words::some_of;

use super::document::PublicDocument;
use super::entry::Entry;
use super::fields::Fields;
use super::kind::Kind;
use super::manifest::Manifests;
use super::tags::tags;
use crate::npm::object::Object;
use crate::public::{Availability, AvailabilityMap};

/// Maximum number of reasons in the message about restricted versions, and of the versions that it names for each.
const REASONS_MAX: usize = 10;
const NAMED_VERSIONS_MAX: usize = 10;

/// `url` is what clients have as their `registry`, without a slash at its end.
pub fn render(
    document: &PublicDocument<'_>,
    standings: &AvailabilityMap,
    kind: Kind,
    url: &str,
) -> Vec<u8> {
    let manifests = Manifests::new(document.name, kind, url);
    let (restricted, listed): (Vec<&Entry<'_>>, Vec<&Entry<'_>>) =
        document.versions.iter().partition(|entry| standings.is_restricted(entry.version));
    let tags = tags(document, standings, kind);
    let latest = tags.get("latest").copied();
    let needs_no_warning =
        |version: &str| kind == Kind::Install && is_steered_by_tag(document, version, latest);

    let mut rendered = Object::new();
    rendered.text("name", document.name);
    rendered.object("dist-tags", |object| {
        for (tag, version) in tags {
            object.text(tag, version);
        }
    });
    rendered.object("versions", |versions| {
        for entry in listed {
            let standing = match standings.of(entry.version) {
                // npm would copy the warning into its lock file.
                Availability::Early(_) if needs_no_warning(entry.version) => &Availability::Free,
                other => other,
            };
            versions.object(entry.version, |to| manifests.write(to, entry, standing));
        }
    });
    if !restricted.is_empty() {
        rendered.object("policyRestrictions", |object| {
            write_restrictions(object, document.name, &restricted, standings);
        });
    }
    match kind {
        Kind::Abbreviated => rendered.fields(document.modified().map(|json| ("modified", json))),
        // Clients have rules about age of their own, such as `npm install --before`.
        Kind::Full | Kind::Install => document.write_times(&mut rendered),
    }
    if kind == Kind::Full {
        rendered.fields(document.more.iter());
    }
    rendered.finish()
}

/// Returns what the full document says about one version, which can be named by a tag.
pub fn render_version(
    document: &PublicDocument<'_>,
    standings: &AvailabilityMap,
    version_or_tag: &str,
    url: &str,
) -> Option<Vec<u8>> {
    let tags = tags(document, standings, Kind::Full);
    let version = tags.get(version_or_tag).copied().unwrap_or(version_or_tag);
    let entry = document.versions.iter().find(|it| it.version == version)?;
    if standings.is_restricted(version) {
        return None;
    }
    let mut rendered = Object::new();
    let manifests = Manifests::new(document.name, Kind::Full, url);
    manifests.write(&mut rendered, entry, standings.of(version));
    Some(rendered.finish())
}

pub fn render_tags(document: &PublicDocument<'_>, standings: &AvailabilityMap) -> Vec<u8> {
    let mut rendered = Object::new();
    for (tag, version) in tags(document, standings, Kind::Full) {
        rendered.text(tag, version);
    }
    rendered.finish()
}

/// Returns whether the tag `latest` alone keeps npm from choosing a version without need. npm prefers that tag for each range that contains it,
/// unless its version is deprecated, or has `engines` that the client does not meet.
fn is_steered_by_tag(document: &PublicDocument<'_>, version: &str, ours: Option<&str>) -> bool {
    let number = |text: Option<&str>| semver::Version::parse(text?).ok();
    let is_preferred = |entry: &Entry<'_>| {
        entry.facts.deprecated.is_none() && Fields::of(entry.json).get("engines").is_none()
    };

    let theirs = document.tags.get("latest").map(|it| &**it);
    let mut entries = document.versions.iter();
    (number(ours)..=number(theirs)).contains(&number(Some(version)))
        && entries.any(|it| Some(it.version) == ours && is_preferred(it))
}

fn write_restrictions(
    to: &mut Object,
    name: &str,
    entries: &[&Entry<'_>],
    standings: &AvailabilityMap,
) {
    to.text("message", &message(entries, standings));
    to.object("versions", |versions| {
        for entry in entries {
            versions.object(entry.version, |manifest| {
                manifest.text("name", name);
                manifest.text("version", entry.version);
            });
        }
    });
}

/// npm prints the same message for each restricted version. So it has a line for each reason, beginning with the highest versions. Prereleases
/// come last, because a package can have a new one every hour.
fn message(entries: &[&Entry<'_>], standings: &AvailabilityMap) -> String {
    let mut versions: Vec<&str> = entries.iter().map(|entry| entry.version).collect();
    versions.sort_by_cached_key(|version| {
        let number = semver::Version::parse(version).ok();
        Reverse(number.map(|number| (number.pre.is_empty(), number)))
    });
    let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
    let mut others = 0;
    for version in versions {
        let Availability::Restricted(reason) = standings.of(version) else {
            continue;
        };
        match reasons.iter().position(|(known, _)| known == reason) {
            Some(index) => reasons[index].1.push(version),
            None if reasons.len() < REASONS_MAX => reasons.push((reason, vec![version])),
            None => others += 1,
        }
    }
    let line = |(reason, versions): &(&str, Vec<&str>)| {
        format!("{}: {reason}", some_of(versions, NAMED_VERSIONS_MAX))
    };
    let mut lines: Vec<String> = reasons.iter().map(line).collect();
    if others > 0 {
        lines.push(format!("{others} more: see cratekeeper policy explain"));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Format;
    use insta::assert_snapshot;
    use serde_json::{Value, json};

    use super::*;
    use crate::npm::public::read;
    use crate::npm::public::test_documents::{ODD, document};

    const URL: &str = "https://crates.example.com/npm";

    fn rendered(name: &str, json: &str, standings: &AvailabilityMap, kind: Kind) -> Value {
        let document = read(name, json.as_bytes()).unwrap();
        serde_json::from_slice(&render(&document, standings, kind, URL)).unwrap()
    }

    fn odd(kind: Kind) -> Value {
        rendered("@acme/Old", ODD, &AvailabilityMap::default(), kind)
    }

    fn fields(object: &Value) -> String {
        let mut names = Vec::from_iter(object.as_object().unwrap().keys().cloned());
        names.sort();
        names.join(" ")
    }

    fn restricted(version: &str, reason: &str) -> (String, Availability) {
        (version.to_owned(), Availability::Restricted(reason.to_owned()))
    }

    #[test]
    fn npm_gets_only_what_it_installs_and_locks() {
        let document = odd(Kind::Install);
        assert_snapshot!(fields(&document), @"dist-tags name time versions");
        let new = &document["versions"]["1.0.0"];
        assert_snapshot!(fields(new), @"bin config dependencies deprecated dist engines funding libc license name scripts version");
        assert_eq!(new["scripts"], json!({"postinstall": "node build.js"}));
        assert_snapshot!(fields(&new["dist"]), @"integrity tarball");
        assert_snapshot!(fields(&document["versions"]["0.1.0"]["dist"]), @"shasum tarball");
    }

    #[test]
    fn pnpm_and_yarn_get_the_abbreviated_fields() {
        let document = odd(Kind::Abbreviated);
        assert_snapshot!(fields(&document), @"dist-tags modified name versions");
        let new = &document["versions"]["1.0.0"];
        assert_snapshot!(fields(new), @"bin dependencies deprecated devDependencies dist engines funding hasInstallScript libc name version");
        assert_snapshot!(fields(&new["dist"]), @"attestations integrity shasum signatures tarball");
        assert_eq!(document["versions"]["0.1.0"]["directories"]["bin"], "./bin");
    }

    #[test]
    fn the_full_document_differs_only_in_its_urls() {
        let upstreams: Value = serde_json::from_str(ODD).unwrap();
        let mut expected = upstreams["versions"]["1.0.0"].clone();
        expected["dist"]["tarball"] = json!(format!("{URL}/@acme/Old/-/Old-1.0.0.tgz"));
        expected["dist"]["attestations"]["url"] =
            json!(format!("{URL}/-/npm/v1/attestations/@acme%2fOld@1.0.0"));
        let document = odd(Kind::Full);
        assert_eq!(document["versions"]["1.0.0"], expected);
        assert_eq!(document["time"], upstreams["time"]);
        assert_snapshot!(fields(&document), @"_id dist-tags name readme time versions");
    }

    #[test]
    fn no_tarball_leads_past_the_mirror() {
        let json = r#"{"versions":{"1.0.0":{"dist":{"tarball":"https://example.net/a"},
            "dist":{"tarball":"https://example.net/b","tarball":"https://example.net/c","t\u0061rball":"https://example.net/d"},
            "d\u0069st":{"tarball":"https://example.net/e"}}},
            "stagedVersions":{"versions":{"2.0.0":{"dist":{"tarball":"https://example.net/f"}}}},
            "v\u0065rsions":{"2.0.0":{"dist":{"tarball":"https://example.net/g"}}}}"#;
        let document = read("ui", json.as_bytes()).unwrap();
        for kind in [Kind::Full, Kind::Install, Kind::Abbreviated] {
            let text = String::from_utf8(render(&document, &AvailabilityMap::default(), kind, URL))
                .unwrap();
            assert!(!text.contains("example.net"), "{text}");
        }
    }

    #[test]
    fn clients_cannot_choose_restricted_versions() {
        let mut json = document(&["1.0.0", "1.1.0", "2.0.0", "3.0.0"].map(|it| (it, Some(1))));
        json["dist-tags"] = json!({"latest": "2.0.0", "next": "3.0.0"});
        let warned = ("1.1.0".to_owned(), Availability::Deprecated("young".to_owned()));
        let standings = AvailabilityMap::from_iter([
            warned,
            restricted("2.0.0", "a"),
            restricted("3.0.0", "b"),
        ]);
        let text = json.to_string();
        let for_npm = rendered("ui", &text, &standings, Kind::Install);
        assert_eq!(fields(&for_npm["versions"]), "1.0.0 1.1.0");
        assert_eq!(for_npm["versions"]["1.1.0"]["deprecated"], "young");
        assert_eq!(for_npm["dist-tags"], json!({"latest": "1.0.0", "next": "3.0.0"}));
        let restrictions = &for_npm["policyRestrictions"];
        assert_eq!(restrictions["versions"]["2.0.0"]["version"], "2.0.0");
        assert_eq!(restrictions["message"], "3.0.0: b\n2.0.0: a");

        let document = read("ui", text.as_bytes()).unwrap();
        assert_eq!(render_tags(&document, &standings), br#"{"latest":"1.0.0"}"#);
        assert_eq!(document.versions().latest(Format::Npm, &standings), Some("1.0.0"));
        let version = |name: &str| render_version(&document, &standings, name, URL);
        assert!(version("latest").is_some() && version("latest") == version("1.0.0"));
        assert_eq!([version("next"), version("2.0.0")], [None, None]);
    }

    #[test]
    fn the_message_about_many_versions_stays_short() {
        let numbers = Vec::from_iter((1..=30).map(|major| format!("{major}.0.0")));
        let versions = Vec::from_iter(numbers.iter().map(|it| (it.as_str(), None)));
        let reasons = numbers.iter().enumerate();
        let standings = reasons.map(|(index, it)| restricted(it, &index.min(12).to_string()));
        let json = document(&versions).to_string();
        let for_npm = rendered("ui", &json, &standings.collect(), Kind::Install);
        let message = for_npm["policyRestrictions"]["message"].as_str().unwrap();
        let lines = Vec::from_iter(message.lines());
        assert_eq!(lines.len(), REASONS_MAX + 1);
        assert!(lines[0].ends_with("22.0.0, 21.0.0 and 8 more: 12"), "{message}");
        assert_eq!(lines[REASONS_MAX], "3 more: see cratekeeper policy explain");
    }
}
