//! Renders the lines of an index file as cargo reads them.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::checksum::Checksum;
use crate::krate::version_facts::{Dependency, DependencyKind, VersionFacts};
use crate::timestamp::Timestamp;

/// Has the fields of the public registry's index, in the same order. The only difference: features are never split into `features`
/// and `features2`.
#[derive(Serialize)]
struct Line<'a> {
    name: &'a str,
    vers: String,
    deps: Vec<DependencyLine<'a>>,
    cksum: String,
    features: &'a BTreeMap<String, Vec<String>>,
    yanked: bool,
    links: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rust_version: Option<&'a str>,
    pubtime: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    v: Option<u32>,
}

/// A dependency in a [`Line`]. The order of the fields is both that of the JSON and the sort order, so it must not change.
#[derive(Serialize, PartialEq, Eq, PartialOrd, Ord)]
struct DependencyLine<'a> {
    name: &'a str,
    // Sorts a normal dependency before others with the same name. Otherwise old versions of cargo misread `optional`.
    #[serde(skip)]
    rank: DependencyKind,
    req: &'a str,
    features: &'a [String],
    optional: bool,
    default_features: bool,
    target: Option<&'a str>,
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    registry: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    package: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    public: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    artifact: Option<&'a [String]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bindep_target: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    lib: bool,
}

impl<'a> From<&'a Dependency> for DependencyLine<'a> {
    fn from(dependency: &'a Dependency) -> DependencyLine<'a> {
        DependencyLine {
            name: &dependency.name,
            rank: dependency.kind,
            req: &dependency.req,
            features: &dependency.features,
            optional: dependency.optional,
            default_features: dependency.default_features,
            target: dependency.target.as_deref(),
            kind: dependency.kind.as_str(),
            registry: dependency.registry.as_deref(),
            package: dependency.package.as_deref(),
            public: dependency.public,
            artifact: dependency.artifact.as_deref(),
            bindep_target: dependency.bindep_target.as_deref(),
            lib: dependency.lib,
        }
    }
}

/// Renders one line with its `\n`. Depends only on the arguments, so every node renders the same bytes.
pub fn render_index_line(
    facts: &VersionFacts,
    checksum: &Checksum,
    yanked: bool,
    time_ms: u64,
) -> Vec<u8> {
    let mut deps: Vec<_> = facts.dependencies.iter().map(DependencyLine::from).collect();
    deps.sort();

    let line = Line {
        name: facts.name.as_str(),
        vers: facts.version.to_string(),
        deps,
        cksum: checksum.to_string(),
        features: &facts.features,
        yanked,
        links: facts.links.as_deref(),
        rust_version: facts.rust_version.as_deref(),
        pubtime: Timestamp(time_ms).whole_seconds(),
        v: schema_version(facts),
    };

    let mut bytes = serde_json::to_vec(&line).expect("strings, numbers and lists always serialize");
    bytes.push(b'\n');
    bytes
}

/// Sets or clears `yanked` in a rendered line. Returns `None` if the line has no such field, which means that it is corrupt.
pub fn mark_index_line(line: &[u8], yanked: bool) -> Option<Vec<u8>> {
    // This text cannot occur elsewhere in the line: inside a string the quotes would be escaped, and a feature named `yanked` has a
    // list as its value.
    const YANKED: &str = r#","yanked":true,"#;
    const NOT_YANKED: &str = r#","yanked":false,"#;

    let (old, new) = if yanked { (NOT_YANKED, YANKED) } else { (YANKED, NOT_YANKED) };
    let text = std::str::from_utf8(line).ok()?;
    match text.rsplit_once(old) {
        Some((before, after)) => Some([before, new, after].concat().into_bytes()),
        None => text.contains(new).then(|| line.to_vec()),
    }
}

/// Value of the field `v`, or `None` for 1. A version of cargo that is too old for the line skips it instead of misreading it.
fn schema_version(facts: &VersionFacts) -> Option<u32> {
    let has_newer_syntax = |value: &String| value.starts_with("dep:") || value.contains("?/");
    if facts.dependencies.iter().any(|dependency| dependency.artifact.is_some()) {
        Some(3)
    } else if facts.features.values().flatten().any(has_newer_syntax) {
        Some(2)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{NOW_MS, dependency, facts};

    fn line(facts: &VersionFacts) -> String {
        let line = render_index_line(facts, &Checksum([0xab; 32]), false, NOW_MS);
        String::from_utf8(line).unwrap()
    }

    #[test]
    fn index_lines_include_empty_fields() {
        assert_snapshot!(line(&facts("Foo-Bar", "1.0.0+meta")), @r#"{"name":"Foo-Bar","vers":"1.0.0+meta","deps":[],"cksum":"abababababababababababababababababababababababababababababababab","features":{},"yanked":false,"links":null,"pubtime":"2025-11-21T04:40:00Z"}"#);
    }

    #[test]
    fn normal_dependencies_come_first_among_those_of_one_name() {
        let mut facts = facts("foo", "1.0.0");
        let mut renamed = dependency("json");
        renamed.package = Some("serde_json".to_owned());
        renamed.registry = Some("https://example.com/index".to_owned());
        renamed.target = Some("cfg(unix)".to_owned());
        facts.dependencies = vec![renamed, dependency("bar"), dependency("bar")];
        facts.dependencies[1].kind = DependencyKind::Dev;
        facts.rust_version = Some("1.70".to_owned());
        facts.links = Some("z".to_owned());
        assert_snapshot!(line(&facts), @r#"{"name":"foo","vers":"1.0.0","deps":[{"name":"bar","req":"^1","features":[],"optional":false,"default_features":true,"target":null,"kind":"normal"},{"name":"bar","req":"^1","features":[],"optional":false,"default_features":true,"target":null,"kind":"dev"},{"name":"json","req":"^1","features":[],"optional":false,"default_features":true,"target":"cfg(unix)","kind":"normal","registry":"https://example.com/index","package":"serde_json"}],"cksum":"abababababababababababababababababababababababababababababababab","features":{},"yanked":false,"links":"z","rust_version":"1.70","pubtime":"2025-11-21T04:40:00Z"}"#);
    }

    #[test]
    fn yanking_changes_only_the_yanked_field_of_a_line() {
        let mut facts = facts("foo", "1.0.0");
        let trap = r#","yanked":false,"#;
        facts.dependencies = vec![dependency("bar")];
        facts.dependencies[0].req = trap.to_owned();
        facts.features.insert("yanked".to_owned(), vec![trap.to_owned()]);
        facts.links = Some(trap.to_owned());
        let [out, yanked] =
            [false, true].map(|yanked| render_index_line(&facts, &Checksum([1; 32]), yanked, 0));
        for line in [&out, &yanked] {
            assert_eq!(mark_index_line(line, true).as_ref(), Some(&yanked));
            assert_eq!(mark_index_line(line, false).as_ref(), Some(&out));
        }
        assert_eq!(mark_index_line(b"{}\n", true), None);
    }

    #[test]
    fn the_schema_version_depends_on_the_features_used() {
        let mut facts = facts("foo", "1.0.0");
        facts.features.insert("std".to_owned(), vec!["bar?/std".to_owned()]);
        assert!(line(&facts).ends_with("\"v\":2}\n"));
        facts.dependencies.push(dependency("bar"));
        facts.dependencies[0].artifact = Some(vec!["bin".to_owned()]);
        assert!(line(&facts).ends_with("\"v\":3}\n"));
    }
}
