//! Validates files that Maven and Gradle upload, one at a time. Only POMs are read: clients decide what all other files contain.

use std::io::Read;

use cratekeeper_domain::limits::POM_BYTES_MAX;
use cratekeeper_domain::rejection::too_large;
use cratekeeper_domain::{PackageId, Rejection, UNNAMED_BUILD, decode_text};

use super::file_name::{FileName, is_time, without_sbt};
use super::pom::Pom;
use crate::package::ValidatedFile;

/// Validates a file with this name in the folder of a version. Gradle always sends a `.module` file after a POM that mentions one. Other clients send
/// copies of such POMs, often alone.
pub fn upload(
    package: &PackageId,
    version: &str,
    name: &str,
    by_gradle: bool,
    content: &mut impl Read,
) -> Result<ValidatedFile, Rejection> {
    let sender = if by_gradle { Sender::Gradle } else { Sender::OtherClient };
    validate(package, version, name, sender, content)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sender {
    Gradle,
    OtherClient,
    Import,
}

pub(super) fn validate(
    package: &PackageId,
    version: &str,
    name: &str,
    sender: Sender,
    content: &mut impl Read,
) -> Result<ValidatedFile, Rejection> {
    let (_, artifact) = coordinates(package);
    let parsed = FileName::parse(artifact, version, name);
    let build = parsed.map_or("", |parsed| parsed.build);
    let mut file = ValidatedFile {
        package: package.clone(),
        version: version.to_owned(),
        file_name: name.to_owned(),
        description: String::new(),
        facts: Vec::new(),
        build: build.to_owned(),
        more_files: Vec::new(),
    };
    if parsed.is_some_and(|parsed| parsed.is_pom()) {
        let bytes = read_pom(content)?;
        let pom = match Pom::parse(&bytes) {
            // Maven tolerates more than this parser. Without the POM, builds would get the JAR, but not its dependencies.
            Err(_) if sender == Sender::Import && has_project(&bytes) => return Ok(file),
            read => read?,
        };
        if sender != Sender::Import {
            // The description is stored forever, so its author should correct the encoding now.
            decode_text(&bytes)
                .map_err(|error| Rejection::invalid(format!("invalid POM: {error}")))?;
            must_match_path(&pom, &file)?;
        }
        file.description = pom.description();
        let mut facts = pom.facts();
        facts.has_gradle_module &= sender == Sender::Gradle;
        file.facts = serde_json::to_vec(&facts).unwrap_or_default();
    }
    Ok(file)
}

fn must_match_path(pom: &Pom, file: &ValidatedFile) -> Result<(), Rejection> {
    let (group, artifact) = coordinates(&file.package);
    let version = file.version.as_str();
    let base = version.strip_suffix(UNNAMED_BUILD).unwrap_or(version);
    let exact = format!("{base}{}", file.build);
    let of_plugin = without_sbt(artifact).unwrap_or(artifact);
    pom.check(&[("groupId", &[group]), ("artifactId", &[artifact, of_plugin])])?;
    // Some old releases were copied into a folder with the time of their build.
    if !is_time(version) {
        pom.check(&[("version", &[version, &exact])])?;
    }
    Ok(())
}

/// Returns the group and the name of an artifact.
pub(super) fn coordinates(package: &PackageId) -> (&str, &str) {
    package.name().split_once(':').unwrap_or_default()
}

fn read_pom(content: &mut impl Read) -> Result<Vec<u8>, Rejection> {
    let mut bytes = Vec::new();
    let read = content.take(POM_BYTES_MAX + 1).read_to_end(&mut bytes);
    read.map_err(|error| Rejection::invalid(format!("cannot read the POM: {error}")))?;
    if POM_BYTES_MAX < bytes.len() as u64 {
        return too_large(format!("the POM is too large: maximum {} MiB", POM_BYTES_MAX >> 20));
    }
    Ok(bytes)
}

fn has_project(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes).contains("<project")
}

#[cfg(test)]
mod tests {
    use super::*;

    const POM: &str = "<project><groupId>com.acme</groupId><artifactId>kit</artifactId><version>1-SNAPSHOT</version>
        <packaging>war</packaging><name>Kit</name></project>";

    fn send(version: &str, name: &str, content: &[u8]) -> Result<ValidatedFile, String> {
        let package = PackageId::parse("maven:com.acme:kit").unwrap();
        let uploaded = upload(&package, version, name, false, &mut &content[..]);
        uploaded.map_err(|rejection| rejection.sentence)
    }

