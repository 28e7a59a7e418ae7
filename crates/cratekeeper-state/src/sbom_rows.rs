//! The rows of lists of contents. They never lack events, because no release without these rows stores a list.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Checksum, Event, Login, PackageId, ReleaseSboms, SbomFailure, StoredSbom, StreamId,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::state::{self, SbomRow};
use prost::Message;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, META_SBOMS, named, numbered};
use super::moment::Moment;
use super::origin::Origin;
use super::staged::StagedWrites;
use super::values::{decode, number};

/// Begins the name of each stream with lists, and so each key.
const STREAMS: &[u8] = b"sbom:";

/// With an empty `release`, this is the prefix of all keys of one package.
fn key(package: &PackageId, release: &str) -> Vec<u8> {
    named(&StreamId::Sbom(package.clone()).to_string(), release)
}

fn dropped_key(sequence: u64) -> Vec<u8> {
    numbered("sbom-dropped", sequence)
}

pub(super) fn project_sboms(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
) -> Result<(), StorageError> {
    let (before, after);
    if let (StreamId::Sbom(package), Event::Sbom(change)) = (stream, event) {
        let key = key(package, change.release());
        before = lists_of(&staged.get(Family::Meta, &key)?.unwrap_or_default())?;
        let (mut lists, author) = (before.clone(), Login::parse(origin.login).ok());
        lists.fold(change, origin.sequence, origin.time_ms, author);
        staged.put(Family::Meta, &key, row_of(&lists).encode_to_vec());
        after = lists;
    } else if let Some((package, release)) = event.ends_sboms(stream)
        && let Some(row) = staged.get(Family::Meta, &key(&package, &release))?
    {
        staged.delete(Family::Meta, &key(&package, &release));
        (before, after) = (lists_of(&row)?, ReleaseSboms::default());
    } else {
        // Older releases apply the same events, and must get the same rows.
        return Ok(());
    }

    let changed = before.lists().filter(|(origin, old)| after.of(*origin) != Some(*old));
    let dropped: Vec<u8> = changed.flat_map(|(_, old)| old.list.checksum.0).collect();
    if !dropped.is_empty() {
        staged.put(Family::Meta, &dropped_key(origin.sequence), dropped);
    }
    let sequence = origin.sequence.to_be_bytes().to_vec();
    staged.put(Family::Meta, META_SBOMS, sequence);
    Ok(())
}

pub fn dropped(database: &Database, sequence: u64) -> Result<Vec<Checksum>, StorageError> {
    let row = database.get(Family::Meta, &dropped_key(sequence))?.unwrap_or_default();
    Ok(row.as_chunks::<32>().0.iter().copied().map(Checksum).collect())
}

pub fn revision(database: &Database) -> Result<u64, StorageError> {
    let row = database.get(Family::Meta, META_SBOMS)?;
    row.map_or(Ok(0), |row| number(Family::Meta, &row))
}

pub fn of_release(
    database: &Database,
    package: &PackageId,
    release: &str,
) -> Result<ReleaseSboms, StorageError> {
    let row = database.get(Family::Meta, &key(package, release))?;
    lists_of(&row.unwrap_or_default())
}

pub fn of_package(
    database: &Database,
    package: &PackageId,
) -> Result<BTreeMap<String, ReleaseSboms>, StorageError> {
    let mut releases = BTreeMap::new();
    Moment::now(database).visit(Family::Meta, &key(package, ""), |release, row| {
        releases.insert(text(release)?.to_owned(), lists_of(row)?);
        Ok(())
    })?;
    Ok(releases)
}

pub fn all(database: &Database) -> Result<Vec<(PackageId, String, ReleaseSboms)>, StorageError> {
    let mut releases = Vec::new();
    visit_all(&Moment::now(database), |package, release, lists| {
        releases.push((package, release.to_owned(), lists));
    })?;
    Ok(releases)
}

pub(super) fn visit_all(
    moment: &Moment<'_>,
    mut visit: impl FnMut(PackageId, &str, ReleaseSboms),
) -> Result<(), StorageError> {
    moment.visit_uncached(Family::Meta, STREAMS, |key, row| {
        let parts = text(key)?.split_once('\0');
        let (id, release) = parts.ok_or_else(|| corrupt("the key has no release"))?;
        let package = PackageId::parse(id).map_err(corrupt)?;
        visit(package, release, lists_of(row)?);
        Ok(())
    })
}

