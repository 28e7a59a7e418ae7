//! The rows about versions of file packages. With them, search knows the newest version that can be used.

use std::collections::BTreeSet;

use cratekeeper_domain::{Event, Mark, Owner, PackageEvent, PackageId};
use cratekeeper_wire::pb::state::PackageVersionRow;
use prost::Message;

use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::{Family, search_row, search_version};
use super::history::event;
use super::moment::Moment;
use super::search_rows::{SearchRow, put_created};
use super::staged::StagedWrites;
use super::values::{decode, recorded, stored};
use crate::results::NewestVersion;

/// Updates the rows after an event in the stream of a package.
pub(super) fn index_package(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    sequence: u64,
    event: &PackageEvent,
) -> Result<(), StorageError> {
    let version = match event {
        PackageEvent::PackageCreated => return put_created(staged, id.as_str(), id.as_str()),
        PackageEvent::DistTagSet { .. }
        | PackageEvent::KeepSet { .. }
        | PackageEvent::DeletionScheduled { .. }
        | PackageEvent::DeletionCanceled { .. } => return Ok(()),
        PackageEvent::FilesPublished { upload } => &upload.version,
        PackageEvent::VersionMarked { version, .. }
        | PackageEvent::VersionRetired { version, .. }
        | PackageEvent::VersionRestored { version }
        | PackageEvent::VersionExpired { version } => version,
    };
    let key = search_version(id, version);
    let known = staged.get_message::<PackageVersionRow>(Family::Meta, &key)?;
    let mut row = known.unwrap_or_else(|| PackageVersionRow { sequence, ..Default::default() });
    match event {
        PackageEvent::VersionMarked { mark, .. } => match &mut row.hidden_if_restored {
            Some(hidden) if *mark != Mark::Removed => *hidden = *mark != Mark::Usable,
            _ => (row.hidden, row.hidden_if_restored) = (*mark != Mark::Usable, None),
        },
        PackageEvent::VersionRetired { .. } => {
            (row.hidden, row.hidden_if_restored) = (true, Some(row.hidden));
        }
        PackageEvent::VersionRestored { .. } => {
            row.hidden = row.hidden_if_restored.take().unwrap_or(row.hidden);
        }
        PackageEvent::VersionExpired { .. } => row.hidden_if_restored = None,
        // Only some of the files of a version contain a description.
        PackageEvent::FilesPublished { upload } if !upload.description.is_empty() => {
            row.description.clone_from(&upload.description);
        }
        _ => {}
    }
    let mut has_aged = false;
    if let PackageEvent::FilesPublished { upload } = event
        && let Some(since_ms) = upload.imported_since_ms()
    {
        let is_known = row.sequence < sequence;
        has_aged = is_known && since_ms < time_of(staged, &row)?;
        if has_aged || !is_known {
            row.published_at_ms = Some(since_ms);
        }
    }
    staged.put(Family::Meta, &key, row.encode_to_vec());
    put_newest(staged, id, version, row, has_aged)
}

/// Returns when a version was created, here or in another registry.
fn time_of(staged: &StagedWrites<'_>, row: &PackageVersionRow) -> Result<u64, StorageError> {
    if let Some(time_ms) = row.published_at_ms {
        return Ok(time_ms);
    }
    let record = staged.get(Family::Events, &row.sequence.to_be_bytes())?;
    Ok(recorded(&record.ok_or_else(|| missing_event(row.sequence))?)?.time_ms)
}

/// Imports bring versions in any order. Without them, sequences are in the order of time.
fn is_before(
    staged: &StagedWrites<'_>,
    one: &PackageVersionRow,
    other: &PackageVersionRow,
) -> Result<bool, StorageError> {
    if one.published_at_ms.is_none() && other.published_at_ms.is_none() {
        return Ok(one.sequence < other.sequence);
    }
    Ok((time_of(staged, one)?, one.sequence) < (time_of(staged, other)?, other.sequence))
}

/// Updates the row of the package after a change of this version. `has_aged` is true if it has got an older file.
fn put_newest(
    staged: &mut StagedWrites<'_>,
    id: &PackageId,
    version: &str,
    changed: PackageVersionRow,
    has_aged: bool,
) -> Result<(), StorageError> {
    let key = search_row(id.as_str());
    let Some(stored) = staged.get(Family::Meta, &key)? else {
        return Ok(());
    };
    let row = SearchRow::decode(&stored)?;
    let newest = match row.version {
        "" => None,
        newest => {
            staged.get_message::<PackageVersionRow>(Family::Meta, &search_version(id, newest))?
        }
    };
    let newest = if changed.hidden || has_aged {
        if row.version != version {
            return Ok(());
        }
        newest_usable(staged, id)?
    } else if newest.map_or(Ok(false), |it| is_before(staged, &changed, &it))? {
        return Ok(());
    } else {
        Some((version.to_owned(), changed))
    };
    let (version, newest) = newest.unwrap_or_default();
    let row = SearchRow { version: &version, description: &newest.description, ..row };
    staged.put(Family::Meta, &key, row.encode());
    Ok(())
}

