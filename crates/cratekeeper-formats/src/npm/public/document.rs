//! Reads the document of a public package, from an upstream or from our record, and writes it for the record.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;

use cratekeeper_domain::limits::{PUBLIC_TAGS_MAX, TAG_CHARS_MAX, UPSTREAM_VERSIONS_MAX};
use cratekeeper_domain::{Rejection, decode_lossy, parse_rfc3339};
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};

use super::entry::Entry;
use super::fields::{Fields, next_name, text};
use crate::npm::object::Object;
use crate::public::{ChangedFile, ListedFile, PublicVersion, PublicVersions, invalid};

/// The field of our record that contains [`PublicDocument::changed`].
const CHANGED: &str = "_changedVersions";

/// Fields that have a place of their own, and those from which npm could choose versions that the rules have not seen.
const NOT_COPIED: [&str; 7] =
    ["name", "dist-tags", "time", CHANGED, "policyRestrictions", "stagedVersions", "_attachments"];

/// The versions of a public package. It borrows from the JSON that it was read from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicDocument<'a> {
    pub(super) name: &'a str,
    /// In the order of the upstream.
    pub(super) versions: Vec<Entry<'a>>,
    /// Versions for which the upstream now names another file.
    pub(super) changed: Vec<Entry<'a>>,
    /// Each names one of `versions`.
    pub(super) tags: BTreeMap<&'a str, Cow<'a, str>>,
    /// The JSON of the time of each version, and of `created` and `modified`.
    pub(super) times: Vec<(&'a str, Cow<'a, str>)>,
    /// What is only for people, such as the readme.
    pub(super) more: Fields<'a>,
}

/// Reads the document of the package `name`. Leaves out versions that no client can install, so that they do not spoil the others.
pub fn read<'a>(name: &'a str, json: &'a [u8]) -> Result<PublicDocument<'a>, Rejection> {
    let Cow::Borrowed(decoded) = decode_lossy(json) else {
        return Err(invalid("it is not UTF-8"));
    };
    let Outline { versions, fields } = serde_json::from_str(decoded).map_err(invalid)?;
    if let Some(other) = fields.text("name").filter(|other| other != name) {
        return Err(invalid(format!("it is about `{other}`")));
    }
    // A list of times that is too long must not make all versions old.
    let times: Fields<'_> = match fields.get("time").filter(|json| json.starts_with('{')) {
        Some(json) => serde_json::from_str(json).map_err(invalid)?,
        None => Fields::default(),
    };
    if versions.is_none() && times.get("unpublished").is_none() {
        return Err(invalid("it has no list of versions"));
    }
    let versions = entries(name, versions.unwrap_or_default())?;
    let times = times.unique().into_iter();
    Ok(PublicDocument {
        name,
        changed: entries(name, fields.object(CHANGED))?,
        tags: tags(&fields.object("dist-tags"), &versions),
        times: times.map(|(key, json)| (key, json.into())).collect(),
        more: fields.without(&NOT_COPIED),
        versions,
    })
}

fn entries<'a>(name: &str, versions: Fields<'a>) -> Result<Vec<Entry<'a>>, Rejection> {
    let listed = versions.unique();
    if listed.len() > UPSTREAM_VERSIONS_MAX {
        let problem = format!("it has more than {UPSTREAM_VERSIONS_MAX} versions");
        return Err(invalid(problem));
    }
    let read = |(version, json): &(&'a str, &'a str)| Entry::read(name, version, json);
    let entries: Vec<Entry<'_>> = listed.iter().filter_map(read).collect();
    // Otherwise, a broken upstream would seem to have removed them.
    if entries.is_empty() && !listed.is_empty() {
        return Err(invalid("none of its versions has a tarball"));
    }
    Ok(entries)
}

fn tags<'a>(listed: &Fields<'a>, versions: &[Entry<'a>]) -> BTreeMap<&'a str, Cow<'a, str>> {
    let known: HashSet<&str> = versions.iter().map(|entry| entry.version).collect();
    let latest = listed.get("latest").map(|json| ("latest", json));
    let others = listed.iter().filter(|(tag, _)| *tag != "latest");
    let tags = latest.into_iter().chain(others);
    tags.filter_map(|(tag, json)| Some((tag, text(json)?)))
        .filter(|(tag, version)| tag.len() <= TAG_CHARS_MAX && known.contains(&**version))
        .take(PUBLIC_TAGS_MAX)
        .collect()
}