fn row_of(lists: &ReleaseSboms) -> SbomRow {
    let encode = |stored: &StoredSbom| state::StoredSbom {
        list: stored.list.to_wire(),
        stored_at_ms: stored.stored_at_ms,
        stored_by: stored.stored_by.as_ref().map(Login::to_string),
        sequence: stored.sequence,
    };
    SbomRow {
        worker: lists.worker.as_ref().map(encode),
        publisher: lists.publisher.as_ref().map(encode),
        failure: lists.failure.as_ref().map(|it| it.reason.clone()),
        failed_at_ms: lists.failure.as_ref().map_or(0, |it| it.failed_at_ms),
    }
}

/// No bytes mean no lists.
fn lists_of(bytes: &[u8]) -> Result<ReleaseSboms, StorageError> {
    let row: SbomRow = decode(Family::Meta, bytes)?;
    Ok(ReleaseSboms {
        worker: row.worker.map(stored_of).transpose()?,
        publisher: row.publisher.map(stored_of).transpose()?,
        failure: row.failure.map(|reason| SbomFailure { reason, failed_at_ms: row.failed_at_ms }),
    })
}

fn stored_of(row: state::StoredSbom) -> Result<StoredSbom, StorageError> {
    let author = row.stored_by.as_deref().map(Login::parse);
    Ok(StoredSbom {
        list: Wire::from_wire(row.list, "list").map_err(corrupt)?,
        stored_at_ms: row.stored_at_ms,
        stored_by: author.transpose().map_err(corrupt)?,
        sequence: row.sequence,
    })
}

fn text(key: &[u8]) -> Result<&str, StorageError> {
    std::str::from_utf8(key).map_err(corrupt)
}

fn corrupt(cause: impl std::fmt::Display) -> StorageError {
    StorageError::Damaged(format!("a row about SBOMs: {cause}"))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{
        Actor, Mark, NEWEST_LEVEL, ObjectId, PackageEvent, SbomEvent, SbomObject, SbomOrigin,
        Upload,
    };

    use super::*;
    use crate::named_objects;
    use crate::test_events::store_events;

    const SNAPSHOT: &str = "1-SNAPSHOT";

    #[test]
    fn lists_end_with_a_new_build_or_a_final_removal() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path()).unwrap();
        let [kit, other] = ["maven:a:kit", "maven:a:kit-b"].map(|id| PackageId::parse(id).unwrap());
        let add = |event| {
            store_events(&database, vec![event], Actor::default(), 1, NEWEST_LEVEL);
            let sequence = database.head().unwrap().sequence;
            let lists = dropped(&database, sequence).unwrap().into_iter();
            let is_changed = revision(&database).unwrap() == sequence;
            (is_changed, Vec::from_iter(lists.map(|it| it.0[0])))
        };
        let store = |id: &PackageId, release: &str, content: u8| {
            let list = SbomObject {
                object: ObjectId([content; 16]),
                checksum: Checksum([content; 32]),
                bytes: 1,
                packages: 1,
            };
            let (release, origin) = (release.to_owned(), SbomOrigin::Publisher);
            add(SbomEvent::Stored { release, origin, list }.in_stream(id))
        };
        let publish = |version: &str| {
            let upload = Box::new(Upload {
                version: version.to_owned(),
                files: Vec::new(),
                description: String::new(),
                facts: Vec::new(),
                build: String::new(),
                imported: BTreeMap::new(),
            });
            add(PackageEvent::FilesPublished { upload }.in_stream(&kit))
        };
        let mark = |mark| {
            let (version, message) = ("1".to_owned(), String::new());
            add(PackageEvent::VersionMarked { version, mark, message }.in_stream(&kit))
        };

        add(PackageEvent::PackageCreated.in_stream(&kit));
        publish("1");
        publish(SNAPSHOT);
        let rows = StagedWrites::new(&database).rows(Family::Meta, META_SBOMS);
        assert!(rows.unwrap().is_empty(), "older releases have no such rows");

        assert_eq!(store(&kit, "1", 1), (true, vec![]));
        assert_eq!(store(&kit, "1", 2), (true, vec![1]));
        store(&kit, SNAPSHOT, 3);
        store(&other, "1", 4);
        assert_eq!(of_package(&database, &kit).unwrap().len(), 2);
        assert_eq!(all(&database).unwrap().len(), 3);

        assert_eq!(publish("1"), (false, vec![]));
        assert_eq!(mark(Mark::Yanked), (false, vec![]));
        assert_eq!(publish(SNAPSHOT), (true, vec![3]));
        assert_eq!(mark(Mark::Removed), (true, vec![2]));
        assert_eq!(named_objects(&database).unwrap(), Some(vec![ObjectId([4; 16])]));
    }
}
