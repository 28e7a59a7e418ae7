//! The copies that the cache has, in the order of eviction: a segmented LRU. A new copy is on probation, and its first hit protects it. Only
//! copies on probation are evicted, so files that are read once cannot displace those in use.
//! Prefetched crates are pinned in a third segment, where only other crates can displace them.

use std::time::{SystemTime, UNIX_EPOCH};

use cratekeeper_domain::Checksum;
use lru::LruCache;

use super::blocks::space_for;
use super::crates::{Crates, Status, WantedCrate};

/// Maximum number of copies. Each needs an inode, and about 100 bytes of memory.
const COPIES_MAX: usize = 1_000_000;
/// One part in this many is never protected. That is also the size of the largest copy.
const PROBATION_PARTS: u64 = 4;
/// Crates are pinned in up to one part in this many.
const CRATE_PARTS: u64 = 2;
/// A full share accepts older crates again when one part in this many is free, because the limit changes a little all the time.
const SLACK_PARTS: u64 = 16;

#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    /// Size of the content.
    pub(super) bytes: u64,
    /// Modification time of the file, in seconds since 1970. It gives the order after a restart.
    pub(super) touched: u64,
}

impl Entry {
    pub(super) fn new(bytes: u64, touched: SystemTime) -> Entry {
        let since = touched.duration_since(UNIX_EPOCH).unwrap_or_default();
        Entry { bytes, touched: since.as_secs() }
    }
}

#[derive(Debug)]
pub(super) struct Index {
    probation: Segment,
    protected: Segment,
    /// The copies of the crates that are [`Status::Pinned`]. `crates` has their order.
    pinned: Segment,
    pub(super) crates: Crates,
    /// Space for the copies that are being written.
    reserved_bytes: u64,
    limit_bytes: u64,
}

impl Index {
    pub(super) fn new(limit_bytes: u64) -> Index {
        Index {
            probation: Segment::new(),
            protected: Segment::new(),
            pinned: Segment::new(),
            crates: Crates::default(),
            reserved_bytes: 0,
            limit_bytes,
        }
    }

    pub(super) fn used_bytes(&self) -> u64 {
        self.complete_bytes() + self.reserved_bytes
    }

    pub(super) fn complete_bytes(&self) -> u64 {
        self.probation.space + self.retained_bytes()
    }

    pub(super) fn checksums(&self) -> impl Iterator<Item = &Checksum> {
        let all =
            self.probation.copies.iter().chain(&self.protected.copies).chain(&self.pinned.copies);
        all.map(|(checksum, _)| checksum)
    }

    /// Does not count as a use.
    pub(super) fn peek(&self, checksum: &Checksum) -> Option<&Entry> {
        let retained =
            self.protected.copies.peek(checksum).or_else(|| self.pinned.copies.peek(checksum));
        retained.or_else(|| self.probation.copies.peek(checksum))
    }

    /// Returns the entry, and makes it the last to be evicted.
    pub(super) fn hit(&mut self, checksum: &Checksum) -> Option<&mut Entry> {
        if let Some(entry) = self.probation.remove(checksum) {
            self.protected.insert(*checksum, entry);
            self.limit_protected();
        }
        // Next to a full share of crates, the largest copies stay on probation.
        let segments = [&mut self.protected, &mut self.pinned, &mut self.probation];
        segments.into_iter().find_map(|segment| segment.copies.get_mut(checksum))
    }

    pub(super) fn insert(&mut self, checksum: Checksum, entry: Entry) {
        self.remove(&checksum);
        self.probation.insert(checksum, entry);
        self.pin(checksum);
    }

    pub(super) fn want(&mut self, krate: WantedCrate) {
        self.crates.want(krate);
        self.pin(krate.checksum);
    }

    /// If this is a wanted crate with a copy, moves it into the share of crates, at the rank of its last use.
    pub(super) fn pin(&mut self, checksum: Checksum) {
        let copy = self.crates.get(&checksum).and_then(|_| self.peek(&checksum).copied());
        let Some(entry) = copy.filter(|entry| entry.bytes <= self.largest_bytes()) else {
            return;
        };

        self.take(&checksum);
        self.pinned.insert(checksum, entry);
        self.crates.update(checksum, |krate| {
            krate.used_ms = krate.used_ms.max(entry.touched.saturating_mul(1000));
            (krate.status, krate.bytes, krate.failures) = (Status::Pinned, entry.bytes, 0);
        });
        self.limit_pinned();
        self.limit_protected();
    }