    #[test]
    fn a_pom_describes_its_version() {
        for name in ["kit-1-20261222.101500-3.pom", "kit-1-20261222.101500-3.war"] {
            let file = send("1-SNAPSHOT", name, POM.as_bytes()).unwrap();
            assert_eq!(file.build, "20261222.101500-3");
            assert_eq!((&*file.version, &*file.file_name), ("1-SNAPSHOT", name));
            let expected =
                if name.ends_with("pom") { ("Kit", r#"{"packaging":"war"}"#) } else { ("", "") };
            let facts = String::from_utf8(file.facts).unwrap();
            assert_eq!((&*file.description, &*facts), expected);
        }
        let unnamed = send("1-SNAPSHOT", "kit-1-SNAPSHOT.pom", POM.as_bytes()).unwrap();
        assert_eq!(unnamed.build, UNNAMED_BUILD);
        assert!(send("20041127.091804", "kit-20041127.091804.pom", POM.as_bytes()).is_ok());
        assert_eq!(send("1.0", "README.txt", b"").unwrap().build, "");
        // Some programs write the exact version of the build.
        let exact = POM.replace("1-SNAPSHOT", "1-20261222.101500-3");
        let name = "kit-1-20261222.101500-3.pom";
        assert!(send("1-SNAPSHOT", name, exact.as_bytes()).is_ok());
    }

    #[test]
    fn only_an_import_tolerates_an_undeclared_encoding() {
        let pom: &[u8] = b"<project><artifactId>kit</artifactId>\n<name>B\xfcro</name></project>";
        insta::assert_snapshot!(send("1.0", "kit-1.0.pom", pom).unwrap_err(), @"invalid POM: line 2 is not valid UTF-8. Save the file as UTF-8");

        let package = PackageId::parse("maven:com.acme:kit").unwrap();
        let file = validate(&package, "1.0", "kit-1.0.pom", Sender::Import, &mut &pom[..]).unwrap();
        assert_eq!(file.description, "B\u{fffd}ro");
    }

    #[test]
    fn only_gradle_sends_a_module_after_such_a_pom() {
        let package = PackageId::parse("maven:com.acme:kit").unwrap();
        let pom = "<!-- do_not_remove: published-with-gradle-metadata --><project><artifactId>kit</artifactId></project>";
        for (by_gradle, expected) in [
            (true, r#"{"packaging":"jar","has_gradle_module":true}"#),
            (false, r#"{"packaging":"jar"}"#),
        ] {
            let name = "kit-1.0.pom";
            let file = upload(&package, "1.0", name, by_gradle, &mut pom.as_bytes()).unwrap();
            assert_eq!(String::from_utf8(file.facts).unwrap(), expected);
        }
    }

    #[test]
    fn the_pom_of_an_sbt_plugin_has_a_shorter_name_than_its_folder() {
        let package = PackageId::parse("maven:com.acme:sbt-kit_2.12_1.0").unwrap();
        for (name, is_valid) in [("sbt-kit", true), ("sbt-kit_2.12_1.0", true), ("kit", false)] {
            let pom = format!("<project><artifactId>{name}</artifactId></project>");
            let content = &mut pom.as_bytes();
            let sent = upload(&package, "1.0", "sbt-kit-1.0.pom", false, content);
            assert_eq!(sent.is_ok(), is_valid, "{name}");
        }
    }

    #[test]
    fn files_that_cannot_be_used_are_rejected() {
        insta::assert_snapshot!(send("1.0", "kit-1.0.pom", POM.as_bytes()).unwrap_err(), @"invalid POM: its version is `1-SNAPSHOT`, but the URL contains `1.0`");
        let large = vec![b' '; POM_BYTES_MAX as usize + 1];
        insta::assert_snapshot!(send("1.0", "kit-1.0.pom", &large).unwrap_err(), @"the POM is too large: maximum 8 MiB");
    }

    #[test]
    fn only_an_import_keeps_a_pom_that_cannot_be_parsed() {
        let package = PackageId::parse("maven:com.acme:kit").unwrap();
        let pom = "<project><artifactId>kit</artifactId></project> and more";
        assert!(send("1", "kit-1.pom", pom.as_bytes()).is_err());
        let content = &mut pom.as_bytes();
        assert!(validate(&package, "1", "kit-1.pom", Sender::Import, content).is_ok());
    }
}