/// Returns the usable version that was created last.
fn newest_usable(
    staged: &StagedWrites<'_>,
    id: &PackageId,
) -> Result<Option<(String, PackageVersionRow)>, StorageError> {
    let prefix = search_version(id, "");
    let mut newest: Option<(String, PackageVersionRow)> = None;
    for (key, row) in staged.rows(Family::Meta, &prefix)? {
        let row: PackageVersionRow = decode(Family::Meta, &row)?;
        let is_newer = match &newest {
            Some((_, newest)) => is_before(staged, newest, &row)?,
            None => true,
        };
        if !row.hidden && is_newer {
            let version = String::from_utf8_lossy(&key[prefix.len()..]).into_owned();
            newest = Some((version, row));
        }
    }
    Ok(newest)
}

/// Returns the usable version that was created last, with its description.
pub fn newest(database: &Database, id: &PackageId) -> Result<Option<NewestVersion>, StorageError> {
    let Some(row) = database.get(Family::Meta, &search_row(id.as_str()))? else {
        return Ok(None);
    };
    let row = SearchRow::decode(&row)?;
    let published_ms = published_ms(database, id, row.version)?;
    Ok(published_ms.map(|published_ms| NewestVersion {
        version: row.version.to_owned(),
        description: row.description.to_owned(),
        published_ms,
    }))
}

/// Returns when a version was created.
pub(super) fn published_ms(
    database: &Database,
    id: &PackageId,
    version: &str,
) -> Result<Option<u64>, StorageError> {
    let key = search_version(id, version);
    let row: Option<PackageVersionRow> = database.get_message(Family::Meta, &key)?;
    let time_of = |row: PackageVersionRow| match row.published_at_ms {
        Some(time_ms) => Ok(time_ms),
        None => Ok(event(database, row.sequence)?.time_ms),
    };
    row.map(time_of).transpose()
}

/// Returns what the event with this sequence knows about its upload.
pub fn facts(database: &Database, sequence: u64) -> Result<Vec<u8>, StorageError> {
    facts_in(event(database, sequence)?.event, sequence)
}

/// Like [`facts`], but does not fill the cache of the database. Retention reads the facts of all versions.
pub fn uncached_facts(database: &Database, sequence: u64) -> Result<Vec<u8>, StorageError> {
    let record = Moment::uncached(database).get(Family::Events, &sequence.to_be_bytes())?;
    facts_in(recorded(&record.ok_or_else(|| missing_event(sequence))?)?.event, sequence)
}

fn facts_in(event: Event, sequence: u64) -> Result<Vec<u8>, StorageError> {
    match event {
        Event::Package(PackageEvent::FilesPublished { upload }) => Ok(upload.facts),
        _ => Err(StorageError::Damaged(format!("event {sequence} published no files"))),
    }
}

/// Returns the IDs of the packages whose owners fit, in order.
pub fn owned(
    database: &Database,
    is_own: impl Fn(&BTreeSet<Owner>) -> bool,
) -> Result<Vec<PackageId>, StorageError> {
    let all = search_row("");
    let mut packages = Vec::new();
    for item in database.scan(Family::Meta, &all, &all)? {
        let (_, row) = item?;
        let row = SearchRow::decode(&row)?;
        if is_own(&row.owners()?) {
            packages.push(stored(PackageId::parse(row.name))?);
        }
    }
    Ok(packages)
}

/// Returns whether `is_meant` accepts a package whose ID begins with `prefix`.
pub fn any_package<E: From<StorageError>>(
    database: &Database,
    prefix: &str,
    is_meant: impl Fn(&PackageId) -> Result<bool, E>,
) -> Result<bool, E> {
    let all = search_row(prefix);
    for item in database.scan(Family::Meta, &all, &all)? {
        let id = stored(PackageId::parse(SearchRow::decode(&item?.1)?.name))?;
        if is_meant(&id)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the IDs of the visible packages that begin with `prefix`, in order.
pub fn packages(
    database: &Database,
    prefix: &str,
    is_visible: impl Fn(&PackageId) -> Result<bool, StorageError>,
) -> Result<Vec<PackageId>, StorageError> {
    let all = search_row(prefix);
    let mut packages = Vec::new();
    for item in database.scan(Family::Meta, &all, &all)? {
        let id = stored(PackageId::parse(SearchRow::decode(&item?.1)?.name))?;
        if is_visible(&id)? {
            packages.push(id);
        }
    }
    Ok(packages)
}
