//! Public gems: reads an upstream's `info`, and renders from it everything that clients need in addition to the files.

mod examined;
mod line;
pub mod names;

use std::collections::BTreeSet;

use cratekeeper_domain::{Rejection, Timestamp};
use serde_json::Value;

use super::index::release;
use super::marshal::PublishedGem;
use crate::public::{AvailabilityMap, Inventory, InventoryFile, InventoryVersion, invalid};
pub use examined::{GemInspection, examine};
use line::Line;

/// The line after which the entries of an index file begin.
const SEPARATOR: &str = "---";

/// Returns where the upstream lists the versions of a gem. Valid names need no encoding.
pub fn list_path(name: &str) -> String {
    format!("info/{name}")
}

/// Reads an `info`. Each platform is a version of its own, such as `1.0-java`, because it is published and yanked separately.
pub fn read(name: &str, answer: &[u8]) -> Result<Inventory, Rejection> {
    let text = String::from_utf8_lossy(answer);
    let mut lines = text.lines();
    if !lines.any(|line| line == SEPARATOR) {
        return Err(invalid("it is not an index file of gems"));
    }
    if !text.ends_with('\n') {
        return Err(invalid("its last line is incomplete"));
    }
    let version = |text: &str| {
        let line = Line::parse(text)?;
        let file = format!("{name}-{}.gem", line.version);
        Some(InventoryVersion {
            published_ms: line.created_ms(),
            text: text.to_owned(),
            files: vec![InventoryFile {
                path: format!("gems/{file}"),
                name: file,
                integrity: line.integrity(),
                ..InventoryFile::default()
            }],
            ..InventoryVersion::new(line.version)
        })
    };
    Ok(Inventory { versions: lines.filter_map(version).collect(), ..Inventory::default() })
}

/// Returns the names of all gems that any version needs.
pub fn needed_gems(inventory: &Inventory) -> BTreeSet<String> {
    let lines = inventory.versions.iter().filter_map(|it| Line::parse(&it.text));
    lines.flat_map(|it| it.facts().dependencies.into_keys()).collect()
}

/// Returns the `info` that clients get: the upstream's lines, without those of refused versions.
pub fn render(_name: &str, inventory: &Inventory, standings: &AvailabilityMap) -> Vec<u8> {
    let lines = inventory.offered(standings).map(|it| it.text.as_str());
    let lines = [SEPARATOR].into_iter().chain(lines);
    lines.flat_map(|line| [line, "\n"]).collect::<String>().into()
}

/// Returns the same versions as JSON, the newest first. Programs that update dependencies read it.
pub fn render_releases(inventory: &Inventory, standings: &AvailabilityMap) -> Vec<u8> {
    let describe = |version: &InventoryVersion| {
        let line = Line::parse(&version.text)?;
        let (checksum, time_ms) = (line.checksum(), version.time_ms().unwrap_or(0));
        Some(release(line.version, line.facts(), checksum, time_ms))
    };
    let mut releases: Vec<Value> = inventory.offered(standings).filter_map(describe).collect();
    releases.reverse();
    Value::from(releases).to_string().into_bytes()
}

/// Returns the gemspec of a version, or `None` if clients cannot get it. The upstream's own would need another request, and no checksum covers it,
/// although clients load it as objects.
pub fn render_specification(
    name: &str,
    inventory: &Inventory,
    standings: &AvailabilityMap,
    version: &str,
) -> Option<Vec<u8>> {
    let found = inventory.offered(standings).find(|it| it.version == version)?;
    let facts = serde_json::to_vec(&Line::parse(&found.text)?.facts()).ok()?;
    let day = Timestamp(found.time_ms().unwrap_or(0)).day().to_string();
    let described = super::specification(&PublishedGem {
        name,
        version,
        day: &day,
        summary: "",
        facts: &facts,
    });
    // It is only written to memory.
    described.ok()
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::public::{Availability, Integrity};

    fn info() -> String {
        let hash = "ab".repeat(32);
        format!(
            "---\n1.0.0 |checksum:{hash}\n1.1.0-java a:~> 1.0&>= 1.0.2,b:>= 0|checksum:{hash},ruby:>= 2.7&< 4,created_at:2026-12-22T10:15:00Z\n"
        )
    }

    fn listed(info: &str) -> Inventory {
        let mut inventory = read("Kit-2", info.as_bytes()).unwrap();
        for version in &mut inventory.versions {
            version.is_listed = true;
        }
        inventory
    }

    #[test]
    fn each_line_is_a_version_with_one_file() {
        let inventory = listed(&info());
        let [old, java] = &inventory.versions[..] else {
            panic!("{inventory:?}");
        };
        assert_eq!((old.version.as_str(), old.published_ms), ("1.0.0", None));
        assert_eq!(java.published_ms, Some(1_797_934_500_000));
        assert_eq!(java.files[0].path, "gems/Kit-2-1.1.0-java.gem");
        assert_eq!(java.files[0].integrity, Some(Integrity::Sha256([0xab; 32])));
    }

    #[test]
    fn only_refused_versions_are_missing() {
        let inventory = listed(&info());
        let with = |standing| AvailabilityMap::from_iter([("1.0.0".to_owned(), standing)]);
        let hidden = with(Availability::Deprecated(String::new()));
        assert_eq!(render("", &inventory, &hidden), info().as_bytes());
        let refused = with(Availability::Restricted(String::new()));
        assert!(render("", &inventory, &refused).starts_with(b"---\n1.1.0-java "));
        assert!(render_specification("a", &inventory, &refused, "1.0.0").is_none());
        assert!(render_specification("a", &inventory, &refused, "1.1.0-java").is_some());
        let releases = String::from_utf8(render_releases(&inventory, &refused)).unwrap();
        assert_snapshot!(releases.replace(&"ab".repeat(32), "…"), @r#"[{"created_at":"2026-12-22T10:15:00Z","downloads_count":0,"number":"1.1.0","platform":"java","prerelease":false,"ruby_version":">= 2.7, < 4","rubygems_version":">= 0","sha":"…"}]"#);
    }

    #[test]
    fn login_pages_and_truncated_lists_are_rejected() {
        for answer in ["", "<html>\n", "---\n1.0.0 |checksum:ab"] {
            assert!(read("a", answer.as_bytes()).is_err(), "{answer}");
        }
        assert!(listed("---\n\n").versions.is_empty());
    }

    #[test]
    fn versions_that_cannot_be_part_of_a_path_are_skipped() {
        for version in ["1/../../x", "1?x", "1%2f", "x", "1.0-", "1.0-2.0", "1\u{1b}"] {
            let inventory = listed(&format!("---\n{version} |checksum:00\n"));
            assert!(inventory.versions.is_empty(), "{version}");
        }
    }
}
