//! Counts downloads of packages and pulls of images, by version and day. Nodes share one record for each of the last 90 days, which is a small object
//! in the tarball store. As events, these numbers would fill the history forever. The leader adds finished days to a total (`totals.rs`), and to
//! the last uses (`stored_uses.rs`). Days are those of the cluster's time.
//!
//! A record also says when each node has last added its numbers. So a node notices if its last write had no effect, or had one although no answer
//! arrived. And all nodes notice if one of them cannot write: then recent pulls may be missing. The same is true if a record is lost.
//! [`PackageDownloads`] says so, because no one may take an image for unused because of that.
//!
//! Only what a node has counted since its last write is lost if it crashes. This is usually less than a minute.
//! While it cannot write, it keeps the uses on its disk (`unshared.rs`).

#![forbid(unsafe_code)]

mod accounts;
mod by;
mod known;
mod large;
mod last;
mod last_uses;
mod mirrors;
mod package;
mod record;
mod schedule;
mod stops;
mod stored_uses;
mod sums;
mod totals;
mod unshared;
mod use_table;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub use accounts::{AccountDownloads, Accounts};
pub use by::FirstDays;
pub use by::{
    Coverage, DownloadLogGap, Downloadable, DownloadedBy, Downloader, Evidence, Line, Numbering,
    Part, RECORDED_DAYS, Scope, UNNAMED, UNRECORDED_PERSON, Usage, Users, is_project,
};
use cratekeeper_base::now_ms;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Login, PackageId};
use cratekeeper_store::{RecordStore, RecordStoreError, Stamp};
use futures::future::{join4, try_join_all};
pub use known::milliseconds;
use known::{DAYS, KnownRecords, Nodes, Record, day_number, time_of};
pub use last_uses::{LastUses, UnknownUses, UseGap, uses_recorded_since};
pub use mirrors::MirrorCount;
pub use package::PackageDownloads;
use parking_lot::Mutex;
pub use record::Count;
use record::{Content, Counts, WriteTimes};
use schedule::{SHARE_INTERVAL, Schedule, TICK};
use stored_uses::StoredUses;
pub use stored_uses::{ExistingReleases, LAST_USES};
use sums::Sums;
use time::{Date, OffsetDateTime};
use tokio::time::{Instant, sleep};
use totals::Totals;
pub use use_table::UseKey;

/// Maximum number of attempts to add to a record while other nodes do the same.
const ATTEMPTS_MAX: usize = 5;
/// Number of its earlier writes that a node can repeat if an older copy of the record comes back.
const REPEATABLE_WRITES: usize = 4;
/// After the end of a day, its record can change for this long, because clocks differ and writes take time.
const SETTLES_WITHIN: Duration = Duration::from_secs(5 * 60);
/// Maximum number of records that a node reads at the same time after its start. Unpacked, each needs up to ten times the size of its text.
const READS_MAX: usize = 4;
/// A day is added to the total this long after it has begun. Until then, nodes whose clock is behind can still add to its record.
const TOTAL_AFTER: Duration = Duration::from_secs(8 * 24 * 60 * 60);
/// If adding up the numbers for lists takes long, the pause is this many times as long. So it never needs more than 2 % of a processor.
const PAUSE_FACTOR: u32 = 50;

pub struct Downloads {
    records: RecordStore,
    /// If you need both locks, take that of `known` first.
    own: Mutex<Own>,
    known: Mutex<KnownRecords>,
    totals: Totals,
    stored_uses: StoredUses,
    sums: Mutex<Sums>,
    /// The time of the cluster, and when this node has last learned it.
    clock: Mutex<Option<(OffsetDateTime, Instant)>>,
    data_dir: Option<PathBuf>,
    /// The last day on which this node has shared, as saved in the data directory.
    shared_on: Mutex<Option<u32>>,
}

/// What this node has counted.
#[derive(Default)]
struct Own {
    waiting: Counts,
    sent: Option<Sent>,
    /// The last writes with numbers that have arrived, oldest first.
    arrived: Vec<Sent>,
}

/// The last numbers that this node has tried to add to a record.
#[derive(Clone)]
struct Sent {
    day: Date,
    node: u64,
    /// They are in the record if it has this time for this node.
    at_ms: u64,
    counts: Arc<Counts>,
}

impl Downloads {
    pub fn new(records: RecordStore) -> Downloads {
        Downloads {
            totals: Totals::new(records.clone()),
            stored_uses: StoredUses::new(records.clone()),
            records,
            own: Mutex::default(),
            known: Mutex::default(),
            sums: Mutex::new(Sums::unknown()),
            clock: Mutex::default(),
            data_dir: None,
            shared_on: Mutex::default(),
        }
    }

    fn now(&self) -> OffsetDateTime {
        let clock = *self.clock.lock();
        clock.map_or_else(|| time_of(now_ms()), |(time, at)| time + at.elapsed())
    }

    /// Returns whether the cluster is known to have another day by now.
    fn has_left(&self, day: Date) -> bool {
        let is_known = self.clock.lock().is_some();
        is_known && self.now().date() != day
    }

    /// Returns the time of the cluster if this node knows it, and remembers it.
    fn learn_time(&self, cluster: &Cluster) -> Option<OffsetDateTime> {
        let time = time_of(cluster.agreed_time_ms()?);
        *self.clock.lock() = Some((time, Instant::now()));
        Some(time)
    }

    /// Counts a download or pull. For an image, `version` is the digest of the manifest.
    pub fn count(&self, package: &PackageId, version: &str, by_job: bool) {
        let mut own = self.own.lock();
        own.waiting.add(package.as_str(), version, Count::one(by_job));
    }

    /// Records a use without counting a download: a build needs a version, or a client has checked a manifest or pushed it again.
    pub fn note_use(&self, package: &PackageId, version: &str) {
        let mut own = self.own.lock();
        own.waiting.add(package.as_str(), version, Count::default());
    }

