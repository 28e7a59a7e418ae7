//! Reads which packages the lock files of all clients need from a registry. That of cargo has its own types.

pub mod cargo;
mod go;
mod images;
mod maven;
mod npm;
mod pin;
mod python;
mod ruby;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection, shown};
use url::Url;

pub use self::pin::{Origin, Pin};
use crate::sbom::{Component, Sbom, UncheckedReason};
use crate::wildcard::fits;

/// A version that a lock file needs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LockedVersion {
    pub format: Format,
    pub name: String,
    /// For an image, its tag or digest.
    pub version: String,
    /// Empty for images, and if a lock file of Python needs all files of the version.
    pub files: Vec<String>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct LockFile {
    pub packages: BTreeSet<LockedVersion>,
    /// Names of the packages that come from Git or from a URL.
    pub from_elsewhere: BTreeSet<String>,
    /// All entries that are neither in `packages` nor directories of the project.
    pub others: Vec<Component>,
    /// Whether a person may have written it, and left out indirect dependencies.
    pub is_partial: bool,
    /// The downloads of npm, Python, Go and Ruby, also those from a URL.
    pub pins: Vec<Pin>,
    /// Paths of further files of the same kind, relative to this one.
    pub includes: Vec<String>,
    /// The URL of the index that the file names for a Python package, by its name and version.
    pub indexes: BTreeMap<(String, String), Url>,
}

/// Reads the text of one kind of lock file.
pub type Reader = fn(&str) -> Result<LockFile, Rejection>;

/// Names of files, in which `*` stands for any text. The first one that fits counts.
pub const KINDS: [(&str, Reader); 19] = [
    ("*package-lock*.json", npm::package_lock),
    ("npm-shrinkwrap.json", npm::package_lock),
    ("*pnpm-lock*.yaml", npm::pnpm),
    ("*yarn.lock", npm::yarn),
    ("*bun.lock", npm::bun),
    ("*deno.lock", npm::deno),
    ("*uv.lock", python::toml_lock),
    ("*poetry.lock", python::toml_lock),
    ("*pdm.lock", python::toml_lock),
    ("pylock*.toml", python::toml_lock),
    ("*pipfile.lock", python::pipfile),
    ("*images*.txt", images::list),
    ("*.txt", python::requirements),
    ("*requirements*.lock", python::requirements),
    ("go*.sum", go::sums),
    ("*gemfile*.lock", ruby::gemfile),
    ("gems.locked", ruby::gemfile),
    ("verification-metadata.xml", maven::gradle),
    ("checksums*.sha*", maven::checksums),
];

/// Returns the reader for a file with this name, in any case.
pub fn reader(file_name: &str) -> Option<Reader> {
    let name = file_name.to_ascii_lowercase();
    let kind = KINDS.iter().find(|(pattern, _)| fits(pattern, &name));
    kind.map(|(_, reader)| *reader)
}

impl LockFile {
    pub fn into_sbom(self, file_name: &str) -> Sbom {
        // No code of a Go module is built if `go.sum` only has the hash of its `go.mod`.
        let is_built =
            |it: &&LockedVersion| !matches!(&it.files[..], [one] if one.ends_with(".mod"));
        let built = self.packages.iter().filter(is_built);
        let locked = built.map(|it| Component::of(it.format, &it.name, &it.version));

        let omission = match self.packages.first() {
            Some(first) if first.format == Format::Go => Some(UncheckedReason::NoStandardLibrary),
            _ => self.is_partial.then_some(UncheckedReason::NoIndirectDependencies),
        };
        let remark = omission.map(|doubt| Component::of_file(file_name, doubt));
        Sbom::of(locked.chain(self.others).chain(remark))
    }

    /// The texts become parts of a URL, so none may lead to another one.
    fn add(
        &mut self,
        format: Format,
        name: &str,
        version: &str,
        files: Vec<String>,
    ) -> Result<(), Rejection> {
        let is_part = |part: &str| !matches!(part, "" | "." | "..");
        let is_plain = |text: &str| {
            text.split('/').all(is_part) && text.chars().all(|c| c.is_ascii_graphic() && c != '\\')
        };
        if !is_plain(name) || !is_plain(version) || !files.iter().all(|file| is_plain(file)) {
            let what = shown(&format!("{name} {version}"));
            return invalid(format!("`{what}` is not a name and a version"));
        }
        self.packages.insert(LockedVersion {
            format,
            name: name.to_owned(),
            version: version.to_owned(),
            files,
        });
        Ok(())
    }

    fn add_other(&mut self, name: &str, version: &str) {
        self.others.push(Component::without_url(name, version, UncheckedReason::NoRegistry));
    }

    fn skip(&mut self, name: &str, version: &str) {
        self.from_elsewhere.insert(shown(if name.is_empty() { "a URL" } else { name }));
        self.add_other(name, version);
    }

    /// A directory is a part of the project, but an archive is usually the work of others.
    fn add_local(&mut self, name: &str, version: &str, path: &str) {
        let endings = [".tgz", ".tar", ".whl", ".zip"];
        if endings.iter().any(|ending| path.contains(ending)) {
            self.add_other(name, version);
        }
    }

    /// Reads each line that is neither empty nor a comment. `read` returns `None` if it is not what is `expected`.
    fn of_lines<'a>(
        text: &'a str,
        expected: &str,
        mut read: impl FnMut(&mut LockFile, &'a str) -> Option<()>,
    ) -> Result<LockFile, Rejection> {
        let mut file = LockFile::default();
        for (number, line) in (1..).zip(text.lines().map(str::trim_end)) {
            let content = line.trim_start();
            if content.is_empty() || content.starts_with('#') {
                continue;
            }
            let is_conflict = ["<<<<<<<", ">>>>>>>"].iter().any(|it| line.starts_with(it));
            if is_conflict {
                return invalid(format!("line {number} has a merge conflict"));
            }
            read(&mut file, line).ok_or_else(|| {
                let found = shown(content);
                Rejection::invalid(format!("line {number} is `{found}`; expected {expected}"))
            })?;
        }
        Ok(file)
    }
}

impl fmt::Display for LockedVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_tag = self.format == Format::Image && !self.version.contains(':');
        let separator = if is_tag { ':' } else { '@' };
        let format = self.format.as_str();
        write!(f, "{format}:{}{separator}{}", self.name, self.version)
    }
}

fn from_json<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, Rejection> {
    let problem = |error: serde_json::Error| {
        let (line, problem) = (error.line(), shown(&error.to_string()));
        Rejection::invalid(format!("line {line} is invalid: {problem}"))
    };
    serde_json::from_str(text).map_err(problem)
}
