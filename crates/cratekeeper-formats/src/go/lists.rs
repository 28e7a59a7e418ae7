//! What clients ask about the versions of a module.

use cratekeeper_domain::format::go::version::{compare, is_pseudo, parse};
use cratekeeper_domain::{Mark, Package, PublishedFile, Timestamp};
use semver::Version;
use serde_json::json;

use super::Retractions;
use super::commit::SHORT_ID;
use super::facts::Facts;
use crate::package::PackageListing;

/// Shorter texts could be the beginning of many IDs. This is the length that Git shows.
const COMMIT_CHARS_MIN: usize = 7;

/// Returns all versions that new builds can choose, one on each line. `retracted` comes from [`hidden_latest`].
pub fn list(package: &Package, retracted: &Retractions) -> Vec<u8> {
    let mut versions = usable(package, retracted);
    versions.retain(|(version, _)| !is_pseudo(version));
    versions.iter().map(|(_, text)| format!("{text}\n")).collect::<String>().into_bytes()
}

/// Returns the version that clients choose if [`list`] has none that fits: the highest release, or else the highest of all others.
pub fn latest<'a>(package: &'a Package, retracted: &Retractions) -> Option<&'a str> {
    highest(usable(package, retracted))
}

/// Returns the highest version and its `go.mod` if it was yanked or removed. `go` reads there which others their authors have retracted. It does not find
/// this one, so the registry itself must leave out the retracted versions.
pub fn hidden_latest(package: &Package) -> Option<(&str, &PublishedFile)> {
    let latest = highest(known(package, |_| true))?;
    let known = package.versions.get(latest)?;
    let go_mod = known.files.get(&format!("{latest}.mod"))?;
    (known.mark != Mark::Usable).then_some((latest, go_mod))
}

/// Returns the highest version with a tag. Those of later commits follow it.
pub(super) fn newest_tag(package: &Package) -> Option<&str> {
    let mut versions = known(package, |mark| mark != Mark::Removed);
    versions.retain(|(version, _)| !is_pseudo(version) && version.build.is_empty());
    versions.pop().map(|(_, text)| text)
}

/// Finds the version that people mean: by its name, by that of a published branch, or by the beginning of the ID of a commit.
pub fn find(module: &PackageListing<'_>, wanted: &str) -> Option<String> {
    let package = module.package;
    let named = package.dist_tags.get(wanted).map(String::as_str);
    let mut exact = [Some(wanted), named].into_iter().flatten();
    if let Some(version) = exact.find(|version| package.available(version).is_some()) {
        return Some(version.to_owned());
    }
    let is_id = wanted.len() >= COMMIT_CHARS_MIN && wanted.bytes().all(|c| c.is_ascii_hexdigit());
    is_id.then(|| with_commit(module, &wanted.to_ascii_lowercase()))?
}

/// Finds the version that was published from a commit whose ID begins like this.
pub(super) fn with_commit(module: &PackageListing<'_>, wanted: &str) -> Option<String> {
    let mut versions = known(module.package, |mark| mark != Mark::Removed);
    versions.retain(|(version, text)| {
        let id = commit_of(module, version, text);
        // Versions contain only the beginning of an ID.
        id.is_some_and(|id| {
            id.starts_with(wanted) || id.len() == SHORT_ID && wanted.starts_with(&id)
        })
    });
    highest(versions).map(str::to_owned)
}

/// Returns the ID of the commit from which a version was published, or its beginning.
fn commit_of(module: &PackageListing<'_>, version: &Version, text: &str) -> Option<String> {
    let files = &module.package.available(text)?.files;
    let archive = files.get(&format!("{text}.zip"))?;
    let facts = module.facts.get(&archive.sequence);
    let id = facts.map(|facts| Facts::parse(facts).commit);
    id.filter(|id| !id.is_empty()).or_else(|| {
        let (_, id) = version.pre.rsplit_once('-')?;
        is_pseudo(version).then(|| id.to_owned())
    })
}

