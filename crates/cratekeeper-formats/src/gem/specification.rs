//! The description that a gem contains, in YAML with the tags of Ruby's classes. Only a few of its fields matter here.

use std::collections::BTreeMap;

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, PackageId, Rejection, shown};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const OPERATORS: [&str; 7] = ["=", "!=", ">", "<", ">=", "<=", "~>"];

/// What clients learn about a version before they download it, in addition to its checksum. Older releases did not store all of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Facts {
    /// Requirements such as `~> 1.2`, by the name of the gem.
    pub(super) dependencies: BTreeMap<String, Vec<String>>,
    /// Versions of Ruby and of RubyGems that the gem supports. Empty if it supports all.
    pub(super) ruby: Vec<String>,
    pub(super) rubygems: Vec<String>,
    /// Like `dependencies`, for people who work on the gem.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) development: BTreeMap<String, Vec<String>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) authors: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) homepage: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) licenses: Vec<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Specification {
    pub(super) package: PackageId,
    /// Contains the platform, as in `1.0.0-x86_64-linux`.
    pub(super) version: String,
    pub(super) summary: String,
    pub(super) facts: Facts,
}

#[derive(Deserialize)]
struct Yaml {
    name: String,
    version: YamlVersion,
    platform: Option<String>,
    summary: Option<String>,
    #[serde(default)]
    dependencies: Vec<YamlDependency>,
    required_ruby_version: Option<YamlRequirement>,
    required_rubygems_version: Option<YamlRequirement>,
}

#[derive(Deserialize)]
struct YamlVersion {
    version: String,
}

#[derive(Deserialize)]
struct YamlDependency {
    name: String,
    requirement: Option<YamlRequirement>,
    /// Old name of `requirement`.
    version_requirements: Option<YamlRequirement>,
    #[serde(rename = "type")]
    kind: Option<String>,
}

#[derive(Deserialize)]
struct YamlRequirement {
    requirements: Vec<(String, YamlVersion)>,
}

/// What `gem info` shows. Old gems can have other types here, and are published without these fields.
#[derive(Default, Deserialize)]
struct Credits {
    #[serde(default)]
    authors: Vec<Option<String>>,
    homepage: Option<String>,
    #[serde(default)]
    licenses: Vec<Option<String>>,
}

impl Specification {
    pub(super) fn parse(text: &str) -> Result<Specification, Rejection> {
        let yaml: Yaml = match read_yaml(text) {
            Ok(yaml) => yaml,
            Err(error) => {
                let error = error.to_string();
                let reason = shown(error.lines().next().unwrap_or_default());
                return invalid(format!("cannot read the gem's description: {reason}"));
            }
        };
        let version = version(yaml.version)?;
        let platform = yaml.platform.filter(|it| !it.is_empty() && it != "ruby");
        if let Some(platform) = &platform
            && !platform.chars().all(is_plain)
        {
            return invalid(format!(
                "invalid platform `{}`: expected something like `x86_64-linux`",
                shown(platform)
            ));
        }
        let (mut dependencies, mut development) = (BTreeMap::new(), BTreeMap::new());
        for dependency in yaml.dependencies {
            let requirement = dependency.requirement.or(dependency.version_requirements);
            let name = PackageId::new(Format::Gem, &dependency.name);
            if dependency.kind.is_some_and(|kind| kind == ":development") {
                // Users do not need them, so a mistake there is no reason to refuse the gem.
                if let (Ok(name), Ok(versions)) = (name, required(requirement)) {
                    development.insert(name.name().to_owned(), versions);
                }
                continue;
            }
            dependencies.insert(name?.name().to_owned(), required(requirement)?);
        }
        let credits: Credits = read_yaml(text).unwrap_or_default();
        Ok(Specification {
            package: PackageId::new(Format::Gem, &yaml.name)?,
            version: match platform {
                Some(platform) => format!("{version}-{platform}"),
                None => version,
            },
            summary: yaml.summary.unwrap_or_default(),
            facts: Facts {
                dependencies,
                ruby: restricted(yaml.required_ruby_version)?,
                rubygems: restricted(yaml.required_rubygems_version)?,
                development,
                authors: credits.authors.into_iter().flatten().collect(),
                homepage: credits.homepage,
                licenses: credits.licenses.into_iter().flatten().collect(),
            },
        })
    }
}

/// Reads YAML of a gem with bounded memory. A description also lists all files.
pub(super) fn read_yaml<T: DeserializeOwned>(text: &str) -> Result<T, serde_saphyr::Error> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_nodes: 250_000,
            max_recorded_anchor_bytes: 4 * 1024 * 1024,
            max_recorded_anchor_events: 100_000,
        },
    };
    serde_saphyr::from_str_with_options(text, options)
}

fn version(YamlVersion { version }: YamlVersion) -> Result<String, Rejection> {
    let is_part = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric());
    if version.starts_with(|c: char| c.is_ascii_digit()) && version.split('.').all(is_part) {
        return Ok(version);
    }
    invalid(format!(
        "invalid version `{}` of a gem: expected something like `1.2.0` or `1.2.0.rc1`",
        shown(&version)
    ))
}

