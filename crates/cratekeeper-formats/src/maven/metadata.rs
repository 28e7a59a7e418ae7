//! Lists of versions and builds: `maven-metadata.xml`. Clients upload these documents, too, but two concurrent deployments would overwrite each
//! other's.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Mark, MavenOrder, PackageId, PackageVersion, PublishedFile, Timestamp, UNNAMED_BUILD,
};
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

use super::completion::expects_no_main_file;
use super::document::Document;
use super::file_name::{FileName, is_snapshot};
use super::path::Repository;
use super::pom::PomFacts;
use super::upload::coordinates;
use crate::package::PackageListing;

const SECOND: &[BorrowedFormatItem<'_>] =
    format_description!("[year][month][day][hour][minute][second]");

/// Files that belong together: a build of a snapshot, or any other version.
pub(super) type Build<'a> = Vec<(FileName<'a>, &'a PublishedFile)>;

/// Renders the list of versions from which clients choose. Files arrive one by one, so a version is missing until a build can use it.
pub fn versions(package: &PackageListing<'_>, repository: Repository) -> String {
    let usable = listed_versions(package, repository);
    let mut document = Document::about(package);
    document.open("versioning");
    let mut highest_first = usable.iter().rev().map(|(version, _)| version.as_str());
    let latest = highest_first.clone().next();
    let release = highest_first.find(|version| !is_snapshot(version));
    for (name, version) in [("latest", latest), ("release", release)] {
        if let Some(version) = version {
            document.text(name, version);
        }
    }
    document.open("versions");
    for (version, _) in &usable {
        document.text("version", version);
    }
    document.close("versions");
    let files = usable.iter().flat_map(|(_, version)| version.files.values());
    if let Some(time_ms) = files.map(|file| file.published_at_ms).max() {
        document.text("lastUpdated", &formatted(time_ms, SECOND));
    }
    document.close("versioning");
    document.finish()
}

/// Returns the versions from which clients choose, in their order.
pub(super) fn listed_versions<'a>(
    package: &PackageListing<'a>,
    repository: Repository,
) -> Vec<(&'a String, &'a PackageVersion)> {
    let (_, artifact) = coordinates(package.id);
    let versions = package.package.versions.iter();
    let mut usable: Vec<(&String, &PackageVersion)> = versions
        .filter(|(version, known)| known.mark == Mark::Usable && repository.has(version))
        .filter(|(version, known)| {
            let mut builds = builds(artifact, version, known).into_iter();
            builds.any(|build| is_complete(&build, known, package))
        })
        .collect();
    usable.sort_by_cached_key(|(version, _)| MavenOrder::of(version));
    usable
}

/// Renders the newest file of each kind in a snapshot. Returns `None` if there is no such version.
pub fn snapshot(package: &PackageListing<'_>, version: &str) -> Option<String> {
    let (_, artifact) = coordinates(package.id);
    let known = package.package.available(version)?;
    let mut builds = builds(artifact, version, known);
    builds.retain(|build| {
        // Some deployments only add files for another system, without a POM.
        let only_adds_files = !build.iter().any(|(name, _)| name.is_main() || name.is_pom());
        only_adds_files || is_complete(build, known, package)
    });
    let mut document = Document::about(package);
    document.text("version", version);
    document.open("versioning");
    // Gradle requests the POM of this build.
    let has_pom = |build: &&Build<'_>| build.iter().any(|(name, _)| name.is_pom());
    let newest = builds.iter().rfind(has_pom).or(builds.last());
    if let Some((name, file)) = newest.and_then(|build| build.first()) {
        if let Some((time, number)) = name.build.split_once('-') {
            document.open("snapshot");
            document.text("timestamp", time);
            document.text("buildNumber", number);
            document.close("snapshot");
        }
        document.text("lastUpdated", &updated(name, file));
    }
    let files = builds.iter().flatten();
    let newest: BTreeMap<(&str, &str), _> =
        files.map(|(name, file)| ((name.classifier, name.extension), (name, file))).collect();
    document.open("snapshotVersions");
    let base = version.strip_suffix(UNNAMED_BUILD).unwrap_or(version);
    for ((classifier, extension), (name, file)) in newest {
        document.open("snapshotVersion");
        if !classifier.is_empty() {
            document.text("classifier", classifier);
        }
        document.text("extension", extension);
        document.text("value", &format!("{base}{}", name.build));
        document.text("updated", &updated(name, file));
        document.close("snapshotVersion");
    }
    document.close("snapshotVersions");
    document.close("versioning");
    Some(document.finish())
}

