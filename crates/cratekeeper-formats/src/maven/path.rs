//! Paths in a Maven repository, such as `com/acme/kit/1.0/kit-1.0.jar`.

use cratekeeper_domain::{Format, PackageId, Rejection, shown};

use super::file_name::{FileName, is_snapshot};
use super::hash;
use super::upload::coordinates;
use crate::public::Algorithm;

/// Name of the documents that list versions and builds. The server renders them.
pub(super) const METADATA: &str = "maven-metadata.xml";

/// What people choose from when they create a project.
pub const ARCHETYPES: &str = "archetype-catalog.xml";

/// Endings of files that builds use.
const ARTIFACTS: [&str; 8] = [".aar", ".ear", ".jar", ".klib", ".module", ".pom", ".war", ".zip"];

/// What a path below `/maven/` names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MavenPath<'a> {
    pub package: PackageId,
    pub part: Part<'a>,
    /// The path is that of a hash.
    pub hash: Option<Algorithm>,
}

impl MavenPath<'_> {
    /// Returns whether the path can also be that of a folder. `com/acme/b2b/kit` looks like a file `kit` in the version `b2b` of `com:acme`.
    pub fn could_be_folder(&self) -> bool {
        let (_, artifact) = coordinates(&self.package);
        match self.part {
            Part::File { version, name } => FileName::parse(artifact, version, name).is_none(),
            Part::Versions | Part::Builds { .. } => false,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part<'a> {
    /// The document about all versions.
    Versions,
    /// The document about the builds of a snapshot.
    Builds {
        version: &'a str,
    },
    File {
        version: &'a str,
        name: &'a str,
    },
}

/// What clients find below an address. Each version is in the first one, and in one of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repository {
    All,
    Releases,
    Snapshots,
}

impl Repository {
    /// Splits a path without `/maven/`, such as `releases/com/acme/kit/maven-metadata.xml`.
    pub fn split(path: &str) -> (Repository, &str) {
        let own = [("releases/", Repository::Releases), ("snapshots/", Repository::Snapshots)];
        let found = own.into_iter().find_map(|(start, it)| Some((it, path.strip_prefix(start)?)));
        found.unwrap_or((Repository::All, path))
    }

    pub fn has(self, version: &str) -> bool {
        match self {
            Repository::All => true,
            Repository::Releases => !is_snapshot(version),
            Repository::Snapshots => is_snapshot(version),
        }
    }
}

/// Parses a path without `/maven/`. All rejections explain what a client that uploads a file should do instead.
pub fn parse(path: &str) -> Result<MavenPath<'_>, Rejection> {
    let (folder, name) = path.rsplit_once('/').ok_or_else(|| invalid(path))?;
    let (name, hash) = hash::split(name);
    let (parent, last) = folder.rsplit_once('/').ok_or_else(|| invalid(path))?;
    if name == METADATA && !is_snapshot(last) {
        return Ok(MavenPath { package: package(parent, last)?, part: Part::Versions, hash });
    }
    let (group, artifact) = parent.rsplit_once('/').ok_or_else(|| invalid(path))?;
    let package = package(group, artifact)?;
    let version = last;
    let is_file = is_file_name(name)
        && (FileName::parse(artifact, version, name).is_some() || is_other_file(version, name));
    let part = match name {
        _ if !is_file_name(version) => return Err(invalid(path)),
        METADATA => Part::Builds { version },
        _ if is_file => Part::File { version, name },
        _ => return Err(invalid(path)),
    };
    Ok(MavenPath { package, part, hash })
}

/// Returns whether a file signs another one. Each signature of the same file is different.
pub fn is_signature(name: &str) -> bool {
    [".asc", ".sigstore", ".sigstore.json"].iter().any(|ending| name.ends_with(ending))
}

/// Returns the group whose plugins a path lists, and the hash of the list if the path is that of a hash. Paths to the versions of an artifact look the
/// same, so try these first.
pub fn group(path: &str) -> Option<(String, Option<Algorithm>)> {
    let (folder, name) = path.rsplit_once('/')?;
    let (name, hash) = hash::split(name);
    let group = folder.replace('/', ".");
    let is_valid = PackageId::new(Format::Maven, &format!("{group}:x")).is_ok();
    let is_group = name == METADATA && !folder.contains('.') && is_valid;
    is_group.then_some((group, hash))
}

