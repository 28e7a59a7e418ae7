//! Validates the paths in a tarball: all must be in one directory, and each must be unique. cargo packs names that some systems
//! cannot unpack. Those are accepted and recorded for a warning.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};

use icu_normalizer::DecomposingNormalizerBorrowed;

use crate::krate::version::Version;
use crate::limits::{PATH_BYTES_MAX, PATHS_BYTES_MAX};
use crate::name::crate_name::WINDOWS_DEVICES;
use crate::rejection::{Rejection, invalid, shown, too_large};

/// First paths found that some systems cannot unpack as they are.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Unportable {
    /// Two paths that are the same file on Windows and macOS.
    pub(crate) twins: Option<(String, String)>,
    /// A path that Windows cannot create.
    pub(crate) not_on_windows: Option<String>,
}

/// The paths seen so far.
pub(super) struct Paths {
    /// `{name}-{version}`.
    root: String,
    /// By path relative to the root.
    seen: BTreeMap<String, PathKind>,
    seen_bytes: usize,
    /// Hashes of the paths as Windows and macOS compare them. Keeping the text would double the memory.
    folded: BTreeSet<u64>,
    unportable: Unportable,
}

#[derive(PartialEq)]
enum PathKind {
    File,
    /// `listed` means that the directory has its own entry in the archive.
    Directory {
        listed: bool,
    },
}

impl Paths {
    pub(super) fn of(name: &impl Display, version: &Version) -> Paths {
        Paths {
            root: format!("{name}-{version}"),
            seen: BTreeMap::new(),
            seen_bytes: 0,
            folded: BTreeSet::new(),
            unportable: Unportable::default(),
        }
    }

    pub(super) fn into_unportable(self) -> Unportable {
        self.unportable
    }

    /// Adds a file. Returns whether it is the manifest.
    pub(super) fn add_file(&mut self, path: &[u8]) -> Result<bool, Rejection> {
        let path = as_text(path)?;
        let below = self.below_root(path)?;
        if below.is_empty() {
            return invalid(format!(
                "the tarball contains a file instead of the directory `{}`; build it with `cargo package`",
                self.root,
            ));
        }
        self.check_components(path, below)?;
        // cargo packs folders with such names, but no files.
        let name = below.rsplit('/').next().unwrap_or(below);
        if name.contains('\\') {
            return not_allowed(path, "it has a backslash, which separates paths on Windows");
        }
        if name.contains(':') {
            return not_allowed(path, "it has a colon, which names a drive or a stream on Windows");
        }
        self.add_parents(path, below)?;
        if folded(below) == "cargo.toml" && below != "Cargo.toml" {
            return invalid(format!(
                "the tarball's manifest is called `{below}`; rename it to `Cargo.toml`"
            ));
        }
        if self.seen.contains_key(below) {
            return twice(path);
        }
        self.remember(below, PathKind::File)?;
        Ok(below == "Cargo.toml")
    }

    pub(super) fn add_directory(&mut self, path: &[u8]) -> Result<(), Rejection> {
        let text = as_text(path)?;
        let path = text.strip_suffix('/').unwrap_or(text);
        let below = self.below_root(path)?;
        if !below.is_empty() {
            self.check_components(path, below)?;
            self.add_parents(path, below)?;
        }
        match self.seen.get_mut(below) {
            None => self.remember(below, PathKind::Directory { listed: true }),
            Some(PathKind::Directory { listed }) if !*listed => {
                *listed = true;
                Ok(())
            }
            Some(_) => twice(path),
        }
    }

    /// Adds the directories of a path. Looks for them from the innermost one, because the parents of a known directory are known, too.
    fn add_parents(&mut self, path: &str, below: &str) -> Result<(), Rejection> {
        let mut new = Vec::new();
        for (end, _) in below.rmatch_indices('/') {
            let directory = &below[..end];
            match self.seen.get(directory) {
                None => new.push(directory),
                Some(PathKind::Directory { .. }) => break,
                Some(PathKind::File) => return twice(path),
            }
        }
        for directory in new.into_iter().rev() {
            self.remember(directory, PathKind::Directory { listed: false })?;
        }
        Ok(())
    }

    fn remember(&mut self, below: &str, seen: PathKind) -> Result<(), Rejection> {
        // Approximate memory of an entry in the collections, without its text.
        const ENTRY_BYTES: usize = 96;
        self.seen_bytes += below.len() + ENTRY_BYTES;
        if self.seen_bytes > PATHS_BYTES_MAX {
            return too_large(
                "the tarball has too many long paths; leave out files that users do not need (`exclude` in Cargo.toml)",
            );
        }
        let folded = folded(below);
        let mut hasher = DefaultHasher::new();
        folded.hash(&mut hasher);
        if !self.folded.insert(hasher.finish()) && self.unportable.twins.is_none() {
            let twin = self.seen.keys().find(|other| self::folded(other) == folded);
            self.unportable.twins = twin.map(|twin| (twin.clone(), below.to_owned()));
        }
        self.seen.insert(below.to_owned(), seen);
        Ok(())
    }

