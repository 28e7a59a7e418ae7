//! Paths of files in a module. `go` rejects a whole module if one of them cannot exist in every file system.

use std::collections::HashMap;

use cratekeeper_domain::limits::PATHS_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{Rejection, shown};
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// Punctuation that names of files may contain.
const PUNCTUATION: &str = "!#$%&()+,-.=@[]^_{}~ ";

/// Devices that Windows opens instead of a file.
const DEVICES: [&str; 22] = [
    "con", "prn", "aux", "nul", "com1", "com2", "com3", "com4", "com5", "com6", "com7", "com8",
    "com9", "lpt1", "lpt2", "lpt3", "lpt4", "lpt5", "lpt6", "lpt7", "lpt8", "lpt9",
];

/// All paths of a module, and their folders.
#[derive(Default)]
pub(super) struct FilePaths {
    /// By the spelling that is the same for all file systems that ignore case.
    known: HashMap<String, Known>,
    /// Size of all paths in the map.
    bytes: usize,
}

struct Known {
    path: String,
    is_folder: bool,
}

impl FilePaths {
    pub(super) fn add(&mut self, path: &str) -> Result<(), Rejection> {
        if let Some(part) = path.split('/').find(|part| !is_valid(part)) {
            return invalid(format!(
                "the archive contains `{}`, but `go` does not allow the name `{}`; rename it",
                shown(path),
                shown(part)
            ));
        }
        self.add_one(path, false)?;
        let mut rest = path;
        while let Some((folder, _)) = rest.rsplit_once('/') {
            if !self.add_one(folder, true)? {
                break;
            }
            rest = folder;
        }
        Ok(())
    }

    /// Returns whether the path is new.
    fn add_one(&mut self, path: &str, is_folder: bool) -> Result<bool, Rejection> {
        let folded = if path.is_ascii() {
            path.to_ascii_lowercase()
        } else {
            path.chars().map(fold).collect()
        };
        if let Some(known) = self.known.get(&folded) {
            if known.path == path && known.is_folder && is_folder {
                return Ok(false);
            }
            return invalid(format!(
                "the archive contains both `{}` and `{}`, which some file systems cannot distinguish; rename one of them",
                shown(&known.path),
                shown(path)
            ));
        }
        self.bytes += path.len() + folded.len();
        if self.bytes > PATHS_BYTES_MAX {
            return too_large("the archive contains too many files, or too long paths");
        }
        let path = path.to_owned();
        self.known.insert(folded, Known { path, is_folder });
        Ok(true)
    }
}

fn is_valid(part: &str) -> bool {
    let stem = part.split('.').next().unwrap_or_default();
    !part.ends_with('.')
        && !part.is_empty()
        && part.chars().all(is_allowed)
        && !DEVICES.iter().any(|device| stem.eq_ignore_ascii_case(device))
}

fn is_allowed(letter: char) -> bool {
    if letter.is_ascii() {
        letter.is_ascii_alphanumeric() || PUNCTUATION.contains(letter)
    } else {
        letter.general_category_group() == GeneralCategoryGroup::Letter
    }
}

/// Returns the same letter for all that differ only in case.
fn fold(letter: char) -> char {
    let upper = only(letter.to_uppercase()).unwrap_or(letter);
    only(upper.to_lowercase()).unwrap_or(upper)
}

fn only(mut letters: impl Iterator<Item = char>) -> Option<char> {
    let first = letters.next()?;
    letters.next().is_none().then_some(first)
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::RejectionKind;
    use insta::assert_snapshot;

    use super::*;

    fn add(paths: &[&str]) -> Result<(), Rejection> {
        let mut known = FilePaths::default();
        paths.iter().try_for_each(|path| known.add(path))
    }

    #[test]
    fn paths_must_exist_in_every_file_system() {
        let usual = ["a/b.go", "a/c.go", "a b/[x]~.txt", ".x", "größe.txt", "ss", "ß"];
        assert_eq!(add(&usual), Ok(()));
        for other in ["a//b", "/a", "../a", "a/./b", "a.", "a:b", "a\\b", "x/AUX.go", "a\nb", "☃"]
        {
            assert!(add(&[other]).is_err(), "{other}");
        }
        assert_snapshot!(add(&["a/what?.txt"]).unwrap_err(), @"the archive contains `a/what?.txt`, but `go` does not allow the name `what?.txt`; rename it");
        assert_snapshot!(add(&["a/B.go", "a/b.go"]).unwrap_err(), @"the archive contains both `a/B.go` and `a/b.go`, which some file systems cannot distinguish; rename one of them");
        assert_snapshot!(add(&["a/b", "A/c"]).unwrap_err(), @"the archive contains both `a` and `A`, which some file systems cannot distinguish; rename one of them");
        assert!(add(&["a", "a"]).is_err());
        assert!(add(&["a", "a/b"]).is_err());
        assert!(add(&["a/b", "a"]).is_err());
    }

    #[test]
    fn memory_for_paths_is_limited() {
        let mut known = FilePaths::default();
        let deep = "a/".repeat(500);
        let mut paths = (0..).map(|number| format!("{number}/{deep}b"));
        let refused = paths.find_map(|path| known.add(&path).err()).unwrap();
        assert_eq!(refused.kind, RejectionKind::TooLarge);
        assert!(known.bytes <= PATHS_BYTES_MAX + 2_100);
    }
}
