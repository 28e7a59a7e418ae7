//! Finds the last changes of versions. Reads only the end of the history, or the ends of streams, so the time does not depend on their length.

use std::collections::BinaryHeap;

use cratekeeper_domain::{
    Event, Format, Owner, PackageEvent, PackageId, RecordedEvent, StreamId, Visibility,
};
use cratekeeper_wire::pb::state::PackageVersionRow;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, search_row, search_version};
use super::folded::{head, sequence_at};
use super::history::event;
use super::search_rows::SearchRow;
use super::values::stored;

/// Maximum number of events that one call reads. An image can have thousands of layers between two tags.
const READ_MAX: usize = 10_000;

/// Maximum number of events at the end of the history that are read for changes of any package.
const RECENT_MAX: usize = 2_000;

/// Returns the last changes of versions in the whole history, except those of images, newest first. `None` if other events are in the way. Only the
/// code of a format knows which uploads are news.
pub fn recent<E: From<StorageError>>(
    database: &Database,
    limit: usize,
    is_visible: impl Fn(&PackageId) -> Result<bool, StorageError>,
    is_news: impl Fn(&RecordedEvent) -> Result<bool, E>,
) -> Result<Option<Vec<RecordedEvent>>, E> {
    let newest = database.head()?.sequence;
    let mut changes = Vec::new();
    for (sequence, read) in (1..=newest).rev().zip(0..) {
        if changes.len() == limit {
            break;
        }
        if read == RECENT_MAX {
            return Ok(None);
        }
        let recorded = event(database, sequence)?;
        let package = match &recorded.stream {
            StreamId::Crate(name) => name.id(),
            StreamId::Package(id) => id.clone(),
            _ => continue,
        };
        if recorded.event.version_change().is_some() && is_visible(&package)? && is_news(&recorded)?
        {
            changes.push(recorded);
        }
    }
    Ok(Some(changes))
}

/// Returns the last changes of versions in these streams, newest first. See [`recent`].
pub fn newest<E: From<StorageError>>(
    database: &Database,
    streams: &[StreamId],
    limit: usize,
    is_news: impl Fn(&RecordedEvent) -> Result<bool, E>,
) -> Result<Vec<RecordedEvent>, E> {
    // The last event of each stream that was not read yet: sequence, position and stream.
    let mut unread = BinaryHeap::with_capacity(streams.len());
    for stream in streams {
        let stream = stream.to_string();
        let position = head(database, &stream)?;
        if 0 < position {
            unread.push((sequence_at(database, &stream, position)?, position, stream));
        }
    }
    let mut changes = Vec::new();
    for _ in 0..READ_MAX {
        if changes.len() == limit {
            break;
        }
        let Some((sequence, position, stream)) = unread.pop() else {
            break;
        };
        if 1 < position {
            let before = position - 1;
            unread.push((sequence_at(database, &stream, before)?, before, stream));
        }
        let recorded = event(database, sequence)?;
        if recorded.event.version_change().is_some() && is_news(&recorded)? {
            changes.push(recorded);
        }
    }
    Ok(changes)
}

/// Returns whether an upload added files to a version that existed. Many clients upload the files of a version one after the other.
pub fn adds_files(database: &Database, recorded: &RecordedEvent) -> Result<bool, StorageError> {
    let (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) =
        (&recorded.stream, &recorded.event)
    else {
        return Ok(false);
    };
    let key = search_version(id, &upload.version);
    let row: Option<PackageVersionRow> = database.get_message(Family::Meta, &key)?;
    Ok(row.is_some_and(|row| row.sequence < recorded.sequence))
}

/// Returns the streams of all packages that the client can see, except images. With an owner, only of those that it owns.
pub fn streams(
    database: &Database,
    owner: Option<&Owner>,
    visibility: &Visibility,
) -> Result<Vec<StreamId>, StorageError> {
    let owner = owner.map(ToString::to_string);
    let prefix = search_row("");
    let mut streams = Vec::new();
    for item in database.scan(Family::Meta, &prefix, &prefix)? {
        let (key, row) = item?;
        let row = SearchRow::decode(&row)?;
        let is_wanted = |owner: &String| row.owners.split(' ').any(|it| it == owner);
        let canonical = std::str::from_utf8(&key[prefix.len()..])
            .map_err(|_| StorageError::Damaged("the name of a package".to_owned()))?;
        if !owner.as_ref().is_none_or(is_wanted) || row.is_hidden(canonical, visibility)? {
            continue;
        }
        let id = stored(PackageId::parse(canonical))?;
        if id.format() != Format::Image {
            streams.push(id.stream());
        }
    }
    Ok(streams)
}