    /// Also remembers the account for 90 days. This is only for packages that not everyone can read.
    pub fn count_by(&self, login: &Login, package: &PackageId, version: &str, by_job: bool) {
        let (package, count) = (package.as_str(), Count::one(by_job));
        let mut own = self.own.lock();
        own.waiting.add(package, version, count);
        own.waiting.add_by(login.as_str(), package, version, count);
    }

    /// Returns the downloads of a package, whose ID is spelled as it was published. Unpacks a part of each record, which takes a moment.
    pub fn of(&self, package: &PackageId) -> PackageDownloads {
        self.of_at(package, self.now())
    }

    /// Returns which accounts have downloaded a package in the last 90 days, as far as they are known.
    pub fn accounts_of(&self, package: &PackageId) -> Accounts {
        let (known, waiting) = self.all_of(package.as_str());
        accounts::accounts_of(package.as_str(), self.now(), &known, &waiting)
    }

    /// Returns all records, and what this node has counted for a package that is in none of them.
    fn all_of(&self, package: &str) -> (KnownRecords, Vec<Counts>) {
        self.all(|counts| counts.only(package))
    }

    fn all(&self, copy: impl Fn(&Counts) -> Counts) -> (KnownRecords, Vec<Counts>) {
        let known = self.known.lock();
        let own = self.own.lock();
        let mut waiting = vec![copy(&own.waiting)];
        let sent = own.sent.as_ref().filter(|sent| !sent.is_known(&known));
        waiting.extend(sent.map(|sent| copy(&sent.counts)));
        (known.clone(), waiting)
    }

    fn of_at(&self, package: &PackageId, now: OffsetDateTime) -> PackageDownloads {
        let package = package.as_str();
        let (known, waiting) = self.all_of(package);
        let read = self.totals.part_of(package);
        PackageDownloads::new(package, now, &known, &waiting, read.as_ref())
    }

    /// Returns the downloads of the last 90 days by package ID, for lists and the order of search results. Packages without downloads are missing.
    /// This is cheap, because the numbers are added up once a minute.
    pub fn recent(&self) -> Arc<BTreeMap<String, u32>> {
        Arc::clone(&self.sums.lock().recent)
    }

    /// Returns whether [`Downloads::recent`] may lack some downloads.
    pub fn recent_lacks_some(&self) -> bool {
        self.sums.lock().lacks_some
    }

    /// Returns all downloads of a package since counting began, as of about a minute ago.
    pub fn total(&self, package: &PackageId) -> u64 {
        let sums = self.sums.lock();
        sums.totals.get(package.as_str()).copied().unwrap_or_default()
    }

    /// Adds up the numbers for lists.
    async fn add_up(&self, now: OffsetDateTime) {
        let (known, parts) = (self.known.lock().clone(), self.totals.parts());
        match spawn_blocking(move || Sums::new(now, &known, &parts)).await {
            Ok(sums) => *self.sums.lock() = sums,
            Err(error) => tracing::error!(%error, "cannot add up the numbers of downloads"),
        }
    }

    /// Shares what this node counts, once a minute. Never returns.
    pub async fn keep_sharing(&self, cluster: &Cluster) {
        // The time must also be right while the store does not answer.
        let learning = async {
            loop {
                self.learn_time(cluster);
                sleep(TICK).await;
            }
        };
        join4(
            learning,
            self.announce_start(cluster),
            self.share_when_due(cluster),
            self.keep_saving(),
        )
        .await;
    }

    async fn share_when_due(&self, cluster: &Cluster) {
        let (mut schedule, mut adds_up_at) = (Schedule::new(), Instant::now());
        let mut was_behind = false;
        loop {
            // Before a node belongs to a cluster, its store may be that of another one.
            let may_share = cluster.has_quorum();
            let time = self.learn_time(cluster);
            let Some(now) = time.filter(|now| may_share && schedule.is_due(*now)) else {
                sleep(TICK).await;
                continue;
            };

            // With a node away, one clock that is behind sets the time. What was counted meanwhile is in the record of a wrong day.
            let newest_ms = cluster.newest_event_time_ms().unwrap_or_default();
            let is_behind = newest_ms > milliseconds(now) + DAY_MS;
            self.own.lock().waiting.lacks_some |= was_behind && !is_behind;
            was_behind = is_behind;

            let has_shared = self.share(Nodes::of(cluster).await).await;
            if has_shared {
                let is_leader = !is_behind && leader_time(cluster).is_some();
                self.update_uses(now, is_leader).await;
                self.update_totals(now, None).await;
            }
            let begin = Instant::now();
            if adds_up_at <= begin {
                self.add_up(now).await;
                adds_up_at = begin + PAUSE_FACTOR * begin.elapsed();
            }
            // Without all records, a day could be missing in the total. This comes last, because it can take long and changes no sum.
            if has_shared && let Some(time) = leader_time(cluster) {
                self.update_totals(now, Some(time)).await;
            }
            schedule.plan(has_shared && self.known.lock().is_current(now));
        }
    }

    /// Reads the stored last uses once a day. The leader also adds the days that have ended.
    async fn update_uses(&self, now: OffsetDateTime, is_leader: bool) {
        let (known, today) = (self.known.lock().clone(), day_number(now.date()));
        if let Err(error) = self.stored_uses.update(known, today, is_leader).await {
            tracing::warn!(
                error = %format!("{error:#}"),
                "cannot update the last uses of versions; trying again soon"
            );
        }
    }

    /// Reads the totals once a day. The leader, which has a `leader_time`, also adds the days that ended long ago.
    async fn update_totals(&self, now: OffsetDateTime, leader_time: Option<OffsetDateTime>) {
        let known = Arc::new(self.known.lock().clone());
        let last = leader_time.map(|time| (time - TOTAL_AFTER).date());
        if let Err(error) = self.totals.update(&known, now.date(), last).await {
            tracing::warn!(
                error = %format!("{error:#}"),
                "cannot update the totals of downloads; trying again soon"
            );
        }
    }