fn required(requirement: Option<YamlRequirement>) -> Result<Vec<String>, Rejection> {
    let requirements = requirement.map(|it| it.requirements).unwrap_or_default();
    let mut texts = Vec::new();
    for (operator, wanted) in requirements {
        if !OPERATORS.contains(&operator.as_str()) {
            return invalid(format!(
                "invalid version requirement `{}`: expected something like `~> 1.2`",
                shown(&operator)
            ));
        }
        texts.push(format!("{operator} {}", version(wanted)?));
    }
    if texts.is_empty() {
        texts.push(">= 0".to_owned());
    }
    Ok(texts)
}

/// Returns nothing if all versions are allowed.
fn restricted(requirement: Option<YamlRequirement>) -> Result<Vec<String>, Rejection> {
    let mut texts = required(requirement)?;
    texts.retain(|text| text != ">= 0");
    Ok(texts)
}

pub(super) fn is_plain(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_' | '.')
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    /// Written by RubyGems 3.3, without fields that are ignored.
    const NEW: &str = r#"--- !ruby/object:Gem::Specification
name: acme_kit
version: !ruby/object:Gem::Version
  version: 1.1.0.pre1
platform: x86_64-linux
authors:
- Älice
autorequire:
date: 2026-12-22 00:00:00.000000000 Z
dependencies:
- !ruby/object:Gem::Dependency
  name: acme_dep
  requirement: !ruby/object:Gem::Requirement
    requirements:
    - - "~>"
      - !ruby/object:Gem::Version
        version: '1.0'
    - - ">="
      - !ruby/object:Gem::Version
        version: 1.0.2
  type: :runtime
  prerelease: false
- !ruby/object:Gem::Dependency
  name: rspec
  requirement: !ruby/object:Gem::Requirement
    requirements:
    - - "~>"
      - !ruby/object:Gem::Version
        version: '3'
  type: :development
description: |-
  Line one

  Line two: #hash
email:
metadata:
  source_code_uri: https://example.com/src
required_ruby_version: !ruby/object:Gem::Requirement
  requirements:
  - - ">="
    - !ruby/object:Gem::Version
      version: '2.7'
  - - "<"
    - !ruby/object:Gem::Version
      version: '4'
required_rubygems_version: !ruby/object:Gem::Requirement
  requirements:
  - - ">="
    - !ruby/object:Gem::Version
      version: '0'
summary: 'Tools of Acme: "quoted"'
"#;

    /// As RubyGems 1.8 wrote it.
    const OLD: &str = r"--- !ruby/object:Gem::Specification
name: acme_kit
version: !ruby/object:Gem::Version
  version: 1.4.1
  prerelease:
platform: ruby
dependencies:
- !ruby/object:Gem::Dependency
  name: acme_dep
  requirement: &70234 !ruby/object:Gem::Requirement
    none: false
    requirements:
    - - ! '>='
      - !ruby/object:Gem::Version
        version: '0'
  type: :runtime
  version_requirements: *70234
required_ruby_version: !ruby/object:Gem::Requirement
  none: false
  requirements:
  - - ! '>='
    - !ruby/object:Gem::Version
      version: '0'
summary:
";

    fn shown(text: &str) -> String {
        match Specification::parse(text) {
            Ok(it) => {
                let facts = serde_json::to_string(&it.facts).unwrap();
                format!("{} {} `{}` {facts}", it.package, it.version, it.summary)
            }
            Err(refused) => refused.to_string(),
        }
    }

    #[test]
    fn descriptions_of_new_and_old_gems_are_read() {
        assert_snapshot!(shown(NEW), @r#"gem:acme_kit 1.1.0.pre1-x86_64-linux `Tools of Acme: "quoted"` {"dependencies":{"acme_dep":["~> 1.0",">= 1.0.2"]},"ruby":[">= 2.7","< 4"],"rubygems":[],"development":{"rspec":["~> 3"]},"authors":["Älice"]}"#);
        assert_snapshot!(shown(OLD), @r#"gem:acme_kit 1.4.1 `` {"dependencies":{"acme_dep":[">= 0"]},"ruby":[],"rubygems":[]}"#);
    }

    /// The index is text, and each of these values is part of a line.
    #[test]
    fn values_that_do_not_fit_into_the_index_are_refused() {
        assert_snapshot!(shown(&NEW.replace("1.1.0.pre1", "1.1 0")), @"invalid version `1.1 0` of a gem: expected something like `1.2.0` or `1.2.0.rc1`");
        assert_snapshot!(shown(&NEW.replace("x86_64-linux", "a b")), @"invalid platform `a b`: expected something like `x86_64-linux`");
        assert_snapshot!(shown(&NEW.replace("\"~>\"", "\"~\"")), @"invalid version requirement `~`: expected something like `~> 1.2`");
        assert_snapshot!(shown(&NEW.replace("name: acme_dep", "name: \"a:b\"")), @"invalid name `a:b` of a gem: expected a name such as `acme_kit`");
        assert_snapshot!(shown(&NEW.replace("name: acme_kit", "")), @"cannot read the gem's description: error: line 3 column 1: missing field `name`");
        assert_snapshot!(shown("a: ["), @"cannot read the gem's description: error: line 1 column 4: unclosed bracket '['");
    }
}