    /// Returns the path relative to the root directory; empty for the root directory itself.
    fn below_root<'a>(&self, path: &'a str) -> Result<&'a str, Rejection> {
        let rest = path.strip_prefix(self.root.as_str());
        match rest.and_then(|rest| rest.strip_prefix('/')) {
            Some(below) => Ok(below),
            None if rest == Some("") => Ok(""),
            None => invalid(format!(
                "the tarball contains `{}`, which is not under `{}/`; build it with `cargo package`",
                shown(path),
                self.root,
            )),
        }
    }

    /// Returns the part of a path after the innermost directory that is known. The rest was checked before.
    fn new_part<'a>(&self, below: &'a str) -> &'a str {
        let mut ends = below.rmatch_indices('/').map(|(end, _)| end);
        match ends.find(|end| self.seen.contains_key(&below[..*end])) {
            Some(end) => &below[end + 1..],
            None => below,
        }
    }

    /// Rejects paths that can lead out of the package.
    fn check_components(&mut self, path: &str, below: &str) -> Result<(), Rejection> {
        for component in self.new_part(below).split('/') {
            let why = match component {
                "" => "it has an empty component",
                // Windows ignores trailing dots and spaces.
                _ if component.chars().all(|c| matches!(c, '.' | ' ')) => {
                    "it has a component of dots, which can point outside the package"
                }
                _ if leads_out(component) => "it can point outside the package on Windows",
                _ => {
                    if self.unportable.not_on_windows.is_none() && !can_be_on_windows(component) {
                        self.unportable.not_on_windows = Some(below.to_owned());
                    }
                    continue;
                }
            };
            return not_allowed(path, why);
        }
        Ok(())
    }
}

fn not_allowed<T>(path: &str, why: &str) -> Result<T, Rejection> {
    invalid(format!(
        "the tarball contains the path `{}`, which is not allowed: {why}; rename the file",
        shown(path),
    ))
}

/// Returns whether a component can lead out of its directory on some system. On Windows, a backslash separates directories, a colon follows a
/// drive letter, and trailing dots and spaces do not count.
pub fn leads_out(component: &str) -> bool {
    let is_dots = |part: &str| !part.is_empty() && part.chars().all(|c| matches!(c, '.' | ' '));
    let is_on_drive = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_alphabetic()) && part[1..].starts_with(':')
    };
    let mut parts = component.split('\\');
    component.starts_with('\\') || parts.any(|part| is_dots(part) || is_on_drive(part))
}

/// Returns the same text for paths that are the same file on some file system. Windows and macOS ignore case, and macOS treats `e`
/// with a separate accent as `é`.
fn folded(path: &str) -> Cow<'_, str> {
    if path.is_ascii() {
        return path.to_ascii_lowercase().into();
    }
    let decomposed = DecomposingNormalizerBorrowed::new_nfd();
    // Convert to upper case first, because some letters have no lower case of their own (`ſ` is an `s`).
    let one_case = decomposed.normalize(path).to_uppercase().to_lowercase();
    decomposed.normalize(&one_case).into_owned().into()
}

fn as_text(path: &[u8]) -> Result<&str, Rejection> {
    if path.len() > PATH_BYTES_MAX {
        return invalid(format!(
            "the tarball contains the path `{}`, which is too long: {} bytes, maximum {PATH_BYTES_MAX}",
            shown(&String::from_utf8_lossy(path)),
            path.len(),
        ));
    }
    match std::str::from_utf8(path) {
        Ok(path) => Ok(path),
        Err(_) => invalid(format!(
            "the tarball contains the path `{}`, which is not UTF-8; rename the file",
            shown(&String::from_utf8_lossy(path)),
        )),
    }
}

fn twice<T>(path: &str) -> Result<T, Rejection> {
    invalid(format!(
        "the tarball contains `{}` twice, or as a file and as a directory; build it with `cargo package`",
        shown(path),
    ))
}

fn can_be_on_windows(component: &str) -> bool {
    // An extension makes no difference: `nul.txt` is also the device.
    let stem = component.split('.').next().unwrap_or(component).trim_end().to_ascii_lowercase();
    let odd =
        |c: char| c.is_control() || matches!(c, '<' | '>' | ':' | '"' | '|' | '\\' | '?' | '*');
    !component.ends_with(['.', ' '])
        && !component.contains(odd)
        && !WINDOWS_DEVICES.contains(&stem.as_str())
}
