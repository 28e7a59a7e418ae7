//! What the name of a file says about it: `kit-1.0-20261222.101500-3-sources.jar` contains the sources of a build of the snapshot `1.0-SNAPSHOT`.

use cratekeeper_domain::UNNAMED_BUILD as SNAPSHOT;

pub(super) fn is_snapshot(version: &str) -> bool {
    version.ends_with(SNAPSHOT)
}

/// A file's name without the artifact and its version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileName<'a> {
    /// Tells files with the same extension apart, such as `sources`.
    pub classifier: &'a str,
    pub extension: &'a str,
    /// Time and number of a snapshot's build, such as `20261222.101500-3`, or `SNAPSHOT` for the newest one. Empty for all other versions.
    pub build: &'a str,
}

impl<'a> FileName<'a> {
    /// Parses the name of a file in the folder of this version.
    pub(super) fn parse(artifact: &str, version: &str, name: &'a str) -> Option<FileName<'a>> {
        let after = |artifact| name.strip_prefix(artifact)?.strip_prefix('-');
        let rest = after(artifact).or_else(|| after(without_sbt(artifact)?))?;
        let (build, rest) = match version.strip_suffix(SNAPSHOT) {
            Some(base) => split_build(rest.strip_prefix(base)?)?,
            None => ("", rest.strip_prefix(version)?),
        };
        let (classifier, extension) = match rest.strip_prefix('-') {
            Some(rest) => split_extension(rest)?,
            None => ("", rest.strip_prefix('.')?),
        };
        (!extension.is_empty()).then_some(FileName { classifier, extension, build })
    }

    pub(super) fn is_pom(&self) -> bool {
        self.classifier.is_empty() && self.extension == "pom"
    }

    pub(super) fn is_gradle_module(&self) -> bool {
        self.classifier.is_empty() && self.extension == "module"
    }

    /// Returns whether this is what a version contains above all, such as its JAR.
    pub(super) fn is_main(&self) -> bool {
        let describes = |extension| {
            let rest = self.extension.strip_prefix(extension);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.classifier.is_empty()
            && !describes("pom")
            && !describes("module")
            && !self.is_signature()
    }

    pub(super) fn is_signature(&self) -> bool {
        self.extension.ends_with(".asc") || self.extension.contains(".sigstore")
    }
}

/// Returns the name without the versions of Scala and sbt, as in `sbt-kit_2.12_1.0`. Until sbt 1.9, files of its plugins have this name.
pub(super) fn without_sbt(artifact: &str) -> Option<&str> {
    let mut parts = artifact.rsplitn(3, '_');
    let is_version = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_digit())
            && part.chars().all(|c| c.is_ascii_digit() || c == '.')
    };
    let has_versions = parts.next().is_some_and(is_version) && parts.next().is_some_and(is_version);
    parts.next().filter(|_| has_versions)
}

/// Returns whether a text is a time like `20261222.101500`.
pub(super) fn is_time(text: &str) -> bool {
    let mut bytes = text.bytes().enumerate();
    text.len() == 15
        && bytes.all(|(index, byte)| match index {
            8 => byte == b'.',
            _ => byte.is_ascii_digit(),
        })
}

/// Splits a text after the time and the number of a build.
fn split_build(text: &str) -> Option<(&str, &str)> {
    if let Some(rest) = text.strip_prefix(SNAPSHOT) {
        return Some((SNAPSHOT, rest));
    }
    let number = text.get(15..)?.strip_prefix('-')?;
    let digits = number.bytes().take_while(u8::is_ascii_digit).count();
    (is_time(&text[..15]) && digits > 0).then(|| text.split_at(16 + digits))
}

/// Returns `1.0-` for `1.0-20261222.101500-3`.
pub(super) fn without_build(version: &str) -> Option<&str> {
    let (base, build) = version.split_at_checked(version.rfind('-')?.checked_sub(15)?)?;
    split_build(build)?.1.is_empty().then_some(base)
}