/// Returns the version and the time of its publish as JSON. Also yanked versions have one, because `go.mod` files name them.
pub fn info(package: &Package, version: &str) -> Option<Vec<u8>> {
    let files = &package.available(version)?.files;
    let published = files.values().map(|file| file.published_at_ms).min()?;
    Some(json!({ "Version": version, "Time": Timestamp(published) }).to_string().into_bytes())
}

/// Returns the hash of the archive of a version, as in `go.sum`.
pub fn sum(module: &PackageListing<'_>, version: &str) -> Option<Vec<u8>> {
    let files = &module.package.available(version)?.files;
    let archive = files.get(&format!("{version}.zip"))?;
    module.facts.get(&archive.sequence).map(|it| sum_in(it))
}

/// Returns the same hash from the facts about an upload.
pub fn sum_in(facts: &[u8]) -> Vec<u8> {
    Facts::parse(facts).sum.into_bytes()
}

/// Returns the versions that were neither yanked, removed nor retracted, in ascending order.
fn usable<'a>(package: &'a Package, retracted: &Retractions) -> Vec<(Version, &'a str)> {
    let mut versions = known(package, |mark| mark == Mark::Usable);
    versions.retain(|(version, _)| !retracted.contain(version));
    versions
}

/// Returns the versions with these marks, in ascending order.
fn known(package: &Package, is_wanted: impl Fn(Mark) -> bool) -> Vec<(Version, &str)> {
    let versions = package.versions.iter();
    let wanted = versions.filter(|(_, known)| is_wanted(known.mark));
    let parsed = wanted.filter_map(|(text, _)| Some((parse(text)?, text.as_str())));
    let mut versions: Vec<(Version, &str)> = parsed.collect();
    versions.sort_by(|(left, _), (right, _)| compare(left, right));
    versions
}

