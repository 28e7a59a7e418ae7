//! Paths in an archive. Each occurs only once, and none leads out of the directory into which the archive is unpacked.

use std::collections::BTreeMap;

use cratekeeper_domain::limits::{PATH_BYTES_MAX, PATHS_BYTES_MAX};
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{Rejection, leads_out, shown};

/// Approximate memory of a path in a map, without its text.
const ENTRY_BYTES: usize = 96;

/// The files of an archive, by path, with something known about each.
#[derive(Debug)]
pub struct Paths<T> {
    found: BTreeMap<String, T>,
    bytes: usize,
}

impl<T> Default for Paths<T> {
    fn default() -> Paths<T> {
        Paths { found: BTreeMap::new(), bytes: 0 }
    }
}

impl<T> Paths<T> {
    pub fn add(&mut self, path: &str, file: T) -> Result<(), Rejection> {
        self.bytes += path.len() + ENTRY_BYTES;
        if self.bytes > PATHS_BYTES_MAX {
            return too_large(
                "the archive has too many files; leave out those that users do not need",
            );
        }
        match self.found.insert(path.to_owned(), file) {
            Some(_) => twice(path),
            None => Ok(()),
        }
    }

    pub fn get(&self, path: &str) -> Option<&T> {
        self.found.get(path)
    }

    /// Returns all files in the order of their paths.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.found.iter().map(|(path, file)| (path.as_str(), file))
    }
}

pub(super) fn twice<T>(path: &str) -> Result<T, Rejection> {
    invalid(format!("the archive contains `{}` twice", shown(path)))
}

/// Returns `a/b` for `a/./b`. The first part stays, because package managers omit it whatever it is.
pub(super) fn without_dots(path: &[u8]) -> Vec<u8> {
    let parts = path.split(|byte| *byte == b'/').enumerate();
    let kept = parts.filter(|&(place, part)| place == 0 || part != b".");
    Vec::from_iter(kept.map(|(_, part)| part)).join(&b'/')
}

/// Returns a path without a slash at its end, if it means the same everywhere.
pub(super) fn validate(path: &[u8]) -> Result<&str, Rejection> {
    let Ok(text) = std::str::from_utf8(path) else {
        return invalid(format!(
            "the archive contains the path `{}`, which is not UTF-8; rename the file",
            shown(&String::from_utf8_lossy(path)),
        ));
    };
    let trimmed = text.strip_suffix('/').unwrap_or(text);
    let leads_out = |part: &str| part.is_empty() || part.contains('\0') || leads_out(part);
    if PATH_BYTES_MAX < text.len() || trimmed.split('/').any(leads_out) {
        return invalid(format!(
            "the archive contains the path `{}`, which is too long or can point outside the package; rename the file",
            shown(text),
        ));
    }
    Ok(trimmed)
}

/// Returns whether a link in a file or directory at `path` stays in the archive's first directory.
pub(super) fn stays_inside(path: &str, target: &str) -> bool {
    let parents = path.split('/').count().saturating_sub(2);
    let mut depth = i64::try_from(parents).unwrap_or(0);
    !target.starts_with(['/', '\\'])
        && target.split('/').all(|part| {
            match part {
                "" | "." => {}
                ".." => depth -= 1,
                _ if leads_out(part) => depth = -1,
                _ => depth += 1,
            }
            0 <= depth
        })
}
