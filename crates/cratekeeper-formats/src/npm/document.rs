//! The document of a package, from which clients choose a version. Yanked versions are not in it, but clients with a lock file still find their
//! tarballs.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::{Mark, Package, PackageVersion, PublishedFile, Timestamp, Version};
use serde_json::Value;
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

use super::manifest::Facts;
use super::object::Object;
use super::tarball_url::Tarballs;
use crate::package::PackageListing;

/// What clients send as `accept` to get only what installing needs.
pub const ABBREVIATED: &str = "application/vnd.npm.install-v1+json";

/// How much a document contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Full,
    /// Only what installing needs.
    Abbreviated,
    /// Only what clients need to change warnings and to yank versions. They send it back with a change in it.
    Writable,
    /// The same for `npm deprecate`, with retired versions. Only the client knows its range, and they must come back with the warning.
    Deprecatable,
}

impl Kind {
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Full => "full",
            Kind::Abbreviated => "abbreviated",
            Kind::Writable => "writable",
            Kind::Deprecatable => "deprecatable",
        }
    }
}

/// Returns the tags of a package. There is always a `latest` if it has a version.
pub fn tags(package: &PackageListing<'_>) -> Vec<u8> {
    let mut tags = Object::new();
    write_tags(&mut tags, package.package, &usable(package.package));
    tags.finish()
}

/// Returns the version that clients install if they are not asked for another one.
pub fn latest(package: &Package) -> Option<&str> {
    named(package, &usable(package)).get("latest").copied()
}

/// Returns what [`render`] says about one version, which can be named by a tag.
pub fn render_version(
    package: &PackageListing<'_>,
    tarballs: &Tarballs,
    version_or_tag: &str,
) -> Option<Vec<u8>> {
    let versions = usable(package.package);
    let tags = named(package.package, &versions);
    let number = tags.get(version_or_tag).copied().unwrap_or(version_or_tag);
    let version = versions.iter().find(|known| known.version == number)?;
    let mut document = Object::new();
    write_version(&mut document, package, tarballs, version, Kind::Full);
    Some(document.finish())
}

/// A version in a document.
struct Shown<'a> {
    number: Version,
    version: &'a str,
    known: &'a PackageVersion,
    file: &'a PublishedFile,
}

/// Returns the versions that clients may choose, from the lowest to the highest.
fn usable(package: &Package) -> Vec<Shown<'_>> {
    sorted(package, |known| known.mark == Mark::Usable)
}

/// Returns the warning of a version that clients may choose now, or after a restore. `None` for all others.
pub(super) fn lasting_warning(known: &PackageVersion) -> Option<&str> {
    let (mark, message) = match &known.retirement {
        Some(retirement) => (retirement.mark, &retirement.message),
        None => (known.mark, &known.message),
    };
    (mark == Mark::Usable).then_some(message.as_str())
}

fn sorted(package: &Package, is_shown: fn(&PackageVersion) -> bool) -> Vec<Shown<'_>> {
    let versions = package.versions.iter().filter(|(_, known)| is_shown(known));
    let shown = versions.filter_map(|(version, known)| {
        Some(Shown {
            number: Version::parse(version).ok()?,
            version,
            known,
            file: known.files.values().next()?,
        })
    });
    let mut shown: Vec<Shown<'_>> = shown.collect();
    shown.sort_by(|one, other| one.number.cmp(&other.number));
    shown
}

/// Returns the document of a package. `emptied_ms` is when it lost its last version, if clients can choose none. They explain this to people.
pub fn render(
    package: &PackageListing<'_>,
    tarballs: &Tarballs,
    kind: Kind,
    emptied_ms: Option<u64>,
) -> Vec<u8> {
    let versions = usable(package.package);
    let mut document = Object::new();
    if kind != Kind::Abbreviated {
        document.text("_id", package.id.name());
        document.text("_rev", &package.package.position.to_string());
    }
    document.text("name", package.id.name());
    document.object("dist-tags", |tags| write_tags(tags, package.package, &versions));
    let listed = match kind {
        Kind::Deprecatable => sorted(package.package, |known| lasting_warning(known).is_some()),
        _ => versions,
    };
    document.object("versions", |object| {
        for version in &listed {
            object.object(version.version, |fields| {
                write_version(fields, package, tarballs, version, kind);
            });
        }
    });
    let published = published(package.package);
    let modified = published.values().max().copied().unwrap_or(package.package.created_at_ms);
    if kind == Kind::Abbreviated {
        document.text("modified", &time(modified));
        return document.finish();
    }
    document.object("time", |times| {
        times.text("created", &time(package.package.created_at_ms));
        times.text("modified", &time(modified));
        for (version, published_ms) in &published {
            times.text(version, &time(*published_ms));
        }
        if let Some(emptied_ms) = emptied_ms {
            times.object("unpublished", |unpublished| {
                unpublished.text("time", &time(emptied_ms));
                let versions: Vec<&str> = published.keys().copied().collect();
                unpublished.json("versions", &Value::from(versions).to_string());
            });
        }
    });
    if kind == Kind::Full {
        document.json("maintainers", &maintainers(package));
        // Otherwise, every `npm view` would have to unpack the package.
        let readme = format!("Read it at {}/packages/{}", package.url, package.id);
        document.text("readme", &readme);
    }
    document.finish()
}

