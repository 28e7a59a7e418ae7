//! Whether the disk of the data directory works. A disk that hangs returns no error, so a node watches how long its writes make no progress.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::disk_space::Room;

/// After this time, other nodes no longer wait for a disk. One write to the log can need four syncs.
pub(crate) const DISK_WAIT_MAX: Duration = Duration::from_secs(20);

/// From best to worst. Nodes send each other the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum DiskCondition {
    #[default]
    Working = 0,
    /// Too little space for new packages.
    Low = 1,
    /// Too little space for log entries.
    Full = 2,
    /// It may be about to stall, so no other node relies on it. Otherwise, the first node to notice a hang of all disks would step down.
    Slow = 3,
    Stalled = 4,
}

impl DiskCondition {
    pub(crate) fn of(room: Room, longest_wait: Duration) -> DiskCondition {
        match room {
            _ if longest_wait > DISK_WAIT_MAX => DiskCondition::Stalled,
            _ if longest_wait > DISK_WAIT_MAX / 2 => DiskCondition::Slow,
            Room::Full => DiskCondition::Full,
            Room::Low => DiskCondition::Low,
            Room::Enough => DiskCondition::Working,
        }
    }

    pub(crate) fn from_number(number: u32) -> DiskCondition {
        match number {
            0 => DiskCondition::Working,
            1 => DiskCondition::Low,
            2 => DiskCondition::Full,
            3 => DiskCondition::Slow,
            _ => DiskCondition::Stalled,
        }
    }

    /// Completes a sentence about the disk, if it needs attention.
    pub fn problem(self) -> Option<&'static str> {
        match self {
            DiskCondition::Working | DiskCondition::Slow => None,
            DiskCondition::Low => Some("is almost full, so the node accepts no new packages"),
            DiskCondition::Full => Some("is almost full, so the node accepts no changes"),
            DiskCondition::Stalled => {
                Some("has stalled: a write has made no progress for over 20 seconds")
            }
        }
    }

    /// True if a voter with this disk cannot help to form a quorum for changes.
    pub fn rejects_entries(self) -> bool {
        matches!(self, DiskCondition::Full | DiskCondition::Stalled)
    }

    /// True if a node with this disk can take over the work of a node with the `other` one.
    pub(crate) fn can_replace(self, other: DiskCondition) -> bool {
        self == DiskCondition::Working || (self == DiskCondition::Low && self < other)
    }
}

/// The unfinished syncs, applies and checkpoints of a node, each with the time of its last progress. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct PendingWrites(Arc<Mutex<BTreeMap<u64, Instant>>>);

/// Counts as unfinished until it is dropped.
pub(crate) struct PendingWrite<'a> {
    all: &'a PendingWrites,
    key: u64,
}

impl PendingWrites {
    pub(crate) fn begin(&self) -> PendingWrite<'_> {
        let mut pending = self.0.lock();
        let key = pending.last_key_value().map_or(0, |(last, _)| last + 1);
        pending.insert(key, Instant::now());
        PendingWrite { all: self, key }
    }

    pub(crate) fn watch<T>(&self, write: impl FnOnce() -> T) -> T {
        let _pending = self.begin();
        write()
    }

    pub(crate) fn longest_wait(&self) -> Duration {
        self.0.lock().values().min().map_or(Duration::ZERO, Instant::elapsed)
    }
}

impl PendingWrite<'_> {
    /// A write that has stalled stays so until it ends. Otherwise, a line in RocksDB's own log would make the node ready again.
    pub(crate) fn note_progress(&self) {
        if let Some(last) = self.all.0.lock().get_mut(&self.key)
            && last.elapsed() <= DISK_WAIT_MAX
        {
            *last = Instant::now();
        }
    }
}

impl Drop for PendingWrite<'_> {
    fn drop(&mut self) {
        self.all.0.lock().remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_write_without_progress_stalls() {
        let writes = PendingWrites::default();
        let condition = || DiskCondition::of(Room::Enough, writes.longest_wait());
        let checkpoint = writes.begin();
        for _ in 0..20 {
            advance(Duration::from_secs(5)).await;
            assert_eq!(condition(), DiskCondition::Working);
            checkpoint.note_progress();
        }

        for expected in [DiskCondition::Slow, DiskCondition::Stalled] {
            advance(Duration::from_secs(11)).await;
            writes.watch(|| ());
            assert_eq!(condition(), expected);
            assert_eq!(DiskCondition::from_number(expected as u32), expected);
        }
        checkpoint.note_progress();
        assert_eq!(condition(), DiskCondition::Stalled);

        drop(checkpoint);
        assert_eq!(condition(), DiskCondition::Working);
    }
}
