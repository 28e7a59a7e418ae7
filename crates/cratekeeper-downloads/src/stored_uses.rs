//! The last day of use of each release beyond the 90 daily records, in one object. The leader folds each day into it. The object names the last day
//! that it contains, and adding a day again changes nothing. So an older copy, or none, is completed from the daily records. If these do not reach
//! back far enough, everything counts as used on the last day that is missing.
//!
//! The object contains a SHA-256 of the rest, and then numbers of 8 bytes in big-endian order: the version of the layout, the three days of
//! [`Span`], and the entries of a [`UseTable`].

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use cratekeeper_store::RecordStore;
use parking_lot::Mutex;

use super::known::{KnownRecords, day_number};
use super::last_uses::LastUses;
use super::use_table::{UseKey, UseTable, VARIANTS};

/// Name of the object among the records of downloads.
pub const LAST_USES: &str = "last-uses";
const LAYOUT: u64 = 1;
/// Maximum number of releases, which need 32 MB. Beyond it, the oldest days count as lost.
const ENTRIES_MAX: usize = 4_000_000;
/// Nodes can still add to the record of yesterday.
const FOLDED_AFTER_DAYS: u32 = 2;
/// Days wait this long for a node that is away, because its last write may still arrive.
const FOLDED_WITHIN_DAYS: u32 = 30;
/// Number of days that are added again, because a write to them may have arrived late.
const REPEATED_DAYS: u32 = 7;

/// The object in the store, and what this node knows about it.
pub(super) struct StoredUses {
    records: RecordStore,
    /// With the day on which it was read.
    read: Mutex<Option<(u32, Arc<FoldedUses>)>>,
    existing: Mutex<Option<ExistingReleases>>,
}

/// The content of the object. Empty if there is none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FoldedUses {
    pub(super) span: Span,
    pub(super) table: UseTable,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Span {
    /// First day with a record.
    pub(super) began: u32,
    /// Last day of which uses may be missing.
    pub(super) known_since: u32,
    /// Last day that is included.
    pub(super) through: u32,
}

/// All releases that a pass over the registry has found.
pub struct ExistingReleases {
    today: u32,
    keys: Vec<u64>,
}

impl ExistingReleases {
    /// Begins the list for a pass with this snapshot.
    pub fn new(uses: &LastUses) -> ExistingReleases {
        ExistingReleases { today: uses.today, keys: Vec::new() }
    }

    pub fn add(&mut self, releases: impl IntoIterator<Item = UseKey>) {
        self.keys.extend(releases.into_iter().map(|key| key.0));
    }
}

impl StoredUses {
    pub(super) fn new(records: RecordStore) -> StoredUses {
        StoredUses { records, read: Mutex::default(), existing: Mutex::default() }
    }

    /// `None` until the object was read.
    pub(super) fn folded(&self) -> Option<Arc<FoldedUses>> {
        self.read.lock().as_ref().map(|(_, it)| Arc::clone(it))
    }

    pub(super) fn forget_all_but(&self, existing: ExistingReleases) {
        *self.existing.lock() = Some(existing);
    }

    /// Reads the object until it contains all finished days, and at least once a day. The leader adds these days.
    pub(super) async fn update(
        &self,
        known: KnownRecords,
        today: u32,
        is_leader: bool,
    ) -> anyhow::Result<()> {
        let last = last_finished_day(&known, today);
        let days = known.records().map(|(day, _)| day_number(day));
        let newest = days.filter(|day| *day <= last).max();
        let lags = move |span: Span| Some(span.through) < newest || span.is_from_future(today);
        let is_current = |(on, it): &(u32, Arc<FoldedUses>)| *on == today && !lags(it.span);
        if self.read.lock().as_ref().is_some_and(is_current) {
            return Ok(());
        }

        let (bytes, stamp) =
            self.records.get(LAST_USES).await?.map(|it| (it.bytes, it.stamp)).unzip();
        let stored = spawn_blocking(move || FoldedUses::unpack(&bytes?)).await?;
        let must_write = is_leader && lags(stored.as_ref().map(|it| it.span).unwrap_or_default());
        // If the object is lost, this node may still know it.
        let mut folded = stored.map(Arc::new).or_else(|| self.folded()).unwrap_or_default();

        if must_write {
            let existing = self.existing.lock().take();
            let folding = spawn_blocking(move || {
                let mut new = Arc::unwrap_or_clone(folded);
                new.fold(&known, today, existing);
                (new.pack(), Arc::new(new))
            });
            let (packed, new) = folding.await?;
            self.records.replace(LAST_USES, packed, stamp.as_ref()).await?;
            folded = new;
        }
        *self.read.lock() = Some((today, folded));
        Ok(())
    }
}