/// Returns when each version was published. Yanked ones are included, because pnpm looks up the age of all versions in a lock file.
fn published(package: &Package) -> BTreeMap<&str, u64> {
    let kept = package.versions.iter().filter(|(_, known)| known.mark != Mark::Removed);
    let published = kept.filter_map(|(version, known)| {
        let file = known.files.values().next()?;
        Some((version.as_str(), file.published_at_ms))
    });
    published.collect()
}

fn write_tags(to: &mut Object, package: &Package, versions: &[Shown<'_>]) {
    for (tag, version) in named(package, versions) {
        to.text(tag, version);
    }
}

/// Returns the version of each tag.
fn named<'a>(package: &'a Package, versions: &[Shown<'a>]) -> BTreeMap<&'a str, &'a str> {
    let is_usable = |version: &str| {
        let known = package.versions.get(version);
        known.is_some_and(|known| known.mark == Mark::Usable)
    };
    let tags = package.dist_tags.iter();
    let mut tags: BTreeMap<&str, &str> = tags
        .filter(|(_, version)| is_usable(version))
        .map(|(tag, version)| (tag.as_str(), version.as_str()))
        .collect();
    // Clients install this version if they are not asked for another one.
    if let Some(highest) = versions.iter().max_by_key(|it| it.number.rank()) {
        tags.entry("latest").or_insert(highest.version);
    }
    tags
}

fn write_version(
    to: &mut Object,
    package: &PackageListing<'_>,
    tarballs: &Tarballs,
    version: &Shown<'_>,
    kind: Kind,
) {
    to.text("name", package.id.name());
    to.text("version", version.version);
    let is_for_installs = matches!(kind, Kind::Full | Kind::Abbreviated);
    let facts = package.facts.get(&version.file.sequence);
    let facts: Option<Facts<'_>> = facts.and_then(|facts| serde_json::from_slice(facts).ok());
    if let Some(facts) = facts.as_ref().filter(|_| is_for_installs) {
        to.all_of(facts.install);
        if kind == Kind::Full {
            to.text("_id", &format!("{}@{}", package.id.name(), version.version));
            to.all_of(facts.more);
        }
    }
    if let Some(warning) = lasting_warning(version.known).filter(|it| !it.is_empty()) {
        to.text("deprecated", warning);
    }
    to.object("dist", |dist| {
        let file = &version.file.file;
        let url = tarballs.url_of(package.id.name(), version.version, &file.name);
        dist.text("tarball", &url);
        if let Some(hashes) = file.hashes.as_ref().filter(|_| is_for_installs) {
            dist.text("shasum", &hex::encode(hashes.sha1));
            let integrity = BASE64_STANDARD.encode(hashes.sha512);
            dist.text("integrity", &format!("sha512-{integrity}"));
        }
        if let Some(facts) = facts.filter(|_| kind == Kind::Full) {
            dist.json("fileCount", &facts.files.to_string());
            dist.json("unpackedSize", &facts.bytes.to_string());
        }
    });
}

fn maintainers(package: &PackageListing<'_>) -> String {
    let owners = package.package.ownership.owners.iter();
    let owners = owners.map(|owner| {
        let mut maintainer = Object::new();
        maintainer.text("name", &owner.to_string());
        // npm prints it.
        maintainer.text("email", "");
        String::from_utf8_lossy(&maintainer.finish()).into_owned()
    });
    let owners: Vec<String> = owners.collect();
    format!("[{}]", owners.join(","))
}

/// Formats a time as JavaScript does, because clients compare and show it.
pub(crate) fn time(ms: u64) -> String {
    const FORMAT: &[BorrowedFormatItem<'_>] =
        format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z");
    OffsetDateTime::from(Timestamp(ms)).format(FORMAT).unwrap_or_default()
}

#[cfg(test)]
pub(super) mod tests {
    use cratekeeper_domain::{
        Checksum, Login, OtherHashes, Owner, Ownership, PackageFile, PackageId, TeamName,
    };
    use insta::assert_snapshot;

    use super::super::{file_name, id};
    use super::*;
    use crate::npm::tarball_url::Layout;

    /// A package with three versions that clients can choose, and two others.
    pub(in super::super) fn package() -> (PackageId, Package) {
        let id = id("@acme/ui").unwrap();
        let mut package = Package {
            created_at_ms: 1_795_262_400_500,
            ownership: Ownership::default(),
            position: 7,
            versions: BTreeMap::new(),
            ..Package::default()
        };
        let login = Login::parse("alice").unwrap();
        let team = TeamName::parse("web").unwrap();
        package.ownership.owners = [login.into(), Owner::Team(team)].into();
        for (sequence, version, mark, message) in [
            (1, "1.2.0", Mark::Usable, "use 1.10"),
            (2, "1.3.0", Mark::Yanked, ""),
            (3, "1.10.0", Mark::Usable, ""),
            (4, "1.4.0", Mark::Removed, "a secret"),
            (5, "2.0.0-rc.1", Mark::Usable, ""),
        ] {
            let name = file_name(&id, version);
            let file = PublishedFile {
                file: PackageFile {
                    name: name.clone(),
                    checksum: Checksum::of(b""),
                    bytes: 0,
                    hashes: Some(Box::new(OtherHashes {
                        md5: [0; 16],
                        sha1: [1; 20],
                        sha512: [2; 64],
                    })),
                    object: None,
                },
                published_at_ms: 1_795_262_400_500 + sequence * 1000,
                published_by: None,
                sequence,
                build: String::new(),
                imported: None,
            };
            let known = PackageVersion {
                files: [(name, file)].into(),
                mark,
                message: message.to_owned(),
                ..PackageVersion::default()
            };
            package.versions.insert(version.to_owned(), known);
        }
        let tags = [("next", "2.0.0-rc.1"), ("old", "1.3.0")];
        let tags = tags.map(|(tag, version)| (tag.to_owned(), version.to_owned()));
        package.dist_tags = tags.into();
        (id, package)
    }

    fn tarballs() -> Tarballs {
        Tarballs { url: "https://crates.example.com/npm".to_owned(), layout: Layout::Usual }
    }

    fn rendered(package: &Package, write: impl Fn(&PackageListing<'_>) -> Vec<u8>) -> String {
        let id = id("@acme/ui").unwrap();
        let facts = br#"{"install":{"bin":{"ui":"x.js"},"hasInstallScript":true},"more":{"license":"MIT"},"files":2,"bytes":30}"#;
        let mut facts = BTreeMap::from([(1, facts.to_vec())]);
        facts.insert(3, br#"{"install":{},"more":{},"files":1,"bytes":2}"#.to_vec());
        let listed =
            PackageListing { id: &id, package, facts: &facts, url: "https://crates.example.com" };
        let document = String::from_utf8(write(&listed)).unwrap();
        assert!(serde_json::from_str::<Value>(&document).is_ok());
        let hashes = ["01".repeat(20), BASE64_STANDARD.encode([2; 64])];
        let short = document.replace(&hashes[0], "SHA-1").replace(&hashes[1], "SHA-512");
        short.replace("},", "},\n")
    }

    #[test]
    fn documents_contain_what_their_readers_need() {
        let (_, package) = package();
        assert_snapshot!(rendered(&package, |it| render(it, &tarballs(), Kind::Full, None)), @r#"
        {"_id":"@acme/ui","_rev":"7","name":"@acme/ui","dist-tags":{"latest":"1.10.0","next":"2.0.0-rc.1"},
        "versions":{"1.2.0":{"name":"@acme/ui","version":"1.2.0","bin":{"ui":"x.js"},
        "hasInstallScript":true,"_id":"@acme/ui@1.2.0","license":"MIT","deprecated":"use 1.10","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.2.0.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512","fileCount":2,"unpackedSize":30}},
        "1.10.0":{"name":"@acme/ui","version":"1.10.0","_id":"@acme/ui@1.10.0","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.10.0.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512","fileCount":1,"unpackedSize":2}},
        "2.0.0-rc.1":{"name":"@acme/ui","version":"2.0.0-rc.1","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-2.0.0-rc.1.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512"}}},
        "time":{"created":"2026-11-21T12:00:00.500Z","modified":"2026-11-21T12:00:05.500Z","1.10.0":"2026-11-21T12:00:03.500Z","1.2.0":"2026-11-21T12:00:01.500Z","1.3.0":"2026-11-21T12:00:02.500Z","2.0.0-rc.1":"2026-11-21T12:00:05.500Z"},
        "maintainers":[{"name":"alice","email":""},
        {"name":"team:web","email":""}],"readme":"Read it at https://crates.example.com/packages/npm:@acme/ui"}
        "#);
        assert_snapshot!(rendered(&package, |it| render(it, &tarballs(), Kind::Abbreviated, None)), @r#"
        {"name":"@acme/ui","dist-tags":{"latest":"1.10.0","next":"2.0.0-rc.1"},
        "versions":{"1.2.0":{"name":"@acme/ui","version":"1.2.0","bin":{"ui":"x.js"},
        "hasInstallScript":true,"deprecated":"use 1.10","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.2.0.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512"}},
        "1.10.0":{"name":"@acme/ui","version":"1.10.0","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.10.0.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512"}},
        "2.0.0-rc.1":{"name":"@acme/ui","version":"2.0.0-rc.1","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-2.0.0-rc.1.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512"}}},
        "modified":"2026-11-21T12:00:05.500Z"}
        "#);
        assert_snapshot!(rendered(&package, |it| render(it, &tarballs(), Kind::Writable, None)), @r#"
        {"_id":"@acme/ui","_rev":"7","name":"@acme/ui","dist-tags":{"latest":"1.10.0","next":"2.0.0-rc.1"},
        "versions":{"1.2.0":{"name":"@acme/ui","version":"1.2.0","deprecated":"use 1.10","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.2.0.tgz"}},
        "1.10.0":{"name":"@acme/ui","version":"1.10.0","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.10.0.tgz"}},
        "2.0.0-rc.1":{"name":"@acme/ui","version":"2.0.0-rc.1","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-2.0.0-rc.1.tgz"}}},
        "time":{"created":"2026-11-21T12:00:00.500Z","modified":"2026-11-21T12:00:05.500Z","1.10.0":"2026-11-21T12:00:03.500Z","1.2.0":"2026-11-21T12:00:01.500Z","1.3.0":"2026-11-21T12:00:02.500Z","2.0.0-rc.1":"2026-11-21T12:00:05.500Z"}}
        "#);
    }

    #[test]
    fn latest_is_always_a_version_that_clients_can_choose() {
        let (_, mut package) = package();
        let with_latest = |package: &mut Package, version: &str| {
            let tag = "latest".to_owned();
            package.dist_tags.insert(tag, version.to_owned());
            let tags: BTreeMap<String, String> =
                serde_json::from_str(&rendered(package, tags)).unwrap();
            tags.get("latest").cloned()
        };
        assert_eq!(with_latest(&mut package, "1.2.0").as_deref(), Some("1.2.0"));
        assert_eq!(with_latest(&mut package, "1.3.0").as_deref(), Some("1.10.0"));
        package.versions.retain(|_, known| known.mark != Mark::Usable);
        assert_eq!(with_latest(&mut package, "1.3.0"), None);
        assert_eq!(latest(&package), None);
        assert_snapshot!(rendered(&package, |it| render(it, &tarballs(), Kind::Full, Some(1_795_262_460_000))), @r#"
        {"_id":"@acme/ui","_rev":"7","name":"@acme/ui","dist-tags":{},
        "versions":{},
        "time":{"created":"2026-11-21T12:00:00.500Z","modified":"2026-11-21T12:00:02.500Z","1.3.0":"2026-11-21T12:00:02.500Z","unpublished":{"time":"2026-11-21T12:01:00.000Z","versions":["1.3.0"]}},
        "maintainers":[{"name":"alice","email":""},
        {"name":"team:web","email":""}],"readme":"Read it at https://crates.example.com/packages/npm:@acme/ui"}
        "#);
    }

    #[test]
    fn clients_can_ask_for_one_version_or_tag() {
        let (_, package) = package();
        let one = |wanted: &str| {
            let render = |it: &PackageListing<'_>| {
                render_version(it, &tarballs(), wanted).unwrap_or_else(|| b"0".to_vec())
            };
            rendered(&package, render)
        };
        assert_snapshot!(one("1.2.0"), @r#"
        {"name":"@acme/ui","version":"1.2.0","bin":{"ui":"x.js"},
        "hasInstallScript":true,"_id":"@acme/ui@1.2.0","license":"MIT","deprecated":"use 1.10","dist":{"tarball":"https://crates.example.com/npm/@acme/ui/-/ui-1.2.0.tgz","shasum":"SHA-1","integrity":"sha512-SHA-512","fileCount":2,"unpackedSize":30}}
        "#);
        assert_eq!(one("latest"), one("1.10.0"));
        assert_eq!(one("next"), one("2.0.0-rc.1"));
        // Yanked, removed, unknown, and a tag whose version was yanked.
        for missing in ["1.3.0", "1.4.0", "9.0.0", "old", "^1.0.0", ""] {
            assert_eq!(one(missing), "0", "{missing}");
        }
    }
}