    /// Adds a copy of an earlier process as the first to be evicted, unless it is known.
    pub(super) fn insert_oldest(&mut self, checksum: Checksum, entry: Entry) {
        if self.peek(&checksum).is_none() {
            self.probation.insert(checksum, entry);
            self.probation.copies.demote(&checksum);
        }
    }

    /// A crate that is still wanted is fetched again.
    pub(super) fn remove(&mut self, checksum: &Checksum) -> Option<Entry> {
        let entry = self.take(checksum)?;
        self.crates.update(*checksum, |krate| krate.status = Status::Queued);
        Some(entry)
    }

    pub(super) fn largest_bytes(&self) -> u64 {
        self.limit_bytes / PROBATION_PARTS
    }

    /// Returns whether a file of this size gets a copy now.
    pub(super) fn admits(&self, bytes: u64) -> bool {
        let staying =
            if self.crates.is_awaited { self.complete_bytes() } else { self.retained_bytes() };
        (1..=self.largest_bytes()).contains(&bytes)
            && staying + self.reserved_bytes + space_for(bytes) <= self.limit_bytes
    }

    /// Reserves space for a file of this size. Returns the copies that the caller must delete for it, or `None` if it is not admitted.
    pub(super) fn reserve(&mut self, bytes: u64) -> Option<Vec<Checksum>> {
        self.admits(bytes).then(|| {
            self.reserved_bytes += space_for(bytes);
            self.evict()
        })
    }

    pub(super) fn release(&mut self, bytes: u64) {
        self.reserved_bytes -= space_for(bytes);
    }

    pub(super) fn set_limit(&mut self, limit_bytes: u64) {
        self.limit_bytes = limit_bytes;
        self.limit_pinned();
        self.limit_protected();
    }

    /// Removes what exceeds the limits, and returns the copies that the caller must delete.
    pub(super) fn evict(&mut self) -> Vec<Checksum> {
        let mut victims = Vec::new();
        while (self.used_bytes() > self.limit_bytes
            || self.probation.copies.len() + self.retained_copies() >= COPIES_MAX)
            && let Some((checksum, _)) = self.probation.remove_oldest()
        {
            victims.push(checksum);
        }
        victims
    }

    fn take(&mut self, checksum: &Checksum) -> Option<Entry> {
        let segments = [&mut self.protected, &mut self.pinned, &mut self.probation];
        segments.into_iter().find_map(|segment| segment.remove(checksum))
    }

    /// Returns the space of the copies that are not on probation.
    fn retained_bytes(&self) -> u64 {
        self.protected.space + self.pinned.space
    }

    fn retained_copies(&self) -> usize {
        self.protected.copies.len() + self.pinned.copies.len()
    }

    fn limit_pinned(&mut self) {
        let share = self.limit_bytes / CRATE_PARTS;
        while self.pinned.space > share
            && let Some(&rank) = self.crates.pinned().first()
            && let Some(entry) = self.remove(&rank.1)
        {
            self.probation.insert(rank.1, entry);
            self.crates.overflow = self.crates.overflow.max(Some((rank, entry.bytes)));
        }

        if let Some((_, bytes)) = self.crates.overflow
            && self.pinned.space + space_for(bytes.min(self.largest_bytes()))
                <= share - share / SLACK_PARTS
        {
            self.crates.overflow = None;
        }
    }

    fn limit_protected(&mut self) {
        let share = |whole: u64| whole - whole / PROBATION_PARTS;
        while (self.retained_bytes() > share(self.limit_bytes)
            || self.retained_copies() as u64 > share(COPIES_MAX as u64))
            && let Some((checksum, entry)) = self.protected.remove_oldest()
        {
            self.probation.insert(checksum, entry);
        }
    }
}

#[derive(Debug)]
struct Segment {
    copies: LruCache<Checksum, Entry>,
    /// What they occupy on the disk, in bytes.
    space: u64,
}

impl Segment {
    fn new() -> Segment {
        Segment { copies: LruCache::unbounded(), space: 0 }
    }

    fn insert(&mut self, checksum: Checksum, entry: Entry) {
        self.space += space_for(entry.bytes);
        self.copies.put(checksum, entry);
    }

    fn remove(&mut self, checksum: &Checksum) -> Option<Entry> {
        let entry = self.copies.pop(checksum)?;
        self.space -= space_for(entry.bytes);
        Some(entry)
    }

    fn remove_oldest(&mut self) -> Option<(Checksum, Entry)> {
        let (checksum, entry) = self.copies.pop_lru()?;
        self.space -= space_for(entry.bytes);
        Some((checksum, entry))
    }
}
