//! Public Go modules: what a module proxy returns, and the checksum database that vouches for it.

mod excerpt;
mod hash;
mod head;
mod record;
mod retraction_note;
mod tiles;

use cratekeeper_domain::Rejection;
use cratekeeper_domain::format::go::version::{check, is_pseudo, names_commit, parse};
use cratekeeper_domain::limits::VERSION_CHARS_MAX;
use serde::Deserialize;

use super::path::escape;
use crate::public::{Availability, AvailabilityMap, Inventory, InventoryVersion, invalid};
pub use excerpt::Excerpt;
pub use hash::hash_of;
pub use head::{Head, Tree};
pub use record::Record;
pub use retraction_note::RetractionNote;
pub use tiles::{Hash, Tile};

/// Maximum size of the description of a version. With its repository and commit, it has about 250 bytes.
const INFO_BYTES_MAX: usize = 4096;

/// The description of a version. Its author chooses the time, so no rule reads it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Info {
    pub version: String,
}

/// Returns the path of the list below the index.
pub fn list_path(module: &str) -> String {
    format!("{}/@v/list", escape(module))
}

/// Returns the path of a file such as `v1.2.0.zip` below the index.
pub fn file_path(module: &str, file: &str) -> String {
    format!("{}/@v/{}", escape(module), escape(file))
}

/// Returns whether this is the exact name of a version that the module can have.
pub fn is_version(module: &str, text: &str) -> bool {
    text.len() <= VERSION_CHARS_MAX && check(module, text).is_ok()
}

/// Returns whether a text can name a branch, a tag or a commit.
pub fn is_query(text: &str) -> bool {
    let is_plain = |c: u8| c.is_ascii_alphanumeric() || b"-._+~=,".contains(&c);
    (1..=VERSION_CHARS_MAX).contains(&text.len())
        && text.bytes().all(is_plain)
        && !text.starts_with('.')
}

/// Reads a list. Like `go`, this ignores versions of commits, and whatever follows a version on its line.
pub fn read(module: &str, answer: &[u8]) -> Result<Inventory, Rejection> {
    let text = str::from_utf8(answer).map_err(invalid)?;
    let mut versions = Vec::new();
    for word in text.lines().filter_map(|it| it.split_whitespace().next()) {
        let number = word.strip_prefix('v').unwrap_or_default();
        if !number.starts_with(|c: char| c.is_ascii_digit()) {
            return Err(invalid("expected one version on each line"));
        }
        if is_version(module, word) && !names_commit(word) {
            versions.push(InventoryVersion::new(word));
        }
    }
    Ok(Inventory { versions, ..Inventory::default() })
}

impl Info {
    /// Fails unless the answer describes a version of this module.
    pub fn read(module: &str, answer: &str) -> Result<Info, Rejection> {
        if answer.len() > INFO_BYTES_MAX {
            return Err(invalid("the description of a version is too large"));
        }
        let info: Info = serde_json::from_str(answer).map_err(invalid)?;
        if !is_version(module, &info.version) {
            return Err(invalid("it describes no version of this module"));
        }
        Ok(info)
    }
}

/// Sorts versions in the order in which `go` prefers them: releases, then prereleases, then commits, each from the highest to the lowest.
/// Versions without a `go.mod` come after the others of their kind.
pub fn preferred<'a>(versions: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let ranked = versions.filter_map(|text| {
        let version = parse(text)?;
        let is_release = version.pre.is_empty();
        let rank = (!is_pseudo(&version), is_release, version.build.is_empty());
        Some((rank, version, text))
    });
    let mut sorted: Vec<_> = ranked.collect();
    sorted.sort_unstable_by(|left, right| right.cmp(left));
    sorted.into_iter().map(|(_, _, text)| text).collect()
}

/// Returns the versions that new builds can choose. A build that uses a hidden one names it exactly, and needs no list.
pub fn render(_module: &str, inventory: &Inventory, standings: &AvailabilityMap) -> Vec<u8> {
    let offered = inventory.offered(standings).map(|it| it.version.as_str());
    let free = offered.filter(|it| *standings.of(it) == Availability::Free && !names_commit(it));
    let mut versions: Vec<_> = free.filter_map(|it| Some((parse(it)?, it))).collect();
    versions.sort_unstable();
    let lines = versions.iter().map(|(_, text)| format!("{text}\n"));
    lines.collect::<String>().into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    const KIT: &str = "example.com/Kit";

    #[test]
    fn a_list_keeps_only_the_tags_of_its_module() {
        let answer = "v1.10.0\r\nv1.2.0 2020-01-01T00:00:00Z\n\nv2.0.0\nv2.0.0+incompatible\nv1.3.0\nv0.0.0-20200101000000-abcdef123456\n";
        let mut inventory = read(KIT, answer.as_bytes()).unwrap();
        for version in &mut inventory.versions {
            version.is_listed = true;
        }
        let hidden = [("v1.3.0".to_owned(), Availability::Deprecated(String::new()))];
        let list = render(KIT, &inventory, &hidden.into_iter().collect());
        assert_eq!(list, b"v1.2.0\nv1.10.0\nv2.0.0+incompatible\n");
        assert!(read(KIT, b"").unwrap().versions.is_empty());
        assert!(read(KIT, b"<html>Log in</html>").is_err());
    }

    #[test]
    fn releases_are_preferred() {
        let sorted = [
            "v1.10.0",
            "v1.9.0",
            "v3.0.0+incompatible",
            "v1.11.0-rc.1",
            "v1.12.1-0.20200101000000-abcdef123456",
        ];
        assert_eq!(preferred(sorted.into_iter().rev()), sorted);
    }

    #[test]
    fn paths_have_no_capital_letters() {
        let path = file_path(KIT, "v1.0.0-RC1.zip");
        assert_eq!(path, "example.com/!kit/@v/v1.0.0-!r!c1.zip");
        assert!(is_version("example.com/toolchain", "v0.0.1-go1.21rc2.linux-amd64"));
        assert!(is_query("release-1.2") && !is_query("..") && !is_query("a?b"));
    }
}
