//! What POMs and Gradle's `.module` files state for retention. All scopes and profiles count, and all builds of a snapshot.

use std::borrow::Cow;
use std::collections::BTreeMap;

use cratekeeper_domain::{PackageFile, PackageVersion, UNNAMED_BUILD};
use serde_json::Value;

use super::completion::is_completion;
use super::file_name::without_build;
use super::xml::{self, Node};
use crate::requirements::{Role, Statements, UNCLEAR};

const COORDINATES: [&str; 4] = ["groupId", "artifactId", "version", "scope"];

/// Returns whether a requirement names one version, and is no range of Maven or Gradle.
pub(crate) fn is_plain_version(text: &str) -> bool {
    let is_dynamic = matches!(text, "" | "LATEST" | "RELEASE") || text.starts_with("latest.");
    !is_dynamic && !text.ends_with('+') && !text.contains(|c| "[](),$&?!".contains(c))
}

/// Returns whether a requirement is a range such as `[1,2)` or `1.+`, which chooses by the order of versions.
pub(crate) fn is_range(text: &str) -> bool {
    let is_numeric = |prefix: &str| prefix.chars().all(|c| c.is_ascii_digit() || c == '.');
    text.starts_with(['[', '(']) || text.strip_suffix(".+").is_some_and(is_numeric)
}

/// Returns `1.0-SNAPSHOT` for `1.0-20261222.101500-3`, and all other versions as they are.
pub fn folder_of(version: &str) -> Cow<'_, str> {
    without_build(version).map_or(version.into(), |base| format!("{base}{UNNAMED_BUILD}").into())
}

/// Returns `1.0` for `[1.0]` and `[1.0,1.0]`. Maven 4 downloads that version without reading the list of versions.
pub(crate) fn pinned_version(range: &str) -> Option<&str> {
    let lower = range.strip_prefix('[')?.split([',', ']']).next()?.trim();
    let upper = range.strip_suffix(']')?.rsplit([',', '[']).next()?.trim();
    (lower == upper).then_some(lower)
}

/// Returns the files that describe a version.
pub(crate) fn begin<'a>(
    version: &str,
    known: &'a PackageVersion,
    to: &mut Statements,
) -> Vec<&'a PackageFile> {
    let base = version.strip_suffix(UNNAMED_BUILD).unwrap_or(version);
    let mut files = Vec::new();
    for published in known.files.values() {
        let name = &published.file.name;
        if is_completion(name) {
            continue;
        }
        // A range can need a classifier that later versions lack, and passes over a version without its JAR.
        let after_version = name.rsplit_once(&format!("{base}{}", published.build));
        to.variant(after_version.map_or("", |(_, kind)| kind));
        if name.ends_with(".pom") || name.ends_with(".module") {
            files.push(&published.file);
        }
    }
    files
}

/// Reads each element that has coordinates, wherever it is. So this also finds what the configuration of a plugin names.
pub(crate) fn read_pom(text: &str, to: &mut Statements) -> Option<()> {
    // The coordinates that each open element has so far.
    let mut open: Vec<BTreeMap<&str, String>> = Vec::new();
    let walked = xml::walk(text, |node| {
        let Node::Element(path, content) = node else {
            return;
        };
        open.resize_with(path.len(), BTreeMap::new);
        add_element(path, &open.pop().unwrap_or_default(), content, to);

        let coordinate = COORDINATES.into_iter().find(|name| path.ends_with(&[*name]));
        if let Some((outer, name)) = open.last_mut().zip(coordinate) {
            outer.insert(name, content.to_owned());
        }
    });
    walked.ok()
}

fn add_element(path: &[&str], children: &BTreeMap<&str, String>, text: &str, to: &mut Statements) {
    let child = |name: &str| children.get(name).map(String::as_str);
    let (mut group, mut artifact) = (child("groupId"), child("artifactId"));
    let mut version = child("version").unwrap_or_default();
    let is_managed = path.iter().any(|name| name.ends_with("Management"));
    let is_plugin = path.last() == Some(&"plugin");
    let role = match path {
        [_] | [.., "exclusions", "exclusion"] => return,
        [_, "properties", name] | [.., "profile", "properties", name] => {
            return to.add(Role::Property, name, text);
        }
        // Builds can replace it by another value than that in the path.
        [_, "version"] if text.contains("${") => {
            return to.add(Role::Property, "project.version", text);
        }
        [_, "parent", name] => {
            return to.add(Role::Property, &format!("project.parent.{name}"), text);
        }
        [_, "parent"] => Role::Parent,
        [.., "distributionManagement", "relocation"] => {
            group = group.or(Some("${project.groupId}"));
            artifact = artifact.or(Some("${project.artifactId}"));
            version = child("version").unwrap_or("${project.version}");
            Role::Dependency
        }
        // These get their version from another element.
        _ if version.is_empty() && (is_managed || path.contains(&"configuration")) => return,
        _ if child("scope") == Some("import") => Role::Import,
        // Children and profiles configure a plugin again without repeating its version.
        _ if is_managed || (is_plugin && !version.is_empty()) => Role::Managed,
        _ => Role::Dependency,
    };

    let default_group = is_plugin.then_some("org.apache.maven.plugins");
    if let Some((group, artifact)) = group.or(default_group).zip(artifact) {
        to.add(role, &format!("{group}:{artifact}"), version);
    }
}

pub(crate) fn read_module(text: &str, to: &mut Statements) -> Option<()> {
    let module: Value = serde_json::from_str(text).ok()?;
    for variant in module["variants"].as_array().into_iter().flatten() {
        add_module(Role::Dependency, &variant["available-at"], to);
        for (field, role) in
            [("dependencies", Role::Dependency), ("dependencyConstraints", Role::Managed)]
        {
            for named in variant[field].as_array().into_iter().flatten() {
                let is_platform = named["attributes"]["org.gradle.category"] == "platform";
                add_module(if is_platform { Role::Import } else { role }, named, to);
            }
        }
    }
    Some(())
}

fn add_module(role: Role, named: &Value, to: &mut Statements) {
    let Some((group, module)) = named["group"].as_str().zip(named["module"].as_str()) else {
        return;
    };
    let (name, version) = (format!("{group}:{module}"), &named["version"]);
    let kinds = ["requires", "prefers", "strictly"].map(|kind| &version[kind]);
    let stated = kinds.into_iter().chain([version]).filter_map(Value::as_str);
    let mut requirements = Vec::from_iter(stated);
    if version["rejects"].is_array() {
        requirements.push(UNCLEAR);
    } else if requirements.is_empty() && role == Role::Dependency {
        requirements.push("");
    }
    for requirement in requirements {
        to.add(role, &name, requirement);
    }
}
