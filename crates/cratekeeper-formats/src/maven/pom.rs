//! What the server has to know about a POM: coordinates, a description, and which other files belong to it.

use std::collections::BTreeMap;
use std::mem::take;

use cratekeeper_domain::limits::DESCRIPTION_CHARS_MAX;
use cratekeeper_domain::{Rejection, decode_xml, shown};
use serde::{Deserialize, Serialize};

use super::needs;
use super::xml::{self, Node};
use crate::about::{About, license, website};
use crate::needs::{StoredNeed, stored};

/// Gradle writes this comment into a POM if clients should read its `.module` file instead.
const GRADLE_MARK: &str = "published-with-gradle-metadata";
/// Longer than all names that plugins define.
const PACKAGING_CHARS_MAX: usize = 64;
/// Properties can refer to each other, and to themselves.
const REPLACEMENTS_MAX: usize = 50;
/// Path of an element about something that the artifact needs.
const DEPENDENCY: [&str; 3] = ["project", "dependencies", "dependency"];
/// Maximum number of dependencies that are kept. Their properties take time to replace.
const DEPENDENCIES_MAX: usize = 1_000;

/// What a document needs to know about a POM. Events contain it, so each field can only get a default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PomFacts {
    pub packaging: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_gradle_module: bool,
    /// The version for which it was built.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub java: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<StoredNeed>,
}

/// Texts of a POM by the path of their element, such as `parent.version`.
pub(super) struct Pom {
    texts: BTreeMap<String, String>,
    /// The elements of each dependency.
    pub(super) dependencies: Vec<BTreeMap<String, String>>,
    /// Their names.
    pub(super) licenses: Vec<String>,
    has_gradle_module: bool,
}

impl Pom {
    pub(super) fn parse(bytes: &[u8]) -> Result<Pom, Rejection> {
        let text = decode_xml(bytes).ok_or_else(|| invalid("it is a binary file"))?;
        let mut pom = Pom {
            texts: BTreeMap::new(),
            dependencies: Vec::new(),
            licenses: Vec::new(),
            has_gradle_module: false,
        };
        let mut dependency = BTreeMap::new();
        let walked = xml::walk(&text, |node| match node {
            Node::Comment(comment) => pom.has_gradle_module |= comment.contains(GRADLE_MARK),
            Node::Element([parents @ .., name], content) if *parents == DEPENDENCY => {
                dependency.insert((*name).to_owned(), content.to_owned());
            }
            Node::Element(path, _) if *path == DEPENDENCY && !dependency.is_empty() => {
                pom.dependencies.truncate(DEPENDENCIES_MAX - 1);
                pom.dependencies.push(take(&mut dependency));
            }
            Node::Element(path, content) => pom.keep(path, content),
        });
        walked.map_err(|reason| invalid(&shown(&reason)))?;

        if !pom.texts.contains_key("artifactId") {
            return Err(invalid("it has no artifactId"));
        }
        Ok(pom)
    }

    fn keep(&mut self, path: &[&str], content: &str) {
        let key = match path {
            ["project", "properties", name] => format!("properties.{name}"),
            _ if content.is_empty() => return,
            ["project", name] => (*name).to_owned(),
            ["project", parent @ ("parent" | "scm"), name] => format!("{parent}.{name}"),
            ["project", "licenses", "license", "name"] => {
                self.licenses.push(content.to_owned());
                return;
            }
            _ => return,
        };
        self.texts.insert(key, content.to_owned());
    }

    /// Returns the text of an element. A POM inherits its group and version.
    fn text(&self, name: &str) -> Option<&str> {
        let own = self.texts.get(name);
        let inherited = || match name {
            "groupId" | "version" => self.texts.get(&format!("parent.{name}")),
            _ => None,
        };
        own.or_else(inherited).map(String::as_str)
    }

    /// Rejects a POM of something else. Values with properties are not compared, because `mvn -Drevision=1.1` replaces them.
    pub(super) fn check(&self, coordinates: &[(&str, &[&str])]) -> Result<(), Rejection> {
        for (name, expected) in coordinates {
            let found = self.text(name).filter(|found| !found.contains("${"));
            if let Some(found) = found.filter(|found| !expected.contains(found)) {
                let found = shown(found);
                return Err(invalid(&format!(
                    "its {name} is `{found}`, but the URL contains `{}`",
                    expected.first().unwrap_or(&"")
                )));
            }
        }
        Ok(())
    }

