//! Reads npm's document of a package: its tarballs, their hashes and dates, deprecations, tags and maintainers.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::{Format, PackageId, parse_rfc3339};
use cratekeeper_formats::public::Algorithm;
use serde_json::Value;
use url::Url;

use super::{PackageRows, below, is_web, list_of};
use crate::import::sources::reader::{JSON, Reader};
use crate::import::sources::rows::{Hashes, OldFile, OldPackage, SkippedItem};

pub(in crate::import::sources) async fn read(
    reader: &Reader,
    registry: &Url,
    name: &str,
) -> anyhow::Result<PackageRows> {
    let url = below(registry, &[name]);
    let (id, answer) = match list_of(reader, Format::Npm, name, &url, JSON).await? {
        Ok(list) => list,
        Err(skipped) => return Ok(skipped.into()),
    };
    reader.must_be_no_page(&url, &answer)?;
    Ok(parse(id, &answer.body, &answer.url))
}

fn parse(id: PackageId, body: &[u8], url: &Url) -> PackageRows {
    let mut document: Value = serde_json::from_slice(&without_halves(body)).unwrap_or_default();
    let versions = match document.get_mut("versions").map(Value::take) {
        Some(Value::Object(versions)) => versions,
        _ if document["time"]["unpublished"].is_object() => {
            return SkippedItem::new(id, "it was unpublished").into();
        }
        _ => return SkippedItem::failure(id, "its document has no list of versions").into(),
    };
    let (mut found, mut package) = (PackageRows::default(), OldPackage::default());
    for (version, about) in versions {
        let Some(mut file) = tarball(&id, &version, &about, url) else {
            let why = "the document names no tarball for it";
            found.skipped.push(SkippedItem::failure(format!("{id} {version}"), why));
            continue;
        };
        file.published_ms = document["time"][&version].as_str().and_then(parse_rfc3339);
        found.files.push(file);
        package.versions.insert(version, about.to_string());
    }
    let listed = document["dist-tags"].as_object().into_iter().flatten();
    let tags =
        listed.filter_map(|(tag, version)| Some((tag.clone(), version.as_str()?.to_owned())));
    package.tags = tags.filter(|(_, it)| package.versions.contains_key(it)).collect();
    let maintainers = document["maintainers"].as_array().into_iter().flatten();
    package.owners = maintainers.filter_map(login).collect();
    found.package = Some((id, package));
    found
}

/// Replaces each half of a surrogate pair that lacks the other one. JavaScript writes them when it cuts a text within an emoji, and serde rejects them.
fn without_halves(json: &[u8]) -> Vec<u8> {
    let unit = |at: usize| {
        let digits = json.get(at..at + 6)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
    };
    let (mut repaired, mut at) = (json.to_vec(), 0);
    while let Some(byte) = json.get(at) {
        if *byte != b'\\' {
            at += 1;
            continue;
        }
        at += match (unit(at), unit(at + 6)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 12,
            (Some(0xd800..=0xdfff), _) => {
                repaired[at + 2..at + 6].copy_from_slice(b"fffd");
                6
            }
            _ => 2,
        };
    }
    repaired
}

fn tarball(id: &PackageId, version: &str, about: &Value, document: &Url) -> Option<OldFile> {
    let link = about["dist"]["tarball"].as_str()?;
    let mut url = document.join(link).ok().filter(is_web)?;
    // A registry behind a proxy may not know that clients use TLS. The token must not travel without it.
    if document.scheme() == "https" && url.authority() == document.authority() {
        url.set_scheme("https").ok()?;
    }
    let name = format!("{}-{version}.tgz", id.name().rsplit('/').next()?);
    let message = match &about["deprecated"] {
        Value::String(message) => message.as_str(),
        Value::Bool(true) => "deprecated",
        _ => "",
    };
    Some(OldFile {
        hashes: hashes(&about["dist"]),
        message: message.to_owned(),
        published_by: login(&about["_npmUser"]),
        ..OldFile::new(id.clone(), version, &name, url)
    })
}

