//! What a node knows about the records in the store, and which downloads they may lack.

use std::collections::BTreeMap;
use std::io;
use std::iter::successors;
use std::mem::take;
use std::ops::Range;
use std::time::Duration;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Day, Timestamp};
use time::{Date, OffsetDateTime, Time};

use super::record::{Content, PackedCounts, WriteTimes};

/// Number of records. Each is used again after as many days.
pub(super) const DAYS: usize = 90;
/// If a node has not shared its numbers for this time, pulls may be missing.
pub(super) const CURRENT_FOR: Duration = Duration::from_secs(5 * 60);
/// Maximum size of all records in memory. The oldest ones count as lost if there is no space for them.
pub(super) const KNOWN_BYTES_MAX: usize = cratekeeper_base::memory::DOWNLOAD_COUNTS_BYTES_MAX;

/// The nodes of the cluster, by ID.
#[derive(Debug, Clone, Default)]
pub(super) struct Nodes {
    pub(super) own: u64,
    pub(super) all: Vec<u64>,
    /// Those that the leader does not hear from.
    pub(super) absent: Vec<u64>,
    /// Those of them that have stopped cleanly, and whose last write is known.
    pub(super) stopped: Vec<u64>,
}

impl Nodes {
    pub(super) async fn of(cluster: &Cluster) -> Result<Nodes, ReadError> {
        let status = cluster.status().await?;
        let absent = status.members.iter().filter(|it| it.sequence.is_none() && !it.this_node);
        Ok(Nodes {
            own: status.node,
            all: status.members.iter().map(|member| member.node).collect(),
            absent: absent.map(|member| member.node).collect(),
            stopped: Vec::new(),
        })
    }

    /// Returns those that may have downloads to share.
    fn awaited(&self) -> impl Iterator<Item = u64> {
        self.all.iter().copied().filter(|node| !self.stopped.contains(node))
    }
}

#[derive(Clone, Default)]
pub(super) struct KnownRecords {
    pub(super) days: BTreeMap<Date, KnownDay>,
    /// When this node last wrote the record of the day and knew all others.
    pub(super) shared_at: Option<OffsetDateTime>,
    /// As of then.
    pub(super) nodes: Option<Nodes>,
    /// Days on which all nodes were stopped.
    pub(super) pauses: Vec<Range<u32>>,
    /// Earlier records may have changed, and this node has not read them again yet.
    pub(super) is_reading: bool,
}

#[derive(Clone)]
pub(super) struct KnownDay {
    /// `None` if it does not exist.
    record: Option<Record>,
    /// No node will change it any more.
    pub(super) is_final: bool,
}

#[derive(Clone)]
pub(super) struct Record {
    /// Empty if there is no space for them.
    pub(super) counts: PackedCounts,
    pub(super) is_complete: bool,
    pub(super) shared: WriteTimes,
}

impl Record {
    pub(super) fn new(content: &Content) -> io::Result<Record> {
        Ok(Record {
            counts: PackedCounts::new(&content.counts)?,
            is_complete: !content.counts.lacks_some,
            shared: content.shared.clone(),
        })
    }
}

