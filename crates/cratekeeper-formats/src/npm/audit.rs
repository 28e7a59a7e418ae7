//! Audits: clients send the versions that a project uses, and get the advisories about them. Most send a list. pnpm up to version 10 sends a
//! tree, and so does npm 10 after the list has failed.

mod answer;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use cratekeeper_domain::Rejection;
use cratekeeper_domain::limits::{
    AUDIT_BYTES_MAX, AUDIT_DEPTH_MAX, AUDIT_PACKAGE_VERSIONS_MAX, AUDIT_VALUES_MAX,
};
use cratekeeper_domain::rejection::invalid;
use flate2::read::GzDecoder;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::not_json;
pub use answer::Findings;

/// What a client has sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    List,
    Tree,
}

#[derive(Debug)]
pub struct Audit {
    shape: Shape,
    /// The versions of each package. Neither names nor versions are validated.
    pub packages: BTreeMap<String, BTreeSet<String>>,
    /// Empty for a list.
    tree: Vec<Dependency>,
}

#[derive(Debug)]
struct Dependency {
    name: String,
    /// `None` for a project of a workspace.
    version: Option<String>,
    /// Its position in the tree's list.
    parent: Option<usize>,
    is_dev: bool,
    is_optional: bool,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Node<'a> {
    name: Option<String>,
    version: Option<String>,
    dev: bool,
    optional: bool,
    #[serde(borrow)]
    install: Option<&'a RawValue>,
    #[serde(borrow)]
    dependencies: BTreeMap<String, &'a RawValue>,
}

impl Audit {
    /// Parses a request. npm compresses it with gzip.
    pub fn parse(shape: Shape, body: &[u8]) -> Result<Audit, Rejection> {
        let json = unpack(body)?;
        // Otherwise, tiny values would need many times the memory of the request.
        if memchr::memchr_iter(b',', &json).count() > AUDIT_VALUES_MAX {
            return too_large(&format!("{AUDIT_VALUES_MAX} values"));
        }
        let mut audit = Audit { shape, packages: BTreeMap::new(), tree: Vec::new() };
        match shape {
            Shape::List => audit.packages = parse(&json)?,
            Shape::Tree => {
                let root: Node<'_> = parse(&json)?;
                // pnpm begins with the folders of the workspace. Malware can have the name of a folder.
                let has_projects = root.name.is_none() && root.install.is_some();
                audit.add_children(root, None, 0, has_projects)?;
            }
        }
        if audit.packages.values().any(|versions| versions.len() > AUDIT_PACKAGE_VERSIONS_MAX) {
            return too_large(&format!("{AUDIT_PACKAGE_VERSIONS_MAX} versions of a package"));
        }
        Ok(audit)
    }

    fn add_children(
        &mut self,
        node: Node<'_>,
        parent: Option<usize>,
        depth: usize,
        are_projects: bool,
    ) -> Result<(), Rejection> {
        if depth > AUDIT_DEPTH_MAX {
            return too_large(&format!("{AUDIT_DEPTH_MAX} levels"));
        }
        for (key, json) in node.dependencies {
            let child: Node<'_> = parse(json.get().as_bytes())?;
            let written = child.version.as_deref().filter(|_| !are_projects);
            let (name, version) = installed(&key, written);
            if let Some(version) = version {
                let versions = self.packages.entry(name.to_owned()).or_default();
                versions.insert(version.to_owned());
            }
            self.tree.push(Dependency {
                name: name.to_owned(),
                version: version.map(str::to_owned),
                parent,
                is_dev: child.dev,
                is_optional: child.optional,
            });
            self.add_children(child, Some(self.tree.len() - 1), depth + 1, false)?;
        }
        Ok(())
    }
}

/// Returns the package and its version, if it comes from a registry. `npm:ms@2.1.3` installs `ms` under another name, and `file:web` a folder.
fn installed<'a>(key: &'a str, version: Option<&'a str>) -> (&'a str, Option<&'a str>) {
    let aliased = version.and_then(|it| it.strip_prefix("npm:")?.rsplit_once('@'));
    match aliased {
        Some((name, real)) => (name, Some(real)),
        None => (key, version.filter(|it| !it.contains(':'))),
    }
}

fn parse<'a, T: Deserialize<'a>>(json: &'a [u8]) -> Result<T, Rejection> {
    serde_json::from_slice(json).map_err(|error| not_json(&error))
}

fn unpack(body: &[u8]) -> Result<Cow<'_, [u8]>, Rejection> {
    let mut json = Cow::Borrowed(body);
    if body.starts_with(&[0x1f, 0x8b]) {
        let mut unpacked = Vec::new();
        let mut decoder = GzDecoder::new(body).take(AUDIT_BYTES_MAX as u64 + 1);
        if decoder.read_to_end(&mut unpacked).is_err() {
            return invalid("invalid request: its compression is corrupt");
        }
        json = Cow::Owned(unpacked);
    }
    if json.len() > AUDIT_BYTES_MAX {
        return too_large(&format!("{AUDIT_BYTES_MAX} bytes"));
    }
    Ok(json)
}

fn too_large<T>(maximum: &str) -> Result<T, Rejection> {
    Err(Rejection::too_large(format!(
        "the audit is too large: maximum {maximum}. Audit fewer projects together"
    )))
}

#[cfg(test)]
mod tests;