    /// Adds what this node has counted to the record of today, and learns what the others have counted. Returns whether that succeeded.
    async fn share(&self, nodes: Result<Nodes, ReadError>) -> bool {
        let now = self.now();
        let shared = async { self.share_at(now, nodes?).await }.await;
        if let Err(error) = &shared
            && !self.has_left(now.date())
        {
            tracing::warn!(
                error = %format!("{error:#}"),
                "cannot update the numbers of downloads; trying again soon"
            );
        }
        shared.is_ok()
    }

    /// Shares what is left when the node no longer serves anything.
    pub async fn share_last(&self, cluster: &Cluster) {
        // With only its own clock, this node could overwrite the record of another day.
        let knows_time = self.learn_time(cluster).is_some() || self.clock.lock().is_some();
        if !knows_time {
            return;
        }

        // There is little time to ask for the nodes of the cluster again.
        let (known, waiting) = self.all(Counts::clone);
        let nodes = match known.nodes {
            Some(_) if waiting.iter().all(Counts::is_empty) => return,
            Some(nodes) => Ok(nodes),
            None => Nodes::of(cluster).await,
        };
        self.share(nodes).await;
    }

    async fn share_at(&self, now: OffsetDateTime, mut nodes: Nodes) -> anyhow::Result<()> {
        for attempt in 1..=ATTEMPTS_MAX {
            match self.exchange(now, nodes.own).await {
                Ok(sent_ms) if sent_ms >= milliseconds(now) => break,
                // That has only repeated an earlier write.
                Ok(_) => {}
                Err(error) if was_slower(&error) && attempt < ATTEMPTS_MAX => {}
                Err(error) => return Err(error),
            }
        }

        self.read_earlier(now).await?;
        // While all nodes run, once a day is enough.
        let is_reading = self.known.lock().is_reading;
        if is_reading || !nodes.absent.is_empty() {
            let today = day_number(now.date());
            let stops = self.note_running(&nodes, today).await?;
            let mut known = self.known.lock();
            nodes.stopped = stops.among(&nodes, &known);
            known.pauses = stops.pauses.into_iter().filter(|it| it.end <= today).collect();
        }

        let mut known = self.known.lock();
        known.shared_at = Some(now);
        known.nodes = Some(nodes);
        known.is_reading = false;
        Ok(())
    }

    /// Writes the record of today, even if this node has counted nothing: only this shows that it can. Downloads count for the day on which this
    /// succeeds. So records of earlier days never change. Returns the time up to which the numbers are now written.
    async fn exchange(&self, now: OffsetDateTime, node: u64) -> anyhow::Result<u64> {
        let today = now.date();
        let (stored, stamp) = self.read(today).await?;
        let sent = self.own.lock().sent.clone();
        let arrived = match &sent {
            Some(sent) if sent.day != today => {
                let (earlier, _) = self.read(sent.day).await?;
                earlier.is_some_and(|content| sent.is_in(&content.shared))
            }
            Some(sent) => stored.as_ref().is_some_and(|content| sent.is_in(&content.shared)),
            None => true,
        };
        // If the store was slow, downloads of later days may be waiting.
        anyhow::ensure!(!self.has_left(today), "the day has ended");

        let has_shared = *self.shared_on.lock() == Some(day_number(today));
        let was_known = has_shared || self.known.lock().has_record(today);
        // A record that existed before is lost.
        let new_record = || Content::new(today, was_known);
        let mut content = stored.unwrap_or_else(new_record);
        let remembered = self.known.lock().note_lost_writes(&content).unwrap_or_default();

        let new = self.own.lock().send(today, node, milliseconds(now), arrived);
        let lost = self.own.lock().lost_writes(&content);
        content.counts.lacks_some |= lost.len() > REPEATABLE_WRITES;
        let sent_ms = new.at_ms;
        let merging = spawn_blocking(move || {
            for sent in lost.iter().chain([&new]) {
                content.counts.add_all(&sent.counts);
            }
            content.counts.mark_used(&remembered);
            content.shared.insert(new.node, new.at_ms);
            anyhow::Ok((content.pack()?, Record::new(&content)?))
        });
        let (bytes, record) = merging.await??;
        let name = name_of(today);
        self.records.replace(&name, bytes, stamp.as_ref()).await?;
        self.known.lock().add_own(today, record);
        Ok(sent_ms)
    }

    /// Reads the records of earlier days, except for those that this node has read after their last change.
    async fn read_earlier(&self, now: OffsetDateTime) -> anyhow::Result<()> {
        let settled = (now - SETTLES_WITHIN).date();
        let missing = self.known.lock().not_final(now.date());
        for days in missing.chunks(READS_MAX) {
            let reading: Vec<_> = days.iter().map(|day| self.read_packed(*day)).collect();
            let records = try_join_all(reading).await?;
            let mut known = self.known.lock();
            for (day, record) in days.iter().zip(records) {
                known.add(*day, record, *day < settled);
            }
        }
        Ok(())
    }

    /// Returns the record of a day as it stays in memory.
    async fn read_packed(&self, day: Date) -> anyhow::Result<Option<Record>> {
        let (Some(content), _) = self.read(day).await? else {
            return Ok(None);
        };
        let record = spawn_blocking(move || Record::new(&content)).await??;
        Ok(Some(record))
    }

    /// Returns the record of a day, if it exists, and the stamp of the object that has its name.
    async fn read(&self, day: Date) -> anyhow::Result<(Option<Content>, Option<Stamp>)> {
        let Some(object) = self.records.get(&name_of(day)).await? else {
            return Ok((None, None));
        };
        let reading = spawn_blocking(move || {
            // What a corrupt record contained is lost, probably for this day.
            let content = Content::unpack(&object.bytes).unwrap_or_else(|| Content::new(day, true));
            (content, object.stamp)
        });
        let (content, stamp) = reading.await?;
        if day < content.day {
            // The clocks were ahead, and nothing else would read these uses.
            self.own.lock().waiting.add_uses(&content.counts);
        }
        Ok(((content.day == day).then_some(content), Some(stamp)))
    }
}

