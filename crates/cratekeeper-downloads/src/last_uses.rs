//! When each release was last used, and how far that can be trusted. This joins the stored last uses, the later daily records, and what this node has
//! not shared yet.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Event, InstallationEvent, PackageId, RetentionRules, StreamId, Timestamp, day_of, start_of_day,
};
use futures::future::BoxFuture;
use time::{Date, OffsetDateTime};

use super::Downloads;
use super::known::{CURRENT_FOR, KnownRecords, day_number, milliseconds, time_of};
use super::record::Counts;
use super::stored_uses::{ExistingReleases, FoldedUses};
use super::use_table::{UseKey, UseTable};

/// A longer pause may be a wrong clock. Shorter ones can happen every week.
const SHORT_PAUSE_DAYS_MAX: usize = 6;
/// Before the history reached this feature level, nodes recorded only downloads.
const ALL_USES_LEVEL: u32 = 13;

/// A snapshot of the last uses. Days count from 1970, by the time of the cluster.
#[derive(Debug, Clone)]
pub struct LastUses {
    pub today: u32,
    /// Everything counts as used on this day, because not all uses up to it are known.
    pub known_since: u32,
    /// Why `known_since` is not earlier.
    pub gap: UseGap,
    /// If recent uses may be missing, nothing may be removed.
    pub unknown: Option<UnknownUses>,
    /// Days on which all nodes were stopped, in order. No one could use anything then.
    pub pauses: Vec<Range<u32>>,
    /// The last gap that does not depend on the rules.
    lasting_gap: (u32, UseGap),
    folded: Arc<FoldedUses>,
    recent: UseTable,
}

/// Why uses up to some day are not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UseGap {
    RecordingBegan,
    /// The record of a day is missing or incomplete.
    LostDay,
    AccountNoLongerIgnored,
    ClusterRestored,
}

/// Why recent uses are not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnknownUses {
    /// `since_ms` is `None` if it has shared nothing for 90 days, or never.
    SilentNode {
        node: u64,
        since_ms: Option<u64>,
    },
    UnreadRecords,
    /// The newest event is dated in the future. Compared with it, all uses would look old.
    HistoryAhead {
        until_ms: u64,
    },
}

impl LastUses {
    /// Returns the last day with a known use. For an image, `release` is the digest of a manifest.
    pub fn recorded(&self, package: &PackageId, release: &str) -> Option<u32> {
        self.last_days(UseKey::new(package, release)).into_iter().max()?
    }

    /// Returns the last days on which a client has downloaded a release, has only checked a manifest, and has pulled it with many others.
    pub fn last_days(&self, key: UseKey) -> [Option<u32>; 3] {
        let (recent, folded) = (self.recent.last_days(key.0), self.folded.table.last_days(key.0));
        [0, 1, 2].map(|at| recent[at].max(folded[at]).map(|day| day.min(self.today)))
    }

    /// Returns the day since which the cluster has run without a gap or a long pause.
    pub fn running_since(&self) -> u32 {
        let long = self.pauses.iter().filter(|pause| SHORT_PAUSE_DAYS_MAX < pause.len());
        long.map(|pause| pause.end).fold(self.known_since, u32::max)
    }

    /// Returns the snapshot for these rules. If they count the downloads of an account that was ignored, its earlier ones are a gap.
    pub fn with_rules(mut self, cluster: &Cluster, rules: &RetentionRules) -> LastUses {
        let (storage, today) = (cluster.storage(), self.today);
        let earlier = storage.unignored_at_ms.iter().map(|(login, at_ms)| (login, *at_ms));
        let current = storage.rules().ignore_downloads_by.iter().map(|login| (login, u64::MAX));

        (self.known_since, self.gap) = self.lasting_gap;
        for (login, until_ms) in earlier.chain(current) {
            let day = day_of(until_ms.min(start_of_day(today)));
            if rules.ignore_downloads_by.contains(login) || day < self.known_since {
                continue;
            }
            let created_ms =
                cluster.read().account(login).map_or(Some(0), |it| Some(it?.created_at_ms));
            if created_ms.is_some_and(|at_ms| at_ms <= until_ms) {
                (self.known_since, self.gap) = (day, UseGap::AccountNoLongerIgnored);
            }
        }
        self
    }