/// Parses the JSON of a time.
pub(super) fn unix_ms(json: &str) -> Option<u64> {
    parse_rfc3339(&text(json)?)
}

impl<'a> PublicDocument<'a> {
    /// Returns what stays in memory.
    pub fn versions(&self) -> PublicVersions {
        let times = self.times.iter();
        let times_ms: HashMap<&str, u64> =
            times.filter_map(|(key, json)| Some((*key, unix_ms(json)?))).collect();
        let changed = by_version(&self.changed);
        let completed = self.versions.iter().map(|entry| {
            let published_ms = times_ms.get(entry.version).copied();
            let file = ListedFile {
                published_ms,
                changed: changed.get(entry.version).and_then(|it| changed_file(it)),
                ..entry.file.clone()
            };
            PublicVersion { published_ms, files: vec![file], ..entry.facts.clone() }
        });
        let mut versions: Vec<PublicVersion> = completed.collect();
        versions.sort_by_cached_key(|it| semver::Version::parse(&it.version).ok());
        let tags = self.tags.iter();
        PublicVersions {
            created_ms: created_ms(times_ms.get("created").copied(), &versions),
            tags: tags.map(|(tag, version)| (tag.to_string(), version.to_string())).collect(),
            versions,
        }
    }

    /// Returns JSON from which [`read`] returns an equal document.
    pub fn to_json(&self) -> Vec<u8> {
        let mut document = Object::new();
        document.text("name", self.name);
        document.object("dist-tags", |tags| {
            for (tag, version) in &self.tags {
                tags.text(tag, version);
            }
        });
        for (field, entries) in [("versions", &self.versions), (CHANGED, &self.changed)] {
            document.object(field, |versions| {
                for entry in entries {
                    versions.json(entry.version, entry.json);
                }
            });
        }
        self.write_times(&mut document);
        document.fields(self.more.iter());
        document.finish()
    }

    pub(super) fn write_times(&self, to: &mut Object) {
        let times = self.times.iter().map(|(key, json)| (*key, &**json));
        to.object("time", |object| object.fields(times));
    }

    /// Returns the JSON of the time of the last change.
    pub(super) fn modified(&self) -> Option<&str> {
        let found = self.times.iter().find(|(key, _)| *key == "modified");
        found.map(|(_, json)| &**json)
    }
}

pub(super) fn by_version<'e, 'a>(entries: &'e [Entry<'a>]) -> HashMap<&'a str, &'e Entry<'a>> {
    entries.iter().map(|entry| (entry.version, entry)).collect()
}

fn changed_file(entry: &Entry<'_>) -> Option<Box<ChangedFile>> {
    Some(Box::new(ChangedFile { url: entry.file.url(), integrity: entry.file.integrity? }))
}

/// Without `created`, one version without a time makes the package old.
fn created_ms(created_ms: Option<u64>, versions: &[PublicVersion]) -> Option<u64> {
    let published = versions.iter().map(|version| version.published_ms);
    match created_ms {
        Some(created_ms) => published.flatten().chain([created_ms]).min(),
        None => published.min().flatten(),
    }
}

/// The fields of a document. `versions` is nearly all of it, so it is split in the same pass.
struct Outline<'a> {
    versions: Option<Fields<'a>>,
    fields: Fields<'a>,
}

