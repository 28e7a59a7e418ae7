//! Splits the path of an own file into package, version and name.
//!
//! `cli/1.3/linux/cli` has two readings. Usually, it is the file `linux/cli` in version `1.3` of `cli`. Releases before 0.6.0 took the last
//! folder for the version, which makes it a file of the *inner package* `cli/1.3`. Stored inner packages keep that reading.

use super::{LATEST, check_characters, check_version};
use crate::format::Format;
use crate::name::PackageId;
use crate::rejection::{Rejection, invalid, shown};

/// One reading of a path below `/files/`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnPath {
    pub package: PackageId,
    /// Can be `latest`.
    pub version: String,
    /// Can have folders.
    pub name: String,
}

/// Returns whether a text is a version that begins like `1.3` or `v1.3`.
pub fn is_like_version(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let numbers = text.strip_prefix('v').unwrap_or(text);
    let second = numbers.trim_start_matches(is_digit).strip_prefix('.');
    numbers.starts_with(is_digit)
        && second.is_some_and(|it| it.starts_with(is_digit))
        && check_characters(text).is_ok()
}

impl OwnPath {
    pub fn new(package: &PackageId, version: &str, name: &str) -> OwnPath {
        OwnPath { package: package.clone(), version: version.to_owned(), name: name.to_owned() }
    }

    /// Returns the usual reading. The version is the last folder that is like one or `latest`, or else the last folder.
    pub fn parse(path: &str) -> Result<OwnPath, Rejection> {
        OwnPath::split(path, |folder| folder == LATEST || is_like_version(folder))
    }

    /// Returns the reading in which the last folder is the version.
    pub fn by_last_folder(&self) -> Result<OwnPath, Rejection> {
        OwnPath::split(&self.to_string(), |_| true)
    }

    fn split(path: &str, is_version: fn(&str) -> bool) -> Result<OwnPath, Rejection> {
        let parts = Vec::from_iter(path.split('/'));
        let mut folders = 1..parts.len() - 1;
        let Some(at) = folders.clone().rfind(|at| is_version(parts[*at])).or(folders.next_back())
        else {
            return invalid(format!(
                "invalid path `{}`: expected package, version and file, such as `firmware/pump/2.1.0/pump.bin`",
                shown(path)
            ));
        };

        if parts[at] != LATEST {
            check_version(parts[at])?;
        }
        let package = PackageId::new(Format::File, &parts[..at].join("/"))?;
        Ok(OwnPath::new(&package, parts[at], &parts[at + 1..].join("/")))
    }

    pub fn has_folders(&self) -> bool {
        self.name.contains('/')
    }

    /// Returns the packages inside the version that could contain this path: `cli/1.3` and `cli/1.3/linux` for `cli/1.3/linux/amd64/cli`.
    pub fn inner_packages(&self) -> Vec<PackageId> {
        let path = self.to_string();
        let ends = path.match_indices('/').filter(|(at, _)| self.package.name().len() < *at);
        let inner = ends.take(self.name.matches('/').count());
        inner.map_while(|(end, _)| PackageId::new(Format::File, &path[..end]).ok()).collect()
    }

    /// Rejects a path that is only for downloads.
    pub fn check_upload(&self) -> Result<(), Rejection> {
        let path = self.to_string();
        let mut folders = path.split('/');
        folders.next_back();
        folders.skip(1).filter(|it| it.eq_ignore_ascii_case(LATEST)).try_for_each(check_version)
    }
}

impl std::fmt::Display for OwnPath {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}/{}", self.package.name(), self.version, self.name)
    }
}
