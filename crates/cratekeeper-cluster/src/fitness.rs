//! Decides from the reports of all voters whether a node gives way, who may lead instead, and whether a drain must wait. It reads no clock
//! and calls no one. `fitness_tests.rs` states the rules, and `docs/design/replication.md#giving-way` gives the reasons.

use std::cmp::Reverse;
use std::time::Duration;

use tokio::time::Instant;

use crate::condition::{Condition, Fault};
use crate::disk_condition::DiskCondition;

/// Longer than the nodes need to notice that a shared fault has begun or ended.
pub(crate) const GIVE_WAY_AFTER: Duration = Duration::from_secs(30);
/// How long a starting node with a fault waits for a ready voter without it.
pub(crate) const START_DOUBT: Duration = Duration::from_secs(10);
/// An older report counts as missing.
pub(crate) const REPORT_AGE_MAX: Duration = Duration::from_secs(3);
/// A voter that lags more than this would have to catch up before it could confirm new entries.
const LAG_ENTRIES_MAX: u64 = 1_000;
const BACKOFF_MIN: Duration = Duration::from_secs(10);
const BACKOFF_MAX: Duration = Duration::from_secs(600);

/// What another voter has reported about itself.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Report {
    pub(crate) node: u64,
    pub(crate) condition: Condition,
    pub(crate) ready: bool,
    pub(crate) draining: bool,
    pub(crate) lag_entries: u64,
    pub(crate) heard: Instant,
}

/// What one node knows at one moment.
#[derive(Debug, Clone)]
pub(crate) struct Survey {
    pub(crate) now: Instant,
    pub(crate) node: u64,
    pub(crate) condition: Condition,
    pub(crate) leads: bool,
    /// It cannot serve yet, perhaps because it does not reach the others.
    pub(crate) is_catching_up: bool,
    /// All voters, also those without a report.
    pub(crate) voters: Vec<u64>,
    pub(crate) reports: Vec<Report>,
}

/// What a node keeps from one decision to the next. The default is that of a node that has been working.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Memory {
    /// `None` once the node has been without a fault, or has found that the others share it.
    start: Option<Start>,
    /// Since when a quorum of voters has been without this node's fault.
    outranked_since: Option<Instant>,
    step_downs: Backoff,
}

#[derive(Debug, Clone, Copy)]
struct Start {
    doubt_until: Instant,
    has_seen_better: bool,
}

