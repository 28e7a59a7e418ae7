//! The crates that the cache should have, and which of them to fetch next. The index has their copies.

use std::collections::{BTreeSet, HashMap};

use cratekeeper_domain::Checksum;
use tokio::time::Instant;

/// The tarball of a version that the cache should have.
#[derive(Debug, Clone, Copy)]
pub struct WantedCrate {
    pub checksum: Checksum,
    /// Time of its publication or last use, in milliseconds since 1970. Later ones come first.
    pub used_ms: u64,
    /// The bucket may lack a mirrored crate without having lost it.
    pub is_mirrored: bool,
}

/// How complete the crates in the cache are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CrateCounts {
    pub cached: usize,
    pub missing: usize,
    /// Mirrored crates that are not in the bucket. They do not count as missing.
    pub unstored: usize,
}

/// The priority of a crate: its `used_ms` and its checksum.
pub(super) type Rank = (u64, Checksum);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    /// Its copy is in the share that other files cannot take.
    Pinned,
    Queued,
    /// It returns to the queue at this time.
    Postponed(Instant),
    /// The mirror has not stored it. With a time, it returns to the queue then.
    Unstored(Option<Instant>),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct CrateState {
    pub(super) status: Status,
    pub(super) used_ms: u64,
    pub(super) is_mirrored: bool,
    /// Its size, or 0 until that is known.
    pub(super) bytes: u64,
    pub(super) failures: u8,
    /// Whether the log has named it as lost or corrupt.
    pub(super) is_logged: bool,
}

#[derive(Debug, Default)]
pub(super) struct Crates {
    all: HashMap<Checksum, CrateState>,
    pinned: BTreeSet<Rank>,
    queued: BTreeSet<Rank>,
    retries: BTreeSet<(Instant, Checksum)>,
    unstored: usize,
    /// The highest crate that did not fit into the share, and its size. Only higher ones are fetched, so fetching ends.
    pub(super) overflow: Option<(Rank, u64)>,
    /// Number of old crates that were left out, because there are too many.
    pub(super) omitted: usize,
    /// True until it is known which copies of the last process are crates.
    pub(super) is_awaited: bool,
}

impl Crates {
    pub(super) fn get(&self, checksum: &Checksum) -> Option<CrateState> {
        self.all.get(checksum).copied()
    }

    pub(super) fn checksums(&self) -> Vec<Checksum> {
        self.all.keys().copied().collect()
    }

    pub(super) fn pinned(&self) -> &BTreeSet<Rank> {
        &self.pinned
    }

    pub(super) fn counts(&self) -> CrateCounts {
        let (cached, unstored) = (self.pinned.len(), self.unstored);
        CrateCounts { cached, missing: self.all.len() + self.omitted - cached - unstored, unstored }
    }

    /// Queues a crate unless it is pinned. Its rank never falls.
    pub(super) fn want(&mut self, WantedCrate { checksum, used_ms, is_mirrored }: WantedCrate) {
        let new = CrateState {
            status: Status::Queued,
            used_ms,
            is_mirrored,
            bytes: 0,
            failures: 0,
            is_logged: false,
        };
        let mut krate = self.remove(&checksum).unwrap_or(new);
        krate.used_ms = krate.used_ms.max(used_ms);
        krate.is_mirrored &= is_mirrored;
        if krate.status != Status::Pinned {
            krate.status = Status::Queued;
        }
        self.insert(checksum, krate);
    }

    pub(super) fn queue_unstored(&mut self) {
        let unstored = self.all.iter().filter(|(_, it)| matches!(it.status, Status::Unstored(_)));
        let checksums: Vec<Checksum> = unstored.map(|(checksum, _)| *checksum).collect();
        for checksum in checksums {
            self.update(checksum, |krate| krate.status = Status::Queued);
        }
    }

    /// Does nothing if the crate is not wanted.
    pub(super) fn update(&mut self, checksum: Checksum, change: impl FnOnce(&mut CrateState)) {
        if let Some(mut krate) = self.remove(&checksum) {
            change(&mut krate);
            self.insert(checksum, krate);
        }
    }

    /// Returns the crate to fetch now.
    pub(super) fn first_due(&mut self) -> Option<Checksum> {
        let now = Instant::now();
        while let Some(&(due, checksum)) = self.retries.first()
            && due <= now
        {
            self.update(checksum, |krate| krate.status = Status::Queued);
        }

        let highest = *self.queued.last()?;
        self.overflow.is_none_or(|(rank, _)| highest > rank).then_some(highest.1)
    }

    pub(super) fn remove(&mut self, checksum: &Checksum) -> Option<CrateState> {
        let krate = self.all.remove(checksum)?;
        self.unstored -= usize::from(matches!(krate.status, Status::Unstored(_)));
        match krate.status {
            Status::Pinned => _ = self.pinned.remove(&(krate.used_ms, *checksum)),
            Status::Queued => _ = self.queued.remove(&(krate.used_ms, *checksum)),
            Status::Postponed(due) | Status::Unstored(Some(due)) => {
                self.retries.remove(&(due, *checksum));
            }
            Status::Unstored(None) => {}
        }
        Some(krate)
    }

    fn insert(&mut self, checksum: Checksum, krate: CrateState) {
        self.all.insert(checksum, krate);
        self.unstored += usize::from(matches!(krate.status, Status::Unstored(_)));
        match krate.status {
            Status::Pinned => _ = self.pinned.insert((krate.used_ms, checksum)),
            Status::Queued => _ = self.queued.insert((krate.used_ms, checksum)),
            Status::Postponed(due) | Status::Unstored(Some(due)) => {
                self.retries.insert((due, checksum));
            }
            Status::Unstored(None) => {}
        }
    }
}
