//! The space that packages, mirrors and the whole store use, and have used.

use std::collections::BTreeSet;

use cratekeeper_domain::{Checksum, Format, Owner, PackageId, TeamName, UpstreamName};

/// The bytes of this many days before today are known for each day.
const DAILY_DAYS: u32 = 30;
/// Before that, they are known for the last day of each week, for this long.
const WEEKLY_DAYS: u32 = 53 * 7;

/// Bytes over time. Days count from 1970, in UTC. It keeps only what [`ByteHistory::known_days`] needs, so it fits into one small row.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ByteHistory {
    /// The days with a change, in order, each with the bytes at its end.
    pub(crate) points: Vec<(u32, u64)>,
}

impl ByteHistory {
    /// Returns the days for which [`ByteHistory::on`] is exact, in order. The last one is today.
    pub fn known_days(today: u32) -> impl Iterator<Item = u32> {
        let days = today.saturating_sub(WEEKLY_DAYS)..=today;
        days.filter(move |day| today - day <= DAILY_DAYS || day % 7 == 6)
    }

    pub fn now(&self) -> u64 {
        self.points.last().map_or(0, |(_, bytes)| *bytes)
    }

    /// Returns the bytes at the end of a day.
    pub fn on(&self, day: u32) -> u64 {
        let until = self.points.partition_point(|(changed, _)| *changed <= day);
        self.points[..until].last().map_or(0, |(_, bytes)| *bytes)
    }

    /// Records a change. `today` must not be before an earlier one.
    pub fn add(&mut self, today: u32, change: i64) {
        let bytes = self.now().saturating_add_signed(change);
        self.points.push((today, bytes));

        // A point is needed if a known day can lie between it and the next one.
        self.points.dedup_by(|later, earlier| {
            let age = today.saturating_sub(later.0);
            let is_replaced = earlier.0 == later.0
                || (DAILY_DAYS <= age && earlier.0 / 7 == later.0 / 7)
                || WEEKLY_DAYS <= age;
            if is_replaced {
                *earlier = *later;
            }
            is_replaced
        });
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageUsage {
    pub id: PackageId,
    pub owners: BTreeSet<Owner>,
    /// The owning teams that a member or an administrator has added, in that order.
    pub teams: Vec<TeamName>,
    /// Without removed and retired releases. A layer counts once.
    pub history: ByteHistory,
}

/// The copies of public packages from one upstream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorUsage {
    pub upstream: UpstreamName,
    pub format: Format,
    pub history: ByteHistory,
}

/// The tarball of a mirrored crate. No event has its size.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirroredTarball {
    pub upstream: UpstreamName,
    pub checksum: Checksum,
    /// When it was first used.
    pub day: u32,
}

/// Everything in the store, each object once. Mirrored crates are not included, nor is what only waits for the sweep.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoreUsage {
    pub live: ByteHistory,
    /// What only retired releases hold.
    pub retired: ByteHistory,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_stays_small_and_is_exact_on_its_known_days() {
        for pause in [1, 3, 10, 400] {
            let (mut history, mut exact) = (ByteHistory::default(), Vec::new());
            for today in 0..900 {
                if today % pause == 0 {
                    history.add(today, 7);
                    history.add(today, -2);
                }
                exact.push(history.now());

                assert!(history.points.len() < 90);
                for day in ByteHistory::known_days(today) {
                    assert_eq!(history.on(day), exact[day as usize], "{day} on {today}");
                }
            }
        }
    }
}