fn hashes(dist: &Value) -> Hashes {
    let mut hashes = Hashes::default();
    let listed = dist["integrity"].as_str().unwrap_or_default();
    for (name, text) in listed.split_whitespace().filter_map(|it| it.split_once('-')) {
        let algorithm = match name {
            "sha512" => Algorithm::Sha512,
            "sha256" => Algorithm::Sha256,
            "sha1" => Algorithm::Sha1,
            _ => continue,
        };
        let without_options = text.split('?').next().unwrap_or(text);
        let hash = BASE64_STANDARD.decode(without_options);
        hashes.add_bytes(algorithm, hash.unwrap_or_default());
    }
    // Clients ignore `shasum` if there is an `integrity`, so no one would have noticed a wrong one.
    if hashes.all().is_empty() {
        hashes.add_hex(Algorithm::Sha1, dist["shasum"].as_str().unwrap_or_default());
    }
    hashes
}

/// A person is an object, or a text such as `ci <ci@example.com>`.
fn login(person: &Value) -> Option<String> {
    let text = person["name"].as_str().or(person.as_str())?;
    let name = text.split('<').next()?.trim();
    (!name.is_empty()).then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn found(document: &Value) -> PackageRows {
        let url = Url::parse("https://old.example.com/@acme%2Fui").unwrap();
        let id = PackageId::parse("npm:@acme/ui").unwrap();
        parse(id, document.to_string().as_bytes(), &url)
    }

    #[test]
    fn a_document_has_dates_deprecations_tags_and_people() {
        let dist = json!({"tarball": "/files/1.tgz", "shasum": "ab".repeat(20)});
        let PackageRows { files, package, skipped } = found(&json!({
            "versions": {
                "1.0.0": {"dist": dist, "deprecated": "use 2", "_npmUser": {"name": "ci"}},
                "2.0.0": {"dist": {"tarball": "file:///a.tgz"}},
            },
            "time": {"1.0.0": "1970-01-01T00:00:01.500Z"},
            "dist-tags": {"old": "1.0.0", "latest": "2.0.0"},
            "maintainers": ["web <web@example.com>"],
        }));
        let ([file], (_, package)) = (&files[..], package.unwrap()) else { panic!("{files:?}") };
        assert_eq!(file.url.as_str(), "https://old.example.com/files/1.tgz");
        assert_eq!((&*file.name, &*file.message), ("ui-1.0.0.tgz", "use 2"));
        assert_eq!(file.published_ms, Some(1_500));
        assert_eq!(file.published_by.as_deref(), Some("ci"));
        assert_eq!(file.hashes.all().len(), 1);
        assert_eq!(Vec::from_iter(package.tags.into_keys()), ["old"]);
        assert_eq!(package.owners, ["web"]);
        assert!(skipped[0].is_failure && skipped[0].what.ends_with("2.0.0"));
    }

    #[test]
    fn tarballs_of_the_same_host_keep_its_encryption() {
        for (host, scheme) in [("old.example.com", "https"), ("files.example.com", "http")] {
            let dist = json!({"tarball": format!("http://{host}/1.tgz")});
            let found = found(&json!({"versions": {"1.0.0": {"dist": dist}}}));
            assert_eq!(found.files[0].url.scheme(), scheme);
        }
    }

    #[test]
    fn only_halves_of_characters_are_replaced() {
        let json = br#""\ud83d\ud83d\ude00 \ude00 \\ud83d \u00e9\ud83d""#;
        let text: String = serde_json::from_slice(&without_halves(json)).unwrap();
        assert_eq!(text, "\u{fffd}\u{1f600} \u{fffd} \\ud83d \u{e9}\u{fffd}");
        assert_eq!(without_halves(br"\ud8"), br"\ud8");
    }

    #[test]
    fn other_json_is_not_an_empty_package() {
        for document in [json!({"error": "later"}), json!([]), json!({"versions": 1})] {
            assert!(found(&document).skipped[0].is_failure, "{document}");
        }
    }
}
