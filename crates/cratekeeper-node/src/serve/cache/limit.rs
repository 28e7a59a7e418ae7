//! Decides how large the disk cache may be, from the free space of its volume and from what the node needs there.

use std::path::Path;

/// Upper limit without `cache.bytes_max`, because a large disk may be meant for other programs.
const DEFAULT_BYTES_MAX: u64 = 50 << 30;
/// Space for uploads that arrive before the cache has shrunk.
const UPLOAD_BYTES: u64 = 512 << 20;
/// Small copies can use up the inodes before the space. The cache leaves a fifth of them free, or this many.
const FREE_INODES_ENOUGH: u64 = 100_000;

/// A file system, as a process without privileges can use it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Volume {
    size_bytes: u64,
    pub(super) free_bytes: u64,
    lacks_inodes: bool,
    /// The cache stops growing before it must shrink. Otherwise, it would prefetch and evict the same crates forever.
    has_few_inodes: bool,
}

impl Volume {
    pub(super) fn of(directory: &Path) -> Option<Volume> {
        let stats = rustix::fs::statvfs(directory).ok()?;
        let blocks = stats.f_blocks.saturating_sub(stats.f_bfree) + stats.f_bavail;
        let inodes_min = FREE_INODES_ENOUGH.min(stats.f_files / 5);
        Some(Volume {
            size_bytes: blocks.saturating_mul(stats.f_frsize),
            free_bytes: stats.f_bavail.saturating_mul(stats.f_frsize),
            lacks_inodes: stats.f_ffree < inodes_min,
            has_few_inodes: stats.f_ffree < inodes_min + inodes_min / 4,
        })
    }
}

/// The settings from which the limit follows.
#[derive(Debug, Clone, Copy)]
pub(super) struct LimitRule {
    pub(super) bytes_max: Option<u64>,
    pub(super) reserve_bytes: u64,
}

impl LimitRule {
    pub(super) fn highest_limit(self) -> u64 {
        self.bytes_max.unwrap_or(DEFAULT_BYTES_MAX)
    }

    /// Returns the space that the cache always leaves free. A snapshot from the leader, or a compaction, is a second copy of the state.
    pub(super) fn needed_bytes(self, state_bytes: u64) -> u64 {
        let reserves = self.reserve_bytes.saturating_mul(2);
        reserves.saturating_add(UPLOAD_BYTES + state_bytes + state_bytes / 2)
    }

    /// Returns the limit of a cache that occupies `used_bytes`. It does not change while only the cache grows.
    pub(super) fn limit(self, volume: Volume, used_bytes: u64, state_bytes: u64) -> u64 {
        let available = volume.free_bytes.saturating_add(used_bytes);
        let spare = available.saturating_sub(self.needed_bytes(state_bytes));
        let share = if self.bytes_max.is_some() {
            spare
        } else {
            // Monitoring and the kubelet react below 15 % of free space. So a crowded disk gives only a small part.
            let plentiful = available.saturating_sub(volume.size_bytes / 5);
            (spare.min(plentiful) / 2).max(spare / 20)
        };

        let limit = share.min(self.highest_limit());
        if volume.lacks_inodes {
            limit.min(used_bytes / 10 * 9)
        } else if volume.has_few_inodes {
            limit.min(used_bytes)
        } else {
            limit
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    fn rule(gib_max: Option<u64>) -> LimitRule {
        LimitRule { bytes_max: gib_max.map(|gib| gib * GIB), reserve_bytes: GIB / 4 }
    }

    fn volume(size_gib: u64, free_gib: u64) -> Volume {
        Volume {
            size_bytes: size_gib * GIB,
            free_bytes: free_gib * GIB,
            lacks_inodes: false,
            has_few_inodes: false,
        }
    }

    #[test]
    fn the_cache_takes_only_what_the_volume_can_spare() {
        // In GiB: the setting, size and free space of the volume, the cache, the state, and the limit.
        for (setting, size, free, used, state, limit) in [
            (None, 10, 10, 0, 0, 4),
            (None, 10, 6, 4, 0, 4),
            (None, 10, 2, 4, 2, 1),
            (None, 10, 2, 4, 4, 0),
            (None, 4000, 3000, 0, 0, 50),
            (None, 4000, 101, 0, 0, 5),
            (Some(200), 4000, 300, 0, 0, 200),
            (Some(200), 10, 1, 7, 2, 4),
            (Some(200), 10, 0, 1, 0, 0),
            (Some(0), 10, 9, 1, 0, 0),
        ] {
            let found = rule(setting).limit(volume(size, free), used * GIB, state * GIB);
            assert_eq!(found, limit * GIB, "{setting:?}, {free} of {size} free");
        }
    }

    #[test]
    fn the_cache_shrinks_while_inodes_are_scarce() {
        let mut scarce = volume(10, 9);
        scarce.has_few_inodes = true;
        assert_eq!(rule(None).limit(scarce, GIB, 0), GIB);
        scarce.lacks_inodes = true;
        assert!(rule(None).limit(scarce, GIB, 0) < GIB);
    }
}
