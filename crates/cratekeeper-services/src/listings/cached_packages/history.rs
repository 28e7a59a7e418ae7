//! Adds the packages and files in the history to the index.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Event, PublicEvent, PublicFile, PublicId, StreamId, UseEvent};
use tokio::time::timeout;

use super::index::Index;
use crate::app::{App, UNLIMITED};

/// Number of rows that are read in one step.
const STEP_ITEMS: usize = 500;
/// Maximum time that an update waits for the events about the last downloads.
const RECORD_WAIT_MAX: Duration = Duration::from_secs(1);

/// Adds all events after `known`, or everything. Returns the sequence up to which the index is then current.
pub(super) async fn read(app: &Arc<App>, known: Option<u64>) -> anyhow::Result<u64> {
    // Otherwise, a package would be missing for a moment after its first download. Without a leader, the mirror records it later.
    drop(timeout(RECORD_WAIT_MAX, app.mirrors.record_waiting()).await);

    // Events that arrive meanwhile are read again later, which changes nothing.
    let newest = *app.cluster.sequence().borrow();
    app.read(&UNLIMITED, move |app| match known {
        Some(sequence) => follow(app, sequence, newest),
        None => collect(app),
    })
    .await?;
    Ok(newest)
}

/// Creates the index. Reads a row for each public file, and an event for each use of a crate.
fn collect(app: &App) -> Result<(), ReadError> {
    let mut index = Index::default();
    let mut last: Option<(PublicId, PublicFile)> = None;
    loop {
        let after = last.as_ref().map(|(id, file)| (id, file.name.as_str()));
        let mut files = app.cluster.read().public_files(after, STEP_ITEMS)?;
        for (id, file) in &files {
            index.add_file(id, file);
        }
        last = files.pop();
        if last.is_none() {
            break;
        }
    }

    for krate in app.cluster.read().used_crates()? {
        for first in app.cluster.read().uses(&krate)? {
            index.add_tarball(&krate, first.checksum, first.time_ms);
        }
    }
    *app.listings.cached_packages.index.write() = index;
    Ok(())
}

/// Adds the events after one sequence, and up to another.
fn follow(app: &App, after: u64, last: u64) -> Result<(), ReadError> {
    let index = &app.listings.cached_packages.index;
    let mut changed = BTreeSet::new();
    for event in app.cluster.events_in(after, last) {
        let recorded = event?;
        match (recorded.stream, recorded.event) {
            (StreamId::Public(id), Event::Public(PublicEvent::PublicFileUsed { file })) => {
                let new = PublicFile::new(file, recorded.time_ms, recorded.time_ms);
                if !index.write().follow_file(&id, &new, recorded.sequence) {
                    changed.insert(id);
                }
            }
            (StreamId::Public(id), _) => drop(changed.insert(id)),
            (StreamId::Use(krate, _), Event::Use(UseEvent::VersionUsed { checksum, .. })) => {
                index.write().add_tarball(&krate, checksum, recorded.time_ms);
            }
            _ => {}
        }
    }

    for id in changed {
        let read = app.cluster.read().public_package(&id)?;
        index.write().replace_files(&id, &read.package, read.sequence);
    }
    Ok(())
}