/// Returns whether only clients of a Maven repository request a path. It begins with a slash.
pub fn is_artifact(path: &str) -> bool {
    let (path, _) = hash::split(path);
    let mut parts = path.rsplitn(4, '/');
    let (Some(name), Some(version), Some(artifact)) = (parts.next(), parts.next(), parts.next())
    else {
        return false;
    };
    let is_file = || {
        let is_known = ARTIFACTS.iter().any(|ending| name.ends_with(ending));
        is_known && FileName::parse(artifact, version, name).is_some()
    };
    parts.next().is_some_and(|group| !group.is_empty()) && (name == METADATA || is_file())
}

/// Each package has only one path, so dots cannot replace the slashes in its group.
fn package(group: &str, artifact: &str) -> Result<PackageId, Rejection> {
    if group.contains('.') {
        return Err(Rejection::invalid(format!(
            "invalid group `{}` in a path: write `{}`",
            shown(group),
            shown(&group.replace('.', "/"))
        )));
    }
    let name = format!("{}:{artifact}", group.replace('/', "."));
    PackageId::new(Format::Maven, &name)
}

/// Clients create files with these names in their caches, so they must be valid on all systems.
pub(super) fn is_file_name(text: &str) -> bool {
    let is_forbidden =
        |c: char| c.is_control() || c.is_whitespace() || r#"\/:"<>|?*[](){},&'"#.contains(c);
    !text.is_empty() && !text.starts_with('.') && !text.contains(is_forbidden)
}

/// Returns whether a file can be next to those of a version without having its name, such as `README.txt`. Clients find artifacts only by their
/// name, so these must have it. A folder without digits is none of a version.
fn is_other_file(version: &str, name: &str) -> bool {
    let is_artifact = ARTIFACTS.iter().any(|ending| name.ends_with(ending));
    let is_version = version.contains(|c: char| c.is_ascii_digit()) || is_snapshot(version);
    is_version && !is_artifact && !name.starts_with(version)
}