impl KnownRecords {
    pub(super) fn add(&mut self, day: Date, record: Option<Record>, is_final: bool) {
        self.days.insert(day, KnownDay { record, is_final });
        while self.days.len() > DAYS {
            self.days.pop_first();
        }
        let mut bytes: usize = self.records().map(|(_, it)| it.counts.bytes()).sum();
        for oldest in self.days.values_mut().filter_map(|day| day.record.as_mut()) {
            if bytes <= KNOWN_BYTES_MAX {
                break;
            }
            bytes -= take(&mut oldest.counts).bytes();
            oldest.is_complete = false;
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (Date, &Record)> {
        let days = self.days.iter();
        days.filter_map(|(day, known)| Some((*day, known.record.as_ref()?)))
    }

    pub(super) fn record(&self, day: Date) -> Option<&Record> {
        self.days.get(&day)?.record.as_ref()
    }

    pub(super) fn has_record(&self, day: Date) -> bool {
        self.record(day).is_some()
    }

    /// Returns the days before today whose records may have changed, newest first.
    pub(super) fn not_final(&self, today: Date) -> Vec<Date> {
        let is_final = |day: &Date| self.days.get(day).is_some_and(|it| it.is_final);
        let earlier = back_from(today).skip(1);
        earlier.filter(|day| !is_final(day)).collect()
    }

    /// Returns the first day from which on no record is missing.
    pub(super) fn complete_since(&self, now: OffsetDateTime) -> Option<Date> {
        let today = now.date();
        let complete = back_from(today).take_while(|day| self.is_whole(*day, today, &[]));
        complete.last().filter(|_| self.is_current(now))
    }

    /// Returns the last day after `after`, and up to `last`, of which downloads may be missing.
    pub(super) fn last_gap(&self, after: u32, last: u32, today: u32) -> Option<u32> {
        let date = |day: u32| Date::from(Day(day));
        (after + 1..=last).rfind(|day| !self.is_whole(date(*day), date(today), &self.pauses))
    }

    fn is_whole(&self, day: Date, today: Date, pauses: &[Range<u32>]) -> bool {
        let is_paused = |day: Date| pauses.iter().any(|it| it.contains(&day_number(day)));
        let is_complete = match self.days.get(&day) {
            Some(known) => known.record.as_ref().is_some_and(|it| it.is_complete),
            // Nodes create the record of today soon after midnight.
            None => day == today,
        };
        // If there is no record of the day before, counting may have begun in the middle of the day.
        let continues = day.previous_day().is_some_and(|it| self.has_record(it) || is_paused(it));
        (is_complete && continues) || is_paused(day)
    }

    /// Adds the record that this node has just written.
    pub(super) fn add_own(&mut self, today: Date, record: Record) {
        // After clocks that were ahead are corrected, such days would leave no space for others.
        self.days.retain(|day, _| day.previous_day() <= Some(today));

        // Once a day, all records are read again. And until a node appears in today's, it may write to those since its last known write.
        let changed_from = self.record(today).map_or(Some(Date::MIN), |before| {
            let nodes = record.shared.keys();
            let new = nodes.filter(|node| !before.shared.contains_key(node));
            new.map(|node| self.last_day_of(*node).or(today.previous_day())).min().flatten()
        });
        if let Some(first) = changed_from {
            self.days.range_mut(first..).for_each(|(_, day)| day.is_final = false);
            self.is_reading = true;
        }
        self.add(today, Some(record), false);
    }

    /// Returns the known numbers of a day whose stored record has lost writes. That alone is not a gap, because some S3 servers let nodes overwrite
    /// each other. So this node also reads the previous day again, which is missing if the whole store was lost.
    pub(super) fn note_lost_writes(&mut self, stored: &Content) -> Option<PackedCounts> {
        let known = self.record(stored.day)?;
        if known.shared.iter().all(|(node, at_ms)| stored.shared.get(node) >= Some(at_ms)) {
            return None;
        }

        let counts = known.counts.clone();
        if let Some((_, previous)) = self.days.range_mut(..stored.day).next_back() {
            previous.is_final = false;
        }
        self.is_reading = true;
        Some(counts)
    }

    /// Returns the first day to which a write of some node may still arrive.
    pub(super) fn first_open_day(&self) -> Option<Date> {
        self.nodes.as_ref()?.awaited().filter_map(|node| self.last_day_of(node)).min()
    }

    fn last_day_of(&self, node: u64) -> Option<Date> {
        let written = self.records().filter(|(_, it)| it.shared.contains_key(&node));
        written.map(|(day, _)| day).max()
    }

    /// Returns whether downloads are missing after the day `after`, and up to `last`.
    pub(super) fn lacks_some(&self, after: Option<Date>, last: Date) -> bool {
        let days = || self.days.keys().copied();
        // Later records were already used again.
        let is_late = after.is_some_and(|after| after.next_day() < days().next());
        let mut between = days().filter(|day| Some(*day) > after && *day <= last);
        is_late || between.any(|day| self.lacks_some_of(day))
    }

    /// Returns whether downloads of this day are missing. While no node runs, there is no record, but nothing to record either.
    fn lacks_some_of(&self, day: Date) -> bool {
        let ran_until_midnight = |before: &Record| {
            let midnight = day.with_time(Time::MIDNIGHT).assume_utc();
            let last_ms = before.shared.values().max();
            last_ms.is_some_and(|at_ms| *at_ms > milliseconds(midnight - CURRENT_FOR))
        };
        match self.record(day) {
            Some(record) => !record.is_complete,
            None => {
                let before = day.previous_day().and_then(|before| self.record(before));
                before.is_some_and(ran_until_midnight)
            }
        }
    }

    /// Returns when each node has last added its numbers to one of these records.
    pub(super) fn last_shared(&self) -> WriteTimes {
        // The oldest day comes first, so the last time remains.
        let records = self.records();
        records.flat_map(|(_, it)| it.shared.clone()).collect()
    }

    /// Returns whether these records include this write of a node, or begin after it.
    pub(super) fn includes(&self, node: u64, at_ms: u64) -> bool {
        let is_older = self.days.keys().next() > Some(&time_of(at_ms).date());
        is_older || self.records().any(|(_, it)| it.shared.get(&node) >= Some(&at_ms))
    }

    /// Returns whether all nodes have shared their numbers lately, and this one knows them.
    pub(super) fn is_current(&self, now: OffsetDateTime) -> bool {
        self.is_fresh(now) && self.silent_node(now).is_none()
    }

    /// Returns whether this node has read all records lately.
    pub(super) fn is_fresh(&self, now: OffsetDateTime) -> bool {
        self.shared_at.is_some_and(|at| (now - at).abs() < CURRENT_FOR)
    }

    /// Returns a node that has not shared its numbers lately.
    pub(super) fn silent_node(&self, now: OffsetDateTime) -> Option<u64> {
        let since_ms = milliseconds(now - CURRENT_FOR);
        let has_shared = |node: &u64| {
            let mut times = self.records().filter_map(|(_, it)| it.shared.get(node));
            times.any(|at_ms| *at_ms > since_ms)
        };
        self.nodes.as_ref()?.awaited().find(|node| !has_shared(node))
    }
}

/// Returns all days with a record, newest first.
fn back_from(today: Date) -> impl Iterator<Item = Date> {
    successors(Some(today), |day| day.previous_day()).take(DAYS)
}

pub(super) fn time_of(time_ms: u64) -> OffsetDateTime {
    Timestamp(time_ms).into()
}

/// Returns the days since 1970.
pub(super) fn day_number(day: Date) -> u32 {
    Day::from(day).0
}

/// Returns the time since 1970.
pub fn milliseconds(time: OffsetDateTime) -> u64 {
    Timestamp::from(time).ms()
}