    /// Returns the snapshot without recent uses, and without the gaps that only the event log shows.
    fn new(folded: Option<Arc<FoldedUses>>, known: &KnownRecords, now: OffsetDateTime) -> LastUses {
        let today = day_number(now.date());
        let silent = known.silent_node(now).map(|node| UnknownUses::SilentNode {
            node,
            since_ms: known.last_shared().get(&node).copied(),
        });
        let is_read = folded.is_some() && known.is_fresh(now) && !known.is_reading;
        let unread = (!is_read).then_some(UnknownUses::UnreadRecords);

        let folded = folded.unwrap_or_default();
        let span = folded.span.extended(known, today, today);
        let gap =
            if span.known_since <= span.began { UseGap::RecordingBegan } else { UseGap::LostDay };
        let known_since = span.known_since.min(today);

        LastUses {
            today,
            known_since,
            gap,
            unknown: unread.or(silent),
            pauses: known.pauses.clone(),
            lasting_gap: (known_since, gap),
            folded,
            recent: UseTable::default(),
        }
    }

    fn with_history(mut self, cluster: &Cluster) -> LastUses {
        if self.read_history(cluster).is_err() {
            self.give_up();
        }
        self.with_rules(cluster, cluster.storage().rules())
    }

    fn read_history(&mut self, cluster: &Cluster) -> Result<(), ReadError> {
        let first = uses_recorded_since(cluster)?.map(day_number);
        let until_ms = cluster.newest_event_time_ms()?;
        if until_ms > milliseconds(time_of(cluster.time_ms()) + CURRENT_FOR) {
            self.unknown = Some(UnknownUses::HistoryAhead { until_ms });
        } else if first.is_none() {
            self.unknown = Some(UnknownUses::UnreadRecords);
        }

        self.add_gap(first.map_or(u32::MAX, |it| it.saturating_sub(1)), UseGap::RecordingBegan);
        for recorded in cluster.stream_events(&StreamId::Installation, None, usize::MAX)? {
            // The last uses of releases that have come back may have been forgotten.
            if let Event::Installation(InstallationEvent::HistoryRestored { .. }) = recorded.event {
                self.add_gap(day_of(recorded.time_ms), UseGap::ClusterRestored);
            }
        }
        Ok(())
    }

    fn add_gap(&mut self, day: u32, gap: UseGap) {
        if self.known_since <= day {
            self.lasting_gap = (day.min(self.today), gap);
            (self.known_since, self.gap) = self.lasting_gap;
        }
    }

    fn give_up(&mut self) {
        self.add_gap(self.today, UseGap::LostDay);
        self.unknown = Some(UnknownUses::UnreadRecords);
    }

    /// Adds the uses that are not folded yet, for the packages whose IDs begin with `prefix`.
    fn with_recent(mut self, prefix: &str, known: &KnownRecords, waiting: &[Counts]) -> LastUses {
        for (date, record) in known.records() {
            if !self.is_folded(day_number(date)) {
                self.recent.add_record(day_number(date), &record.counts, prefix);
            }
        }
        for counts in waiting {
            self.recent.add_counts(self.today, counts);
            // Also a use for which this node had no space counts.
            if counts.lacks_some {
                self.add_gap(self.today, UseGap::LostDay);
            }
        }
        self
    }

    fn is_folded(&self, day: u32) -> bool {
        self.folded.span.includes(day, self.today)
    }
}