fn invalid(path: &str) -> Rejection {
    if path.ends_with(".html") || path.ends_with(".css") {
        return Rejection::invalid(format!(
            "cannot store `{}`: a website does not belong here; to publish it as a file of the version, run `mvn org.apache.maven.plugins:maven-site-plugin:3.21.0:jar deploy`",
            shown(path)
        ));
    }
    if path == ARCHETYPES {
        return Rejection::invalid(
            "cannot store a list of archetypes; name one of yours with `mvn archetype:generate -DarchetypeGroupId=GROUP -DarchetypeArtifactId=NAME -DarchetypeVersion=VERSION`",
        );
    }
    Rejection::invalid(format!(
        "invalid path `{}`: expected GROUP/ARTIFACT/VERSION/FILE, such as `com/acme/kit/1.0/kit-1.0.jar`",
        shown(path)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_names_a_file_or_a_list() {
        let jar = Part::File { version: "1.0", name: "kit-1.0.jar" };
        let build = Part::File { version: "1.0-SNAPSHOT", name: "kit-1.0-20261222.101500-3.jar" };
        let version = "1.0-SNAPSHOT";
        for (path, part, hash) in [
            ("com/acme/kit/1.0/kit-1.0.jar", jar, None),
            ("com/acme/kit/1.0/kit-1.0.jar.sha1", jar, Some(Algorithm::Sha1)),
            ("com/acme/kit/maven-metadata.xml", Part::Versions, None),
            ("com/acme/kit/maven-metadata.xml.md5", Part::Versions, Some(Algorithm::Md5)),
            ("com/acme/kit/1.0-SNAPSHOT/maven-metadata.xml", Part::Builds { version }, None),
            ("com/acme/kit/1.0-SNAPSHOT/kit-1.0-20261222.101500-3.jar", build, None),
        ] {
            let package = PackageId::parse("maven:com.acme:kit").unwrap();
            let expected = MavenPath { package, part, hash };
            assert_eq!(parse(path), Ok(expected), "{path}");
        }
    }

    #[test]
    fn some_files_have_no_version_in_their_name() {
        for (path, is_file) in [
            ("com/acme/kit/1.0/README.txt", true),
            ("com/acme/kit/1.0-SNAPSHOT/ivy-1.0-SNAPSHOT.xml", true),
            ("com/acme/kit/SNAPSHOT/LICENSE", true),
            ("com/acme/kit/1.0/kit.jar", false),
            ("com/acme/kit/1.0/.hidden", false),
            // Only the registry itself creates files with such names.
            ("com/acme/kit/1.0/maven-metadata.xml of 1.0", false),
            ("com/acme/kit2/kit2-1.0.tar.gz", false),
            ("com/acme/kit/site/index.html", false),
        ] {
            assert_eq!(parse(path).is_ok(), is_file, "{path}");
        }
    }

    #[test]
    fn only_some_paths_are_certainly_those_of_artifacts() {
        for (path, is_artifact) in [
            ("/com/acme/kit/1.0/kit-1.0.pom", true),
            ("/com/acme/kit/1.0/kit-1.0.jar.sha1", true),
            ("/com/acme/kit/maven-metadata.xml", true),
            ("/crates/kit/1.0.0/README.txt", false),
            ("/crates/kit/1.0.0/kit-1.0.0.crate", false),
            ("/kit/1.0/kit-1.0.jar", false),
            ("/maven-metadata.xml", false),
            ("/", false),
        ] {
            assert_eq!(super::is_artifact(path), is_artifact, "{path}");
        }
    }

    #[test]
    fn releases_and_snapshots_have_addresses_of_their_own() {
        for (path, expected, releases, snapshots) in [
            ("com/acme/kit", Repository::All, true, true),
            ("releases/com/acme/kit", Repository::Releases, true, false),
            ("snapshots/com/acme/kit", Repository::Snapshots, false, true),
        ] {
            assert_eq!(Repository::split(path), (expected, "com/acme/kit"));
            assert_eq!(expected.has("1.0"), releases, "{path}");
            assert_eq!(expected.has("1.0-SNAPSHOT"), snapshots, "{path}");
        }
    }

    #[test]
    fn groups_have_metadata_too() {
        let acme = "acme".to_owned();
        assert!(parse("acme/maven-metadata.xml").is_err());
        assert_eq!(group("acme/maven-metadata.xml"), Some((acme.clone(), None)));
        let sha1 = Some((acme, Some(Algorithm::Sha1)));
        assert_eq!(group("acme/maven-metadata.xml.sha1"), sha1);
        let nested = Some(("com.acme".to_owned(), None));
        assert_eq!(group("com/acme/maven-metadata.xml"), nested);
        for path in ["acme/kit-1.0.pom", "maven-metadata.xml", "/maven-metadata.xml"] {
            assert_eq!(group(path), None, "{path}");
        }
    }

    #[test]
    fn errors_show_the_right_path() {
        let error = |path| parse(path).unwrap_err().sentence;
        insta::assert_snapshot!(error("kit-1.0.jar"), @"invalid path `kit-1.0.jar`: expected GROUP/ARTIFACT/VERSION/FILE, such as `com/acme/kit/1.0/kit-1.0.jar`");
        insta::assert_snapshot!(error("com/acme/kit/kit-1.0.jar"), @"invalid path `com/acme/kit/kit-1.0.jar`: expected GROUP/ARTIFACT/VERSION/FILE, such as `com/acme/kit/1.0/kit-1.0.jar`");
        insta::assert_snapshot!(error("com.acme/kit/1.0/kit-1.0.jar"), @"invalid group `com.acme` in a path: write `com/acme`");
        insta::assert_snapshot!(error("com/acme/kit/1.0/kit.jar"), @"invalid path `com/acme/kit/1.0/kit.jar`: expected GROUP/ARTIFACT/VERSION/FILE, such as `com/acme/kit/1.0/kit-1.0.jar`");
        insta::assert_snapshot!(error("com/acme/kit/../kit-...jar"), @"invalid path `com/acme/kit/../kit-...jar`: expected GROUP/ARTIFACT/VERSION/FILE, such as `com/acme/kit/1.0/kit-1.0.jar`");
        insta::assert_snapshot!(error("com//kit/1.0/kit-1.0.jar"), @"invalid name `com.:kit` of a Maven artifact: expected a name such as `com.acme:kit`");
        insta::assert_snapshot!(error("com/acme/kit/site/css/index.html"), @"cannot store `com/acme/kit/site/css/index.html`: a website does not belong here; to publish it as a file of the version, run `mvn org.apache.maven.plugins:maven-site-plugin:3.21.0:jar deploy`");
        insta::assert_snapshot!(error(ARCHETYPES), @"cannot store a list of archetypes; name one of yours with `mvn archetype:generate -DarchetypeGroupId=GROUP -DarchetypeArtifactId=NAME -DarchetypeVersion=VERSION`");
        for path in ["", "/", "//", "///", "////", "a/b/c/d/", "maven-metadata.xml"] {
            assert!(parse(path).is_err(), "{path}");
        }
    }
}