/// Returns the time of the cluster on its leader, and `None` on other nodes. A wrong clock cannot change it while most others are right.
fn leader_time(cluster: &Cluster) -> Option<OffsetDateTime> {
    // Until a majority has reported its clocks, there is only that of this node.
    cluster.deletion_time_ms()?;
    Some(time_of(cluster.time_ms()))
}

impl Own {
    /// Returns what to add to the record of today. Numbers that have not arrived are repeated unchanged, because their write may still arrive.
    fn send(&mut self, today: Date, node: u64, now_ms: u64, last_arrived: bool) -> Sent {
        let counted = |last: &Sent| last_arrived && !last.counts.is_empty();
        self.arrived.extend(self.sent.clone().filter(counted));
        if self.arrived.len() > REPEATABLE_WRITES + 1 {
            self.arrived.remove(0);
        }

        let sent = match self.sent.take() {
            Some(last) if !last_arrived => Sent { day: today, ..last },
            last => Sent {
                day: today,
                node,
                // Other numbers need another time.
                at_ms: match &last {
                    Some(last) if last.day <= today => now_ms.max(last.at_ms + 1),
                    // After clocks that were ahead are corrected, this node would otherwise seem to share forever.
                    _ => now_ms,
                },
                counts: Arc::new(std::mem::take(&mut self.waiting)),
            },
        };
        self.sent.insert(sent).clone()
    }

    /// Returns the writes that were in this record before, as far as this node remembers them.
    fn lost_writes(&self, record: &Content) -> Vec<Sent> {
        let is_lost = |sent: &&Sent| {
            sent.day == record.day && record.shared.get(&sent.node) < Some(&sent.at_ms)
        };
        self.arrived.iter().filter(is_lost).cloned().collect()
    }
}

impl Sent {
    fn is_in(&self, shared: &WriteTimes) -> bool {
        shared.get(&self.node) == Some(&self.at_ms)
    }

    /// Returns whether a record that this node knows includes these numbers.
    fn is_known(&self, known: &KnownRecords) -> bool {
        let record = known.record(self.day);
        record.is_some_and(|record| self.is_in(&record.shared))
    }
}

/// Returns whether another node has changed the record first.
fn was_slower(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(RecordStoreError::Changed(_)))
}