/// Splits `sources.jar`. Classifiers can contain dots, as in `scala2.13.jar`, and extensions, too, as in `linux.tar.gz.asc`.
fn split_extension(text: &str) -> Option<(&str, &str)> {
    let mut at = text.rfind('.')?;
    while let Some(previous) = text[..at].rfind('.') {
        let (before, extension) = (&text[previous + 1..at], &text[at + 1..]);
        let belongs_to_it = before == "tar"
            || (before == "sigstore" && extension == "json")
            || matches!(extension, "asc" | "sigstore" | "sigstore.json");
        if !belongs_to_it {
            break;
        }
        at = previous;
    }
    Some((&text[..at], &text[at + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_contain_version_classifier_and_extension() {
        for (version, name, build, classifier, extension) in [
            ("1.0", "kit-1.0.jar", "", "", "jar"),
            ("1.0", "kit-1.0.tar.gz", "", "", "tar.gz"),
            ("1.0", "kit-1.0.jar.asc", "", "", "jar.asc"),
            ("1.0", "kit-1.0-sources.jar", "", "sources", "jar"),
            ("1.0", "kit-1.0-sources.jar.asc", "", "sources", "jar.asc"),
            ("1.0", "kit-1.0-scala2.13.jar", "", "scala2.13", "jar"),
            ("1.0", "kit-1.0-linux-x86_64.tar.gz.asc", "", "linux-x86_64", "tar.gz.asc"),
            ("1.0", "kit-1.0-a.jar.sigstore.json", "", "a", "jar.sigstore.json"),
            ("1.0-rc1", "kit-1.0-rc1.pom", "", "", "pom"),
            ("1.0-SNAPSHOT", "kit-1.0-SNAPSHOT.jar", "SNAPSHOT", "", "jar"),
            ("1.0-SNAPSHOT", "kit-1.0-20261222.101500-13.jar", "20261222.101500-13", "", "jar"),
            (
                "1.0-SNAPSHOT",
                "kit-1.0-20261222.101500-3-tests.jar",
                "20261222.101500-3",
                "tests",
                "jar",
            ),
            ("SNAPSHOT", "kit-20261222.101500-3.pom", "20261222.101500-3", "", "pom"),
        ] {
            let expected = FileName { classifier, extension, build };
            assert_eq!(FileName::parse("kit", version, name), Some(expected), "{name}");
        }
        for (version, name) in [
            ("1.0", "kit-1.1.jar"),
            ("1.0", "other-1.0.jar"),
            ("1.0", "kit-1.0"),
            ("1.0", "kit-1.0."),
            ("1.0", "kit-1.0-sources"),
            ("1.0-SNAPSHOT", "kit-1.0.jar"),
            ("1.0-SNAPSHOT", "kit-1.0-20261222.101500-.jar"),
            ("1.0-SNAPSHOT", "kit-1.0-20261222-101500-1.jar"),
            ("1.0-SNAPSHOT", "kit-1.0-2026122ü.101500-1.jar"),
        ] {
            assert_eq!(FileName::parse("kit", version, name), None, "{name}");
        }
    }

    #[test]
    fn files_of_sbt_plugins_have_two_names() {
        for name in ["sbt-kit-1.0.jar", "sbt-kit_2.12_1.0-1.0.jar"] {
            let parsed = FileName::parse("sbt-kit_2.12_1.0", "1.0", name);
            assert_eq!(parsed.unwrap().extension, "jar", "{name}");
        }
        for artifact in ["sbt-kit", "sbt-kit_2.12", "sbt-kit_2.12_x", "kit_a_1.0"] {
            assert_eq!(without_sbt(artifact), None, "{artifact}");
        }
    }

    #[test]
    fn metadata_and_signatures_are_not_the_main_file() {
        for (name, is_main) in [
            ("kit-1.jar", true),
            ("kit-1.tar.gz", true),
            ("kit-1.pom", false),
            ("kit-1.pom.asc", false),
            ("kit-1.module", false),
            ("kit-1.jar.asc", false),
            ("kit-1.jar.sigstore.json", false),
            ("kit-1-sources.jar", false),
        ] {
            let parsed = FileName::parse("kit", "1", name).unwrap();
            assert_eq!(parsed.is_main(), is_main, "{name}");
            assert_eq!(parsed.is_pom(), name == "kit-1.pom");
        }
    }
}