/// Returns the time of a snapshot's file. Maven compares it with those in other repositories. An imported file can have none in its name.
fn updated(name: &FileName<'_>, file: &PublishedFile) -> String {
    match name.build.split_once('-') {
        Some((time, _)) => time.replace('.', ""),
        None => formatted(file.published_at_ms, SECOND),
    }
}

/// Returns the newest file that a name without a build means, such as `kit-1.0-SNAPSHOT.jar`. Scripts request these.
pub fn newest_build(
    package: &PackageId,
    version: &str,
    name: &str,
    known: &PackageVersion,
) -> Option<String> {
    let (_, artifact) = coordinates(package);
    let wanted = FileName::parse(artifact, version, name)?;
    if wanted.build != UNNAMED_BUILD {
        return None;
    }
    // Plugins of sbt have each file twice, with different POMs.
    let is_short = |name: &str| !name.starts_with(artifact);
    let files = known.files.iter().filter(|(other, _)| {
        let is_same = |other: FileName<'_>| {
            (other.classifier, other.extension) == (wanted.classifier, wanted.extension)
        };
        is_short(other) == is_short(name)
            && FileName::parse(artifact, version, other).is_some_and(is_same)
    });
    let (newest, file) = files.max_by_key(|(_, file)| file.build_order())?;
    // Until the next deployment, the name means what it has meant in the old repository.
    let is_as_imported = file.imported.is_some() && known.files.contains_key(name);
    Some(if is_as_imported { name } else { newest }.to_owned())
}

/// Returns the builds of a version, the newest last.
pub(super) fn builds<'a>(
    artifact: &str,
    version: &str,
    known: &'a PackageVersion,
) -> Vec<Build<'a>> {
    let mut builds = BTreeMap::<&str, Build<'a>>::new();
    for (name, file) in &known.files {
        if let Some(name) = FileName::parse(artifact, version, name) {
            builds.entry(&file.build).or_default().push((name, file));
        }
    }
    let mut builds: Vec<Build<'_>> = builds.into_values().collect();
    builds.sort_by_cached_key(|build| build.iter().map(|(_, file)| file.build_order()).max());
    builds
}

/// Returns whether a build has its POM, and the files without which the POM is useless. An import brings all files that will ever exist.
pub(super) fn is_complete(
    build: &Build<'_>,
    known: &PackageVersion,
    package: &PackageListing<'_>,
) -> bool {
    if build.iter().any(|(_, file)| file.imported.is_some()) {
        return true;
    }
    let Some((_, pom)) = build.iter().find(|(name, _)| name.is_pom()) else {
        return false;
    };
    let has_classifier = build.iter().any(|(name, _)| !name.classifier.is_empty());
    if has_classifier && expects_no_main_file(known, &pom.build) {
        return true;
    }
    let facts = package.facts.get(&pom.sequence);
    let facts: Option<PomFacts> = facts.and_then(|facts| serde_json::from_slice(facts).ok());
    facts.is_none_or(|facts| {
        let has_main = build.iter().any(|(name, _)| name.is_main());
        let has_module = build.iter().any(|(name, _)| name.is_gradle_module());
        (facts.packaging == "pom" || has_main) && (!facts.has_gradle_module || has_module)
    })
}

