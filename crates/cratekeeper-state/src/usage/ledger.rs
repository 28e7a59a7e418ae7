//! Adds up what releases hold: for their package or mirror, and for the whole store. In each sum, an object counts once.

use std::collections::BTreeMap;
use std::fmt::Display;

use bytes::Bytes;
use cratekeeper_domain::{ObjectId, StreamId};
use cratekeeper_wire::pb::state::{UsageCountRow, UsageReleaseRow, UsageRow};
use prost::Message;

use super::{RETIRED, STORE};
use crate::error::StorageError;
use crate::families::{Family, named, prefix};
use crate::results::ByteHistory;
use crate::staged::StagedWrites;

/// Records one change of a release.
pub(super) struct Ledger<'a, 'b> {
    pub(super) staged: &'a mut StagedWrites<'b>,
    pub(super) stream: &'a StreamId,
    /// Key of the row of the package or mirror.
    pub(super) holder: Vec<u8>,
    /// Its releases can hold the same object, such as a layer. That needs another row for each object.
    pub(super) shares_objects: bool,
    pub(super) day: u32,
}

/// A difference in the releases that hold an object, or in bytes.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Difference {
    live: i64,
    retired: i64,
}

impl Ledger<'_, '_> {
    pub(super) fn remove(self, release: impl Display) -> Result<(), StorageError> {
        self.change(release, |row| row.files.clear())
    }

    pub(super) fn change(
        self,
        release: impl Display,
        change: impl FnOnce(&mut UsageReleaseRow),
    ) -> Result<(), StorageError> {
        let key = named("usage-release", format_args!("{}\0{release}", self.stream));
        let mut row: UsageReleaseRow = row_at(self.staged, &key)?;
        let mut differences = BTreeMap::new();
        count_files(&row, -1, &mut differences);
        change(&mut row);
        count_files(&row, 1, &mut differences);
        if row.files.is_empty() {
            self.staged.delete(Family::Meta, &key);
        } else {
            self.staged.put(Family::Meta, &key, row.encode_to_vec());
        }

        differences.retain(|_, releases| *releases != Difference::default());
        self.add_up(differences)
    }

    fn add_up(self, differences: BTreeMap<(Bytes, u64), Difference>) -> Result<(), StorageError> {
        let (mut own, mut store) = (0_i64, Difference::default());
        for ((stored_as, size), releases) in differences {
            let bytes = |times: i64| times.saturating_mul(size.try_into().unwrap_or(i64::MAX));
            let live = Difference { retired: 0, ..releases };
            let times = if self.shares_objects {
                let key = [&prefix("usage-share")[..], &self.holder, &[0], &stored_as].concat();
                count_holders(self.staged, &key, live)?.live
            } else {
                releases.live
            };
            own = own.saturating_add(bytes(times));

            // What is stored under its checksum is never deleted.
            let in_store = if stored_as.len() == size_of::<ObjectId>() {
                releases
            } else {
                Difference { live: releases.live.max(0), retired: 0 }
            };
            let key = [&prefix("usage-object")[..], &stored_as].concat();
            let objects = count_holders(self.staged, &key, in_store)?;
            store.live = store.live.saturating_add(bytes(objects.live));
            store.retired = store.retired.saturating_add(bytes(objects.retired));
        }

        add_bytes(self.staged, &self.holder, self.day, own)?;
        add_bytes(self.staged, STORE, self.day, store.live)?;
        add_bytes(self.staged, RETIRED, self.day, store.retired)
    }
}

fn count_files(
    row: &UsageReleaseRow,
    sign: i64,
    differences: &mut BTreeMap<(Bytes, u64), Difference>,
) {
    for file in &row.files {
        let object = (file.stored_as.clone(), file.bytes);
        let releases = differences.entry(object).or_default();
        if row.retired {
            releases.retired += sign;
        } else {
            releases.live += sign;
        }
    }
}

/// Changes how many releases hold an object. Returns 1 for each sum that it enters, and -1 for each that it leaves.
fn count_holders(
    staged: &mut StagedWrites<'_>,
    key: &[u8],
    releases: Difference,
) -> Result<Difference, StorageError> {
    if releases == Difference::default() {
        return Ok(releases);
    }

    let before: UsageCountRow = row_at(staged, key)?;
    let after = UsageCountRow {
        live: before.live.saturating_add_signed(releases.live),
        retired: before.retired.saturating_add_signed(releases.retired),
    };
    if after == UsageCountRow::default() {
        staged.delete(Family::Meta, key);
    } else {
        staged.put(Family::Meta, key, after.encode_to_vec());
    }

    let is_live = |row: &UsageCountRow| i64::from(row.live > 0);
    let is_retired = |row: &UsageCountRow| i64::from(row.live == 0 && row.retired > 0);
    Ok(Difference {
        live: is_live(&after) - is_live(&before),
        retired: is_retired(&after) - is_retired(&before),
    })
}

fn add_bytes(
    staged: &mut StagedWrites<'_>,
    key: &[u8],
    day: u32,
    change: i64,
) -> Result<(), StorageError> {
    if change == 0 {
        return Ok(());
    }

    let mut row: UsageRow = row_at(staged, key)?;
    let mut history = history_of(&row);
    history.add(day, change);
    (row.days, row.bytes) = history.points.into_iter().unzip();
    staged.put(Family::Meta, key, row.encode_to_vec());
    Ok(())
}

pub(super) fn history_of(row: &UsageRow) -> ByteHistory {
    let points = row.days.iter().copied().zip(row.bytes.iter().copied());
    ByteHistory { points: points.collect() }
}

/// Returns an empty row if there is none.
pub(super) fn row_at<M: Message + Default>(
    staged: &StagedWrites<'_>,
    key: &[u8],
) -> Result<M, StorageError> {
    Ok(staged.get_message(Family::Meta, key)?.unwrap_or_default())
}
