//! What an npm version states for retention. Clients resolve with the document, which repeats the facts completely, and with a shrinkwrap.

use std::io::{BufReader, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::PackageFile;
use flate2::bufread::GzDecoder;
use serde::Deserialize;
use serde_json::Value;

use crate::archive::{tar, unpacked_bytes_max};
use crate::lock_file;
use crate::requirements::{Role, Statements, UNCLEAR};

const SHRINKWRAP: &str = "npm-shrinkwrap.json";
/// Requirements that begin like this name a folder or a file, so no client asks a registry for them.
const LOCAL_PROTOCOLS: [&str; 4] = ["file:", "link:", "portal:", "workspace:"];

#[derive(Deserialize)]
struct Facts {
    install: Fields,
    more: Fields,
}

/// Publishers can put any value into each of them.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Fields {
    dependencies: Value,
    optional_dependencies: Value,
    peer_dependencies: Value,
    overrides: Value,
    resolutions: Value,
    engines: Value,
    #[serde(rename = "_hasShrinkwrap")]
    has_shrinkwrap: bool,
}

/// Returns the tarball if it must be read.
pub(crate) fn begin<'a>(
    mut files: Vec<&'a PackageFile>,
    uploads: &[&[u8]],
    to: &mut Statements,
) -> Vec<&'a PackageFile> {
    let mut has_shrinkwrap = false;
    for upload in uploads {
        let Ok(Facts { install, more }) = serde_json::from_slice(upload) else {
            to.parse(&mut &upload[..], |_, _| None);
            to.doubt("its `package.json` cannot be parsed");
            continue;
        };
        for field in [
            &install.dependencies,
            &install.optional_dependencies,
            &install.peer_dependencies,
            &more.overrides,
            &more.resolutions,
        ] {
            add_all("", field, to);
        }
        to.variant(&install.engines.to_string());
        has_shrinkwrap |= install.has_shrinkwrap;
    }
    files.retain(|_| has_shrinkwrap);
    files
}

/// Overrides can be nested, and `.` then stands for the package around them.
fn add_all(outer: &str, field: &Value, to: &mut Statements) {
    for (key, value) in field.as_object().into_iter().flatten() {
        let name = if key == "." { outer } else { last_name(key) };
        match value.as_str() {
            // It refers to a dependency, which has its own statement.
            Some(requirement) if requirement.starts_with('$') => {}
            Some(requirement) => add(name, requirement.trim(), to),
            None if value.is_object() => add_all(name, value, to),
            None => add(name, UNCLEAR, to),
        }
    }
}

fn add(name: &str, requirement: &str, to: &mut Statements) {
    if LOCAL_PROTOCOLS.iter().any(|it| requirement.starts_with(it)) {
        return;
    }
    if let Some(alias) = requirement.strip_prefix("npm:") {
        let (other, versions) = split(alias);
        return to.add(Role::Dependency, other, versions);
    }
    // The URL of a tarball can belong to a package with another name.
    if let Some((path, _)) = requirement.rsplit_once("/-/") {
        let decoded = path.replace("%2f", "/").replace("%2F", "/");
        to.add(Role::Dependency, last_name(&decoded), UNCLEAR);
    }
    to.add(Role::Dependency, name, requirement);
}

/// Splits `@acme/kit@^1.0`.
fn split(text: &str) -> (&str, &str) {
    let parts = text.rsplit_once('@');
    parts.filter(|it| !it.0.is_empty()).unwrap_or((text, ""))
}

/// Returns the name at the end of a path, such as `**/@acme/kit@1`.
fn last_name(path: &str) -> &str {
    let Some((before, last)) = path.rsplit_once('/') else {
        return split(path).0;
    };
    let scope = before.rsplit('/').next().filter(|it| it.starts_with('@'));
    let length = scope.map_or(0, |scope| scope.len() + 1) + last.len();
    split(&path[path.len() - length..]).0
}

/// Adds the versions in the shrinkwrap of a tarball of this size.
pub(crate) fn read(tarball: &mut dyn Read, bytes: u64, to: &mut Statements) -> Option<()> {
    let unpacked = GzDecoder::new(BufReader::new(tarball)).take(unpacked_bytes_max(bytes));
    let mut parsed = None;
    let shown = tar::show_npm(unpacked, |path, _, content| {
        if path != SHRINKWRAP {
            return Ok(ControlFlow::Continue(()));
        }
        parsed = to.parse(content, read_shrinkwrap);
        Ok(ControlFlow::Break(()))
    });
    shown.ok().and(parsed)
}

fn read_shrinkwrap(text: &str, to: &mut Statements) -> Option<()> {
    let lock = lock_file::reader(SHRINKWRAP)?(text).ok()?;
    for locked in &lock.packages {
        to.add(Role::Dependency, &locked.name, &locked.version);
    }
    for name in &lock.from_elsewhere {
        to.add(Role::Dependency, name, UNCLEAR);
    }
    Some(())
}