/// Formats a time in UTC.
pub(super) fn formatted(time_ms: u64, format: &[BorrowedFormatItem<'_>]) -> String {
    OffsetDateTime::from(Timestamp(time_ms)).format(format).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, Ownership, Package, PackageFile};

    use super::super::completion::completing_file;
    use super::super::folder::render;
    use super::super::is_completed_by;
    use super::*;

    const JAR: &[u8] = br#"{"packaging":"jar"}"#;

    struct Kit {
        package: Package,
        facts: BTreeMap<u64, Vec<u8>>,
    }

    impl Kit {
        fn new() -> Kit {
            let package = Package {
                created_at_ms: 0,
                ownership: Ownership::default(),
                position: 1,
                versions: BTreeMap::new(),
                ..Package::default()
            };
            let facts = BTreeMap::new();
            Kit { package, facts }
        }

        /// Adds a file of `kit` to a version.
        fn add(&mut self, version: &str, ending: &str, facts: &[u8]) {
            let name = format!("kit-{ending}");
            let build = FileName::parse("kit", version, &name).unwrap().build;
            let file = PackageFile {
                name: name.clone(),
                checksum: Checksum::of(b""),
                bytes: 0,
                hashes: None,
                object: None,
            };
            self.add_file(version, build, file, facts);
        }

        fn add_file(&mut self, version: &str, build: &str, file: PackageFile, facts: &[u8]) {
            self.package.position += 1;
            let sequence = self.package.position;
            self.facts.insert(sequence, facts.to_vec());
            let versions = &mut self.package.versions;
            let known = versions.entry(version.to_owned()).or_default();
            let published = PublishedFile {
                build: build.to_owned(),
                file: file.clone(),
                published_at_ms: 1_797_934_500_000 + sequence * 1000,
                published_by: None,
                sequence,
                imported: None,
            };
            known.files.insert(file.name, published);
        }

        fn release(&mut self, version: &str) {
            self.add(version, &format!("{version}.pom"), JAR);
            self.add(version, &format!("{version}.jar"), b"");
        }

        fn render<T>(&self, render: impl FnOnce(&PackageListing<'_>) -> T) -> T {
            render(&PackageListing {
                id: &PackageId::parse("maven:com.acme:kit").unwrap(),
                package: &self.package,
                facts: &self.facts,
                url: "https://crates.example.com",
            })
        }

        fn versions(&self, repository: Repository) -> String {
            self.render(|package| versions(package, repository))
        }

        fn snapshot(&self) -> String {
            self.render(|package| snapshot(package, "1.0-SNAPSHOT")).unwrap()
        }
    }

    #[test]
    fn versions_are_listed_in_their_order_when_they_are_complete() {
        let mut kit = Kit::new();
        for version in ["1.10", "1.9", "2.0-rc1"] {
            kit.release(version);
        }
        kit.add("2.0-SNAPSHOT", "2.0-20261222.101500-1.pom", JAR);
        kit.add("2.0-SNAPSHOT", "2.0-20261222.101500-1.jar", b"");
        // These are still arriving, or were yanked.
        kit.add("3.0", "3.0.pom", JAR);
        kit.add("3.0", "3.0-sources.jar", b"");
        kit.add("3.1", "3.1.jar", b"");
        kit.release("3.2");
        kit.package.versions.get_mut("3.2").unwrap().mark = Mark::Yanked;
        insta::assert_snapshot!(kit.versions(Repository::All), @r#"
        <?xml version="1.0" encoding="UTF-8"?>
        <metadata>
          <groupId>com.acme</groupId>
          <artifactId>kit</artifactId>
          <versioning>
            <latest>2.0-SNAPSHOT</latest>
            <release>2.0-rc1</release>
            <versions>
              <version>1.9</version>
              <version>1.10</version>
              <version>2.0-rc1</version>
              <version>2.0-SNAPSHOT</version>
            </versions>
            <lastUpdated>20261222101509</lastUpdated>
          </versioning>
        </metadata>
        "#);

        let releases = kit.versions(Repository::Releases);
        assert!(releases.contains("<latest>2.0-rc1</latest>") && !releases.contains("SNAPSHOT"));
        let snapshots = kit.versions(Repository::Snapshots);
        assert!(snapshots.contains("SNAPSHOT") && !snapshots.contains("2.0-rc1"));

        let listed = |kit: &Kit| {
            let list = kit.versions(Repository::All);
            list.contains("<release>4</release>")
        };
        kit.add("4", "4.pom", br#"{"packaging":"jar","has_gradle_module":true}"#);
        kit.add("4", "4.jar", b"");
        assert!(!listed(&kit));
        kit.add("4", "4.module", b"");
        assert!(listed(&kit));
        let mut parent = Kit::new();
        parent.add("4", "4.pom", br#"{"packaging":"pom"}"#);
        assert!(listed(&parent));
    }

    #[test]
    fn only_the_last_missing_file_completes_a_version() {
        let mut kit = Kit::new();
        let version = "1.0-SNAPSHOT";
        for (version, ending, facts) in [
            ("1.0", "1.0-sources.jar", b"".as_slice()),
            ("1.0", "1.0.pom", JAR),
            ("1.0", "1.0.jar", b""),
            ("1.0", "1.0-javadoc.jar", b""),
            (version, "1.0-20261222.101500-1.pom", JAR),
            (version, "1.0-20261222.101500-1.jar", b""),
            (version, "1.0-20261222.111500-2.jar", b""),
            (version, "1.0-20261222.111500-2.pom", JAR),
        ] {
            kit.add(version, ending, facts);
        }
        let completing = |version: &str| {
            let uploads = 2..=kit.package.position;
            let is_completed_by =
                |upload: &u64| kit.render(|package| is_completed_by(package, version, *upload));
            uploads.filter(is_completed_by).collect::<Vec<u64>>()
        };
        assert_eq!(completing("1.0"), [4]);
        // Each build counts, whatever its predecessors contain.
        assert_eq!(completing(version), [7, 9]);
    }

    #[test]
    fn folders_say_when_something_was_published() {
        let mut kit = Kit::new();
        kit.release("1.10");
        kit.release("1.9");
        kit.add("2.0", "2.0.pom", JAR);
        let folder = |version, prefix| {
            kit.render(|package| render(package, Repository::All, version, prefix))
        };
        insta::assert_snapshot!(folder(None, "kit/").unwrap(), @r#"
        <!DOCTYPE html>
        <html lang="en"><head><meta charset="utf-8"><title>com.acme:kit</title></head>
        <body><h1>com.acme:kit</h1><pre>
        <a href="kit/1.9/" title="1.9/">1.9/</a>  2026-12-22 10:15
        <a href="kit/1.10/" title="1.10/">1.10/</a>  2026-12-22 10:15
        </pre></body></html>
        "#);
        let files = folder(Some("2.0"), "").unwrap();
        assert!(
            files.contains("\n<a href=\"kit-2.0.pom\" title=\"kit-2.0.pom\">kit-2.0.pom</a>  2026"),
            "{files}"
        );
        assert_eq!(folder(Some("3.0"), ""), None);
        let snapshots =
            |version| kit.render(|package| render(package, Repository::Snapshots, version, ""));
        assert!(!snapshots(None).unwrap().contains("1.9"));
        assert_eq!(snapshots(Some("2.0")), None);
    }

    #[test]
    fn builds_of_a_snapshot_are_never_mixed() {
        let mut kit = Kit::new();
        let version = "1.0-SNAPSHOT";
        assert_eq!(kit.render(|package| snapshot(package, version)), None);
        for ending in [".pom", ".jar", "-tests.jar"] {
            kit.add(version, &format!("1.0-20261222.101500-1{ending}"), JAR);
        }
        let first = kit.snapshot();
        insta::assert_snapshot!(first, @r#"
        <?xml version="1.0" encoding="UTF-8"?>
        <metadata>
          <groupId>com.acme</groupId>
          <artifactId>kit</artifactId>
          <version>1.0-SNAPSHOT</version>
          <versioning>
            <snapshot>
              <timestamp>20261222.101500</timestamp>
              <buildNumber>1</buildNumber>
            </snapshot>
            <lastUpdated>20261222101500</lastUpdated>
            <snapshotVersions>
              <snapshotVersion>
                <extension>jar</extension>
                <value>1.0-20261222.101500-1</value>
                <updated>20261222101500</updated>
              </snapshotVersion>
              <snapshotVersion>
                <extension>pom</extension>
                <value>1.0-20261222.101500-1</value>
                <updated>20261222101500</updated>
              </snapshotVersion>
              <snapshotVersion>
                <classifier>tests</classifier>
                <extension>jar</extension>
                <value>1.0-20261222.101500-1</value>
                <updated>20261222101500</updated>
              </snapshotVersion>
            </snapshotVersions>
          </versioning>
        </metadata>
        "#);
        kit.add(version, "1.0-20261222.111500-2.pom", JAR);
        assert_eq!(kit.snapshot(), first);
        kit.add(version, "1.0-20261222.111500-2.jar", b"");
        let second = kit.snapshot();
        assert_eq!(second.matches("1.0-20261222.111500-2").count(), 2);
        assert_eq!(second.matches("1.0-20261222.101500-1").count(), 1);
        // Another machine adds a file for its system.
        kit.add(version, "1.0-20261222.111600-3-macos.jar", b"");
        let third = kit.snapshot();
        assert_eq!(third.matches("1.0-20261222.111600-3").count(), 1);
        assert!(third.contains("<buildNumber>2</buildNumber>"), "{third}");
    }

    #[test]
    fn an_artifact_without_a_main_file_is_complete_when_its_client_says_so() {
        let mut kit = Kit::new();
        let snapshot = "1.0-SNAPSHOT";
        for (version, build, prefix) in
            [("1.0", "", "1.0"), (snapshot, "20261222.101500-1", "1.0-20261222.101500-1")]
        {
            let completing = |kit: &Kit| kit.render(|it| completing_file(it, version, build));
            kit.add(version, &format!("{prefix}.pom"), JAR);
            kit.add(version, &format!("{prefix}-linux.jar"), b"");
            let is_listed = |kit: &Kit| match build {
                "" => kit.versions(Repository::Releases).contains("<version>"),
                _ => kit.snapshot().contains("<buildNumber>"),
            };
            assert!(!is_listed(&kit), "{version}");
            let file = completing(&kit).unwrap();
            kit.add_file(version, build, file, b"");
            assert!(is_listed(&kit), "{version}");
            assert_eq!(completing(&kit), None, "{version}");
            let upload = kit.package.position;
            for (upload, expected) in [(upload - 1, false), (upload, true)] {
                let completes = kit.render(|package| is_completed_by(package, version, upload));
                assert_eq!(completes, expected, "{version}");
            }
            let folder = kit.render(|kit| render(kit, Repository::All, Some(version), ""));
            assert!(!folder.unwrap().contains("maven-metadata"), "{version}");
        }
        kit.release("2.0");
        // Maven 4 sends each POM of a parent twice.
        kit.add("3.0", "3.0.pom", br#"{"packaging":"pom"}"#);
        kit.add("3.0", "3.0-build.pom", b"");
        for complete in ["2.0", "3.0"] {
            assert_eq!(kit.render(|it| completing_file(it, complete, "")), None);
        }
    }

    #[test]
    fn a_list_that_arrives_early_waits_for_a_file_with_a_classifier() {
        let mut kit = Kit::new();
        let completing = |kit: &Kit| kit.render(|it| completing_file(it, "1.0", ""));
        kit.add("1.0", "1.0.pom", JAR);
        kit.add_file("1.0", "", completing(&kit).unwrap(), b"");
        assert_eq!(completing(&kit), None);
        assert!(!kit.versions(Repository::All).contains("<version>"));
        kit.add("1.0", "1.0-linux.jar", b"");
        assert!(kit.versions(Repository::All).contains("<version>"));
        assert!(kit.render(|it| is_completed_by(it, "1.0", kit.package.position)));
    }

    #[test]
    fn a_snapshot_without_a_build_is_the_newest_one() {
        let mut kit = Kit::new();
        let version = "1.0-SNAPSHOT";
        for build in ["1.0-20261222.101500-9", "1.0-20261222.111500-10"] {
            kit.add(version, &format!("{build}.jar"), b"");
            kit.add(version, &format!("{build}-tests.jar"), b"");
        }
        let known = &kit.package.versions[version];
        let id = PackageId::parse("maven:com.acme:kit").unwrap();
        let newest = |name| newest_build(&id, version, name, known);
        let expected = Some("kit-1.0-20261222.111500-10.jar");
        assert_eq!(newest("kit-1.0-SNAPSHOT.jar").as_deref(), expected);
        assert_eq!(newest("kit-1.0-SNAPSHOT.pom"), None);
        assert_eq!(newest("kit-1.0-20261222.101500-9.jar"), None);
    }
}
