//! Fuzzes what clients of Maven repositories send: paths and POMs.

use cratekeeper_domain::limits::{DESCRIPTION_CHARS_MAX, FACTS_BYTES_MAX};
use cratekeeper_domain::{
    Checksum, Ownership, Package, PackageFile, PackageId, PackageVersion, PublishedFile,
};
use cratekeeper_formats::maven::path::{self, Part, Repository};
use cratekeeper_formats::maven::public;
use cratekeeper_formats::maven::{metadata, upload};
use cratekeeper_formats::package::PackageListing;
use cratekeeper_formats::public::AvailabilityMap;

use super::{imports, must_be_a_sentence};

/// Each artifact has only one path, and lists of versions stay valid whatever their names are.
pub(super) fn path(bytes: &[u8]) {
    super::old_addresses::path(bytes);
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    imports::names(text);
    let parsed = match path::parse(text) {
        Ok(parsed) => parsed,
        Err(refused) => return must_be_a_sentence(&refused.sentence),
    };
    let (group, artifact) = parsed.package.name().split_once(':').expect("two names");
    let folder = format!("{}/{artifact}", group.replace('.', "/"));
    let file = match parsed.part {
        Part::Versions => format!("{folder}/maven-metadata.xml"),
        Part::Builds { version } => format!("{folder}/{version}/maven-metadata.xml"),
        Part::File { version, name } => format!("{folder}/{version}/{name}"),
    };
    let ending = text.strip_prefix(&*file).expect("the same path");
    assert_eq!(ending.is_empty(), parsed.hash.is_none(), "{ending}");
    if let Part::File { version, name } = parsed.part {
        list(&parsed.package, version, name);
    }
}

fn list(id: &PackageId, version: &str, name: &str) {
    let pom = "<project><artifactId>${x}</artifactId><packaging>pom</packaging></project>";
    let uploaded = upload::upload(id, version, name, true, &mut pom.as_bytes());
    let Ok(uploaded) = uploaded else {
        return;
    };
    let file = PublishedFile {
        file: PackageFile {
            name: name.to_owned(),
            checksum: Checksum::of(b""),
            bytes: 0,
            hashes: None,
            object: None,
        },
        published_at_ms: 0,
        published_by: None,
        sequence: 1,
        build: uploaded.build,
        imported: None,
    };
    let known =
        PackageVersion { files: [(name.to_owned(), file)].into(), ..PackageVersion::default() };
    let package = Package {
        created_at_ms: 0,
        ownership: Ownership::default(),
        position: 1,
        versions: [(version.to_owned(), known)].into(),
        ..Package::default()
    };
    let listed =
        PackageListing { id, package: &package, facts: &[(1, uploaded.facts)].into(), url: "" };
    let builds = metadata::snapshot(&listed, version).expect("the version exists");
    for document in [metadata::versions(&listed, Repository::All), builds] {
        let opened = document.matches('<').count();
        assert_eq!(opened, document.matches('>').count(), "{document}");
        assert!(!document.contains('&'), "{document}");
    }
}

/// The bytes also count as a list and as a checksum of an upstream.
pub(super) fn pom(bytes: &[u8]) {
    public_answers(bytes);
    imports::version("maven:com.acme:kit", "1.0", None, &[("kit-1.0.pom", bytes)]);
    let id = PackageId::parse("maven:com.acme:kit").expect("an ID");
    match upload::upload(&id, "1.0", "kit-1.0.pom", true, &mut &bytes[..]) {
        Ok(file) => {
            assert!(file.description.chars().count() <= DESCRIPTION_CHARS_MAX);
            assert!(!file.description.contains(char::is_control));
            assert!(file.facts.len() <= FACTS_BYTES_MAX);
        }
        Err(refused) => must_be_a_sentence(&refused.sentence),
    }
}

fn public_answers(bytes: &[u8]) {
    drop(public::license(bytes));
    for ending in public::CHECKSUM_ENDINGS {
        drop(public::read_checksum(ending, bytes));
    }
    let mut list = match public::read("org.example:kit", bytes) {
        Ok(list) => list,
        Err(refused) => return must_be_a_sentence(&refused.sentence),
    };
    for version in &mut list.versions {
        version.is_listed = true;
    }
    let rendered = public::render("org.example:kit", &list, &AvailabilityMap::default());
    let again = public::read("org.example:kit", &rendered).expect("clients get a valid list");
    assert_eq!(again.versions.len(), list.versions.len());
    assert_eq!(again.notes.get("plugins"), list.notes.get("plugins"));
}

pub(super) fn path_seeds() -> Vec<Vec<u8>> {
    let paths = [
        "com/acme/kit/1.0/kit-1.0.jar",
        "com/acme/kit/1.0/kit-1.0.pom",
        "com/acme/kit/1.0/kit-1.0-sources.tar.gz.asc.sha512",
        "com/acme/kit/1.0-SNAPSHOT/kit-1.0-20261222.101500-3.pom",
        "com/acme/kit/1.0-SNAPSHOT/maven-metadata.xml",
        "com/acme/kit/maven-metadata.xml.sha1",
        "com/acme/sbt-kit_2.12_1.0/1.0/sbt-kit-1.0.jar",
        "com/acme/kit/1.0/README.txt",
        "%40acme%2Fui/-/1.0.0/ui-1.0.0.tgz",
        "+f/0a1/%2e/acme-kit-1.0.tar.gz.metadata",
    ];
    paths.map(|path| path.as_bytes().to_vec()).into()
}

pub(super) fn pom_seeds() -> Vec<Vec<u8>> {
    let pom = r#"<?xml version="1.0" encoding="UTF-8"?>
<!-- do_not_remove: published-with-gradle-metadata -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <parent><groupId>com.acme</groupId><artifactId>all</artifactId><version>1.0</version></parent>
  <artifactId>kit</artifactId>
  <packaging>war</packaging>
  <description>${what} &amp; <![CDATA[<more>]]> &#x21;</description>
  <properties><what>${project.artifactId}s</what></properties>
</project>"#;
    let list = "<metadata><versioning><release>1.1</release><versions><version>1.0</version><version>1.1</version></versions></versioning>
<plugins><plugin><prefix>kit</prefix><artifactId>kit-maven-plugin</artifactId></plugin></plugins></metadata>";
    vec![pom.into(), list.into()]
}