fn name_of(day: Date) -> String {
    let place = day.to_julian_day().rem_euclid(DAYS as i32);
    format!("{place:02}")
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;
    use time::macros::{date, datetime};

    use super::known::{CURRENT_FOR, KNOWN_BYTES_MAX};
    use super::record::PackedCounts;
    use super::*;

    const NOON: OffsetDateTime = datetime!(2026-11-21 12:00 UTC);
    const DAY: Duration = Duration::from_secs(24 * 60 * 60);

    fn id(text: &str) -> PackageId {
        PackageId::parse(text).unwrap()
    }

    /// Returns the store of a cluster with these nodes, and the nodes.
    fn cluster<const N: usize>() -> (TempDir, [Node; N]) {
        let directory = tempfile::tempdir().unwrap();
        let all: Vec<u64> = (1..=N as u64).collect();
        let nodes = std::array::from_fn(|place| Node {
            downloads: Downloads::new(RecordStore::directory(directory.path().to_owned())),
            nodes: Nodes { own: all[place], all: all.clone(), ..Nodes::default() },
        });
        (directory, nodes)
    }

    struct Node {
        downloads: Downloads,
        nodes: Nodes,
    }

    impl Node {
        fn restarted(&self) -> Node {
            Node {
                downloads: Downloads::new(self.downloads.records.clone()),
                nodes: self.nodes.clone(),
            }
        }

        fn pull(&self) {
            self.downloads.count(&id("anvils"), "1.0.0", false);
        }

        async fn share(&self, now: OffsetDateTime) {
            let shared = self.downloads.share_at(now, self.nodes.clone()).await;
            shared.unwrap();
        }

        fn total(&self, now: OffsetDateTime) -> u64 {
            let versions = self.downloads.of_at(&id("anvils"), now).versions;
            let counts = versions.values().flat_map(BTreeMap::values);
            counts.map(|count| count.all).sum()
        }

        /// Returns the total, and whether it may lack downloads.
        fn all_time(&self, now: OffsetDateTime) -> (u32, bool) {
            let total = self.downloads.of_at(&id("anvils"), now).total;
            (total.all().all.try_into().unwrap(), total.lacks_some)
        }

        /// Shares, and folds as the leader.
        async fn lead(&self, now: OffsetDateTime) {
            self.share(now).await;
            self.downloads.update_uses(now, true).await;
        }

        async fn uses(&self, now: OffsetDateTime) -> LastUses {
            self.downloads.last_uses_at(now, |uses| uses).await
        }

        /// Returns the last use of what `pull` downloads, and since when uses are known. Both are days after `NOON`.
        async fn last_use(&self, now: OffsetDateTime) -> (Option<u32>, u32) {
            let (uses, first) = (self.uses(now).await, day_number(NOON.date()));
            let recorded = uses.recorded(&id("anvils"), "1.0.0");
            (recorded.map(|day| day - first), uses.known_since - first)
        }

        fn complete_since(&self, now: OffsetDateTime) -> Option<Date> {
            self.downloads.of_at(&id("anvils"), now).complete_since
        }
    }

    #[tokio::test]
    async fn all_nodes_add_to_the_same_numbers() {
        let (_store, nodes) = cluster::<3>();
        for node in &nodes {
            node.pull();
            node.downloads.count(&id("anvils"), "1.0.0", true);
            assert_eq!(node.total(NOON), 2);
        }
        futures::future::join_all(nodes.iter().map(|node| node.share(NOON))).await;
        let restarted = nodes[0].restarted();
        for node in nodes.iter().chain([&restarted]) {
            node.share(NOON).await;
            let found = node.downloads.of_at(&id("anvils"), NOON).versions;
            let count = Count { all: 6, by_jobs: 3 };
            let expected = BTreeMap::from([(date!(2026 - 11 - 21), count)]);
            assert_eq!(found, BTreeMap::from([("1.0.0".to_owned(), expected)]));
        }
        let others = restarted.downloads.of_at(&id("anvils-core"), NOON);
        assert!(others.versions.is_empty());
    }

    #[tokio::test]
    async fn a_use_is_known_on_all_nodes_but_is_not_a_download() {
        let (_store, [first, second]) = cluster();
        first.downloads.note_use(&id("anvils"), "1.0.0");
        first.share(NOON).await;
        second.share(NOON).await;
        let found = second.downloads.of_at(&id("anvils"), NOON);
        assert!(found.versions.is_empty());
        assert_eq!(found.used_on["1.0.0"], NOON.date());
    }

    #[tokio::test]
    async fn a_node_reports_its_last_downloads_also_after_a_restart() {
        let (_store, [node]) = cluster();
        let last = |node: &Node, now| node.downloads.last_of(&id("anvils"), now);
        let today = BTreeMap::from([("1.0.0".to_owned(), NOON.date().to_string())]);
        node.share(NOON).await;
        node.pull();
        assert_eq!(last(&node, NOON).as_ref(), Some(&today));
        node.share(NOON).await;
        let restarted = node.restarted();
        assert_eq!(last(&restarted, NOON), None);
        restarted.share(NOON + DAY).await;
        assert_eq!(last(&restarted, NOON + DAY), Some(today));
        assert_eq!(last(&restarted, NOON + 2 * DAY), Some(BTreeMap::new()));
    }

    #[tokio::test]
    async fn accounts_are_known_on_all_nodes_and_counted_once() {
        let (_store, [first, second]) = cluster();
        let [alice, ci] = ["alice", "gitlab.acme.shop"].map(|it| Login::parse(it).unwrap());
        let anvils = id("anvils");
        for day in [0, 1] {
            for node in [&first, &second] {
                node.downloads.count_by(&ci, &anvils, "1.0.0", true);
                node.share(NOON + day * DAY).await;
            }
        }
        second.downloads.count_by(&alice, &anvils, "1.1.0", false);
        second.pull();
        let now = NOON + DAY;
        second.share(now).await;
        first.share(now).await;
        let last = now.date();
        let expected = [("1.0.0", ci, 4), ("1.1.0", alice, 1)].map(|(version, login, count)| {
            let account = AccountDownloads { last, count };
            (version.to_owned(), BTreeMap::from([(login, account)]))
        });
        let expected = Accounts::from(expected);
        for node in [&first, &second] {
            assert_eq!(node.downloads.accounts_of(&anvils), expected);
            assert_eq!(node.total(now), 6);
            node.downloads.add_up(now).await;
            assert_eq!(node.downloads.recent()["anvils"], 6);
        }
        assert!(first.downloads.accounts_of(&id("anvil")).is_empty());
    }

    #[tokio::test]
    async fn recent_downloads_of_all_packages_are_added_up() {
        let (_store, [node]) = cluster();
        for day in 0..100 {
            node.pull();
            node.downloads.count(&id("anvils"), "1.1.0", true);
            node.downloads.count(&id("npm:@acme/ui"), "1.0.0", false);
            node.share(NOON + day * DAY).await;
        }
        assert!(node.downloads.recent().is_empty() && node.downloads.recent_lacks_some());
        let now = NOON + 99 * DAY;
        node.downloads.add_up(now).await;
        let expected = [("anvils", 180), ("npm:@acme/ui", 90)];
        let expected = expected.map(|(id, count)| (id.to_owned(), count));
        assert_eq!(*node.downloads.recent(), BTreeMap::from(expected));
        assert!(!node.downloads.recent_lacks_some());
    }

    #[tokio::test]
    async fn the_total_contains_every_day_once() {
        let (_store, [first, second]) = cluster();
        let image = id("image:platform/api");
        for day in 0..120 {
            let now = NOON + day * DAY;
            for node in [&first, &second] {
                node.pull();
                node.downloads.count(&image, &format!("sha256:{day:064}"), true);
                node.share(now).await;
            }
            first.share(now).await;
            if day % 10 == 9 {
                // At times, one of them is the leader, both seem to be, or none is.
                let leads = |every| (day / 10 % every == 0).then_some(now);
                futures::join!(
                    first.downloads.update_totals(now, leads(2)),
                    second.downloads.update_totals(now, leads(3))
                );
            }
            let is_read = day >= 9;
            assert_eq!(first.all_time(now), (2 * (day + 1), !is_read), "day {day}");
        }
        let now = NOON + 119 * DAY;
        let third = first.restarted();
        third.share(now).await;
        third.downloads.update_totals(now, None).await;
        assert_eq!(third.all_time(now), (240, false));
        let found = third.downloads.of_at(&id("anvils"), now).total;
        assert_eq!((found.since, found.of("1.0.0").all), (Some(NOON.date()), 240));
        let pulls = third.downloads.of_at(&image, now).total.all();
        assert_eq!((pulls.all, pulls.by_jobs), (240, 240));
        third.downloads.add_up(now).await;
        assert_eq!(third.downloads.total(&image), 240);
    }

    #[tokio::test]
    async fn a_lost_total_comes_back_and_a_lost_day_is_reported() {
        let (store, [node]) = cluster();
        let place = totals::place_of("anvils");
        let total = store.path().join(format!("total-{place:02}"));
        let pass = async |days: std::ops::Range<u32>| {
            let mut now = NOON;
            for day in days {
                node.pull();
                node.share(NOON + day * DAY).await;
                now = NOON + day * DAY + DAY / 2 - SHARE_INTERVAL;
                node.share(now).await;
            }
            node.downloads.update_totals(now, Some(now)).await;
            node.all_time(now)
        };
        assert_eq!(pass(0..60).await, (60, false));
        let older = std::fs::read(&total).unwrap();
        assert_eq!(pass(60..70).await, (70, false));
        // A node that led before may overwrite what the next leader wrote.
        std::fs::write(&total, older).unwrap();
        assert_eq!(pass(70..71).await, (71, false));
        std::fs::remove_file(&total).unwrap();
        assert_eq!(pass(71..72).await, (72, false));
        assert!(total.exists());

        let lost = name_of((NOON + 68 * DAY).date());
        std::fs::remove_file(store.path().join(lost)).unwrap();
        assert_eq!(pass(72..73).await, (72, true));
        assert_eq!(pass(73..80).await, (79, true));
    }

    #[tokio::test]
    async fn days_without_a_running_node_are_not_lost() {
        let (_store, [node]) = cluster();
        for day in [0, 3, 4, 70, 300] {
            let now = NOON + day * DAY;
            node.pull();
            node.share(now).await;
            node.downloads.update_totals(now, Some(now)).await;
            let found = node.downloads.of_at(&id("anvils"), now);
            assert!(!found.lacks_some, "day {day}");
        }
        // The last days before a pause of 90 days were never added.
        assert_eq!(node.all_time(NOON + 300 * DAY), (4, true));
    }

    #[tokio::test]
    async fn a_lost_record_is_never_read_as_no_downloads() {
        let (store, [first]) = cluster();
        let days = [0, 1, 2, 3, 4].map(|day| NOON + day * DAY);
        assert_eq!(first.complete_since(NOON), None);
        for now in days {
            first.share(now).await;
        }
        let last = days[4];
        // On the first day, counting began at noon.
        assert_eq!(first.complete_since(last), Some(days[1].date()));
        assert_eq!(first.complete_since(last + CURRENT_FOR), None);

        std::fs::write(store.path().join(name_of(days[1].date())), "corrupt").unwrap();
        let second = first.restarted();
        second.share(last).await;
        assert_eq!(second.complete_since(last), Some(days[2].date()));
        std::fs::remove_file(store.path().join(name_of(days[2].date()))).unwrap();
        let second = first.restarted();
        second.share(last).await;
        assert_eq!(second.complete_since(last), Some(last.date()));

        // A node that notices the loss of the newest record creates another one.
        std::fs::remove_file(store.path().join(name_of(last.date()))).unwrap();
        first.share(last).await;
        second.share(last).await;
        assert_eq!([&first, &second].map(|node| node.complete_since(last)), [None; 2]);
    }

    #[tokio::test]
    async fn a_leader_notices_a_loss_after_another_node_has_written() {
        // The days whose records are lost, and the last gap.
        for (lost, gap) in [(0..4, 3), (3..4, 0)] {
            let (store, [leader, other]) = cluster();
            for day in 0..4 {
                other.pull();
                other.share(NOON + day * DAY).await;
                leader.lead(NOON + day * DAY).await;
            }
            for time in lost.map(|day: u32| NOON + day * DAY) {
                std::fs::remove_file(store.path().join(name_of(time.date()))).unwrap();
            }

            let now = NOON + 3 * DAY + SHARE_INTERVAL;
            other.restarted().share(now).await;
            leader.lead(now).await;
            assert_eq!(leader.last_use(now).await, (Some(3), gap));
        }
    }

    #[tokio::test]
    async fn a_restarted_node_notices_the_loss_of_the_newest_record() {
        let (store, [mut node]) = cluster();
        let (records, data) = (node.downloads.records.clone(), tempfile::tempdir().unwrap());
        node.lead(NOON).await;

        let now = NOON + DAY;
        for gap in [0, 1] {
            node.downloads = Downloads::resume(records.clone(), data.path());
            node.lead(now).await;
            assert_eq!(node.last_use(now).await, (None, gap));
            std::fs::remove_file(store.path().join(name_of(now.date()))).unwrap();
        }
    }

    #[tokio::test]
    async fn pulls_of_a_node_that_cannot_write_may_be_missing() {
        let (_store, [idle, busy]) = cluster();
        let next = NOON + DAY;
        for now in [NOON, next] {
            busy.share(now).await;
            idle.share(now).await;
        }
        assert_eq!(idle.complete_since(next), Some(next.date()));
        busy.pull();
        // Meanwhile, the store accepts nothing from the other node.
        let later = next + CURRENT_FOR;
        idle.share(later).await;
        assert_eq!((idle.total(later), idle.complete_since(later)), (0, None));
        busy.share(later).await;
        idle.share(later).await;
        assert_eq!(idle.total(later), 1);
        assert_eq!(idle.complete_since(later), Some(next.date()));
    }

    #[tokio::test]
    async fn numbers_are_complete_only_after_all_records_were_read() {
        let (store, [node]) = cluster();
        for day in [0, 1] {
            node.share(NOON + day * DAY).await;
        }
        // Other nodes may have changed the record of yesterday, which cannot be read.
        let yesterday = store.path().join(name_of((NOON + DAY).date()));
        std::fs::remove_file(&yesterday).unwrap();
        std::fs::create_dir(&yesterday).unwrap();
        let now = NOON + 2 * DAY;
        let failed = node.downloads.share_at(now, node.nodes.clone()).await;
        assert!(failed.is_err());
        assert_eq!(node.complete_since(now), None);
    }

    #[tokio::test]
    async fn a_write_counts_once_even_if_its_answer_or_its_effect_is_lost() {
        let (store, [first, second]) = cluster();
        let record = store.path().join(name_of(NOON.date()));
        first.share(NOON).await;
        let before = std::fs::read(&record).unwrap();
        first.pull();
        first.share(NOON).await;
        // Some S3 servers let another node overwrite the record.
        std::fs::write(&record, before).unwrap();
        first.share(NOON).await;
        second.share(NOON).await;
        assert_eq!([&first, &second].map(|node| node.total(NOON)), [1; 2]);

        // The node does not know that its last write has succeeded, even on the next day.
        first.pull();
        first.share(NOON).await;
        first.downloads.known.lock().days.clear();
        first.share(NOON + DAY).await;
        assert_eq!(first.total(NOON + DAY), 2);
    }

    #[tokio::test]
    async fn a_write_that_arrives_during_the_next_one_counts_once() {
        let (_store, [node]) = cluster();
        let later = NOON + SHARE_INTERVAL;
        node.pull();
        node.share(NOON).await;

        // The next attempt has read the record before that write arrived, so the store refuses it.
        node.pull();
        let own = &node.downloads.own;
        own.lock().send(NOON.date(), 1, milliseconds(later), false);

        node.share(later).await;
        assert_eq!(node.total(later), 2);
    }

    #[tokio::test]
    async fn a_last_use_outlives_its_record_and_a_loss_makes_everything_count_as_used() {
        let (store, [node]) = cluster();
        let (path, mut older) = (store.path().join("last-uses"), Vec::new());
        for day in 0..=100 {
            if day == 3 {
                node.pull();
            }
            node.lead(NOON + day * DAY).await;
            if day == 2 {
                older = std::fs::read(&path).unwrap();
            }
        }
        let now = NOON + 100 * DAY;
        let after_restart = async || {
            let restarted = node.restarted();
            restarted.lead(now).await;
            restarted.last_use(now).await
        };
        assert_eq!(after_restart().await, (Some(3), 0));
        assert_eq!(node.uses(now).await.gap, UseGap::RecordingBegan);

        let mut corrupt = std::fs::read(&path).unwrap();
        *corrupt.last_mut().unwrap() ^= 1;
        for content in [older, corrupt] {
            std::fs::write(&path, content).unwrap();
            assert_eq!(after_restart().await, (None, 11));
        }

        std::fs::remove_file(&path).unwrap();
        node.lead(now + DAY).await;
        assert_eq!(node.last_use(now + DAY).await, (Some(3), 0));
    }

    #[tokio::test]
    async fn uses_are_unknown_until_a_silent_node_has_shared_them() {
        let (_store, [leader, other]) = cluster();
        assert_eq!(leader.uses(NOON).await.unknown, Some(UnknownUses::UnreadRecords));
        other.share(NOON).await;
        let next = NOON + 5 * DAY;
        for day in 0..=5 {
            leader.lead(NOON + day * DAY).await;
        }
        let since_ms = Some(milliseconds(NOON));
        let silent = UnknownUses::SilentNode { node: 2, since_ms };
        assert_eq!(leader.uses(next).await.unknown, Some(silent));

        // This write arrives long after midnight.
        other.pull();
        other.share(NOON + SHARE_INTERVAL).await;
        other.share(next).await;
        leader.lead(next).await;
        assert_eq!(leader.uses(next).await.unknown, None);
        assert_eq!(leader.last_use(next).await, (Some(0), 0));
    }

    #[tokio::test]
    async fn no_one_waits_for_a_stopped_node_until_it_starts_again() {
        let (_store, [mut leader, replica]) = cluster();
        replica.pull();
        replica.share(NOON).await;
        replica.downloads.announce_stop().await.unwrap();
        leader.nodes.absent = vec![2];
        for now in (0..=100).map(|day| NOON + day * DAY) {
            leader.lead(now).await;
            assert_eq!(leader.uses(now).await.unknown, None);
        }
        let now = NOON + 100 * DAY;
        assert_eq!(leader.last_use(now).await, (Some(0), 0));

        // It reaches the leader, but not the store.
        leader.nodes.absent.clear();
        leader.lead(now).await;
        assert!(leader.uses(now).await.unknown.is_some());

        // It stops with a download that it has not shared.
        let restarted = replica.restarted();
        restarted.share(now).await;
        restarted.pull();
        restarted.downloads.announce_stop().await.unwrap();
        leader.nodes.absent = vec![2];
        leader.lead(now + DAY).await;
        assert!(leader.uses(now + DAY).await.unknown.is_some());
    }

    #[tokio::test]
    async fn missing_days_are_a_pause_only_if_all_nodes_have_stopped() {
        let (_store, mut nodes) = cluster::<2>();
        let first = day_number(NOON.date());
        // The day of a start, the last gap, the paused days, and how many nodes stop afterwards.
        for (day, gap, paused, stopping) in
            [(0, 0, 0, 2), (0, 0, 0, 2), (1, 0, 0, 2), (4, 0, 2, 1), (7, 7, 2, 0)]
        {
            let now = NOON + day * DAY;
            nodes = nodes.map(|node| node.restarted());
            for node in &nodes {
                node.lead(now).await;
                let uses = node.uses(now).await;
                let days = uses.pauses.iter().cloned().flatten().count();
                assert_eq!((uses.known_since - first, days), (gap, paused), "day {day}");
                assert_eq!(uses.running_since() - first, gap);
            }
            for node in &nodes[..stopping] {
                node.downloads.announce_stop().await.unwrap();
            }
        }
    }

    #[tokio::test]
    async fn a_copy_of_the_store_from_an_earlier_stop_is_a_gap() {
        let (store, [mut node]) = cluster();
        let (records, data) = (node.downloads.records.clone(), tempfile::tempdir().unwrap());
        node.lead(NOON).await;
        node.downloads.announce_stop().await.unwrap();
        let copy = std::fs::read(store.path().join("stops")).unwrap();

        for (day, gap) in [(2, 0), (4, 4)] {
            let now = NOON + day * DAY;
            node.downloads = Downloads::resume(records.clone(), data.path());
            node.lead(now).await;
            assert_eq!(node.last_use(now).await, (None, gap));

            std::fs::write(store.path().join("stops"), &copy).unwrap();
            std::fs::remove_file(store.path().join(name_of(now.date()))).unwrap();
        }
    }

    #[tokio::test]
    async fn the_last_pull_of_an_image_is_known_after_other_uses() {
        let (_store, [node]) = cluster();
        let (image, first) = (id("image:a/b"), day_number(NOON.date()));
        node.downloads.count(&image, "pulled", false);
        node.lead(NOON).await;
        let digests = ["pulled", "checked"];
        for digest in digests {
            node.downloads.note_use(&image, digest);
        }

        for now in (1..20).map(|day| NOON + day * DAY) {
            node.lead(now).await;
            let uses = node.uses(now).await;
            assert_eq!(digests.map(|it| uses.recorded(&image, it)), [Some(first + 1); 2]);
            let keys = digests.map(|it| UseKey::new(&image, it));
            assert_eq!(keys.map(|it| uses.last_days(it)[0]), [Some(first), None]);

            let mut existing = ExistingReleases::new(&uses);
            existing.add(keys);
            node.downloads.forget_all_but(existing);
        }
    }

    #[tokio::test]
    async fn missing_days_older_copies_and_corrected_clocks_are_gaps() {
        let (store, [node]) = cluster();
        for day in [0, 1, 2, 4, 5, 6, 7] {
            node.lead(NOON + day * DAY).await;
        }
        let now = NOON + 7 * DAY;
        assert_eq!(node.last_use(now).await, (None, 4));
        assert_eq!(node.uses(now).await.gap, UseGap::LostDay);

        let record = store.path().join(name_of(now.date()));
        let older = std::fs::read(&record).unwrap();
        for (writes, known_since) in [(1, 4), (REPEATABLE_WRITES, 7)] {
            for _ in 0..writes {
                node.pull();
                node.lead(now).await;
            }
            node.lead(now).await;
            std::fs::write(&record, &older).unwrap();
            node.lead(now).await;
            assert_eq!(node.last_use(now).await, (Some(7), known_since));
        }

        for day in [8, 9, 400, 401, 402, 9, 10, 11] {
            node.lead(NOON + day * DAY).await;
        }
        assert_eq!(node.last_use(NOON + 11 * DAY).await, (Some(7), 9));
    }

    #[tokio::test]
    async fn a_use_outlives_clocks_that_are_ahead_for_an_hour() {
        let (_store, [node]) = cluster();
        for day in 0..5 {
            node.lead(NOON + day * DAY).await;
        }
        node.pull();
        node.lead(NOON + 369 * DAY).await;

        let (restarted, now) = (node.restarted(), NOON + 4 * DAY);
        restarted.lead(now).await;
        assert_eq!(restarted.last_use(now).await, (Some(4), 0));
    }

    #[tokio::test]
    async fn unshared_uses_outlive_a_restart() {
        let (_store, [mut node]) = cluster();
        let (records, data) = (node.downloads.records.clone(), tempfile::tempdir().unwrap());
        node.downloads = Downloads::resume(records.clone(), data.path());
        node.pull();
        node.downloads.save_unshared().await;

        node.downloads = Downloads::resume(records, data.path());
        node.lead(NOON).await;
        assert_eq!(node.last_use(NOON).await, (Some(0), 0));
        node.downloads.save_unshared().await;
        assert!(!data.path().join("unshared-uses").exists());
    }

    #[tokio::test]
    async fn only_old_uses_of_releases_that_do_not_exist_are_forgotten() {
        let (_store, [node]) = cluster();
        let anvils = id("anvils");
        node.pull();
        node.downloads.note_use(&anvils, "removed");
        for day in 0..20 {
            node.lead(NOON + day * DAY).await;
        }
        let mut existing = ExistingReleases::new(&node.uses(NOON + 19 * DAY).await);
        existing.add([UseKey::new(&anvils, "1.0.0")]);
        node.downloads.note_use(&anvils, "new");
        for day in 20..23 {
            node.lead(NOON + day * DAY).await;
        }

        node.downloads.forget_all_but(existing);
        node.lead(NOON + 23 * DAY).await;
        let uses = node.uses(NOON + 23 * DAY).await;
        let known = ["1.0.0", "removed", "new"].map(|it| uses.recorded(&anvils, it).is_some());
        assert_eq!(known, [true, false, true]);
    }

    #[tokio::test]
    async fn the_newest_records_stay_in_memory() {
        let mut known = KnownRecords::default();
        for day in [0, 1, 2] {
            let content = Content::new((NOON + day * DAY).date(), false);
            let large = Record {
                counts: PackedCounts::of_size(KNOWN_BYTES_MAX / 2),
                ..Record::new(&content).unwrap()
            };
            known.add(content.day, Some(large), true);
        }
        let sizes: Vec<_> = known.records().map(|(_, it)| it.counts.bytes()).collect();
        assert_eq!(sizes, [0, KNOWN_BYTES_MAX / 2, KNOWN_BYTES_MAX / 2]);
        assert!(known.lacks_some(None, NOON.date()));
    }

    #[tokio::test]
    async fn records_are_used_again_after_90_days() {
        let (store, [node]) = cluster();
        for day in 0..100 {
            node.pull();
            node.share(NOON + day * DAY).await;
        }
        let now = NOON + 99 * DAY;
        assert_eq!(node.total(now), 90);
        // That of the day before the first one was used again.
        let since = node.complete_since(now).unwrap();
        assert_eq!((now.date() - since).whole_days(), 88);
        let files = std::fs::read_dir(store.path()).unwrap().count();
        assert_eq!(files, 91, "90 records and a lock");
    }
}