fn last_finished_day(known: &KnownRecords, today: u32) -> u32 {
    let open = known.first_open_day().map_or(today, day_number);
    let waiting = today.saturating_sub(open) + 1;
    today.saturating_sub(waiting.clamp(FOLDED_AFTER_DAYS, FOLDED_WITHIN_DAYS))
}

impl Span {
    /// Returns the span that includes the daily records up to `last`.
    pub(super) fn extended(self, known: &KnownRecords, today: u32, last: u32) -> Span {
        let first = known.records().next().map(|(day, _)| day_number(day));
        let known_since = if self.is_from_future(today) {
            // What was used while the clocks were ahead is in records that no node reads.
            today
        } else {
            let gap = known.last_gap(self.through, last, today);
            self.known_since.max(gap.unwrap_or_default())
        };
        Span {
            began: match self.began {
                0 => first.unwrap_or(today),
                began => began,
            },
            known_since,
            through: last,
        }
    }

    /// Allows for clocks that differ around midnight.
    fn is_from_future(self, today: u32) -> bool {
        self.through >= today
    }

    /// Returns whether the daily record of this day is included.
    pub(super) fn includes(self, day: u32, today: u32) -> bool {
        day <= self.through && !self.is_from_future(today)
    }
}

impl FoldedUses {
    fn fold(&mut self, known: &KnownRecords, today: u32, existing: Option<ExistingReleases>) {
        let last = last_finished_day(known, today);
        for (date, record) in known.records() {
            let day = day_number(date);
            if day <= last && !self.span.includes(day + REPEATED_DAYS, today) {
                self.table.add_record(day, &record.counts, "");
            }
        }
        self.table.limit_to(today);
        self.span = self.span.extended(known, today, last);

        if let Some(mut existing) = existing {
            existing.keys.sort_unstable();
            // A release that was used lately may have been published after the pass.
            let is_recent = |day: u32| day + REPEATED_DAYS >= existing.today;
            let exists = |key: u64| existing.keys.binary_search(&key).is_ok();
            self.table
                .retain(|key, day| is_recent(day) || VARIANTS.iter().any(|it| exists(key ^ it)));
        }
        let removed = self.table.shorten(ENTRIES_MAX).unwrap_or_default();
        self.span.known_since = self.span.known_since.max(removed);
    }

    fn pack(&self) -> Bytes {
        let span = self.span;
        let days = [span.began, span.known_since, span.through].map(u64::from);
        let numbers = [LAYOUT].iter().chain(&days).chain(self.table.entries());
        let body: Vec<u8> = numbers.flat_map(|number| number.to_be_bytes()).collect();
        [Checksum::of(&body).0.as_slice(), &body].concat().into()
    }

    /// Returns `None` if the object is corrupt.
    fn unpack(object: &[u8]) -> Option<FoldedUses> {
        let (checksum, body) = object.split_first_chunk::<32>()?;
        let mut numbers = body.as_chunks::<8>().0.iter().map(|it| u64::from_be_bytes(*it));
        if Checksum::of(body) != Checksum(*checksum) || numbers.next()? != LAYOUT {
            return None;
        }

        let mut day = || u32::try_from(numbers.next()?).ok();
        let span = Span { began: day()?, known_since: day()?, through: day()? };
        let table = UseTable::new(numbers);
        Some(FoldedUses { span, table })
    }
}
