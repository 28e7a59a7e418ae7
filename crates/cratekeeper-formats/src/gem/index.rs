//! The index of gems, in the compact form that Bundler and `gem` read.

use cratekeeper_domain::format::gem::{is_prerelease, split};
use cratekeeper_domain::{Mark, PublishedFile, Timestamp};
use md5::{Digest, Md5};
use serde_json::{Value, json};

use super::specification::Facts;
use crate::package::PackageListing;

/// The beginning of the list of all gems. Clients ignore the time.
pub const LIST_HEAD: &str = "created_at: 2026-12-22T00:00:00Z\n---\n";

/// Returns what clients need to know about all versions of a gem. It has no place for yanked versions, so these are missing.
pub fn info(gem: &PackageListing<'_>) -> Vec<u8> {
    let mut text = "---\n".to_owned();
    for (version, file) in usable(gem) {
        let facts = facts_of(gem, file);
        let needed = facts.dependencies.iter();
        let needed = needed.map(|(name, versions)| format!("{name}:{}", versions.join("&")));
        let needed = needed.collect::<Vec<_>>().join(",");
        text += &format!("{version} {needed}|checksum:{}", file.file.checksum);
        for (name, versions) in [("ruby", &facts.ruby), ("rubygems", &facts.rubygems)] {
            if !versions.is_empty() {
                text += &format!(",{name}:{}", versions.join("&"));
            }
        }
        // Bundler waits until a version has a certain age, if people want that. Older releases ignore the field.
        text += &format!(",created_at:{}\n", Timestamp(file.published_at_ms).whole_seconds());
    }
    text.into_bytes()
}

/// Returns all usable versions as JSON, the newest first. Programs that update dependencies read there when a version was published.
pub fn versions(gem: &PackageListing<'_>) -> Vec<u8> {
    let describe = |(version, file): (&str, &PublishedFile)| {
        let (facts, checksum) = (facts_of(gem, file), file.file.checksum.to_string());
        release(version, facts, &checksum, file.published_at_ms)
    };
    let mut versions: Vec<Value> = usable(gem).map(describe).collect();
    versions.reverse();
    Value::from(versions).to_string().into_bytes()
}

/// Describes one of these versions.
pub(super) fn release(version: &str, facts: Facts, checksum: &str, time_ms: u64) -> Value {
    let (number, platform) = split(version);
    let any = |versions: Vec<String>| match versions.as_slice() {
        [] => ">= 0".to_owned(),
        versions => versions.join(", "),
    };
    json!({
        "number": number,
        "platform": platform,
        "prerelease": is_prerelease(number),
        "created_at": Timestamp(time_ms).whole_seconds(),
        "sha": checksum,
        "ruby_version": any(facts.ruby),
        "rubygems_version": any(facts.rubygems),
        // Dependabot fails without a number.
        "downloads_count": 0,
    })
}

fn facts_of(gem: &PackageListing<'_>, file: &PublishedFile) -> Facts {
    let facts = gem.facts.get(&file.sequence);
    facts.and_then(|facts| serde_json::from_slice(facts).ok()).unwrap_or_default()
}

/// Returns the line of a gem in the list of all gems, or nothing if it has no version. The checksum tells clients whether they know
/// the current [`info`].
pub fn line(gem: &PackageListing<'_>) -> Vec<u8> {
    let versions: Vec<&str> = usable(gem).map(|(version, _)| version).collect();
    if versions.is_empty() {
        return Vec::new();
    }
    let (name, versions) = (gem.id.name(), versions.join(","));
    format!("{name} {versions} {}\n", checksum(&info(gem))).into_bytes()
}

/// Returns the MD5 of a file in the index. Old releases of Bundler compare it with the ETag.
pub fn checksum(file: &[u8]) -> String {
    hex::encode(Md5::digest(file))
}

/// Returns the versions that clients can choose, in the order of their publication.
fn usable<'a>(gem: &PackageListing<'a>) -> impl Iterator<Item = (&'a str, &'a PublishedFile)> {
    let usable = gem.package.versions.iter().filter(|(_, known)| known.mark == Mark::Usable);
    let files = usable.filter_map(|(version, known)| {
        let file = known.files.values().next()?;
        Some((version.as_str(), file))
    });
    let mut files: Vec<(&str, &PublishedFile)> = files.collect();
    files.sort_by_key(|(_, file)| file.sequence);
    files.into_iter()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use cratekeeper_domain::{
        Checksum, Ownership, Package, PackageFile, PackageId, PackageVersion,
    };
    use insta::assert_snapshot;

    use super::*;

    fn version(text: &str, sequence: u64, mark: Mark) -> (String, PackageVersion) {
        let file = PublishedFile {
            file: PackageFile {
                name: format!("acme_kit-{text}.gem"),
                checksum: Checksum::of(b""),
                bytes: 0,
                hashes: None,
                object: None,
            },
            published_at_ms: 1_797_934_500_000,
            published_by: None,
            sequence,
            build: String::new(),
            imported: None,
        };
        let version = PackageVersion {
            files: BTreeMap::from([(file.file.name.clone(), file)]),
            mark,
            ..PackageVersion::default()
        };
        (text.to_owned(), version)
    }

    #[test]
    fn the_index_lists_usable_versions_in_the_order_of_their_publication() {
        let id = PackageId::parse("gem:acme_kit").unwrap();
        let facts = r#"{"dependencies":{"a":["~> 1.0",">= 1.0.2"],"b":[">= 0"]},"ruby":[">= 2.7","< 4"],"rubygems":[]}"#;
        let facts = BTreeMap::from([(3, facts.as_bytes().to_vec())]);
        let mut package = Package {
            created_at_ms: 0,
            ownership: Ownership::default(),
            position: 5,
            versions: BTreeMap::from([
                version("1.0.0", 3, Mark::Usable),
                version("0.9.0-x86_64-linux", 4, Mark::Usable),
                version("0.8.0", 5, Mark::Yanked),
            ]),
            ..Package::default()
        };
        let shown = |package: &Package, render: fn(&PackageListing<'_>) -> Vec<u8>| {
            let rendered = render(&PackageListing { id: &id, package, facts: &facts, url: "" });
            String::from_utf8(rendered).unwrap()
        };
        assert_snapshot!(shown(&package, info), @"
        ---
        1.0.0 a:~> 1.0&>= 1.0.2,b:>= 0|checksum:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855,ruby:>= 2.7&< 4,created_at:2026-12-22T10:15:00Z
        0.9.0-x86_64-linux |checksum:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855,created_at:2026-12-22T10:15:00Z
        ");
        assert_snapshot!(shown(&package, line), @"acme_kit 1.0.0,0.9.0-x86_64-linux 8f0dd07b1371cb6ecc0e951d3f9773a5");
        assert_snapshot!(shown(&package, versions), @r#"[{"created_at":"2026-12-22T10:15:00Z","downloads_count":0,"number":"0.9.0","platform":"x86_64-linux","prerelease":false,"ruby_version":">= 0","rubygems_version":">= 0","sha":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},{"created_at":"2026-12-22T10:15:00Z","downloads_count":0,"number":"1.0.0","platform":"ruby","prerelease":false,"ruby_version":">= 2.7, < 4","rubygems_version":">= 0","sha":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}]"#);
        package.versions.retain(|text, _| text == "0.8.0");
        assert_eq!(shown(&package, info), "---\n");
        assert_eq!(shown(&package, line), "");
    }
}