impl Memory {
    pub(crate) fn starting(now: Instant) -> Memory {
        let start = Start { doubt_until: now + START_DOUBT, has_seen_better: false };
        Memory { start: Some(start), ..Memory::default() }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Decision {
    /// The node leaves its clients to the others.
    pub(crate) gives_way: bool,
    /// The node leads, and must try to end that now.
    pub(crate) steps_down: bool,
    /// The voters that could lead instead, best first.
    pub(crate) successors: Vec<u64>,
    /// Those of them that would soon step down again. They lead only if this node stops.
    pub(crate) worse_off: Vec<u64>,
    /// A successor is ready and accepts entries, whatever its faults are.
    pub(crate) has_ready_successor: bool,
    /// The first successor is better off than this node.
    pub(crate) has_better_successor: bool,
    /// A successor is ready, is not worse off, and has a working or better disk.
    pub(crate) can_hand_over: bool,
    /// Set if a drain must wait: the number of voters that would continue to work.
    pub(crate) too_few_remain: Option<usize>,
    pub(crate) memory: Memory,
}

pub(crate) fn decide(mut survey: Survey, mut memory: Memory) -> Decision {
    let (now, own) = (survey.now, survey.condition);
    survey.reports.retain(|it| now.duration_since(it.heard) <= REPORT_AGE_MAX);

    let can_hand_over = survey.with_better_disk().any(Report::serves);
    let leaves_for_disk = can_hand_over && survey.can_spare_disk();
    // A node that only lacks space can still vote for its successor.
    let resigns_for_disk = match own.disk {
        DiskCondition::Stalled => leaves_for_disk,
        disk => disk.problem().is_some() && can_hand_over,
    };

    let is_outranked = survey.is_quorum(survey.without_fault().count());
    memory.outranked_since = is_outranked.then(|| memory.outranked_since.unwrap_or(now));
    let has_lasted = memory.outranked_since.is_some_and(|since| since + GIVE_WAY_AFTER <= now);
    memory.start = memory.start.and_then(|start| survey.continue_start(start));
    let is_held = memory.start.is_some_and(|start| now < start.doubt_until);
    let leaves_for_fault = (has_lasted || is_held) && survey.without_fault().any(Report::serves);
    // A leader that cannot replicate may be the reason why no one is ready.
    let resigns_for_fault =
        leaves_for_fault || (has_lasted && own.fault >= Some(Fault::Replication));

    survey.reports.sort_by_key(|it| {
        (!it.condition.can_vote(), !it.serves(), it.condition, it.lag_entries, Reverse(it.node))
    });
    let best = survey.reports.first();
    let is_worse = |it: &&Report| it.condition.has_problem() && own < it.condition;
    Decision {
        gives_way: leaves_for_disk || leaves_for_fault || is_held,
        steps_down: survey.leads
            && (resigns_for_disk || (resigns_for_fault && memory.step_downs.permits(now))),
        successors: survey.reports.iter().map(|it| it.node).collect(),
        has_ready_successor: best.is_some_and(|it| it.serves() && it.condition.can_vote()),
        has_better_successor: best.is_some_and(|it| it.condition < own),
        worse_off: survey.reports.iter().filter(is_worse).map(|it| it.node).collect(),
        can_hand_over,
        too_few_remain: Some(survey.remaining()).filter(|count| !survey.is_quorum(*count)),
        memory,
    }
}

impl Report {
    fn serves(&self) -> bool {
        self.ready && !self.draining
    }
}

impl Survey {
    fn is_quorum(&self, count: usize) -> bool {
        count > self.voters.len() / 2
    }

    fn no_worse(&self) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(|it| it.condition.can_vote() && it.condition <= self.condition)
    }

    fn with_better_disk(&self) -> impl Iterator<Item = &Report> {
        self.no_worse().filter(|it| it.condition.disk.can_replace(self.condition.disk))
    }

    fn without_fault(&self) -> impl Iterator<Item = &Report> {
        self.no_worse().filter(|it| it.condition.fault < self.condition.fault)
    }

    /// True if this node's disk has a problem, and changes do not need it. Disks do not flap, so this takes no time.
    fn can_spare_disk(&self) -> bool {
        // A node that drains waits for this one, so it still votes.
        let voting = self.with_better_disk().filter(|it| it.ready || it.draining);
        match self.condition.disk {
            DiskCondition::Low => true,
            disk => disk.rejects_entries() && self.is_quorum(voting.count()),
        }
    }

    /// A start ends only on evidence. Otherwise, one lost answer would let a bad update continue.
    fn continue_start(&self, mut start: Start) -> Option<Start> {
        let own = self.condition.fault?;
        if self.is_catching_up || self.without_fault().any(Report::serves) {
            start.doubt_until = self.now + START_DOUBT;
        }
        if self.without_fault().next().is_some() {
            return Some(Start { has_seen_better: true, ..start });
        }

        let faults = self.reports.iter().filter_map(|it| it.condition.fault);
        let sharing = faults.filter(|it| *it == own || it.is_of_blob_storage()).count()
            + usize::from(self.voters.contains(&self.node));
        let is_shared = (sharing == self.voters.len() && sharing > 0 && !start.has_seen_better)
            || (self.is_quorum(sharing) && start.doubt_until <= self.now);
        (!is_shared).then_some(start)
    }

    /// If several nodes drain at the same time, the one with the lowest ID stops first. It can count the others, because they wait for it.
    /// Conditions must not change that order, because two nodes can see them differently.
    ///
    /// A problem that this node shares does not count, because the restart may be its repair.
    fn remaining(&self) -> usize {
        let stays = |it: &&Report| it.ready || (it.draining && self.node < it.node);
        self.no_worse().filter(stays).filter(|it| it.lag_entries <= LAG_ENTRIES_MAX).count()
    }
}

/// Spaces out the attempts to leave the leadership. The pause doubles each time, in case they do not help.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Backoff {
    last: Option<Instant>,
    pause: Duration,
}

impl Backoff {
    /// Returns whether to make an attempt now.
    pub(crate) fn permits(&mut self, now: Instant) -> bool {
        let since = self.last.map(|last| now.duration_since(last));
        if since.is_some_and(|since| since < self.pause) {
            return false;
        }
        let again = since.is_some_and(|since| since < 2 * BACKOFF_MAX);
        self.pause = if again { (self.pause * 2).min(BACKOFF_MAX) } else { BACKOFF_MIN };
        self.last = Some(now);
        true
    }
}