/// Returns the highest release, or else the highest of all others.
fn highest(versions: Vec<(Version, &str)>) -> Option<&str> {
    let highest = versions.into_iter().max_by(|(left, _), (right, _)| {
        let rank = |version: &Version| (!is_pseudo(version), version.pre.is_empty());
        rank(left).cmp(&rank(right)).then(compare(left, right))
    });
    highest.map(|(_, text)| text)
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;

    use cratekeeper_domain::{Checksum, Ownership, PackageFile, PackageId, PackageVersion};

    use super::*;

    pub(in super::super) fn package(versions: &[(&str, Mark)]) -> Package {
        let version = |(text, mark): &(&str, Mark)| {
            let file = PublishedFile {
                file: PackageFile {
                    name: format!("{text}.zip"),
                    checksum: Checksum::of(text.as_bytes()),
                    bytes: 1,
                    hashes: None,
                    object: None,
                },
                published_at_ms: 1_797_934_800_000,
                published_by: None,
                sequence: 1,
                build: String::new(),
                imported: None,
            };
            let version = PackageVersion {
                files: BTreeMap::from([(file.file.name.clone(), file)]),
                mark: *mark,
                ..PackageVersion::default()
            };
            ((*text).to_owned(), version)
        };
        Package {
            created_at_ms: 0,
            ownership: Ownership::default(),
            position: 1,
            versions: versions.iter().map(version).collect(),
            ..Package::default()
        }
    }

    fn listed(package: &Package) -> String {
        String::from_utf8(list(package, &Retractions::default())).unwrap()
    }

    fn latest(package: &Package) -> Option<&str> {
        super::latest(package, &Retractions::default())
    }

    #[test]
    fn lists_contain_what_new_builds_can_choose() {
        use Mark::{Removed, Usable, Yanked};
        let pseudo = "v1.10.1-0.20261222101500-abcdef123456";
        let mut kit = package(&[
            ("v1.10.0", Usable),
            ("v1.9.0", Usable),
            ("v1.11.0", Yanked),
            ("v1.12.0", Removed),
            ("v2.0.0-rc.1", Usable),
            (pseudo, Usable),
        ]);
        assert_eq!(listed(&kit), "v1.9.0\nv1.10.0\nv2.0.0-rc.1\n");
        assert_eq!(latest(&kit), Some("v1.10.0"));
        kit.versions.retain(|text, _| text.contains('-'));
        assert_eq!(latest(&kit), Some("v2.0.0-rc.1"));
        kit.versions.remove("v2.0.0-rc.1");
        assert_eq!((listed(&kit).as_str(), latest(&kit)), ("", Some(pseudo)));
        assert_eq!(latest(&package(&[("v1.0.0", Yanked)])), None);
    }

    #[test]
    fn the_retractions_of_a_hidden_version_still_count() {
        let versions = ["v1.0.0", "v1.1.0", "v1.1.1"];
        let mut kit = package(&versions.map(|version| (version, Mark::Usable)));
        let latest = kit.versions.get_mut("v1.1.1").unwrap();
        let go_mod = latest.files["v1.1.1.zip"].clone();
        latest.files.insert("v1.1.1.mod".to_owned(), go_mod);
        assert_eq!(hidden_latest(&kit), None);
        for mark in [Mark::Yanked, Mark::Removed] {
            kit.versions.get_mut("v1.1.1").unwrap().mark = mark;
            let hidden = hidden_latest(&kit).map(|(version, _)| version);
            assert_eq!(hidden, Some("v1.1.1"));
        }
        let retracted = Retractions::parse(b"retract [v1.1.0, v1.1.1]");
        assert_eq!(list(&kit, &retracted), b"v1.0.0\n");
        assert_eq!(super::latest(&kit, &retracted), Some("v1.0.0"));
    }

    #[test]
    fn versions_are_found_by_branch_and_commit() {
        let pseudo = "v1.2.1-0.20261222101500-abcdef123456";
        let mut kit = package(&[("v1.2.0", Mark::Usable), (pseudo, Mark::Usable)]);
        kit.dist_tags = BTreeMap::from([("main".to_owned(), pseudo.to_owned())]);
        let tagged = kit.versions.get_mut("v1.2.0").unwrap();
        tagged.files.get_mut("v1.2.0.zip").unwrap().sequence = 2;
        let facts = format!(r#"{{"sum":"","commit":"{}"}}"#, "0123456789".repeat(4));
        let facts = BTreeMap::from([(2, facts.into_bytes())]);
        let found = |wanted: &str| {
            let id = PackageId::parse("go:example.com/kit").unwrap();
            let module = PackageListing { id: &id, package: &kit, facts: &facts, url: "" };
            find(&module, wanted).unwrap_or_default()
        };
        let full = "abcdef1234567890abcdef1234567890abcdef12";
        for wanted in ["main", pseudo, "abcdef1", "ABCDEF12", "abcdef123456", full] {
            assert_eq!(found(wanted), pseudo, "{wanted}");
        }
        for wanted in ["v1.2.0", "0123456", "01234567890123"] {
            assert_eq!(found(wanted), "v1.2.0", "{wanted}");
        }
        for wanted in ["other", "abcdef", "abcdef2", "v1.3.0", ""] {
            assert_eq!(found(wanted), "", "{wanted}");
        }
        assert_eq!(newest_tag(&kit), Some("v1.2.0"));
    }

    #[test]
    fn yanked_versions_keep_their_time() {
        let kit = package(&[("v1.0.0", Mark::Yanked), ("v1.1.0", Mark::Removed)]);
        let info = String::from_utf8(info(&kit, "v1.0.0").unwrap()).unwrap();
        insta::assert_snapshot!(info, @r#"{"Time":"2026-12-22T10:20:00Z","Version":"v1.0.0"}"#);
        assert_eq!(super::info(&kit, "v1.1.0"), None);
        assert_eq!(super::info(&kit, "v1.2.0"), None);
    }
}