    pub(super) fn facts(&self) -> PomFacts {
        let packaging = self.resolved(self.text("packaging").unwrap_or("jar"));
        PomFacts {
            packaging: packaging.chars().take(PACKAGING_CHARS_MAX).collect(),
            has_gradle_module: self.has_gradle_module,
            java: needs::java(self),
            needs: stored(needs::required(self)),
        }
    }

    /// Returns the description, or else the name, in one line.
    pub(super) fn description(&self) -> String {
        let texts = ["description", "name"].iter();
        let mut texts = texts.filter_map(|name| self.text(name));
        let text = texts.find(|text| !text.is_empty()).unwrap_or_default();
        let text = self.resolved(text);
        let words: Vec<&str> = text.split_whitespace().collect();
        let line = words.join(" ");
        line.chars().filter(|c| !c.is_control()).take(DESCRIPTION_CHARS_MAX).collect()
    }

    fn about(&self) -> About {
        let resolved = |name: &str| self.text(name).map(|text| self.resolved(text));
        About {
            license: license(&self.resolved(&self.licenses.join(", "))),
            homepage: resolved("url").and_then(|it| website(&it)),
            repository: resolved("scm.url").and_then(|it| website(&it)),
            documentation: None,
        }
    }

    /// Replaces properties, such as `${project.artifactId}`. Unknown ones stay.
    pub(super) fn resolved(&self, text: &str) -> String {
        let mut done = String::new();
        let mut rest = text.to_owned();
        for _ in 0..REPLACEMENTS_MAX {
            let found = rest.split_once("${").and_then(|(before, after)| {
                let (name, after) = after.split_once('}')?;
                Some((before, name, after))
            });
            let Some((before, name, after)) = found else {
                break;
            };
            done.push_str(before);
            let value = self.property(name);
            rest = match value.filter(|value| value.len() <= DESCRIPTION_CHARS_MAX) {
                Some(value) => format!("{value}{after}"),
                None => {
                    done.push_str(&format!("${{{name}}}"));
                    after.to_owned()
                }
            };
        }
        done + &rest
    }

    pub(super) fn property(&self, name: &str) -> Option<&str> {
        let prefixes = ["project.", "pom."].iter();
        match prefixes.filter_map(|prefix| name.strip_prefix(prefix)).next() {
            Some(element) => self.text(element),
            None => self.text(&format!("properties.{name}")),
        }
    }
}

/// Returns what a POM says about the artifact to people. What it inherits is unknown.
pub(super) fn about(pom: &[u8]) -> About {
    Pom::parse(pom).map_or_else(|_| About::default(), |pom| pom.about())
}

