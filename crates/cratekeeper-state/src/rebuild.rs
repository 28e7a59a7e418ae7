//! Folds the whole history into new projections and compares them with the live ones, byte for byte. This proves that the projections
//! follow from the events alone.

use std::path::Path;

use bytes::Bytes;
use cratekeeper_faults::point;

use super::database::Database;
use super::error::StorageError;
use super::families::Family;
use super::generation::Generations;
use super::replay::{Replay, ReplayError};
use super::{BACKFILLED_PROJECTIONS, catch_up_search};
use crate::results::RebuildOutcome;

/// Number of events that are folded before the next ones are read.
const EVENTS_PER_BATCH: usize = 4096;

/// Folds all events in the state directory of a stopped node. With `replace`, the result becomes live.
pub fn rebuild(
    directory: &Path,
    replace: bool,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<RebuildOutcome, StorageError> {
    let generations = Generations::open(directory)?;
    let live = generations.live();
    while catch_up_search(&live)? {}
    for rows in &BACKFILLED_PROJECTIONS {
        while rows.catch_up(&live)? {}
    }
    let (number, path) = generations.next_path()?;
    let replay = if replace {
        Replay::create(&path)
    } else {
        Replay::create_without_events(live.clone(), &path)
    };
    let mut replay = replay.map_err(convert_error)?;
    fold_all(&live, &mut replay, progress)?;
    point!("rebuild-folded");
    let rebuilt = RebuildOutcome {
        events: replay.sequence(),
        chain: hex::encode(replay.chain()),
        differences: compare(&live, replay.flush()?)?,
    };
    if replace {
        for item in live.scan(Family::Meta, b"", b"")? {
            let (key, value) = item?;
            if !Family::Meta.is_derived(&key) {
                replay.put_meta(&key, value.into_vec())?;
            }
        }
        let fresh = replay.finish()?;
        point!("rebuild-flushed");
        generations.switch(number, fresh)?;
    } else {
        drop(replay);
        std::fs::remove_dir_all(&path)?;
    }
    Ok(rebuilt)
}

fn fold_all(
    live: &Database,
    replay: &mut Replay,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<(), StorageError> {
    let all = live.head()?.sequence;
    let mut records = Vec::with_capacity(EVENTS_PER_BATCH);
    for item in live.scan(Family::Events, b"", b"")? {
        records.push(Bytes::from(item?.1));
        if records.len() == EVENTS_PER_BATCH {
            replay.extend(&records).map_err(convert_error)?;
            records.clear();
            progress(replay.sequence(), all);
        }
    }
    replay.extend(&records).map_err(convert_error)?;
    progress(replay.sequence(), all);
    Ok(())
}

fn convert_error(error: ReplayError) -> StorageError {
    match error {
        ReplayError::Storage(error) => error,
        broken @ ReplayError::Broken { .. } => StorageError::Damaged(broken.to_string()),
    }
}

/// Returns the first key that differs in each family. After it, the two scans are out of step, so later keys are not compared.
fn compare(live: &Database, fresh: &Database) -> Result<Vec<String>, StorageError> {
    let mut differences = Vec::new();
    for (family, prefix) in Family::DERIVED {
        let (mut left, mut right) = (live.rows(family, prefix)?, fresh.rows(family, prefix)?);
        while left.item().is_some() && left.item() == right.item() {
            left.next();
            right.next();
        }
        left.status().inspect_err(|error| live.failures().note(error))?;
        right.status()?;
        if let Some(key) = left.key().or(right.key()) {
            let key = String::from_utf8_lossy(key);
            differences.push(format!("{}/{}", family.name(), key.escape_debug()));
        }
    }
    Ok(differences)
}