impl<'de> Deserialize<'de> for Outline<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Outline<'de>, D::Error> {
        struct Splitter;
        impl<'de> Visitor<'de> for Splitter {
            type Value = Outline<'de>;

            fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Outline<'de>, A::Error> {
                let mut versions = None;
                let mut fields = Fields::default();
                while let Some(name) = next_name(&mut map)? {
                    match name {
                        "versions" => versions = map.next_value()?,
                        _ => fields.read_value(name, &mut map)?,
                    }
                }
                Ok(Outline { versions, fields })
            }
        }
        deserializer.deserialize_map(Splitter)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::npm::public::test_documents::{DAY_MS, ODD, document, numbers};

    #[test]
    fn odd_versions_spoil_no_document() {
        let summary = read("@acme/Old", ODD.as_bytes()).unwrap().versions();
        let expected = ["0.2.0beta", "0.0.1", "0.1.0", "0.3.0-rc1", "1.0.0"];
        assert_eq!(numbers(&summary), expected);
        assert_eq!(Vec::from_iter(summary.tags.keys()), ["latest"]);
        assert_eq!(summary.created_ms, Some(1_293_840_000_000));

        let bare = summary.get("0.0.1").unwrap();
        assert_eq!((bare.published_ms, bare.files[0].integrity), (None, None));
        assert_eq!(bare.files[0].url(), "http://example.net/@acme/Old/-/Old-0.0.1.tgz");
        let old = summary.get("0.1.0").unwrap();
        assert_eq!(old.published_ms, Some(1_325_376_000_000));
        assert_eq!(old.license.as_deref(), Some("MIT"));
        assert!(old.files[0].integrity.is_some() && !old.has_attestation);
        let new = summary.get("1.0.0").unwrap();
        assert!(new.has_attestation && new.has_install_scripts);
        assert_eq!(new.deprecated.as_deref(), Some("Use \"new\""));
    }

    #[test]
    fn a_file_is_found_by_our_name_and_by_that_of_the_upstream() {
        let summary = read("@acme/Old", ODD.as_bytes()).unwrap().versions();
        for file in ["Old-0.3.0-rc1.tgz", "Old-0.3.0rc1.tgz"] {
            let (_, found) = summary.by_file(file).unwrap();
            assert_eq!(found.name, "Old-0.3.0-rc1.tgz");
        }
        assert_eq!(summary.by_file("Old-9.0.0.tgz"), None);
    }

    #[test]
    fn the_record_contains_the_whole_document() {
        let document = read("@acme/Old", ODD.as_bytes()).unwrap();
        assert_eq!(read("@acme/Old", &document.to_json()).unwrap(), document);
    }

    #[test]
    fn nonsense_is_not_a_package_without_versions() {
        let refused = |json: &str| read("ui", json.as_bytes()).unwrap_err();
        assert_snapshot!(refused("<html>Sign in"), @"invalid document: expected value at line 1 column 1");
        assert_snapshot!(refused(r#"{"error":"busy"}"#), @"invalid document: it has no list of versions");
        assert_snapshot!(refused(r#"{"name":"UI","versions":{}}"#), @"invalid document: it is about `UI`");
        assert_snapshot!(refused(r#"{"versions":{"1.0.0":"latest"}}"#), @"invalid document: none of its versions has a tarball");
        for json in ["", "[]", "{}", r#"{"versions":[]}"#, r#"{"versions":{"#] {
            refused(json);
        }
        let unpublished = "\u{feff}{\"name\":\"ui\",\"time\":{\"unpublished\":{}}}";
        assert_eq!(read("ui", unpublished.as_bytes()).unwrap().versions, []);
    }

    #[test]
    fn the_number_of_versions_is_limited() {
        let versions = (0..=UPSTREAM_VERSIONS_MAX).map(|number| format!(r#""{number}":0"#));
        let json = format!(r#"{{"versions":{{{}}}}}"#, Vec::from_iter(versions).join(","));
        assert_snapshot!(read("ui", json.as_bytes()).unwrap_err(), @"invalid document: it has more than 50000 versions");
    }

    #[test]
    fn a_package_is_as_old_as_its_oldest_version() {
        let created_ms = |versions: &[(&str, Option<u64>)]| {
            let json = document(versions).to_string();
            read("ui", json.as_bytes()).unwrap().versions().created_ms
        };
        let (old, young) = (("2.0.0", Some(1)), ("1.0.0", Some(5)));
        assert_eq!(created_ms(&[young, old]), Some(DAY_MS));
        assert_eq!(created_ms(&[young, ("2.0.0", None)]), None);
    }
}