fn invalid(reason: &str) -> Rejection {
    Rejection::invalid(format!("invalid POM: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pom(content: &str) -> Pom {
        let text = format!("<project><artifactId>kit</artifactId>{content}</project>");
        Pom::parse(text.as_bytes()).unwrap()
    }

    #[test]
    fn coordinates_are_inherited_from_the_parent() {
        let child = pom(
            "<parent><groupId>com.acme</groupId><artifactId>all</artifactId><version>1.0</version></parent>
            <dependencies><dependency><version>9</version></dependency></dependencies>",
        );
        let check = |group, artifact, version| {
            let coordinates: [(&str, &[&str]); 3] = [
                ("groupId", &[group]),
                ("artifactId", &[artifact]),
                ("version", &[version, "1.0-1"]),
            ];
            child.check(&coordinates).map_err(|it| it.sentence)
        };
        assert_eq!(check("com.acme", "kit", "1.0"), Ok(()));
        insta::assert_snapshot!(check("com.acme", "all", "1.0").unwrap_err(), @"invalid POM: its artifactId is `kit`, but the URL contains `all`");
        insta::assert_snapshot!(check("com.acme", "kit", "1.1").unwrap_err(), @"invalid POM: its version is `1.0`, but the URL contains `1.1`");
        assert!(check("com.other", "kit", "1.0").is_err());
        assert_eq!(child.facts().packaging, "jar");
        let with_property = pom("<version>${revision}</version>");
        assert_eq!(with_property.check(&[("version", &["1.0"])]), Ok(()));
    }

    #[test]
    fn both_spellings_of_an_empty_element_mean_the_same() {
        for content in [
            "<packaging/><properties><a/></properties><dependencies><dependency/></dependencies>",
            "<packaging></packaging><properties><a></a></properties>",
        ] {
            let read = pom(content);
            assert_eq!(read.facts().packaging, "jar");
            assert_eq!(read.resolved("1${a}"), "1");
            assert!(read.dependencies.is_empty());
        }
    }

    #[test]
    fn descriptions_are_one_line_without_properties() {
        for (content, description) in [
            ("", ""),
            ("<name>Kit</name>", "Kit"),
            (
                "<name>Kit</name><description>\n  Tools for\n  &lt;anvils&gt; &amp; more&#x21; R&D </description>",
                "Tools for <anvils> & more! R&D",
            ),
            ("<description>Anvils <br/>and more<br/></description>", "Anvils and more"),
            ("<description><![CDATA[a < b]]></description>", "a < b"),
            (
                "<description>${project.artifactId} by ${who}, ${x}</description>
                <properties><who>${whose}</who><whose>Acme</whose></properties>",
                "kit by Acme, ${x}",
            ),
            (
                "<description>${</description><licenses><license><name>MIT</name></license></licenses>",
                "${",
            ),
        ] {
            assert_eq!(pom(content).description(), description, "{content}");
        }
        let endless =
            pom("<description>${a}</description><properties><a>${a}${a}</a></properties>");
        assert!(endless.description().len() <= DESCRIPTION_CHARS_MAX);
        let long = format!("<description>{}</description>", "ä ".repeat(5000));
        assert_eq!(pom(&long).description().chars().count(), DESCRIPTION_CHARS_MAX);
    }

    #[test]
    fn a_pom_names_license_and_websites() {
        let about = pom(
            "<url>https://${host}/kit</url><properties><host>kit.example.com</host></properties>
            <scm><connection>scm:git:x</connection><url>git@git.example.com:acme/kit.git</url></scm>
            <licenses><license><name>MIT</name><url>https://mit.example.com</url></license>
            <license><name>Apache-2.0</name></license></licenses>",
        )
        .about();
        let expected = About {
            license: Some("MIT, Apache-2.0".to_owned()),
            homepage: Some("https://kit.example.com/kit".to_owned()),
            repository: Some("https://git.example.com/acme/kit".to_owned()),
            documentation: None,
        };
        assert_eq!(about, expected);
        assert_eq!(pom("<url>scm:x</url>").about(), About::default());
    }

    #[test]
    fn a_pom_is_read_in_its_declared_encoding() {
        let text = "<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>\r\n<!-- do_not_remove: published-with-gradle-metadata -->
            <project><artifactId>kit</artifactId><packaging>aar</packaging><description>M\u{fc}ller</description></project>";
        let latin: Vec<u8> = text.chars().map(|c| c as u8).collect();
        let utf_16 = "\u{feff}".chars().chain(text.chars());
        let utf_16: Vec<u8> = utf_16.flat_map(|c| (c as u16).to_le_bytes()).collect();
        let utf_8 = text.replace("ISO-8859-1", "UTF-8");
        for bytes in [utf_8.as_bytes(), &latin, &utf_16] {
            let pom = Pom::parse(bytes).unwrap();
            assert_eq!(pom.description(), "M\u{fc}ller");
            let facts = serde_json::to_string(&pom.facts()).unwrap();
            assert_eq!(facts, r#"{"packaging":"aar","has_gradle_module":true}"#);
        }
    }

    #[test]
    fn corrupt_poms_are_rejected() {
        let error = |text: &str| Pom::parse(text.as_bytes()).err().unwrap().sentence;
        insta::assert_snapshot!(error("<project><a></project"), @"invalid POM: invalid element at 1:13 cause unexpected end of stream");
        insta::assert_snapshot!(error("<project><a>"), @"invalid POM: it ends too early");
        insta::assert_snapshot!(error("PK\x03\x04\0"), @"invalid POM: it is a binary file");
        insta::assert_snapshot!(error("<html></html>"), @"invalid POM: it has no artifactId");
        let nested = "<a>".repeat(100_000);
        assert!(Pom::parse(nested.as_bytes()).is_err());
    }
}