/// Returns the first day on which all nodes recorded every use. `None` until this node has applied the event that shows it.
pub fn uses_recorded_since(cluster: &Cluster) -> Result<Option<Date>, ReadError> {
    let mut reached_at_ms = None;
    for recorded in cluster.stream_events(&StreamId::Installation, None, usize::MAX)? {
        if let Event::Installation(InstallationEvent::FeatureLevelRaised { level }) = recorded.event
        {
            if level < ALL_USES_LEVEL {
                return Ok(reached_at_ms.and_then(|at_ms| time_of(at_ms).date().next_day()));
            }
            reached_at_ms = Some(recorded.time_ms);
        }
    }
    // The cluster has never had a lower level.
    Ok(reached_at_ms.map(|_| Date::MIN))
}

impl Downloads {
    /// Returns the last uses of all releases. This unpacks the records of the last two days, and those of all 90 before the leader has folded them.
    pub fn last_uses<'a>(&'a self, cluster: &'a Cluster) -> BoxFuture<'a, LastUses> {
        Box::pin(self.last_uses_at(time_of(cluster.time_ms()), |uses| uses.with_history(cluster)))
    }

    pub(super) async fn last_uses_at(
        &self,
        now: OffsetDateTime,
        complete: impl FnOnce(LastUses) -> LastUses,
    ) -> LastUses {
        let (known, waiting) = self.all(Counts::clone);
        let uses = complete(LastUses::new(self.stored_uses.folded(), &known, now));
        let mut failed = uses.clone();
        failed.give_up();

        let adding = spawn_blocking(move || uses.with_recent("", &known, &waiting));
        adding.await.unwrap_or(failed)
    }

    /// Like [`Downloads::last_uses`], but knows only one package, and those below it. Unpacks a part of some records, which takes a moment.
    pub fn last_uses_of(&self, cluster: &Cluster, package: &PackageId) -> LastUses {
        let (prefix, now) = (package.as_str(), time_of(cluster.time_ms()));
        let (known, waiting) = self.all(|counts| counts.starting_with(prefix));
        let uses = LastUses::new(self.stored_uses.folded(), &known, now).with_history(cluster);
        uses.with_recent(prefix, &known, &waiting)
    }

    /// Returns [`LastUses::unknown`], and is cheap.
    pub fn unknown_uses(&self, cluster: &Cluster) -> Option<UnknownUses> {
        self.recording(cluster).unknown
    }

    /// Returns how far uses are known, and is cheap. The snapshot lacks the recent ones.
    pub fn recording(&self, cluster: &Cluster) -> LastUses {
        let (folded, now) = (self.stored_uses.folded(), time_of(cluster.time_ms()));
        let uses = LastUses::new(folded, &self.known.lock(), now);
        uses.with_history(cluster)
    }

    /// Lets the leader drop the last uses of all other releases when it folds the next day.
    pub fn forget_all_but(&self, existing: ExistingReleases) {
        self.stored_uses.forget_all_but(existing);
    }
}

impl fmt::Display for UseGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            UseGap::RecordingBegan => "download records begin on that day",
            UseGap::LostDay => "the record of a day's downloads is missing or incomplete",
            UseGap::AccountNoLongerIgnored => "an account was removed from `ignore_downloads_by`",
            UseGap::ClusterRestored => "the registry was restored from a backup",
        })
    }
}

impl fmt::Display for UnknownUses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let second = |time_ms: u64| Timestamp(time_ms).whole_seconds();
        match *self {
            UnknownUses::SilentNode { node, since_ms } => {
                let since = since_ms.map(|it| format!(" since {}", second(it))).unwrap_or_default();
                write!(f, "node {node} has not shared its downloads{since}; this ends when it can write to the blob storage again, or is removed")
            }
            UnknownUses::UnreadRecords => f.write_str(
                "this node has not read the newest downloads; this ends a minute after it reaches the other nodes and the blob storage",
            ),
            UnknownUses::HistoryAhead { until_ms } => write!(
                f,
                "the newest event is dated in the future, because a clock was wrong; this ends at {}",
                second(until_ms)
            ),
        }
    }
}
