//! Index files as they were at an earlier time, except for versions that were removed since. Clients rarely ask for them, so they are not cached.

use std::collections::BTreeMap;

use cratekeeper_domain::{CrateEvent, Event, mark_index_line};
use cratekeeper_wire::pb::state;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, numbered, prefix};
use super::folded::{head, sequence_at};
use super::history::event;
use super::queries::crate_row;
use super::values::decode;

/// Returns the lines of the versions that were published until `time_ms`. Empty if there is no such crate.
pub fn read(database: &Database, lower_name: &str, time_ms: u64) -> Result<Vec<u8>, StorageError> {
    let canonical = lower_name.replace('-', "_");
    let row = crate_row(database, &canonical)?;
    // For cargo, names that match only in canonical form are different names.
    if row.is_none_or(|row| row.name.to_ascii_lowercase() != lower_name) {
        return Ok(Vec::new());
    }
    let mut lines = BTreeMap::new();
    let versions = prefix(&canonical);
    for item in database.scan(Family::Versions, &versions, &versions)? {
        let row = decode::<state::VersionRow>(Family::Versions, &item?.1)?;
        if time_ms < row.published_at_ms {
            continue;
        }
        // Removed versions have no line.
        if let Some(line) = database.get(Family::Lines, &numbered(&canonical, row.sequence))? {
            lines.insert(row.sequence, (row.version, line));
        }
    }
    // After the lines, so that every yank in them is found.
    let yanked_before = undo_yanks(database, &canonical, time_ms)?;
    let mut file = Vec::new();
    for (version, line) in lines.into_values() {
        let marked = match yanked_before.get(&version) {
            Some(yanked) => mark_index_line(&line, *yanked),
            None => Some(line),
        };
        let marked = marked.ok_or_else(|| {
            StorageError::Damaged(format!("the index line of {canonical} {version}"))
        })?;
        file.extend(marked);
    }
    Ok(file)
}

/// Returns the versions that were yanked or unyanked after `time_ms`, and whether they were yanked before.
fn undo_yanks(
    database: &Database,
    canonical: &str,
    time_ms: u64,
) -> Result<BTreeMap<String, bool>, StorageError> {
    let stream = format!("crate:{canonical}");
    let mut yanked_before = BTreeMap::new();
    for position in (1..=head(database, &stream)?).rev() {
        let recorded = event(database, sequence_at(database, &stream, position)?)?;
        if recorded.time_ms <= time_ms {
            break;
        }
        match recorded.event {
            Event::Crate(CrateEvent::VersionYanked { version }) => {
                yanked_before.insert(version.to_string(), false);
            }
            Event::Crate(CrateEvent::VersionUnyanked { version }) => {
                yanked_before.insert(version.to_string(), true);
            }
            // It was imported, and no one knows when the other registry has yanked it.
            Event::Crate(CrateEvent::VersionPublished { facts, .. }) => {
                yanked_before.remove(&facts.version.to_string());
            }
            _ => {}
        }
    }
    Ok(yanked_before)
}
